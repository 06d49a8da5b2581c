// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/core/types.md take for granted, and then the examples.
#include "own_folder.hpp"
#include "two_replicas.hpp"

#include <cstdint>
#include <string>
#include <vector>

#include <crdt.hpp>
#include <crdt/json.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/top.hpp>
#include <doctest/doctest.h>
#include <gossip/stored_document.hpp>
#include <storage/file_backend.hpp>

namespace types_examples {

namespace crdt = joinery::crdt;
using docs_test::two_replicas::a;
using docs_test::two_replicas::b;
using docs_test::two_replicas::meet;
using surroundings = docs_test::own_folder;

struct page {
    crdt::g_counter visits;
    crdt::or_set<std::string> tags;
};

#include "types_examples.inc"

TEST_CASE_FIXTURE(surroundings, "the steps of Fast clocks recover a stored document") {
    namespace gossip = joinery::gossip;
    using joinery::storage::file_backend;
    using settings = crdt::lww_map<std::string, int>;
    constexpr std::uint64_t now_ms = 1000000;

    gossip::stored_document<settings> device(file_backend{"device"}, gossip::test_seed{1});
    gossip::stored_document<settings> server(file_backend{"server"}, gossip::test_seed{2});
    crdt::hybrid_clock server_clock;
    const auto is_timely = [&](const settings& news) {
        return server_clock.observe(crdt::max_stamp(news), now_ms);
    };
    const auto sync_device = [&] {
        auto session = device.sync();
        while (const auto request = session.request())
            session.receive(server.answer(*request, is_timely));
        return session.status();
    };
    crdt::hybrid_clock clock;
    const auto edit = [&](const std::string& key, std::uint64_t wall_ms) {
        device.update([&](settings& all, crdt::replica_id self) {
            return all.put(self, clock.tick(wall_ms), key, 1);
        });
    };

    edit("volume", 2 * now_ms);
    CHECK(sync_device() == gossip::sync_status::rejected);
    edit("zoom", 2 * now_ms);

    clock = {};
    CHECK(sync_device() == gossip::sync_status::rejected);
    CHECK(device.refused().size() == 2);
    device.discard_refused();
    edit("volume", now_ms);
    edit("zoom", now_ms);
    CHECK(sync_device() == gossip::sync_status::done);
    CHECK(server.state().size() == 2);
    CHECK(crdt::equal(server.state(), device.state()));
}

} // namespace types_examples
