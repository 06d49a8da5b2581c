// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/system/json_text.hpp"
#include "detail/system/text.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>

namespace joinery::extras {

enum class log_level : std::uint8_t { info, warning, error };

/// How a log_record is written as one line.
enum class log_format : std::uint8_t {
    brief, ///< anna: bert has left
    text,  ///< 2026-01-31T12:00:00.123Z info anna member_left: bert has left
    json   ///< an object with time, level, name, event and message
};

/// An entry of a host's log.
struct log_record {
    std::chrono::system_clock::time_point time = {};
    log_level level = log_level::info;
    std::string name = {};    ///< of this process
    std::string event = {};   ///< what kind of entry it is, as "member_left"; for filters
    std::string message = {}; ///< for people; its wording may change
};

inline std::string_view name_of(log_level level) {
    return level == log_level::info ? "info" : level == log_level::warning ? "warning" : "error";
}

namespace detail {

/// RFC 3339 in UTC, with milliseconds.
inline std::string timestamp(std::chrono::system_clock::time_point time) {
    const auto second = std::chrono::floor<std::chrono::seconds>(time);
    const std::time_t since = std::chrono::system_clock::to_time_t(second);
    std::tm parts{};
    ::gmtime_r(&since, &parts);
    std::array<char, 32> text{};
    const auto size = std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S.", &parts);
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(time - second).count();
    return std::string(text.data(), size) + std::to_string(1000 + ms).substr(1) + "Z";
}

} // namespace detail

/// One line without its end, whatever bytes the record has.
inline std::string to_line(const log_record& record, log_format format) {
    using detail::printable;
    if (format == log_format::brief)
        return printable(record.name) + ": " + printable(record.message);
    const std::string time = detail::timestamp(record.time);
    const std::string level(name_of(record.level));
    if (format == log_format::text)
        return time + " " + level + " " + printable(record.name) + " " + printable(record.event) +
               ": " + printable(record.message);
    return detail::json_object()
        .string("time", time)
        .string("level", level)
        .string("name", record.name)
        .string("event", record.event)
        .string("message", record.message)
        .text();
}

} // namespace joinery::extras
