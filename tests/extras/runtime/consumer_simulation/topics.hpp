// SPDX-License-Identifier: Apache-2.0
#pragma once

// Topics with transactions and retention, and a source that sees them as kafka_source would.

#include "../../../stream/checkpointer/simulation/stage.hpp"

#include <stream/live_source.hpp>

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace consumer_simulation {

using namespace joinery;
using namespace std::chrono_literals;
using checkpointer_simulation::counters;
using checkpointer_simulation::expect;
using checkpointer_simulation::forever;
using checkpointer_simulation::millis;
using checkpointer_simulation::stage;

inline constexpr millis fetch_period = 100ms;
inline constexpr millis start_of_run = 24h * 365 * 50; ///< the wall clock, since 1970

struct log_entry {
    bool is_record = false; ///< otherwise a marker, or aborted
    millis written{0};
    millis committed = forever;
    std::int64_t time = 0; ///< event time in ms
    std::string key = {};
    std::string value = {}; ///< empty in a tombstone
};

/// An entry's offset is its index.
struct partition_log {
    std::vector<log_entry> entries;
    std::uint64_t first = 0;                ///< retention has removed the entries before it
    std::optional<std::uint64_t> open_from; ///< a transaction
    /// What sources read once the topic was recreated.
    std::unique_ptr<partition_log> replacement;

    std::uint64_t end() const { return entries.size(); }
    std::uint64_t stable_end() const { return open_from.value_or(end()); }
    void end_transaction(bool commits, millis now) {
        if (!open_from) return;
        for (std::uint64_t offset = *open_from; offset < end(); ++offset) {
            entries[offset].is_record = commits;
            entries[offset].committed = now;
        }
        entries.push_back({.written = now});
        open_from.reset();
    }
};

struct topic {
    std::string name;
    std::deque<partition_log> partitions = {};
    bool is_compacted = false;
    millis staleness = fetch_period; ///< of a source's view, at most
    bool is_reachable = true, is_complete = false;
};

class topic_source {
public:
    static constexpr bool has_stable_metadata = true;

    topic_source(stage& on, const topic& from) : on_(on), topic_(from) {}

    std::optional<std::uint64_t> fetch_limit; ///< in entries
    bool is_cut_off = false;                  ///< from a broker that others reach

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(readers_.size()); }
    void refresh() {
        if (is_reachable() || readers_.empty()) readers_.resize(topic_.partitions.size());
    }
    void seek(std::uint32_t p, std::uint64_t offset) {
        readers_.at(p) = {.log = &log_of(p), .next = offset};
    }
    std::optional<stream::message> poll_message(std::uint32_t p) {
        reader& its = fetched(p);
        if (!is_reachable()) return std::nullopt;
        if (its.log != &log_of(p) || its.next > its.log->end())
            throw stream::input_changed("it was made anew");
        if (const std::uint64_t first = its.log->first; its.next < first)
            throw stream::records_lost("removed", std::exchange(its.next, first), first);
        while (its.next < its.stable_end) {
            const std::uint64_t offset = its.next++;
            if (!its.log->entries[offset].is_record) continue;
            its.current = its.log->entries[offset];
            return stream::message{.offset = offset,
                                   .bytes = its.current.value,
                                   .key = its.current.key,
                                   .timestamp = stream::timestamp(millis(its.current.time)),
                                   .has_null_value = its.current.value.empty()};
        }
        return std::nullopt;
    }

    std::optional<std::uint64_t> end_offset(std::uint32_t p) {
        return is_reachable() ? fetched(p).end : std::nullopt;
    }
    bool caught_up(std::uint32_t p) { return end_offset(p) == readers_[p].next; }
    bool ended(std::uint32_t p) {
        return topic_.is_complete && readers_[p].next == log_of(p).end();
    }
    bool keeps_records(std::uint32_t) const { return !topic_.is_compacted; }
    bool is_unreachable(std::uint32_t) const { return !is_reachable(); }
    std::uint64_t polled_offset(std::uint32_t p) const { return readers_[p].next; }

    void request_end(std::uint32_t p) { readers_[p].answer_at = on_.now() + 20ms; }
    std::optional<std::uint64_t> poll_end(std::uint32_t p) const {
        if (!is_reachable() || on_.now() < readers_[p].answer_at) return std::nullopt;
        return log_of(p).end();
    }
    std::uint64_t offset_at(std::uint32_t p, stream::timestamp) const {
        if (!is_reachable()) throw stream::source_failure("no broker answers");
        return log_of(p).stable_end();
    }

private:
    struct reader {
        const partition_log* log = nullptr;
        std::uint64_t next = 0;
        // As of the last fetch.
        std::optional<std::uint64_t> end = {};
        std::uint64_t stable_end = 0;
        millis next_fetch{0}, answer_at{0};
        log_entry current = {};
    };

    bool is_reachable() const { return topic_.is_reachable && !is_cut_off; }
    const partition_log& log_of(std::uint32_t p) const {
        const partition_log& log = topic_.partitions.at(p);
        return log.replacement ? *log.replacement : log;
    }
    reader& fetched(std::uint32_t p) {
        reader& its = readers_.at(p);
        if (is_reachable() && on_.now() >= its.next_fetch) {
            its.next_fetch = on_.now() + on_.between(0ms, topic_.staleness);
            its.end = its.log->end();
            its.stable_end = its.log->stable_end();
            if (fetch_limit) its.stable_end = std::min(its.stable_end, its.next + *fetch_limit);
        }
        return its;
    }

    stage& on_;
    const topic& topic_;
    std::deque<reader> readers_;
};

} // namespace consumer_simulation
