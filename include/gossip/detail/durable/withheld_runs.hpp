// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage.hpp"
#include "../shared/log_file.hpp"
#include "recovery.hpp"
#include "replica_image.hpp"
#include "replica_port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The runs of a replica whose updates wait for the first answer after a start. The disk keeps
/// those apart from the state before them, so that they can still move to a new id.
///
/// State      the records that give that state; the updates of each earlier run.
/// Invariant  in the log, a start with a mark precedes withheld updates, and a start without one
///            is durable before any is sent. A rollback can lose the latter, so a run's mark also
///            travels with its updates: a peer that knows it shows that they were sent, by this
///            replica or by one that started from a copy of its disk.
template <class Void = void> // so that only a program with a replica compiles it
class withheld_runs {
public:
    struct run {
        std::uint64_t mark = 0;   ///< greater for each run
        std::uint64_t before = 0; ///< the number of updates under the id when it began
        std::vector<std::vector<std::byte>> updates = {};

        std::vector<std::byte> start_entry(const log_start& who) const {
            wire::writer w(who.encoded());
            w.varint(mark);
            w.varint(before);
            return w.take();
        }
    };

    shared_records base; ///< null after the answer
    std::vector<run> earlier;
    run current; ///< its updates are in the replica_port

    /// Moves the earlier runs out of the base's log of this number.
    void find_earlier(std::uint64_t log_number) {
        log_file log(log_number);
        const auto own = std::find_if(base->begin(), base->end(), [&](const stored_record& each) {
            return each.name == log.name();
        });
        run next;
        std::uint64_t base_end = 0;
        log.read(own->bytes, [&](log_entry what, bytes_view body) {
            if (what == log_entry::start) {
                wire::reader r(body);
                log_start().read(r);
                next = r.left() == 0 ? run{} : run{r.varint(), r.varint()};
                if (next.mark == 0) earlier.clear();
                if (earlier.empty()) base_end = log.size;
            } else if (next.mark != 0) {
                if (earlier.empty() ||
                    (earlier.back().mark != next.mark && earlier.size() < max_runs))
                    earlier.push_back(next);
                earlier.back().updates.emplace_back(body.begin(), body.end());
            }
        });
        if (earlier.empty()) return;
        auto records = *base;
        records[static_cast<std::size_t>(own - base->begin())].bytes.resize(
            wire::as_size(base_end));
        base = std::make_shared<const std::vector<stored_record>>(std::move(records));
    }
    /// Keeps only the marks and numbers.
    void drop_updates() {
        base.reset();
        for (run& each : earlier) each.updates.clear();
    }

    /// How many of the earlier runs have sent their updates, if a peer knows this mark.
    std::size_t count_sent(std::uint64_t mark) const {
        const auto was_sent = [&](const run& each) { return each.mark <= mark; };
        return static_cast<std::size_t>(std::count_if(earlier.begin(), earlier.end(), was_sent));
    }
    /// The number of updates under the id after so many runs.
    std::uint64_t number_after(std::size_t runs) const {
        return runs < earlier.size() ? earlier[runs].before : current.before;
    }
    /// Prepares replica_port::rename_withheld for all but the first `sent` runs.
    void load(replica_port& state, std::size_t sent, const wire::limits& usual) const {
        state.take_stored();
        for (std::size_t at = sent; at < earlier.size(); ++at) merge(earlier[at], state, usual);
        state.withhold_stored();
        const disk_scan<Void> again({}, *base, usual, state.stored());
        for (std::size_t at = 0; at < sent; ++at) merge(earlier[at], state, usual);
    }
    /// Calls add(log_entry, body) for the entries of a log that has the whole state.
    template <class Add>
    void write(replica_port& state, const log_start& who, const wire::limits& usual,
               Add add) const {
        state.take_stored(); // an exception may have left something
        const disk_scan<Void> again({}, *base, usual, state.stored());
        add(log_entry::update, state.take_stored());
        for (const run& each : earlier) {
            add(log_entry::start, each.start_entry(who));
            merge(each, state, usual);
            add(log_entry::update, state.take_stored());
        }
        add(log_entry::start, current.start_entry(who));
        if (const auto own = state.withheld(); !own.empty()) add(log_entry::update, own);
    }

private:
    static constexpr std::size_t max_runs = 8; ///< later ones count as the last of these

    static void merge(const run& of, replica_port& state, const wire::limits& usual) {
        for (const auto& each : of.updates) merge_logged(each, usual, state.stored());
    }
};

} // namespace joinery::gossip::detail
