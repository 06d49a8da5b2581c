// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../wire/codec.hpp"
#include "../value/element.hpp"
#include "copy_charges.hpp"

#include <concepts>
#include <cstddef>
#include <optional>
#include <span>
#include <type_traits>
#include <vector>

namespace joinery::crdt::detail {

/// The payloads (or keys) of many dots on the wire: integers as one block, others one by one.
template <class P>
class payload_column {
public:
    void read(wire::reader& r, std::size_t n) {
        only_.reset();
        const std::size_t before = r.memory_left();
        if constexpr (std::same_as<P, bool>)
            for (std::size_t i = 0; i < n && r.ok(); ++i) wire::get(r, items_.emplace_back());
        else if (n != 1)
            wire::get_column(r, n, items_);
        else if (wire::detail::take_column<P>(r, 1))
            read_one(r);
        if (may_own_memory<P> && n != 0) {
            constexpr std::size_t in_column = wire::detail::column_memory<P> + own_size_charge<P>;
            owned_ = before - r.memory_left() - n * in_column - wire::detail::block_memory;
        }
    }
    std::size_t size() const { return only_ ? 1 : items_.size(); }
    const P& operator[](std::size_t i) const { return only_ ? *only_ : items_[i]; }
    P& operator[](std::size_t i) { return only_ ? *only_ : items_[i]; }
    /// Charges one copy of each item. Precondition: they were read whole.
    void charge_copies(wire::reader& r) const {
        if (owned_ != 0 && wire::detail::shared_keys::charges_copies(r)) r.take_memory(owned_);
    }
    /// For each further dot that refers to a key; see wire::detail::shared_keys.
    void charge_shared(wire::reader& r, std::size_t i) const {
        if (wire::detail::shared_keys::are_charged(r) && r.ok())
            r.take_memory(column_bytes((*this)[i]));
    }

    /// Writes *of(item) for each item.
    template <class Item, class Of>
    static void write(wire::writer& w, std::span<const Item> items, Of of) {
        if constexpr (wire::detail::column_type<P>) {
            if (items.size() == 1) return write_one(w, *of(items[0]));
            std::vector<P> column;
            column.reserve(items.size());
            for (const auto& item : items) column.push_back(*of(item));
            wire::put_column(w, column);
        } else {
            for (const auto& item : items) wire::put(w, *of(item));
        }
    }
    static void write_one(wire::writer& w, const P& item) {
        if constexpr (wire::detail::column_type<P>)
            w.array(std::span<const P>(&item, 1));
        else
            wire::put(w, item);
    }

private:
    void read_one(wire::reader& r) {
        if constexpr (wire::detail::column_type<P>)
            r.array(std::span<P>(&only_.emplace(), 1));
        else if (r.ok())
            wire::get(r, only_.emplace(P{}));
    }

    // A vector<bool> has no elements to point at.
    std::conditional_t<std::same_as<P, bool>, containers::column<P>, std::vector<P>> items_;
    std::optional<P> only_; ///< instead, for the usual delta
    std::size_t owned_ = 0; ///< what reading them was charged, beside the column
};

} // namespace joinery::crdt::detail
