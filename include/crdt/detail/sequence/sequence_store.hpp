// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/dot_store.hpp"
#include "sequence_body.hpp"
#include "sequence_element.hpp"
#include "sequence_items.hpp"
#include "sequence_place.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include <boost/container/small_vector.hpp>

namespace joinery::crdt::detail {

/// Live dots with an element and its place each.
///
/// State      one run of elements within one block of dots, in the object itself; or a body.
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
    static constexpr std::size_t tables = 0;
    static constexpr std::size_t dot_memory = 512 + Items::memory;

    /// Never read: a sequence has bytes of its own, see sequence_codec.
    struct columns {
        void read(wire::reader& r, std::size_t n);
        view at(std::size_t i) const;
    };

    sequence_store() = default;
    sequence_store(const sequence_store& other)
        : lone_(other.lone_), body_(other.body_ ? std::make_unique<body>(*other.body_) : nullptr) {}
    sequence_store(sequence_store&&) noexcept = default;
    sequence_store& operator=(const sequence_store& other) {
        if (this != &other) *this = sequence_store(other);
        return *this;
    }
    sequence_store& operator=(sequence_store&& other) noexcept {
        if (this == &other) return *this;
        lone_ = std::move(other.lone_);
        body_ = std::move(other.body_);
        return *this;
    }
    ~sequence_store() = default;

