// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"
#include "../../../../stream/notation.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace joinery::extras::detail {

/// The point or comma that can only be the decimal mark of this number, or 0.
constexpr char shown_mark(std::string_view field) {
    if (field.starts_with('-') || field.starts_with('+')) field.remove_prefix(1);
    std::size_t marks = 0;
    std::size_t last = 0;
    for (std::size_t at = 0; at < field.size(); ++at) {
        if (field[at] >= '0' && field[at] <= '9') continue;
        if (field[at] != '.' && field[at] != ',') return 0;
        ++marks;
        last = at;
    }
    if (last == 0 || last + 1 == field.size() || field.find(field[last]) != last) return 0;
    const bool may_group = marks == 1 && last <= 3 && field.size() == last + 4 && field[0] != '0';
    return may_group ? '\0' : field[last];
}

/// Whether the field is like 1.234, whose point may group thousands.
constexpr bool has_doubtful_point(std::string_view field) {
    return field.size() > 4 && field.end()[-4] == '.' && field.find('.') == field.size() - 4 &&
           field.find_first_not_of("+-.0123456789") == field.npos && shown_mark(field) == 0;
}

/// Whether a field has this as its shown_mark.
template <class Fields>
bool shows_mark(const Fields& row, char mark) {
    return std::ranges::any_of(row,
                               [&](std::string_view field) { return shown_mark(field) == mark; });
}
template <class Fields>
bool shows_one_mark(const Fields& row) {
    return shows_mark(row, ',') != shows_mark(row, '.');
}

/// Infers the decimal mark from a row. A single value such as 1,2 may be a list or a version, so it
/// decides only if the separator agrees: spreadsheets write a semicolon beside a decimal comma, and
/// a comma beside a decimal point. Beside a semicolon, 14.05 is as likely a date or a position.
template <class Fields>
stream::decimal_mark decimal_of(const Fields& row, char separator, stream::job_rules rules) {
    using enum stream::decimal_mark;
    bool commas = false;
    bool points = false;
    for (const std::string_view field : row) {
        const char mark = shown_mark(field);
        commas = commas || mark == ',';
        points = points || mark == '.';
    }
    if (commas == points) return separator == ';' ? unknown : usual;
    if (commas) return separator == ';' ? comma : unknown;
    if (separator == ';' && rules >= stream::job_rules::v1_0) return unknown;
    return separator == ',' ? point : usual;
}

/// In place of `usual`, which would read both 12,5 and 1.234 as fractions. A replay can begin at
/// any row, so the first row alone decides which of the two is refused.
template <class Fields>
stream::decimal_mark single_mark_of(const Fields& first_row, char separator,
                                    stream::job_rules rules) {
    const bool guesses = rules < stream::job_rules::v1_0;
    const bool has_point = shows_mark(first_row, '.') ||
                           (guesses && std::ranges::any_of(first_row, has_doubtful_point));
    return has_point || separator == ',' ? stream::decimal_mark::likely_point
                                         : stream::decimal_mark::unknown;
}

} // namespace joinery::extras::detail
