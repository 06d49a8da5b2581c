// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "outbox_rows.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace checkpointer_simulation {

/// Kafka's transactions, with a log of keys and a transactional id for each slot. Like Kafka it
/// compares no keys: whatever commits goes to the judge.
class kafka_model {
public:
    struct producer {
        stream::sink_slot id;
        std::uint64_t epoch = 0;
    };
    using offsets = std::map<stream::sink_slot, std::size_t>;

    kafka_model(stage& on, std::shared_ptr<slotted_sink> sink) : on_(on), sink_(std::move(sink)) {}

    bool is_away() const { return sink_->is_away; }
    /// Until the markers of its last transaction are written, an id can begin no other.
    bool is_completing(stream::sink_slot id) {
        const auto& last = ids_[id].last;
        return last && !last->is_open && last->missing_markers > 0;
    }

    /// Fences the id's earlier producers, and aborts their transaction.
    producer start(stream::sink_slot id) {
        if (end({id, ids_[id].epoch}, false)) ++on_.seen["fenced transaction"];
        return {id, ++ids_[id].epoch};
    }
    /// Appends a step's key, and begins a transaction if none is open. Nothing if it is fenced.
    std::optional<std::size_t> append(const producer& by, const outbox_step& step) {
        id_state& id = ids_[by.id];
        if (id.epoch != by.epoch) return std::nullopt;
        if (!id.last || !id.last->is_open) begin(by);
        id.last->steps.push_back(step);
        std::vector<entry>& log = logs_[step.slot];
        log.push_back({id.last, step.to});
        return log.size() - 1;
    }
    /// Returns whether the producer had an open transaction. The markers follow later.
    bool end(const producer& by, bool commits) {
        const std::shared_ptr<transaction> ended = ids_[by.id].last;
        if (ids_[by.id].epoch != by.epoch || !ended || !ended->is_open) return false;
        ended->is_open = false;
        ended->is_committed = commits;
        ended->missing_markers = ended->steps.size();
        for (const outbox_step& each : std::exchange(ended->steps, {})) {
            if (commits) sink_->store(each);
            const millis delay = on_.between(0ms, on_.one_in(10) ? 300ms : 20ms);
            on_.after(delay, [this, ended, slot = each.slot] { mark(slot, ended); });
        }
        return true;
    }

    std::size_t end_of(stream::sink_slot slot) { return logs_[slot].size(); }
    /// Whether each transaction before `end` has its marker.
    bool is_stable(stream::sink_slot slot, std::size_t end) {
        const std::vector<entry>& log = logs_[slot];
        for (std::size_t offset = 0; offset < end; ++offset)
            if (log[offset].key && !log[offset].has_marker) return false;
        return true;
    }
    std::optional<stream::sink_key> last_key(stream::sink_slot slot, std::size_t first,
                                             std::size_t end) {
        const std::vector<entry>& log = logs_[slot];
        for (; end > first; --end)
            if (log[end - 1].key && log[end - 1].source->is_committed) return log[end - 1].key;
        return std::nullopt;
    }

    /// For the judge of fencing: who has restored each slot, by generation.
    std::map<stream::sink_slot, std::map<std::uint64_t, const void*>> owners;

private:
    static constexpr millis transaction_timeout = 4s;

    struct transaction {
        std::vector<outbox_step> steps;
        bool is_open = true, is_committed = false;
        std::size_t missing_markers = 0;
    };
    struct entry {
        std::shared_ptr<transaction> source;
        std::optional<stream::sink_key> key; ///< none in a marker
        bool has_marker = false;
    };
    struct id_state {
        std::uint64_t epoch = 0;
        std::shared_ptr<transaction> last;
    };

    void begin(const producer& by) {
        const auto begun = ids_[by.id].last = std::make_shared<transaction>();
        on_.after(transaction_timeout, [this, by, begun] {
            if (!begun->is_open) return;
            ++on_.seen["timed out transaction"];
            end(by, false);
            ++ids_[by.id].epoch;
        });
    }
    void mark(stream::sink_slot slot, const std::shared_ptr<transaction>& ended) {
        for (entry& each : logs_[slot])
            if (each.source == ended) each.has_marker = true;
        logs_[slot].push_back({ended, std::nullopt});
        --ended->missing_markers;
    }

    stage& on_;
    std::shared_ptr<slotted_sink> sink_;
    std::map<stream::sink_slot, id_state> ids_;
    std::map<stream::sink_slot, std::vector<entry>> logs_;
};

} // namespace checkpointer_simulation
