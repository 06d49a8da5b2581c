// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/prefetch.hpp"
#include "chunk_slot.hpp"
#include "compare_keys.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

namespace joinery::crdt::detail {

/// The key from which on a chunk is responsible, as a search compares it.
template <class K>
class chunk_head {
public:
    /// A key as it is looked for.
    struct sought {
        explicit sought(const K& of) : key(of) {}
        const K& key;
    };

    explicit chunk_head(const K& key) : key_{key} {}
    bool is_above(const sought& other) const { return other.key < *key_; }
    /// Whether a head keeps a copy of this key.
    static bool copies(const K&) { return true; }
    /// That copy, or null.
    const K* copy() const { return std::addressof(*key_); }

private:
    chunk_slot<K> key_;
};

/// The characters of all but the shortest strings lie elsewhere, and a search would wait for those
/// of each head that it meets. So the first 24 stand here, as numbers that have their order.
template <>
class chunk_head<std::string> {
    using words = std::array<std::uint64_t, 3>;

public:
    struct sought {
        [[gnu::always_inline]] explicit sought(std::string_view of)
            : key(of), first(words_of(of)) {}
        std::string_view key;
        words first;
    };

    explicit chunk_head(const std::string& key) : first_(words_of(key)) {
        if (copies(key)) whole_ = std::string(key);
    }
    [[gnu::always_inline]] bool is_above(const sought& other) const {
        if (other.first[0] != first_[0]) [[likely]]
            return other.first[0] < first_[0];
        if (other.first[1] != first_[1]) return other.first[1] < first_[1];
        if (other.first[2] != first_[2]) return other.first[2] < first_[2];
        return whole_ && other.key < *whole_;
    }
    static bool copies(const std::string& key) {
        return key.size() > sizeof(words) || key.ends_with('\0');
    }
    const std::string* copy() const { return whole_.get(); }

private:
    /// The first character is the most significant; zeros follow the last.
    [[gnu::always_inline]] static words words_of(std::string_view key) {
        const char* const text = key.data();
        const std::size_t n = key.size();
        if (n <= 8) return {first_word(text, n), 0, 0};
        const auto word = [text](std::size_t at) { return word_at<std::uint64_t>(text + at); };
        // A word that is not full is the last eight characters, without those of the word before.
        if (n <= 16) return {word(0), word(n - 8) << 8 * (16 - n), 0};
        return {word(0), word(8), n < 24 ? word(n - 8) << 8 * (24 - n) : word(16)};
    }

    words first_;
    containers::aside<std::string> whole_; ///< unless it is the least string with these words
};

/// The first of n slots whose key is not below `key`. Each comparison waits for characters that lie
/// elsewhere, and loading those of all slots takes longer still, so three are loaded at a time.
template <class Slot>
std::size_t place_of_string(const Slot* first, std::size_t n, std::string_view key) {
    for (std::size_t i = 0; i < n; ++i) containers::prefetch(&*first[i]);
    std::size_t from = 0;
    for (bool fetches = true; n != 0; fetches = !fetches) {
        const std::size_t half = n / 2;
        if (fetches)
            for (const std::size_t at : {half, half / 2, (half + n) / 2})
                containers::prefetch((*first[from + at]).first.data());
        const bool goes_on = key_less((*first[from + half]).first, key);
        from = goes_on ? from + half + 1 : from;
        n = goes_on ? n - half - 1 : half;
    }
    return from;
}

} // namespace joinery::crdt::detail
