// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "calendar_reader.hpp"
#include "digits.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

// The times that programs write have their digits in fixed places. These functions read those of
// 2000 to 2099 as calendar_reader does, and return false for any other text, valid or not.
namespace joinery::stream::detail {

/// Eight characters such as "29:59:59". A digit is the highest allowed, and ? allows anything.
struct digit_form {
    consteval digit_form(const char* text) {
        for (int i = 7; i >= 0; --i) {
            const auto c = static_cast<unsigned char>(text[i]);
            lowest = lowest << 8U | (is_digit(text[i]) ? 0x30U : c);
            headroom = headroom << 8U | (is_digit(text[i]) ? 0x7FU - (c & 15U) : 0x7FU);
            used = used << 8U | (c == '?' ? 0U : 0xFFU);
        }
    }
    std::uint64_t lowest = 0;
    std::uint64_t headroom = 0; ///< added to a byte that is too high, it sets the top bit
    std::uint64_t used = 0;
};

struct digit_group {
    digit_group(const char* text, digit_form form)
        : digits((word_at(text) ^ form.lowest) & form.used),
          matches(((digits | (digits + form.headroom)) & 0x8080808080808080U) == 0) {}
    /// The number of two digits that begins at this character.
    int pair(unsigned at) const {
        return static_cast<std::uint8_t>(digits * (10 << 8 | 1) >> 8 * (at + 1));
    }
    std::uint64_t digits;
    bool matches;
};

/// Reads 12:30:00, then a fraction, then Z, +02:00 or +0200. The year counts from 2000.
inline bool read_fixed_clock(int year, int month, int day, std::string_view text,
                             written_time& found) {
    static constexpr short month_starts[2][13] = {
        {0, 31, 60, 91, 121, 152, 182, 213, 244, 274, 305, 335, 366},
        {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365}};
    const short* const starts = month_starts[year % 4 == 0 ? 0 : 1];
    if (month < 1 || month > 12 || day < 1 || starts[month - 1] + day > starts[month]) return false;
    const std::chrono::days since_1970(((year + 30) * 1461 + 1) / 4 + starts[month - 1] + day - 1);
    const digit_group clock(text.data(), "29:59:59");
    if (!clock.matches || clock.pair(0) > 23) return false;
    int milliseconds = ((clock.pair(0) * 60 + clock.pair(3)) * 60 + clock.pair(6)) * 1000;
    std::size_t at = 8;
    if (text.size() >= 12 && text[8] == '.') {
        const digit_group fraction(&text[4], "?????999");
        if (!fraction.matches) return false;
        milliseconds += fraction.pair(4) * 100 + fraction.pair(6);
        for (at = 12; at < text.size() && is_digit(text[at]);) ++at;
    }
    const std::size_t rest = text.size() - at;
    if (rest == 5 || rest == 6) {
        const bool has_colon = rest == 6 && text[at] != ' ';
        const char* const last = &text[text.size() - 8];
        const auto zone = has_colon ? digit_group(last, "???29:59") : digit_group(last, "????2959");
        const char sign = last[has_colon ? 2 : 3];
        const int hours = zone.pair(has_colon ? 3 : 4);
        if (!zone.matches || hours > 23 || (sign != '+' && sign != '-')) return false;
        milliseconds += (hours * 60 + zone.pair(6)) * (sign == '-' ? 60'000 : -60'000);
    } else if (rest > 1 || (rest == 1 && text[at] != 'Z')) {
        return false;
    }
    found.time = timestamp(since_1970) + std::chrono::milliseconds(milliseconds);
    found.is_local = rest == 0;
    return true;
}

/// Reads 2026-04-03T12:30:00 of ISO 8601, and 03/Apr/2026:12:30:00 of access logs.
[[gnu::noinline, gnu::flatten]] inline bool read_fixed_time(std::string_view text,
                                                            written_time& found) {
    if (text.size() < 19) return false;
    if (const digit_group date(text.data(), "??99-19-"); date.matches && text.starts_with("20")) {
        const digit_group day(&text[8], "39??????");
        return day.matches && (text[10] == 'T' || text[10] == ' ') &&
               read_fixed_clock(date.pair(2), date.pair(5), day.pair(0), text.substr(11), found);
    }
    const digit_group day(text.data(), "39/?????");
    const digit_group year(&text[7], "9999:???");
    if (text.size() < 20 || !day.matches || !year.matches || year.pair(0) != 20) return false;
    // The sum of the last two letters is a perfect hash of the months, here A to L.
    const int month = "AGDFAKABLAAAAAAAAAACAIAJAAEAHAAA"[(text[4] + text[5]) & 31] - 'A';
    constexpr const char* names = "Jan/Feb/Mar/Apr/May/Jun/Jul/Aug/Sep/Oct/Nov/Dec/";
    if (word_at<4>(names + std::ptrdiff_t{4} * month) != word_at<4>(&text[3])) return false;
    return read_fixed_clock(year.pair(2), month + 1, day.pair(0), text.substr(12), found);
}

} // namespace joinery::stream::detail
