// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/prefetch.hpp"
#include "../../../containers/search_tree.hpp"
#include "../container/chunk_slot.hpp"
#include "../container/sorted_items.hpp"
#include "encoded_write.hpp"
#include "hash_trie.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::crdt::detail {

/// The winning write of each key, in the order in which the keys arrived.
///
/// State      the first write in the object itself, the others in pages; a hash index of a prefix
///            of them. A key whose hash is taken is indexed in a search tree instead.
/// Invariant  the keys after that prefix ascend, so a delta that is only decoded and merged needs
///            no index. If memory runs out, the writes are unchanged.
/// Cost       find, join O(1); O(log n) for keys that were chosen to collide.
class write_table {
public:
    write_table() = default;
    write_table(const write_table&) = default;
    write_table(write_table&&) noexcept = default;
    write_table& operator=(const write_table& other) { return *this = write_table(other); }
    write_table& operator=(write_table&&) noexcept = default;
    ~write_table() = default;

    std::size_t size() const { return rest_ ? rest_->size : first_.bytes().empty() ? 0 : 1; }
    /// The number of writes that are no tombstones.
    std::size_t live() const {
        return rest_ ? rest_->live : size() == 1 && first_.decoded().is_live() ? 1 : 0;
    }
    stamp_t max_stamp() const {
        return rest_ ? rest_->max_stamp : size() == 1 ? first_.decoded().stamp : 0;
    }
    const encoded_write& operator[](std::size_t i) const {
        return i == 0 ? first_ : rest_->pages[(i - 1) / page_size][(i - 1) % page_size];
    }

    const encoded_write* find(std::string_view key) const {
        const std::size_t tail = indexed();
        if (const std::uint32_t number = tail == 0 ? 0 : rest_->index.find(short_hash(key))) {
            const encoded_write& found = (*this)[number - 1];
            containers::prefetch_ends(&found);
            if (detail::key_equal(found.key(), key)) return &found;
            const auto other = rest_->collisions.find(std::string(key));
            if (other != rest_->collisions.end()) return &(*this)[other->second];
        }
        const auto is_before = [&](std::size_t i) {
            return detail::key_less((*this)[tail + i].key(), key);
        };
        const std::size_t at = tail + partition_place(size() - tail, is_before);
        return at != size() && detail::key_equal((*this)[at].key(), key) ? &(*this)[at] : nullptr;
    }
    /// Calls f(write) for the writes of another table, having prefetched their keys here.
    template <class F>
    void for_each_of(const write_table& other, F f) const {
        for (std::size_t i = 0, n = other.size(); i < n; ++i) {
            if (i % batch_size == 0 && n > 1 && size() > max_tail) prefetch(other, i);
            f(other[i]);
        }
    }
    /// Calls f(write) by ascending key for the positions in [from, to).
    void for_each_sorted(std::size_t from, std::size_t to,
                         containers::function_ref<void(const encoded_write&)> f) const {
        if (from >= indexed()) {
            for (; from < to; ++from) f((*this)[from]);
            return;
        }
        containers::column<std::pair<std::string_view, const encoded_write*>> all;
        all.reserve(to - from);
        for (; from < to; ++from) all.emplace_back((*this)[from].key(), &(*this)[from]);
        for (const auto& each : sorted_items(all)) f(*each.item->second);
    }
    /// A digest of the set of the first n keys, in O(1).
    std::uint64_t digest_of_first(std::size_t n) const {
        const std::size_t blocks = (std::min)(n, indexed()) / page_size;
        std::uint64_t sum = blocks == 0 ? 0 : rest_->sums[blocks - 1];
        for (std::size_t i = blocks * page_size; i < n; ++i) sum += hash((*this)[i].key());
        return sum;
    }

    /// Keeps a write if it beats that of its key, and tells whether it did.
    bool join(const encoded_write& theirs, report* found = nullptr) {
        if (rest_) index_tail();
        auto* const mine = const_cast<encoded_write*>(find(theirs.key()));
        if (mine == nullptr) {
            if (size() == 1) index_tail();
            append(theirs.bytes());
            return true;
        }
        const auto old = mine->decoded(), now = theirs.decoded();
        const auto order = now <=> old;
        if (found != nullptr && order != 0 && old.stamp == now.stamp && old.writer == now.writer)
            found->conflicting_stamps.push_back(now.stamp);
        if (order <= 0) return false;
        mine->assign(theirs.bytes());
        if (rest_) rest_->count(now, old.is_live());
        return true;
    }
    /// Precondition: the key is new, and above those of the tail. `more` writes may follow.
    void append(encoded_write::bytes_view write, std::size_t more = 0) {
        if (size() == 0) return first_.assign(write);
        make_body();
        if (size() == UINT32_MAX) throw std::length_error("a map has too many keys");
        if (size() > max_tail) index_tail();
        auto& pages = rest_->pages;
        if (pages.empty() || pages.back().size() == page_size) {
            const std::size_t room = (std::min)(size() + more, page_size);
            pages.emplace_back().reserve(room);
        }
        rest_->count(pages.back().emplace_back(write).decoded());
        ++rest_->size;
    }

    static std::uint32_t short_hash(std::string_view key) {
        return static_cast<std::uint32_t>(hash(key));
    }

private:
    static constexpr std::size_t page_size = 256, batch_size = 32, max_tail = 4096;

    struct body {
        containers::column<containers::column<encoded_write>> pages;
        hash_trie index; ///< positions plus 1
        containers::tree_map<std::string, std::size_t> collisions;
        containers::column<std::uint64_t> sums; ///< running sums of hashes, one for each page
        std::size_t size = 1, indexed = 0, live = 0;
        stamp_t max_stamp = 0;

        void count(const encoded_write::fields& now, bool was_live = false) {
            live = live + (now.is_live() ? 1 : 0) - (was_live ? 1 : 0);
            max_stamp = (std::max)(max_stamp, now.stamp);
        }
    };

    static std::uint64_t hash(std::string_view key) {
        return wire::content_hash64(std::as_bytes(std::span(key)));
    }
    std::size_t indexed() const { return rest_ ? rest_->indexed : 0; }

    void make_body() {
        if (rest_) return;
        rest_.emplace();
        rest_->count(first_.decoded());
    }
    void index_tail() {
        for (make_body(); rest_->indexed < rest_->size; ++rest_->indexed) {
            const std::size_t at = rest_->indexed;
            const std::string_view key = (*this)[at].key();
            const std::uint64_t hashed = hash(key);
            auto& sums = rest_->sums;
            if (sums.size() == at / page_size) sums.push_back(at == 0 ? 0 : sums.back());
            if (!rest_->index.insert(static_cast<std::uint32_t>(hashed),
                                     static_cast<std::uint32_t>(at + 1)))
                rest_->collisions.try_emplace(std::string(key), at);
            sums.back() += hashed;
        }
    }
    /// Overlaps the cache misses of a batch: first in the index, then in the pages.
    [[gnu::always_inline]] void prefetch(const write_table& other, std::size_t from) const {
        std::array<std::uint32_t, batch_size> hashes{};
        const std::size_t n = (std::min)(batch_size, other.size() - from);
        for (std::size_t i = 0; i < n; ++i) {
            hashes[i] = short_hash(other[from + i].key());
            rest_->index.prefetch(hashes[i]);
        }
        for (std::size_t i = 0; i < n; ++i)
            if (const std::uint32_t number = rest_->index.find(hashes[i]))
                containers::prefetch_ends(&(*this)[number - 1]);
    }

    encoded_write first_;
    containers::aside<body> rest_;
};

} // namespace joinery::crdt::detail
