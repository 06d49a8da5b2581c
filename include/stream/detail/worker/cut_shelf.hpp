// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "cut.hpp"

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
/// Invariant  the cuts of a track are of one history; a chain ends at a cut with an image.
/// Cost       O(log cuts) a look-up; a chain O(its length).
template <class = void> // so that only a program with a worker compiles it
class basic_cut_shelf {
public:
    struct held {
        detail::cut cut;
        bool durable = false;
    };
    using row = std::map<std::uint64_t, held>;

    /// Returns whether the cut is new. Precondition: it has no rival.
    bool add(detail::cut cut, bool durable) {
        row& cuts = rows_[cut.head().track];
        if (cuts.contains(cut.offset())) return false;
        places_[cut.root()] = {cut.head().track, cut.offset()};
        bytes_ += cut.all().size();
        const std::uint64_t offset = cut.offset();
        cuts.emplace(offset, held{std::move(cut), durable});
        return true;
    }

    /// A cut that cannot be of the same history as this one; null if there is none.
    const cut* rival(const cut& next) const {
        const auto cuts = rows_.find(next.head().track);
        if (cuts == rows_.end()) return nullptr;
        const auto after = cuts->second.lower_bound(next.offset());
        if (after != cuts->second.end()) {
            const cut& other = after->second.cut;
            if (after->first == next.offset())
                return other.root() == next.root() ? nullptr : &other;
            if (!may_follow(next, other)) return &other;
        }
        if (after == cuts->second.begin()) return nullptr;
        const cut& other = std::prev(after)->second.cut;
        return may_follow(other, next) ? nullptr : &other;
    }

    /// Returns the cut's track, null if it is not here any more.
    const track* set_durable(const wire::digest& root) {
        const auto at = places_.find(root);
        if (at == places_.end()) return nullptr;
        rows_[at->second.first].at(at->second.second).durable = true;
        return &at->second.first;
    }

    const cut* find(const wire::digest& root) const {
        const auto at = places_.find(root);
        return at == places_.end() ? nullptr : find(at->second.first, at->second.second);
    }
    const cut* find(const track& which, std::uint64_t offset) const {
        const held* there = entry(which, offset);
        return there == nullptr ? nullptr : &there->cut;
    }
    const std::map<track, row>& rows() const { return rows_; }

