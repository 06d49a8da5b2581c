// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "job_checkpoint.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The checkpoints in this worker's memory, by track and offset.
///
/// Invariant  a track's checkpoints form one history. A chain is an image and the increments on it.
/// Cost       O(log checkpoints) a look-up; a chain O(its length).
template <class = void> // so that only a program with a worker compiles it
class basic_checkpoint_index {
public:
    struct stored_checkpoint {
        job_checkpoint checkpoint;
        bool durable = false;
    };
    using by_offset = std::map<std::uint64_t, stored_checkpoint>;

    /// Returns whether the checkpoint is new. Precondition: find_conflict returns null.
    bool add(job_checkpoint checkpoint, bool durable) {
        by_offset& checkpoints = tracks_[checkpoint.head().track];
        if (checkpoints.contains(checkpoint.offset())) return false;
        by_root_[checkpoint.root()] = {checkpoint.head().track, checkpoint.offset()};
        bytes_ += checkpoint.all().size();
        const std::uint64_t offset = checkpoint.offset();
        checkpoints.emplace(offset, stored_checkpoint{std::move(checkpoint), durable});
        return true;
    }

    /// A checkpoint that cannot share a history with `next`, or null.
    const job_checkpoint* find_conflict(const job_checkpoint& next) const {
        const by_offset& checkpoints = of(next.head().track);
        const auto after = checkpoints.lower_bound(next.offset());
        if (after != checkpoints.end()) {
            const job_checkpoint& other = after->second.checkpoint;
            if (after->first == next.offset())
                return other.root() == next.root() ? nullptr : &other;
            if (!may_follow(next, other)) return &other;
        }
        if (after == checkpoints.begin()) return nullptr;
        const job_checkpoint& other = std::prev(after)->second.checkpoint;
        return may_follow(other, next) ? nullptr : &other;
    }

    /// Does nothing if the checkpoint has been pruned.
    void set_durable(const wire::digest& root) {
        const auto at = by_root_.find(root);
        if (at == by_root_.end()) return;
        tracks_[at->second.first].at(at->second.second).durable = true;
    }

    const job_checkpoint* find(const wire::digest& root) const {
        const auto at = by_root_.find(root);
        return at == by_root_.end() ? nullptr : find(at->second.first, at->second.second);
    }
    const job_checkpoint* find(const track& which, std::uint64_t offset) const {
        const stored_checkpoint* stored = find_entry(which, offset);
        return stored == nullptr ? nullptr : &stored->checkpoint;
    }
    const std::map<track, by_offset>& tracks() const { return tracks_; }
    const by_offset& of(const track& which) const {
        const auto at = tracks_.find(which);
        return at == tracks_.end() ? none_ : at->second;
    }
    /// 0 if the track has no checkpoint.
    std::uint64_t newest_offset(const track& which) const {
        return of(which).empty() ? 0 : of(which).rbegin()->first;
    }

    /// The chain that restores `offset`, image first; empty if it has a gap.
    std::vector<const job_checkpoint*> chain(const track& which, std::uint64_t offset) const {
        std::vector<const job_checkpoint*> found;
        const job_checkpoint* next = find(which, offset);
        while (next != nullptr) {
            found.push_back(next);
            if (next->has_image()) {
                std::reverse(found.begin(), found.end());
                return found;
            }
            next = before(*next);
        }
        return {};
    }

    /// The checkpoints after `from` up to `to`, in order; empty if one is missing.
    std::vector<const job_checkpoint*> between(const track& which, std::uint64_t from,
                                               const stable_cut& to) const {
        std::vector<const job_checkpoint*> found;
        const job_checkpoint* next = to.offset > from ? find(to.root) : nullptr;
        if (next != nullptr && next->head().track != which) return {};
        for (; next != nullptr; next = before(*next)) {
            found.push_back(next);
            if (next->head().before.offset > from) continue;
            if (next->head().before.offset != from) return {};
            std::reverse(found.begin(), found.end());
            return found;
        }
        return {};
    }

    /// The predecessor of a checkpoint; null if it is missing or has another root.
    const job_checkpoint* before(const job_checkpoint& next) const {
        if (next.head().first) return nullptr;
        const job_checkpoint* found = find(next.head().track, next.head().before.offset);
        const bool fits = found != nullptr && found->root() == next.head().before.root;
        return fits ? found : nullptr;
    }

