// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "holders.hpp"
#include "ledger.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The places that new versions of a job begin from, and the line that this process counts.
///
/// State      where its own line began; the names that this run was asked for; what its disk has
///            promised; the names that the application was told of.
/// Invariant  a line begins only from cuts that `copies` disks have promised to keep: others may be
///            forgotten before the first new worker asks for them. A promise holds until the choice
///            is known, whatever is proposed meanwhile.
class bases {
public:
    explicit bases(const worker_options& options) : options_(options) {}

    void expect_partitions(std::uint32_t count) { options_.partitions = count; }

    /// The start of this process's line in a partition.
    step_key start_of(const auto& book, std::uint32_t p) const {
        if (const auto at = begins_.find(p); at != begins_.end()) return at->second;
        step_key none;
        none.partition = p;
        none.line = book.word().line;
        return none;
    }
    /// Where the line began, by partition; nothing for the first one.
    const std::map<std::uint32_t, step_key>& begins() const { return begins_; }

    /// This run is to choose what a name stands for.
    void ask(auto& book, const std::string& name) {
        asked_.insert(name);
        book.add(&progress::names, name);
    }

    /// Who counts a partition proposes where a new line can begin; who was asked chooses.
    template <class Owned>
    void name(auto& book, const holders& there, const Owned& owned) {
        for (const std::string& each : book.state().names.elements()) {
            if (const named_base* chosen = book.state().base(each)) {
                // All workers may end at once, and a disk be lost, before the new version starts.
                if (agreed(there, *chosen) && book.archive().has(*chosen) &&
                    told_.insert(each).second)
                    book.tell(worker_event_kind::base_named, 0, each);
                continue;
            }
            if (each == options_.from || superseded(book, there)) continue;
            const std::uint64_t id = place_key::hash_of(each);
            for (const auto& [p, slot] : owned)
                if (slot.counts) propose(book, there, {id, p});
            if (asked_.contains(each)) choose(book, there, each, id);
        }
    }

    /// The cuts that new lines begin from, or may begin from.
    std::vector<step_key> needed(const auto& book) {
        std::vector<step_key> all;
        std::set<std::uint64_t> chosen;
        for (const auto& [name, base] : book.state().bases.entries()) {
            const auto& begins = base.value()->begins;
            all.insert(all.end(), begins.begin(), begins.end());
            chosen.insert(place_key::hash_of(name));
        }
        for (const auto& [key, proposed] : book.state().places.entries()) {
            const step_key& at = proposed.value()->at;
            if (chosen.contains(key.name)) continue;
            all.push_back(at);
            if (book.shelf().restorable(at.root)) promised_.emplace(key.name, at);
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
    bool settled(auto& book, const holders& there) {
        if (options_.from.empty()) return true;
        const named_base* chosen = book.state().base(options_.from);
        const line& own = book.word().line;
        if (own.number != 0) {
            // The sink refuses this line's output once it has that of the other one.
            if (chosen != nullptr && own < chosen->next)
                for (const auto& [p, from] : begins_)
                    book.stop({own, p}, {stop_reason::other_base, from.at, {}, {}});
            return true;
        }
        if (chosen == nullptr || !agreed(there, *chosen)) return false;
        for (const step_key& each : chosen->begins) begins_[each.partition] = each;
        book.set_line(chosen->next);
        book.change();
        return true;
    }

private:
    static std::uint64_t promise(std::uint64_t name, const step_key& base) {
        return wire::mix(name, base.root.lo);
    }
    static track track_of(const step_key& key) { return {key.line, key.partition}; }

    // Whether a later line runs: what this one counts is not put out any more.
    static bool superseded(const auto& book, const holders& there) {
        return std::any_of(there.all().begin(), there.all().end(), [&](const auto& each) {
            return book.word().line.number < each.word.line.number;
        });
    }

    /// How many disks have promised to keep a cut for a name.
    static std::size_t promised(const holders& there, std::uint64_t name, const step_key& at) {
        std::set<std::uint64_t> disks;
        for (const auto& each : there.of(track_of(at))) {
            const auto& kept = each.claim.names;
            if (std::find(kept.begin(), kept.end(), promise(name, at)) != kept.end())
                disks.insert(each.by->word.disk);
        }
        return disks.size();
    }

    /// Whether enough disks know of a choice.
    bool agreed(const holders& there, const named_base& chosen) const {
        std::set<std::uint64_t> disks;
        for (const auto& each : there.all())
            if (std::find(each.word.bases.begin(), each.word.bases.end(), chosen.next.id) !=
                each.word.bases.end())
                disks.insert(each.word.disk);
        return disks.size() >= options_.copies;
    }

    void propose(auto& book, const holders& there, const place_key& key) const {
        if (const auto* known = book.state().places.find(key)) {
            const step_key& at = known->value()->at;
            const bool lost = at.at.offset != 0 && book.shelf().find(at.root) == nullptr &&
                              promised(there, key.name, at) == 0;
            if (!lost) return;
        }
        const track which{book.word().line, key.partition};
        const step_key start = start_of(book, key.partition);
        const std::uint64_t at = book.base_of(which);
        const cut* newest = book.shelf().find(which, at);
        if (newest == nullptr && at > start.at.offset) return; // not here yet
        book.assign(&progress::places, key,
                    place{newest != nullptr ? newest->key() : start, book.word().line});
    }

    // Once enough disks keep what is proposed for every partition.
    void choose(auto& book, const holders& there, const std::string& name, std::uint64_t id) const {
        named_base made;
        made.next.id = id;
        std::set<std::uint32_t> have;
        for (const auto& [key, proposed] : book.state().places.entries()) {
            if (key.name != id) continue;
            const step_key& at = proposed.value()->at;
            const line& before = proposed.value()->line;
            if (at.at.offset != 0 && promised(there, id, at) < options_.copies) return;
            made.next.number = (std::max)(made.next.number, before.number);
            made.next.id = wire::mix(made.next.id, promise(key.partition, at) + before.id);
            made.begins.push_back(at);
            have.insert(key.partition);
        }
        if (have.empty() || have.size() < options_.partitions) return;
        for (const auto& [which, stable] : book.state().certificate.entries())
            if (which.line == book.word().line && !have.contains(which.partition)) return;
        ++made.next.number;
        book.assign(&progress::bases, name, made);
    }

    worker_options options_;
    std::map<std::uint32_t, step_key> begins_;
    std::set<std::string> asked_;
    std::set<std::pair<std::uint64_t, step_key>> promised_; ///< by name
    std::set<std::string> told_;
};

} // namespace joinery::stream::detail
