// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "memory_backend.hpp"
#include "sync.hpp"

#include <gossip/stored_document.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

// What a stored_document costs beside a plain document: syncs, updates and opening.
namespace joinery::bench::stored {

using two_party::named;
using two_party::note_map;
using two_party::notebook;
using bytes = std::vector<std::byte>;
using plain_document = gossip::document<notebook>;
using stored_document = gossip::stored_document<notebook>;

inline stored_document open(place& at) {
    static std::uint64_t starts = 0;
    return {memory_backend{&at}, gossip::test_seed{++starts}};
}

/// The function of an update that overwrites one of the notes that two_party::fill has written.
inline auto overwriting(gossip::random& dice, int entries) {
    const auto number = static_cast<int>(dice.below(static_cast<std::uint64_t>(entries / 5))) * 5;
    return [key = named("note-", number), text = named("changed ", number)](note_map& notes,
                                                                            crdt::replica_id self) {
        return notes.update(self, key, [&](auto& note, auto id) { return note.assign(id, text); });
    };
}

inline double time_ms(auto f) {
    const double start = thread_ns();
    f();
    return (thread_ns() - start) / 1e6;
}

inline void run(auto session, plain_document& server, two_party::cost& total) {
    while (const auto request = session.request()) {
        const bytes reply = server.answer(*request);
        session.receive(reply);
        total.round_trips += 1;
        total.bytes += static_cast<double>(request->size() + reply.size());
    }
    if (session.status() != gossip::sync_status::done) throw std::logic_error("a sync is not done");
}

/// Means of ten syncs, before each of which the device has overwritten five notes.
inline void add_sync_rows(rows& table, const std::string& name, const notebook& book, int entries,
                          int changes_on_server) {
    constexpr int syncs = 10;
    place at;
    stored_document device = open(at);
    device.merge(book);
    plain_document plain_device(book), server(book), plain_server(book);
    gossip::random dice(1);
    two_party::cost ours, plain;
    for (int i = 0; i < syncs; ++i) {
        for (int k = 0; k < 5; ++k)
            plain_device.merge(device.update(&notebook::notes, overwriting(dice, entries)));
        for (int k = 0; k < changes_on_server; ++k)
            plain_server.merge(server.update(crdt::replica_id::of("laptop", 1), &notebook::notes,
                                             overwriting(dice, entries)));
        run(device.sync(), server, ours);
        run(gossip::sync_session(plain_device, dice.next()), plain_server, plain);
    }
    if (device.state() != plain_server.state()) throw std::logic_error("the two syncs differ");

    const bool is_upload = changes_on_server == 0;
    const double max_trips = is_upload ? 2 : plain.round_trips / syncs;
    const double max_bytes = is_upload ? 400 : plain.bytes / syncs;
    table.figure(name + ": round trips", "", ours.round_trips / syncs, {max_trips, 1});
    table.figure(name + ": bytes", "B", ours.bytes / syncs, {max_bytes, 400});
    table.plain(name + ", plain: round trips", "", plain.round_trips / syncs);
    table.plain(name + ", plain: bytes", "B", plain.bytes / syncs);
}

inline void add_sync_rows(rows& table, int entries) {
    const std::string prefix = named("stored ", entries) + ", ";
    const std::string own = prefix + "5 own changes";
    const std::string after_ids = prefix + "5 after 5500 ids";
    const std::string both = prefix + "5 on each side";
    const auto is_wanted = [&](const std::string& name) {
        return table.wanted(name + ": round trips") || table.wanted(name + ": bytes");
    };
    if (!is_wanted(own) && !is_wanted(after_ids) && !is_wanted(both)) return;
    notebook book{};
    two_party::fill(book, entries, 1);
    add_sync_rows(table, own, book, entries, 0);
    add_sync_rows(table, both, book, entries, 5);
    gossip::random dice(2);
    for (int i = 0; i < 5500; ++i) {
        const crdt::replica_id id{dice.next()};
        overwriting(dice, entries)(book.notes, id);
        book.tags.add(id, named("tag-", i % 100));
    }
    add_sync_rows(table, after_ids, book, entries, 0);
}

/// One round: a device with a fresh snapshot makes updates up to its next compaction.
struct cycle {
    double update_ratio = 0;
    double writes_per_update = 0;
    double compaction_ms = 0;
    double opening_ratio = 0;
    double longest_opening_ratio = 0;
    double full_outbox_opening_ratio = 0;

