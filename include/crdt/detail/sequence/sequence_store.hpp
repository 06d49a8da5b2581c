// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/copy_on_write.hpp"
#include "../causal/dot_store.hpp"
#include "../container/small_column.hpp"
#include "dot_blocks.hpp"
#include "sequence_body.hpp"
#include "sequence_element.hpp"
#include "sequence_items.hpp"
#include "sequence_place.hpp"
#include "sequence_views.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::crdt::detail {

/// Live dots with an element and its place each.
///
/// State      one run of elements within one block of dots, in the object itself; or a body,
///            which copies share until one of them changes.
/// Value      an entry is a block: the live dots of 64 counters of a replica.
/// Cost       O(log n) for neighbours; a join the same for each run of the smaller side.
template <class Items>
class sequence_store {
public:
    using items = Items;
    using piece = typename Items::piece;
    using body = sequence_body<Items>;
    using element_view = sequence_element<Items>;
    using view = keyed_view<dot, element_view>;
    using columns = no_columns<view>;
    using run = element_run<Items>;
    using runs = small_column<run, 2>;

    std::size_t dot_count() const { return body_ ? body_->size() : lone_.count; }
    bool holds(const dot& d) const { return static_cast<bool>(place_of(d)); }
    std::optional<view> at(const dot& d) const {
        std::optional<view> found;
        const auto note = [&](const dot&, const view& v) { found = v; };
        const auto [name, bit] = dot_block::of(d);
        if ((alive_in(name) & bit) != 0) dot_visitor(*this, note)(name, bit);
        return found;
    }
    /// Precondition: d is not held.
    void put(const dot&, const view& v) {
        const auto made = Items::column_of(v.below.value);
        put_run(v.below.place, Items::view(made), 1);
    }
    /// Precondition: d is held.
    void replace(const dot& d, const view& v) {
        const auto made = Items::column_of(v.below.value);
        drop(d);
        put_run(v.below.place, Items::view(made), 1);
    }
    /// Precondition: d is held. If memory runs out for splitting a run, nothing has changed.
    void drop(const dot& d) {
        if (!body_ && lone_.drop_end(place_of(d).index)) return;
        body& here = grown();
        here.drop_one(place_of(d));
        shrink();
    }

    /// Puts elements of one run, whose dots are not here.
    void put_run(const sequence_place& first, piece added, std::size_t n) {
        if (body_ || lone_.count != 0 || !lone::can_hold(first, n))
            return grown().put(first, added, n);
        lone_.assign(first, added, static_cast<std::uint32_t>(n));
    }

    /// The same for the only run, or behind all that was appended so far, with a bunch that no
    /// other equals and dots that the body has noted; finish() must follow.
    void append(const sequence_place& first, piece added, std::size_t n, bool only) {
        if (only) return put_run(first, added, n);
        grown().append(first, added, n);
    }
    /// False if a dot was appended twice; all is then to be thrown away.
    bool finish() noexcept {
        if (body_) body_.to_change().finish();
        return !body_ || body_->by_dot().each_once();
    }

    /// Calls f(place of the first, elements, number) for runs, in the order of the sequence.
    template <class F>
    void for_runs(F f) const {
        if (!body_) {
            if (lone_.count != 0) f(lone_.first(), Items::view(lone_.items), lone_.count);
            return;
        }
        for (const auto& leaf : body_->in_order().all()) {
            std::size_t unit = 0;
            for (const auto& each : leaf->runs()) {
                f(each.place(0), Items::part(leaf->items(), unit, each.units), each.count);
                unit += each.units;
            }
        }
    }

    /// Calls f(dot, view) in dot order.
    template <std::invocable<const dot&, const view&> F>
    void for_each(F f) const {
        for_blocks(dot_visitor(*this, f));
    }
    /// The same for the dots in `seen`.
    template <class F>
    void for_each_in(const causal_context& seen, F f) const {
        for_blocks_in(seen, dot_visitor(*this, f));
    }
    /// Calls f(view) once a block.
    template <class F>
    void for_each_leaf(F f) const {
        for_blocks([&](const dot& key, std::uint64_t) { f(view{&key, {}}); });
    }
    bool has_leaf(const view& v) const { return alive_in(*v.key) != 0; }
    /// Calls f(dot, view) for the dots of the block that `v` names, in dot order.
    template <class F>
    void for_leaf(const view& v, F f) const {
        if (const auto dots = alive_in(*v.key); dots != 0) dot_visitor(*this, f)(*v.key, dots);
    }
    /// The bytes of an element, its path apart.
    static std::size_t view_bytes(const view& v) { return Items::bytes(v.below.value); }

