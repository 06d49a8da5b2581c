// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "lazy_index.hpp"
#include "sequence_dots.hpp"
#include "sequence_element.hpp"
#include "sequence_leaves.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// The elements of a sequence with their places, in order and by dot.
///
/// State      leaves, and where each dot is; beside them the gap of the last change, as a hint.
/// Invariant  equal paths lead to one bunch: all elements below a bunch stand side by side, so that
///            whoever comes there finds it on the path of a neighbour.
/// Cost       O(log n) for neighbours, wherever they are.
template <class Items>
class sequence_body {
public:
    using leaves = sequence_leaves<Items>;
    using gap = typename leaves::gap;
    using piece = typename Items::piece;

    const leaves& in_order() const { return leaves_; }
    const sequence_dots& by_dot() const { return dots_; }
    std::size_t size() const { return dots_.size(); }
    /// What the items keep beside the elements: see lazy_index. Valid until the next change.
    const auto& index() const
        requires has_index<Items>
    {
        return index_.get([this](auto add) { for_runs({}, size(), add); });
    }

    /// Puts elements of one run, which may have another state's bunch, where they belong. If memory
    /// runs out, nothing has changed. Precondition: their dots are not here.
    void put(const sequence_place& first, piece added, std::size_t n) {
        if (const auto next = continuation({first.owner(), first.counter()}, added);
            next && next.index == first.index && equal_paths(next.in, first.in)) {
            hint_offset_ = unknown;
            return lengthen(added);
        }
        const bunch_path own = own_path(first);
        std::size_t done = 0;
        try {
            for (std::size_t unit = 0; done != n;) {
                const sequence_place next{own.get(), first.index + static_cast<std::int64_t>(done)};
                const gap at = find(next, compare_near);
                const auto fit = fitting(next, n - done, at, compare_near);
                const auto rest = Items::part(added, unit, added.size() - unit);
                const auto units = fit == n - done ? rest.size() : Items::units(rest, fit);
                put_at(at, next, Items::part(rest, 0, units), fit);
                unit += units;
                done += fit;
            }
        } catch (...) {
            if (done != 0) drop({own.get(), first.index}, done);
            throw;
        }
    }

    /// The place of one more keystroke at the end of the run that was changed last, if its dot is
    /// the next there and the leaf has room; else nowhere.
    sequence_place continuation(const dot& d, piece added) {
        if (added.size() != 1 || !dots_.continues(d)) return {};
        if (!next_ || next_.owner() != d.replica || next_.counter() != d.counter)
            next_ = clear_way(d);
        return next_;
    }
    /// put() at the place that continuation() has returned.
    void lengthen(piece added) {
        leaves_.lengthen(hint_, added);
        dots_.add_continued({next_.owner(), next_.counter()});
        const bool ends_block = (next_.counter() + 1) % sequence_block::size == 0;
        next_ = ends_block ? sequence_place{} : sequence_place{next_.in, next_.index + 1};
    }

    /// put() for a place between the neighbours of a gap, with a bunch of this state.
    void put_at(const gap& at, const sequence_place& first, piece added, std::size_t n) {
        hint(at);
        insert(first, added, n);
        leaves_.settle();
    }
    /// The two halves of that, for a body that is being read, and is destroyed if memory runs out.
    /// The dots may come in any order, and are fastest in their own. The elements go behind all
    /// that were appended so far, and finish() must follow the last one.
    void note_dots(const sequence_place& first, std::size_t n) { dots_.add(first, n); }
    void append(const sequence_place& first, piece added, std::size_t n) {
        std::size_t done = 0;
        fill(first, added, n, done);
    }
    void finish() noexcept { leaves_.settle(); }

    /// The gap behind so many elements. After a change that was remembered, one near it is found at
    /// once, as when people type.
    gap gap_behind(std::size_t elements) const {
        // Modulo 2^64: the same gap as seen from the start of the hint's run.
        const std::size_t in = elements - (hint_offset_ - hint_.in.in);
        if (hint_offset_ == unknown || elements == 0 || in == 0)
            return leaves_.gap_behind(elements);
        const auto& run = leaves_.all()[hint_.leaf]->runs()[hint_.in.run];
        if (in > run.count || (in != hint_.in.in && run.units != run.count))
            return leaves_.gap_behind(elements);
        return {hint_.leaf,
                {hint_.in.run, static_cast<std::uint32_t>(in), hint_.in.start,
                 hint_.in.unit + (in - hint_.in.in)}};
    }
    /// Says how many elements are before the gap of the last change, and whether that was an
    /// insertion that found its bunch good enough to go on in.
    void remember(std::size_t elements, bool typing = false) {
        hint_offset_ = elements;
        is_typing_ = typing;
    }
    bool is_typing_at(std::size_t elements) const { return is_typing_ && elements == hint_offset_; }

