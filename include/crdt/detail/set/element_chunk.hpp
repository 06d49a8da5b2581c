// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/chunk_bits.hpp"
#include "../value/element.hpp"
#include "../value/element_hash.hpp"
#include "chunk_column.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// The elements under up to 512 neighbouring counters of one replica.
///
/// State      which offsets are alive, their elements in that order without holes, and the sum of
///            hash(offset, element), which tells equal chunks without reading the elements; a chunk
///            with elements from outside has none, for who wrote them could choose it.
template <class T>
struct element_chunk {
    using column = chunk_column<T>;

    replica_id replica;
    std::uint64_t number = 0;
    chunk_bits alive;
    column items;
    std::uint64_t sum = 0;
    bool summed = true;

    dot dot_at(unsigned offset) const { return {replica, (number << chunk_bits::shift) + offset}; }
    dot first_dot() const {
        unsigned w = 0;
        while (alive.words()[w] == 0) ++w;
        return dot_at(w * 64 + static_cast<unsigned>(std::countr_zero(alive.words()[w])));
    }
    /// How many items stand before the one at an offset.
    std::size_t rank(unsigned offset) const {
        return items.size() == chunk_bits::size ? offset : alive.below(offset);
    }
    /// Precondition: the offset is alive.
    const T& at(unsigned offset) const { return items[rank(offset)]; }

    static std::uint64_t term(unsigned offset, std::uint64_t hash) {
        return wire::mix(hash + (offset + 1) * std::uint64_t{0x9e3779b97f4a7c15U});
    }

    /// Precondition: the offset is not alive.
    void put(unsigned offset, const T& value, std::uint64_t hash) {
        if (alive.none_from(offset))
            items.push_back(value);
        else
            items.insert(place(offset), value);
        alive.set(offset);
        if (summed) sum += term(offset, hash);
    }
    /// Precondition: the offset is alive.
    void replace(unsigned offset, T&& value, std::uint64_t hash) {
        subtract(offset);
        if constexpr (has_slots) {
            const bool had_sum = std::exchange(summed, false); // none if memory runs out
            items.set(rank(offset), std::move(value));
            summed = had_sum;
        } else {
            items[rank(offset)] = std::move(value);
        }
        if (summed) sum += term(offset, hash);
    }
    /// As it was made. Asks for no memory.
    void clear() {
        replica = {};
        number = 0;
        alive = {};
        sum = 0;
        summed = true;
        items = column();
    }
    /// Precondition: the offset is alive.
    void drop(unsigned offset) {
        subtract(offset);
        items.erase(place(offset));
        alive.reset(offset);
        shrink();
    }
    /// Precondition: all of `gone` is alive.
    void drop(const chunk_bits& gone) {
        gone.for_each([&](unsigned offset) { subtract(offset); });
        if (gone == alive) {
            items = column();
        } else if constexpr (has_slots) {
            std::size_t erased = 0;
            gone.for_each([&](unsigned offset) { items.erase(alive.below(offset) - erased++); });
        } else {
            T* from = items.begin();
            T* to = from;
            const auto move_until = [&](T* end) {
                to = to == from ? end : std::move(from, end, to);
            };
            gone.for_each([&](unsigned offset) {
                T* const hole = place(offset);
                move_until(hole);
                from = hole + 1;
            });
            move_until(items.end());
            items.erase(to, items.end());
        }
        alive = alive - gone;
        shrink();
    }

    std::uint64_t term_at(unsigned offset) const { return term(offset, element_hash(at(offset))); }
    /// The sum without some offsets. Precondition: there is a sum, and they are alive.
    std::uint64_t sum_without(const chunk_bits& some) const {
        auto rest = sum;
        some.for_each([&](unsigned offset) { rest -= term_at(offset); });
        return rest;
    }

    /// Calls f(offset, mine, theirs) for the offsets that both have and whose elements differ.
    template <class F>
    void compare(const element_chunk& other, F f) const {
        const auto mine = alive - other.alive, theirs = other.alive - alive;
        if (summed && other.summed && mine.count() + theirs.count() < chunk_bits::size / 8 &&
            sum_without(mine) == other.sum_without(theirs))
            return;
        if (equal_in_common(other)) return;
        std::size_t i = 0, j = 0;
        for (unsigned w = 0; w < chunk_bits::word_count; ++w) {
            const auto m = alive.words()[w], t = other.alive.words()[w];
            for (auto bits = m | t; bits != 0; bits &= bits - 1) {
                const auto bit = bits & (~bits + 1);
                if ((m & t & bit) != 0 && !(items[i] == other.items[j]))
                    f(w * 64 + static_cast<unsigned>(std::countr_zero(bit)), items[i],
                      other.items[j]);
                i += (m & bit) != 0;
                j += (t & bit) != 0;
            }
        }
    }

    /// Becomes what another chunk of its replica and number is. Precondition: it has no elements.
    void take_all(const element_chunk& other) {
        items = other.items; // first, since it may throw
        alive = other.alive;
        sum = other.sum;
        summed = other.summed;
    }

    friend bool operator==(const element_chunk& a, const element_chunk& b) {
        return a.number == b.number && a.alive == b.alive && a.items == b.items;
    }

private:
    static constexpr bool has_slots = std::same_as<column, slot_column<T>>;

    /// What the column's insert and erase take.
    auto place(unsigned offset) {
        if constexpr (has_slots)
            return rank(offset);
        else
            return items.begin() + rank(offset);
    }
    /// Where there is no memory to hash what goes, the sum goes too.
    void subtract(unsigned offset) {
        if (!summed) return;
        try {
            sum -= term_at(offset);
        } catch (...) {
            summed = false;
        }
    }

    /// Gives memory back; where there is none for the smaller column, the larger one stays.
    void shrink() {
        if (items.capacity() <= 2 * items.size() + 8) return;
        try {
            items.shrink_to_fit();
        } catch (...) {}
    }

    /// Whether memory says that all elements under the offsets that both have are equal.
    bool equal_in_common(const element_chunk& other) const {
        if constexpr (!plain_element<T> || std::same_as<T, bool>) {
            return false;
        } else {
            // Between two offsets that one of them lacks, both columns go on alike.
            std::size_t i = 0, j = 0, run = 0;
            for (unsigned w = 0; w < chunk_bits::word_count; ++w) {
                auto mine = alive.words()[w];
                for (auto apart = mine ^ other.alive.words()[w]; apart != 0; apart &= apart - 1) {
                    const auto bit = apart & (~apart + 1);
                    run += ones(mine & (bit - 1));
                    if (!equal_run(i, other, j, run)) return false;
                    const bool here = (mine & bit) != 0;
                    i += run + (here ? 1 : 0);
                    j += run + (here ? 0 : 1);
                    run = 0;
                    mine &= ~(bit | (bit - 1));
                }
                run += ones(mine);
            }
            return equal_run(i, other, j, run);
        }
    }
    bool equal_run(std::size_t i, const element_chunk& other, std::size_t j, std::size_t n) const {
        return n == 0 || std::memcmp(items.data() + i, other.items.data() + j, n * sizeof(T)) == 0;
    }
};

} // namespace joinery::crdt::detail
