// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sink.hpp"

#include <joinery/stream/keyed_state.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace processor {

namespace stream = joinery::stream;

/// FNV-1a. Unlike std::hash it is the same in every build, as stored state requires.
inline std::uint32_t group_of(std::string_view word, std::size_t key_groups) {
    return joinery::wire::fnv1a(word) % static_cast<std::uint32_t>(key_groups);
}

struct counter {
    BOOST_HANA_DEFINE_STRUCT(counter, (std::uint64_t, total), (std::uint64_t, emitted));
};

/// The operator and all its state. A word starts a timer; when that fires, the word gets a row.
/// That depends on the clock, so a replay emits other rows.
struct word_counts {
    stream::keyed_state state; ///< in memory; extras::rocksdb_state puts it on disk
    stream::keyed_table<std::string, counter> counters = state.table<std::string, counter>(1);
    stream::timer_table<std::string> timers = state.timers<std::string>(2);
    /// The sink's open transactions, so that whoever restores a group can commit them.
    stream::ordered_table<transaction_id> prepared = state.ordered_table<transaction_id>(3);

    /// Returns whether the word is new.
    bool add(std::uint32_t group, std::string_view word, stream::timestamp due) const {
        counter& own = counters.update(group, word);
        if (own.emitted == own.total) timers.set(group, due, word);
        return ++own.total == 1;
    }
    void fire_timers(std::uint32_t group, stream::timestamp now, auto emit) const {
        timers.fire(group, now, [&](stream::timestamp, const std::string& word) {
            counter& own = counters.update(group, word);
            emit(row{word, own.total - std::exchange(own.emitted, own.total), own.total});
        });
    }
};

} // namespace processor
