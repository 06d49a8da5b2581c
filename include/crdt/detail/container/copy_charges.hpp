// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "ordered_chunks.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <new>
#include <tuple>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <vector>

// A reader is charged for each value that it reads. These charge it for the copies that a decoder
// then makes, before it makes them.
namespace joinery::crdt::detail {

/// False if no value of this type has memory outside of itself.
template <class T>
inline constexpr bool may_own_memory = !std::is_trivially_destructible_v<T>;

/// What wire::get charges for the object itself, and not for what it owns.
template <class T>
inline constexpr std::size_t own_size_charge = wire::native<T> ? sizeof(T) : 0;

/// What a type with functions of its own owns, only those functions can tell. That takes as much
/// memory as a copy, so `payer` fails if it has too little left.
template <class T>
std::size_t memory_of_reading(wire::reader& payer, const T& value) {
    // A program's own reader may have what those functions need, and a plain one lacks.
    if (!payer.ok() || typeid(payer) != typeid(wire::reader)) return 0;
    std::vector<std::byte> bytes;
    try {
        bytes = wire::encode_nested(value);
    } catch (const std::bad_alloc&) {
        throw;
    } catch (...) {
        return 0; // a type may read values that it refuses to write
    }
    wire::reader r(bytes, {SIZE_MAX, SIZE_MAX, SIZE_MAX, SIZE_MAX});
    r.take_memory(r.memory_left() - payer.memory_left());
    r.take_memory(bytes.size());
    const std::size_t before = r.memory_left();
    T again{};
    wire::get(r, again);
    if (r.error().code != wire::errc::too_large)
        return before - r.memory_left() - own_size_charge<T>;
    payer.fail(wire::errc::too_large);
    return 0;
}

/// The memory that a copy of a value takes beside the object itself. It may fail the reader.
template <class T>
std::size_t owned_memory([[maybe_unused]] wire::reader& r, [[maybe_unused]] const T& value) {
    using wire::detail::block_memory;
    std::size_t all = 0;
    if constexpr (!may_own_memory<T>) {
        return all;
    } else if constexpr (wire::detail::is_string<T>) {
        return value.size() > T().capacity() ? value.size() + block_memory : 0;
    } else if constexpr (wire::detail::is_vector<T>) {
        using item = typename T::value_type;
        if constexpr (may_own_memory<item>)
            for (const item& each : value) all += detail::owned_memory(r, each);
        return value.empty() ? 0 : all + value.size() * sizeof(item) + block_memory;
    } else if constexpr (wire::detail::is_tuple<T>) {
        std::apply([&](const auto&... each) { ((all += detail::owned_memory(r, each)), ...); },
                   value);
        return all;
    } else if constexpr (requires { requires std::same_as<typename T::wraps_key, T>; }) {
        return detail::owned_memory(r, value.key);
    } else if constexpr (std::same_as<T, wire::unknown_members>) {
        return value.empty() ? 0 : value.bytes().size() + block_memory;
    } else if constexpr (wire::detail::field_coded<T> && !wire::native<T>) {
        wire::for_each_field<T>(
            [&]<class Field>(Field) { all += detail::owned_memory(r, Field::get(value)); });
        return all;
    } else {
        return detail::memory_of_reading(r, value);
    }
}

/// Charges a copy of a value; false if the reader has failed.
template <class T>
bool charge_copy(wire::reader& r, const T& value) {
    if (may_own_memory<T> && wire::detail::shared_keys::charges_copies(r))
        r.take_memory(detail::owned_memory(r, value));
    return r.ok();
}

/// Copies of which each is freed before the next is made: the largest counts.
class passing_copies {
public:
    /// False if the reader has failed.
    template <class T>
    bool charge(wire::reader& r, const T& value) {
        if (!may_own_memory<T> || !wire::detail::shared_keys::charges_copies(r)) return r.ok();
        const std::size_t owned = detail::owned_memory(r, value);
        if (owned > largest_) r.take_memory(owned - std::exchange(largest_, owned));
        return r.ok();
    }

private:
    std::size_t largest_ = 0;
};

/// An ordered_chunks copies the first key of each chunk, and of each twig, into a head. These
/// charge the copies that a change is about to make, and return false if the reader has failed.
struct insert_charges {
    /// The key and the heads, for an insertion where seek() has not found the key.
    template <class Map>
    static bool at(wire::reader& r, const Map& map, const typename Map::spot& absent,
                   const typename Map::key_type& key) {
        if constexpr (may_own_memory<typename Map::key_type>)
            if (map.size_of(absent.at.twig, absent.at.chunk) == Map::full_chunk) [[unlikely]]
                of_split(r, map, absent.at, key);
        return detail::charge_copy(r, key);
    }
    /// The same for an insertion before an entry or the end.
    template <class Map>
    static bool before(wire::reader& r, const Map& map, typename Map::const_iterator next,
                       const typename Map::key_type& key) {
        return at(r, map, {nullptr, map.place_before(next, key)}, key);
    }
    /// The heads alone, for one more entry of a map that has only been appended to.
    template <class Map>
    static bool of_append(wire::reader& r, const Map& map, const typename Map::key_type& key) {
        if constexpr (may_own_memory<typename Map::key_type>)
            if (!map.empty() && map.size() % Map::full_chunk == 0) [[unlikely]]
                of_split(r, map, end_of(map), key);
        return r.ok();
    }
    /// The heads alone, for making a map of a sequence.
    template <class Map>
    static bool of_sequence(wire::reader& r, typename Map::sequence& all) {
        const auto& chunks = all.chunks();
        if (!may_own_memory<typename Map::key_type> || chunks.size() < 2) return r.ok();
        for (std::size_t i = 0; i < chunks.size(); ++i) {
            const auto& first = (*chunks[i].front()).first;
            of_head(r, first);
            if (i % Map::twig_room == 0) of_head(r, first);
        }
        return r.ok();
    }

private:
    /// behind_all() of a map whose last chunk is full.
    template <class Map>
    static typename Map::place end_of(const Map& map) {
        if (!map.tree_) return {0, 0, Map::full_chunk};
        const auto& twigs = map.tree_->twigs;
        return {twigs.size() - 1, twigs.back().chunks.size() - 1, Map::full_chunk};
    }
    template <class K>
    static void of_head(wire::reader& r, const K& key) {
        if (chunk_head<K>::copies(key)) detail::charge_copy(r, key);
    }
    /// It follows grow_tree(), split() and split_twig().
    template <class Map>
    static void of_split(wire::reader& r, const Map& map, const typename Map::place& at,
                         const typename Map::key_type& key) {
        const auto* const full = map.first_of(at.twig, at.chunk);
        const bool is_last =
            !map.tree_ || &map.chunk_at(at) == &map.tree_->twigs.back().chunks.back();
        if (!map.tree_) {
            of_head(r, (*full[0]).first); // of the first chunk
            of_head(r, (*full[0]).first); // of the first twig
        } else if (const auto& heads = map.tree_->twigs[at.twig].firsts;
                   heads.size() == Map::twig_room) {
            const std::size_t cut = is_last ? Map::twig_room - 1 : Map::twig_room / 2;
            if (const auto* const copied = heads[cut].copy()) detail::charge_copy(r, *copied);
        }
        const bool is_behind = is_last && at.index == Map::full_chunk;
        of_head(r, is_behind ? key : (*full[Map::full_chunk / 2]).first);
    }
};

} // namespace joinery::crdt::detail