    /// The live dots of a block.
    std::uint64_t alive_in(const dot& name) const {
        if (!body_) return name == lone_.block ? lone_.alive() : 0;
        const auto* const found = body_->by_dot().block(name);
        return found == nullptr ? 0 : found->second.alive;
    }
    /// The same for the block that a view names.
    dot_block block_of(const view& leaf) const { return {*leaf.key, alive_in(*leaf.key)}; }
    /// Calls f(name, live dots) for each block, upwards.
    template <class F>
    void for_blocks(F f) const {
        if (body_)
            for (const auto& [name, block] : body_->by_dot().all()) f(name, block.alive);
        else if (lone_.count != 0)
            f(lone_.block, lone_.alive());
    }
    /// The same for the dots in `seen`; a block may come in several parts.
    template <class F>
    void for_blocks_in(const causal_context& seen, F f) const {
        const auto give = [&](const dot& name, std::uint64_t dots) {
            if (dots != 0) f(name, dots);
        };
        if (body_)
            for_entries_in(body_->by_dot().all(), seen, [&](const auto& entry, std::uint64_t dots) {
                give(entry.first, dots & entry.second.alive);
            });
        else if (lone_.count != 0)
            give(lone_.block, lone_.alive() & dots_in(seen, lone_.block));
    }
    /// The greatest number of steps in a path.
    std::uint32_t deepest_place() const {
        std::uint32_t deepest = 0;
        for_runs([&](const sequence_place& first, piece, std::size_t) {
            deepest = (std::max)(deepest, first.in->depth);
        });
        return deepest;
    }

    // The dots that the following members take must be live in the store that they are read from.

    /// Calls f(view that names the block, run) for the elements of some dots, in dot order.
    template <class F>
    void for_runs_in(const dot_block& some, F f) const {
        const auto* const block = body_ ? body_->by_dot().block(some.name) : nullptr;
        const view leaf{body_ ? &block->first : &lone_.block, {}};
        const auto run_at = [&](const dot& d) {
            if (!body_) return lone_.run();
            return body_->run_with(sequence_dots::place_in(*block, sequence_dots::offset_of(d)));
        };
        some.for_each_interval([&](const causal_context::interval& range) {
            for_runs_between(range, run_at, [&](const run& each) { f(leaf, each); });
        });
    }
    /// The elements of some dots, in the order of the sequence.
    runs runs_of(const dot_blocks& dots) const;

    /// Calls f(dots, order of this store's content to the other's) for the dots whose places or
    /// elements differ in two stores.
    template <class F>
    void for_each_conflict(const sequence_store& other, const dot_blocks& dots, F& f) const {
        if (has_same(other, dots)) return;
        for (const dot_block& block : dots)
            block.for_each_dot([&](const dot& d) {
                const auto order = compare_views(at(d)->below, other.at(d)->below);
                if (order != 0) f(dot_block::of(d), order);
            });
    }

    /// Puts elements of another store, whose dots are not here. If memory runs out, some are here.
    void add(const sequence_store& from, const dot_blocks& dots) {
        if (dots.count() != from.dot_count())
            for (const run& each : from.runs_of(dots)) put_run(each.first, each.items, each.count);
        else if (dot_count() == 0)
            *this = from;
        else
            from.for_runs([this](const sequence_place& first, piece all, std::size_t n) {
                put_run(first, all, n);
            });
    }

    /// The two halves of taking dots out. Only the first allocates, and it changes nothing. The
    /// store must not be changed or copied between them.
    using removal = dot_blocks;
    removal prepare_removal(dot_blocks dots) {
        if (dots.count() == dot_count()) return dots;
        body& here = grown();
        for_stretches(
            dots, [&](const sequence_place& first, std::size_t n) { here.make_room(first, n); });
        return dots;
    }
    void remove(const removal& dots) noexcept {
        if (dots.count() == dot_count()) return void(*this = {});
        body& here = body_.to_change();
        for_stretches(dots,
                      [&](const sequence_place& first, std::size_t n) { here.drop(first, n); });
    }
    /// Undoes insertions after a failure: of each block it keeps the dots in stays(name).
    template <class Stays>
    void keep(const Stays& stays) noexcept;

    /// How much there is of everything.
    typename Items::size_type measure() const {
        if (body_) return body_->in_order().size();
        return Items::measure(Items::view(lone_.items), lone_.count);
    }
    /// The elements in order as pieces, the i-th; behind the last one nothing.
    piece piece_at(std::size_t i) const {
        if (!body_) return i == 0 ? Items::view(lone_.items) : piece{};
        const auto& all = body_->in_order().all();
        return i < all.size() ? all[i]->items() : piece{};
    }
    /// Precondition: i < dot_count().
    typename Items::payload element_at(std::size_t i) const {
        if (!body_) return Items::first(Items::view(lone_.items).subspan(i));
        const auto gap = body_->in_order().gap_behind(i + 1);
        return Items::first(body_->in_order().all()[gap.leaf]->items().subspan(gap.in.unit - 1));
    }

