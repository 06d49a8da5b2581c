// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "checkpoint_store.hpp"
#include "cluster_view.hpp"
#include "event_queue.hpp"
#include "shared_progress.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Creates savepoints, and resolves the one that this worker's line starts from. Each partition's
/// owner proposes a checkpoint, its replicas pin it, and the requesting worker commits.
///
/// State      the start of this line; the savepoints requested and reported here; this disk's pins.
/// Invariant  a line starts only from checkpoints that `copies` disks have pinned: others may be
///            pruned before a new worker fetches them. A pin holds until the commit is known.
template <class = void> // so that only a program with a worker compiles it
class basic_savepoint_tracker {
public:
    explicit basic_savepoint_tracker(const worker_options& options) : options_(options) {}

    void expect_partitions(std::uint32_t count) { options_.partitions = count; }

    /// The start of this worker's line in a partition.
    step_key start_of(const shared_progress& shared, std::uint32_t p) const {
        if (const auto at = starts_.find(p); at != starts_.end()) return at->second;
        step_key none;
        none.partition = p;
        none.line = shared.info().line;
        return none;
    }
    /// The same for all partitions; empty for the first line.
    const std::map<std::uint32_t, step_key>& starts() const { return starts_; }

    /// Requests a savepoint, which this worker will commit.
    void request(shared_progress& shared, const std::string& name) {
        requested_.insert(name);
        shared.add(&progress::names, name);
    }

    /// Proposes checkpoints of the `started` partitions, and commits and reports savepoints.
    void advance(const checkpoint_store& store, shared_progress& shared, event_queue& events,
                 const cluster_view& cluster, const std::vector<std::uint32_t>& started) {
        for (const std::string& each : shared.state().names.elements()) {
            if (const named_base* committed = shared.state().base(each)) {
                // All workers may end at once, and a disk be lost, before the new version starts.
                if (is_replicated(cluster, *committed) && store.archive().has(*committed) &&
                    reported_.insert(each).second)
                    events.push(worker_event_kind::base_named, 0, each);
                continue;
            }
            if (each == options_.from || is_superseded(shared, cluster)) continue;
            const std::uint64_t id = place_key::hash_of(each);
            for (const std::uint32_t p : started) propose(store, shared, cluster, {id, p});
            if (requested_.contains(each)) commit(shared, cluster, each, id);
        }
    }

    /// The checkpoints of committed and proposed savepoints. Pins the proposals that are durable.
    std::vector<step_key> pinned(const checkpoint_store& store, const shared_progress& shared) {
        std::vector<step_key> all;
        std::set<std::uint64_t> committed;
        for (const auto& [name, base] : shared.state().bases.entries()) {
            const auto& begins = base.value()->begins;
            all.insert(all.end(), begins.begin(), begins.end());
            committed.insert(place_key::hash_of(name));
        }
        for (const auto& [key, proposed] : shared.state().places.entries()) {
            const step_key& at = proposed.value()->at;
            if (committed.contains(key.name)) continue;
            all.push_back(at);
            if (store.index().restorable(at.root)) pins_.emplace(key.name, at);
        }
        std::erase_if(pins_, [&](const auto& each) { return committed.contains(each.first); });
        for (const auto& [name, at] : pins_) all.push_back(at);
        return all;
    }

    /// This disk's pins on a track, for its claim.
    std::vector<std::uint64_t> pins(const track& which) const {
        std::vector<std::uint64_t> result;
        for (const auto& [name, at] : pins_)
            if (track_of(at) == which) result.push_back(pin_id(name, at));
        return result;
    }