    std::size_t dot_count() const { return body_ ? body_->size() : lone_.count; }
    bool holds(const dot& d) const { return static_cast<bool>(place_of(d)); }
    std::optional<view> at(const dot& d) const {
        const auto place = place_of(d);
        if (!place) return std::nullopt;
        return view{key_of(d), {{}, place, finder(*this)(place)}};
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
        grown().drop_one(place_of(d));
        if (body_->size() == 0) body_.reset();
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
        if (body_) body_->finish();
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
            for (const auto& run : leaf->runs()) {
                f(run.place(0), Items::part(leaf->items(), unit, run.units), run.count);
                unit += run.units;
            }
        }
    }

    /// Calls f(dot, view) in dot order.
    template <std::invocable<const dot&, const view&> F>
    void for_each(F f) const {
        finder value(*this);
        for_blocks([&](const dot& key, std::uint64_t alive) { visit(key, alive, value, f); });
    }
    /// The same for the dots in `seen`.
    template <class F>
    void for_each_in(const causal_context& seen, F f) const {
        finder value(*this);
        for_blocks_in(seen,
                      [&](const dot& key, std::uint64_t named) { visit(key, named, value, f); });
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
        finder value(*this);
        if (!body_) {
            if (lone_.count != 0 && *v.key == lone_.block)
                visit(lone_.block, lone_.alive(), value, f);
            return;
        }
        const auto found = body_->by_dot().all().find(*v.key);
        if (found != body_->by_dot().all().end())
            visit(found->first, found->second.alive, value, f);
    }
    /// The bytes of an element, its path apart.
    static std::size_t view_bytes(const view& v) { return Items::bytes(v.below.value); }

    /// What a join has yet to take out: live dots by blocks.
    struct received {
        bool changed = false;
        boost::container::small_vector<std::pair<dot, std::uint64_t>, 1> gone;
    };
    /// The first half of the causal join of stores whose contexts are `seen` and `their_seen`: puts
    /// what is new here. forget() is the other half, which asks for no memory.
    received receive(const sequence_store& theirs, const causal_context& seen,
                     const causal_context& their_seen, report* found) {
        received made;
        if (seen.empty() && dot_count() == 0) { // in a map, `seen` may lack the live dots
            *this = theirs;
            made.changed = dot_count() != 0;
            return made;
        }
        path_comparison paths;
        theirs.for_runs([&](const sequence_place& first, piece all, std::size_t n) {
            made.changed |= receive_run(first, all, n, seen, paths, found);
        });
        if (their_seen.size() == theirs.dot_count()) return made; // nothing but additions
        for_blocks_in(their_seen, [&](const dot& key, std::uint64_t named) {
            const auto gone = named & ~theirs.alive_in(key);
            if (gone != 0) made.gone.emplace_back(key, gone);
        });
        const bool whole = !body_ && !made.gone.empty() && made.gone[0].second == lone_.alive();
        if (!made.gone.empty() && !whole) make_room(made);
        return made;
    }
    void forget(const received& by) {
        if (by.gone.empty()) return;
        if (!body_) {
            lone_ = {};
            return;
        }
        for (const auto& [key, gone] : by.gone)
            for_stretches(key, gone, [&](const sequence_place& first, std::size_t n) {
                body_->drop(first, n);
            });
        if (body_->size() == 0) body_.reset();
    }
    /// Puts into `delta` what `known` lacks, `unknown` being the dots that only this side has seen;
    /// the dots returned are to be claimed beside those.
    causal_context lacking(const sequence_store& known, const causal_context& seen,
                           const causal_context& unknown, sequence_store& delta) const {
        const auto is_unknown = [&](const dot& d) { return unknown.contains(d); };
        if (!unknown.empty())
            walk([&](const sequence_place& at, piece rest, std::size_t n) {
                const auto some = dots_from(at, n, is_unknown);
                if (some != 0)
                    delta.put_run(at, Items::part(rest, 0, Items::units(rest, some)), some);
                return some;
            });
        causal_context cancelled;
        const auto compare = [&](const dot& d, const element_view& theirs) {
            const auto mine = this->at(d);
            if (mine && compare_views(theirs, mine->below) >= 0) return;
            cancelled.add(d);
            if (mine) delta.put(d, *mine);
        };
        if (seen.size() < known.dot_count() / 16) { // a small delta does not pay for a whole walk
            known.for_each_in(seen, [&](const dot& d, const view& v) { compare(d, v.below); });
            return cancelled;
        }
        path_comparison paths;
        known.walk([&](const sequence_place& at, piece rest, std::size_t n) {
            const dot d{at.owner(), at.counter()};
            if (!seen.contains(d)) return std::size_t{0};
            if (const auto same = as_here(at, rest, n, paths); same != 0) return same;
            compare(d, {{}, at, Items::first(rest)});
            return std::size_t{0};
        });
        return cancelled;
    }

    /// How much there is of everything.
    sequence_size measure() const {
        if (body_) return body_->in_order().size();
        const auto all = Items::view(lone_.items);
        return {lone_.count, Items::wide(all), all.size()};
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
        if (body_) return with(std::as_const(*body_));
        body made;
        if (lone_.count != 0) made.put(lone_.first(), Items::view(lone_.items), lone_.count);
        return with(std::as_const(made));
    }
    /// The same to be changed; shrink() must follow what takes out.
    body& grown() {
        if (!body_) {
            auto made = std::make_unique<body>();
            if (lone_.count != 0) made->put(lone_.first(), Items::view(lone_.items), lone_.count);
            body_ = std::move(made);
            lone_ = {};
        }
        return *body_;
    }
    void shrink() noexcept {
        if (body_ && body_->size() == 0) body_.reset();
    }

    friend bool operator==(const sequence_store& a, const sequence_store& b) {
        return a.dot_count() == b.dot_count() && same_elements<Items>(a, b);
    }

