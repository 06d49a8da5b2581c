// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/cloned.hpp"
#include "../../../gossip/engine.hpp"
#include "../../../gossip/identity.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "cut_shelf.hpp"
#include "holders.hpp"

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
/// State      the gossip engine; this worker's info and claims; since when other runs are gone.
/// Invariant  a checkpoint is certified when it is seen to be stable; the certificate never falls.
template <class Progress = progress> // so that only a program with a worker compiles it
class basic_shared_progress {
public:
    using time_point = gossip::time_point;

    basic_shared_progress(const gossip::identity& who, const worker_options& options,
                          std::string version)
        : gossip_(std::make_unique<boxed_engine>(settings(who, options), who.random(0))),
          copies_(options.copies),
          forget_after_(options.forget_after) {
        info_.version = std::move(version);
        // Until its base is known it counts nothing, and must not pass for one of the first line.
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

    /// Whether the worker has a reason to look at the progress before the next interval.
    bool is_dirty() const { return is_dirty_; }
    void mark_dirty() { is_dirty_ = true; }
    void clear_dirty() { is_dirty_ = false; }
    /// To be called once the engine has received gossip.
    void note_news() {
        const wire::digest root = engine().root();
        is_dirty_ = is_dirty_ || root != root_;
        root_ = root;
    }

    /// Offers a value for a key of one of the maps.
    template <class Map, class Key, class Value>
    void assign(Map progress::*map, const Key& key, const Value& value) {
        engine().update(map, [&](auto& all, auto me) {
            return all.update(me, key, [&](auto& one, auto by) { return one.assign(by, value); });
        });
        is_dirty_ = true;
    }

    /// Adds a text to one of the sets.
    void add(crdt::g_set<std::string> progress::*set, const std::string& text) {
        engine().update(set, [&](auto& all, auto me) { return all.add(me, text); });
        is_dirty_ = true;
    }

    /// The partitions of this line that have stopped for good.
    std::map<std::uint32_t, contradiction> stopped() const {
        std::map<std::uint32_t, contradiction> all;
        for (const auto& [which, why] : state().stopped.entries())
            if (which.line == info_.line) all.emplace(which.partition, *why.value());
        return all;
    }
    void stop(const track& which, const contradiction& why) {
        if (!state().stopped.contains(which)) assign(&progress::stopped, which, why);
    }
    /// Stops a partition that has another checkpoint at the offset of `mine`.
    void contradict(const cut& mine, const wire::digest& other) {
        stop(mine.head().track, {stop_reason::two_results, mine.head().at,
                                 (std::min)(mine.root(), other), (std::max)(mine.root(), other)});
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
    void update_stable(const cut_shelf& shelf, const holders& live_workers) {
        for (const auto& [which, claims] : live_workers.claims()) {
            const stable_cut known = state().stable(which);
            for (const auto& each : claims) compare(shelf, which, each.claim.top);
            compare(shelf, which, known);
            // Each checkpoint with each disk that has it.
            std::vector<std::pair<stable_cut, std::uint64_t>> disks;
            for (const auto& each : claims) {
                const stable_cut& top = each.claim.top;
                const std::uint64_t disk = each.by->info.disk;
                if (top <= known) continue;
                // Claims with the same top count even if that checkpoint is not here. Else a broken
                // link between its two holders could keep it from ever being stable.
                disks.emplace_back(top, disk);
                for (const cut* next = shelf.find(top.root);
                     next != nullptr && next->offset() > known.offset &&
                     next->offset() >= each.claim.from;
                     next = shelf.before(*next))
                    disks.emplace_back(stable_cut{next->offset(), next->root()}, disk);
            }
            std::sort(disks.begin(), disks.end());
            disks.erase(std::unique(disks.begin(), disks.end()), disks.end());
            stable_cut best = known;
            std::size_t with = 0;
            for (std::size_t i = 0; i < disks.size(); ++i) {
                with = i != 0 && disks[i - 1].first == disks[i].first ? with + 1 : 1;
                if (with >= copies_) best = disks[i].first;
            }
            if (known < best) assign(&progress::certificate, which, best);
        }
    }

    /// Replaces this worker's claims. Only those that differ are gossiped.
    void publish_claims(const std::vector<std::pair<track, claim>>& claims) {
        std::set<track> now;
        for (const auto& [which, has] : claims) {
            now.insert(which);
            const claim_key key{self(), which};
            const auto* published = state().claims.find(key);
            const bool known = published != nullptr && !published->value().empty() &&
                               published->value().back().top == has.top &&
                               published->value().back().offered == has.offered &&
                               published->value().back().names == has.names;
            if (!known) assign(&progress::claims, key, has);
        }
        for (const track& which : claimed_)
            if (!now.contains(which)) withdraw_claim({self(), which});
        claimed_ = std::move(now);
    }

    /// The first live worker erases the runs that have been gone for forget_after. A run that was
    /// only cut off publishes its entries again.
    void forget_runs(std::span<const gossip::peer> members, time_point now) {
        std::set<crdt::replica_id> live{self()};
        for (const gossip::peer& each : members)
            if (each.live()) live.insert(each.id);
        std::map<crdt::replica_id, time_point> gone;
        const auto note = [&](crdt::replica_id run) {
            if (!live.contains(run)) gone[run] = gone_.contains(run) ? gone_.at(run) : now;
        };
        for (const crdt::replica_id run : state().runs.keys()) note(run);
        for (const claim_key& key : state().claims.keys()) note(key.run); // came after its run went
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
        boxed_engine(const gossip::config& with, std::uint64_t seed) : engine(with, seed) {}
        std::unique_ptr<boxed_engine> clone() const {
            return std::make_unique<boxed_engine>(*this);
        }

        gossip::engine<Progress> engine;
    };

    static gossip::config settings(const gossip::identity& who, const worker_options& options) {
        gossip::config made = gossip::config_of(who);
        // A later run of the same name has a greater number; the rest is chance.
        made.incarnation = (who.started_ms << 22U) | (who.random(2) >> 42U);
        made.interval = options.interval;
        made.max_datagram = options.max_datagram - (std::min)(who.overhead, options.max_datagram);
        made.push_bytes = 256;
        made.max_messages = 64;
        return made;
    }

    void compare(const cut_shelf& shelf, const track& which, const stable_cut& other) {
        const cut* mine = shelf.find(which, other.offset);
        if (mine != nullptr && mine->root() != other.root) contradict(*mine, other.root);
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
    wire::digest root_; ///< of the progress at the last note_news
    bool is_dirty_ = true;
};
using shared_progress = basic_shared_progress<>;

} // namespace joinery::stream::detail
