// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/entries.hpp"

// A cancelled dot does not say whether it was removed or overwritten. Merged ahead of the dot that
// replaced it, it reads as a removal. So live dots can be cut anywhere, but a cancellation travels
// with its replacement, or under a guard: dots that the receiver must have seen before it merges.
namespace joinery::gossip::detail {

/// Those of the dots that a state or a delta claims and does not hold.
template <crdt::replicated State>
State cancellations_among(const State& of, const State& dots) {
    const crdt::detail::known_keys no_entries({}, {});
    return crdt::answer(of, no_entries.ids(), dots);
}

/// The dots that a state or a delta claims and does not hold. O(|of|).
template <crdt::replicated State>
State cancellations(const State& of) {
    if constexpr (crdt::detail::is_causal<State>()) {
        return detail::cancellations_among(of, crdt::context(of));
    } else {
        return State{};
    }
}

/// The guard of any cancellation of `of`: its live dots, without their payloads. O(|of|).
template <crdt::replicated State>
State live_dots(const State& of) {
    return crdt::difference(crdt::context(of), detail::cancellations(of));
}

/// Whether the context of a state has all of these dots. O(|dots| log n) for the types of crdt/.
template <class State>
bool has_seen(const State& state, const State& dots) {
    bool all = true;
    if constexpr (!crdt::detail::is_causal<State>()) {
        return true;
    } else if constexpr (wire::reflected<State>) {
        wire::for_each_field<State>([&]<class Field>(Field) {
            all = all && detail::has_seen(Field::get(state), Field::get(dots));
        });
    } else if constexpr (requires {
                             typename State::store;
                             dots.context().leq(state.context());
                         }) {
        all = dots.context().leq(state.context());
    } else if constexpr (requires {
                             typename State::fields_of;
                             *state.find(dots.begin()->first);
                         }) {
        for (const auto& [key, value] : dots) {
            const auto* own = state.find(key);
            all = all && own != nullptr && detail::has_seen(*own, value);
        }
    } else {
        all =
            crdt::is_bottom(dots) || crdt::is_bottom(crdt::difference(dots, crdt::context(state)));
    }
    return all;
}

} // namespace joinery::gossip::detail
