// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "text.hpp"

#include <concepts>
#include <utility>

namespace joinery::crdt {

/// Calls f(splice) for each change between two states of one text, as `text::merge<Unit>` does. It
/// is for a text in a map, whose watch gives both states. O(n log n).
template <text_unit Unit, std::invocable<const splice&> F>
void for_each_splice(const text_content& before, const text_content& after, F f) {
    const auto dots_of = [](const text_content& content) {
        causal_context dots;
        content.for_each([&](const dot& d, const auto&) { dots.add(d); });
        return dots;
    };
    text earlier = detail::causal_access::make<text>(before, dots_of(before));
    causal_context seen = dots_of(after);
    seen.merge(earlier.context());
    earlier.merge<Unit>(detail::causal_access::make<text>(after, std::move(seen)), std::move(f));
}
/// The same for a text in a row.
template <text_unit Unit, std::invocable<const splice&> F>
void for_each_splice(const text& before, const text& after, F f) {
    for_each_splice<Unit>(before.content(), after.content(), std::move(f));
}

} // namespace joinery::crdt
