// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

inline std::string_view without_gz(std::string_view path) {
    return path.substr(0, path.size() - (path.ends_with(".gz") ? 3 : 0));
}

/// Also without the endings of archives that are not read.
inline std::string_view without_compression(std::string_view path) {
    for (const std::string_view ending : {".gz", ".xz", ".zst", ".bz2", ".lz4", ".zip"})
        if (path.ends_with(ending)) return path.substr(0, path.size() - ending.size());
    return path;
}

/// A rotated file's age, parsed from its name. That is more reliable than the modification time,
/// which a copy loses, and which can be later for a renamed file than for its successor.
///
/// Value      in one series, a.log.2 < a.log.1 < a.log-20240131 < a-2024-02-01.log < a.log.
class rotation {
public:
    rotation() = default;
    /// `knows_servers`: also the times in the names that IIS and Apache's rotatelogs give.
    /// `numbers_rotate`: also any other number in the file's name.
    explicit rotation(std::string_view path, bool knows_servers = false,
                      bool numbers_rotate = false) {
        path = without_gz(path);
        const std::size_t dot = path.find_last_not_of(digits);
        const std::size_t count = path.size() - dot - 1;
        if (dot != std::string_view::npos && path[dot] == '.' && count >= 1 && count <= 4 &&
            !ends_with_dotted_date(path)) {
            number_ = std::stoi(std::string(path.substr(dot + 1)));
            path = without_gz(path.substr(0, dot));
        }
        series_ = path;
        if (knows_servers) take_server_time();
        for (std::size_t at = path.size(); at-- > 0 && date_.empty();)
            if (is_date(path, at)) take_date(path, at);
        if (date_.empty() && !number_) date_ = "now"; // sorts behind all digits
        take_other_numbers(numbers_rotate);
    }

    /// The path without number, date and ".gz".
    const std::string& series() const { return series_; }
    /// The series without the other numbers in the file's name.
    const std::string& stem() const { return stem_; }
    bool is_current() const { return date_ == "now" && others_.empty(); }
    std::optional<int> number() const { return number_; }
    /// Whether a higher number is a newer file.
    void set_rising(bool is_rising) { is_rising_ = is_rising; }
    /// The other numbers may count either way, or be a date in any order, so this decides first.
    void set_written(std::pair<std::uint64_t, std::uint64_t> time) {
        if (!others_.empty()) written_ = time;
    }
    friend bool operator<(const rotation& a, const rotation& b) {
        const auto key = [](const rotation& of, const rotation& other) {
            const bool rises = of.is_rising_ || of.written_.first != 0;
            return std::tuple(std::tie(of.series_, of.date_), !of.number_, of.rank(),
                              of.others_.empty(), of.written_,
                              std::string_view(rises ? of.others_ : other.others_));
        };
        return key(a, b) < key(b, a);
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
    // u_ex26040314.log, or access_log.1775225100 at a whole minute.
    void take_server_time() {
        const std::size_t name = series_.rfind('/') + 1;
        const std::size_t first = series_.find_first_of(digits, name);
        const std::size_t last = series_.find_last_not_of(digits);
        constexpr std::array of_iis{"u_ex", "u_in", "u_nc"};
        if (first == name + 4 && series_.ends_with(".log") &&
            std::ranges::count(of_iis, series_.substr(name, 4)) > 0) {
            date_ = series_.substr(first, series_.find_first_not_of(digits, first) - first);
            series_.erase(first, date_.size());
        } else if (last != std::string::npos && series_.size() - last == 11 &&
                   series_.compare(last, 2, ".1") == 0 &&
                   std::stoll(series_.substr(last + 1)) % 60 == 0) {
            date_ = series_.substr(last + 1);
            series_.erase(last);
        }
    }
    void take_other_numbers(bool do_rotate) {
        stem_ = series_;
        std::size_t at = stem_.rfind('/') + 1;
        while ((at = stem_.find_first_of(digits, at)) != std::string::npos) {
            const std::size_t end = (std::min)(stem_.find_first_not_of(digits, at), stem_.size());
            if (do_rotate) // the length goes first, for comparing
                others_.append(1, static_cast<char>(end - at)).append(stem_, at, end - at);
            if (at > 0 && is_in(separators, stem_, at - 1)) --at;
            stem_.erase(at, end - at);
        }
        if (do_rotate) series_ = stem_;
    }

    std::string series_;
    std::string stem_;
    std::string date_;
    std::string others_;
    std::pair<std::uint64_t, std::uint64_t> written_;
    std::optional<int> number_;
    bool is_rising_ = false;
};

/// A cheap test: false if `name` cannot have had a name that begins with `start`. Rotation only
/// inserts one piece into a name, and appends others.
inline bool may_have_begun_with(std::string_view name, std::string_view start) {
    const auto [in_name, in_start] = std::ranges::mismatch(name, start);
    return std::string_view(in_name, name.end()).contains(std::string_view(in_start, start.end()));
}

/// The names that a file may have had before it was rotated or compressed.
inline std::vector<std::string> names_before_rotation(std::string_view name) {
    const std::string_view unpacked = without_compression(name);
    if (unpacked == name && name.find_first_of("0123456789") == std::string_view::npos) return {};
    std::vector<std::string> names{std::string(unpacked), rotation(unpacked, true).series()};
    // The name may have had a date of its own.
    if (rotation(unpacked).number()) names.emplace_back(unpacked.substr(0, unpacked.rfind('.')));
    std::erase(names, name);
    return names;
}

} // namespace joinery::extras::detail
