// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "timestamp.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream {

namespace detail {
struct zone_of_0_4;
}

/// The rules of a time zone; extras::locate_zone reads them from the IANA database. A local time is
/// the timestamp that would have the same date and time of day in UTC.
///
/// Invariant  offsets are less than a day, and transitions are at least two days apart. So at most
///            one transition decides what a local time means.
/// Cost       a binary search for each conversion.
class time_zone {
public:
    struct transition {
        timestamp at;
        std::chrono::milliseconds before; ///< the offset, east of UTC
        std::chrono::milliseconds after;
    };
    struct abbreviation {
        timestamp from;
        std::chrono::milliseconds offset;
        std::string name;
    };

    explicit time_zone(std::chrono::milliseconds offset = {})
        : transitions_{{start_of_time, checked(offset), offset}} {}

    /// Sets the offset from `at` on. Throws std::invalid_argument if that breaks the invariant.
    time_zone& add(timestamp at, std::chrono::milliseconds offset) {
        const transition last = transitions_.back();
        if (checked(offset) == last.after) return *this;
        if (at < last.at + 2 * day || at >= end_of_time)
            throw std::invalid_argument("the transitions of a zone ascend by at least two days");
        transitions_.push_back({at, last.after, offset});
        read_as_0_4_ = nullptr; // it is no longer the zone of a file
        return *this;
    }

    /// Names the offset that the zone has at `from`, as "CEST", until the next name. Throws
    /// std::invalid_argument unless the times ascend.
    time_zone& abbreviate(std::string name, timestamp from = start_of_time) {
        const std::chrono::milliseconds offset = transition_until(from).after;
        if (!names_.empty()) {
            const abbreviation& last = names_.back();
            if (from <= last.from)
                throw std::invalid_argument("the abbreviations of a zone ascend in time");
            if (name == last.name && offset == last.offset) return *this;
        }
        names_.push_back({from, offset, std::move(name)});
        return *this;
    }
    std::span<const abbreviation> abbreviations() const { return names_; }

    /// The first one is at the start of time, and changes nothing.
    std::span<const transition> transitions() const { return transitions_; }
    /// The last one that is not after `time`.
    const transition& transition_until(timestamp time) const {
        const auto is_before = [](timestamp t, const transition& each) { return t < each.at; };
        return *(std::upper_bound(transitions_.begin() + 1, transitions_.end(), time, is_before) -
                 1);
    }
    /// The one of whose two offsets a local time has one.
    const transition& transition_near(timestamp local) const {
        return transition_until(local + day);
    }

    timestamp to_local(timestamp time) const { return time + transition_until(time).after; }
    /// A local time that is repeated or missing has the offset from before the transition.
    timestamp to_utc(timestamp local) const {
        const auto [at, before, after] = transition_near(local);
        return local - (local < at + (std::max)(before, after) ? before : after);
    }

private:
    friend detail::zone_of_0_4;

    static constexpr std::chrono::hours day{24};

    static std::chrono::milliseconds checked(std::chrono::milliseconds offset) {
        if (-day < offset && offset < day) return offset;
        throw std::invalid_argument("the offset of a zone is less than a day");
    }

    std::vector<transition> transitions_;
    std::vector<abbreviation> names_;
    std::function<const time_zone*()> read_as_0_4_;
};

namespace detail {
/// Release 0.4 misread some zone files, and its jobs have stored a digest of what it read.
struct zone_of_0_4 {
    /// `read` returns that reading, or null. It is called only if a digest differs.
    static void set(time_zone& zone, std::function<const time_zone*()> read) {
        zone.read_as_0_4_ = std::move(read);
    }
    /// That reading if it was wrong only before 2012, so that its job has correct results.
    /// Otherwise `zone`.
    static const time_zone* find(const time_zone* zone) {
        if (zone == nullptr || !zone->read_as_0_4_) return zone;
        const time_zone* found = zone->read_as_0_4_();
        return found != nullptr && recent_offsets(*found) == recent_offsets(*zone) ? found : zone;
    }

private:
    using offset_change = std::pair<timestamp, std::chrono::milliseconds>;

    static std::vector<offset_change> recent_offsets(const time_zone& zone) {
        constexpr timestamp since = std::chrono::sys_days(std::chrono::year(2012) / 1 / 1);
        std::vector<offset_change> all{{since, zone.transition_until(since).after}};
        for (const time_zone::transition& each : zone.transitions())
            if (each.at > since) all.emplace_back(each.at, each.after);
        return all;
    }
};
} // namespace detail

} // namespace joinery::stream
