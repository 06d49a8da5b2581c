// SPDX-License-Identifier: Apache-2.0
#pragma once

// What every store of cells goes through. An Engine has open(), a connection for the calling
// process.

#include "checkers.hpp"
#include "processes.hpp"
#include "scenarios_groups.hpp"

#include <coordination/election.hpp>
#include <coordination/lock.hpp>
#include <extras/advance.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

namespace coordination_test {

template <class Engine>
void cells_do_as_they_say(Engine& engine) {
    auto a = engine.open();
    auto b = engine.open();
    const auto none = a.read("cell", seconds(1));
    CHECK(none.what == outcome::done);
    CHECK(none.value.empty());

    std::string all_bytes;
    for (int i = 0; i < 256; ++i) all_bytes += static_cast<char>(i);
    const auto first = a.compare_and_set("cell", none.version, all_bytes, seconds(1));
    REQUIRE(first.what == outcome::done);
    CHECK(first.version > none.version);
    CHECK(b.read("cell", seconds(1)) == first);

    auto late = b.compare_and_set("cell", none.version, "late", seconds(1));
    CHECK(late.what == outcome::refused);
    late.what = outcome::done;
    CHECK(late == first);

    const auto second = b.compare_and_set("cell", first.version, "", seconds(1));
    REQUIRE(second.what == outcome::done);
    CHECK(second.version > first.version);
    CHECK(a.read("cell", seconds(1)) == second);
    CHECK(a.compare_and_set("cell", first.version, "x", seconds(1)).what == outcome::refused);
    const auto another = a.read("another cell", seconds(1));
    CHECK(another.what == outcome::done);
    CHECK(another.value.empty());
    CHECK(another.version >= none.version); // in etcd, that of the cluster

    CHECK(a.watch("cell", first.version, seconds(1)) == second);
    CHECK(a.watch("cell", second.version, milliseconds(50)).what == outcome::unchanged);
    CHECK(a.watch("none", none.version, milliseconds(50)).what == outcome::unchanged);
    const process writer([&] {
        auto c = engine.open();
        std::this_thread::sleep_for(milliseconds(100));
        c.compare_and_set("cell", second.version, "third", seconds(1));
    });
    const auto third = a.watch("cell", second.version, seconds(10));
    CHECK(third.what == outcome::done);
    CHECK(third.value == "third");
}

/// Processes read and write one cell, and some order explains what they saw.
template <class Engine>
void one_order_explains_all(Engine& engine) {
    const shared_memory<history<operation>> seen;
    std::vector<process> all;
    for (std::uint64_t who = 1; who <= 4; ++who)
        all.emplace_back([&, who] {
            using kind = operation::kind;
            auto store = engine.open();
            coordination::answer known;
            for (std::uint64_t i = 0; i < 100; ++i) {
                const std::uint64_t value = who * 1000 + i;
                operation made{kind::read, now_ns()};
                if (i % 3 == 0) {
                    known = store.read("register", seconds(5));
                } else {
                    made.before = known.version;
                    known = store.compare_and_set("register", known.version, std::to_string(value),
                                                  seconds(5));
                    if (known.what == outcome::done) made.what = kind::written;
                }
                made.ended = now_ns();
                made.version = known.version;
                made.value = known.value.empty() ? 0 : std::stoull(known.value);
                if (known.what == outcome::unknown) {
                    made.what = kind::unknown;
                    made.value = value;
                }
                if (known.what != outcome::unavailable) seen->add(made);
            }
        });
    for (process& each : all) CHECK(each.wait() == 0);
    const auto operations = seen->list();
    MESSAGE("operations ", operations.size());
    CHECK(operations.size() > 300);
    CHECK(wrong_cell(operations) == "");
}

/// A holder stands still for longer than its lease. Meanwhile another one holds.
template <class Engine>
void paused_holder_is_refused(Engine& engine, int rounds) {
    struct board {
        std::atomic<int> held = 0, go = 0, refused = 0, lost = 0;
    };
    const shared_memory<board> seen;
    auto store = engine.open();
    int fenced_out = 0;
    for (int round = 1; round <= rounds; ++round) {
        process old([&] {
            auto its = engine.open();
            coordination::lock lock(one("paused", milliseconds(300)));
            if (!extras::acquire(its, lock, seconds(10))) return;
            seen->held = round;
            while (seen->go != round) continue;
            if (its.write(lock.fence(), "data", "old").what == outcome::refused) ++seen->refused;
            if (!lock.held(extras::steady_now())) ++seen->lost;
        });
        REQUIRE(wait_for([&] { return seen->held == round; }));
        old.signal(SIGSTOP);
        coordination::lock next(one("paused", milliseconds(300)));
        REQUIRE(extras::acquire(store, next, seconds(10)));
        seen->go = round; // before the new holder has written anything
        old.signal(SIGCONT);
        CHECK(old.wait() == 0);
        fenced_out = seen->refused;
        CHECK(fenced_out == round);
        extras::release(store, next);
    }
    CHECK(seen->lost == rounds);
    CHECK(store.read("data", seconds(1)).value.empty());
    MESSAGE("fenced_out ", fenced_out);
}

template <class Engine>
void killed_holder_is_replaced(Engine& engine) {
    const shared_memory<std::atomic<int>> held;
    auto store = engine.open();
    process holder([&] {
        auto its = engine.open();
        coordination::lock lock(one("killed", seconds(1)));
        *held = extras::acquire(its, lock, seconds(10)) ? 1 : 0;
        for (;;) extras::advance(its, lock, seconds(1));
    });
    REQUIRE(wait_for([&] { return *held == 1; }));
    coordination::lock next(one("killed", seconds(1)));
    CHECK_FALSE(extras::acquire(store, next, milliseconds(1500)));
    holder.kill();
    const auto killed = extras::steady_now();
    CHECK(extras::acquire(store, next, seconds(10)));
    const auto took = std::chrono::duration_cast<milliseconds>(extras::steady_now() - killed);
    MESSAGE("expired ", next.statistics().expired, ", next holder after ", took.count(), " ms");
    CHECK(next.statistics().expired == 1);
    CHECK(took < seconds(10));
    CHECK(store.write(next.fence(), "data of the next", "").what == outcome::done);
}

/// The answer to an acquisition is lost on its way. Through has open(), as an engine.
template <class Engine, class Through, class Proxy>
void lost_answers_are_recovered(Engine& engine, Through& through, Proxy& proxy) {
    auto store = through.open();
    auto other = engine.open();
    std::uint64_t recovered_unknown = 0;
    for (int round = 0; round < 20; ++round) {
        coordination::lock lock(one("lossy", seconds(30)));
        lock.acquire();
        const auto asked = lock.poll_request(extras::steady_now());
        REQUIRE(asked->what == coordination::request::kind::read);
        lock.receive(*asked, coordination::call(store, *asked, seconds(5)), extras::steady_now());
        proxy.drop_next();
        REQUIRE(extras::acquire(store, lock, seconds(10)));
        CHECK(lock.statistics().unanswered == 1);
        recovered_unknown += lock.statistics().recovered;
        REQUIRE(extras::release(store, lock));
        coordination::lock next(one("lossy", seconds(30)));
        REQUIRE(extras::acquire(other, next, milliseconds(500))); // no claim was left
        extras::release(other, next);
    }
    MESSAGE("recovered_unknown ", recovered_unknown);
    CHECK(recovered_unknown == 20);
}

/// Five candidates. Whoever leads is killed, and another candidate comes.
template <class Engine>
void leaders_are_killed(Engine& engine, int rounds) {
    struct board {
        history<effect> effects;
        std::atomic<std::uint64_t> leader = 0; ///< who has written last
    };
    const shared_memory<board> seen;
    std::uint64_t came = 0;
    const auto candidate = [&](std::size_t place) {
        const std::uint64_t who = 5 * ++came + place;
        return process([&, who] {
            auto its = engine.open();
            coordination::election election(one("election", milliseconds(300)));
            for (;;) {
                extras::advance(its, election, milliseconds(50));
                if (!election.leads(extras::steady_now())) continue;
                const auto made = its.write(election.fence(), "work", std::to_string(who));
                if (made.what != outcome::done) continue;
                seen->effects.add({made.version, election.fence().token, who});
                seen->leader = who;
                std::this_thread::sleep_for(milliseconds(5));
            }
        });
    };
    std::vector<process> all;
    for (std::size_t place = 0; place < 5; ++place) all.push_back(candidate(place));
    std::vector<std::int64_t> gaps;
    std::uint64_t last = 0;
    for (int round = 0; round < rounds; ++round) {
        const auto began = extras::steady_now();
        REQUIRE(wait_for([&] { return seen->leader != last; }));
        gaps.push_back((extras::steady_now() - began) / milliseconds(1));
        const std::size_t place = seen->leader % 5;
        all[place].kill();
        last = seen->leader;
        all[place] = candidate(place);
    }
    const auto effects = seen->effects.list();
    CHECK(wrong_order(effects) == "");
    std::sort(gaps.begin(), gaps.end());
    MESSAGE("killed ", rounds, ", writes of leaders ", effects.size(), ", next leader after ",
            gaps[gaps.size() / 2], " ms, at most ", gaps.back());
    CHECK(effects.size() >= static_cast<std::size_t>(rounds));
}

/// Those that every store goes through, each by itself: -sc='a killed*' runs one. `file` is for
/// the processes to write to, `rounds` how many leaders are killed.
template <class Engine>
void all_scenarios(Engine& its, const std::string& file, int rounds) {
    SUBCASE("cells do as they say") { cells_do_as_they_say(its); }
    SUBCASE("one order explains all answers") { one_order_explains_all(its); }
    SUBCASE("two processes never add at the same time") {
        increments_are_exact(its, file, 10000, 20);
    }
    SUBCASE("the write of a paused holder is refused") { paused_holder_is_refused(its, 20); }
    SUBCASE("a killed holder is replaced when its lease has run out") {
        killed_holder_is_replaced(its);
    }
    SUBCASE("50 hold in the order in which they came, two learn of a release") {
        line_is_fair(its, 50);
    }
    SUBCASE("readers and writers are never there together") { readers_and_writers(its); }
    SUBCASE("who closes a cycle is told") { cycles_are_found(its); }
    SUBCASE("one leads at a time while leaders are killed") { leaders_are_killed(its, rounds); }
    SUBCASE("a leader that was reported down by mistake is refused") {
        deposed_leader_is_refused(its);
    }
    SUBCASE("three of 20 workers hold a seat, whoever is killed") {
        seats_are_never_exceeded(its, 10);
    }
    SUBCASE("a barrier goes on after a death") { barrier_survives_a_death(its); }
    SUBCASE("a task is done once in each period, whoever is killed") { task_is_done_once(its, 10); }
}

} // namespace coordination_test
