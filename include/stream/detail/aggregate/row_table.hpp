// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "packed_key.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <new>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail {

/// Rows by the bytes of their keys. The caller hands in the same hasher each time.
///
/// State      entries in the order in which they came, in blocks, so that growth copies none; the
///            bytes of long keys in an arena; an index with linear probing, at most 5/8 full. A
///            cell of the index has an entry's number plus 1 in its low bits, and in the others
///            bits of the hash, which spare most comparisons.
/// Invariant  the index is what inserting the entries in their order gives; it never shows.
/// Cost       a lookup reads one cell and one entry. Of many rows, each takes 22 to 29 bytes
///            beside itself.
template <class Row>
class row_table {
public:
    std::uint32_t size() const { return size_; }
    Row& row(std::uint32_t number) { return blocks_[number / block][number % block].row; }
    const Row& row(std::uint32_t number) const { return at(number).row; }
    std::string_view key(std::uint32_t number) const { return at(number).key.text(arena_.data()); }
    /// packed_key::of_start(key(number))
    packed_key start_of_key(std::uint32_t number) const {
        const packed_key& packed = at(number).key;
        return packed.is_short() ? packed : packed_key::of_start(key(number));
    }

    bool contains(const key_hasher& hash, std::string_view text) const {
        const packed_key packed = hash.pack(text);
        return !index_.empty() && index_[probe(hash(packed), packed, text)] != 0;
    }

    /// The number of the key's row; a new one is empty and the last. `hashed` is hash(packed), and
    /// a short key needs no `text`.
    [[gnu::always_inline]] std::uint32_t find_or_add(const key_hasher& hash, std::uint64_t hashed,
                                                     const packed_key& packed,
                                                     std::string_view text) {
        if (size_ == room_) grow(hash);
        std::uint32_t& cell = index_[probe(hashed, packed, text)];
        if (cell == 0) {
            append(packed, text);
            cell = tag(hashed) | size_;
        }
        return (cell & mask_) - 1;
    }
    std::uint32_t find_or_add(const key_hasher& hash, std::string_view text) {
        const packed_key packed = hash.pack(text);
        return find_or_add(hash, hash(packed), packed, text);
    }

    /// A caller with many keys calls the first for each, then the second, and then looks them up.
    [[gnu::always_inline]] void prefetch_cell(std::uint64_t hashed) const {
        if (size_ > cached) __builtin_prefetch(&index_[home(hashed)]);
    }
    [[gnu::always_inline]] void prefetch_match(std::uint64_t hashed) const {
        if (size_ <= cached) return;
        // A cell with another tag counts as far behind the last row, so no branch is needed.
        const auto number = [&](std::uint32_t step) {
            return (index_[(home(hashed) + step) & mask_] ^ tag(hashed)) - 1;
        };
        prefetch_row(
            (std::min)((std::min)(number(0), number(1)), (std::min)(number(2), size_ - 1)));
    }
    [[gnu::always_inline]] void prefetch_row(std::uint32_t number) const {
        const auto* first = reinterpret_cast<const char*>(&at(number));
        __builtin_prefetch(first);
        __builtin_prefetch(first + sizeof(entry) - 1);
    }

    /// Frees memory. No key may be looked up afterwards.
    void drop_index() { index_ = std::vector<std::uint32_t>(); }

    /// Removes the last row.
    void pop(const key_hasher& hash) {
        const packed_key last = at(size_ - 1).key;
        std::uint32_t cell = home(hash(last));
        while ((index_[cell] & mask_) != size_) cell = (cell + 1) & mask_;
        index_[cell] = 0;
        if (!last.is_short()) arena_.erase(arena_.size() - last.text(arena_.data()).size());
        blocks_[--size_ / block].pop_back();
    }

private:
    static constexpr std::uint32_t block = 1024; ///< entries
    static constexpr std::uint32_t cached = 512; ///< so many rows gain nothing from prefetching

    struct entry {
        packed_key key;
        Row row;
    };

    const entry& at(std::uint32_t number) const { return blocks_[number / block][number % block]; }
    std::uint32_t home(std::uint64_t hashed) const {
        return static_cast<std::uint32_t>(hashed) & mask_;
    }
    std::uint32_t tag(std::uint64_t hashed) const {
        return static_cast<std::uint32_t>(hashed >> 32U) & ~mask_;
    }

    /// The key's cell, or the empty one where it belongs.
    [[gnu::always_inline]] std::uint32_t probe(std::uint64_t hashed, const packed_key& packed,
                                               std::string_view text) const {
        for (std::uint32_t place = home(hashed);; place = (place + 1) & mask_) {
            const std::uint32_t cell = index_[place];
            if (cell == 0) return place;
            if ((cell & ~mask_) != tag(hashed)) continue;
            const packed_key& there = at((cell & mask_) - 1).key;
            if (packed.is_short() ? there == packed : there.text(arena_.data()) == text)
                return place;
        }
    }

    [[gnu::noinline]] void append(const packed_key& packed, std::string_view text) {
        if (size_ / block == blocks_.size()) blocks_.emplace_back().reserve(size_ == 0 ? 0 : block);
        const std::size_t offset = arena_.size();
        if (!packed.is_short()) arena_ += text;
        blocks_[size_ / block].emplace_back().key =
            packed.is_short() ? packed : packed.placed_at(offset);
        ++size_;
    }

    [[gnu::noinline]] void grow(const key_hasher& hash) {
        if (index_.size() >> 31U != 0) throw std::bad_alloc(); // more than 2^30 rows
        // While the index is in the cache, a second probe costs more than memory does.
        constexpr std::size_t few_cells = std::size_t{1} << 14U;
        const std::size_t cells =
            index_.empty() ? 16 : index_.size() * (mask_ < few_cells - 1 ? 4 : 2);
        index_ = std::vector<std::uint32_t>(cells);
        mask_ = static_cast<std::uint32_t>(cells - 1);
        room_ = static_cast<std::uint32_t>(cells <= few_cells ? cells / 4 : cells / 8 * 5);
        std::uint32_t count = 0;
        std::array<std::uint64_t, 32> hashes{};
        while (count < size_) {
            const auto group = std::span(hashes).first(std::min<std::size_t>(size_ - count, 32));
            for (std::uint32_t number = count; std::uint64_t & hashed : group) {
                hashed = hash(at(number++).key);
                __builtin_prefetch(&index_[home(hashed)]);
            }
            for (const std::uint64_t hashed : group) {
                std::uint32_t place = home(hashed);
                while (index_[place] != 0) place = (place + 1) & mask_;
                index_[place] = tag(hashed) | ++count;
            }
        }
    }

    std::vector<std::vector<entry>> blocks_;
    std::string arena_;
    std::vector<std::uint32_t> index_;
    std::uint32_t mask_ = 0;
    std::uint32_t size_ = 0;
    std::uint32_t room_ = 0; ///< for entries, until the index grows
};

} // namespace joinery::stream::detail
