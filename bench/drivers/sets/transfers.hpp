// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../apps/phases.hpp"
#include "synced_folders.hpp"

#include <cstddef>
#include <string>
#include <utility>

// First syncs and reconnects.
namespace joinery::bench::driver::sets {

/// Connects the two, and measures both until they rest. The phase has so many calls.
inline void measure_sync(figures& measured, const std::string& name, std::size_t calls,
                         machine& device, machine& server) {
    double trips = 0, total_bytes = 0;
    phase(measured, name, calls, [&] {
        connection link(*device.set, *server.set);
        trips = link.run();
        total_bytes = link.total_bytes();
    });
    measured.add(name + "-trips", trips);
    measured.add(name + "-bytes", total_bytes);
    measured.add_mean(name + "-bytes-each", total_bytes, calls);
    measured.add(name + "-reads", device.folder.counts.reads + server.folder.counts.reads);
    measured.add_mean(name + "-writes-each",
                      device.folder.counts.writes + server.folder.counts.writes, calls);
}

inline void upload(const arguments& given, figures& measured) {
    const std::size_t count = number_at(given, 1);
    machine device, server;
    write_notes(*device.set, count, number_at(given, 2));
    device.restart();
    measure_sync(measured, "upload", count, device, server);
    require_equal(*device.set, *server.set, count);
}

inline void download(const arguments& given, figures& measured) {
    const std::size_t count = number_at(given, 1);
    machine device, server(folders_with(count, number_at(given, 2)).server);
    measure_sync(measured, "download", count, device, server);
    require_equal(*device.set, *server.set, count);
}

/// Both sides start anew before each reconnect.
inline void reconnects(const arguments& given, figures& measured) {
    const std::size_t count = number_at(given, 1);
    synced_folders both = folders_with(count, number_at(given, 2));
    machine device(std::move(both.device)), server(std::move(both.server));
    const auto reconnect = [&](const std::string& name, machine& writer, std::size_t changed) {
        for (std::size_t i = 0; i < changed; ++i)
            set_field(*writer.set, i * (count / changed), &writer == &server ? "s" : "d");
        device.restart();
        server.restart();
        measure_sync(measured, name, 1, device, server);
        require_equal(*device.set, *server.set, count);
    };
    reconnect("equal", server, 0);
    reconnect("server-1", server, 1);
    reconnect("device-1", device, 1);
    if (count < 100) return;
    reconnect("server-100", server, 100);
    reconnect("device-100", device, 100);
}

/// The calls whose cost depends on the number of documents.
inline void large_set(const arguments& given, figures& measured) {
    const std::size_t count = number_at(given, 1);
    synced_folders both = folders_with(count, 200);
    machine device(std::move(both.device)), server(std::move(both.server));
    const auto serve = [&](gossip::permissions<note> granted) {
        const auto link = server.set->serve(std::move(granted), [](auto) {});
        server.set->flush();
    };

    server.set.reset();
    phase(measured, "start", 1, [&] { server.restart(); });
    phase(measured, "serve-folder", 1,
          [&] { serve({.user = "anna", .rights = {{"u0007/", gossip::right::write}}}); });
    phase(measured, "serve-all", 1, [&] { serve(write_everywhere); });
    measure_sync(measured, "equal", 1, device, server);
    phase(measured, "first-write", 1, [&] { set_field(*server.set, 0, "s"); });
    measure_sync(measured, "server-1", 1, device, server);
    require(device.open(0)->state() == server.open(0)->state(), "the change has not arrived");
}

} // namespace joinery::bench::driver::sets
