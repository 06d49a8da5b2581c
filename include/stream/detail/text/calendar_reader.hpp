// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../job_rules.hpp"
#include "../../notation.hpp"
#include "../../time_zone.hpp"
#include "../../timestamp.hpp"
#include "field_text.hpp"
#include "time_pattern.hpp"
#include "year_day.hpp"
#include "zone_names.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace joinery::stream::detail {

/// What the text of a time says.
struct written_time {
    timestamp time;
    bool is_local = false;    ///< it has no offset, and `time` is as if that were 0
    bool is_doubtful = false; ///< it is a number whose unit was guessed, and no time of our age
};

/// What the reader of a time knows of its job.
struct time_context {
    job_rules rules = job_rules::v0_4; ///< stream::parse_time keeps these: stored jobs call it
    const time_zone* zone = nullptr;   ///< whose abbreviations come first
};

/// Reads a date with an optional time of day and zone. Names of months and days are English.
class calendar_reader {
public:
    calendar_reader(std::string_view text, time_format format, time_context context = {})
        : text_(text), rest_(text), format_(format), context_(context) {}

    /// Returns why the text is no time, or null. An object reads once.
    const char* read(written_time& found) {
        if (!date() || !clock() || !zone()) return cause_;
        if (year_ < 0) { // as asctime and date(1) write it
            skip_spaces();
            if (rest_.empty())
                return "has no year: pass a pattern, as in {.pattern = \"%b %e %T\"}";
            if (!digits(4, 4, year_) || (!zoned_ && !zone())) return cause_;
        }
        return finish(found);
    }

    /// The same by a pattern; see time_options.
    const char* read(std::string_view pattern, std::optional<timestamp> written_by,
                     written_time& found) {
        cause_ = no_match;
        day_ = month_ = -1;
        if (!match(pattern)) return cause_;
        if (unix_seconds_) return finish_unix_time(found);
        if (month_ < 0 && year_day_.directive == 0) return "has no date";
        if (lacks_half_) return "is ambiguous: %I needs AM or PM behind it, as %p";
        if (month_ >= 0 && day_ >= 0) year_day_ = {};
        if (day_ < 0) day_ = 1;
        if (century_ >= 0) year_ = century_ * 100 + (year_ < 0 ? 0 : year_ % 100);
        if (year_ < 0 || (year_day_.directive == 'V' && week_year_ >= 0)) year_ = week_year_;
        if (year_ >= 0) return finish_pattern(found);
        if (!written_by) return "has no year: set time_options::written_by";
        const timestamp limit = *written_by + std::chrono::weeks(1);
        year_ = static_cast<int>(
            std::chrono::year_month_day(std::chrono::floor<std::chrono::days>(limit)).year());
        if (finish_pattern(found) == nullptr && found.time <= limit) return nullptr;
        --year_;
        return finish_pattern(found);
    }

private:
    static constexpr const char* no_time_of_day = "is not a time of day";
    static constexpr const char* no_match = "does not match the pattern";
    static constexpr const char* no_date = "is not a date of the calendar";
    static constexpr const char* unknown_zone = "has an unknown or ambiguous zone: write an offset";
    static constexpr const char* unknown_directive =
        "cannot be read: the pattern has an unknown directive";
    static constexpr std::string_view month_names[] = {
        "january", "february", "march",     "april",   "may",      "june",
        "july",    "august",   "september", "october", "november", "december"};
    static constexpr std::string_view day_names[] = {"monday", "tuesday",  "wednesday", "thursday",
                                                     "friday", "saturday", "sunday"};

