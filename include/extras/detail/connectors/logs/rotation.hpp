// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

namespace joinery::extras::detail {

inline std::string_view without_gz(std::string_view path) {
    return path.substr(0, path.size() - (path.ends_with(".gz") ? 3 : 0));
}

/// A rotated file's age, parsed from its name. That is more reliable than the modification time,
/// which a copy loses, and which can be later for a renamed file than for its successor.
///
/// Value      in one series, a.log.2 < a.log.1 < a.log-20240131 < a-2024-02-01.log < a.log.
class rotation {
public:
    rotation() = default;
    explicit rotation(std::string_view path) {
        path = without_gz(path);
        const std::size_t dot = path.find_last_not_of(digits);
        const std::size_t count = path.size() - dot - 1;
        if (dot != std::string_view::npos && path[dot] == '.' && count >= 1 && count <= 4 &&
            !ends_with_dotted_date(path)) {
            number_ = std::stoi(std::string(path.substr(dot + 1)));
            path = without_gz(path.substr(0, dot));
        }
        series_ = path;
        for (std::size_t at = path.size(); at-- > 0 && date_.empty();)
            if (is_date(path, at)) take_date(path, at);
        if (date_.empty() && !number_) date_ = "now"; // sorts behind all digits
    }

    /// The path without number, date and ".gz".
    const std::string& series() const { return series_; }
    std::optional<int> number() const { return number_; }
    /// Whether a higher number is a newer file.
    void set_rising(bool is_rising) { is_rising_ = is_rising; }
    friend bool operator<(const rotation& a, const rotation& b) {
        return std::forward_as_tuple(a.series_, a.date_, !a.number_, a.rank()) <
               std::forward_as_tuple(b.series_, b.date_, !b.number_, b.rank());
    }

private:
    static constexpr std::string_view digits = "0123456789";
    static constexpr std::string_view separators = "-_.T:";

    int rank() const { return number_.value_or(0) * (is_rising_ ? 1 : -1); }
    static bool is_in(std::string_view set, std::string_view text, std::size_t at) {
        return at < text.size() && set.find(text[at]) != std::string_view::npos;
    }
    // Year, month and day, with or without separators.
    static bool is_date(std::string_view path, std::size_t at) {
        if (at > 0 && is_in(digits, path, at - 1)) return false;
        const auto two_digits = [&](int least, int most) {
            if (!is_in(digits, path, at) || !is_in(digits, path, at + 1)) return false;
            const int value = (path[at] - '0') * 10 + (path[at + 1] - '0');
            at += 2;
            return value >= least && value <= most;
        };
        if (!two_digits(19, 20) || !two_digits(0, 99)) return false;
        if (is_in(separators, path, at)) ++at;
        if (!two_digits(1, 12)) return false;
        if (is_in(separators, path, at)) ++at;
        return two_digits(1, 31);
    }
    static bool ends_with_dotted_date(std::string_view path) {
        return path.size() >= 10 && path[path.size() - 6] == '.' && is_date(path, path.size() - 10);
    }
    // With the numbers that follow it, such as an hour or a counter, each padded for comparing.
    void take_date(std::string_view path, std::size_t first) {
        std::size_t at = first;
        for (std::size_t taken = 0; is_in(digits, path, at);) {
            const std::size_t end = (std::min)(path.find_first_not_of(digits, at), path.size());
            if (taken >= 8 && end - at < 20) date_.append(20 - (end - at), '0');
            date_ += path.substr(at, end - at);
            taken += end - at;
            at = is_in(separators, path, end) && is_in(digits, path, end + 1) ? end + 1 : end;
        }
        if (first > 0 && is_in(separators, path, first - 1)) --first;
        series_.erase(first, at - first);
    }

    std::string series_;
    std::string date_;
    std::optional<int> number_;
    bool is_rising_ = false;
};

} // namespace joinery::extras::detail
