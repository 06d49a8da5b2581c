// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <extras/host.hpp>
#include <joinery.hpp>

#include <cstdint>
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <string_view>

// What most programs among the tests and examples would each compile: see joinery_precompile.
namespace joinery_precompiled {

struct job {
    using batch = std::map<std::string, std::uint64_t>;
    using totals = joinery::crdt::g_map<std::string, joinery::crdt::g_counter>;

    static void process(batch&, std::string_view) {}
    static totals fold(const batch&, joinery::crdt::replica_id, const totals&) { return {}; }
};

/// Never called. It instantiates the engine that all workers share their progress with.
inline void instantiate(const joinery::gossip::identity& who) {
    joinery::stream::worker<job> worker(who);
    worker.tick(worker.next_deadline());
    worker.receive({}, {}, {});
    worker.poll_outgoing({});
    worker.poll_store();
    worker.stored(0);
    worker.failed(0);
    worker.poll_event();
    worker.poll_stable();
    worker.partition_statuses();
    worker.statistics();
    worker.set_address({});
    worker.leave();
}

} // namespace joinery_precompiled