    /// The newest checkpoint up to an offset whose chain is complete, or null.
    const job_checkpoint* newest_restorable(const track& which, std::uint64_t up_to) const {
        return newest_restorable(which, up_to, [](const job_checkpoint&) { return true; });
    }
    /// The same, using only the checkpoints for which is_eligible holds.
    const job_checkpoint* newest_restorable(const track& which, std::uint64_t up_to,
                                            auto is_eligible) const {
        const job_checkpoint* newest = nullptr;
        const job_checkpoint* last = nullptr; // null unless it is restorable
        for (const auto& [offset, each] : of(which)) {
            if (offset > up_to) break;
            const stable_cut& before = each.checkpoint.head().before;
            const bool follows =
                last != nullptr && before == stable_cut{last->offset(), last->root()};
            last = (each.checkpoint.has_image() || follows) && is_eligible(each.checkpoint)
                       ? &each.checkpoint
                       : nullptr;
            if (last != nullptr) newest = last;
        }
        return newest;
    }

    /// The roots of a checkpoint and its ancestors.
    std::set<wire::digest> history(const wire::digest& root) const {
        std::set<wire::digest> found;
        for (const job_checkpoint* next = find(root); next != nullptr; next = before(*next))
            found.insert(next->root());
        return found;
    }

    /// Whether the checkpoint with this root and its whole chain are durable.
    bool restorable(const wire::digest& root) const {
        const job_checkpoint* found = find(root);
        return found != nullptr && restorable(*found);
    }

    /// The newest missing checkpoint among those needed to restore `base` through `top`. A crash
    /// can leave gaps anywhere.
    std::optional<stable_cut> newest_missing(const track& which, stable_cut top,
                                             std::uint64_t base) const {
        while (true) {
            const job_checkpoint* local = find(which, top.offset);
            if (local == nullptr || local->root() != top.root) return top;
            if (local->head().first || (local->offset() <= base && local->has_image()))
                return std::nullopt;
            top = local->head().before;
        }
    }

    /// The newest durable, restorable range without gaps that reaches back to `base`. There need
    /// not be a checkpoint exactly at `base`.
    std::optional<claim> durable_range(const track& which, std::uint64_t base) const {
        const by_offset& all = of(which);
        for (auto top = all.rbegin(); top != all.rend(); ++top) {
            const job_checkpoint* next = &top->second.checkpoint;
            while (next != nullptr && find_entry(which, next->offset())->durable) {
                const bool first = next->head().first;
                if ((next->offset() <= base || first) && restorable(*next))
                    return claim{first ? next->head().before.offset : next->offset(),
                                 {top->first, top->second.checkpoint.root()},
                                 {},
                                 {}};
                next = before(*next);
            }
        }
        return std::nullopt;
    }

    /// Erases the obsolete checkpoints that no remaining chain needs, and calls on_erase(root).
    template <class IsObsolete, class OnErase>
    void prune(const track& which, IsObsolete is_obsolete, OnErase on_erase) {
        const auto at = tracks_.find(which);
        if (at == tracks_.end()) return;
        std::set<std::uint64_t> needed;
        std::uint64_t gap = 0; // keep all before it: the missing checkpoint may need them
        for (const auto& [offset, each] : at->second) {
            if (is_obsolete(each.checkpoint)) continue;
            const job_checkpoint* next = &each.checkpoint;
            while (next != nullptr && needed.insert(next->offset()).second && !next->has_image()) {
                const job_checkpoint* earlier = before(*next);
                if (earlier == nullptr) gap = (std::max)(gap, next->offset());
                next = earlier;
            }
        }
        for (auto next = at->second.begin(); next != at->second.end();) {
            if (next->first < gap || needed.contains(next->first)) {
                ++next;
                continue;
            }
            const wire::digest root = next->second.checkpoint.root();
            bytes_ -= next->second.checkpoint.all().size();
            by_root_.erase(root);
            next = at->second.erase(next);
            on_erase(root);
        }
        if (at->second.empty()) tracks_.erase(at);
    }

    std::size_t bytes() const { return bytes_; }

private:
    // Whether `later` can be a descendant of `earlier`.
    static bool may_follow(const job_checkpoint& earlier, const job_checkpoint& later) {
        const stable_cut& before = later.head().before;
        return before.offset > earlier.offset() ||
               before == stable_cut{earlier.offset(), earlier.root()};
    }

    const stored_checkpoint* find_entry(const track& which, std::uint64_t offset) const {
        const by_offset& all = of(which);
        const auto found = all.find(offset);
        return found == all.end() ? nullptr : &found->second;
    }

    /// Whether the whole chain is durable.
    bool restorable(const job_checkpoint& last) const {
        for (const job_checkpoint* next = &last; next != nullptr; next = before(*next)) {
            if (!find_entry(next->head().track, next->offset())->durable) return false;
            if (next->has_image()) return true;
        }
        return false;
    }

    std::map<track, by_offset> tracks_;
    by_offset none_;
    std::map<wire::digest, std::pair<track, std::uint64_t>> by_root_;
    std::size_t bytes_ = 0;
};
using checkpoint_index = basic_checkpoint_index<>;

} // namespace joinery::stream::detail
