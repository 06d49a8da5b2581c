// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "checkpoint_request.hpp"
#include "checkpoint_store.hpp"
#include "cluster_view.hpp"
#include "shared_progress.hpp"
#include "transfers.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Replicates checkpoints: fetches those for which this worker is a replica, and prunes the others.
///
/// State      for each track, how long its newer checkpoints have failed to become stable.
/// Invariant  each partition has a preference order of disks. The first `copies` live ones store
///            everything from the base on; more join if those are full, slow or disconnected. A
///            disk prunes its replica only if `copies` preferred disks claim it, so two never rely
///            on each other. A live job needs only the base and the newest checkpoint.
template <class = void> // so that only a program with a worker compiles it
class basic_replicator {
public:
    explicit basic_replicator(const worker_options& options) : options_(options) {}

    /// `owned`: this worker's partitions. `savepoints`: see savepoint_tracker::pinned.
    void replicate(checkpoint_store& store, shared_progress& shared, peer_transfers& peers,
                   const cluster_view& cluster, const std::vector<step_key>& savepoints,
                   const std::set<std::uint32_t>& owned, gossip::time_point now) {
        const superseded_lines superseded(store, cluster);
        const auto fetch_chain = [&](const chain& target, const wire::digest& purpose) {
            return fetch(store, shared, peers, cluster, target, purpose);
        };
        for (const auto& [which, claims] : cluster.claims()) {
            if (superseded.contains(which)) continue;
            const stable_cut stable = shared.state().stable(which);
            // A live job replays from its base, even if no worker claims the stable checkpoint.
            stable_cut best = is_live(which.line) ? stable_cut{} : stable;
            if (!has_two_results(shared, which))
                for (const auto& each : claims) best = (std::max)(best, each.claim.newest());
            const std::size_t extra = extra_replicas(which, stable, best, now);
            const std::uint64_t base = shared.base_of(which);
            if (best.offset == 0 || best.offset < base ||
                !is_replica(store, shared, cluster, which.partition, owned, extra))
                continue;
            if (!is_live(which.line))
                fetch_chain({which, best, base}, latest_chain);
            else if (base == 0 || !store.index().chain(which, base).empty())
                fetch_chain({which, best, best.offset}, latest_chain);
            else if (!fetch_chain({which, {base, {}}, base}, latest_chain))
                fetch_chain({which, best, best.offset}, without_base);
        }
        for (const step_key& each : savepoints) {
            const stable_cut top{each.at.offset, each.root};
            if (top.offset != 0 && is_replica(store, shared, cluster, each.partition, owned, 0))
                fetch_chain({{each.line, each.partition}, top, top.offset}, top.root);
        }
        peers.expire();
    }

    /// Prunes by the saved progress, since the gossiped one may not survive a power loss.
    void prune(checkpoint_store& store, const shared_progress& shared, const cluster_view& cluster,
               const std::vector<step_key>& savepoints,
               const std::set<std::uint32_t>& owned) const {
        const superseded_lines superseded(store, cluster);
        std::set<wire::digest> pinned;
        for (const step_key& each : savepoints) pinned.insert(each.root);
        std::vector<track> all;
        for (const auto& [which, checkpoints] : store.index().tracks()) all.push_back(which);
        for (const track& which : all) {
            const std::uint64_t base = base_of(store.saved(), which);
            const std::uint64_t stable = store.saved().stable(which).offset;
            const auto stalled = stalls_.find(which);
            const std::size_t extra = stalled == stalls_.end() ? 0 : stalled->second.extra_replicas;
            const bool is_surplus =
                !owned.contains(which.partition) && !options_.gather && extra == 0 &&
                has_preferred_replicas(store, shared, cluster, which, base, stable);
            // During reprocessing, or on a lagging replica, `newest` is the only local state.
            const bool is_needed =
                is_replica(store, shared, cluster, which.partition, owned, extra);
            const job_checkpoint* newest =
                is_needed ? store.index().newest_restorable(which, stable) : nullptr;
            const bool has_conflict = has_two_results(shared, which);
            const auto history = has_conflict
                                     ? store.index().history(store.saved().stable(which).root)
                                     : std::set<wire::digest>{};
            store.prune(which, [&](const job_checkpoint& each) {
                if (pinned.contains(each.root()) || store.in_doubt(each.root())) return false;
                if (superseded.contains(which) || (has_conflict && !history.contains(each.root())))
                    return true;
                if (is_surplus && each.offset() <= stable) return true;
                return each.offset() < base && &each != newest;
            });
        }
    }

private:
    // Why a chain is fetched; part of its topic. A savepoint uses its root.
    static constexpr wire::digest latest_chain{0, 0};
    static constexpr wire::digest without_base{0, 1};

