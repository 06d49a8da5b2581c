// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "packed_key.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail {

/// Rows by the bytes of their keys. The caller hands in the same hasher each time.
///
/// State      entries in the order in which they came; the bytes of long keys in an arena; an index
///            with linear probing, at most half full. A cell of the index has an entry's number
///            plus 1 in its low bits, and in the others bits of the hash, which spare most
///            comparisons.
/// Invariant  the index is what inserting the entries in their order gives; it never shows.
/// Cost       a lookup reads one cell and one entry. Of many rows, each takes 24 to 32 bytes
///            beside itself.
template <class Row>
class row_table {
public:
    std::uint32_t size() const { return static_cast<std::uint32_t>(entries_.size()); }
    Row& row(std::uint32_t number) { return entries_[number].row; }
    const Row& row(std::uint32_t number) const { return entries_[number].row; }
    std::string_view key(std::uint32_t number) const {
        return entries_[number].key.text(arena_.data());
    }

    bool contains(const key_hasher& hash, std::string_view text) const {
        const packed_key packed = hash.pack(text);
        return !index_.empty() && index_[probe(hash(packed), packed, text)] != 0;
    }

    /// The number of the key's row; a new one is empty and the last. A short key needs no `text`.
    std::uint32_t find_or_add(const key_hasher& hash, const packed_key& packed,
                              std::string_view text) {
        if (entries_.size() == room_) grow(hash);
        const std::uint64_t hashed = hash(packed);
        std::uint32_t& cell = index_[probe(hashed, packed, text)];
        if (cell == 0) {
            append(packed, text);
            cell = tag(hashed) | size();
        }
        return (cell & mask_) - 1;
    }
    std::uint32_t find_or_add(const key_hasher& hash, std::string_view text) {
        return find_or_add(hash, hash.pack(text), text);
    }

    /// Removes the last row.
    void pop(const key_hasher& hash) {
        const packed_key last = entries_.back().key;
        std::uint32_t at = home(hash(last));
        while ((index_[at] & mask_) != size()) at = (at + 1) & mask_;
        index_[at] = 0;
        if (!last.is_short()) arena_.resize(arena_.size() - last.text(arena_.data()).size());
        entries_.pop_back();
    }

private:
    struct entry {
        packed_key key;
        Row row;
    };

    std::uint32_t home(std::uint64_t hashed) const {
        return static_cast<std::uint32_t>(hashed) & mask_;
    }
    std::uint32_t tag(std::uint64_t hashed) const {
        return static_cast<std::uint32_t>(hashed >> 32U) & ~mask_;
    }

    /// The key's cell, or the empty one where it belongs.
    std::uint32_t probe(std::uint64_t hashed, const packed_key& packed,
                        std::string_view text) const {
        for (std::uint32_t at = home(hashed);; at = (at + 1) & mask_) {
            const std::uint32_t cell = index_[at];
            if (cell == 0) return at;
            if ((cell & ~mask_) != tag(hashed)) continue;
            const packed_key& there = entries_[(cell & mask_) - 1].key;
            if (packed.is_short() ? there == packed : there.text(arena_.data()) == text) return at;
        }
    }

    [[gnu::noinline]] void append(const packed_key& packed, std::string_view text) {
        const std::size_t offset = arena_.size();
        if (!packed.is_short()) arena_ += text;
        entries_.push_back({packed.is_short() ? packed : packed.placed_at(offset), Row{}});
    }

    [[gnu::noinline]] void grow(const key_hasher& hash) {
        if (index_.size() >> 31U != 0) throw std::bad_alloc(); // 2^30 rows
        index_ = std::vector<std::uint32_t>((std::max)(std::size_t{16}, 2 * index_.size()));
        mask_ = static_cast<std::uint32_t>(index_.size() - 1);
        // While the index is in the cache, a second probe costs more than memory does.
        room_ = index_.size() / (index_.size() <= 1U << 15U ? 8 : 2);
        for (std::uint32_t number = 0; number < size(); ++number) {
            const std::uint64_t hashed = hash(entries_[number].key);
            std::uint32_t at = home(hashed);
            while (index_[at] != 0) at = (at + 1) & mask_;
            index_[at] = tag(hashed) | (number + 1);
        }
    }

    std::vector<entry> entries_;
    std::string arena_;
    std::vector<std::uint32_t> index_;
    std::uint32_t mask_ = 0;
    std::size_t room_ = 0; ///< for entries, until the index grows
};

} // namespace joinery::stream::detail
