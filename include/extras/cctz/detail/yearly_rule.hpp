// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>

// The yearly rule at the end of a TZif file (RFC 8536), which goes on where its table ends.
namespace joinery::extras::detail {

struct zone_period {
    std::chrono::seconds offset{};
    std::string name;
};
using zone_periods = std::map<std::chrono::sys_seconds, zone_period>; ///< by their start

/// Reads a rule with summer time, such as "CET-1CEST,M3.5.0,M10.5.0/3".
class yearly_rule {
public:
    /// Throws std::invalid_argument if it is none.
    explicit yearly_rule(std::string_view text) : rest_(text) {
        standard_.name = name();
        standard_.offset = -time();
        summer_.name = name();
        summer_.offset =
            rest_.starts_with(',') ? standard_.offset + std::chrono::hours(1) : -time();
        start_ = change();
        end_ = change();
        require(rest_.empty());
    }

    /// The periods that begin in these years.
    zone_periods periods(std::chrono::year first, std::chrono::year last) const {
        zone_periods all;
        for (std::chrono::year year = first; year <= last; ++year) {
            all[start_.in(year)-standard_.offset] = summer_;
            all[end_.in(year)-summer_.offset] = standard_;
        }
        return all;
    }

private:
    struct yearly_time {
        unsigned month = 0; ///< 0: `day` counts from 1 January
        unsigned week = 0;  ///< 5: the last
        unsigned day = 0;
        bool is_julian = false; ///< `day` counts from 1, and never 29 February
        std::chrono::seconds time = std::chrono::hours(2);

        std::chrono::sys_seconds in(std::chrono::year year) const {
            using std::chrono::sys_days;
            const std::chrono::year_month within = year / std::chrono::month(month);
            const std::chrono::weekday weekday(day);
            if (week == 5) return sys_days(within / weekday[std::chrono::last]) + time;
            if (month != 0) return sys_days(within / weekday[week]) + time;
            const unsigned passed = is_julian && (day < 60 || !year.is_leap()) ? day - 1 : day;
            return sys_days(year / 1 / 1) + std::chrono::days(passed) + time;
        }
    };

    static void require(bool is_right) {
        if (!is_right) throw std::invalid_argument("its yearly rule is malformed");
    }
    bool take(char c) {
        if (!rest_.starts_with(c)) return false;
        rest_.remove_prefix(1);
        return true;
    }
    unsigned number(unsigned least, unsigned most) {
        const auto has_digit = [&] { return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; };
        require(has_digit());
        unsigned sum = 0;
        for (; has_digit() && sum <= most; rest_.remove_prefix(1))
            sum = sum * 10 + static_cast<unsigned>(rest_[0] - '0');
        require(least <= sum && sum <= most);
        return sum;
    }
    std::string name() {
        const bool is_quoted = take('<');
        std::string found(rest_.substr(0, rest_.find_first_of(is_quoted ? ">" : "+-,0123456789")));
        rest_.remove_prefix(found.size());
        require(!found.empty() && (!is_quoted || take('>')));
        return found;
    }
    std::chrono::seconds time() {
        const bool is_negative = !take('+') && take('-');
        std::chrono::seconds sum = std::chrono::hours(number(0, 167));
        if (take(':')) sum += std::chrono::minutes(number(0, 59));
        if (take(':')) sum += std::chrono::seconds(number(0, 59));
        return is_negative ? -sum : sum;
    }
    yearly_time change() {
        yearly_time found;
        require(take(','));
        if (take('M')) {
            found.month = number(1, 12);
            require(take('.'));
            found.week = number(1, 5);
            require(take('.'));
            found.day = number(0, 6);
        } else {
            found.is_julian = take('J');
            found.day = number(found.is_julian ? 1 : 0, 365);
        }
        if (take('/')) found.time = time();
        return found;
    }

    std::string_view rest_; ///< only the constructor uses it
    zone_period standard_;
    zone_period summer_;
    yearly_time start_; ///< of summer time, in standard time
    yearly_time end_;   ///< in summer time
};

} // namespace joinery::extras::detail
