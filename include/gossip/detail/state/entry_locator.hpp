// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/prefetch.hpp"
#include "../../../crdt/entries.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <utility>

namespace joinery::gossip::detail {

/// Tells the keys that lead to an entry from its id, which is a hash of them.
///
/// State      a binary trie by the bits of the ids; a leaf is one block of records: id, length,
///            trail. Entries that share an id have a record each.
/// Invariant  a leaf has at most leaf_max records, unless they share their id.
/// Cost       64 steps at most, whatever the ids, and one leaf; nothing is ever rehashed. An entry
///            takes the bytes of its keys and about 16 more. Leaves shrink, and are never joined.
class entry_locator {
public:
    using bytes = std::span<const std::byte>;

    /// Notes the trail that a visitor has while it is told of an entry.
    void add(crdt::entry_id id, const crdt::detail::key_trail& trail) {
        if (trail.innermost == nullptr) return;
        written_.clear();
        trail.innermost->write(written_);
        if (nodes_.empty()) nodes_.emplace_back();
        unsigned depth = 0;
        const std::size_t at = leaf_of(id, depth);
        bool known = false;
        if (nodes_[at].may_hold(id))
            for_records(nodes_[at].records, [&](crdt::entry_id held, bytes keys) {
                known = known || (held == id && is_written(keys));
            });
        if (known) return;
        append(nodes_[at], id, {written_.data(), written_.size()});
        if (nodes_[at].count > leaf_max && depth < 64) divide(at, depth);
    }

    /// Forgets all entries with this id.
    void erase(crdt::entry_id id) {
        if (nodes_.empty()) return;
        unsigned depth = 0;
        node& its = nodes_[leaf_of(id, depth)];
        block& leaf = its.records;
        its.count = 0;
        its.filter = {};
        for (const std::byte* at = leaf.begin(); at != leaf.end();) {
            const std::byte* const record = at;
            if (const crdt::entry_id held = read_record(at).first; held == id)
                at = leaf.erase(record, at);
            else
                its.note(held);
        }
        if (leaf.capacity() > 2 * leaf.size()) {
            block smaller = leaf;
            leaf = std::move(smaller);
        }
    }

    /// The ids with their keys; valid until this changes.
    crdt::detail::known_keys find(crdt::id_set ids) const {
        containers::column<bytes> trails;
        const std::span<const crdt::entry_id> all = ids.ids();
        const containers::column<std::uint32_t> leaves = leaves_of(all);
        for (std::size_t i = 0; i < leaves.size(); ++i) {
            if (i + ahead < leaves.size()) prefetch(nodes_[leaves[i + ahead]], all[i + ahead]);
            if (!nodes_[leaves[i]].may_hold(all[i])) continue;
            for_records(nodes_[leaves[i]].records, [&](crdt::entry_id held, bytes keys) {
                if (held == all[i]) trails.push_back(keys);
            });
        }
        return {std::move(ids), trails};
    }

    void clear() { nodes_ = {}; }
    /// Frees some leaves of a locator that is no longer used; true if none are left.
    bool release_some() {
        for (int left = 2048; left > 0 && !nodes_.empty(); --left) nodes_.pop_back();
        if (nodes_.empty()) clear();
        return nodes_.empty();
    }
    /// Bytes held.
    std::size_t memory() const {
        std::size_t all = nodes_.capacity() * sizeof(node);
        for (const node& each : nodes_) all += each.records.capacity();
        return all;
    }

private:
    using block = containers::column<std::byte>;

    static constexpr std::size_t leaf_max = 48;
    static constexpr std::size_t ahead = 2; ///< leaves that find() prefetches

    struct node {
        std::uint32_t children = 0; ///< the first of two; 0 in a leaf
        std::uint32_t count = 0;
        /// A Bloom filter of the ids. Without it, reading the leaf is a sixth of a new key's cost.
        std::array<std::uint64_t, 2> filter{};
        block records;

        static std::uint64_t bit(crdt::entry_id of) { return std::uint64_t{1} << (of & 63U); }
        bool may_hold(crdt::entry_id id) const {
            return (filter[0] & bit(id)) != 0 && (filter[1] & bit(id >> 6U)) != 0;
        }
        void note(crdt::entry_id id) {
            ++count;
            filter[0] |= bit(id);
            filter[1] |= bit(id >> 6U);
        }
    };

    static std::size_t side(crdt::entry_id id, unsigned depth) {
        return wire::as_size(id >> (63 - depth) & 1U);
    }
    std::size_t leaf_of(crdt::entry_id id, unsigned& depth) const {
        std::size_t at = 0;
        while (nodes_[at].children != 0) at = nodes_[at].children + side(id, depth++);
        return at;
    }
    /// All descend a level at a time, so that their cache misses overlap. None without nodes.
    containers::column<std::uint32_t> leaves_of(std::span<const crdt::entry_id> ids) const {
        containers::column<std::uint32_t> at(nodes_.empty() ? 0 : ids.size());
        bool has_moved = true;
        for (unsigned depth = 0; std::exchange(has_moved, false); ++depth)
            for (std::size_t i = 0; i < at.size(); ++i) {
                const std::uint32_t children = nodes_[at[i]].children;
                if (children == 0) continue;
                at[i] = children + static_cast<std::uint32_t>(side(ids[i], depth));
                has_moved = true;
            }
        return at;
    }
    // A record tells where the next one begins, so reading a leaf would wait for each of its lines.
    static void prefetch(const node& leaf, crdt::entry_id id) {
        constexpr std::size_t max_lines = 32;
        const std::size_t lines = (std::min)((leaf.records.size() + 63) / 64, max_lines);
        if (leaf.may_hold(id)) containers::prefetch_lines(leaf.records.data(), lines);
    }
    bool is_written(bytes keys) const {
        return keys.size() == written_.size() &&
               std::memcmp(keys.data(), written_.data(), keys.size()) == 0;
    }

    static std::pair<crdt::entry_id, bytes> read_record(const std::byte*& at) {
        crdt::entry_id id = 0;
        std::memcpy(&id, at, sizeof id);
        at += sizeof id;
        return {id, crdt::detail::key_scope::get_sized(at)};
    }
    template <class F>
    static void for_records(const block& leaf, F f) {
        for (const std::byte* at = leaf.begin(); at != leaf.end();) {
            const auto [id, keys] = read_record(at);
            f(id, keys);
        }
    }
    static void append(node& to, crdt::entry_id id, bytes keys) {
        block& leaf = to.records;
        const std::size_t needed = leaf.size() + sizeof id + 10 + keys.size();
        if (needed > leaf.capacity()) leaf.reserve(needed + leaf.size() / 8);
        const auto* const first = reinterpret_cast<const std::byte*>(&id);
        leaf.append(first, first + sizeof id);
        crdt::detail::key_scope::put_sized(leaf, keys);
        to.note(id);
    }

    void divide(std::size_t at, unsigned depth) {
        std::array<node, 2> halves;
        for (node& half : halves) half.records.reserve(nodes_[at].records.size() + 10);
        for_records(nodes_[at].records, [&](crdt::entry_id id, bytes keys) {
            append(halves[side(id, depth)], id, keys);
        });
        const auto first = static_cast<std::uint32_t>(nodes_.size());
        for (const node& half : halves) nodes_.push_back(half); // a copy has no slack
        nodes_[at] = {first, 0, {}, {}};
    }

    containers::column<node> nodes_;
    block written_; ///< the trail that is being added
};

} // namespace joinery::gossip::detail
