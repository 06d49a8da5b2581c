// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../worker_options.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/holders.hpp"
#include "../worker/shared_progress.hpp"
#include "../worker/transfers.hpp"
#include "../worker/wait_list.hpp"
#include "gatherer.hpp"
#include "pane_request.hpp"
#include "sink_schedule.hpp"
#include "window_progress.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The shards of the windows that this worker gathers.
///
/// State      a gatherer for each whose key is known; whom to ask for the panes of each partition.
template <class = void> // so that only a program with a worker compiles it
class basic_owned_shards {
public:
    basic_owned_shards(const worker_options& options, const window_options& windows)
        : windows_(windows), job_version_(options.job_version) {}

    /// Takes its share of the shards, or none.
    void deal(const shared_progress& shared, const holders& live_workers, std::uint32_t partitions,
              bool takes_part, sink_schedule& schedule) {
        const line& own = shared.info().line;
        std::map<std::uint32_t, slot> mine;
        if (takes_part && (windows_.has_windows() || windows_.has_zone()))
            for (const auto& [s, run] : live_workers.owners(own, windows_.shards))
                if (run == shared.self())
                    mine.insert(shards_.extract(shards_.try_emplace(s).first));
        for (const auto& [s, each] : std::exchange(shards_, std::move(mine)))
            schedule.release(sink_slot::shard(s));
        others_.clear();
        owners_.clear();
        if (shards_.empty()) return;
        for (const holders::holder& each : live_workers.all())
            if (each.has_channel && is_live(each.info.line)) others_.push_back(each.run);
        owners_ = live_workers.owners(own, partitions);
    }

    /// Fetches panes and joins windows. here(pane_request) returns the pane if this worker has it.
    /// The sink has had all windows up to `emitted`.
    template <class Here>
    void tick(const shared_progress& shared, event_queue& events, peer_transfers& peers,
              const job_port& job, std::uint32_t partitions, timestamp emitted, Here here) {
        for (auto& [s, each] : shards_) {
            each.lacks.reset();
            each.is_behind = each.emitted < (std::max)(emitted, key_of(shared.state(), s).emitted);
            if (!each.joins || each.is_behind) continue;
            for (std::uint32_t p = 0; p < each.joins->partitions(); ++p)
                if (!fetch(peers, *each.joins, {p, s, {}}, report_of(shared.state(), p), here))
                    each.lacks = p;
            const bool is_readable = each.joins->advance(job, partitions, job_version_);
            if (auto text = each.joins->take_warning())
                events.push(worker_event_kind::source_warning, std::nullopt, std::move(*text));
            if (is_readable) continue;
            each.joins.reset();
            each.problem = "the panes of a window hold other types than this job";
        }
    }

    std::shared_ptr<const step_head> poll_step(const job_port& job, sink_schedule& schedule,
                                               gossip::time_point now) {
        for (auto& [s, each] : shards_) {
            auto next = schedule.poll(job, sink_slot::shard(s),
                                      each.joins ? each.joins->next_step() : nullptr, now);
            if (!next) continue;
            each.was_behind = each.is_behind;
            return next;
        }
        return nullptr;
    }
    void sink_has(shared_progress& shared, std::uint32_t s, const sink_key& bytes) {
        const auto at = shards_.find(s);
        if (at == shards_.end()) return;
        slot& its = at->second;
        if (its.joins && !its.joins->sink_has(bytes)) its.joins.reset();
        const std::optional<shard_key> key = read_shard_key(bytes);
        const bool is_same = std::exchange(its.key, bytes) == bytes;
        if (!is_same) its.problem.clear();
        if (!key) return its.refuse("a key of the windows in the sink cannot be read");
        const std::uint64_t digest = digest_of(windows_);
        if (!bytes.empty() && !has_same_shape(key->windows, digest))
            return its.refuse(other_windows);
        its.emitted = key->emitted;
        if (is_same && its.was_behind)
            return its.refuse("the sink has lost the key of the windows of shard " +
                              std::to_string(s) +
                              "; restore that key or a backup of the job, or count again with a "
                              "new sink and new folders");
        if (key_of(shared.state(), s) < *key) shared.assign(&progress::shards, s, *key);
        if (its.joins || key->job_version > job_version_) return;
        const shard_key first = s == 0 ? *key : key_of(shared.state(), 0);
        const bool is_decided = decides_zones(first, job_version_);
        if (is_decided && first.windows != digest) return its.refuse(other_zone_rules);
        if (is_decided || s == 0 || !windows_.has_zone())
            its.joins.emplace(s, windows_, *key, bytes);
    }

    /// `is_stuck`: no window has been emitted for a while.
    void note_waits(wait_list& waits, bool is_stuck) const {
        for (const auto& [s, each] : shards_) {
            if (!each.problem.empty())
                waits.note(wait_reason::state_lost, {}, wait_list::at_once, each.problem);
            if (each.lacks && is_stuck)
                waits.note(wait_reason::panes, each.lacks, wait_list::if_long);
        }
    }
    /// Whether the sink has all its windows that were sealed at the last tick.
    bool is_idle() const {
        return std::ranges::all_of(shards_, [](const auto& each) {
            const slot& its = each.second;
            return its.joins && !its.joins->next_step() && !its.lacks && !its.is_behind;
        });
    }

    std::size_t bytes() const {
        std::size_t all = 0;
        for (const auto& [s, each] : shards_) all += each.joins ? each.joins->bytes() : 0;
        return all;
    }

private:
    struct slot {
        std::optional<gatherer> joins;
        std::optional<sink_key> key;
        timestamp emitted = end_of_time;    ///< as `key` says
        bool is_behind = false;             ///< the sink has had a later key
        bool was_behind = false;            ///< before the last step, so its answer cannot be stale
        std::optional<std::uint32_t> lacks; ///< a partition whose pane it has asked for
        std::string problem;                ///< with this key

        void refuse(std::string why) { problem = std::move(why); }
    };

    // False if a pane has to come from another worker.
    template <class Here>
    bool fetch(peer_transfers& peers, gatherer& joins, pane_request what,
               const partition_report& sealed, Here here) {
        const auto take = [&](std::optional<pane_request::pane> found) {
            return found &&
                   joins.take(what.partition, what.after, found->first, std::move(found->second));
        };
        const auto take_answer = [&](pane_request::bytes answer) {
            return take(pane_request::pane_in(std::move(answer)));
        };
        while (const auto after = joins.wants(what.partition, sealed)) {
            what.after = *after;
            const topic asked{false, what.name()};
            if (peers.take(asked, take_answer) || take(here(what))) continue;
            peers.ask(asked, likely_owners(what.partition), {});
            return false;
        }
        return true;
    }
    // The assignment may come from outside, or a new version may be taking over.
    std::vector<crdt::replica_id> likely_owners(std::uint32_t p) const {
        std::vector<crdt::replica_id> all = others_;
        if (const auto dealt = owners_.find(p); dealt != owners_.end())
            if (const auto at = std::ranges::find(all, dealt->second); at != all.end())
                std::iter_swap(all.begin(), at);
        return all;
    }

    window_options windows_;
    std::uint32_t job_version_;
    std::map<std::uint32_t, slot> shards_;
    std::vector<crdt::replica_id> others_;
    std::map<std::uint32_t, crdt::replica_id> owners_;
};
using owned_shards = basic_owned_shards<>;

} // namespace joinery::stream::detail