    /// Sets this worker's line from the savepoint options.from. False while that is unavailable.
    bool resolve_line(shared_progress& shared, const cluster_view& cluster) {
        if (options_.from.empty()) return true;
        const named_base* committed = shared.state().base(options_.from);
        const line& own = shared.info().line;
        if (own.number != 0) {
            // The name was committed twice. The sink will fence this line off.
            if (committed != nullptr && own < committed->next)
                for (const auto& [p, from] : starts_)
                    shared.stop({own, p}, {stop_reason::other_base, from.at, {}, {}});
            return true;
        }
        if (committed == nullptr || !is_replicated(cluster, *committed)) return false;
        for (const step_key& each : committed->begins) starts_[each.partition] = each;
        shared.info().line = committed->next;
        shared.mark_dirty();
        return true;
    }

private:
    static std::uint64_t pin_id(std::uint64_t name, const step_key& base) {
        return wire::mix(name, base.root.lo);
    }
    static track track_of(const step_key& key) { return {key.line, key.partition}; }

    // Whether a newer line is running, so that this line's output is no longer emitted.
    static bool is_superseded(const shared_progress& shared, const cluster_view& cluster) {
        return std::ranges::any_of(cluster.all(), [&](const auto& each) {
            return shared.info().line.number < each.info.line.number;
        });
    }

    /// How many disks have pinned a checkpoint for a savepoint.
    static std::size_t count_pins(const cluster_view& cluster, std::uint64_t name,
                                  const step_key& at) {
        std::set<std::uint64_t> disks;
        for (const auto& each : cluster.claims_on(track_of(at)))
            if (std::ranges::count(each.claim.names, pin_id(name, at)) != 0)
                disks.insert(each.by->info.disk);
        return disks.size();
    }

    /// Whether `copies` disks have stored the savepoint's commit.
    bool is_replicated(const cluster_view& cluster, const named_base& committed) const {
        std::set<std::uint64_t> disks;
        for (const auto& each : cluster.all())
            if (std::ranges::count(each.info.bases, committed.next.id) != 0)
                disks.insert(each.info.disk);
        return disks.size() >= options_.copies;
    }

    void propose(const checkpoint_store& store, shared_progress& shared,
                 const cluster_view& cluster, const place_key& key) const {
        if (const auto* known = shared.state().places.find(key)) {
            const step_key& at = known->value()->at;
            const bool lost = at.at.offset != 0 && store.index().find(at.root) == nullptr &&
                              count_pins(cluster, key.name, at) == 0;
            if (!lost) return;
        }
        const track which{shared.info().line, key.partition};
        const step_key start = start_of(shared, key.partition);
        const std::uint64_t at = shared.base_of(which);
        const job_checkpoint* newest = store.index().find(which, at);
        if (newest == nullptr && at > start.at.offset) return; // not fetched yet
        shared.assign(&progress::places, key,
                      place{newest != nullptr ? newest->key() : start, shared.info().line});
    }

    // Does nothing until `copies` disks have pinned the proposal of every partition.
    void commit(shared_progress& shared, const cluster_view& cluster, const std::string& name,
                std::uint64_t id) const {
        named_base result;
        result.next.id = id;
        std::set<std::uint32_t> covered;
        for (const auto& [key, proposed] : shared.state().places.entries()) {
            if (key.name != id) continue;
            const step_key& at = proposed.value()->at;
            const line& before = proposed.value()->line;
            if (at.at.offset != 0 && count_pins(cluster, id, at) < options_.copies) return;
            result.next.number = (std::max)(result.next.number, before.number);
            result.next.id = wire::mix(result.next.id, pin_id(key.partition, at) + before.id);
            result.begins.push_back(at);
            covered.insert(key.partition);
        }
        if (covered.empty() || covered.size() < options_.partitions) return;
        for (const auto& [which, stable] : shared.state().certificate.entries())
            if (which.line == shared.info().line && !covered.contains(which.partition)) return;
        ++result.next.number;
        shared.assign(&progress::bases, name, result);
    }

    worker_options options_;
    std::map<std::uint32_t, step_key> starts_;
    std::set<std::string> requested_;
    std::set<std::pair<std::uint64_t, step_key>> pins_; ///< by name
    std::set<std::string> reported_;
};
using savepoint_tracker = basic_savepoint_tracker<>;

} // namespace joinery::stream::detail
