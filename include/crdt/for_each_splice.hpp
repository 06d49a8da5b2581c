// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/shared/text_replacement.hpp"
#include "text.hpp"

#include <concepts>
#include <utility>

namespace joinery::crdt {

/// Calls f(splice) for each change between two states of one text, as `text::merge<Unit>` does. It
/// compares both whole texts; gossip::text_at gives a watch that does not.
template <text_unit Unit, std::invocable<const splice&> F>
void for_each_splice(const text_content& before, const text_content& after, F f) {
    const auto found = detail::text_replacement(before, after, nullptr).template changes<Unit>();
    for (const splice& each : found.splices()) f(each);
}
/// The same for a text in a row.
template <text_unit Unit, std::invocable<const splice&> F>
void for_each_splice(const text& before, const text& after, F f) {
    for_each_splice<Unit>(before.content(), after.content(), std::move(f));
}

} // namespace joinery::crdt
