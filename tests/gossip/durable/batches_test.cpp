// SPDX-License-Identifier: Apache-2.0
// How a replica batches the updates that it sends, and those that it logs.
#include "../support/shop_replica.hpp"

#include <gossip/detail/durable/journal.hpp>
#include <gossip/detail/durable/received_log.hpp>
#include <gossip/detail/durable/replica_state.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace batches_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using replica_state = gossip::detail::replica_state<gossip_test::shop_state>;
using content = gossip::detail::numbered<gossip_test::shop_state>;

TEST_CASE("items carry every update, and outgrow a datagram only while joining pays") {
    constexpr std::size_t room = 600;
    const crdt::replica_id self = crdt::replica_id::of("a", 1);
    replica_state writer(gossip::config{}), reader(gossip::config{});
    writer.size_items({room, 100'000});
    std::uint32_t number = 0;
    std::size_t largest = 0;
    const auto items_of = [&](int updates, std::uint32_t keys, std::uint32_t keys_an_update = 1) {
        for (crdt::report found; updates > 0; --updates) {
            content delta;
            ++number;
            for (std::uint32_t i = 0; i < keys_an_update; ++i)
                delta.state.names.put(self, number, (number + i) % keys, std::string(200, 'x'));
            const auto bytes = writer.local.state().complete(delta, self, number);
            writer.local.merge(delta, found);
            writer.spread_update(delta, bytes.size());
        }
        int items = 0;
        REQUIRE(writer.has_updates());
        largest = 0;
        writer.cut_updates([&](gossip::detail::bytes_view item) {
            largest = std::max(largest, item.size());
            reader.take(item, {});
            ++items;
        });
        CHECK(reader.local.state() == writer.local.state());
        return items;
    };
    CHECK(items_of(100, 1) == 1);
    CHECK(largest <= room);
    CHECK(items_of(100, 10) == 1);
    CHECK(largest > 2000);
    items_of(3500, 1000); // until the next trial
    CHECK(largest <= 50'000);
    for (int batch = 0; batch < 2; ++batch) {
        CHECK(items_of(100, 1000) == 50);
        CHECK(largest <= room);
    }
    CHECK(items_of(20, 6, 5) == 3); // large updates that cancel nothing are joined, and then split
    CHECK(largest <= room);
    items_of(900, 10);
    CHECK(items_of(100, 10) == 1);
}

TEST_CASE("received deltas are logged in the order of their merges") {
    replica_state state(gossip::config{});
    state.local.received.keeps = true;
    std::vector<std::vector<std::byte>> merged, logged;
    for (const std::uint32_t bytes : {10U, 1000U, 20U}) {
        content delta;
        delta.state.names.put({1}, bytes, bytes, std::string(bytes, 'x'));
        state.take(merged.emplace_back(joinery::wire::encode_nested(delta)), {});
    }
    state.take_received([&](auto delta) { logged.emplace_back(delta.begin(), delta.end()); });
    CHECK(logged == merged);
}

TEST_CASE("received deltas are logged after 256 KiB, without waiting for the period") {
    replica_state state(gossip::config{});
    state.local.received.keeps = true;
    gossip::detail::journal disk;
    disk.resume(gossip::log_file(1));
    gossip::detail::received_log log;
    const gossip::time_point now{};
    for (std::uint64_t batch = 1; batch <= 3; ++batch) {
        state.merge_numbers(crdt::version_vector::of({1}, batch));
        log.count((256U << 10U) - 1);
        CHECK((log.next_deadline(state, disk) > now) == (batch > 1));
        log.count(1);
        CHECK(log.next_deadline(state, disk) <= now);
        CHECK(log.write(state, disk, now) == batch);
        while (const auto write = disk.poll()) disk.done(write->id, 0);
    }
}

} // namespace batches_test
