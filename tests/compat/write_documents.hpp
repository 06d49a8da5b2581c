// SPDX-License-Identifier: Apache-2.0
#pragma once

// The kinds of data that release 0.9 added.

#include "documents.hpp"
#include "write_states.hpp"

#include <crdt/undo_history.hpp>

namespace compat::documents_writer {

using states_writer::ann;
using states_writer::bob;

inline void add_card(stored_planner& doc, const std::string& card) {
    doc.update(&planner::cards,
               [&](board& all, auto id) { return all.insert(id, card, all.gap({}, 0)); });
}

/// An undo writes the erased word again, at a kind of place that typing rarely takes.
inline void write_title(stored_planner& doc) {
    crdt::undo_history<planner> history;
    doc.update(&planner::title, [](auto& t, auto id) { return t.insert(id, 0, "our big plan"); });
    doc.update(history.record(&planner::title, [](auto& t, auto id) { return t.erase(id, 4, 4); }));
    doc.update(history.undo());
}

/// The phone ends with a refused update, an accepted one after it, and one that it has not sent.
inline void first_runs(const path& folder, stored_planner& laptop) {
    auto server = open_planner(folder / "server", 2);
    auto phone = open_planner(folder / "phone", 3, cache_in_place(folder / "cache"));
    add_item(server, "rules");
    add_item(laptop, "tea");
    add_card(laptop, "shop");
    write_title(laptop);
    sync_planner(laptop, server);
    add_item(phone, "milk");
    sync_planner(phone, server);

    phone.update([](gossip::changes<planner>& change) {
        change(&planner::items, [](auto& all, auto id) { return all.remove(id, "rules"); });
        change(&planner::items, [](auto& all, auto id) { return all.add(id, "no rules"); });
    });
    add_item(phone, "eggs");
    sync_planner(phone, server);
    add_item(phone, "jam");
}

/// The first write of a run makes a snapshot, so each of these records gets a log behind one.
inline void second_runs(const path& folder, stored_planner& laptop) {
    auto server = open_planner(folder / "server", 4);
    auto phone = open_planner(folder / "phone", 5, cache_in_place(folder / "cache"));
    const auto live_message = laptop.message(add_item(laptop, "figs"));
    server.answer(live_message);
    phone.answer(live_message);
    phone.update(&planner::items, [](auto& all, auto id) { return all.remove(id, "milk"); });
    add_card(phone, "cook");
    states_writer::folder(folder).save("fingerprint", server.fingerprint());
}

/// The laptop has only a log, whose last write is torn.
inline void write_documents(const path& folder) {
    auto laptop = open_planner(folder / "laptop", 1);
    first_runs(folder, laptop);
    second_runs(folder, laptop);
    add_item(laptop, "torn");
    const path record = folder / "laptop/document";
    std::filesystem::resize_file(record, std::filesystem::file_size(record) - 10);
}

inline void write_tree(const states_writer::folder& out) {
    board anns;
    for (const char* node : {"todo", "done", "left", "right", "old"})
        anns.insert(ann, node, anns.gap({}));
    for (const char* node : {"first", "last", "moved", "stray"})
        anns.insert(ann, node, anns.gap("todo"));
    anns.insert(ann, "erased", anns.gap("old"));
    board bobs = anns;

    for (const char* node : {"a1", "a2"}) anns.insert(ann, node, anns.gap_before("last"));
    for (const char* node : {"b1", "b2"}) bobs.insert(bob, node, bobs.gap_before("last"));

    anns.move(ann, "moved", anns.gap("done"));
    bobs.move(bob, "moved", bobs.gap({}, 0));

    anns.move(ann, "left", anns.gap("right"));
    bobs.move(bob, "right", bobs.gap("left"));

    anns.erase(ann, "old");
    bobs.move(bob, "stray", bobs.gap("old"));
    bobs.move(bob, "erased", bobs.gap("done"));

    anns.merge(bobs);
    out.save("ordered_tree", anns);

    // The stored tree lacks these changes.
    board delta = bobs.insert(bob, "b3", bobs.gap_after("b2"));
    delta.merge(bobs.move(bob, "first", bobs.gap("done")));
    delta.merge(bobs.erase(bob, "b1"));
    out.save("ordered_tree_delta", delta);
}

inline void write(const path& to) {
    const states_writer::folder out(to);
    write_documents(out / "documents");
    write_tree(out);
}

} // namespace compat::documents_writer
