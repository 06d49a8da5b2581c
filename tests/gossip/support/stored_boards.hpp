// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "stored_notes.hpp"

#include <crdt/affected_keys.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/row_map.hpp>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

// Stored boards, and a server that protects parts of them.
namespace stored_boards {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using gossip::sync_status;
using gossip_test::memory_backend;
using gossip_test::memory_place;
using stored_apps::bytes;
using stored_apps::mark_set;
using stored_apps::note_map;

using outline = crdt::ordered_tree<std::string>;
struct card {
    BOOST_HANA_DEFINE_STRUCT(card, (crdt::text, title));
    bool operator==(const card&) const = default;
};
using card_rows = crdt::row_map<std::string, card>;
struct board {
    BOOST_HANA_DEFINE_STRUCT(board, (outline, nodes), (card_rows, cards), (note_map, notes),
                             (mark_set, marks));
    bool operator==(const board&) const = default;
};
using document = gossip::stored_document<board>;
using changes = gossip::changes<board>;
/// All updates have this one type, which saves compile time.
using edit = std::function<void(changes&)>;
using accept_function = std::function<bool(const board&)>;

inline edit inserting(const std::string& node, const std::optional<std::string>& parent) {
    return [=](changes& change) {
        change(&board::nodes,
               [&](outline& all, auto id) { return all.insert(id, node, all.gap(parent)); });
    };
}
inline edit erasing_node(const std::string& node) {
    return [=](changes& change) {
        change(&board::nodes, [&](outline& all, auto id) { return all.erase(id, node); });
    };
}
inline edit writing(const std::string& key, const std::string& text, std::size_t count = 1) {
    return [=](changes& change) { change(&board::notes, stored_notes::writing(key, text, count)); };
}
inline edit erasing_note(const std::string& key) {
    return [=](changes& change) {
        change(&board::notes, [&](note_map& all, auto id) { return all.erase(id, key); });
    };
}
inline edit marking(const std::string& mark) {
    return [=](changes& change) {
        change(&board::marks, [&](mark_set& all, auto id) { return all.add(id, mark); });
    };
}
/// f(title, id) is one call of a mutator.
inline edit on_title(const std::string& key,
                     const std::function<crdt::text(crdt::text&, crdt::replica_id)>& f) {
    return [=](changes& change) {
        change(&board::cards,
               [&](card_rows& all, auto id) { return all.update(id, key, &card::title, f); });
    };
}
inline edit all_of(const std::vector<edit>& edits) {
    return [=](changes& change) {
        for (const edit& each : edits) each(change);
    };
}

inline std::vector<std::string> values_of(const board& state, const std::string& key) {
    const auto* const note = state.notes.find(key);
    return note == nullptr ? std::vector<std::string>{} : note->value();
}

inline bool has_forbidden_mark(const board& delta) {
    const auto is_forbidden = [](const std::string& mark) { return mark.starts_with("forbidden"); };
    return std::ranges::any_of(delta.marks.elements(), is_forbidden);
}
/// Only an admin may change the note "locked", a node whose name begins with "Locked", or the
/// children of the node "Locked".
inline bool needs_admin(const board& state, const board& news) {
    if (crdt::affected_keys(state.notes, news.notes).contains("locked")) return true;
    if (news.nodes == outline{}) return false;
    const outline after = crdt::join(state.nodes, news.nodes);
    for (const std::string& node : crdt::affected_keys(state.nodes, news.nodes))
        if (node.starts_with("Locked") || after.parent(node) == "Locked") return true;
    return false;
}

} // namespace stored_boards