    struct chain {
        stream::track track;
        stable_cut top; ///< a zero root matches any checkpoint at that offset
        std::uint64_t base = 0;
    };

    // The tracks that no live worker runs, and that a newer version has fenced off in the sink.
    class superseded_lines {
    public:
        superseded_lines(const checkpoint_store& store, const cluster_view& cluster) {
            for (const auto& each : cluster.all()) running_.insert(each.info.line);
            for (const auto& [which, offset] : store.saved().put_out.entries())
                newest_[which.partition] = (std::max)(newest_[which.partition], which.line);
        }
        bool contains(const track& which) const {
            const auto at = newest_.find(which.partition);
            return at != newest_.end() && which.line < at->second && !running_.contains(which.line);
        }

    private:
        std::set<line> running_;
        std::map<std::uint32_t, line> newest_;
    };

    static bool has_two_results(const shared_progress& shared, const track& which) {
        const auto* why = shared.state().stopped.find(which);
        return why != nullptr && why->value()->why == stop_reason::two_results;
    }

    bool is_replica(const checkpoint_store& store, const shared_progress& shared,
                    const cluster_view& cluster, std::uint32_t p,
                    const std::set<std::uint32_t>& owned, std::size_t extra) const {
        if (owned.contains(p) || options_.gather) return true;
        return cluster.preferred_disks(shared.info().disk, p).size() < options_.copies + extra &&
               !store.is_backing_off();
    }

    // A stalled track gets one extra replica for each `patience` that has elapsed.
    std::size_t extra_replicas(const track& which, const stable_cut& stable, const stable_cut& best,
                               gossip::time_point now) {
        stall& local = stalls_[which];
        if (local.stable != stable || best.offset <= stable.offset) local = {stable, now, 0};
        local.extra_replicas = static_cast<std::size_t>((now - local.since) / options_.patience);
        return local.extra_replicas;
    }

    // Stores the received checkpoints and requests the rest. False if no channel can supply them.
    bool fetch(checkpoint_store& store, shared_progress& shared, peer_transfers& peers,
               const cluster_view& cluster, const chain& target, const wire::digest& purpose) {
        using request = checkpoint_request<>;
        wire::writer w;
        target.track.write(w);
        purpose.write(w);
        const topic what{true, wire::content_digest(w.bytes())};
        peers.take(what, [&](const request::bytes& response) {
            const std::size_t before = store.index().bytes();
            for (job_checkpoint& each : request::decode_response(response, target.track))
                store.add(shared, std::move(each));
            return store.index().bytes() != before;
        });
        stable_cut top = target.top;
        if (const job_checkpoint* local = store.index().find(target.track, top.offset);
            local != nullptr && top.root == wire::digest{})
            top.root = local->root();
        const auto next = store.index().newest_missing(target.track, top, target.base);
        if (!next) return true;
        std::vector<crdt::replica_id> from;
        for (const auto& [by, claimed] : cluster.claims_on(target.track))
            if (claimed.newest().offset >= next->offset && !by->is_self()) from.push_back(by->run);
        const auto query = request::of(store.index(), target.track, *next, target.base);
        return peers.request_from(what, from, query.encode());
    }

    bool has_preferred_replicas(const checkpoint_store& store, const shared_progress& shared,
                                const cluster_view& cluster, const track& which, std::uint64_t base,
                                std::uint64_t stable) const {
        const auto before = cluster.preferred_disks(shared.info().disk, which.partition);
        std::set<std::uint64_t> disks;
        for (const auto& each : cluster.claims_on(which))
            if (before.contains(each.by->info.disk) && each.claim.from <= base &&
                store.covers(which, each.claim, stable))
                disks.insert(each.by->info.disk);
        return disks.size() >= options_.copies;
    }

    struct stall {
        stable_cut stable;
        gossip::time_point since;
        std::size_t extra_replicas = 0;
    };

    std::map<track, stall> stalls_;
    worker_options options_;
};
using replicator = basic_replicator<>;

} // namespace joinery::stream::detail
