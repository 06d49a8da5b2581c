// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/dot_view.hpp"
#include "dot_blocks.hpp"
#include "sequence_element.hpp"

#include <cstddef>
#include <cstdint>

// A sequence, perhaps below keys, as the code for any store of dots sees it: dot by dot.
namespace joinery::crdt::detail {

template <class View>
inline constexpr bool views_sequence = false;
template <class Items>
inline constexpr bool views_sequence<keyed_view<dot, sequence_element<Items>>> = true;
template <class K, class Rest>
inline constexpr bool views_sequence<keyed_view<K, Rest>> = views_sequence<Rest>;

/// A sequence itself, and no map of sequences.
template <class Store>
concept is_sequence = requires { typename Store::items; };

/// What a view of an element of a sequence, perhaps below keys, says of the element itself.
template <class View>
auto& element_of(View& v) {
    if constexpr (requires { v.below; })
        return detail::element_of(v.below);
    else
        return v;
}

/// Never read: sequences have bytes of their own, see sequence_codec.
template <class View>
struct no_columns {
    void read(wire::reader& r, std::size_t n);
    View at(std::size_t i) const;
};

/// A function of (name, live dots of that block) that calls f(dot, view) for each, upwards.
template <class Store, class F>
auto dot_visitor(const Store& store, F& f) {
    return [&store, &f](const dot& name, std::uint64_t dots) {
        store.for_runs_in({name, dots}, [&](typename Store::view v, const auto& run) {
            run.for_each_by_dot([&](const sequence_place& place, const auto& value) {
                element_of(v).place = place;
                element_of(v).value = value;
                f(dot{name.replica, place.counter()}, std::as_const(v));
            });
        });
    };
}

} // namespace joinery::crdt::detail
