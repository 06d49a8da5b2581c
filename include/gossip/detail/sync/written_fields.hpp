// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/detail/shared/delta_effects.hpp"
#include "../../../crdt/entries.hpp"

// A live delta has written one field of many. These do next to nothing for the others.
namespace joinery::gossip::detail {

template <class S>
bool is_unwritten(const S& value) {
    return crdt::equal(value, crdt::detail::bottom_of<S>());
}

/// into = crdt::difference(value, known). The struct may have initialised a field of `into`.
template <class S>
void assign_difference(S& into, const S& value, const S& known) {
    if constexpr (wire::reflected<S>) {
        wire::for_each_field<S>([&]<class Field>(Field) {
            detail::assign_difference(Field::get(into), Field::get(value), Field::get(known));
        });
    } else if (!detail::is_unwritten(value) || !detail::is_unwritten(into)) {
        into = crdt::difference(value, known);
    }
}

/// value = crdt::difference(value, known), without a copy of a field whose dots are all unseen.
template <class S>
void drop_known(S& value, const S& known) {
    if constexpr (wire::reflected<S>) {
        wire::for_each_field<S>(
            [&]<class Field>(Field) { detail::drop_known(Field::get(value), Field::get(known)); });
    } else if (!detail::is_unwritten(value)) {
        if constexpr (crdt::detail::causal_type<S>)
            if (value.context().intersection(known.context()).empty()) return;
        value = crdt::difference(value, known);
    }
}

/// If not, crdt::context(value) is bottom.
template <class S>
bool may_have_dots(const S& value) {
    bool any = false;
    if constexpr (wire::reflected<S>) {
        wire::for_each_field<S>(
            [&]<class Field>(Field) { any = any || detail::may_have_dots(Field::get(value)); });
    } else if constexpr (requires { value.context_part(); }) {
        any = !detail::is_unwritten(value);
    }
    return any;
}

/// If not, none of its causal contexts lies below keys, which each piece of it would repeat.
template <class S>
bool may_have_keyed_dots(const S& value) {
    bool any = false;
    if constexpr (wire::reflected<S>) {
        wire::for_each_field<S>([&]<class Field>(Field) {
            any = any || detail::may_have_keyed_dots(Field::get(value));
        });
    } else if constexpr (!crdt::detail::causal_type<S>) {
        any = crdt::detail::is_causal<S>() && detail::may_have_dots(value);
    }
    return any;
}

/// into = crdt::context(value), likewise.
template <class S>
void assign_context(S& into, const S& value) {
    if constexpr (wire::reflected<S>) {
        wire::for_each_field<S>([&]<class Field>(Field) {
            detail::assign_context(Field::get(into), Field::get(value));
        });
    } else if (detail::may_have_dots(value) || !detail::is_unwritten(into)) {
        into = crdt::context(value);
    }
}

} // namespace joinery::gossip::detail