private:
    using lone = lone_run<Items>;

    /// Finds the elements at places that mostly follow each other.
    class finder;

    const dot* key_of(const dot& d) const {
        return body_ ? &body_->by_dot().all().find(sequence_dots::block_of(d))->first
                     : &lone_.block;
    }
    std::uint64_t alive_in(const dot& key) const {
        if (!body_) return key == lone_.block ? lone_.alive() : 0;
        const auto found = body_->by_dot().all().find(key);
        return found == body_->by_dot().all().end() ? 0 : found->second.alive;
    }
    sequence_place place_of(const dot& d) const {
        if (body_) return body_->by_dot().find(d);
        if ((alive_in(sequence_dots::block_of(d)) >> sequence_dots::offset_of(d) & 1U) == 0)
            return {};
        const auto counter = static_cast<std::int64_t>(d.counter);
        return {lone_.path.get(), lone_.index < 0 ? -counter : counter};
    }

    /// Calls f(name, live dots) for each block, in order.
    template <class F>
    void for_blocks(F f) const {
        if (body_)
            for (const auto& [key, block] : body_->by_dot().all()) f(key, block.alive);
        else if (lone_.count != 0)
            f(lone_.block, lone_.alive());
    }
    /// The same for those of them that are in `seen`, perhaps in several parts.
    template <class F>
    void for_blocks_in(const causal_context& seen, F f) const;
    /// Calls f(place of the first, number) for stretches of some live dots of a block. f may take
    /// them out.
    template <class F>
    void for_stretches(const dot& key, std::uint64_t some, F f) const {
        while (some != 0) {
            const auto offset = static_cast<unsigned>(std::countr_zero(some));
            const auto& entry = body_->by_dot().block(key);
            const auto n = entry.second.length(offset, some);
            auto first = sequence_dots::place_in(entry, offset);
            if (first.index < 0) first.index -= n - 1;
            some &= ~sequence_block::mask(offset, offset + n - 1);
            f(first, n);
        }
    }
    template <class F>
    void visit(const dot& key, std::uint64_t some, finder& value, F& f) const {
        for (; some != 0; some &= some - 1) {
            const dot d{key.replica, key.counter * sequence_block::size +
                                         static_cast<unsigned>(std::countr_zero(some))};
            const auto place = place_of(d);
            f(d, view{&key, {{}, place, value(place)}});
        }
    }

    template <class F>
    void walk(F f) const {
        for_runs([&](const sequence_place& first, piece all, std::size_t n) {
            walk_run<Items>(first, all, n, f);
        });
    }
    std::size_t as_here(const sequence_place& at, piece rest, std::size_t n,
                        path_comparison& paths) const;
    bool receive_run(const sequence_place& first, piece all, std::size_t n,
                     const causal_context& seen, path_comparison& paths, report* found);
    bool reconcile(const dot& d, const element_view& theirs, report* found);
    void make_room(const received& made) {
        auto& here = grown();
        for (const auto& [key, gone] : made.gone)
            for_stretches(key, gone, [&](const sequence_place& first, std::size_t n) {
                here.make_room(first, n);
            });
    }

    lone lone_;
    std::unique_ptr<body> body_;
};

template <class Items>
class sequence_store<Items>::finder {
public:
    explicit finder(const sequence_store& in) : in_(in) {}

    typename Items::payload operator()(const sequence_place& wanted) {
        if (run_.in != wanted.in || wanted.index < run_.first || wanted.index > run_.last())
            enter(wanted);
        else
            step_to(wanted.index);
        index_ = wanted.index;
        return Items::first(Items::part(items_, unit_, items_.size() - unit_));
    }

private:
    void enter(const sequence_place& wanted) {
        if (!in_.body_) {
            const auto& only = in_.lone_;
            items_ = Items::view(only.items);
            run_ = {only.path.get(), only.index, only.count,
                    static_cast<std::uint32_t>(items_.size())};
        } else {
            const auto gap = in_.body_->find(wanted, compare_near);
            const auto& all = in_.body_->in_order().all();
            const bool behind = !all[gap.leaf]->after(gap.in);
            const auto& leaf = *all[gap.leaf + (behind ? 1 : 0)];
            std::size_t run = behind ? 0 : gap.in.run, start = behind ? 0 : gap.in.start;
            if (!behind && gap.in.in == leaf.runs()[run].count) start += leaf.runs()[run++].units;
            run_ = leaf.runs()[run];
            items_ = Items::part(leaf.items(), start, run_.units);
        }
        unit_ = Items::units(items_, static_cast<std::size_t>(wanted.index - run_.first));
    }
    void step_to(std::int64_t index) {
        if (run_.units == run_.count)
            unit_ = static_cast<std::size_t>(index - run_.first);
        else if (index == index_ + 1)
            unit_ += Items::units(Items::part(items_, unit_, items_.size() - unit_), 1);
        else if (index == index_ - 1)
            unit_ -= Items::last_units(Items::part(items_, 0, unit_));
        else
            unit_ = Items::units(items_, static_cast<std::size_t>(index - run_.first));
    }

