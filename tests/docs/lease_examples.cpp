// SPDX-License-Identifier: Apache-2.0
// The procedure of docs/core/lease.md under crashes and restored backups, and with real engines.
#include "lease_examples.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <vector>

namespace lease_examples {

#if __has_include("lease_examples.inc")

TEST_CASE("the id stays after a clean exit, and only then") {
    disk = {};
    state_file file = begin_run();
    save(file, {}, true);
    const state_file backup = disk.file;
    file = begin_run();
    REQUIRE(file.incarnation == backup.incarnation);

    SUBCASE("a crash before the first save") {}
    SUBCASE("a crash after a save") { save(file, {}, false); }
    SUBCASE("a crash between the two writes of a save") {
        save(file, {}, true);
        disk.writes_until_crash = 1;
        CHECK_THROWS_AS(save(file, {}, true), crash);
    }
    SUBCASE("an older file") {
        save(file, {}, true);
        disk.file = backup;
    }
    SUBCASE("no lease") {
        save(file, {}, true);
        disk.lease.reset();
    }
    SUBCASE("the lease of another file") {
        save(file, {}, true);
        disk.file.incarnation += 100;
        CHECK(begin_run().incarnation != file.incarnation + 100);
    }
    CHECK(begin_run().incarnation != file.incarnation);
}

/// A program that counts under its lease. `sent` is what its peers have got.
void count_and_send(cart& sent, std::mt19937& dice) {
    const bool is_always_clean = dice() % 2 == 0;
    state_file file = begin_run();
    const auto self = crdt::replica_id::of("phone", file.incarnation);
    cart state = file.state.empty() ? cart{} : wire::decode<cart>(file.state);
    for (auto updates = dice() % 3; updates > 0; --updates) {
        const cart delta = state.increment(self);
        if (is_always_clean || dice() % 2 == 0) save(file, wire::encode(state), is_always_clean);
        REQUIRE(crdt::merge(sent, delta)); // a count under a reused id would be nothing new
        if (dice() % 4 == 0) throw crash();
    }
    save(file, wire::encode(state), true);
}

TEST_CASE("no write is lost, whatever crashes and whichever backup is restored") {
    std::mt19937 dice(1);
    for (int history = 0; history < 200; ++history) {
        disk = {};
        cart sent;
        std::vector<state_file> backups;
        for (int start = 0; start < 12; ++start) {
            disk.writes_until_crash = static_cast<int>(dice() % 12);
            try {
                count_and_send(sent, dice);
            } catch (const crash&) {
                if (dice() % 8 == 0) disk.lease.reset();
            }
            backups.push_back(disk.file);
            if (dice() % 3 == 0) disk.file = backups[dice() % backups.size()];
        }
    }
}

/// Anna runs under the page's function, and Bert stays up.
struct two_members {
    gossip::engine<cart> bert{{.name = "bert"}};
    gossip::time_point now;
    crdt::replica_id last_id;            ///< of Anna, at the end of her last run
    std::set<gossip::event_kind> events; ///< of that run

    two_members() { disk = {}; }
    ~two_members() { run_loop = {}; }

    void deliver(gossip::engine<cart>& from, const char* address, gossip::engine<cart>& to) const {
        std::vector<std::byte> buffer(gossip::config().max_datagram);
        from.tick(now);
        while (const auto out = from.poll_outgoing(buffer))
            to.receive(address, {buffer.data(), out->size}, now);
    }
    void run_ten_seconds(gossip::engine<cart>& anna, const event_handler& on_event) {
        for (int step = 0; step < 200; ++step) {
            now += std::chrono::milliseconds(50);
            deliver(anna, "anna", bert);
            deliver(bert, "bert", anna);
            while (const auto event = anna.poll_event()) {
                events.insert(event->kind);
                on_event(*event);
            }
        }
    }
    void count_one_visit() {
        events.clear();
        run_loop = [&](gossip::engine<cart>& anna, const event_handler& on_event) {
            const bool has_stored_state = !crdt::is_bottom(anna.state());
            CHECK(has_stored_state == !disk.file.state.empty());
            run_ten_seconds(anna, on_event);
            anna.update([](cart& visits, crdt::replica_id self) { return visits.increment(self); });
            anna.leave(std::chrono::seconds(5));
            run_ten_seconds(anna, on_event);
            last_id = anna.self();
        };
        example_2::run_member({.name = "anna", .seeds = {"bert"}});
    }
};

TEST_CASE_FIXTURE(two_members, "an engine keeps its id, but not with a restored file") {
    count_one_visit();
    const crdt::replica_id first_id = last_id;
    const state_file backup = disk.file;
    count_one_visit();
    CHECK(last_id == first_id);
    CHECK(!events.contains(gossip::event_kind::self_ahead));

    disk.file = backup;
    count_one_visit();
    CHECK(last_id != first_id);
    CHECK(!events.contains(gossip::event_kind::id_reused));
    CHECK(bert.state().value() == 3);
}

TEST_CASE_FIXTURE(two_members, "an engine that changes its id keeps the new one") {
    count_one_visit();
    const simulated_disk disk_snapshot = disk;
    count_one_visit();
    disk = disk_snapshot;
    count_one_visit();
    REQUIRE(events.contains(gossip::event_kind::new_incarnation));

    const crdt::replica_id new_id = last_id;
    count_one_visit();
    CHECK(last_id == new_id);
    CHECK(bert.state().value() == 4);
}

TEST_CASE_FIXTURE(two_members, "an engine that saves before it sends keeps its id in a crash") {
    count_one_visit();
    const crdt::replica_id first_id = last_id;
    run_loop = [&](gossip::engine<cart>& anna, const event_handler& on_event) {
        run_ten_seconds(anna, on_event);
        anna.update([](cart& visits, crdt::replica_id self) { return visits.increment(self); });
        state_file file = disk.file;
        save(file, anna.snapshot(), true);
        run_ten_seconds(anna, on_event);
        throw crash();
    };
    CHECK_THROWS_AS(example_2::run_member({.name = "anna", .seeds = {"bert"}}), crash);
    count_one_visit();
    CHECK(last_id == first_id);
    CHECK(bert.state().value() == 3);
}
#endif

} // namespace lease_examples
