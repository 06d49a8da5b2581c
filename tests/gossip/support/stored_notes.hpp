// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "memory_backend.hpp"
#include "stored_apps.hpp"

#include <gossip/sync.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

// Stored documents of notes, and sessions without faults.
namespace stored_notes {

using namespace stored_apps;
using gossip::sync_status;
using gossip_test::memory_backend;
using gossip_test::memory_place;
namespace wire = joinery::wire;

using document = gossip::stored_document<app>;

inline gossip::test_seed next_seed() {
    static std::uint64_t count = 0;
    return gossip::test_seed{++count};
}
template <class State = app>
gossip::stored_document<State> open(memory_place& place,
                                    const gossip::sync_options& limits = options) {
    return {memory_backend{&place}, next_seed(), limits};
}

/// The function of an update that writes `count` notes, under the keys `key`, `key'` and so on.
inline auto writing(const std::string& key, const std::string& text, std::size_t count = 1) {
    return [=](note_map& notes, crdt::replica_id self) {
        const auto assign = [&](auto& note, auto id) { return note.assign(id, text); };
        note_map delta;
        for (std::size_t i = 0; i < count; ++i)
            crdt::extend(delta, notes.update(self, key + std::string(i, '\''), assign));
        return delta;
    };
}
template <class State>
State put(gossip::stored_document<State>& doc, const std::string& key,
          const std::string& text = "text", std::size_t count = 1) {
    return doc.update(&State::notes, writing(key, text, count));
}
/// An update that exceeds `options.max_message`.
template <class State>
State put_many(gossip::stored_document<State>& doc, const std::string& key) {
    return put(doc, key, std::string(1000, 'x'), 12);
}
inline app add_new_mark(document& doc, const std::string& mark) {
    return doc.update(&app::new_marks, [&](mark_set& all, auto id) { return all.add(id, mark); });
}

/// Makes an update, and returns the id that it has used.
inline crdt::replica_id id_of_an_update(document& doc) {
    crdt::replica_id used;
    doc.update(&app::clicks, [&](auto& clicks, auto id) { return clicks.increment(used = id); });
    return used;
}
inline document open_with_cache(memory_place& place, memory_place& cache) {
    return {memory_backend{&place}, next_seed(), options, memory_backend{&cache}};
}
/// Writes until the record has been compacted.
void force_compaction(auto& doc, const memory_place& place) {
    put(doc, "filler");
    for (const std::size_t before = place.replaces; place.replaces == before;)
        put(doc, "filler", std::string(4000, 'x'));
}

struct result {
    sync_status status = sync_status::running;
    std::size_t round_trips = 0;
    std::size_t traffic = 0;
};

template <class State>
result sync_through(gossip::stored_document<State>& doc,
                    const std::function<bytes(const bytes&)>& post) {
    result all;
    auto session = doc.sync();
    while (const auto request = session.request()) {
        const bytes reply = post(*request);
        session.receive(reply);
        ++all.round_trips;
        all.traffic += request->size() + reply.size();
    }
    all.status = session.status();
    return all;
}
template <class State, class Server>
result sync_with(gossip::stored_document<State>& doc, Server& server) {
    return sync_through(doc, [&](const bytes& request) { return server.answer(request); });
}

} // namespace stored_notes