    const sequence_store& in_;
    sequence_run run_;
    piece items_; ///< of the run
    std::int64_t index_ = 0;
    std::size_t unit_ = 0;
};

template <class Items>
template <class F>
void sequence_store<Items>::for_blocks_in(const causal_context& seen, F f) const {
    constexpr auto size = sequence_block::size;
    const auto within = [&](const dot& key, std::uint64_t alive,
                            const causal_context::interval& i) {
        const auto start = key.counter * size;
        const auto from = i.first > start ? i.first - start : 0;
        const auto last = (std::min)(i.last - start, size - 1);
        const auto named =
            alive & sequence_block::mask(static_cast<unsigned>(from), static_cast<unsigned>(last));
        if (named != 0) f(key, named);
    };
    for (const auto& i : seen.intervals()) {
        if (!body_) {
            if (lone_.count != 0 && i.replica == lone_.block.replica &&
                i.first / size <= lone_.block.counter && lone_.block.counter <= i.last / size)
                within(lone_.block, lone_.alive(), i);
            continue;
        }
        const auto& all = body_->by_dot().all();
        for (auto at = all.lower_bound({i.replica, i.first / size});
             at != all.end() && at->first.replica == i.replica &&
             at->first.counter <= i.last / size;
             ++at)
            within(at->first, at->second.alive, i);
    }
}

/// Puts what is new of a run, and compares what is here already.
template <class Items>
bool sequence_store<Items>::receive_run(const sequence_place& first, piece all, std::size_t n,
                                        const causal_context& seen, path_comparison& paths,
                                        report* found) {
    if (seen.last(first.owner()) < sequence_dots::counters(first, n).first) {
        put_run(first, all, n);
        return true;
    }
    bool changed = false;
    walk_run<Items>(first, all, n, [&](const sequence_place& at, piece rest, std::size_t left) {
        const auto fresh = dots_from(at, left, [&](const dot& d) { return !seen.contains(d); });
        if (fresh != 0) {
            put_run(at, Items::part(rest, 0, Items::units(rest, fresh)), fresh);
            changed = true;
            return fresh;
        }
        if (const auto same = as_here(at, rest, left, paths); same != 0) return same;
        const dot d{at.owner(), at.counter()};
        if (holds(d) && reconcile(d, {{}, at, Items::first(rest)}, found)) {
            changed = true;
            paths = {}; // a bunch may be gone
        }
        return std::size_t{0};
    });
    return changed;
}

/// How many elements of a run are here with the same places, side by side, and are equal.
template <class Items>
std::size_t sequence_store<Items>::as_here(const sequence_place& at, piece rest, std::size_t n,
                                           path_comparison& paths) const {
    const auto mine = place_of({at.owner(), at.counter()});
    if (!mine || mine.index != at.index || !paths.equal(mine.in, at.in)) return 0;
    piece here = Items::view(lone_.items);
    std::size_t some = lone_.count;
    if (body_) {
        const auto gap = body_->find(mine, compare_near);
        std::tie(here, some) = body_->run_behind(gap);
    } else {
        const auto skipped = static_cast<std::size_t>(mine.index - lone_.index);
        const auto units = Items::units(here, skipped);
        here = Items::part(here, units, here.size() - units);
        some -= skipped;
    }
    some = (std::min)(some, n);
    const auto units = Items::units(here, some);
    return units <= rest.size() &&
                   Items::equal(Items::part(here, 0, units), Items::part(rest, 0, units))
               ? some
               : 0;
}

/// Of two contents of one dot the greater stays.
template <class Items>
bool sequence_store<Items>::reconcile(const dot& d, const element_view& theirs, report* found) {
    const auto mine = at(d);
    const auto order = compare_views(mine->below, theirs);
    if (order != 0 && found != nullptr) found->double_spent.push_back(d);
    if (order >= 0) return false;
    replace(d, {nullptr, theirs});
    return true;
}

} // namespace joinery::crdt::detail
