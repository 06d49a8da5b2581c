// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../entries.hpp"
#include "../../lattice.hpp"
#include "../../replica_id.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace joinery::crdt {
namespace detail {

/// Each type writes an id as its eight bytes.
inline bool mentions_id(std::span<const std::byte> encoded, replica_id id) {
    std::array<std::byte, 8> form{};
    wire::detail::store_le(form.data(), id.value);
    const std::string_view text(reinterpret_cast<const char*>(encoded.data()), encoded.size());
    return text.find(reinterpret_cast<const char*>(form.data()), 0, form.size()) != text.npos;
}

struct estate_fn {
    template <class S>
    S operator()(const S& s, replica_id id) const {
        if constexpr (wire::reflected<S>) {
            S part{};
            wire::for_each_field<S>(
                [&]<class Field>(Field) { Field::get(part) = (*this)(Field::get(s), id); });
            return part;
        } else {
            // A smaller id loses ties, so last-writer-wins values and their stamps are included.
            const replica_id other{id.value - 1};
            if (mentions_id(wire::encode_nested(s), other)) return s;
            const S without = renamed_fn{}(s, S{}, id, other);
            if (mentions_id(wire::encode_nested(without), id)) return s;
            return difference_fn{}(s, without);
        }
    }
};

} // namespace detail

/// estate(s, id) is the part of s that a replica must merge before it continues to write under
/// `id`: the counts and dots of that id, those of removed elements included. A field from which
/// `renamed` does not remove the id is included whole. O(|s|).
inline constexpr detail::estate_fn estate{};

} // namespace joinery::crdt
