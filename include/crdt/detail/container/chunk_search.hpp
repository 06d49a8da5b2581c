// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/prefetch.hpp"
#include "chunk_head.hpp"
#include "chunk_slot.hpp"
#include "compare_keys.hpp"
#include "plain_algorithms.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <string>
#include <type_traits>

namespace joinery::crdt::detail {

/// Finds keys in an ordered_chunks. A small tree is in the cache, so its search is short. That of
/// a large tree spends instructions on prefetches.
template <class Map>
class chunk_search {
    using key_type = typename Map::key_type;
    using entry = typename Map::value_type;
    using place = typename Map::place;
    using spot = typename Map::spot;
    using slot = typename Map::slot;
    using chunk = typename Map::chunk;
    using head = typename Map::head;
    using heads = typename Map::heads;
    using sought = typename head::sought;

public:
    [[gnu::noinline]] static spot find(const Map& in, key_view<key_type> key) {
        if (!in.tree_) return find_in_cache(in.first_of(0, 0), in.size_of(0, 0), {}, key);
        const sought wanted(key);
        const bool is_large = in.is_large();
        place at = is_large ? chunk_in_large(in, wanted) : chunk_in_small(in, wanted);
        const chunk& here = in.chunk_at(at);
        if constexpr (Map::indexed) {
            if (const slot* const guess = here.guess(key)) {
                detail::prefetch_payload(**guess);
                at.index = static_cast<std::size_t>(guess - here.data());
                if ((**guess).first == key) return {const_cast<entry*>(&**guess), at};
            }
        } else if (is_large) {
            detail::prefetch_slots(here.data(), here.size());
        }
        if (is_text<key_type> && !is_large) return find_in_cache(here.data(), here.size(), at, key);
        return find_among(here.data(), here.size(), at, key);
    }

    /// Searches for many keys in batches, so that their cache misses overlap. That halves the time
    /// to merge 30 keys into 500,000.
    class batch {
    public:
        /// Where the key of `next` is or belongs. Precondition: it is called for each entry of
        /// another map in turn.
        place locate(const Map& in, typename Map::const_iterator next) {
            const std::size_t i = calls_++ % pending_.size();
            if (i == 0 && in.tree_ && in.is_large()) prefetch(in, next);
            // An insert may have moved what was found.
            if (size_then_ == 0 || size_then_ != in.size()) return find(in, next->first).at;
            return finish(in, pending_[i]);
        }

    private:
        struct pending_search {
            const entry* wanted;
            place at;
            const slot* guess;
        };

        /// Finds the chunks for the next keys. Each loop prefetches what the next one reads: heads,
        /// chunks, entries, and what those point to.
        [[gnu::noinline]] void prefetch(const Map& in, typename Map::const_iterator rest) {
            pending_search* const first = pending_.data();
            pending_search* end = first;
            for (; end != first + pending_.size() && rest != in.end(); ++rest)
                *end++ = {&*rest, group_of(in, sought(rest->first)), nullptr};
            for (auto* each = first; each != end; ++each) {
                each->at = chunk_in_group(in, each->at, sought(each->wanted->first));
                containers::prefetch_ends(&in.chunk_at(each->at));
            }
            for (auto* each = first; each != end; ++each) {
                const chunk& here = in.chunk_at(each->at);
                if constexpr (Map::indexed) each->guess = here.guess(each->wanted->first);
                if (each->guess != nullptr)
                    containers::prefetch_ends(&**each->guess);
                else
                    detail::prefetch_slots(here.data(), here.size());
            }
            for (auto* each = first; each != end; ++each)
                if (each->guess != nullptr) detail::prefetch_payload(**each->guess);
            size_then_ = in.size();
        }
        static place finish(const Map& in, const pending_search& search) {
            const key_type& key = search.wanted->first;
            const chunk& here = in.chunk_at(search.at);
            place at = search.at;
            if (search.guess != nullptr && detail::key_equal((**search.guess).first, key))
                at.index = static_cast<std::size_t>(search.guess - here.data());
            else
                at.index = index_among(here.data(), here.size(), key);
            return at;
        }

        std::array<pending_search, 16> pending_;
        std::size_t calls_ = 0;
        std::size_t size_then_ = 0; ///< of the map, when the batch was prefetched
    };

private:
    /// A twig is searched in groups of chunks: two rounds of cache misses instead of five.
    static constexpr std::size_t group = Map::indexed ? 8 : Map::twig_room;

