// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../worker_options.hpp"
#include "../worker/cluster_view.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/shared_progress.hpp"
#include "../worker/transfers.hpp"
#include "../worker/wait_list.hpp"
#include "key_summary.hpp"
#include "pane_request.hpp"
#include "sink_schedule.hpp"
#include "window_assembler.hpp"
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

/// The window shards that this worker owns. It fetches their panes, locally or from other workers.
///
/// State      a window_assembler for each shard whose sink key is known; the partitions' owners.
template <class = void> // so that only a program with a worker compiles it
class basic_owned_shards {
public:
    basic_owned_shards(const worker_options& options, const window_options& windows)
        : windows_(windows), job_version_(options.job_version), wanted_(options.rules) {}

    /// Takes this worker's share of the shards, or none unless it `is_eligible`.
    void assign(const shared_progress& shared, const cluster_view& cluster,
                std::uint32_t partitions, bool is_eligible, sink_schedule& schedule) {
        const line& own = shared.info().line;
        std::map<std::uint32_t, shard_state> mine;
        if (is_eligible && (windows_.has_windows() || windows_.has_zone()))
            for (const auto& [s, run] : cluster.owners(own, windows_.shards))
                if (run == shared.self())
                    mine.insert(shards_.extract(shards_.try_emplace(s).first));
        for (const auto& [s, each] : std::exchange(shards_, std::move(mine)))
            schedule.release(sink_slot::shard(s));
        others_.clear();
        owners_.clear();
        if (shards_.empty()) return;
        for (const cluster_view::member& each : cluster.all())
            if (!each.is_self() && is_live(each.info.line)) others_.push_back(each.run);
        owners_ = cluster.owners(own, partitions);
    }

    /// Fetches panes and joins windows. local_pane(request) returns a pane of this worker's own
    /// partitions. All windows up to `emitted` are known to have been emitted.
    template <class LocalPane>
    void tick(const shared_progress& shared, event_queue& events, peer_transfers& peers,
              const job_port& job, std::uint32_t partitions, timestamp emitted,
              LocalPane local_pane) {
        for (auto& [s, each] : shards_) {
            each.awaited.reset();
            each.is_behind = each.emitted < (std::max)(emitted, key_of(shared.state(), s).emitted);
            if (!each.assembler || each.is_behind) continue;
            for (std::uint32_t p = 0; p < each.assembler->partitions(); ++p)
                if (!fetch_panes(peers, *each.assembler, {p, s, {}}, report_of(shared.state(), p),
                                 local_pane))
                    each.awaited = p;
            const bool is_readable = each.assembler->advance(job, partitions, job_version_);
            if (auto text = each.assembler->take_warning())
                events.push(worker_event_kind::source_warning, std::nullopt, std::move(*text));
            if (is_readable) continue;
            each.assembler.reset();
            each.problem = "the panes of a window hold other types than this job";
        }
    }

    std::shared_ptr<const step_head> poll_step(const job_port& job, sink_schedule& schedule,
                                               gossip::time_point now) {
        for (auto& [s, each] : shards_) {
            auto next = schedule.poll(job, sink_slot::shard(s),
                                      each.assembler ? each.assembler->next_step() : nullptr, now);
            if (!next) continue;
            each.was_behind = each.is_behind;
            return next;
        }
        return nullptr;
    }
    void sink_has(shared_progress& shared, std::uint32_t s, const sink_key& bytes,
                  const key_summary& keys) {
        const auto at = shards_.find(s);
        if (at == shards_.end()) return;
        shard_state& shard = at->second;
        if (shard.assembler && !shard.assembler->sink_has(bytes)) shard.assembler.reset();
        const std::optional<shard_key> key = read_shard_key(bytes);
        const bool is_same = std::exchange(shard.key, bytes) == bytes;
        if (!is_same) shard.problem.clear();
        if (!key) return shard.fail("a key of the windows in the sink cannot be read");
        if (!bytes.empty() && !has_same_shape(key->windows, digest_of(windows_)))
            return shard.fail(other_windows);
        shard.emitted = key->emitted;
        if (is_same && shard.was_behind)
            return shard.fail("the sink has lost the key of the windows of shard " +
                              std::to_string(s) +
                              "; restore that key or a backup of the job, or count again with a "
                              "new sink and new folders");
        if (key_of(shared.state(), s) < *key) shared.assign(&progress::shards, s, *key);
        if (shard.assembler || key->job_version > job_version_) return;
        const shard_key first = s == 0 ? *key : key_of(shared.state(), 0);
        const std::optional<job_rules> rules =
            windows_.has_zone() ? keys.rules(rules_of_new_job(first, windows_, wanted_)) : wanted_;
        if (!rules) return;
        const bool is_decided = decides_zones(first, job_version_);
        if (is_decided && !is_digest_of(first.windows, windows_, *rules))
            return shard.fail(other_zone_rules);
        const std::uint64_t digest = is_decided ? first.windows : digest_of(windows_, *rules);
        if (is_decided || s == 0 || !windows_.has_zone())
            shard.assembler.emplace(s, windows_, *key, bytes, digest);
    }

