// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../causal_context.hpp"
#include "../container/ordered_chunks.hpp"
#include "../container/small_column.hpp"
#include "sequence_path.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace joinery::crdt::detail {

/// Of 64 counters of a replica, which are alive in a sequence, and in which bunches.
struct sequence_block {
    static constexpr std::uint64_t size = 64;

    /// From a counter on, until the next stretch begins.
    struct stretch {
        const bunch_node* in = nullptr;
        std::uint8_t from = 0;
        bool left = false; ///< its elements have negative indexes

        bool goes_on(const stretch& next) const { return in == next.in && left == next.left; }
    };

    std::uint64_t alive = 0;
    small_column<stretch, 1> stretches;

    /// The bits from one offset to another.
    static std::uint64_t mask(unsigned from, unsigned last) {
        return (~std::uint64_t{0} >> (size - 1 - last)) & (~std::uint64_t{0} << from);
    }
    const stretch& covering(unsigned offset) const {
        std::size_t i = stretches.size() - 1;
        while (stretches[i].from > offset) --i;
        return stretches[i];
    }
    /// How many counters from one on are alive and in one stretch. Precondition: the first is.
    unsigned length(unsigned offset, std::uint64_t of) const {
        const auto run = static_cast<unsigned>(std::countr_one(of >> offset));
        for (const auto& each : stretches)
            if (each.from > offset) return (std::min)(run, each.from - offset);
        return run;
    }

    /// Precondition: none of these counters is alive. If memory runs out, nothing has changed.
    void add(unsigned from, unsigned last, const bunch_node* in, bool left) {
        const stretch made{in, static_cast<std::uint8_t>(from), left};
        if (stretches.empty() || alive >> from == 0) { // behind all others
            if (stretches.empty() || !stretches.back().goes_on(made)) stretches.push_back(made);
        } else {
            small_column<stretch, 8> all;
            all.resize_for_overwrite(stretches.size() + 2);
            std::size_t n = 0;
            for (const auto& each : stretches)
                if (each.from < from) all[n++] = each;
            all[n++] = made;
            if (last + 1 < size) {
                if (stretches[0].from <= last + 1) {
                    all[n] = covering(last + 1);
                    all[n++].from = static_cast<std::uint8_t>(last + 1);
                }
                for (const auto& each : stretches)
                    if (each.from > last + 1) all[n++] = each;
            }
            n = pruned(all.data(), n, alive | mask(from, last));
            stretches.resize_for_overwrite((std::max)(n, stretches.size()));
            std::copy_n(all.data(), n, stretches.begin());
            stretches.resize(n);
        }
        alive |= mask(from, last);
    }
    void remove(std::uint64_t gone) noexcept {
        alive &= ~gone;
        stretches.resize(pruned(stretches.data(), stretches.size(), alive));
    }

private:
    /// Leaves out stretches in which nothing is alive, so that none outlives its bunch.
    static std::size_t pruned(stretch* all, std::size_t n, std::uint64_t alive) {
        std::size_t kept = 0;
        for (std::size_t i = 0; i < n; ++i) {
            const unsigned last = i + 1 < n ? all[i + 1].from - 1U : size - 1;
            if ((alive & mask(all[i].from, last)) == 0) continue;
            if (kept == 0 || !all[kept - 1].goes_on(all[i])) all[kept++] = all[i];
        }
        return kept;
    }
};

/// Where the element of each dot is.
///
/// State      by replica and 64 counters: a block. It names bunches, never places in the leaves.
/// Invariant  each dot has one element at most; a bunch that is named has a live element.
/// Cost       O(log blocks) for a dot or for neighbours.
class sequence_dots {
public:
    using blocks = ordered_chunks<dot, sequence_block>;

    /// What names a block: the replica and the number of the block.
    static dot block_of(const dot& d) { return {d.replica, d.counter / sequence_block::size}; }
    static unsigned offset_of(const dot& d) {
        return static_cast<unsigned>(d.counter % sequence_block::size);
    }
    static sequence_place place_in(const blocks::value_type& entry, unsigned offset) {
        const auto& in = entry.second.covering(offset);
        const auto counter =
            static_cast<std::int64_t>(entry.first.counter * sequence_block::size + offset);
        return {in.in, in.left ? -counter : counter};
    }

