// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "../v0_2/legacy_exchange.hpp"
#include "checkpoint_store.hpp"
#include "cut_request.hpp"
#include "holders.hpp"
#include "shared_progress.hpp"
#include "transfers.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Replicates checkpoints: fetches those that this worker is to keep, and drops the others.
///
/// State      since when a track has had no new stable cut, though there are newer ones.
/// Invariant  for each partition the disks have an order: the first `copies` that are live have
///            everything from the base on, and more of them if these are full, slow or cut off from
///            each other. A disk drops that only if so many before it have it, so two never count
///            on each other. Of a live job the base and the newest cut are enough.
template <class = void> // so that only a program with a worker compiles it
class basic_copier {
public:
    basic_copier(const gossip::identity& who, const worker_options& options)
        : legacy_(who, options), options_(options) {}

    /// owned: the partitions that are counted here. savepoints: see bases::needed.
    void copy(checkpoint_store& store, shared_progress& shared, peer_transfers& peers,
              const holders& live_workers, const std::vector<step_key>& savepoints,
              const std::set<std::uint32_t>& owned, gossip::time_point now) {
        const older_lines over(store, live_workers);
        for (const auto& [which, claims] : live_workers.claims()) {
            if (over.contains(which)) continue;
            const stable_cut stable = shared.state().stable(which);
            // A live job replays from its base, also if no worker claims the stable cut any more.
            stable_cut best = is_live(which.line) ? stable_cut{} : stable;
            if (!has_two_results(shared, which))
                for (const auto& each : claims) best = (std::max)(best, each.claim.newest());
            const std::size_t more = helpers(which, stable, best, now);
            const std::uint64_t base = shared.base_of(which);
            if (best.offset == 0 || best.offset < base ||
                !wanted(store, shared, live_workers, which.partition,
                        owned.contains(which.partition), more))
                continue;
            if (!is_live(which.line))
                fetch(store, shared, peers, live_workers, {which, best, base}, usual);
            else if (base == 0 || !store.shelf().chain(which, base).empty())
                fetch(store, shared, peers, live_workers, {which, best, best.offset}, usual);
            else if (!fetch(store, shared, peers, live_workers, {which, {base, {}}, base}, usual))
                fetch(store, shared, peers, live_workers, {which, best, best.offset}, without_base);
        }
        for (const step_key& each : savepoints) {
            const stable_cut top{each.at.offset, each.root};
            if (top.offset != 0 && wanted(store, shared, live_workers, each.partition,
                                          owned.contains(each.partition), 0))
                fetch(store, shared, peers, live_workers,
                      {{each.line, each.partition}, top, top.offset}, top.root);
        }
        legacy_.ask();
        peers.forget();
    }

    /// This disk must know of the base itself: after a loss of power nobody else may tell it.
    void forget(checkpoint_store& store, const shared_progress& shared, const holders& live_workers,
                const std::vector<step_key>& savepoints,
                const std::set<std::uint32_t>& owned) const {
        const older_lines over(store, live_workers);
        std::set<wire::digest> named;
        for (const step_key& each : savepoints) named.insert(each.root);
        std::vector<track> all;
        for (const auto& [which, cuts] : store.shelf().rows()) all.push_back(which);
        for (const track& which : all) {
            const std::uint64_t base = base_of(store.saved(), which);
            const std::uint64_t stable = store.saved().stable(which).offset;
            const auto waits = waits_.find(which);
            const std::size_t more = waits == waits_.end() ? 0 : waits->second.helpers;
            const bool spare = !owned.contains(which.partition) && !options_.gather && more == 0 &&
                               held_before(store, shared, live_workers, which, base, stable);
            // While a partition is counted again, or a copy is behind, this is all that is here.
            const bool used = wanted(store, shared, live_workers, which.partition,
                                     owned.contains(which.partition), more);
            const cut* newest = used ? store.shelf().newest_whole(which, stable) : nullptr;
            const bool rivals = has_two_results(shared, which);
            const auto history = rivals ? store.shelf().history(store.saved().stable(which).root)
                                        : std::set<wire::digest>{};
            store.forget(which, [&](const cut& each) {
                if (named.contains(each.root()) || store.in_doubt(each.root())) return false;
                if (over.contains(which) || (rivals && !history.contains(each.root()))) return true;
                if (spare && each.offset() <= stable) return true;
                return each.offset() < base && &each != newest;
            });
        }
    }