    [[gnu::always_inline]] static place chunk_in_small(const Map& in, const sought& key) {
        const std::size_t twig = responsible(in.tree_->firsts, key);
        return {twig, responsible(in.tree_->twigs[twig].firsts, key), 0};
    }
    [[gnu::always_inline]] static std::size_t responsible(const heads& all, const sought& key) {
        if (all.size() == 1) return 0;
        const head* at = all.data();
        const auto pass = [&] [[gnu::always_inline]] (std::size_t n) {
            at += n & (static_cast<std::size_t>(at[n].is_above(key)) - 1);
        };
        // After the first step a power of two is left, which is cheap to halve.
        std::size_t left = std::bit_floor(all.size() - 1);
        pass(all.size() - left);
        while ((left /= 2) != 0) pass(left);
        return static_cast<std::size_t>(at - all.data());
    }

    [[gnu::noinline]] static place chunk_in_large(const Map& in, const sought& key) {
        const place at = group_of(in, key);
        if (Map::indexed) prefetch_group(in.tree_->twigs[at.twig].chunks, at.chunk);
        return chunk_in_group(in, at, key);
    }
    /// The first chunk of the group that is responsible for a key.
    static place group_of(const Map& in, const sought& key) {
        const std::size_t twig = part_of(in.tree_->firsts.data(), in.tree_->firsts.size(), key);
        if constexpr (group >= Map::twig_room) return {twig, 0, 0};
        const heads& all = in.tree_->twigs[twig].firsts;
        for (std::size_t i = group; i < all.size(); i += group) containers::prefetch(&all[i]);
        const std::size_t groups = (all.size() - 1) / group + 1;
        const std::size_t first = group * part_of(all.data(), groups, key, group);
        prefetch_group(all, first);
        return {twig, first, 0};
    }
    static place chunk_in_group(const Map& in, place at, const sought& key) {
        const heads& all = in.tree_->twigs[at.twig].firsts;
        at.chunk += part_of(&all[at.chunk], (std::min)(group, all.size() - at.chunk), key);
        return at;
    }
    /// Which of n parts, whose heads are `step` apart, is responsible for a key.
    static std::size_t part_of(const head* firsts, std::size_t n, const sought& key,
                               std::size_t step = 1) {
        return partition_place<Map::indexed>(
            n - 1, [&](std::size_t i) { return !firsts[(i + 1) * step].is_above(key); });
    }
    [[gnu::always_inline]] static void prefetch_group(const auto& all, std::size_t first) {
        for (std::size_t i = 0; i < group; ++i)
            containers::prefetch(&all[(std::min)(first + i, all.size() - 1)]);
    }

    [[gnu::always_inline]] static spot find_among(const slot* first, std::size_t n, place at,
                                                  key_view<key_type> key) {
        at.index = index_among(first, n, key);
        const bool is_there = at.index != n && !detail::key_less(key, (*first[at.index]).first);
        return {is_there ? const_cast<entry*>(&*first[at.index]) : nullptr, at};
    }
    /// The same for a small map. Strings are compared without prefetches, until one is equal.
    [[gnu::always_inline]] static spot find_in_cache(const slot* first, std::size_t n, place at,
                                                     key_view<key_type> key) {
        if constexpr (is_text<key_type>) {
            for (at.index = 0; at.index != n;) {
                const std::size_t middle = (at.index + n) / 2;
                const text_order order = detail::order_of((*first[middle]).first, key);
                if (order.a == order.b)
                    return {const_cast<entry*>(&*first[middle]), {at.twig, at.chunk, middle}};
                if (order.a < order.b)
                    at.index = middle + 1;
                else
                    n = middle;
            }
            return {nullptr, at};
        } else {
            return find_among(first, n, at, key);
        }
    }
    /// The first of n slots whose key is not below `key`.
    [[gnu::always_inline]] static std::size_t index_among(const slot* first, std::size_t n,
                                                          key_view<key_type> key) {
        if constexpr (std::is_same_v<key_type, std::string>) {
            return place_of_string(first, n, key);
        } else {
            const slot* from = first;
            while (n != 0) {
                const slot* const middle = from + n / 2;
                const bool goes_on = (**middle).first < key;
                from = goes_on ? middle + 1 : from;
                n = goes_on ? (n - 1) / 2 : n / 2;
            }
            return static_cast<std::size_t>(from - first);
        }
    }
};

} // namespace joinery::crdt::detail
