// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/mv_register.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <variant>

namespace joinery::gossip::detail {

/// A run and an index. Slot 0 holds the name of the run's member.
using slot_id = std::pair<crdt::replica_id, std::uint64_t>;

template <class K, class V>
using slot_entry =
    std::pair<crdt::detail::checked<K>, crdt::detail::content_of<crdt::detail::checked<V>>>;
template <class K, class V>
using slot_content = std::variant<std::monostate, std::string, slot_entry<K, V>>;
template <class K, class V>
using slot_store = crdt::dot_map<slot_id, crdt::dot_fun<slot_content<K, V>>>;

inline crdt::causal_context dots_up_to(crdt::replica_id run, std::uint64_t last) {
    crdt::causal_context dots;
    if (last != 0) dots.add({run, 1, last});
    return dots;
}

/// No run counts this far. An id whose dots are claimed beyond it is given up.
inline constexpr std::uint64_t last_slot_counter = crdt::max_count / 2;

/// The id that a run writes under. Each member derives it from the context, so all agree on it.
inline crdt::replica_id writer_of(std::uint64_t run, const crdt::causal_context& seen) {
    while (seen.last({run}) > last_slot_counter) ++run;
    return {run};
}

} // namespace joinery::gossip::detail
