// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../apps/phases.hpp"
#include "synced_folders.hpp"

#include <cstddef>
#include <deque>
#include <string>

namespace joinery::bench::driver::sets {

/// Groups of devices share a note each. All connect and show a cursor, and then leave one by one.
inline void cursors(const arguments& given, figures& measured) {
    const std::size_t count = number_at(given, 1), group = number_at(given, 2);
    machine server(folders_with(count / group, 200).server);
    std::deque<machine> devices(count);
    std::deque<connection> links;
    const auto name_for = [&](std::size_t device) { return name_of(device / group); };

    phase(measured, "connect", count, [&] {
        for (std::size_t i = 0; i < count; ++i) {
            const gossip::permissions<note> granted{
                .user = std::to_string(i), .rights = {{name_for(i), gossip::right::write}}};
            devices[i].set->announce(name_for(i), "cursor");
            links.emplace_back(*devices[i].set, *server.set, granted).run();
        }
        for (connection& each : links) each.run();
    });
    require(devices[0].set->announcements(name_for(0)).size() == group - 1, "a cursor is missing");

    phase(measured, "end", count, [&] {
        for (connection& each : links) {
            each.up.receiver = {};
            server.set->flush();
        }
    });
    require(server.set->announcements(name_for(0)).empty(), "a cursor has stayed");
}

} // namespace joinery::bench::driver::sets