    cycle(const notebook& book, int entries) {
        place at;
        open(at).merge(book);
        stored_document device = open(at);
        gossip::random dice(3);
        device.update(&notebook::notes, overwriting(dice, entries)); // compacts the download
        const bytes snapshot = wire::encode(book);
        opening_ratio = opening_over_plain(at, snapshot);

        device.fingerprint(); // builds the index
        at.writes = at.replaces = 0;
        int updates = 0;
        const double stored_ms = update_until_compaction(device, at, entries, updates);
        compaction_ms = last_update_ms_;
        writes_per_update = static_cast<double>(at.writes - at.replaces) / updates;
        update_ratio = stored_ms / plain_updates_ms(book, entries, updates);
        longest_opening_ratio = opening_over_plain(longest_, snapshot);

        for (int i = 0; i < 2; ++i) update_until_compaction(device, at, entries, updates);
        full_outbox_opening_ratio = opening_over_plain(longest_, snapshot);
    }

private:
    /// The time includes that compaction. No update is sent, which is the costly case.
    double update_until_compaction(stored_document& device, place& at, int entries, int& updates) {
        gossip::random dice(4);
        const std::size_t limit = 2 * at.record.size() - 1000; // just below the doubled snapshot
        const auto update = [&] {
            device.update(&notebook::notes, overwriting(dice, entries));
            ++updates;
        };
        double total_ms = time_ms([&] {
            while (at.record.size() < limit) update();
        });
        longest_ = at;
        for (const std::size_t before = at.replaces; at.replaces == before;)
            total_ms += last_update_ms_ = time_ms(update);
        return total_ms;
    }
    static double plain_updates_ms(const notebook& book, int entries, int updates) {
        plain_document plain(book);
        plain.fingerprint();
        gossip::random dice(4);
        const auto self = crdt::replica_id::of("phone", 1);
        return time_ms([&] {
            for (int i = 0; i < updates; ++i)
                plain.update(self, &notebook::notes, overwriting(dice, entries));
        });
    }
    /// Both include building the index, and exclude freeing the document.
    static double opening_over_plain(place& at, const bytes& snapshot) {
        const wire::limits any_size{
            .max_bytes = SIZE_MAX, .max_items = SIZE_MAX, .max_memory = SIZE_MAX};
        std::optional<plain_document> plain;
        std::optional<stored_document> ours;
        const double plain_ms = time_ms(
            [&] { plain.emplace(wire::decode<notebook>(snapshot, any_size)).fingerprint(); });
        return time_ms([&] { ours.emplace(open(at)).fingerprint(); }) / plain_ms;
    }

    place longest_;
    double last_update_ms_ = 0;
};

inline void add_time_rows(rows& table, int entries) {
    struct row_of_cycle {
        std::string name;
        const char* unit;
        double cycle::* value;
        aim to; ///< a bar of 0: none
    };
    const std::string prefix = named("stored ", entries) + ", ";
    const double max_ms = entries / 1000.0;
    const std::vector<row_of_cycle> all{
        {prefix + "opening with a full outbox", "x", &cycle::full_outbox_opening_ratio, {}},
        {prefix + "an update over a plain one", "x", &cycle::update_ratio, {3, 1.5}},
        {prefix + "appends for an update", "", &cycle::writes_per_update, {1, 1}},
        {prefix + "the update that compacts", "ms", &cycle::compaction_ms, {max_ms, max_ms / 2}},
        {prefix + "opening over a plain one", "x", &cycle::opening_ratio, {2, 1.1}},
        {prefix + "opening with the longest log", "x", &cycle::longest_opening_ratio, {2, 1.1}}};
    const auto is_wanted = [&](const row_of_cycle& each) { return table.wanted(each.name); };
    if (std::none_of(all.begin(), all.end(), is_wanted)) return;

    notebook book{};
    two_party::fill(book, entries, 1);
    std::vector<cycle> rounds;
    for (int i = 0; i < round_count; ++i) rounds.emplace_back(book, entries);
    for (const row_of_cycle& each : all) {
        std::vector<double> values;
        for (const cycle& round : rounds) values.push_back(round.*each.value);
        if (each.to.bar == 0)
            table.plain(each.name, each.unit, median(values));
        else
            table.figure(each.name, each.unit, median(values), each.to, better::less,
                         spread(values));
    }
}

} // namespace joinery::bench::stored
