// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "checkpoint_store.hpp"
#include "event_queue.hpp"
#include "holders.hpp"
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

/// The savepoints that new versions of a job begin from, and the line that this process counts.
///
/// State      where its own line began; the names that this run was asked for; what its disk has
///            promised; the names that the application was told of.
/// Invariant  a line begins only from cuts that `copies` disks have promised to keep: others may be
///            forgotten before the first new worker asks for them. A promise holds until the choice
///            is known, whatever is proposed meanwhile.
template <class = void> // so that only a program with a worker compiles it
class basic_bases {
public:
    explicit basic_bases(const worker_options& options) : options_(options) {}

    void expect_partitions(std::uint32_t count) { options_.partitions = count; }

    /// The start of this process's line in a partition.
    step_key start_of(const shared_progress& shared, std::uint32_t p) const {
        if (const auto at = begins_.find(p); at != begins_.end()) return at->second;
        step_key none;
        none.partition = p;
        none.line = shared.info().line;
        return none;
    }
    /// Where the line began, by partition; nothing for the first one.
    const std::map<std::uint32_t, step_key>& begins() const { return begins_; }

    /// This run is to choose what a name stands for.
    void ask(shared_progress& shared, const std::string& name) {
        asked_.insert(name);
        shared.add(&progress::names, name);
    }

    /// Proposes where a new line can begin in the `counted` partitions. The run that was asked for
    /// the name chooses.
    void name(const checkpoint_store& store, shared_progress& shared, event_queue& events,
              const holders& live_workers, const std::vector<std::uint32_t>& counted) {
        for (const std::string& each : shared.state().names.elements()) {
            if (const named_base* chosen = shared.state().base(each)) {
                // All workers may end at once, and a disk be lost, before the new version starts.
                if (agreed(live_workers, *chosen) && store.archive().has(*chosen) &&
                    told_.insert(each).second)
                    events.push(worker_event_kind::base_named, 0, each);
                continue;
            }
            if (each == options_.from || superseded(shared, live_workers)) continue;
            const std::uint64_t id = place_key::hash_of(each);
            for (const std::uint32_t p : counted) propose(store, shared, live_workers, {id, p});
            if (asked_.contains(each)) choose(shared, live_workers, each, id);
        }
    }

    /// The cuts that new lines begin from, or may begin from.
    std::vector<step_key> needed(const checkpoint_store& store, const shared_progress& shared) {
        std::vector<step_key> all;
        std::set<std::uint64_t> chosen;
        for (const auto& [name, base] : shared.state().bases.entries()) {
            const auto& begins = base.value()->begins;
            all.insert(all.end(), begins.begin(), begins.end());
            chosen.insert(place_key::hash_of(name));
        }
        for (const auto& [key, proposed] : shared.state().places.entries()) {
            const step_key& at = proposed.value()->at;
            if (chosen.contains(key.name)) continue;
            all.push_back(at);
            if (store.shelf().restorable(at.root)) promised_.emplace(key.name, at);
        }
        std::erase_if(promised_, [&](const auto& each) { return chosen.contains(each.first); });
        for (const auto& [name, at] : promised_) all.push_back(at);
        return all;
    }

    /// What the disk has promised to keep of a track.
    std::vector<std::uint64_t> promises(const track& which) const {
        std::vector<std::uint64_t> made;
        for (const auto& [name, at] : promised_)
            if (track_of(at) == which) made.push_back(promise(name, at));
        return made;
    }

