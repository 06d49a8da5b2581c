// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../apps/phases.hpp"
#include "synced_folders.hpp"

#include <gossip/stored_document.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <ranges>
#include <string>
#include <string_view>

// Live updates.
namespace joinery::bench::driver::sets {

/// A server, and devices that have downloaded all its notes.
struct team {
    machine server;
    std::deque<machine> devices;
    std::deque<connection> links;

    team(std::size_t size, std::size_t documents, std::size_t letters)
        : server(folders_with(documents, letters).server) {
        while (devices.size() < size) add_device().run();
    }

    connection& add_device() {
        return links.emplace_back(*devices.emplace_back().set, *server.set);
    }
    void run() {
        for (int pass = 0; pass < 2; ++pass) // the second one delivers what later devices have sent
            for (connection& each : links) each.run();
    }
    /// All send what they have, and then all receive.
    void half_trip() {
        server.set->flush();
        for (connection& each : links) each.device.flush();
        for (connection& each : links) {
            each.up.deliver();
            each.down.deliver();
        }
    }
    void reset_counts() {
        server.folder.counts = {};
        for (machine& each : devices) each.folder.counts = {};
        for (connection& each : links) each.reset_counts();
    }
};

/// The same keystrokes between two stored_documents, without any set.
struct single_document {
    memory_folder writers_folder, servers_folder;
    gossip::stored_document<note> writer{folder_backend{&writers_folder}, next_seed()};
    gossip::stored_document<note> server{folder_backend{&servers_folder}, next_seed()};

    explicit single_document(std::size_t letters) { server.answer(message_of(prose(letters))); }

    bytes message_of(std::string_view letters) { return writer.message(type(writer, letters)); }
};

/// One device types into the documents in turn, and the others read.
inline void typing(const arguments& given, figures& measured) {
    const std::size_t documents = number_at(given, 1), letters = number_at(given, 2);
    const std::size_t readers = number_at(given, 3), trips = number_at(given, 4);
    const std::size_t keys_per_trip = number_at(given, 5), keys = trips * keys_per_trip;
    team all(1 + readers, documents, letters);
    machine& writer = all.devices.front();
    connection& writers_link = all.links.front();
    single_document single(std::min(letters, std::size_t{2000}));
    for (std::size_t document = 0; document < documents; ++document) {
        type(*writer.open(document), "x");
        all.run();
    }
    all.reset_counts();

    repeated_phases phases;
    for (std::size_t trip = 0; trip < trips; ++trip) {
        const std::string name = name_of(trip % documents);
        phases.run("writer", [&] {
            writers_link.down.deliver();
            for (std::size_t i = 0; i < keys_per_trip; ++i) type(*writer.set->open(name), "x");
            writer.set->flush();
        });
        phases.run("server", [&] {
            for (connection& each : all.links) each.up.deliver();
            all.server.set->flush();
        });
        phases.run("readers", [&] {
            for (connection& each : all.links | std::views::drop(1)) {
                each.down.deliver();
                each.device.flush();
            }
        });
        const bytes message = single.message_of("x");
        phases.run("answer", [&] { keep(single.server.answer(message)); });
    }
    all.run();
    phases.add_to(measured, keys);
    measured.add_mean("keystroke", phases.ns("writer") + phases.ns("server") + phases.ns("readers"),
                      keys);

    measured.add_mean("writer-bytes", writers_link.total_bytes(), keys);
    measured.add_mean("reader-bytes", all.links.back().total_bytes(), keys);
    measured.add_mean("writer-writes", writer.folder.counts.writes, trips);
    measured.add_mean("server-writes", all.server.folder.counts.writes, trips);
    measured.add_mean("reader-writes", all.devices.back().folder.counts.writes, trips);
    measured.add_mean("server-written-bytes", all.server.folder.counts.written_bytes, keys);
    require_equal(*writer.set, *all.devices.back().set, documents);
    require(single.server.state() == single.writer.state(), "an answer has not taken its key");
}

/// Two devices type into one note, each a key in every half trip. Then a third joins them.
inline void long_session(const arguments& given, figures& measured) {
    constexpr std::size_t sample = 2000;
    const std::size_t keys = number_at(given, 1);
    team all(2, 1, 200);
    std::size_t first_cursor = 0;
    const auto type_keys = [&](std::size_t count) {
        for (std::size_t typed = 0; typed < count; typed += 2) {
            type(*all.devices[0].open(0), "x", first_cursor++);
            type(*all.devices[1].open(0), "y");
            all.half_trip();
        }
    };
    const auto measure_keys = [&](const std::string& name) {
        all.reset_counts();
        phase(measured, name, sample, [&] { type_keys(sample); });
        measured.add_mean(name + "-bytes", all.links[0].total_bytes() + all.links[1].total_bytes(),
                          sample);
        measured.add_mean(name + "-written-bytes", all.server.folder.counts.written_bytes, sample);
    };
    measure_keys("early");
    type_keys(keys - 2 * sample);
    measure_keys("late");

    const connection& third = all.add_device();
    double trips = 0;
    for (; !third.is_synced(); trips += 0.5) {
        require(trips < 1000, "the third device does not catch up");
        type_keys(2);
    }
    measured.add("joining-trips", trips);
    all.run();
    for (machine& each : all.devices) require_equal(*each.set, *all.server.set, 1);
}

/// A device downloads over a link that delivers one packet at a time. Meanwhile it types into one
/// note, and the server into another. The figures are the most bytes that arrive during a wait.
inline void typing_during_download(const arguments& given, figures& measured) {
    constexpr std::size_t packet = 1460;
    const std::size_t count = number_at(given, 1);
    const std::size_t devices_note = count, servers_note = count + 1;
    machine device, server(folders_with(count, number_at(given, 2)).server);
    type(*server.open(servers_note), "x");
    const auto only_that =
        gossip::permissions<note>{.rights = {{name_of(servers_note), gossip::right::read}}};
    connection(*device.set, *server.set, only_that).run();

    connection link(*device.set, *server.set);
    const auto bytes_until = [&](const auto& has_happened) {
        const double before = link.down.delivered_bytes;
        while (!has_happened()) {
            device.set->flush();
            link.up.deliver();
            server.set->flush();
            link.down.deliver(packet);
        }
        return link.down.delivered_bytes - before;
    };
    const auto is_saved = [&] {
        return device.set->status(name_of(devices_note)) == gossip::document_status::saved;
    };
    const auto is_seen = [&] {
        return device.letters_of(servers_note) == server.letters_of(servers_note);
    };
    double until_saved = 0, until_seen = 0;
    while (!link.is_synced()) {
        type(*device.open(devices_note), "x");
        until_saved = std::max(until_saved, bytes_until(is_saved));
        type(*server.open(servers_note), "x");
        until_seen = std::max(until_seen, bytes_until(is_seen));
    }
    measured.add("until-saved", until_saved);
    measured.add("until-seen", until_seen);
    link.run();
    require_equal(*device.set, *server.set, count);
}

} // namespace joinery::bench::driver::sets