    [[gnu::always_inline]] const char* finish(written_time& found) const {
        return finish(found,
                      {std::chrono::year{year_}, std::chrono::month{static_cast<unsigned>(month_)},
                       std::chrono::day{static_cast<unsigned>(day_)}});
    }
    [[gnu::always_inline]] const char* finish(written_time& found,
                                              std::chrono::year_month_day civil) const {
        if (!rest_.empty() && !repeats_zone()) return cause_;
        if (!civil.ok()) return no_date;
        const bool midnight = hour_ == 24 && minute_ + second_ + millisecond_ == 0;
        if ((hour_ > 23 && !midnight) || minute_ > 59 || second_ > 60) return no_time_of_day;
        const std::int64_t days = std::chrono::sys_days(civil).time_since_epoch().count();
        found.time = timestamp(std::chrono::milliseconds(
            (((days * 24 + hour_) * 60 + minute_ - east_) * 60 + second_) * 1000 + millisecond_));
        found.is_local = !zoned_;
        return context_.zone != nullptr && !name_.empty() ? apply_name(found) : nullptr;
    }
    [[gnu::always_inline]] const char* finish_pattern(written_time& found) const {
        if (year_day_.directive == 0) return finish(found);
        const auto day = year_day_.in(std::chrono::year{year_});
        return day ? finish(found, *day) : no_date;
    }
    const char* finish_unix_time(written_time& found) const {
        if (!rest_.empty()) return cause_;
        if (month_ >= 0 && *unix_seconds_ <= 60) return "has a date beside %s: seconds are %S";
        const std::int64_t since_1970 = *unix_seconds_ * 1000 + millisecond_;
        found.time = timestamp(std::chrono::milliseconds(is_negative_ ? -since_1970 : since_1970));
        return nullptr;
    }

    [[gnu::always_inline]] bool match(std::string_view pattern) {
        for (std::size_t i = 0; i < pattern.size(); ++i) {
            if (is_space(pattern[i])) {
                skip_spaces();
            } else if (pattern[i] != '%' || i + 1 == pattern.size()) {
                if (!take(pattern[i])) return false;
            } else {
                ++i;
                if (directive(pattern[i], pattern.substr(i + 1))) continue;
                if (!modified_directive(pattern.substr(i - 1))) return false;
                ++i;
            }
        }
        return true;
    }
    /// For directives that stand for others.
    [[gnu::noinline]] bool expand(std::string_view pattern) { return match(pattern); }
    /// Reads by the directive that the pattern begins with, if that has a modifier.
    [[gnu::noinline]] bool modified_directive(std::string_view pattern) {
        if (!is_since_v0_5() || letter_of_directive(pattern, 0) != 2) return false;
        cause_ = no_match;
        return directive(pattern[2], pattern.substr(3));
    }

    [[gnu::noinline]] bool repeated_month() {
        const int first = month_;
        if (!small_number(month_)) return false;
        return month_ == first || !is_since_v0_5() || fail("has two months: minutes are %M");
    }

