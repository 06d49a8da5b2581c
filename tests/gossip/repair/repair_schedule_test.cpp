// SPDX-License-Identifier: Apache-2.0
// When an engine waits, compares, repairs or transfers, without a network.
#include <gossip/detail/repair/repair_schedule.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <utility>
#include <vector>

namespace repair_schedule_test {

using namespace std::chrono_literals;
namespace gossip = joinery::gossip;
using gossip::detail::incident;
using gossip::detail::repair_schedule;
using gossip::detail::standing;
using action = repair_schedule::action;

namespace {

// Two busy members of 2,000 entries that were equal once.
struct scene {
    repair_schedule schedule{gossip::config{}};
    repair_schedule::history peer;
    repair_schedule::difference found{{0, 1, 0}, {0, 2, 0}, 2000, 2000};
    gossip::time_point now = gossip::time_point{} + 1h;

    scene() { schedule.on_equal_roots(peer); }
    gossip::detail::member_id next_sweep() {
        return schedule.sweeps.next(now, [](auto) { return true; });
    }
    action decide() { return schedule.decide(peer, found, now); }
};

using step = void (*)(scene&);

void at_rest(scene& s) { s.found.own.flags = s.found.theirs.flags = standing::quiet; }
void in_reply(scene& s) { s.found.is_reply = true; }
void new_peer(scene& s) { s.peer = {}; }
void item_lost(scene& s) { s.schedule.on_incident(incident::item_lost, s.now, {}); }
void backlog(scene& s) { s.found.theirs.flags |= standing::backlog; }
void peer_receives(scene& s) { s.found.theirs.flags |= standing::receiving; }
void peer_is_larger(scene& s) { s.found.their_entries = 4001; }
void peer_is_smaller(scene& s) { s.found.their_entries = 0; }
void other_types(scene& s) { s.found.same_types = false; }
void other_key(scene& s) { s.found.same_index_key = false; }
void held(scene& s) { s.found.is_held = true; }
void in_session(scene& s) { s.found.has_session = true; }
void questioned(scene& s) { repair_schedule::on_question(s.peer, s.now); }
void transfer_failed(scene& s) { s.schedule.on_transfer_failed(s.now); }
void repair_off(scene& s) { s.schedule = repair_schedule(gossip::config{.repair = false}); }
void decided(scene& s) { s.decide(); }
void later(scene& s) { s.now += 2s; }

} // namespace

TEST_CASE("under an overload, repairs and rounds of digests wait for the lag") {
    scene s;
    at_rest(s);
    s.schedule.on_lag(500ms, s.now);
    CHECK(s.decide() == action::repair);
    CHECK(s.schedule.wants_digests(s.now, true));
    s.peer = {};
    s.schedule.on_lag(500ms, s.now += 400ms);
    CHECK(s.decide() == action::wait);
    CHECK(!s.schedule.wants_digests(s.now, true));
    s.schedule.on_lag(500ms, s.now += 600ms);
    CHECK(s.decide() == action::repair);
    CHECK(s.schedule.wants_digests(s.now, true));
}

TEST_CASE("a difference is waited out, repaired or transferred, by what has happened before") {
    struct row {
        std::vector<step> steps;
        action expected;
    };
    const std::vector<row> table{
        {{}, action::wait},
        {{at_rest}, action::repair},
        {{at_rest, in_reply}, action::wait},
        {{at_rest, held}, action::wait},
        {{at_rest, other_key}, action::wait},
        {{at_rest, in_session}, action::wait},
        {{at_rest, repair_off}, action::wait},
        {{at_rest, questioned}, action::wait},
        {{at_rest, questioned, later}, action::repair},
        {{at_rest, other_types, decided, later}, action::repair},
        {{at_rest, other_types, decided, later, decided, later, decided, later}, action::wait},
        {{new_peer}, action::repair},
        {{new_peer, decided, later}, action::wait},
        {{item_lost}, action::repair},
        {{item_lost, in_reply}, action::repair},
        {{item_lost, decided}, action::wait},
        {{item_lost, decided, later}, action::repair},
        {{item_lost, backlog}, action::wait},
        {{item_lost, backlog, decided, later}, action::repair},
        {{peer_is_smaller, peer_receives}, action::end_sessions},
        {{peer_is_larger}, action::transfer},
        {{peer_is_larger, repair_off}, action::wait},
        {{peer_is_larger, peer_receives}, action::wait},
        {{peer_is_larger, at_rest, other_types}, action::repair},
        {{peer_is_larger, at_rest, decided}, action::repair},
        {{peer_is_larger, transfer_failed}, action::transfer},
        {{peer_is_larger, at_rest, transfer_failed, transfer_failed}, action::repair},
    };
    for (const row& each : table) {
        INFO("row " << &each - table.data());
        scene played;
        for (const step next : each.steps) next(played);
        CHECK(played.decide() == each.expected);
    }
}

TEST_CASE("digests go out for a while after an incident") {
    scene played;
    CHECK_FALSE(played.schedule.wants_digests(played.now, true));
    item_lost(played);
    CHECK(played.schedule.wants_digests(played.now + 1s, false));
    CHECK_FALSE(played.schedule.wants_digests(played.now + 2s, true));
}

TEST_CASE("a sweep follows a repair of a causal state, unless the two become equal (rule B6)") {
    for (const bool has_dots : {false, true})
        for (const bool becomes_equal : {false, true}) {
            scene played;
            played.found.peer = 7;
            played.found.has_dots = has_dots;
            item_lost(played);
            REQUIRE(played.decide() == action::repair);
            CHECK(played.next_sweep() == 0);
            if (becomes_equal) played.schedule.on_equal_states(7, false);
            later(played);
            CHECK(played.next_sweep() == (has_dots && !becomes_equal ? 7 : 0));
        }
}

TEST_CASE("routine sweeps take the peers in turn") {
    scene played;
    auto& sweeps = played.schedule.sweeps;
    for (const unsigned expected : {1U, 2U, 1U, 2U}) {
        for (const unsigned each : {1U, 2U}) sweeps.request_routine(each, played.now);
        played.now += 20s;
        REQUIRE(played.next_sweep() == expected);
        sweeps.on_begin(expected, played.now);
        later(played);
        sweeps.on_end(gossip::detail::sweep_outcome::complete, 0, played.now);
    }
}

TEST_CASE("a member is far behind only if its backlog is long, lasts, and overwrites entries") {
    for (const auto& [items_an_interval, adds] :
         {std::pair(20U, false), {200U, false}, {20U, true}}) {
        scene played;
        gossip::statistics counts;
        for (int interval = 0; interval < 5; ++interval, played.now += 200ms) {
            CHECK(played.next_sweep() == 0);
            counts.items_received += items_an_interval;
            const std::size_t entries = adds ? counts.items_received : 0;
            played.schedule.on_backlog({7, 500, counts.items_received, entries}, counts,
                                       played.now);
        }
        CHECK(played.next_sweep() == (items_an_interval == 20 && !adds ? 7 : 0));
    }
}

TEST_CASE("payload that has had to wait puts repair off until a sweep") {
    scene played;
    auto& schedule = played.schedule;
    schedule.on_interval(1, 0, 0);
    CHECK(!schedule.leaves_to_sweep(7, 0, played.now));
    CHECK(schedule.leaves_to_sweep(7, repair_schedule::least_backlog, played.now));
    gossip::statistics counts;
    counts.deferred_bulk = 1;
    schedule.on_backlog({}, counts, played.now);
    CHECK(schedule.leaves_to_sweep(7, 0, played.now));
}

TEST_CASE("a member that drags its sweep out loses its turn, and a slow link gets more time") {
    scene played;
    auto& sweeps = played.schedule.sweeps;
    for (const auto& [peer, allowed] : {std::pair(1U, 30s), std::pair(2U, 60s)}) {
        const auto request = [&] {
            for (const unsigned each : {1U, 2U}) sweeps.request_urgent(each, played.now);
        };
        request();
        REQUIRE(played.next_sweep() == peer);
        const auto began = played.now;
        for (sweeps.on_begin(peer, began); !sweeps.is_overdue(played.now); played.now += 200ms)
            request();
        CHECK(std::chrono::floor<std::chrono::seconds>(played.now - began) == allowed);
        sweeps.on_end(gossip::detail::sweep_outcome::failed, 0, played.now);
    }
}

} // namespace repair_schedule_test
