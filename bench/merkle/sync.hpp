// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../measure.hpp"
#include "../rows.hpp"

#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <gossip/sync.hpp>

#include <cstddef>
#include <stdexcept>
#include <string>
#include <utility>

// Round trips, bytes and CPU time of a sync between two documents.
namespace joinery::bench::two_party {

using note_map = crdt::or_map<std::string, crdt::mv_register<std::string>>;
using setting_map = crdt::lww_map<std::string, std::string>;
struct notebook {
    BOOST_HANA_DEFINE_STRUCT(notebook, (note_map, notes), (crdt::or_set<std::string>, tags),
                             (setting_map, settings));
    bool operator==(const notebook&) const = default;
};

inline std::string named(const char* prefix, int number) { return prefix + std::to_string(number); }

inline void write_note(notebook& in, crdt::replica_id self, const std::string& key,
                       const std::string& text) {
    in.notes.update(self, key, [&](auto& note, auto id) { return note.assign(id, text); });
}

/// Writes every `step`th entry. Of five entries, three are notes, one a tag and one a setting.
inline void fill(notebook& in, int entries, int step) {
    const auto self = crdt::replica_id::of("first", 1);
    for (int i = 0; i < entries; i += step) {
        if (i % 5 < 3)
            write_note(in, self, named("note-", i), named("the text of note ", i));
        else if (i % 5 == 3)
            in.tags.add(self, named("tag-", i));
        else
            in.settings.put(self, 1, named("setting-", i), named("value ", i));
    }
}

/// Of five changes, one adds, two overwrite and two remove.
inline notebook edited(notebook book, const char* writer, int first, int changes) {
    const auto self = crdt::replica_id::of(writer, 1);
    for (int at = first; changes > 0; at += 100, changes -= 5) {
        write_note(book, self, named("new-", at), "a new note");
        write_note(book, self, named("note-", at), "changed");
        book.notes.erase(self, named("note-", at + 1));
        book.tags.remove(self, named("tag-", at + 3));
        book.settings.put(self, 2, named("setting-", at + 4), "changed");
    }
    return book;
}

struct cost {
    double round_trips = 0;
    double bytes = 0;
    double cpu_ms = 0;
};

inline cost measure(notebook of_client, notebook of_server) {
    const notebook both = crdt::join(of_client, of_server);
    gossip::document client(std::move(of_client)), server(std::move(of_server));
    client.fingerprint(); // builds the index
    server.fingerprint();
    cost total;
    const double start = thread_ns();
    gossip::sync_session session(client, 1);
    while (const auto request = session.request()) {
        const auto reply = server.answer(*request);
        session.receive(reply);
        total.round_trips += 1;
        total.bytes += static_cast<double>(request->size() + reply.size());
    }
    total.cpu_ms = (thread_ns() - start) / 1e6;
    if (client.state() != both || server.state() != both)
        throw std::logic_error("a sync has not reached the join");
    return total;
}

inline bool wants_a_row(const rows& table, const std::string& prefix) {
    for (const char* scene :
         {"equal", "5 changes", "500 changes", "5 after a history", "download", "upload"})
        for (const char* figure : {": round trips", ": bytes over the state's", ": CPU"})
            if (table.wanted(prefix + scene + figure)) return true;
    return table.wanted(prefix + "the state");
}

inline void add_rows(rows& table, int entries) {
    const std::string prefix = named("sync of ", entries) + ", ";
    if (!wants_a_row(table, prefix)) return;
    notebook book{};
    fill(book, entries, 1);
    const auto changes = [&](const std::string& name, int count, aim round_trips, aim bytes) {
        const cost of = measure(edited(book, "phone", 0, count), edited(book, "laptop", 50, count));
        table.figure(prefix + name + ": round trips", "", of.round_trips, round_trips);
        table.figure(prefix + name + ": bytes", "B", of.bytes, bytes);
        table.plain(prefix + name + ": CPU", "ms", of.cpu_ms);
    };
    changes("equal", 0, {1, 1}, {64, 64});
    changes("5 changes", 5, {4, 3}, {2000, 800});
    changes("500 changes", 500, {14, 6}, {100'000, 60'000});
    fill(book, entries, 10);
    changes("5 after a history", 5, {4, 3}, {2000, 800});

    const auto size = static_cast<double>(wire::encoded_size(book));
    table.plain(prefix + "the state", "B", size);
    const auto transfer = [&](const std::string& name, const cost& of, aim ratio) {
        table.plain(prefix + name + ": round trips", "", of.round_trips);
        table.figure(prefix + name + ": bytes over the state's", "x", of.bytes / size, ratio);
        table.plain(prefix + name + ": CPU", "ms", of.cpu_ms);
    };
    transfer("download", measure({}, book), {2.1, 1.1});
    transfer("upload", measure(book, {}), {1.6, 1.1});
}

} // namespace joinery::bench::two_party
