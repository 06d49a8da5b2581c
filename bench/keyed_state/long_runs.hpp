// SPDX-License-Identifier: Apache-2.0
#pragma once

// The rows that compare a long run with its first tenth. Each job erases as much as it adds.

#include "../rows.hpp"
#include "timed.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace joinery::bench::keyed {

/// All jobs keep about so many entries, in so many key groups.
inline constexpr std::uint64_t live_entries = 1000, busy_groups = 4;

inline std::uint32_t busy_group_of(std::uint64_t key) {
    return static_cast<std::uint32_t>(key % busy_groups);
}
/// Record n arrives at millisecond n.
inline stream::timestamp time_of(std::uint64_t record) {
    return stream::timestamp(std::chrono::milliseconds(record));
}

/// A list for each key, under the key and an index.
class lists {
public:
    explicit lists(stream::keyed_state& state)
        : items_(state.ordered_table<item_key, std::string>(1)) {}

    void push(std::uint64_t key, std::uint64_t index) const {
        items_.put(busy_group_of(key), {key, index}, std::string(20, 'v'));
    }
    /// Returns whether the list had an item.
    bool pop(std::uint64_t key) const {
        bool is_found = false;
        const auto erase = [&](const item_key& first, const std::string&) {
            is_found = items_.erase(busy_group_of(key), first);
            return false;
        };
        items_.scan(busy_group_of(key), {key, 0U}, {key + 1, 0U}, erase);
        return is_found;
    }

private:
    using item_key = std::pair<std::uint64_t, std::uint64_t>;

    stream::ordered_table<item_key, std::string> items_;
};

/// A record takes its partner out of the buffer, or waits there. Keys are random.
class join_job {
public:
    static constexpr const char* name = "a join's buffer";

    explicit join_job(stream::keyed_state& state) : waiting_(state) {}

    void process(std::uint64_t record) const {
        const bool is_second = record % 2 == 1 && record / 2 >= live_entries;
        if (record % 2 == 1 && !is_second) return;
        const std::uint64_t key = scramble(record / 2 - (is_second ? live_entries : 0)) / 2;
        require(waiting_.pop(key) == is_second, "a join has missed a partner");
        if (!is_second) waiting_.push(key, record);
    }

private:
    lists waiting_;
};

/// A record joins the end of one of 16 queues, and the first item of that queue leaves.
class queue_job {
public:
    static constexpr const char* name = "a queue";

    explicit queue_job(stream::keyed_state& state) : queues_(state) {}

    void process(std::uint64_t record) const {
        queues_.push(record % 16, record);
        if (record >= live_entries) require(queues_.pop(record % 16), "a queue is empty");
    }

private:
    lists queues_;
};

/// A record moves the timer of its session, which erases the session. Users come and go.
class session_job {
public:
    static constexpr const char* name = "sessions with timers";

    explicit session_job(stream::keyed_state& state)
        : ends_(state.table<std::uint64_t, std::uint64_t>(1)),
          timers_(state.timers<std::uint64_t>(2)) {}

    void process(std::uint64_t record) const {
        const std::uint64_t user = scramble(record / 4 + scramble(record) % (live_entries / 4));
        const std::uint32_t group = busy_group_of(user);
        timers_.fire(group, time_of(record), [&](stream::timestamp, std::uint64_t idle_user) {
            require(ends_.erase(group, idle_user), "a timer has no session");
        });
        std::uint64_t& end = ends_.update(group, user);
        if (end != 0) timers_.cancel(group, time_of(end), user);
        end = record + live_entries;
        timers_.set(group, time_of(end), user);
    }

private:
    stream::keyed_table<std::uint64_t, std::uint64_t> ends_;
    stream::timer_table<std::uint64_t> timers_;
};

/// An expiring table has the recent ids. Each tenth record repeats one.
class deduplication_job {
public:
    static constexpr const char* name = "deduplication";

    explicit deduplication_job(stream::keyed_state& state)
        : seen_(state.expiring_table<std::string>(1)) {}

    void process(std::uint64_t record) const {
        constexpr std::uint64_t delay = live_entries / 2 + 1;
        const bool is_repeated = record % 10 == 0 && record >= delay;
        const std::uint64_t number = scramble(is_repeated ? record - delay : record);
        const std::uint32_t group = busy_group_of(number);
        const std::string id = std::to_string(number);
        seen_.expire(group, time_of(record));
        require(seen_.contains(group, id) == is_repeated, "deduplication has erred");
        if (!is_repeated) seen_.update(group, id, time_of(record + live_entries));
    }

private:
    stream::expiring_table<std::string> seen_;
};

/// Adds the nanoseconds of a record in a short run, and in the same run at ten times the length.
template <class Job>
void time_long_run(stream::keyed_state state, timing& short_run, timing& long_run) {
    constexpr std::uint64_t epoch_records = 1000, short_records = 30'000;
    stored_journals journals;
    state.begin_restore(journals.point);
    const Job job(state);
    std::uint64_t record = 0;
    const auto run = [&](std::uint64_t count) {
        return process_ns([&] {
            for (const std::uint64_t end = record + count; record < end;) {
                job.process(record++);
                if (record % epoch_records != 0) continue;
                journals.add(state.seal(state.open_epoch()));
                state.commit(journals.point.epoch);
            }
        });
    };
    run(4 * live_entries); // until the state has its size
    const double first_tenth = run(short_records), rest = run(9 * short_records);
    short_run.rounds.push_back(first_tenth / short_records);
    long_run.rounds.push_back((first_tenth + rest) / (10 * short_records));
}

template <class Job>
void long_run_rows_of(rows& table) {
    for (const bool is_on_disk : {false, true}) {
        const std::string name = std::string(Job::name) +
                                 (is_on_disk ? " on RocksDB" : " in memory") +
                                 ": a run ten times as long";
        table.section({name}, [&](rows& into) {
            const replicas::processes files;
            timing short_run{"in the short run", {}}, long_run{"a record's CPU time", {}};
            for (int round = 0; round < long_round_count; ++round) {
                auto store = is_on_disk ? extras::rocksdb_state(files.folder() / "state") : nullptr;
                time_long_run<Job>(stream::keyed_state(std::move(store)), short_run, long_run);
            }
            into.times(name, long_run, short_run, {1.5, 1.1});
        });
    }
}

inline void long_run_rows(rows& table) {
    long_run_rows_of<join_job>(table);
    long_run_rows_of<queue_job>(table);
    long_run_rows_of<session_job>(table);
    long_run_rows_of<deduplication_job>(table);
}

} // namespace joinery::bench::keyed
