// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/hybrid_clock.hpp"
#include "../../gossip/event.hpp"
#include "../../gossip/random.hpp"
#include "../options.hpp"
#include "../status.hpp"
#include "schema.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>

namespace joinery::shards::detail {

using std::chrono::milliseconds;
using std::chrono::seconds;
inline constexpr time_point never = (time_point::max)();
inline constexpr time_point origin{std::chrono::hours(1)}; ///< of a node's own time

/// What all parts of a node share.
struct environment {
    static constexpr std::size_t max_events = 1024;

    shards::options options;
    detail::layout layout;
    std::unique_ptr<const detail::schema> schema;
    gossip::random chance;
    std::uint64_t started_ms = 0;
    std::uint64_t max_ahead_ms = 0;

    time_point now = origin;          ///< never goes back
    std::uint64_t wall_ms = 0;        ///< 0: never observed
    crdt::stamp_t greatest_stamp = 0; ///< that is not ahead
    crdt::stamp_t latest_stamp = 0;   ///< of all in the copies
    shards::counters counters = {};
    std::deque<gossip::event> events = {};
    std::deque<std::shared_ptr<call>> finished = {}; ///< their callbacks run at the end of tick

    /// For so long after its start a member waits for the others before it does without them.
    static constexpr time_point end_of_start = origin + seconds(2);
    bool is_starting() const { return now < end_of_start; }
    std::uint64_t nonce() { return chance.next() | 1U; }

    gossip::event& tell(gossip::event_kind what, std::string name = {}, std::uint64_t amount = 0) {
        if (events.size() >= max_events) events.pop_front();
        return events.emplace_back(gossip::event{what, std::move(name), {}, {}, amount, {}});
    }

    std::uint64_t lived_ms() const {
        return static_cast<std::uint64_t>((now - origin) / milliseconds(1));
    }
    std::uint64_t date_ms() const { return wall_ms != 0 ? wall_ms : started_ms + lived_ms(); }

    /// Without a wall clock, stamps are accepted however far ahead they are.
    bool is_ahead(crdt::stamp_t stamp) const {
        const std::uint64_t ms = crdt::hybrid_clock::milliseconds(stamp);
        return wall_ms != 0 && ms > wall_ms && ms - wall_ms > max_ahead_ms;
    }
    void note_stamp(crdt::stamp_t stamp) {
        latest_stamp = (std::max)(latest_stamp, stamp);
        if (!is_ahead(stamp)) greatest_stamp = (std::max)(greatest_stamp, stamp);
    }
    crdt::stamp_t next_stamp(const value& space) {
        if (is_ahead(greatest_stamp) || greatest_stamp == ~crdt::stamp_t{0}) greatest_stamp = 0;
        const crdt::stamp_t present = crdt::hybrid_clock().tick(date_ms());
        greatest_stamp = (std::max)(greatest_stamp + 1, present);
        // A space with a stamp from a wrong clock would hide the write.
        return latest_stamp < greatest_stamp ? greatest_stamp
                                             : (std::max)(greatest_stamp, space.max_stamp() + 1);
    }
};

} // namespace joinery::shards::detail
