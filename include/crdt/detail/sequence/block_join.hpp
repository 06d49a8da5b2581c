// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../lattice.hpp"
#include "dot_blocks.hpp"

#include <compare>
#include <cstdint>
#include <utility>

// The causal join of sequences, and of maps of sequences. It handles blocks of dots and runs of
// elements, and single elements only where a dot was used twice.
namespace joinery::crdt::detail {

/// The dots under which two stores have different keys, places or elements.
struct conflicts {
    conflicts() = default;
    /// Precondition: both stores hold all of `shared`.
    template <class Store>
    conflicts(const Store& mine, const Store& theirs, const dot_blocks& shared) {
        containers::column<dot_block> less, greater;
        const auto note = [&](const dot_block& some, std::strong_ordering order) {
            (order < 0 ? less : greater).push_back(some);
        };
        mine.for_each_conflict(theirs, shared, note);
        if (!less.empty()) theirs_win = dot_blocks::of_unsorted(less);
        if (!greater.empty()) mine_win = dot_blocks::of_unsorted(greater);
    }

    dot_blocks all() const {
        dot_blocks both = mine_win;
        both.merge(theirs_win);
        return both;
    }

    dot_blocks mine_win;
    dot_blocks theirs_win;
};

/// What merging one causal value into another does to the live dots of that one.
struct join_plan {
    template <class Store>
    join_plan(const Store& mine, const causal_context& seen, const Store& theirs,
              const causal_context& their_seen) {
        dot_blocks shared;
        theirs.for_blocks([&](const dot& name, std::uint64_t dots) {
            // Inside a map's update, `seen` may lack the live dots.
            const std::uint64_t held = dots & mine.alive_in(name);
            shared.add(name, held);
            if (held != dots) added.add(name, dots & ~held & ~dots_in(seen, name));
        });
        if (!shared.empty()) used_twice = conflicts(mine, theirs, shared);
        if (their_seen.size() == theirs.dot_count()) return; // they have removed nothing
        mine.for_blocks_in(their_seen, [&](const dot& name, std::uint64_t dots) {
            removed.add(name, dots & ~theirs.alive_in(name));
        });
    }

    const dot_blocks& replaced() const { return used_twice.theirs_win; }
    /// The dots whose elements come, or go. A replaced dot is in both.
    dot_blocks arriving() const { return with_replaced(added); }
    dot_blocks leaving() const { return with_replaced(removed); }

    dot_blocks added;
    dot_blocks removed;
    conflicts used_twice;

private:
    dot_blocks with_replaced(dot_blocks dots) const {
        dots.merge(replaced());
        return dots;
    }
};

/// A sequence, or a map of sequences, with what the causal core leaves to such a store.
template <class Store>
class joined_by_blocks : public Store {
public:
    joined_by_blocks() = default;
    joined_by_blocks(Store store) noexcept : Store(std::move(store)) {}

    /// The causal join; true if the value grew. Whatever allocates comes before the context is
    /// merged, so that there is either nothing to undo or nothing left to fail.
    bool join(causal_context& seen, const Store& theirs, const causal_context& their_seen,
              report* found) {
        Store& mine = *this;
        join_plan plan(mine, seen, theirs, their_seen);
        const bool has_removals = !plan.removed.empty();
        bool grew = has_removals || !plan.added.empty() || !plan.replaced().empty();
        try {
            if (!plan.added.empty()) mine.add(theirs, plan.added);
            if (!plan.replaced().empty() || !plan.used_twice.mine_win.empty()) [[unlikely]]
                resolve(plan.used_twice, theirs, found);
            if (!has_removals) return seen.merge(their_seen) || grew;
            const auto removal = mine.prepare_removal(std::move(plan.removed));
            grew |= seen.merge(their_seen);
            mine.remove(removal);
            return grew;
        } catch (...) {
            mine.keep([&](const dot& name) { return ~plan.added.in(name); });
            throw;
        }
    }

    /// The live dots, or those of them in a context.
    causal_context live_dots() const {
        return context_of_blocks([this](const auto& f) { this->for_blocks(f); });
    }
    causal_context live_dots(const causal_context& among) const {
        return context_of_blocks([&](const auto& f) { this->for_blocks_in(among, f); });
    }
    /// Puts the elements of another store whose dots are in a context, unless it holds their dots.
    void copy_from(const Store& from, const causal_context& among) {
        dot_blocks absent;
        from.for_blocks_in(among, [&](const dot& name, std::uint64_t dots) {
            absent.add(name, dots & ~this->alive_in(name));
        });
        if (!absent.empty()) this->add(from, absent);
    }

    /// Claims the dots of the entries for which for_leaves(f) calls f(view), and copies their
    /// elements unless `into` is null.
    template <class ForLeaves>
    void cut(ForLeaves for_leaves, causal_context& claims, Store* into) const {
        containers::column<dot_block> blocks;
        for_leaves([&](const auto& leaf) { blocks.push_back(this->block_of(leaf)); });
        const dot_blocks dots = dot_blocks::of_unsorted(blocks);
        claims = dots.context();
        if (into != nullptr && !dots.empty()) into->add(*this, dots);
    }

private:
    /// Of two contents of one dot the greater stays.
    [[gnu::noinline]] void resolve(const conflicts& used_twice, const Store& theirs,
                                   report* found) {
        if (found != nullptr)
            for (const dot_block& each : used_twice.all())
                each.for_each_dot([&](const dot& d) { found->double_spent.push_back(d); });
        for (const dot_block& each : used_twice.theirs_win)
            each.for_each_dot([&](const dot& d) { this->replace(d, *theirs.at(d)); });
    }
};

} // namespace joinery::crdt::detail
