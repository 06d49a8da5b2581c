// SPDX-License-Identifier: Apache-2.0
#pragma once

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

/// Infers the decimal mark from a row. A single value such as 1,2 may be a list or a version, so it
/// decides only if the separator agrees: spreadsheets write a semicolon beside a decimal comma, and
/// a comma beside a decimal point.
template <class Fields>
stream::decimal_mark decimal_of(const Fields& row, char separator) {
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
    return separator == ',' ? point : usual;
}

/// In place of `usual`, which would read both 12,5 and 1.234 as fractions. A replay can begin at
/// any row, so the first row alone decides which of the two is refused.
template <class Fields>
stream::decimal_mark single_mark_of(const Fields& first_row, char separator) {
    const bool has_point = std::ranges::any_of(first_row, [](std::string_view field) {
        return shown_mark(field) == '.' || has_doubtful_point(field);
    });
    return has_point || separator == ',' ? stream::decimal_mark::likely_point
                                         : stream::decimal_mark::unknown;
}

} // namespace joinery::extras::detail
