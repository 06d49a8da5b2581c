// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/dot_store.hpp"
#include "position.hpp"

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

namespace joinery::crdt::detail {

/// What stands under a dot of an ordered tree: where an insertion or a move has put a node. With
/// turn 0 it says only that the node exists.
template <class Node>
struct placement {
    static constexpr std::string_view schema_name = "placement";
    using schema_parameters = std::tuple<Node>;

    std::uint64_t turn = 0;
    std::optional<Node> parent;
    std::string position;

    bool is_existence() const { return turn == 0; }
    /// The same at the top of the tree.
    placement at_top() const { return {turn, std::nullopt, position}; }

    void write(wire::writer& w) const {
        w.varint(turn);
        if (is_existence()) return;
        wire::put(w, parent);
        wire::put(w, position);
    }
    void read(wire::reader& r) {
        *this = {r.varint(), std::nullopt, {}};
        if (is_existence()) return;
        wire::get(r, parent);
        wire::get(r, position);
        if (position.empty() || position.size() > max_position) r.fail(wire::errc::bad_value);
    }
    friend bool operator==(const placement&, const placement&) = default;
};

/// It saturates. A move still takes effect then, since it cancels the placements that it has seen.
inline std::uint64_t next_turn(std::uint64_t turn) {
    return turn == (std::numeric_limits<std::uint64_t>::max)() ? turn : turn + 1;
}

/// A placement in a store, with its dot; or none.
template <class Node>
struct dotted_placement {
    const placement<Node>* value = nullptr;
    dot source;

    explicit operator bool() const { return value != nullptr; }
    const placement<Node>* operator->() const { return value; }
    /// The greatest (turn, dot) wins.
    bool beats(const dotted_placement& other) const {
        if (!*this || !other) return value != nullptr;
        return std::tie(other->turn, other.source) < std::tie(value->turn, source);
    }
};

/// What some dots of one node say.
template <class Node>
struct node_summary {
    std::optional<dot> existence; ///< one of the dots that say that it exists
    dotted_placement<Node> winner;

    node_summary() = default;
    /// Of the dots of `entry`, which may be null, for which counts(dot) holds.
    template <class Counts>
    node_summary(const dot_fun<placement<Node>>* entry, Counts counts) {
        if (entry == nullptr) return;
        for (const auto& [d, each] : entry->payloads()) {
            if (!counts(d)) continue;
            if (each.is_existence())
                existence = d;
            else if (const dotted_placement<Node> rival{&each, d}; rival.beats(winner))
                winner = rival;
        }
    }
    explicit node_summary(const dot_fun<placement<Node>>* entry)
        : node_summary(entry, [](const dot&) { return true; }) {}

    /// None if the node does not exist.
    dotted_placement<Node> place() const { return existence ? winner : dotted_placement<Node>{}; }
};

} // namespace joinery::crdt::detail
