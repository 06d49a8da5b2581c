// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../dot.hpp"
#include "../container/ordered_chunks.hpp"

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <utility>

namespace joinery::crdt::detail {

/// (replica, number of a chunk) -> its id.
using chunk_directory = ordered_chunks<dot, std::uint32_t>;

/// Goes through the chunks of one replica, from a number on.
class chunk_walk {
public:
    /// Without a directory there are none.
    chunk_walk(const chunk_directory* in, const dot& from) : replica_(from.replica) {
        if (in != nullptr) at_ = in->lower_bound(from);
        look();
    }
    const chunk_directory::value_type& take() {
        const auto& taken = *at_;
        ++at_;
        look();
        return taken;
    }

    std::uint64_t number = 0; ///< of the next chunk; above all numbers if there is none

private:
    void look() {
        const bool more =
            at_ != chunk_directory::const_iterator() && at_->first.replica == replica_;
        number = more ? at_->first.counter : ~std::uint64_t{0};
    }

    replica_id replica_;
    chunk_directory::const_iterator at_;
};

/// Chunks of neighbouring counters. Each has an id while it has items.
///
/// State      a pool, where a chunk's id is its index; a directory of the chunks in dot order.
/// Invariant  a freed chunk's id is used again.
/// Cost       make, find, remove O(log chunks); mostly O(1) for the latest chunks of a replica.
template <class Chunk>
class chunk_places {
public:
    chunk_places() = default;
    /// Chunks that are in order and have items.
    explicit chunk_places(containers::column<Chunk>&& chunks) : pool_(std::move(chunks)) {
        for (const Chunk& c : pool_) ids_.append({{c.replica, c.number}, id_of(c)});
    }

    const chunk_directory& directory() const { return ids_; }
    const Chunk& operator[](std::size_t id) const { return pool_[id]; }
    Chunk& operator[](std::size_t id) { return pool_[id]; }
    /// Precondition: it is one of these.
    std::uint32_t id_of(const Chunk& c) const {
        return static_cast<std::uint32_t>(&c - pool_.data());
    }

    const Chunk* find(replica_id replica, std::uint64_t number) const {
        if (const auto id = hinted(replica, number); id != no_chunk) return &pool_[id];
        const auto at = ids_.find({replica, number});
        return at == ids_.end() ? nullptr : &pool_[at->second];
    }

    /// The chunk of these counters, which is made if there is none.
    std::uint32_t make(replica_id replica, std::uint64_t number) {
        const auto id = hinted(replica, number);
        return id != no_chunk ? id : make_hinted({replica, number});
    }

    /// Asks for no memory.
    [[gnu::noinline]] void remove(std::uint32_t id) {
        ids_.erase(directory().find({pool_[id].replica, pool_[id].number}));
        pool_[id].clear();
        pool_[id].number = std::exchange(free_, id);
    }

private:
    static constexpr std::size_t max_chunks = std::size_t{1} << 25;
    static constexpr std::size_t hint_count = 256;
    static constexpr auto no_chunk = ~std::uint32_t{0};

    std::size_t hint_of(replica_id replica, std::uint64_t number) const {
        return static_cast<std::uint32_t>(replica.value + 97 * number) & (hints_.size() - 1);
    }
    std::uint32_t hinted(replica_id replica, std::uint64_t number) const {
        if (hints_.empty()) return no_chunk;
        const std::uint32_t id = hints_[hint_of(replica, number)];
        const Chunk& c = pool_[id];
        return c.replica == replica && c.number == number && c.items.size() != 0 ? id : no_chunk;
    }
    [[gnu::noinline]] std::uint32_t make_hinted(const dot& key) {
        if (pool_.size() >= 2) hints_.resize(pool_.size() < 16 ? 16 : hint_count);
        const auto at = directory().lower_bound(key);
        const bool known = at != directory().end() && at->first == key;
        if (!known) ids_.insert(at, {key, fresh_id()});
        const std::uint32_t id = known ? at->second : occupy(key.replica, key.counter);
        if (!hints_.empty()) hints_[hint_of(key.replica, key.counter)] = id;
        return id;
    }

    /// A free chunk, the first of those.
    std::uint32_t fresh_id() {
        if (free_ == no_chunk) {
            if (pool_.size() == max_chunks) throw std::length_error("too many chunks");
            pool_.emplace_back().number = no_chunk;
            free_ = static_cast<std::uint32_t>(pool_.size() - 1);
        }
        return free_;
    }
    std::uint32_t occupy(replica_id replica, std::uint64_t number) {
        const auto id = free_;
        free_ = static_cast<std::uint32_t>(pool_[id].number);
        pool_[id].replica = replica;
        pool_[id].number = number;
        return id;
    }

    chunk_directory ids_;
    containers::column<Chunk> pool_;
    containers::column<std::uint32_t> hints_; ///< the chunks last written to, by a hash
    std::uint32_t free_ = no_chunk;           ///< each free chunk has the number of the next
};

} // namespace joinery::crdt::detail
