// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "compare_keys.hpp"

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>

namespace joinery::crdt::detail {

[[gnu::always_inline]] inline unsigned char fingerprint_of(std::string_view key) {
    constexpr std::uint64_t odd = 0x9e3779b97f4a7c15U;
    const std::size_t n = key.size();
    std::uint64_t hash = n < 8 ? first_word(key.data(), n) : word_at<std::uint64_t>(&key[n - 8]);
    hash = (hash ^ n) * odd;
    for (std::size_t at = 8; at < n; at += 8) {
        std::uint64_t word = 0; // in any order of bytes, since a fingerprint stays in memory
        std::memcpy(&word, &key[at - 8], sizeof word);
        hash = (std::rotl(hash, 32) ^ word) * odd;
    }
    return static_cast<unsigned char>(hash >> 56U);
}

/// A chunk of entries with string keys, and a hash index of them. A binary search would miss the
/// cache at each entry that it compares, and again at its characters. At 500,000 keys of 16 bytes,
/// three replicas need 1.4 times the CPU time for an overwrite without it; an insert gains nothing.
///
/// State      the entries; for each, a fingerprint: one byte of its key's hash.
/// Invariant  the index is only a hint, so a collision costs one comparison. It moves with the
///            entries, and no key is hashed again.
template <class Slot, std::size_t Room>
class indexed_chunk : public containers::column<Slot> {
    using column = containers::column<Slot>;

public:
    indexed_chunk() = default;
    indexed_chunk(column entries) : column(std::move(entries)) { reindex(); }
    /// Called after entries were filled in place.
    void reindex() {
        for (std::size_t i = 0; i < this->size(); ++i)
            prints_[i] = fingerprint_of((*(*this)[i]).first);
    }

    /// The only entry that is worth comparing with `key` before a search; null if there is none.
    [[gnu::always_inline]] const Slot* guess(std::string_view key) const {
        const void* const found = std::memchr(prints_.data(), fingerprint_of(key), this->size());
        if (found == nullptr) return nullptr;
        return this->data() + (static_cast<const unsigned char*>(found) - prints_.data());
    }

    /// Called before an entry is inserted.
    void index_new(std::size_t at, std::string_view key) {
        unsigned char* const print = prints_.data() + at;
        if (at != this->size()) std::memmove(print + 1, print, this->size() - at);
        *print = fingerprint_of(key);
    }
    void erase(const Slot* at) noexcept {
        unsigned char* const print = prints_.data() + (at - this->data());
        std::memmove(print, print + 1, static_cast<std::size_t>(this->end() - at - 1));
        column::erase(at);
    }
    /// Called before the entries of another chunk, from `cut` on, are appended.
    void index_tail(const indexed_chunk& from, std::size_t cut) {
        std::memcpy(prints_.data() + this->size(), from.prints_.data() + cut, from.size() - cut);
    }

private:
    std::array<unsigned char, Room> prints_{};
};

} // namespace joinery::crdt::detail
