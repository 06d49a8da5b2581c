// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../container/compare_keys.hpp"
#include "capped_sum.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// Counts of a few strings, in three blocks of memory.
///
/// State      the strings one behind the other; a counter for each; a hash index of the counters.
/// Invariant  no count is 0; fewer than 2^16 counters; the index is at most half full.
/// Cost       find, increase and insert O(length), O(counters) if hashes collide; lower O(all).
class text_counts {
public:
    /// A string with its hash.
    struct key {
        explicit key(std::string_view value)
            : text(value),
              hash(static_cast<std::uint32_t>(
                  wire::content_hash64(std::as_bytes(std::span(value.data(), value.size()))))) {}
        key(std::string_view value, std::uint32_t known_hash) : text(value), hash(known_hash) {}

        std::string_view text;
        std::uint32_t hash;
    };
    using entry = std::pair<std::string_view, std::uint64_t>;

    std::size_t size() const { return counters_.size(); }

    /// The count of a string, 0 if it has no counter.
    std::uint64_t count(const key& k) const {
        const auto number = find(k);
        return number == 0 ? 0 : counters_[number - 1].count;
    }

    /// Adds to a string's counter; false if it has none.
    bool increase(const key& k, std::uint64_t by) {
        const auto number = find(k);
        if (number != 0) counters_[number - 1].count = capped_sum(counters_[number - 1].count, by);
        return number != 0;
    }

    /// If it throws, the counts are unchanged. Precondition: the string has no counter; times > 0.
    void insert(const key& k, std::uint64_t times) {
        if (2 * size() >= index_.size()) {
            index_.resize((std::max)(std::size_t{8}, 4 * size()));
            reindex();
        }
        const auto at = texts_.size();
        texts_ += k.text;
        counters_.push_back({times, at, k.text.size(), k.hash});
        link(size() - 1);
    }

    /// Adds all counts of another one. If it throws, some of them may have been added.
    void add_all(const text_counts& other) {
        if (size() == 0) {
            *this = text_counts(other);
            return;
        }
        for (const counter& c : other.counters_)
            if (const key k = other.key_of(c); !increase(k, c.count)) insert(k, c.count);
    }

    /// Makes room for so many counters, their strings apart. Precondition: there are none.
    void reserve(std::size_t counters) {
        if (counters == 0) return;
        index_.resize(std::bit_ceil(2 * counters));
        counters_.reserve(counters);
    }

    /// Subtracts from all counts and drops the counters that reach 0.
    void lower(std::uint64_t by) {
        std::size_t kept = 0;
        std::size_t end = 0;
        for (const counter c : counters_) {
            if (c.count <= by) continue;
            if (c.at != end) std::string::traits_type::move(&texts_[end], &texts_[c.at], c.length);
            counters_[kept++] = {c.count - by, end, c.length, c.hash};
            end += c.length;
        }
        if (kept == size()) return;
        counters_.resize(kept);
        texts_.resize(end);
        reindex();
    }

    /// The strings and their counts in an order that must not show; valid until the next change.
    std::vector<entry> entries() const {
        std::vector<entry> all;
        all.reserve(size());
        for (const counter& c : counters_) all.emplace_back(text_of(c), c.count);
        return all;
    }

    /// Calls f(string, count) in the order of the strings' bytes. It sorts by eight bytes behind
    /// those that all strings begin with, and so seldom compares the strings.
    template <class F>
    void for_each_sorted(F f) const {
        struct ranked {
            std::uint64_t word;
            const counter* of;
        };
        std::vector<ranked> all;
        all.reserve(size());
        const std::size_t shared = shared_prefix();
        for (const counter& c : counters_)
            all.push_back({first_word(text_of(c).data() + shared, c.length - shared), &c});
        std::sort(all.begin(), all.end(), [this](const ranked& a, const ranked& b) {
            return a.word != b.word ? a.word < b.word : text_of(*a.of) < text_of(*b.of);
        });
        for (const ranked& each : all) f(text_of(*each.of), each.of->count);
    }

    /// The memory for one counter, at most, its string apart.
    static constexpr std::size_t counter_memory = 112;

    friend bool operator==(const text_counts& a, const text_counts& b) {
        return a.size() == b.size() &&
               std::all_of(a.counters_.begin(), a.counters_.end(),
                           [&](const counter& c) { return b.count(a.key_of(c)) == c.count; });
    }

private:
    struct counter {
        std::uint64_t count = 0;
        std::size_t at = 0;
        std::size_t length = 0;
        std::uint32_t hash = 0;
    };

    std::string_view text_of(const counter& c) const { return {texts_.data() + c.at, c.length}; }
    key key_of(const counter& c) const { return {text_of(c), c.hash}; }
    /// The number of bytes that all strings begin with.
    std::size_t shared_prefix() const {
        if (counters_.empty()) return 0;
        std::string_view prefix = text_of(counters_.front());
        for (const counter& c : counters_) {
            if (text_of(c).starts_with(prefix)) continue;
            prefix = {prefix.begin(), std::ranges::mismatch(prefix, text_of(c)).in1};
        }
        return prefix.size();
    }

    /// The place of a string's counter plus 1, or 0.
    std::size_t find(const key& k) const {
        if (index_.empty()) return 0;
        const auto mask = index_.size() - 1;
        for (auto at = k.hash & mask; index_[at] != 0; at = (at + 1) & mask) {
            const counter& c = counters_[index_[at] - 1U];
            if (c.hash == k.hash && text_of(c) == k.text) return index_[at];
        }
        return 0;
    }
    void link(std::size_t place) {
        const auto mask = index_.size() - 1;
        auto at = counters_[place].hash & mask;
        while (index_[at] != 0) at = (at + 1) & mask;
        index_[at] = static_cast<std::uint16_t>(place + 1);
    }
    void reindex() {
        std::fill(index_.begin(), index_.end(), std::uint16_t{0});
        for (std::size_t i = 0; i < size(); ++i) link(i);
    }

    std::string texts_;
    std::vector<counter> counters_;
    std::vector<std::uint16_t> index_; ///< a power of two of what find() returns
};

} // namespace joinery::crdt::detail
