// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../dot.hpp"
#include "../container/sorted_pages.hpp"
#include "../value/element_hash.hpp"
#include "../value/steady.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// The elements of a set that thousands of replicas have added one each. A chunk would take 200
/// bytes for such an element; here it takes 20. A set of integers from 10,000 replicas has 69 bytes
/// an element with this and 305 without, and an add is a quarter slower. Below 512 it is not used.
///
/// It may refuse any element, and the caller then uses a chunk. So it needs no answer to ids or
/// hashes that collide.
///
/// State      the elements as they came; replica -> its counter and element; a hash table from an
///            element to the first bits of its replica. What was dropped goes with the next
///            rebuild.
/// Invariant  no replica and no element is here twice.
/// Cost       O(log n); O(1) to find that an element is absent.
template <class T>
class scattered_elements {
public:
    /// Names an element until the next change.
    using row = std::uint32_t;
    static constexpr row none = ~row{0};

    std::size_t size() const { return order_.size(); }
    dot dot_of(row at) const { return {order_.key(place(at)), order_.value(place(at)) & low_bits}; }
    const T& value_of(row at) const { return held_in<T>(values_[order_.value(place(at)) >> 7U]); }

    /// The rows in dot order, and then none.
    row first() const { return from({}); }
    row next(row at) const { return from({at / order::room, at % order::room + 1}); }

    row find(replica_id replica) const {
        const row at = from(order_.find(replica));
        return at != none && dot_of(at).replica == replica ? at : none;
    }
    [[gnu::noinline]] row find(const T& value, std::uint64_t hash) const {
        for (std::uint32_t step = 0; step < max_steps; ++step) {
            const std::uint32_t slot = table_[probe(table_, hash, step)];
            if (slot == 0) break;
            if ((slot & low_bits) != tag_of(hash)) continue;
            const std::uint32_t prefix = slot & ~low_bits;
            for (row at = first_with(prefix); has_prefix(at, prefix); at = next(at))
                if (value_of(at) == value) return at;
        }
        return none;
    }

    /// False if it refuses. If it throws, the elements are as they were. Precondition: the element
    /// is not here.
    bool put(const dot& d, const T& value, std::uint64_t hash) {
        if (d.counter > low_bits) return false;
        const std::uint32_t prefix = prefix_of(d.replica);
        int alike = 0;
        for (row at = first_with(prefix); has_prefix(at, prefix); at = next(at))
            if (++alike == max_alike || dot_of(at).replica == d.replica) return false;
        if (values_.size() >= table_.size() / 5 * 4 && !rebuild()) return false;
        const auto packed = static_cast<std::uint32_t>(values_.size() << 7U | d.counter);
        if (!enter(table_, hash, prefix)) return false;
        values_.push_back(value);
        order_.insert(order_.find(d.replica), d.replica, packed);
        return true;
    }

    void drop(row at) noexcept {
        [[maybe_unused]] const auto gone = std::move(values_[order_.value(place(at)) >> 7U]);
        order_.erase(place(at));
    }

private:
    /// A slot is 0, or 25 bits of a replica above seven bits of the hash.
    using table = containers::column<std::uint32_t>;
    /// A value is 25 bits of the element's index above seven bits of its counter.
    using order = sorted_pages<replica_id, std::uint32_t>;
    static constexpr std::uint32_t low_bits = 127, line = 16, max_steps = 16 * line;
    static constexpr int max_alike = 4; ///< replicas with one prefix

    static std::uint32_t prefix_of(replica_id id) {
        return static_cast<std::uint32_t>(id.value >> 32U) & ~low_bits;
    }
    static std::uint32_t tag_of(std::uint64_t hash) {
        return static_cast<std::uint32_t>(hash % low_bits) + 1;
    }
    /// All slots of one cache line, then those of another. The hash is mixed again, since
    /// elements may come in its order.
    static std::size_t probe(const table& in, std::uint64_t hash, std::uint32_t step) {
        const std::uint64_t bits = wire::mix(hash + step / line) >> 32U;
        return wire::as_size(bits * (in.size() / line) >> 32U) * line +
               (static_cast<std::uint32_t>(hash) + step) % line;
    }
    static bool enter(table& into, std::uint64_t hash, std::uint32_t prefix) {
        for (std::uint32_t step = 0; step < max_steps; ++step) {
            std::uint32_t& slot = into[probe(into, hash, step)];
            if (slot != 0) continue;
            slot = prefix | tag_of(hash);
            return true;
        }
        return false;
    }

    static order::place place(row at) { return {at / order::room, at % order::room}; }
    row from(order::place at) const {
        if (!order_.holds(at)) at = {at.page + 1, 0};
        return order_.holds(at) ? static_cast<row>(at.page * order::room + at.index) : none;
    }
    row first_with(std::uint32_t prefix) const {
        return from(order_.find({std::uint64_t{prefix} << 32U}));
    }
    bool has_prefix(row at, std::uint32_t prefix) const {
        return at != none && prefix_of(dot_of(at).replica) == prefix;
    }

    /// Makes room for half as many more. Hashes that collide make it fail for good, so that they
    /// cost one pass.
    bool rebuild() {
        const std::size_t room = size() + size() / 2 + 4 * line;
        if (is_closed_ || room >> 25U != 0) return false;
        table fresh(room + room / 4);
        for (row at = first(); at != none && !is_closed_; at = next(at))
            is_closed_ = !enter(fresh, element_hash(value_of(at)), prefix_of(dot_of(at).replica));
        if (is_closed_) return false;
        containers::column<movable<T>> kept;
        kept.reserve(room);
        for (row at = first(); at != none; at = next(at)) {
            std::uint32_t& packed = order_.value(place(at));
            kept.push_back(std::move(values_[packed >> 7U]));
            packed = static_cast<std::uint32_t>((kept.size() - 1) << 7U) | (packed & low_bits);
        }
        values_ = std::move(kept);
        table_ = std::move(fresh);
        return true;
    }

    containers::column<movable<T>> values_;
    order order_;
    table table_ = table(line);
    bool is_closed_ = false;
};

} // namespace joinery::crdt::detail