    /// `is_stuck`: no window has been emitted for a while.
    void note_waits(wait_list& waits, bool is_stuck) const {
        for (const auto& [s, each] : shards_) {
            if (!each.problem.empty())
                waits.note(wait_reason::state_lost, {}, wait_list::at_once, each.problem);
            if (each.awaited && is_stuck)
                waits.note(wait_reason::panes, each.awaited, wait_list::if_long);
        }
    }
    /// Whether the sink has all its windows that were sealed at the last tick.
    bool is_idle() const {
        return std::ranges::all_of(shards_, [](const auto& each) {
            const shard_state& shard = each.second;
            return shard.assembler && !shard.assembler->next_step() && !shard.awaited &&
                   !shard.is_behind;
        });
    }

    std::size_t bytes() const {
        std::size_t all = 0;
        for (const auto& [s, each] : shards_) all += each.assembler ? each.assembler->bytes() : 0;
        return all;
    }

private:
    struct shard_state {
        std::optional<window_assembler> assembler;
        std::optional<sink_key> key;
        timestamp emitted = end_of_time; ///< decoded from `key`
        bool is_behind = false;          ///< the sink has had a later key
        bool was_behind = false;         ///< before the last step, so its response cannot be stale
        std::optional<std::uint32_t> awaited; ///< a partition whose pane is being fetched
        std::string problem;                  ///< with this key

        void fail(std::string why) { problem = std::move(why); }
    };

    // False if a pane has to come from another worker.
    template <class LocalPane>
    bool fetch_panes(peer_transfers& peers, window_assembler& assembler, pane_request request,
                     const partition_report& sealed, LocalPane local_pane) {
        const auto take = [&](std::optional<pane_request::pane> found) {
            return found && assembler.add_pane(request.partition, request.after, found->first,
                                               std::move(found->second));
        };
        const auto take_response = [&](pane_request::bytes response) {
            return take(pane_request::decode_response(std::move(response)));
        };
        while (const auto after = assembler.next_request(request.partition, sealed)) {
            request.after = *after;
            const topic subject{false, request.name()};
            if (peers.take(subject, take_response) || take(local_pane(request))) continue;
            peers.request_from(subject, likely_owners(request.partition), {});
            return false;
        }
        return true;
    }
    // The assignment may come from outside, or a new version may be taking over.
    std::vector<crdt::replica_id> likely_owners(std::uint32_t p) const {
        std::vector<crdt::replica_id> all = others_;
        if (const auto assigned = owners_.find(p); assigned != owners_.end())
            if (const auto at = std::ranges::find(all, assigned->second); at != all.end())
                std::iter_swap(all.begin(), at);
        return all;
    }

    window_options windows_;
    std::uint32_t job_version_;
    job_rules wanted_; ///< for a new job
    std::map<std::uint32_t, shard_state> shards_;
    std::vector<crdt::replica_id> others_;
    std::map<std::uint32_t, crdt::replica_id> owners_;
};
using owned_shards = basic_owned_shards<>;

} // namespace joinery::stream::detail
