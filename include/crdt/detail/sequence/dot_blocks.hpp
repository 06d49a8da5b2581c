// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../causal_context.hpp"
#include "../container/small_column.hpp"
#include "sequence_dots.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

// Sequences handle their dots in blocks of 64 counters, each as a word with a bit for each dot. The
// name of a block is a dot whose counter is the block's number.
namespace joinery::crdt::detail {

struct dot_block {
    dot name;
    std::uint64_t dots = 0;

    static dot_block of(const dot& d) {
        return {sequence_dots::block_of(d), std::uint64_t{1} << sequence_dots::offset_of(d)};
    }
    static std::size_t count(std::uint64_t dots) {
        return (dots & (dots - 1)) == 0 ? std::size_t{dots != 0}
                                        : static_cast<std::size_t>(std::popcount(dots));
    }
    /// Calls f(interval) for the maximal intervals of the dots, upwards.
    template <class F>
    void for_each_interval(F f) const {
        const std::uint64_t start = name.counter * sequence_block::size;
        for (std::uint64_t left = dots; left != 0;) {
            const auto from = static_cast<unsigned>(std::countr_zero(left));
            const auto last = from + static_cast<unsigned>(std::countr_one(left >> from)) - 1;
            left &= ~sequence_block::mask(from, last);
            f(causal_context::interval{name.replica, start + from, start + last});
        }
    }
    template <class F>
    void for_each_dot(F f) const {
        for (std::uint64_t left = dots; left != 0; left &= left - 1)
            f(dot{name.replica, name.counter * sequence_block::size +
                                    static_cast<unsigned>(std::countr_zero(left))});
    }
};

/// The bits below the lowest one that is set; all if none is.
inline std::uint64_t bits_below(std::uint64_t dots) { return (dots & (~dots + 1)) - 1; }

/// The dots of an interval that lie in a block. Precondition: there are some.
inline std::uint64_t dots_in(const causal_context::interval& range, const dot& name) {
    const std::uint64_t start = name.counter * sequence_block::size;
    const auto from = range.first > start ? range.first - start : 0;
    const auto last = (std::min)(range.last - start, sequence_block::size - 1);
    return sequence_block::mask(static_cast<unsigned>(from), static_cast<unsigned>(last));
}
/// The dots of a context that lie in a block.
inline std::uint64_t dots_in(const causal_context& seen, const dot& name) {
    const std::uint64_t start = name.counter * sequence_block::size;
    std::uint64_t dots = 0;
    seen.for_each_in(name.replica, start, start + (sequence_block::size - 1),
                     [&](const causal_context::interval& range) { dots |= dots_in(range, name); });
    return dots;
}

/// Calls f(entry, dots of the context) for the entries of a map from the names of blocks, upwards.
/// An entry may come several times in a row, each time with other dots.
template <class Blocks, class F>
void for_entries_in(const Blocks& all, const causal_context& seen, F f) {
    if (seen.interval_count() > all.size()) {
        for (const auto& entry : all) f(entry, dots_in(seen, entry.first));
        return;
    }
    for (const auto& range : seen.intervals()) {
        const dot last = sequence_dots::block_of({range.replica, range.last});
        for (auto at = all.lower_bound(sequence_dots::block_of({range.replica, range.first}));
             at != all.end() && at->first <= last; ++at)
            f(*at, dots_in(range, at->first));
    }
}

/// The context of the dots for which for_blocks(f) calls f(name, dots), upwards.
template <class ForBlocks>
causal_context context_of_blocks(ForBlocks for_blocks) {
    causal_context all;
    causal_context::interval open{{}, 1, 0}; // still empty
    const auto close = [&] {
        if (open.last != 0) all.add(open);
    };
    for_blocks([&](const dot& name, std::uint64_t dots) {
        dot_block{name, dots}.for_each_interval([&](const causal_context::interval& next) {
            if (next.replica == open.replica && next.first == open.last + 1) {
                open.last = next.last;
            } else {
                close();
                open = next;
            }
        });
    });
    close();
    return all;
}

/// A set of dots, as a list of blocks.
///
/// Invariant  the names ascend, and no block is empty.
class dot_blocks {
public:
    dot_blocks() = default;
    /// The blocks may overlap, and are sorted in place.
    static dot_blocks of_unsorted(std::span<dot_block> blocks) {
        std::sort(blocks.begin(), blocks.end(),
                  [](const dot_block& a, const dot_block& b) { return a.name < b.name; });
        dot_blocks all;
        for (const dot_block& each : blocks) all.add(each.name, each.dots);
        return all;
    }
    /// The live dots of a sequence, or of a map of sequences.
    template <class Store>
    static dot_blocks live_in(const Store& store) {
        dot_blocks all;
        store.for_blocks([&](const dot& name, std::uint64_t dots) { all.add(name, dots); });
        return all;
    }
    /// Those of them that are in a context.
    template <class Store>
    static dot_blocks live_in(const Store& store, const causal_context& seen) {
        dot_blocks all;
        store.for_blocks_in(seen,
                            [&](const dot& name, std::uint64_t dots) { all.add(name, dots); });
        return all;
    }

    bool empty() const { return all_.empty(); }
    /// The number of dots.
    std::size_t count() const { return count_; }
    const dot_block* begin() const { return all_.begin(); }
    const dot_block* end() const { return all_.end(); }
    /// The dots in one block.
    std::uint64_t in(const dot& name) const {
        const auto is_before = [&](const dot_block& each) { return each.name < name; };
        const dot_block* const found = std::partition_point(begin(), end(), is_before);
        return found != end() && found->name == name ? found->dots : 0;
    }
    causal_context context() const {
        return context_of_blocks([this](const auto& f) {
            for (const dot_block& each : all_) f(each.name, each.dots);
        });
    }

    /// Precondition: no block here has a greater name.
    void add(const dot& name, std::uint64_t dots) {
        if (dots == 0) return;
        if (all_.empty() || all_.back().name != name) all_.push_back({name, 0});
        std::uint64_t& held = all_[all_.size() - 1].dots;
        count_ += dot_block::count(dots & ~held);
        held |= dots;
    }
    void merge(const dot_blocks& other) {
        if (other.empty()) return;
        dot_blocks both;
        for_union(*this, other, [&](const dot& name, std::uint64_t mine, std::uint64_t theirs) {
            both.add(name, mine | theirs);
        });
        *this = std::move(both);
    }

    /// Calls f(name, dots of `a`, dots of `b`) for each block of either, upwards.
    template <class F>
    static void for_union(const dot_blocks& a, const dot_blocks& b, F f) {
        for (const dot_block *i = a.begin(), *j = b.begin(); i != a.end() || j != b.end();) {
            const bool is_in_a = j == b.end() || (i != a.end() && i->name <= j->name);
            const bool is_in_b = i == a.end() || (j != b.end() && j->name <= i->name);
            f(is_in_a ? i->name : j->name, is_in_a ? i->dots : 0, is_in_b ? j->dots : 0);
            if (is_in_a) ++i;
            if (is_in_b) ++j;
        }
    }

private:
    small_column<dot_block, 2> all_;
    std::size_t count_ = 0;
};

} // namespace joinery::crdt::detail
