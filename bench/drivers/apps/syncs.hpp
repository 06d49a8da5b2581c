// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "phases.hpp"
#include "workspace.hpp"

#include <crdt/lattice.hpp>

#include <cstdint>
#include <string>
#include <vector>

// Syncs between plain documents. The arguments are: ENTRIES WRITERS.
namespace joinery::bench::driver::syncs {

inline document filled(const arguments& given) {
    return opened(wire::encode(with_entries(std::stoull(given.at(1)), std::stoull(given.at(2)))));
}

/// The receiver's index is part of each phase.
inline void first_sync(const arguments& given, figures& measured) {
    const std::uint64_t entries = std::stoull(given.at(1));
    document server = filled(given), phone, new_server;
    const std::size_t state_size = wire::encoded_size(server.state());
    const auto transfer = [&](const std::string& direction, document& other, document& receiver) {
        traffic total;
        phase(measured, direction, entries, [&] {
            total = sync(phone, other);
            keep(receiver.fingerprint());
        });
        measured.add(direction + "-round-trips", static_cast<double>(total.round_trips));
        measured.add_mean(direction + "-bytes", static_cast<double>(total.size), state_size);
    };
    transfer("download", server, phone);
    transfer("upload", new_server, new_server);
    require_equal(server, phone);
    require_equal(server, new_server);
    add_digests(measured, new_server);
}

/// What bounds a first sync: the state in parts, without a protocol or a server's checks.
inline void copy_in_parts(const arguments& given, figures& measured) {
    document original = filled(given), copy;
    phase(measured, "copy", std::stoull(given.at(1)), [&] {
        crdt::split(original.state(), 100'000, [&](const workspace& part) {
            copy.merge(wire::decode<workspace>(wire::encode(part)));
        });
        keep(copy.fingerprint());
    });
    require_equal(original, copy);
    add_digests(measured, copy);
}

inline void few_changes(const arguments& given, figures& measured) {
    const std::uint64_t entries = std::stoull(given.at(1));
    document server = filled(given), phone = opened(wire::encode(server.state()));
    const std::vector<edit> edits = overwrites(entries, 100, 100);
    phase(measured, "fingerprint", edits.size(), [&] {
        for (const edit& each : edits) {
            phone.update(newcomer, each);
            keep(phone.fingerprint());
        }
    });
    sync(phone, server);

    for (const edit& each : overwrites(entries, 200, 5)) phone.update(newcomer, each);
    for (const edit& each : overwrites(entries, 300, 5)) server.update(writer_id(0), each);
    phase(measured, "sync", 1, [&] { sync(phone, server); });
    require_equal(server, phone);
    add_digests(measured, server);
}

} // namespace joinery::bench::driver::syncs