    /// The path to a bunch as this state has it: a neighbour of a gap where an element of the bunch
    /// belongs knows it, or nobody does.
    bunch_path path_at(const bunch_node* wanted, const gap& at) const {
        const auto* const left = shared_part(leaves_.before(at).in, wanted);
        const auto depth = [](const bunch_node* n) { return n == nullptr ? 0U : n->depth; };
        if (depth(left) == wanted->depth) return bunch_path(left);
        const auto* const right = shared_part(leaves_.after(at).in, wanted);
        return bunch_path::extended(depth(right) > depth(left) ? right : left, wanted);
    }

    /// Takes out n elements behind a gap. Precondition: make_room() for them.
    void erase(const gap& at, std::size_t n) noexcept {
        for_runs(at, n, [&](const sequence_place& first, piece, std::size_t some) {
            dots_.remove(first, some);
        });
        erase_from_leaves(at, n);
    }
    void make_room(const gap& at, std::size_t n) { leaves_.make_room(at, n); }

    /// Takes out elements of one bunch whose indexes follow each other. Precondition: they are
    /// here.
    void drop(const sequence_place& first, std::size_t n) {
        dots_.remove(first, n);
        leaves_.made_hole();
        take_out(first, n);
    }
    /// Their erasing will ask for no memory.
    void make_room(const sequence_place& first, std::size_t n) {
        hint(gap_before(first));
        leaves_.make_room(hint_, n);
        leaves_.expect_hole(hint_);
    }
    /// drop() of one element without make_room(). If memory runs out, nothing has changed.
    void drop_one(const sequence_place& place) {
        hint(gap_before(place));
        leaves_.make_room_to_erase(hint_);
        drop(place, 1);
    }

    /// The run that has an element. Precondition: it is here, with a bunch of this state.
    element_run<Items> run_with(const sequence_place& wanted) const {
        const auto* leaf = leaves_.all()[hint_.leaf].get();
        const sequence_run* run = &leaf->runs()[hint_.in.run];
        std::size_t start = hint_.in.start;
        if (!run->has(wanted)) {
            const auto begins_before = [&](const auto& each) {
                return compare_near(each->front(), wanted) <= 0;
            };
            const auto& all = leaves_.all();
            leaf = std::partition_point(all.begin() + 1, all.end(), begins_before)[-1].get();
            start = 0;
            for (run = leaf->runs().data(); !run->has(wanted); ++run) start += run->units;
        }
        return {run->place(0), Items::part(leaf->items(), start, run->units), run->count};
    }

    /// Calls f(place of the first, elements, number) for the runs of n elements behind a gap.
    template <class F>
    void for_runs(const gap& from, std::size_t n, F f) const {
        auto in = from.in;
        for (auto i = from.leaf; n != 0; ++i, in = {}) {
            const auto& leaf = *leaves_.all()[i];
            for (auto unit = in.unit; n != 0 && in.run < leaf.runs().size(); ++in.run, in.in = 0) {
                const auto& run = leaf.runs()[in.run];
                const auto some = (std::min)(n, std::size_t{run.count - in.in});
                if (some == 0) continue;
                const auto rest = Items::part(leaf.items(), unit, leaf.size().units - unit);
                const auto units = run.units == run.count ? some : Items::units(rest, some);
                f(run.place(in.in), Items::part(rest, 0, units), some);
                unit += units;
                n -= some;
            }
        }
    }

    /// The gap before an element or where it would be. `order` compares places.
    template <class Order>
    gap find(const sequence_place& wanted, Order order) const {
        return find([&](const sequence_place& p) { return order(p, wanted) < 0; });
    }
    /// The gap before the first element for which `before` is false.
    template <class Before>
    gap find(Before before) const {
        const auto left = leaves_.before(hint_);
        if (!left || before(left)) {
            const auto right = leaves_.after(hint_);
            if (!right || !before(right)) return hint_;
        }
        return leaves_.find(before);
    }

    /// How many of n elements of one bunch come before the next one behind a gap, where the first
    /// of them belongs.
    template <class Order>
    std::size_t fitting(const sequence_place& first, std::size_t n, const gap& at,
                        Order order) const {
        const auto next = leaves_.after(at);
        const auto before = [&](std::size_t i) {
            const sequence_place each{first.in, first.index + static_cast<std::int64_t>(i)};
            return order(each, next) < 0;
        };
        if (!next || before(n - 1)) return n;
        std::size_t low = 1;
        for (auto high = n - 1; low < high;) {
            const auto middle = low + (high - low) / 2;
            if (before(middle))
                low = middle + 1;
            else
                high = middle;
        }
        return low;
    }

private:
    /// continuation(), checked for all further dots of the block as well.
    sequence_place clear_way(const dot& d) const {
        if (hint_.in.in == 0) return {};
        const auto& leaf = *leaves_.all()[hint_.leaf];
        const auto& run = leaf.runs()[hint_.in.run];
        const sequence_place next{run.in, static_cast<std::int64_t>(d.counter)};
        if (hint_.in.in != run.count || !run.goes_on(next) || next.owner() != d.replica ||
            !leaf.has_room(sequence_block::size))
            return {};
        const auto right = leaves_.after(hint_);
        const sequence_place last{run.in, next.index | (std::int64_t{sequence_block::size} - 1)};
        const bool fits = !right || (right.in != next.in && compare_near(last, right) < 0);
        return fits ? next : sequence_place{};
    }

