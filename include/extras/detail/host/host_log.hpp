// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../log_record.hpp"

#include <chrono>
#include <functional>
#include <iostream>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// The log of a host: the program's logger, or lines on stderr. Any thread may write to it.
class host_log {
public:
    explicit host_log(std::function<void(const log_record&)> logger) : logger_(std::move(logger)) {}

    void configure(const std::string& name, log_format format) {
        const std::lock_guard held(guard_);
        name_ = name;
        format_ = format;
    }

    void write(log_level level, std::string_view event, std::string message) const {
        const std::lock_guard held(guard_);
        const log_record record = record_of(level, event, std::move(message));
        if (logger_)
            logger_(record);
        else
            std::cerr << to_line(record, format_) + "\n";
    }
    void warn(std::string_view event, std::string message) const {
        write(log_level::warning, event, std::move(message));
    }
    /// Why the program ends. It goes to stderr in any case: a logger may never flush it.
    void fatal(const std::string& program, std::string message) const {
        const std::lock_guard held(guard_);
        log_record record = record_of(log_level::error, "fatal", std::move(message));
        if (format_ == log_format::brief) record.name = program;
        std::cerr << to_line(record, format_) + "\n";
    }

private:
    log_record record_of(log_level level, std::string_view event, std::string message) const {
        return {std::chrono::system_clock::now(), level, name_, std::string(event),
                std::move(message)};
    }

    mutable std::recursive_mutex guard_;
    std::function<void(const log_record&)> logger_;
    std::string name_;
    log_format format_ = log_format::brief;
};

} // namespace joinery::extras::detail