    const blocks& all() const { return blocks_; }
    std::size_t size() const { return size_; }

    /// Null if no dot of the block is alive.
    const blocks::value_type* block(const dot& key) const {
        return last_.at != nullptr && last_.at->first == key ? last_.at : blocks_.entry_of(key);
    }
    sequence_place find(const dot& d) const {
        const auto* const found = block(block_of(d));
        const auto offset = offset_of(d);
        if (found == nullptr || (found->second.alive >> offset & 1U) == 0) return {};
        return place_in(*found, offset);
    }

    /// Whether no dot was added twice, as bytes from outside may want it.
    bool each_once() const {
        std::size_t alive = 0;
        for (const auto& entry : blocks_)
            alive += static_cast<std::size_t>(std::popcount(entry.second.alive));
        return alive == size_;
    }

    /// The elements from `first` on, n in the order of the sequence. Precondition: their dots are
    /// not here. If memory runs out, nothing has changed.
    void add(const sequence_place& first, std::size_t n) {
        const auto [from, last] = counters(first, n);
        const auto owner = first.owner();
        for (auto at = from; at <= last;) {
            const auto end = (std::min)(last, at | (sequence_block::size - 1));
            try {
                add_some({owner, at}, end, first);
            } catch (...) {
                if (at != from) remove_some(owner, from, at - 1);
                throw;
            }
            size_ += end - at + 1;
            at = end + 1;
        }
    }
    /// Whether a dot follows the latest one of the block that was changed last. Then
    /// add_continued() puts it into the same bunch.
    bool continues(const dot& d) const {
        return last_.at != nullptr && last_.at->first == block_of(d) && offset_of(d) != 0 &&
               last_.at->second.alive >> (offset_of(d) - 1) == 1;
    }
    void add_continued(const dot& d) noexcept {
        last_.at->second.alive |= std::uint64_t{1} << offset_of(d);
        ++size_;
    }

    void remove(const sequence_place& first, std::size_t n) noexcept {
        const auto [from, last] = counters(first, n);
        remove_some(first.owner(), from, last);
    }

    struct range {
        std::uint64_t first, last;
    };
    static range counters(const sequence_place& first, std::size_t n) {
        const auto c = first.counter();
        return first.index < 0 ? range{c - (n - 1), c} : range{c, c + (n - 1)};
    }

private:
    /// The entry of the last change: who types goes on there. A copy has none.
    class last_entry {
    public:
        last_entry() = default;
        last_entry(const last_entry&) {}
        last_entry& operator=(const last_entry&) = delete;
        ~last_entry() = default;

        blocks::value_type* at = nullptr;
    };

    void add_some(const dot& from, std::uint64_t last, const sequence_place& place) {
        const auto key = block_of(from);
        if (last_.at != nullptr && last_.at->first == key)
            return last_.at->second.add(offset_of(from), offset_of({from.replica, last}), place.in,
                                        place.index < 0);
        last_.at = nullptr; // others may move
        const auto at = blocks_.seek_from_end(key);
        auto& entry = at.entry != nullptr ? *at.entry : blocks_.insert(at, {key, {}});
        try {
            entry.second.add(offset_of(from), offset_of({from.replica, last}), place.in,
                             place.index < 0);
        } catch (...) {
            if (at.entry == nullptr) blocks_.erase(blocks_.seek(key));
            throw;
        }
        last_.at = &entry;
    }
    void remove_some(replica_id owner, std::uint64_t from, std::uint64_t last) noexcept {
        while (from <= last) {
            const auto end = (std::min)(last, from | (sequence_block::size - 1));
            const dot key = block_of({owner, from});
            if (last_.at == nullptr || last_.at->first != key) last_.at = &*blocks_.find(key);
            last_.at->second.remove(
                sequence_block::mask(offset_of({owner, from}), offset_of({owner, end})));
            if (last_.at->second.alive == 0) {
                last_.at = nullptr;
                blocks_.erase(blocks_.find(key));
            }
            size_ -= end - from + 1;
            from = end + 1;
        }
    }

    blocks blocks_;
    last_entry last_;
    std::size_t size_ = 0;
};

} // namespace joinery::crdt::detail