    legacy_exchange<>& legacy() { return legacy_; }
    const legacy_exchange<>& legacy() const { return legacy_; }

private:
    // What a chain is for, besides a base that has a name.
    static constexpr wire::digest usual{0, 0};
    static constexpr wire::digest without_base{0, 1};

    struct chain {
        stream::track track;
        stable_cut top; ///< without a root: whichever is at that offset
        std::uint64_t base = 0;
    };

    // Tracks that nobody counts any more, and whose output the sink refuses, since it has that of a
    // newer version.
    class older_lines {
    public:
        older_lines(const checkpoint_store& store, const holders& live_workers) {
            for (const auto& each : live_workers.all()) counted_.insert(each.info.line);
            for (const auto& [which, offset] : store.saved().put_out.entries())
                newest_[which.partition] = (std::max)(newest_[which.partition], which.line);
        }
        bool contains(const track& which) const {
            const auto at = newest_.find(which.partition);
            return at != newest_.end() && which.line < at->second && !counted_.contains(which.line);
        }

    private:
        std::set<line> counted_;
        std::map<std::uint32_t, line> newest_;
    };

    static bool has_two_results(const shared_progress& shared, const track& which) {
        const auto* why = shared.state().stopped.find(which);
        return why != nullptr && why->value()->why == stop_reason::two_results;
    }

    bool wanted(const checkpoint_store& store, const shared_progress& shared,
                const holders& live_workers, std::uint32_t p, bool owned, std::size_t more) const {
        if (owned || options_.gather) return true;
        return live_workers.before(shared.info().disk, p).size() < options_.copies + more &&
               !store.refuses();
    }

    // How many disks more than usual are to copy a track: one for each time that patience ran out.
    std::size_t helpers(const track& which, const stable_cut& stable, const stable_cut& best,
                        gossip::time_point now) {
        waiting& here = waits_[which];
        if (here.stable != stable || best.offset <= stable.offset) here = {stable, now, 0};
        here.helpers = static_cast<std::size_t>((now - here.since) / options_.patience);
        return here.helpers;
    }

    // Takes what has come and asks for the rest. False if no channel is likely to bring it.
    bool fetch(checkpoint_store& store, shared_progress& shared, peer_transfers& peers,
               const holders& live_workers, const chain& want, const wire::digest& purpose) {
        using request = cut_request<>;
        wire::writer w;
        want.track.write(w);
        purpose.write(w);
        const topic what{true, wire::content_digest(w.bytes())};
        peers.take(what, [&](const request::bytes& answer) {
            const std::size_t before = store.shelf().bytes();
            for (cut& each : request::cuts_in(answer, want.track))
                store.keep(shared, std::move(each));
            return store.shelf().bytes() != before;
        });
        stable_cut top = want.top;
        if (const cut* here = store.shelf().find(want.track, top.offset);
            here != nullptr && top.root == wire::digest{})
            top.root = here->root();
        const auto next = store.shelf().lacking(want.track, top, want.base);
        if (!next) return true;
        std::vector<crdt::replica_id> from;
        std::vector<std::string> older;
        for (const auto& [by, has] : live_workers.of(want.track)) {
            if (has.newest().offset < next->offset || by->address.empty()) continue;
            if (by->has_channel)
                from.push_back(by->run);
            else
                older.push_back(by->address);
        }
        const auto asked = request::of(store.shelf(), want.track, *next, want.base);
        if (peers.ask(what, from, asked.question())) return true;
        if (!older.empty()) legacy_.want(what.name, want.track, *next, want.base, std::move(older));
        return false;
    }

    bool held_before(const checkpoint_store& store, const shared_progress& shared,
                     const holders& live_workers, const track& which, std::uint64_t base,
                     std::uint64_t stable) const {
        const auto before = live_workers.before(shared.info().disk, which.partition);
        std::set<std::uint64_t> with;
        for (const auto& each : live_workers.of(which))
            if (before.contains(each.by->info.disk) && each.claim.from <= base &&
                store.covers(which, each.claim, stable))
                with.insert(each.by->info.disk);
        return with.size() >= options_.copies;
    }

    struct waiting {
        stable_cut stable;
        gossip::time_point since;
        std::size_t helpers = 0;
    };

    legacy_exchange<> legacy_;
    std::map<track, waiting> waits_;
    worker_options options_;
};
using copier = basic_copier<>;

} // namespace joinery::stream::detail