    /// The elements in order and by dot; of a small sequence a copy, which `with` is given.
    template <class F>
    decltype(auto) with_body(F with) const {
        if (body_) return with(*body_);
        body made;
        if (lone_.count != 0) made.put(lone_.first(), Items::view(lone_.items), lone_.count);
        return with(std::as_const(made));
    }
    /// The same to be changed until the store is next copied; shrink() must follow what takes out.
    body& grown() {
        if (!body_ && lone_.count != 0) {
            containers::copy_on_write<body> larger;
            larger.to_change().put(lone_.first(), Items::view(lone_.items), lone_.count);
            body_ = std::move(larger);
            lone_ = {};
        }
        return body_.to_change();
    }
    void shrink() noexcept {
        if (body_ && body_->size() == 0) body_.reset();
    }

    friend bool operator==(const sequence_store& a, const sequence_store& b) {
        if (a.dot_count() != b.dot_count()) return false;
        if (a.body_ && a.body_.shares_with(b.body_)) return true;
        runs mine = a.all_runs(), theirs = b.all_runs();
        return same_elements(mine, theirs);
    }

private:
    using lone = lone_run<Items>;

    sequence_place place_of(const dot& d) const {
        if (body_) return body_->by_dot().find(d);
        if ((alive_in(sequence_dots::block_of(d)) >> sequence_dots::offset_of(d) & 1U) == 0)
            return {};
        const auto counter = static_cast<std::int64_t>(d.counter);
        return {lone_.path.get(), lone_.index < 0 ? -counter : counter};
    }

    /// Calls f(run) for the elements of an interval of live dots, in dot order. run_at(dot) gives
    /// the whole run that has a dot.
    template <class RunAt, class F>
    static void for_runs_between(const causal_context::interval& range, const RunAt& run_at, F f) {
        for (dot next{range.replica, range.first}; next.counter <= range.last;) {
            const run some = run_at(next).within(next.counter, range.last);
            next.counter += some.count;
            f(some);
        }
    }
    runs all_runs() const {
        runs all;
        for_runs([&](const sequence_place& first, piece elements, std::size_t n) {
            all.push_back({first, elements, n});
        });
        return all;
    }
    bool has_same(const sequence_store& other, const dot_blocks& dots) const {
        if (body_ && body_.shares_with(other.body_)) return true;
        runs mine = runs_of(dots), theirs = other.runs_of(dots);
        return same_elements(mine, theirs);
    }

    /// Calls f(place of the first, number) for stretches of some live dots. f may take them out.
    template <class F>
    void for_stretches(const dot_blocks& dots, F f) const {
        for (auto [name, left] : dots)
            while (left != 0) {
                const auto offset = static_cast<unsigned>(std::countr_zero(left));
                const auto& entry = *body_->by_dot().block(name);
                const auto n = entry.second.length(offset, left);
                auto first = sequence_dots::place_in(entry, offset);
                if (first.index < 0) first.index -= n - 1;
                left &= ~sequence_block::mask(offset, offset + n - 1);
                f(first, n);
            }
    }

    lone lone_;
    containers::copy_on_write<body> body_;
};

template <class Items>
auto sequence_store<Items>::runs_of(const dot_blocks& dots) const -> runs {
    if (dots.count() == dot_count()) return all_runs();
    runs found;
    if (dots.empty()) return found;
    const causal_context wanted = dots.context();
    if (body_ && dots.count() < dot_count() / 4) { // a small part does not pay for a whole walk
        const auto run_at = [&](const dot& d) { return body_->run_with(place_of(d)); };
        for (const auto& range : wanted.intervals())
            for_runs_between(range, run_at, [&](const run& each) { found.push_back(each); });
        if (found.size() > 1)
            std::sort(found.begin(), found.end(), [](const run& a, const run& b) {
                return compare_near(a.first, b.first) < 0;
            });
        return found;
    }
    for_runs([&](const sequence_place& first, piece elements, std::size_t n) {
        const run whole{first, elements, n};
        const auto before = static_cast<std::ptrdiff_t>(found.size());
        const auto [low, high] = whole.counters();
        wanted.for_each_in(first.owner(), low, high, [&](const causal_context::interval& range) {
            found.push_back(whole.within(range.first, range.last));
        });
        if (first.index < 0) std::reverse(found.begin() + before, found.end());
    });
    return found;
}

template <class Items>
template <class Stays>
void sequence_store<Items>::keep(const Stays& stays) noexcept {
    std::size_t kept = 0;
    for_blocks(
        [&](const dot& name, std::uint64_t dots) { kept += dot_block::count(dots & stays(name)); });
    // A body that came as a whole is still shared, so taking it apart would allocate.
    if (kept == 0) return void(*this = {});
    for (dot name; dot_count() != kept; ++name.counter) {
        name = body_ ? body_->by_dot().all().lower_bound(name)->first : lone_.block;
        dot_block{name, alive_in(name) & ~stays(name)}.for_each_dot(
            [this](const dot& d) { drop(d); });
    }
}

} // namespace joinery::crdt::detail
