// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/cloned.hpp"
#include "../../../gossip/engine.hpp"
#include "../../../gossip/identity.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "checkpoint_index.hpp"
#include "cluster_view.hpp"
#include "job_name.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The offset from which a track's checkpoints are needed: the lesser of stable and emitted.
inline std::uint64_t base_of(const progress& known, const track& which) {
    return (std::min)(known.stable(which).offset, known.put(which));
}

/// The progress that the workers of a job gossip, and this worker's entries in it.
///
/// State      the gossip engine; this worker's info and claims; when other workers disappeared.
/// Invariant  a checkpoint is certified when it is seen to be stable; the certificate never falls.
template <class Progress = progress> // so that only a program with a worker compiles it
class basic_shared_progress {
public:
    using time_point = gossip::time_point;

    basic_shared_progress(const gossip::identity& who, const worker_options& options,
                          std::string version, job_name name = {})
        : gossip_(std::make_unique<boxed_engine>(settings(who, options, name), who.random(0))),
          copies_(options.copies),
          forget_after_(options.forget_after) {
        info_.version = std::move(version);
        // Until its savepoint is resolved, this worker must not pass for one of the first line.
        if (!options.from.empty()) info_.line.id = 1;
    }

    gossip::engine<Progress>& engine() { return gossip_->engine; }
    const gossip::engine<Progress>& engine() const { return gossip_->engine; }
    const Progress& state() const { return engine().state(); }
    crdt::replica_id self() const { return engine().self(); }
    std::uint64_t base_of(const track& which) const { return detail::base_of(state(), which); }

    /// This worker's disk, line and version. Others see a change after publish_info.
    worker_word& info() { return info_; }
    const worker_word& info() const { return info_; }
    void publish_info() {
        const auto* published = state().runs.find(self());
        if (published == nullptr || published->value() != std::vector{info_})
            assign(&progress::runs, self(), info_);
    }

    /// Whether the worker should reconcile before the next interval.
    bool is_dirty() const { return is_dirty_; }
    void mark_dirty() { is_dirty_ = true; }
    void clear_dirty() { is_dirty_ = false; }
    /// To be called once the engine has received gossip.
    void mark_dirty_if_changed() {
        const wire::digest root = engine().root();
        is_dirty_ = is_dirty_ || root != root_;
        root_ = root;
    }

    /// Merges a value into an entry of one of the maps.
    template <class Map, class Key, class Value>
    void assign(Map progress::* map, const Key& key, const Value& value) {
        engine().update(map, [&](auto& all, auto me) {
            return all.update(me, key, [&](auto& one, auto by) { return one.assign(by, value); });
        });
        is_dirty_ = true;
    }

    /// Adds a text to one of the sets.
    void add(crdt::g_set<std::string> progress::* set, const std::string& text) {
        engine().update(set, [&](auto& all, auto me) { return all.add(me, text); });
        is_dirty_ = true;
    }

    /// The partitions of this line that have failed permanently.
    std::map<std::uint32_t, partition_failure> stopped() const {
        std::map<std::uint32_t, partition_failure> all;
        for (const auto& [which, why] : state().stopped.entries())
            if (which.line == info_.line) all.emplace(which.partition, *why.value());
        return all;
    }
    void stop(const track& which, const partition_failure& why) {
        if (!state().stopped.contains(which)) assign(&progress::stopped, which, why);
    }
    /// Stops a partition that has two different checkpoints at one offset.
    void stop_on_conflict(const job_checkpoint& local, const wire::digest& other) {
        stop(local.head().track,
             {stop_reason::two_results, local.head().at, (std::min)(local.root(), other),
              (std::max)(local.root(), other)});
    }

    /// Records the generation of an input.
    void add_input(const track& which, std::uint64_t generation) {
        engine().update(&progress::inputs, [&](auto& all, auto me) {
            return all.update(me, which,
                              [&](auto& one, auto by) { return one.add(by, generation); });
        });
        is_dirty_ = true;
    }

    /// Records where the input of a track began when it was first read.
    void set_origin(const track& which, std::uint64_t offset) {
        if (!state().origins.contains(which)) assign(&progress::origins, which, offset);
    }

