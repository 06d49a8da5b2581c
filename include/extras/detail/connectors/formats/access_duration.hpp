// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

// The numbers of an access log, and which of them is the request time.
namespace joinery::extras::detail {

inline bool is_digits(std::string_view text) {
    return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

inline bool is_decimal(std::string_view text) {
    const std::size_t point = text.find('.');
    return is_digits(text.substr(0, point)) &&
           (point == std::string_view::npos || is_digits(text.substr(point + 1)));
}

struct access_duration {
    std::string_view number;
    std::optional<int> shift = {}; ///< of its own unit: number × 10^shift is in milliseconds
};

/// Reads `2ms` or `0.25s`.
inline std::optional<access_duration> duration_with_unit(std::string_view word) {
    static constexpr std::pair<std::string_view, int> units[] = {
        {"ms", 0}, {"us", -3}, {"\xC2\xB5s", -3}, {"ns", -6}, {"s", 3}};
    if (!word.ends_with('s')) return std::nullopt;
    for (const auto& [unit, shift] : units) {
        const std::string_view number = word.substr(0, word.size() - unit.size());
        if (word.ends_with(unit) && is_decimal(number)) return access_duration{number, shift};
    }
    return std::nullopt;
}

/// The numbers behind the size, as candidates for the request time.
struct access_durations {
    bool reads_units = true;
    access_duration named = {};
    access_duration with_unit = {};    ///< the first
    std::string_view like_nginx = {};  ///< the first with three decimals that is no Unix time
    std::string_view by_position = {}; ///< the first with a fraction, or else the last
    std::size_t count = 0;             ///< of those without a unit
    std::size_t units = 0;
    bool is_nginx_first = false; ///< like_nginx comes before with_unit

    /// Takes a name off the word. False if the rest is no number.
    bool note(std::string_view& word) {
        if (word.starts_with("rt=") || word.starts_with("request_time=")) {
            word.remove_prefix(word.find('=') + 1);
            const bool in_quotes = word.starts_with('"') && word.ends_with('"');
            if (named.number.empty()) name(in_quotes ? word.substr(1, word.size() - 2) : word);
        }
        if (!is_decimal(word)) {
            const std::optional<access_duration> found = duration_with_unit(word);
            if (found && units++ == 0) with_unit = *found;
            return found && reads_units;
        }
        if (by_position.find('.') == std::string_view::npos) by_position = word;
        if (like_nginx.empty() && word.size() > 4 && word.size() < 13 && word.end()[-4] == '.') {
            like_nginx = word;
            is_nginx_first = units == 0;
        }
        ++count;
        return true;
    }

    /// `has_unit`: the program has named one, so any number can be the request time.
    access_duration best(bool has_unit, stream::job_rules rules) const {
        using enum stream::job_rules;
        if (rules == v0_3) return {by_position};
        if (!named.number.empty()) return named;
        if (units > 0 && rules >= v0_5 && !(rules >= v0_6 && is_nginx_first)) return with_unit;
        if (!like_nginx.empty()) return {like_nginx};
        if (has_unit || by_position.find('.') == std::string_view::npos) return {by_position};
        return {};
    }
    bool has_rivals() const {
        if (!named.number.empty()) return false;
        return units > 0 ? units > 1 || !like_nginx.empty() : count > 1;
    }

private:
    void name(std::string_view value) {
        if (is_decimal(value))
            named = {value};
        else if (reads_units)
            named = duration_with_unit(value).value_or(named);
    }
};

/// A server that escapes nothing writes the agent `Tab 10" 5s (x)` as a quoted field and two words.
/// The last of them ends with a quote that has no partner, and none of them is a request time.
class stray_quotes {
public:
    /// `word` is not in quotes, and `rest` follows it.
    void note(std::string_view word, std::string_view rest) {
        for (std::size_t at = 0; at < word.size(); ++at) {
            if (word[at] == '\\') {
                ++at;
            } else if (word[at] == '"' && (in_value_ || (at > 0 && word[at - 1] == '='))) {
                in_value_ = !in_value_;
            } else if (word[at] == '"') {
                is_odd_ = !is_odd_;
                ends_word_ = at + 1 == word.size();
                rest_ = rest;
            }
        }
    }
    /// The text behind that quote, if there is one.
    std::optional<std::string_view> behind() const {
        return is_odd_ && ends_word_ ? std::optional(rest_) : std::nullopt;
    }

private:
    bool in_value_ = false;  ///< of name="a b", whose quotes do not count
    bool is_odd_ = false;    ///< the number of the other quotes
    bool ends_word_ = false; ///< the last of those
    std::string_view rest_;
};

} // namespace joinery::extras::detail
