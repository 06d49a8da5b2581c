// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <cstddef>
#include <vector>

#include <crdt/rich_text.hpp>
#include <crdt/row_map.hpp>
#include <wire.hpp>

// One interface for a rich text that is a whole state, and for one that is a field of a row.
namespace rich_holders {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using crdt::replica_id;
using crdt::rich_text;
using crdt::rich_text_content;
using buffer = std::vector<std::byte>;

struct card {
    BOOST_HANA_DEFINE_STRUCT(card, (rich_text, body));
    bool operator==(const card&) const = default;
};
using cards = crdt::row_map<int, card>;
inline constexpr int card_key = 1;

/// An empty text that several users can share. A third party has added the row, so no undo erases
/// it, and no lost delta hides its text.
template <class State>
State shared_start() {
    State start;
    if constexpr (std::same_as<State, cards>) start.add({9}, card_key);
    return start;
}

/// Calls f(rich_text&, id) on the text, and returns the delta of the state.
template <class F>
rich_text update_text(rich_text& state, replica_id self, F f) {
    return f(state, self);
}
template <class F>
cards update_text(cards& state, replica_id self, F f) {
    return state.update(self, card_key, &card::body, f);
}

inline rich_text clear_text(rich_text& state, replica_id self) { return state.clear(self); }
inline cards clear_text(cards& state, replica_id self) { return state.erase(self, card_key); }

inline const rich_text_content& text_of(const rich_text& state) { return state.content(); }
inline const rich_text_content& text_of(const cards& state) {
    static const rich_text_content none;
    const rich_text_content* const found = state.find(card_key, &card::body);
    return found != nullptr ? *found : none;
}

/// A copy that shares no memory and no index with the original.
template <class State>
State through_bytes(const State& state) {
    return wire::decode<State>(wire::encode(state));
}

} // namespace rich_holders