    bool directive(char letter, std::string_view following) {
        switch (letter) {
            case 'Y': return digits(4, 4, year_);
            case 'y': return year_of_century(year_);
            case 'm': return month_ < 0 ? small_number(month_) : repeated_month();
            case 'b':
            case 'B': return (month_ = take_name(month_names)) != 0;
            case 'd':
            case 'e': return small_number(day_);
            case 'a':
            case 'A': return (year_day_.weekday = take_name(day_names)) != 0;
            case 'I': lacks_half_ = true; [[fallthrough]];
            case 'H': return small_number(hour_);
            case 'p': return half_of_day();
            case 'M': return small_number(minute_);
            case 'S': return small_number(second_) && fraction_before(following);
            case 'f': return fraction();
            case 'z':
                if (is_since_v0_5() && !name_.empty() && is_sign(peek())) { // as in CST -0600
                    name_ = {};
                    east_ = 0;
                }
                return zone() && zoned_;
            case 'Z': return zoned_ || (zone() && zoned_);
            case 'F':
                return digits(4, 4, year_) && take('-') && small_number(month_) && take('-') &&
                       small_number(day_);
            case 'R': return small_number(hour_) && take(':') && small_number(minute_);
            case 'T': return directive('R', {}) && take(':') && directive('S', following);
            case '%': return take('%');
            default:
                return is_since_v0_5() ? later_directive(letter, following)
                                       : fail(unknown_directive);
        }
    }
    [[gnu::noinline]] bool later_directive(char letter, std::string_view following) {
        switch (letter) {
            case 'c': return expand("%a %b %e %T %Y");
            case 'D':
            case 'x': return expand("%m/%d/%y");
            case 'r': return expand("%I:%M:%S %p");
            case 'n':
            case 't': return expand(" ");
            case 'h': return expand("%b");
            case 'k': return expand("%H");
            case 'l': return expand("%I");
            case 'P': return expand("%p");
            case 'X': return directive('T', following);
            case 'C': return digits(2, 2, century_);
            case 'G': return digits(4, 4, week_year_);
            case 'g': return year_of_century(week_year_);
            case 'j': year_day_.directive = letter; return day_of_year();
            case 'U':
            case 'V':
            case 'W': year_day_.directive = letter; return small_number(year_day_.number);
            case 'u': return peek() >= '1' && peek() <= '7' && digits(1, 1, year_day_.weekday);
            case 'w': return peek() <= '6' && digits(1, 1, year_day_.weekday);
            case 's': return unix_seconds() && fraction_before(following);
            default: return fail(unknown_directive);
        }
    }
    bool day_of_year() {
        skip_spaces();
        return digits(follows_digit() ? 3 : 1, 3, year_day_.number);
    }
    /// More digits would be milliseconds, or after the year 5000.
    bool unix_seconds() {
        is_negative_ = take('-');
        const std::size_t count = digits_ahead();
        if (count == 0 || count > (is_negative_ ? 10U : 11U)) return false;
        std::int64_t sum = 0;
        for (const char digit : rest_.substr(0, count)) sum = sum * 10 + (digit - '0');
        unix_seconds_ = sum;
        rest_.remove_prefix(count);
        return true;
    }
    /// Takes a fraction, unless the rest of the pattern does.
    bool fraction_before(std::string_view following) {
        if (following.empty() || following[0] != peek()) optional_fraction();
        return true;
    }
    /// One digit is enough, unless it follows another: 2026111 may be in January or in November.
    [[gnu::always_inline]] bool small_number(int& value) {
        take(' ');
        return digits(follows_digit() ? 2 : 1, 2, value);
    }
    bool follows_digit() const {
        const std::size_t done = text_.size() - rest_.size();
        return done != 0 && is_digit(text_[done - 1]);
    }

    bool fail(const char* cause) {
        cause_ = cause;
        return false;
    }
    char peek(std::size_t ahead = 0) const { return ahead < rest_.size() ? rest_[ahead] : '\0'; }
    bool take(char c) {
        if (rest_.empty() || rest_[0] != c) return false;
        rest_.remove_prefix(1);
        return true;
    }
    void skip_spaces() {
        if (peek() > ' ' && peek() <= '~') return;
        while (const std::size_t bytes = leading_space(rest_)) rest_.remove_prefix(bytes);
    }
    void skip_separator() {
        static_cast<void>(take('-') || take('/') || take('.') || take(','));
        skip_spaces();
    }
    std::size_t digits_ahead() const {
        std::size_t count = 0;
        while (is_digit(peek(count))) ++count;
        return count;
    }
    bool digits(std::size_t least, std::size_t most, int& value) {
        std::size_t count = 0;
        int sum = 0;
        for (; count < most && is_digit(peek(count)); ++count)
            sum = sum * 10 + (rest_[count] - '0');
        value = sum;
        rest_.remove_prefix(count);
        return count >= least;
    }
    std::string_view word() const {
        std::size_t count = 0;
        while (is_letter(peek(count))) ++count;
        return rest_.substr(0, count);
    }
    bool take_word(std::string_view wanted) {
        if (!equal_but_for_case(word(), wanted)) return false;
        rest_.remove_prefix(wanted.size());
        return true;
    }
    /// Takes a name, or three or more of its first letters. Returns its number from 1 on, or 0.
    template <std::size_t Count>
    int take_name(const std::string_view (&names)[Count]) {
        const std::string_view found = word();
        for (std::size_t i = 0; i < Count && found.size() >= 3; ++i)
            if (equal_but_for_case(found, names[i].substr(0, found.size()))) {
                rest_.remove_prefix(found.size());
                return static_cast<int>(i) + 1;
            }
        return 0;
    }
    void end_name() {
        take('.');
        skip_separator();
    }
    bool month_name() {
        month_ = take_name(month_names);
        end_name();
        return month_ != 0;
    }
    bool day_beside_name() {
        if (!digits(1, 2, day_) || is_digit(peek())) return false;
        static_cast<void>(is_letter(peek()) && (take_word("st") || take_word("nd") ||
                                                take_word("rd") || take_word("th")));
        skip_separator();
        return true;
    }
    /// Two digits mean 1969 to 2068, as in POSIX.
    bool year_of_century(int& year) {
        if (!digits(2, 2, year)) return false;
        year += year < 69 ? 2000 : 1900;
        return true;
    }
    bool last_year() {
        const std::size_t count = digits_ahead();
        return count == 2 ? year_of_century(year_) : count == 4 && digits(4, 4, year_);
    }

