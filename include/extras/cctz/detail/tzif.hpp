// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/time_zone.hpp"
#include "yearly_rule.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

// The files of the IANA database (RFC 8536). cctz 2.3 takes a file's last two transitions for its
// yearly rule, which in a slim file they need not be, so it is not asked to read them.
namespace joinery::extras::detail {

/// Takes the fields of a file in their order. Throws std::invalid_argument at its end.
struct tzif_fields {
    std::string_view rest;

    std::string_view bytes(std::uint64_t count) {
        if (count > rest.size()) throw std::invalid_argument("its file is damaged");
        const std::string_view taken = rest.substr(0, static_cast<std::size_t>(count));
        rest.remove_prefix(taken.size());
        return taken;
    }
    std::uint64_t number(std::uint64_t size) {
        std::uint64_t sum = 0;
        for (const char c : bytes(size)) sum = sum << 8U | static_cast<unsigned char>(c);
        return sum;
    }
    std::chrono::seconds seconds(std::uint64_t size) {
        const auto wide = static_cast<std::int64_t>(number(size));
        return std::chrono::seconds(size == 4 ? static_cast<std::int32_t>(wide) : wide);
    }
};

/// Reads a header and its table. Earlier transitions than `begin` are moved there.
inline zone_periods read_tzif_table(tzif_fields& file, std::uint64_t time_size,
                                    std::chrono::sys_seconds begin) {
    constexpr std::uint64_t type_size = 6;
    if (!file.rest.starts_with("TZif")) throw std::invalid_argument("its file is not TZif");
    file.bytes(20);
    const std::uint64_t ut_flags = file.number(4);
    const std::uint64_t standard_flags = file.number(4);
    if (file.number(4) != 0) throw std::invalid_argument("its file counts leap seconds");
    const std::uint64_t count = file.number(4);
    const std::uint64_t type_count = file.number(4);
    const std::uint64_t name_bytes = file.number(4);

    tzif_fields times{file.bytes(count * time_size)};
    tzif_fields indices{file.bytes(count)};
    const tzif_fields types{file.bytes(type_count * type_size)};
    const tzif_fields names{file.bytes(name_bytes)};
    file.bytes(standard_flags + ut_flags);
    const auto period = [&](std::uint64_t index) {
        tzif_fields type = types;
        type.bytes(index * type_size);
        const std::chrono::seconds offset = type.seconds(4);
        type.bytes(1); // whether it is summer time
        tzif_fields name = names;
        name.bytes(type.number(1));
        return zone_period{offset, std::string(name.bytes(name.rest.find('\0')))};
    };
    zone_periods all{{begin, period(0)}};
    while (!times.rest.empty()) {
        const std::chrono::sys_seconds at(times.seconds(time_size));
        all[(std::max)(at, begin)] = period(indices.number(1));
    }
    return all;
}

/// The rules from 1800 to 2199: a fixed range, since files differ in how far they go. Throws
/// std::invalid_argument with what is wrong.
inline stream::time_zone read_tzif(std::string_view bytes) {
    constexpr std::chrono::year first(1800);
    constexpr std::chrono::year last(2200);
    constexpr std::chrono::sys_seconds begin = std::chrono::sys_days(first / 1 / 1);
    constexpr std::chrono::sys_seconds end = std::chrono::sys_days(last / 1 / 1);
    tzif_fields file{bytes};
    zone_periods all = read_tzif_table(file, 4, begin);
    if (bytes[4] != '\0') { // from version 2 on, a wider table and a line with a rule follow
        all = read_tzif_table(file, 8, begin);
        file.bytes(1);
        const std::string_view rule = file.bytes(file.rest.find('\n'));
        if (rule.find(',') != std::string_view::npos) {
            const zone_periods later = yearly_rule(rule).periods(first, last);
            all.insert(later.upper_bound(all.rbegin()->first), later.end());
        }
    }
    all.erase(all.lower_bound(end), all.end());
    stream::time_zone rules(all.begin()->second.offset);
    rules.abbreviate(all.begin()->second.name);
    for (const auto& [at, period] : all) rules.add(at, period.offset).abbreviate(period.name, at);
    return rules;
}

} // namespace joinery::extras::detail
