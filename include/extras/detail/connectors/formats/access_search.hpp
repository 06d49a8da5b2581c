// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "access_variable.hpp"
#include "line_framing.hpp"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// Splits a line in which a value contains the text that follows its variable. Of the splits in
/// which each variable can hold its value, it finds the one whose earlier values are shortest.
///
/// Cost       linear: it gives up after a fixed multiple of the line's size.
class access_search {
public:
    /// The lengths of the values, or none.
    std::span<const std::size_t> split(std::span<const access_variable> variables,
                                       std::string_view line) {
        lengths_.clear();
        budget_ = 65536 + 64 * line.size();
        if (!matches(variables, line)) return {};
        std::ranges::reverse(lengths_);
        return lengths_;
    }

private:
    static constexpr std::size_t npos = std::string_view::npos;

    bool matches(std::span<const access_variable> variables, std::string_view text) {
        if (variables.empty()) return without_blanks(text).empty();
        const access_variable& first = variables.front();
        if (first.looks_ahead()) spend(text.size());
        for (std::size_t length = first.length_in(text);;) {
            spend((std::min)(length, text.size()) + 1);
            if (length == npos || budget_ == 0) return false;
            if ((!first.is_checked || first.can_be(text.substr(0, length))) &&
                matches(variables.subspan(1), text.substr(length + first.suffix.size()))) {
                lengths_.push_back(length);
                return true;
            }
            if (!first.is_open || text.substr(0, length) == "-") return false;
            length = first.length_from(text, length + 1);
            if (length != npos && has_bare_quote(text.substr(0, length))) return false;
        }
    }

    void spend(std::size_t bytes) { budget_ -= (std::min)(budget_, bytes); }

    /// No server writes one within a value, so it is a line that was cut and another behind it.
    static bool has_bare_quote(std::string_view value) {
        std::size_t at = value.find('"');
        while (at != npos && access_variable::is_escaped(value, at)) at = value.find('"', at + 1);
        return at != npos;
    }

    std::vector<std::size_t> lengths_;
    std::size_t budget_ = 0;
};

} // namespace joinery::extras::detail