    /// Whether it is known what this process is to count: a new line needs its base first.
    bool settled(shared_progress& shared, const holders& live_workers) {
        if (options_.from.empty()) return true;
        const named_base* chosen = shared.state().base(options_.from);
        const line& own = shared.info().line;
        if (own.number != 0) {
            // The sink refuses this line's output once it has that of the other one.
            if (chosen != nullptr && own < chosen->next)
                for (const auto& [p, from] : begins_)
                    shared.stop({own, p}, {stop_reason::other_base, from.at, {}, {}});
            return true;
        }
        if (chosen == nullptr || !agreed(live_workers, *chosen)) return false;
        for (const step_key& each : chosen->begins) begins_[each.partition] = each;
        shared.info().line = chosen->next;
        shared.mark_dirty();
        return true;
    }

private:
    static std::uint64_t promise(std::uint64_t name, const step_key& base) {
        return wire::mix(name, base.root.lo);
    }
    static track track_of(const step_key& key) { return {key.line, key.partition}; }

    // Whether a later line runs: what this one counts is not emitted any more.
    static bool superseded(const shared_progress& shared, const holders& live_workers) {
        return std::any_of(
            live_workers.all().begin(), live_workers.all().end(),
            [&](const auto& each) { return shared.info().line.number < each.info.line.number; });
    }

    /// How many disks have promised to keep a cut for a name.
    static std::size_t promised(const holders& live_workers, std::uint64_t name,
                                const step_key& at) {
        std::set<std::uint64_t> disks;
        for (const auto& each : live_workers.of(track_of(at))) {
            const auto& kept = each.claim.names;
            if (std::find(kept.begin(), kept.end(), promise(name, at)) != kept.end())
                disks.insert(each.by->info.disk);
        }
        return disks.size();
    }

    /// Whether enough disks know of a choice.
    bool agreed(const holders& live_workers, const named_base& chosen) const {
        std::set<std::uint64_t> disks;
        for (const auto& each : live_workers.all())
            if (std::find(each.info.bases.begin(), each.info.bases.end(), chosen.next.id) !=
                each.info.bases.end())
                disks.insert(each.info.disk);
        return disks.size() >= options_.copies;
    }

    void propose(const checkpoint_store& store, shared_progress& shared,
                 const holders& live_workers, const place_key& key) const {
        if (const auto* known = shared.state().places.find(key)) {
            const step_key& at = known->value()->at;
            const bool lost = at.at.offset != 0 && store.shelf().find(at.root) == nullptr &&
                              promised(live_workers, key.name, at) == 0;
            if (!lost) return;
        }
        const track which{shared.info().line, key.partition};
        const step_key start = start_of(shared, key.partition);
        const std::uint64_t at = shared.base_of(which);
        const cut* newest = store.shelf().find(which, at);
        if (newest == nullptr && at > start.at.offset) return; // not here yet
        shared.assign(&progress::places, key,
                      place{newest != nullptr ? newest->key() : start, shared.info().line});
    }

    // Once enough disks keep what is proposed for every partition.
    void choose(shared_progress& shared, const holders& live_workers, const std::string& name,
                std::uint64_t id) const {
        named_base made;
        made.next.id = id;
        std::set<std::uint32_t> have;
        for (const auto& [key, proposed] : shared.state().places.entries()) {
            if (key.name != id) continue;
            const step_key& at = proposed.value()->at;
            const line& before = proposed.value()->line;
            if (at.at.offset != 0 && promised(live_workers, id, at) < options_.copies) return;
            made.next.number = (std::max)(made.next.number, before.number);
            made.next.id = wire::mix(made.next.id, promise(key.partition, at) + before.id);
            made.begins.push_back(at);
            have.insert(key.partition);
        }
        if (have.empty() || have.size() < options_.partitions) return;
        for (const auto& [which, stable] : shared.state().certificate.entries())
            if (which.line == shared.info().line && !have.contains(which.partition)) return;
        ++made.next.number;
        shared.assign(&progress::bases, name, made);
    }

    worker_options options_;
    std::map<std::uint32_t, step_key> begins_;
    std::set<std::string> asked_;
    std::set<std::pair<std::uint64_t, step_key>> promised_; ///< by name
    std::set<std::string> told_;
};
using bases = basic_bases<>;

} // namespace joinery::stream::detail