    /// The gap before an element that is here; at once for one next to the last change.
    gap gap_before(const sequence_place& wanted) const {
        const auto right = leaves_.after(hint_);
        if (right.in == wanted.in && right.index == wanted.index) return hint_;
        const auto& leaf = *leaves_.all()[hint_.leaf];
        const auto& run = leaf.runs()[hint_.in.run];
        if (run.in != wanted.in || wanted.index <= run.first || wanted.index > run.last() ||
            run.units != run.count)
            return find(wanted, compare_near);
        const auto in = static_cast<std::uint32_t>(wanted.index - run.first);
        return {hint_.leaf, {hint_.in.run, in, hint_.in.start, hint_.in.start + in}};
    }

    /// The path of an element's bunch as this state has it; the hint is then where the element
    /// belongs.
    bunch_path own_path(const sequence_place& first) {
        const auto* const nearer = leaves_.before(hint_).in;
        if (nearer != nullptr && equal_paths(nearer, first.in)) return bunch_path(nearer);
        const bunch_path guess = path_by_dots(first);
        hint(guess.get() == nullptr ? find(first, compare_places)
                                    : find({guess.get(), first.index}, compare_near));
        return path_at(guess.get() == nullptr ? first.in : guess.get(), hint_);
    }
    /// The same found quickly, through the element before it in its bunch or the one that the bunch
    /// hangs on; it may then be another node than that of the state. Null if neither is here.
    bunch_path path_by_dots(const sequence_place& first) const {
        const auto* const wanted = first.in;
        const auto before = dots_.find({first.owner(), first.counter() - 1});
        if (before && equal_paths(before.in, wanted)) return bunch_path(before.in);
        if (wanted->above == nullptr) return {};
        const sequence_place on{wanted->above, wanted->step.at};
        const auto there = dots_.find({on.owner(), on.counter()});
        if (!there || !equal_paths(there.in, on.in)) return {};
        // A fragment shares the nodes of its source, which then compare equal at once.
        return there.in == on.in ? bunch_path(wanted) : bunch_path(there.in, wanted->step);
    }

    /// At the hint, which is then behind them.
    void insert(const sequence_place& first, piece added, std::size_t n) {
        dots_.add(first, n);
        std::size_t done = 0;
        try {
            fill(first, added, n, done);
        } catch (...) {
            leaves_.settle();
            hint({});
            take_out(first, done);
            dots_.remove(first, n);
            throw;
        }
    }
    /// Puts the elements into the leaves, and counts them in `done`.
    void fill(const sequence_place& first, piece added, std::size_t n, std::size_t& done) {
        while (done != n) {
            const bool all = added.size() <= Items::room / 2;
            const bool is_plain = added.size() == n - done; // each element has one unit
            const auto some =
                all ? n - done : (std::min)(n - done, Items::room / (is_plain ? 2 : 8));
            const auto units = all ? added.size() : (is_plain ? some : Items::units(added, some));
            const sequence_place next{first.in, first.index + static_cast<std::int64_t>(done)};
            leaves_.insert(hint_, next, Items::part(added, 0, units),
                           static_cast<std::uint32_t>(some));
            if constexpr (has_index<Items>) index_.add({next, Items::part(added, 0, units), some});
            added = Items::part(added, units, added.size() - units);
            done += some;
        }
    }

    void take_out(sequence_place first, std::size_t n) noexcept {
        while (n != 0) {
            const auto at = gap_before(first);
            const auto& runs = *leaves_.all()[at.leaf];
            const bool here = runs.after(at.in).in != nullptr;
            const std::size_t behind =
                here ? runs.run_behind(at.in) : leaves_.all()[at.leaf + 1]->runs().front().count;
            const auto some = (std::min)(n, behind);
            erase_from_leaves(at, some);
            first.index += static_cast<std::int64_t>(some);
            n -= some;
        }
    }
    void erase_from_leaves(const gap& at, std::size_t n) noexcept {
        if constexpr (has_index<Items>)
            index_.remove([&](auto remove) { for_runs(at, n, remove); });
        hint(at);
        leaves_.erase(hint_, n);
        leaves_.settle();
    }

    static constexpr std::size_t unknown = ~std::size_t{0};

    void hint(const gap& at) {
        hint_ = at;
        next_ = {};
        hint_offset_ = unknown;
    }

    leaves leaves_;
    sequence_dots dots_;
    [[no_unique_address]] lazy_index<Items> index_;
    gap hint_; ///< of the last change
    std::size_t hint_offset_ = unknown;
    bool is_typing_ = false;
    sequence_place next_; ///< where the next keystroke goes, if that is known
};

} // namespace joinery::crdt::detail