    /// The cuts from the image that `offset` needs up to `offset`; nothing if one lacks.
    std::vector<const cut*> chain(const track& which, std::uint64_t offset) const {
        std::vector<const cut*> found;
        const cut* next = find(which, offset);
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

    /// The cuts behind `from` that lead to `to`, in order; nothing if one of them lacks.
    std::vector<const cut*> between(const track& which, std::uint64_t from,
                                    const stable_cut& to) const {
        std::vector<const cut*> found;
        const cut* next = to.offset > from ? find(to.root) : nullptr;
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

    /// The cut that one continues; null if it is not here or has another root.
    const cut* before(const cut& next) const {
        if (next.head().first) return nullptr;
        const cut* found = find(next.head().track, next.head().before.offset);
        const bool fits = found != nullptr && found->root() == next.head().before.root;
        return fits ? found : nullptr;
    }

    /// The newest cut up to an offset that can be restored from what is here; null if there is
    /// none.
    const cut* newest_whole(const track& which, std::uint64_t up_to) const {
        return newest_whole(which, up_to, [](const cut&) { return true; });
    }
    /// The same among the cuts for which counts(cut) holds.
    const cut* newest_whole(const track& which, std::uint64_t up_to, auto counts) const {
        const auto cuts = rows_.find(which);
        if (cuts == rows_.end()) return nullptr;
        const cut* newest = nullptr;
        const cut* last = nullptr; // if that can be restored
        for (const auto& [offset, each] : cuts->second) {
            if (offset > up_to) break;
            const stable_cut& before = each.cut.head().before;
            const bool follows =
                last != nullptr && before == stable_cut{last->offset(), last->root()};
            last = (each.cut.has_image() || follows) && counts(each.cut) ? &each.cut : nullptr;
            if (last != nullptr) newest = last;
        }
        return newest;
    }

    /// The roots of a cut and of those that lead to it.
    std::set<wire::digest> history(const wire::digest& root) const {
        std::set<wire::digest> found;
        for (const cut* next = find(root); next != nullptr; next = before(*next))
            found.insert(next->root());
        return found;
    }

    /// Whether the disk has the cut of this root, and all that restoring it takes.
    bool restorable(const wire::digest& root) const {
        const cut* found = find(root);
        return found != nullptr && restorable(*found);
    }

    /// The newest cut that is not here of those that lead from `base` to `top` and restore them: a
    /// process that was killed may have kept some of them only.
    std::optional<stable_cut> lacking(const track& which, stable_cut top,
                                      std::uint64_t base) const {
        while (true) {
            const cut* here = find(which, top.offset);
            if (here == nullptr || here->root() != top.root) return top;
            if (here->head().first || (here->offset() <= base && here->has_image()))
                return std::nullopt;
            top = here->head().before;
        }
    }

    /// What the disk has without a gap from `base` on, whether or not there is a cut at that place,
    /// and the first of it can be restored.
    std::optional<claim> claimed(const track& which, std::uint64_t base) const {
        const auto at = rows_.find(which);
        if (at == rows_.end()) return std::nullopt;
        for (auto top = at->second.rbegin(); top != at->second.rend(); ++top) {
            const cut* next = &top->second.cut;
            while (next != nullptr && entry(which, next->offset())->durable) {
                const bool first = next->head().first;
                if ((next->offset() <= base || first) && restorable(*next))
                    return claim{first ? next->head().before.offset : next->offset(),
                                 {top->first, top->second.cut.root()},
                                 {},
                                 {}};
                next = before(*next);
            }
        }
        return std::nullopt;
    }

    /// Drops what `useless(cut)` says and no kept cut needs to be restored; gone(root) hears of it.
    template <class Useless, class Gone>
    void forget(const track& which, Useless useless, Gone gone) {
        const auto at = rows_.find(which);
        if (at == rows_.end()) return;
        std::set<std::uint64_t> needed;
        std::uint64_t gap = 0; // what is before it may restore a cut that cannot be read now
        for (const auto& [offset, each] : at->second) {
            if (useless(each.cut)) continue;
            const cut* next = &each.cut;
            while (next != nullptr && needed.insert(next->offset()).second && !next->has_image()) {
                const cut* earlier = before(*next);
                if (earlier == nullptr) gap = (std::max)(gap, next->offset());
                next = earlier;
            }
        }
        for (auto next = at->second.begin(); next != at->second.end();) {
            if (next->first < gap || needed.contains(next->first)) {
                ++next;
                continue;
            }
            const wire::digest root = next->second.cut.root();
            bytes_ -= next->second.cut.all().size();
            places_.erase(root);
            next = at->second.erase(next);
            gone(root);
        }
        if (at->second.empty()) rows_.erase(at);
    }

    std::size_t bytes() const { return bytes_; }

private:
    // Whether the later one of two cuts can come after the other, with more between them or not.
    static bool may_follow(const cut& earlier, const cut& later) {
        const stable_cut& before = later.head().before;
        return before.offset > earlier.offset() ||
               before == stable_cut{earlier.offset(), earlier.root()};
    }

    const held* entry(const track& which, std::uint64_t offset) const {
        const auto at = rows_.find(which);
        if (at == rows_.end()) return nullptr;
        const auto found = at->second.find(offset);
        return found == at->second.end() ? nullptr : &found->second;
    }

    /// Whether the disk has all that restoring takes.
    bool restorable(const cut& last) const {
        for (const cut* next = &last; next != nullptr; next = before(*next)) {
            if (!entry(next->head().track, next->offset())->durable) return false;
            if (next->has_image()) return true;
        }
        return false;
    }

    std::map<track, row> rows_;
    std::map<wire::digest, std::pair<track, std::uint64_t>> places_;
    std::size_t bytes_ = 0;
};
using cut_shelf = basic_cut_shelf<>;

} // namespace joinery::stream::detail
