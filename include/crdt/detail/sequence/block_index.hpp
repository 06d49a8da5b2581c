// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/ordered_chunks.hpp"
#include "../container/small_column.hpp"
#include "dot_blocks.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

namespace joinery::crdt::detail {

/// Which entry of a map of sequences holds each dot.
///
/// State      block -> the shares that entries have of its dots.
/// Invariant  the shares of a block are disjoint, none is empty, and an entry has one at most.
/// Cost       O(log blocks) for a block. Removing dots allocates nothing.
template <class Place>
class block_index {
public:
    struct share {
        std::uint64_t dots = 0;
        Place in = nullptr;
    };

    block_index() = default;
    block_index(block_index&& other) noexcept
        : blocks_(std::move(other.blocks_)), size_(std::exchange(other.size_, 0)) {}
    block_index& operator=(block_index&& other) noexcept {
        blocks_ = std::move(other.blocks_);
        size_ = std::exchange(other.size_, 0);
        return *this;
    }
    ~block_index() = default;

    /// The number of dots.
    std::size_t size() const { return size_; }
    std::span<const share> shares_of(const dot& name) const {
        const auto* const found = blocks_.entry_of(name);
        if (found == nullptr) return {};
        return {found->second.data(), found->second.size()};
    }
    std::uint64_t alive_in(const dot& name) const { return united(shares_of(name)); }
    std::uint64_t dots_of(Place in, const dot& name) const {
        for (const share& each : shares_of(name))
            if (each.in == in) return each.dots;
        return 0;
    }
    /// Null if no entry holds the dot.
    Place find(const dot& d) const {
        const auto [name, bit] = dot_block::of(d);
        for (const share& each : shares_of(name))
            if ((each.dots & bit) != 0) return each.in;
        return nullptr;
    }

    /// Calls f(name, dots) for each block, upwards.
    template <class F>
    void for_blocks(F f) const {
        for (const auto& [name, all] : blocks_) f(name, united(all));
    }
    /// The same for the dots in `seen`; a block may come in several parts.
    template <class F>
    void for_blocks_in(const causal_context& seen, F f) const {
        for_entries_in(blocks_, seen, [&](const auto& entry, std::uint64_t named) {
            if (const auto dots = united(entry.second) & named; dots != 0) f(entry.first, dots);
        });
    }

    /// False, and nothing is added, if one of the dots is here already. If memory runs out, nothing
    /// has changed.
    bool add(const dot_block& block, Place in) {
        const auto at = blocks_.seek_from_end(block.name);
        shares& all =
            (at.entry != nullptr ? *at.entry : blocks_.insert(at, {block.name, {}})).second;
        if ((united(all) & block.dots) != 0) return false;
        give(all, block.dots, in); // the first share needs no memory
        size_ += dot_block::count(block.dots);
        return true;
    }
    /// Adds all of the dots or, if memory runs out, none. Precondition: none is here.
    void add(const dot_blocks& dots, Place in) {
        const dot_block* next = dots.begin();
        try {
            for (; next != dots.end(); ++next) add(*next, in);
        } catch (...) {
            while (next != dots.begin()) remove(*--next);
            throw;
        }
    }
    /// Precondition: the dots are here.
    void remove(const dot_block& block) noexcept {
        const auto at = blocks_.seek(block.name);
        take_away(at.entry->second, block.dots);
        if (at.entry->second.empty()) blocks_.erase(at);
        size_ -= dot_block::count(block.dots);
    }
    void remove(const dot_blocks& dots) noexcept {
        for (const dot_block& each : dots) remove(each);
    }

    /// move() of this dot will allocate nothing. Precondition of both: it is here.
    void make_room(const dot& d) { blocks_.seek(dot_block::of(d).name).entry->second.make_room(1); }
    void move(const dot& d, Place to) noexcept {
        const auto [name, bit] = dot_block::of(d);
        shares& all = blocks_.seek(name).entry->second;
        take_away(all, bit);
        give(all, bit, to);
    }

    /// Removes the dots of each share that are not in stays(entry, name). O(blocks log blocks).
    template <class Stays>
    void keep(Stays stays) noexcept {
        for (auto at = blocks_.begin(); at != blocks_.end();) {
            dot_block gone{at->first, 0};
            for (const share& each : at->second)
                gone.dots |= each.dots & ~stays(each.in, gone.name);
            remove(gone);
            at = blocks_.lower_bound({gone.name.replica, gone.name.counter + 1});
        }
    }

private:
    using shares = small_column<share, 1>;

    template <class Shares>
    static std::uint64_t united(const Shares& all) {
        std::uint64_t dots = 0;
        for (const share& each : all) dots |= each.dots;
        return dots;
    }
    static void give(shares& all, std::uint64_t dots, Place in) {
        for (share& each : all)
            if (each.in == in) return void(each.dots |= dots);
        all.push_back({dots, in});
    }
    static void take_away(shares& all, std::uint64_t dots) noexcept {
        std::size_t kept = 0;
        for (const share& each : all)
            if (const share rest{each.dots & ~dots, each.in}; rest.dots != 0) all[kept++] = rest;
        all.erase(kept, all.size());
    }

    ordered_chunks<dot, shares> blocks_;
    std::size_t size_ = 0;
};

} // namespace joinery::crdt::detail