    bool date() {
        if (is_letter(peek()) && take_name(day_names) != 0) end_name();
        const std::size_t count = digits_ahead();
        if (count == 0) {
            if (!month_name() || !day_beside_name()) return false;
            return peek(1) == ':' || peek(2) == ':' || last_year();
        }
        if (count >= 8) return digits(4, 4, year_) && digits(2, 2, month_) && digits(2, 2, day_);
        const char separator = peek(count);
        if (count <= 2 && separator == ':') return fail("has no date");
        const bool numeric = separator == '-' || separator == '/' || separator == '.';
        if (count == 4 && numeric) {
            if (!digits(4, 4, year_) || !take(separator)) return false;
            if (!(is_digit(peek()) ? digits(1, 2, month_) && take(separator) : month_name()))
                return false;
            return digits(1, 2, day_) && !is_digit(peek());
        }
        if (!day_beside_name()) return false;
        if (!is_digit(peek())) return month_name() && last_year();
        if (!numeric || !digits(1, 2, month_) || !take(separator)) return false;
        skip_spaces();
        const bool short_year = digits_ahead() == 2;
        return last_year() && order_day_and_month(separator == '.', short_year);
    }

    bool order_day_and_month(bool dotted, bool short_year) {
        if (format_ == time_format::day_first) return true;
        if (format_ != time_format::month_first) {
            if (short_year || (!dotted && day_ <= 12 && month_ <= 12 && day_ != month_))
                return fail("is ambiguous: pass stream::time_format::day_first or "
                            "stream::time_format::month_first");
            if (dotted || month_ <= 12) return true;
        }
        const int first = day_;
        day_ = month_;
        month_ = first;
        return true;
    }

    bool clock() {
        const bool announced = take('T') || take('t') || take(':') || take('_') || take(',');
        skip_spaces();
        if (peek() == 'a' && take_word("at")) skip_spaces();
        const std::size_t count = digits_ahead();
        if (count == 0) return !announced;
        bool seconds = count == 6;
        if (count == 4 || count == 6) {
            digits(2, 2, hour_);
            digits(2, 2, minute_);
        } else {
            if (!digits(1, 2, hour_) || count > 2) return false;
            if (take(':') && !digits(2, 2, minute_)) return false;
            seconds = take(':');
        }
        if (seconds && !digits(2, 2, second_)) return false;
        if (seconds) optional_fraction();
        return !is_digit(peek()) && half_of_day();
    }
    void optional_fraction() {
        if (is_digit(peek(1)) && (take('.') || take(','))) fraction();
    }
    bool fraction() {
        if (!is_digit(peek())) return false;
        for (int unit = 100; is_digit(peek()); unit /= 10, rest_.remove_prefix(1))
            millisecond_ += unit * (rest_[0] - '0');
        return true;
    }

