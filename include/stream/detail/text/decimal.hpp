// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../notation.hpp"
#include "field_text.hpp"

#include <cerrno>
#include <cfloat>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string_view>

namespace joinery::stream::detail {

/// A number as it is written: digits × 10^exponent, and a little more if digits were dropped.
class decimal {
public:
    /// Returns why `text` is no number, or null. An object reads once.
    const char* read(std::string_view text, decimal_mark mark) {
        text = without_spaces(text);
        if (text.empty()) return "is empty, and a number is needed";
        if (!is_digit(text[0])) take_sign(text);
        const std::size_t whole = take_digits(text, 0);
        if (whole == text.size() && whole > 0) return nullptr;
        if (whole > 0 && mark != decimal_mark::unknown &&
            text[whole] == (mark == decimal_mark::comma ? ',' : '.') &&
            take_digits(text, whole + 1) == text.size()) {
            written_ = text;
            exponent_ = -static_cast<std::int64_t>(text.size() - whole - 1);
            return nullptr;
        }

        digits_ = 0;
        std::size_t end = whole;
        while (end < text.size() && lower_case(text[end]) != 'e') ++end;
        written_ = text.substr(0, end);
        if (end < text.size() && !read_exponent(text.substr(end + 1))) return no_number;
        std::size_t point = end;
        if (const char* cause = find_point(mark, point)) return cause;
        if (read_whole(written_.substr(0, point)) && read_fraction(point)) return nullptr;
        return mark == decimal_mark::point   ? "is not a number with a decimal point (see .decimal)"
               : mark == decimal_mark::comma ? "is not a number with a decimal comma (see .decimal)"
                                             : no_number;
    }

    bool negative() const { return negative_ && digits_ != 0; }

    enum class fit : std::uint8_t { exact, fraction, too_large };

    /// The whole part of the magnitude × 10^shift.
    fit scaled(int shift, std::uint64_t& whole) const {
        whole = digits_;
        bool cut = dropped_nonzero_;
        std::int64_t power = exponent_ + shift;
        if (power > 0 && dropped_ > 0) return fit::too_large;
        for (; power > 0 && whole != 0; --power, whole *= 10)
            if (whole > UINT64_MAX / 10) return fit::too_large;
        for (; power < 0 && whole != 0; ++power, whole /= 10) cut = cut || whole % 10 != 0;
        return cut ? fit::fraction : fit::exact;
    }

