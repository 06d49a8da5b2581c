// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../sequence_error.hpp"
#include "../sequence/restored_places.hpp"
#include "../sequence/sequence_store.hpp"
#include "anchor_index.hpp"
#include "step_dots.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// Writes erased elements of a text or a list again, under new dots and as near as can be to their
/// old places.
///
/// Value      a run hangs on the right of its first element's old place, before all else there. To
///            other replicas it is an ordinary bunch.
/// Invariant  it is cut wherever an obstacle lies inside: a live element, or a run that another
///            step may restore. So elements keep their order, in whatever order steps are undone.
///            An anchored element begins a run, so that its anchors find the copy.
/// Cost       O(log n) for each run and each other step.
template <class Items>
class sequence_restorer {
    using store = sequence_store<Items>;
    using piece = typename Items::piece;
    using run = element_run<Items>;

public:
    sequence_restorer(const sequence_body<Items>& live, const anchor_index& anchors, heirs& fresh,
                      store& into)
        : live_(live), anchors_(anchors), fresh_(fresh), into_(into) {}

    /// `others` points to what the other steps have erased in this sequence.
    template <class Others>
    void restore(const store& erased, const Others& others) {
        std::vector<run> runs;
        erased.for_runs([&](const sequence_place& first, piece items, std::size_t count) {
            runs.push_back({first, items, count});
        });
        // Only restored text can come between an element and what hangs directly on it.
        const bool are_all_simple = std::all_of(runs.begin(), runs.end(), [](const run& each) {
            return each.count == 1 && !is_restored(each.first.in);
        });
        const auto note_run = [&](const sequence_place& first, piece, std::size_t) {
            if (!are_all_simple || lies_in_restored(first.in)) other_runs_.push_back(first);
        };
        for (const store* other : others) {
            if (other->dot_count() > elements_per_search * runs.size())
                large_others_.push_back(other);
            else
                other->for_runs(note_run);
        }
        std::sort(other_runs_.begin(), other_runs_.end(), is_before);
        for (std::size_t i = 0; i < runs.size(); ++i)
            restore_run(runs[i], i + 1 < runs.size() ? runs[i + 1].first : sequence_place{});
    }

private:
    /// Searching another step's text once costs less than listing the runs of so many elements.
    static constexpr std::size_t elements_per_search = 16;

    static bool lies_in_restored(const bunch_node* bunch) {
        while (bunch != nullptr && !is_restored(bunch)) bunch = bunch->above;
        return bunch != nullptr;
    }
    /// No place stands for the end of the sequence.
    static bool is_before(const sequence_place& a, const sequence_place& b) {
        return a && (!b || compare_places(a, b) < 0);
    }

    void restore_run(run rest, const sequence_place& next_run) {
        while (rest.count != 0) {
            const anchor_index::neighbours anchored = anchors_.around(rest.first);
            const sequence_place limit =
                (std::min)({next_obstacle(rest.first), next_run, anchored.behind.place()},
                           is_before);
            const std::size_t count = count_before(rest, limit);
            const std::size_t units = Items::units(rest.items, count);
            const bunch_path path = new_bunch(rest.first, anchored.at_or_before.place(), limit);
            const dot first = fresh_.mint({rest.first.owner(), rest.first.counter()}, count,
                                          rest.first.index < 0);
            into_.put_run({path.get(), static_cast<std::int64_t>(first.counter)},
                          Items::part(rest.items, 0, units), count);
            rest = {rest.place(count), Items::part(rest.items, units, rest.items.size() - units),
                    rest.count - count};
        }
    }
    sequence_place next_obstacle(const sequence_place& after) const {
        const auto next_in = [&](const sequence_body<Items>& body) {
            const auto is_passed = [&](const sequence_place& p) { return !is_before(after, p); };
            return body.in_order().after(body.find(is_passed));
        };
        sequence_place element = next_in(live_);
        for (const store* large : large_others_)
            element = (std::min)(element, large->with_body(next_in), is_before);
        const auto other =
            std::upper_bound(other_runs_.begin(), other_runs_.end(), after, is_before);
        return other == other_runs_.end() ? element : (std::min)(element, *other, is_before);
    }
    /// At least 1, since the limit lies behind the first element.
    static std::size_t count_before(const run& of, const sequence_place& limit) {
        if (is_before(of.place(of.count - 1), limit)) return of.count;
        std::size_t low = 1, high = of.count - 1;
        while (low < high) {
            const std::size_t middle = low + (high - low) / 2;
            if (is_before(of.place(middle), limit))
                low = middle + 1;
            else
                high = middle;
        }
        return low;
    }
    /// A run that was itself restored goes beside its old bunch, if no obstacle lies between. Below
    /// it, each undo and redo would make the path longer. `anchored` is the last anchored place up
    /// to `old`: its copy must stay on it.
    bunch_path new_bunch(const sequence_place& old, const sequence_place& anchored,
                         const sequence_place& limit) const {
        const dot birth = fresh_.next();
        const auto hanging_on = [&](const bunch_node* bunch, std::int64_t at, std::int64_t rank) {
            return bunch_path(bunch, {at, true, rank, birth.counter, birth.replica});
        };
        const auto start_of = [](const bunch_path& bunch) { return first_place(bunch.get()); };
        bunch_path path = hanging_on(old.in, old.index, copy_rank);
        if (!is_before(start_of(path), limit)) {
            // The limit lies in a run that another replica has restored at the same place.
            const std::int64_t rank = at_depth(limit.in, path.get()->depth)->step.rank;
            if (rank != (std::numeric_limits<std::int64_t>::min)())
                path = hanging_on(old.in, old.index, (rank / copy_rank + 1) * copy_rank);
        }
        bool is_copy_of_base = true;
        for (sequence_place at = old; is_restored(at.in);) {
            std::int64_t rank = at.in->step.rank;
            is_copy_of_base = is_copy_of_base && is_copy(at);
            if (!is_copy_of_base && is_copy_rank(rank)) ++rank;
            at = base_of(at.in);
            if (anchored &&
                (is_copy_of_base ? is_before(at, anchored) : !is_before(anchored, original_of(at))))
                break;
            bunch_path beside = hanging_on(at.in, at.index, rank);
            if (!is_before(start_of(beside), limit)) break;
            if (is_before(old, start_of(beside))) path = std::move(beside);
        }
        if (path.get()->depth > max_path) throw no_place_left();
        return path;
    }

    const sequence_body<Items>& live_;
    const anchor_index& anchors_;
    heirs& fresh_;
    store& into_;
    std::vector<const store*> large_others_;
    std::vector<sequence_place> other_runs_; ///< where those of the rest begin, ascending
};

} // namespace joinery::crdt::detail
