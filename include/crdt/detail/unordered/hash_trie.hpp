// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/prefetch.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// Maps distinct 32-bit hashes to numbers above 0, and never rehashes more than one leaf.
///
/// State      a trie by the hashes' leading nibbles. A leaf is a table with linear probing, which
///            doubles up to 4,096 cells and then splits.
/// Invariant  a leaf is at most 3/4 full. If memory runs out, the entries are unchanged.
/// Cost       O(1): whatever the hashes, six levels and one leaf. 11 to 22 bytes an entry.
class hash_trie {
public:
    /// 0 if the hash is absent.
    std::uint32_t find(std::uint32_t hash) const {
        const hash_trie& leaf = leaf_of(hash);
        return leaf.cells_.empty() ? 0 : leaf.cells_[leaf.probe(hash)].number;
    }
    [[gnu::always_inline]] void prefetch(std::uint32_t hash) const {
        const auto& cells = leaf_of(hash).cells_;
        if (!cells.empty()) containers::prefetch(&cells[hash & (cells.size() - 1)]);
    }
    /// False, and no change, if the hash is present.
    bool insert(std::uint32_t hash, std::uint32_t number) {
        if (children_.empty() && size_ == cells_.size() / 4 * 3) grow();
        if (!children_.empty()) return children_[child_of(hash)].insert(hash, number);
        cell& found = cells_[probe(hash)];
        if (found.number != 0) return false;
        found = {hash, number};
        ++size_;
        return true;
    }

private:
    struct cell {
        std::uint32_t hash, number;
    };
    static constexpr std::size_t min_cells = 16, max_cells = 4096, fanout = 16;

    std::size_t child_of(std::uint32_t hash) const { return (hash >> shift_) % fanout; }
    const hash_trie& leaf_of(std::uint32_t hash) const {
        const hash_trie* at = this;
        while (!at->children_.empty()) at = &at->children_[at->child_of(hash)];
        return *at;
    }
    std::size_t probe(std::uint32_t hash) const {
        const std::size_t mask = cells_.size() - 1;
        std::size_t at = hash & mask;
        while (cells_[at].number != 0 && cells_[at].hash != hash) at = (at + 1) & mask;
        return at;
    }
    [[gnu::noinline]] void grow() {
        hash_trie grown;
        grown.shift_ = shift_;
        if (cells_.size() < max_cells)
            grown.cells_.resize(cells_.empty() ? min_cells : 2 * cells_.size());
        else
            grown.children_.resize(fanout);
        for (hash_trie& child : grown.children_) child.shift_ = shift_ - 4;
        for (const cell& each : cells_)
            if (each.number != 0) grown.insert(each.hash, each.number);
        *this = std::move(grown);
    }

    containers::column<hash_trie> children_;
    containers::column<cell> cells_;
    std::uint32_t size_ = 0;
    std::uint32_t shift_ = 28;
};

} // namespace joinery::crdt::detail