    /// The nearest double. Returns false if the number is too large for one.
    bool nearest(double& value) const {
        static constexpr double tens[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                          1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                          1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
        value = static_cast<double>(digits_);
        if (dropped_ > 0 || (exponent_ != 0 && digits_ != 0)) {
            // One operation on two exact values rounds correctly (Clinger 1990).
            if (FLT_EVAL_METHOD == 0 && digits_ >> 53U == 0 && exponent_ >= -22 && exponent_ <= 22)
                value = exponent_ < 0 ? value / tens[-exponent_] : value * tens[exponent_];
            else if (!nearest_of_long(value))
                return false;
        }
        if (negative()) value = -value;
        return true;
    }

private:
    static constexpr const char* no_number = "is not a number";

    void take_sign(std::string_view& text) {
        const std::size_t minus = text[0] == '-' ? 1 : text.starts_with("\xE2\x88\x92") ? 3 : 0;
        negative_ = minus > 0;
        text.remove_prefix(text[0] == '+' ? 1 : minus);
    }

    /// Returns where the digits end, or where more could overflow.
    std::size_t take_digits(std::string_view text, std::size_t at) {
        std::uint64_t sum = digits_;
        for (; at < text.size() && at < 19 && is_digit(text[at]); ++at)
            sum = sum * 10 + static_cast<std::uint64_t>(text[at] - '0');
        digits_ = sum;
        return at;
    }

    bool read_exponent(std::string_view text) {
        const bool down = text.starts_with('-');
        if (down || text.starts_with('+')) text.remove_prefix(1);
        for (const char c : text) {
            if (!is_digit(c)) return false;
            if (exponent_ < 1'000'000'000'000) exponent_ = exponent_ * 10 + (c - '0');
        }
        if (down) exponent_ = -exponent_;
        return !text.empty();
    }

    /// The decimal mark is the last point or comma, unless that character occurs twice.
    const char* find_point(decimal_mark mark, std::size_t& point) const {
        std::size_t last = written_.size();
        while (last > 0 && written_[last - 1] != '.' && written_[last - 1] != ',') --last;
        if (last-- == 0) return nullptr;
        const char found = written_[last];
        if (mark == (found == '.' ? decimal_mark::comma : decimal_mark::point)) return nullptr;
        if (written_.find(found) != last) return nullptr;
        point = last;
        if (mark == decimal_mark::likely_point && found == ',')
            return "is ambiguous in a file that is read with a decimal point: set .decimal, or "
                   "pass "
                   "stream::decimal_mark::point or stream::decimal_mark::comma";
        const bool open =
            mark == decimal_mark::unknown || (mark == decimal_mark::usual && found == ',');
        if (!open || last == 0 || last > 3 || written_.size() != last + 4 || written_[0] == '0')
            return nullptr;
        for (std::size_t i = 0; i < written_.size(); ++i)
            if (i != last && !is_digit(written_[i])) return nullptr;
        return "is ambiguous: pass stream::decimal_mark::point or stream::decimal_mark::comma, "
               "to number() or as .decimal of csv";
    }

    /// Groups have one separator and three digits; all but the last may have two, as in India.
    bool read_whole(std::string_view text) {
        std::string_view separator;
        std::size_t group = 0;
        for (std::size_t at = 0; at < text.size();) {
            if (is_digit(text[at])) {
                append(text[at++]);
                ++group;
                continue;
            }
            const std::string_view rest = text.substr(at);
            const bool plain = rest[0] == ',' || rest[0] == '.' || rest[0] == '\'';
            const std::string_view found =
                rest.substr(0, plain                              ? 1
                               : rest.starts_with("\xE2\x80\x99") ? 3
                                                                  : leading_space(rest));
            if (found.empty() || group == 0 || group > 3 || text[0] == '0') return false;
            if (!separator.empty() && (found != separator || group < (found == "," ? 2U : 3U)))
                return false;
            separator = found;
            at += found.size();
            group = 0;
        }
        return separator.empty() || group == 3;
    }

    bool read_fraction(std::size_t point) {
        for (std::size_t at = point + 1; at < written_.size(); ++at, --exponent_) {
            if (!is_digit(written_[at])) return false;
            append(written_[at]);
        }
        return point > 0 || written_.size() > 1;
    }

    void append(char c) {
        const auto digit = static_cast<std::uint64_t>(c - '0');
        if (dropped_ == 0 && (digits_ < UINT64_MAX / 10 || digits_ <= (UINT64_MAX - digit) / 10)) {
            digits_ = digits_ * 10 + digit;
        } else {
            ++dropped_;
            ++exponent_;
            dropped_nonzero_ = dropped_nonzero_ || digit != 0;
        }
    }

    /// strtod rounds correctly, and no locale matters to it in a text without a decimal mark. Of
    /// the digits behind the first 768, only whether one is not 0 can change the result.
    bool nearest_of_long(double& value) const {
        constexpr std::size_t enough = 770;
        char text[enough + 24];
        std::size_t size = 0;
        long long power = exponent_ - dropped_;
        for (const char c : written_) {
            if (!is_digit(c) || (size == 0 && c == '0')) continue;
            if (size < enough) {
                text[size++] = c;
            } else {
                ++power;
                if (c != '0') text[enough - 1] = '1';
            }
        }
        std::snprintf(text + size, sizeof text - size, "e%lld", power);
        errno = 0;
        value = std::strtod(text, nullptr);
        return errno != ERANGE || value < 1;
    }

    std::string_view written_; ///< without sign and exponent
    std::uint64_t digits_ = 0;
    std::int64_t exponent_ = 0;
    std::int64_t dropped_ = 0;
    bool dropped_nonzero_ = false;
    bool negative_ = false;
};

} // namespace joinery::stream::detail
