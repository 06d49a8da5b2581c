// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "field_text.hpp"
#include "program_fault.hpp"

#include <cstddef>
#include <string>
#include <string_view>

// The syntax of time_options::pattern.
namespace joinery::stream::detail {

constexpr bool is_among(char c, std::string_view all) {
    return all.find(c) != std::string_view::npos;
}

/// Where the letter is of the directive at `percent`. Modifiers, as in %Oy, %-d or %:z, are
/// skipped. Precondition: a character follows the percent sign.
constexpr std::size_t letter_of_directive(std::string_view pattern, std::size_t percent) {
    const char c = pattern[percent + 1];
    const bool is_modifier = c == 'E' || c == 'O' || c == '-' || c == '_' || c == '0' || c == ':';
    return percent + (is_modifier && percent + 2 < pattern.size() ? 2 : 1);
}

/// Throws program_fault if calendar_reader can read nothing by this pattern.
inline void check_pattern(std::string_view pattern) {
    const auto refuse = [&](const std::string& fault) {
        std::string what = "the time pattern ";
        append_quoted(what, pattern);
        throw program_fault(what + fault + "; correct it, and raise job_version");
    };
    bool has_date = false;
    bool lacks_half = false;
    for (std::size_t at = pattern.find('%'); at < pattern.size() - 1; at = pattern.find('%', at)) {
        const std::size_t end = letter_of_directive(pattern, at) + 1;
        const char letter = pattern[end - 1];
        if (!is_among(letter, "%ABCDFGHIMPRSTUVWXYZabcdefghjklmnprstuwxyz")) {
            std::string fault = " has the unknown directive ";
            append_quoted(fault, pattern.substr(at, end - at));
            refuse(fault);
        }
        has_date = has_date || is_among(letter, "BDFUVWbchjmsx");
        lacks_half = is_among(letter, "Il") || (lacks_half && !is_among(letter, "Ppr"));
        at = end;
    }
    if (!has_date) refuse(" has no date");
    if (lacks_half) refuse(" needs %p behind %I");
}

} // namespace joinery::stream::detail