    bool half_of_day() {
        skip_spaces();
        const char half = lower_case(peek());
        if (half != 'a' && half != 'p') return true;
        if (equal_but_for_case(rest_.substr(1, 3), ".m."))
            rest_.remove_prefix(4);
        else if (!take_word("am") && !take_word("pm"))
            return true;
        if (hour_ < 1 || hour_ > 12) return fail(no_time_of_day);
        hour_ = hour_ % 12 + (half == 'p' ? 12 : 0);
        lacks_half_ = false;
        return true;
    }

    bool zone() {
        skip_spaces();
        if (is_letter(peek()) && !zone_name()) return false;
        if (!name_.empty() || east_ != 0 || !is_sign(peek())) return true;
        if (!offset(east_)) return false;
        zoned_ = true;
        // The zone's name may follow its offset: CET, (CET) or [Europe/Berlin].
        skip_spaces();
        if (take_word("am") || take_word("pm")) return false;
        rest_.remove_prefix(is_remark() ? rest_.size() : word().size());
        return true;
    }
    bool zone_name() {
        const std::string_view name = word();
        const std::optional<int> hours = common_offset(name);
        if (!hours && context_.zone == nullptr) return fail(unknown_zone);
        name_ = hours == 0 ? std::string_view() : name;
        east_ = hours.value_or(0) * 60;
        zoned_ = true;
        rest_.remove_prefix(name.size());
        skip_spaces();
        return true;
    }
    static bool is_sign(char c) { return c == '+' || c == '-'; }
    bool offset(int& east) {
        const bool west = take('-');
        if (!west && !take('+')) return false;
        int hours = 0;
        int minutes = 0;
        const std::size_t count = digits_ahead();
        if (count == 3 || count > 4 || !digits(1, 2, hours)) return false;
        if ((count == 4 || take(':')) && !digits(2, 2, minutes)) return false;
        if (hours > 23 || minutes > 59) return fail("has an offset that no zone has");
        east = (hours * 60 + minutes) * (west ? -1 : 1);
        return true;
    }
    bool is_remark() const {
        return (peek() == '(' && rest_.back() == ')') || (peek() == '[' && rest_.back() == ']');
    }
    /// Whether the rest only names the zone again, as in Z[UTC], or in -0300 -03.
    bool repeats_zone() const {
        if (!is_since_v0_5() || !zoned_) return false;
        calendar_reader rest(rest_, format_);
        int east = 0;
        const bool is_apart = is_space(text_[text_.size() - rest_.size() - 1]);
        return is_remark() || (is_apart && name_.empty() && rest.offset(east) &&
                               rest.rest_.empty() && east == east_);
    }
    /// Reads `found` again by the job's zone, whose names come before the common ones.
    const char* apply_name(written_time& found) const {
        const timestamp local = found.time + std::chrono::minutes(east_);
        const own_offset own = offset_in(*context_.zone, name_, local);
        if (!own.east) return east_ != 0 ? nullptr : unknown_zone;
        found.is_local = own.is_repeated;
        found.time = own.is_repeated ? local : local - *own.east;
        return nullptr;
    }
    bool is_since_v0_5() const { return context_.rules >= job_rules::v0_5; }

    std::string_view text_;
    std::string_view rest_;
    time_format format_;
    time_context context_;
    const char* cause_ = "is not a time such as 2026-04-03T12:30:00Z";
    int year_ = -1;
    int month_ = 0;
    int day_ = 0;
    int hour_ = 0;
    int minute_ = 0;
    int second_ = 0;
    int millisecond_ = 0;
    int east_ = 0;          ///< minutes
    std::string_view name_; ///< of the zone, if that is no offset and not UTC
    int century_ = -1;
    int week_year_ = -1;
    year_day year_day_;
    std::optional<std::int64_t> unix_seconds_; ///< without their sign
    bool is_negative_ = false;
    bool zoned_ = false;
    bool lacks_half_ = false; ///< the hour is one of twelve, and no AM or PM has followed
};

} // namespace joinery::stream::detail
