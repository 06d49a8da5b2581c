// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../entries/key_trail.hpp"
#include "dot_blocks.hpp"
#include "sequence_element.hpp"
#include "sequence_items.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>

#include <boost/container/small_vector.hpp>

// An entry of a sequence is a block. Its version is the digest of these bytes: the keys above the
// sequence, the block's name, and for each live dot, upwards: the dot, 1 if its index is negative
// or else 0, the digest of its path, and the element.
namespace joinery::crdt::detail {

/// The bytes of the keys above a sequence. Long ones are hashed once for all its blocks.
class entry_keys {
public:
    template <class K>
    entry_keys followed_by(const K& key) const {
        wire::writer w;
        w.raw(unhashed());
        wire::put(w, key);
        entry_keys longer;
        if (hashed_)
            longer.hashed_ = hashed_->followed_by(w.bytes());
        else if (w.size() > most_unhashed)
            longer.hashed_ = wire::detail::digest_prefix().followed_by(w.bytes());
        else
            longer.keep(w.bytes());
        return longer;
    }

    bool is_hashed() const { return hashed_.has_value(); }
    std::span<const std::byte> unhashed() const { return {unhashed_.data(), size_}; }
    /// Precondition: `rest` begins with unhashed().
    wire::digest digest_with(std::span<const std::byte> rest) const {
        return hashed_ ? hashed_->digest_with(rest) : wire::content_digest(rest);
    }

private:
    static constexpr std::size_t most_unhashed = 256;

    void keep(std::span<const std::byte> bytes) {
        std::ranges::copy(bytes, unhashed_.begin());
        size_ = bytes.size();
    }

    std::optional<wire::detail::digest_prefix> hashed_;
    std::array<std::byte, most_unhashed> unhashed_; ///< not initialised
    std::size_t size_ = 0;
};

/// The bytes that the version of one block is the digest of.
class block_bytes {
public:
    block_bytes(const entry_keys& keys, const dot& name) : keys_(keys) {
        append(keys.unhashed());
        end_at(dot_bytes::put(room_for(head_room), name));
    }

    /// Adds some live dots of the block from a sequence. Precondition: they follow all so far.
    template <class Store>
    void add(const Store& from, const dot_block& some) {
        from.for_runs_in(some, [&](const auto&, const auto& run) {
            append(run);
            steps_ += run.first.in->depth + 1;
        });
    }
    wire::digest digest() const { return keys_.digest_with({bytes_.data(), bytes_.size()}); }
    /// These bytes have the keys and the elements. The wire adds the paths, the runs and a context.
    std::size_t most_on_the_wire() const { return bytes_.size() + steps_ * most_step_bytes; }

private:
    /// Of a step in a path with its owner, and of a run with its interval of dots.
    static constexpr std::size_t most_step_bytes = 64;

    void append(const element_run<characters>& run) {
        head next(run.first, run.counters().first);
        std::byte* at = room_for(run.count * (head_room + wire::max_varint));
        run.for_each_by_dot([&](const sequence_place&, char32_t letter) {
            at = next.put(at);
            at += wire::store_varint(at, letter);
        });
        end_at(at);
    }
    template <class Items>
    void append(const element_run<Items>& run) {
        if constexpr (requires { run.items.has_brackets(); })
            if (!run.items.has_brackets())
                return append(element_run<characters>{run.first, run.items.text, run.count});
        head next(run.first, run.counters().first);
        wire::writer w;
        run.for_each_by_dot([&](const sequence_place&, typename Items::payload element) {
            end_at(next.put(room_for(head_room)));
            w.clear();
            Items::put(w, element);
            append(w.bytes());
        });
    }

    static constexpr std::size_t head_room = 32;

    /// What precedes each element of a run. Within a block, the counters differ only in the first
    /// byte of their varints.
    class head {
    public:
        head(const sequence_place& in_run, std::uint64_t counter) {
            std::byte* const side = dot_bytes::put(bytes_.data(), {in_run.owner(), counter});
            *side = std::byte{in_run.index < 0};
            wire::detail::store_le(side + 1, path_digest(in_run.in));
            size_ = static_cast<std::size_t>(side + 9 - bytes_.data());
            counter_ = std::to_integer<unsigned>(bytes_[8]);
        }
        /// Returns the end. Precondition: `at` has head_room bytes.
        std::byte* put(std::byte* at) {
            std::memcpy(at, bytes_.data(), head_room);
            at[8] = static_cast<std::byte>(counter_++);
            return at + size_;
        }

    private:
        std::array<std::byte, head_room> bytes_{};
        std::size_t size_;
        unsigned counter_;
    };

    std::byte* room_for(std::size_t more) {
        const std::size_t size = bytes_.size();
        bytes_.resize(size + more, boost::container::default_init);
        return bytes_.data() + size;
    }
    void end_at(const std::byte* end) {
        bytes_.resize(static_cast<std::size_t>(end - bytes_.data()),
                      boost::container::default_init);
    }
    void append(std::span<const std::byte> more) {
        end_at(std::ranges::copy(more, room_for(more.size())).out);
    }

    const entry_keys& keys_;
    boost::container::small_vector<std::byte, 3072> bytes_;
    std::size_t steps_ = 0; ///< of the path of each run, and one for the run itself
};

struct block_version {
    wire::digest digest; ///< zero if the block has no dot
    /// How many bytes the entry takes at most on the wire, if that is known.
    std::size_t most_bytes = key_trail::unknown;

    /// Of a block that has these dots of one sequence and those of another. Precondition: they are
    /// live there, and no dot is in both.
    template <class Store>
    static block_version of(const entry_keys& keys, const dot& name, const Store& one,
                            std::uint64_t of_one, const Store& other, std::uint64_t of_other) {
        if ((of_one | of_other) == 0) return {};
        block_bytes bytes(keys, name);
        while ((of_one | of_other) != 0) {
            const bool is_one_next = std::countr_zero(of_one) < std::countr_zero(of_other);
            std::uint64_t& left = is_one_next ? of_one : of_other;
            const std::uint64_t next = left & bits_below(is_one_next ? of_other : of_one);
            bytes.add(is_one_next ? one : other, {name, next});
            left &= ~next;
        }
        return {bytes.digest(), keys.is_hashed() ? key_trail::unknown : bytes.most_on_the_wire()};
    }
    template <class Store>
    static block_version of(const entry_keys& keys, const dot_block& block, const Store& in) {
        return of(keys, block.name, in, block.dots, in, 0);
    }
};

} // namespace joinery::crdt::detail
