// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/codec.hpp"
#include "../../wire/fields.hpp"
#include "../lattice.hpp"
#include "pieces.hpp"

#include <cstddef>

// What a state transfer does with large deltas, without a copy of their entries.
namespace joinery::crdt::detail {

/// A value that is only destroyed afterwards. That of a derived type does not convert, since such
/// a type may join in another way.
template <class S>
struct spent {
    S& value;
};

/// crdt::merge, which may move entries out of `from`.
template <class S>
bool merge_moved(S& into, spent<S> from, report* found) {
    if constexpr (wire::reflected<S>) {
        bool grew = false;
        wire::for_each_field<S>([&]<class Field>(Field) {
            using part = spent<typename Field::template type<S>>;
            grew |= detail::merge_moved(Field::get(into), part{Field::get(from.value)}, found);
        });
        return grew;
    } else if constexpr (requires { into.merge_moved(from, found); }) {
        return into.merge_moved(from, found);
    } else {
        return merge_fn{}(into, from.value, found);
    }
}

template <class S>
bool write_piece_of(wire::writer& w, const S& s, piece_cursor& at) {
    if constexpr (wire::detail::field_coded<S>) {
        const auto current = at.resume<std::size_t>();
        bool is_written = false;
        std::size_t number = 0;
        wire::for_each_field<S>([&]<class Field>(Field) {
            if (!current || number++ != *current) return;
            w.varint(1);
            w.fixed32(Field::wire_id);
            const std::size_t start = w.begin_sized();
            is_written = detail::write_piece_of(w, Field::get(s), at);
            w.end_sized(start);
            at.pause(*current);
        });
        return is_written;
    } else if constexpr (!wire::reflected<S> && has_pieces<S> &&
                         requires { s.write_piece(w, at); }) {
        return s.write_piece(w, at);
    } else {
        return false;
    }
}

/// Writes the nested form of next_piece(), if that lies within one map of undivided values.
/// Otherwise it returns false, and neither the writer nor the cursor is of further use.
template <class S>
bool write_next_piece(wire::writer& w, const S& s, piece_cursor& at, std::size_t entries) {
    at.begin_piece(entries);
    return detail::write_piece_of(w, s, at);
}

} // namespace joinery::crdt::detail