    /// Certifies each track's newest checkpoint that live workers claim for `copies` disks. Two
    /// checkpoints at one offset stop their partition.
    void update_stable(const checkpoint_index& index, const cluster_view& cluster) {
        for (const auto& [which, claims] : cluster.claims()) {
            const stable_cut known = state().stable(which);
            for (const auto& each : claims) check_conflict(index, which, each.claim.top);
            check_conflict(index, which, known);
            // The pairs of a checkpoint and a disk that stores it.
            std::vector<std::pair<stable_cut, std::uint64_t>> disks;
            for (const auto& each : claims) {
                const stable_cut& top = each.claim.top;
                const std::uint64_t disk = each.by->info.disk;
                if (top <= known) continue;
                // Claims with the same top count even without a local copy. Otherwise a broken link
                // between two replicas could keep the checkpoint from becoming stable.
                disks.emplace_back(top, disk);
                for (const job_checkpoint* next = index.find(top.root);
                     next != nullptr && next->offset() > known.offset &&
                     next->offset() >= each.claim.from;
                     next = index.before(*next))
                    disks.emplace_back(stable_cut{next->offset(), next->root()}, disk);
            }
            std::sort(disks.begin(), disks.end());
            disks.erase(std::unique(disks.begin(), disks.end()), disks.end());
            stable_cut best = known;
            std::size_t replicas = 0;
            for (std::size_t i = 0; i < disks.size(); ++i) {
                replicas = i != 0 && disks[i - 1].first == disks[i].first ? replicas + 1 : 1;
                if (replicas >= copies_) best = disks[i].first;
            }
            if (known < best) assign(&progress::certificate, which, best);
        }
    }

    /// Replaces this worker's claims. Only those that differ are gossiped.
    void publish_claims(const std::vector<std::pair<track, claim>>& claims) {
        std::set<track> now;
        for (const auto& [which, range] : claims) {
            now.insert(which);
            const claim_key key{self(), which};
            const auto* published = state().claims.find(key);
            const bool known = published != nullptr && !published->value().empty() &&
                               published->value().back().top == range.top &&
                               published->value().back().offered == range.offered &&
                               published->value().back().names == range.names;
            if (!known) assign(&progress::claims, key, range);
        }
        for (const track& which : claimed_)
            if (!now.contains(which)) withdraw_claim({self(), which});
        claimed_ = std::move(now);
    }

    /// The first live worker erases the runs that have been gone for forget_after. A run that was
    /// only cut off publishes its entries again.
    void expire_runs(std::span<const gossip::peer> members, time_point now) {
        std::set<crdt::replica_id> live{self()};
        for (const gossip::peer& each : members)
            if (each.live()) live.insert(each.id);
        std::map<crdt::replica_id, time_point> gone;
        const auto note = [&](crdt::replica_id run) {
            if (!live.contains(run)) gone[run] = gone_.contains(run) ? gone_.at(run) : now;
        };
        for (const crdt::replica_id run : state().runs.keys()) note(run);
        for (const claim_key& key : state().claims.keys()) note(key.run); // may outlive its run
        for (const crdt::replica_id run : state().reports.keys()) note(run);
        gone_ = std::move(gone);
        if (*live.begin() != self()) return;
        for (const auto& [run, since] : gone_) {
            if (now < since + forget_after_) continue;
            const auto erase = [&, id = run](auto& all, auto me) { return all.erase(me, id); };
            engine().update(&progress::runs, erase);
            if (state().reports.contains(run)) engine().update(&progress::reports, erase);
            for (const claim_key& key : state().claims.keys())
                if (key.run == run) withdraw_claim(key);
        }
    }

private:
    // Behind a pointer, so that a function that takes a shared_progress instantiates no engine.
    struct boxed_engine {
        boxed_engine(const gossip::config& config, std::uint64_t seed)
            : engine(config, seed, gossip::detail::without_catch_up{}) {}
        std::unique_ptr<boxed_engine> clone() const {
            return std::make_unique<boxed_engine>(*this);
        }

        gossip::engine<Progress> engine;
    };

    static gossip::config settings(const gossip::identity& who, const worker_options& options,
                                   job_name name) {
        gossip::config made = gossip::config_of(who);
        // The timestamp orders the restarts of one name; the low bits are random. With 0,
        // the engine would draw it.
        made.incarnation = std::max<std::uint64_t>(who.started_ms << 22U | who.random(2) >> 42U, 1);
        made.interval = options.interval;
        made.max_datagram = options.max_datagram - (std::min)(who.overhead, options.max_datagram);
        made.push_bytes = 256;
        made.max_messages = 64;
        made.state_name = name.own;
        made.accepted_state_name = name.accepted;
        return made;
    }

    void check_conflict(const checkpoint_index& index, const track& which,
                        const stable_cut& other) {
        const job_checkpoint* local = index.find(which, other.offset);
        if (local != nullptr && local->root() != other.root) stop_on_conflict(*local, other.root);
    }

    void withdraw_claim(const claim_key& key) {
        engine().update(&progress::claims, [&](auto& all, auto me) { return all.erase(me, key); });
    }

    containers::cloned<boxed_engine> gossip_;
    std::size_t copies_;
    gossip::duration forget_after_;
    worker_word info_;
    std::set<track> claimed_;
    std::map<crdt::replica_id, time_point> gone_;
    wire::digest root_; ///< the progress's digest after the last gossip
    bool is_dirty_ = true;
};
using shared_progress = basic_shared_progress<>;

} // namespace joinery::stream::detail
