// SPDX-License-Identifier: Apache-2.0
#pragma once

// What many processes do together, over any store of cells. See scenarios.hpp.

#include "checkers.hpp"
#include "processes.hpp"

#include <coordination/barrier.hpp>
#include <coordination/election.hpp>
#include <coordination/lock.hpp>
#include <coordination/once.hpp>
#include <extras/advance.hpp>
#include <gossip/event.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <limits>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace coordination_test {

namespace extras = joinery::extras;
using coordination::outcome;
using std::chrono::milliseconds;
using std::chrono::seconds;

inline std::int64_t now_ns() { return extras::steady_now().time_since_epoch().count(); }

/// Two processes add to the number in a file, which has no lock of its own.
template <class Engine>
void increments_are_exact(Engine& engine, const std::string& file, int total, int at_a_time) {
    std::ofstream(file) << 0;
    const shared_memory<std::atomic<std::uint64_t>> contended;
    std::vector<process> all;
    for (int i = 0; i < 2; ++i)
        all.emplace_back([&] {
            auto store = engine.open();
            coordination::lock lock(one("file", seconds(10)));
            for (int left = total / 2; left > 0; left -= at_a_time) {
                if (!extras::acquire(store, lock, seconds(60))) return;
                for (int each = 0; each < at_a_time; ++each) {
                    int number = 0;
                    std::fstream its(file, std::ios::in | std::ios::out);
                    its >> number;
                    its.clear();
                    its.seekp(0) << number + 1;
                }
                extras::release(store, lock);
            }
            *contended += lock.statistics().contended + lock.statistics().wakeups;
        });
    for (process& each : all) CHECK(each.wait() == 0);
    int number = 0;
    std::ifstream(file) >> number;
    MESSAGE("contended ", contended->load());
    CHECK(number == total);
    CHECK(*contended > 100);
}

/// Many come one after another and wait. Each holds for a moment.
template <class Engine>
void line_is_fair(Engine& engine, std::size_t size) {
    struct board {
        std::atomic<std::size_t> in_line = 0, ready = 0;
        std::atomic<std::uint64_t> wakeups = 0;
        history<std::size_t> order;
    };
    const shared_memory<board> seen;
    auto store = engine.open();
    coordination::lock first(one("line", seconds(60)));
    REQUIRE(extras::acquire(store, first, seconds(10)));
    std::vector<process> all;
    for (std::size_t i = 0; i < size; ++i) {
        all.emplace_back([&, i] {
            auto its = engine.open();
            coordination::lock lock(one("line", seconds(60)));
            lock.acquire();
            // In line after a read and a write that was taken.
            extras::advance_until(
                its, lock, [&] { return lock.statistics().writes == 1; }, seconds(10));
            ++seen->in_line;
            while (seen->in_line != size) extras::advance(its, lock, milliseconds(50));
            extras::advance(its, lock, milliseconds(50));
            const auto before = lock.statistics().wakeups;
            ++seen->ready;
            if (!extras::acquire(its, lock, seconds(100))) return;
            seen->order.add(i);
            seen->wakeups += lock.statistics().wakeups - before;
            extras::release(its, lock);
        });
        REQUIRE(wait_for([&] { return seen->in_line == i + 1; }));
    }
    REQUIRE(wait_for([&] { return seen->ready == size; }));
    extras::release(store, first);
    for (process& each : all) CHECK(each.wait() == 0);
    const auto order = seen->order.list();
    MESSAGE("wake-ups ", seen->wakeups.load(), " for ", size + 1, " releases");
    CHECK(order.size() == size);
    CHECK(std::is_sorted(order.begin(), order.end()));
    CHECK(seen->wakeups <= 2 * (size + 1));
}

/// Readers come all the time, and writers now and then.
template <class Engine>
void readers_and_writers(Engine& engine) {
    const shared_memory<history<stay>> stays;
    const shared_memory<std::atomic<std::int64_t>> longest_wait;
    constexpr milliseconds hold(20);
    std::vector<process> all;
    for (int i = 0; i < 6; ++i)
        all.emplace_back([&, is_writer = i < 2] {
            auto store = engine.open();
            auto with = one("page", seconds(10));
            with.holders = is_writer ? coordination::exclusive : coordination::shared;
            coordination::lock lock(with);
            for (int round = 0; round < 20; ++round) {
                if (is_writer) std::this_thread::sleep_for(3 * hold);
                const auto began = now_ns();
                if (!extras::acquire(store, lock, seconds(60))) return;
                const auto from = now_ns();
                if (is_writer) *longest_wait = (std::max)(longest_wait->load(), from - began);
                std::this_thread::sleep_for(hold);
                stays->add({from, now_ns(), is_writer});
                extras::release(store, lock);
            }
        });
    for (process& each : all) CHECK(each.wait() == 0);
    const auto most = most_at_once(stays->list());
    MESSAGE("readers at once ", most, ", a writer waited ", *longest_wait / 1000000, " ms at most");
    CHECK(stays->size == 120);
    CHECK(most > 1);
    CHECK(most <= 4);
}

/// Each of `size` tasks holds one lock and wants the next one's.
template <class Engine>
void cycles_are_found(Engine& engine) {
    int cycles_found = 0;
    auto store = engine.open();
    for (const std::size_t size : {2U, 3U, 8U}) {
        std::vector<coordination::lock> held, wanted;
        for (std::size_t i = 0; i < size; ++i)
            for (const std::size_t which : {i, (i + 1) % size}) {
                auto with = one("cycle " + std::to_string(which), seconds(60));
                with.cell = "cycles";
                with.owner = size * 100 + i;
                (which == i ? held : wanted).emplace_back(with);
            }
        for (auto& each : held) REQUIRE(extras::acquire(store, each, seconds(10)));
        for (auto& each : wanted) {
            each.acquire();
            extras::advance(store, each, milliseconds(1));
            if (each.state(extras::steady_now()) == coordination::lock_state::deadlock)
                ++cycles_found;
        }
        extras::release(store, held.back());
        for (std::size_t i = size - 1; i-- > 0;) {
            CHECK(extras::acquire(store, wanted[i], seconds(10)));
            extras::release(store, wanted[i]);
            extras::release(store, held[i]);
        }
    }
    MESSAGE("cycles_found ", cycles_found);
    CHECK(cycles_found == 3);
}

/// Gossip reports a leader down that is alive.
template <class Engine>
void deposed_leader_is_refused(Engine& engine) {
    auto here = engine.open();
    auto there = engine.open();
    auto with = one("deposed", seconds(30));
    with.who = "old";
    coordination::election old(with);
    coordination::election next(one("deposed", seconds(30)));
    const auto leads = [](const auto& its) {
        return [&its] { return its.leads(extras::steady_now()); };
    };
    REQUIRE(extras::advance_until(here, old, leads(old), seconds(10)));
    extras::advance(there, next, milliseconds(50));
    CHECK(next.leader()->who == "old");
    joinery::gossip::event down;
    down.kind = joinery::gossip::event_kind::member_down;
    down.name = "old";
    const auto began = now_ns();
    next.receive(down);
    REQUIRE(extras::advance_until(there, next, leads(next), seconds(10)));
    MESSAGE("next leader after ", (now_ns() - began) / 1000, " us");
    CHECK(old.leads(extras::steady_now())); // as far as it knows
    CHECK(here.write(old.fence(), "data", "old").what == outcome::refused);
    CHECK(there.write(next.fence(), "data", "next").what == outcome::done);
    extras::advance(here, old, milliseconds(50));
    MESSAGE("deposed_alive ", old.statistics().deposed);
    CHECK(old.statistics().deposed == 1);
    extras::release(there, next);
}

/// Workers hold one of a few seats, and are killed at any time.
template <class Engine>
void seats_are_never_exceeded(Engine& engine, int kills) {
    struct board {
        history<stay> stays;
        std::atomic<std::size_t> last[20] = {}; ///< the stay of each worker, from 1 on
    };
    const shared_memory<board> seen;
    constexpr auto open_end = (std::numeric_limits<std::int64_t>::max)();
    const auto worker = [&](std::size_t place) {
        return process([&, place] {
            auto store = engine.open();
            auto with = one("seats", seconds(1));
            with.holders = 3;
            coordination::lock lock(with);
            for (;;) {
                if (!extras::acquire(store, lock, seconds(60))) continue;
                const std::size_t at = seen->stays.size++;
                seen->last[place] = at + 1;
                seen->stays.all[at] = {now_ns(), open_end, false};
                std::this_thread::sleep_for(milliseconds(100));
                // Without a lease any more, as on a busy machine, it is nobody's seat.
                const bool is_over = !lock.held(extras::steady_now());
                seen->stays.all[at].to = is_over ? seen->stays.all[at].from : now_ns();
                extras::release(store, lock);
            }
        });
    };
    std::vector<process> all;
    for (std::size_t place = 0; place < 20; ++place) all.push_back(worker(place));
    std::mt19937 random(1);
    std::size_t killed_inside = 0;
    const auto kill = [&](std::size_t place) {
        all[place].kill();
        const std::size_t at = seen->last[place];
        if (at == 0 || seen->stays.all[at - 1].to != open_end) return;
        seen->stays.all[at - 1].to = now_ns();
        ++killed_inside;
    };
    for (int i = 0; i < kills; ++i) {
        std::this_thread::sleep_for(milliseconds(600));
        std::size_t place = random() % all.size();
        // Every other time one that holds a seat.
        const auto sits = [&](std::size_t of) {
            const std::size_t at = seen->last[of];
            return at != 0 && seen->stays.all[at - 1].to == open_end;
        };
        for (int tries = 0; i % 2 == 0 && !sits(place) && tries < 1000000; ++tries)
            place = random() % all.size();
        kill(place);
        all[place] = worker(place);
    }
    for (std::size_t place = 0; place < all.size(); ++place) kill(place);
    const auto stays = seen->stays.list();
    const auto most = most_at_once(stays);
    MESSAGE(stays.size(), " stays, ", most, " at once, killed inside ", killed_inside);
    CHECK(most <= 3);
    CHECK(killed_inside > 0);
}

/// One of eight dies before it enters. Then another one takes its place.
template <class Engine>
void barrier_survives_a_death(Engine& engine) {
    struct board {
        std::atomic<int> passed = 0, timed_out = 0;
        history<visit> visits;
    };
    const shared_memory<board> seen;
    const auto member = [&](int i, int first, int last) {
        return process([&, i, first, last] {
            auto store = engine.open();
            coordination::barrier barrier("barrier", std::to_string(i), 8);
            for (int round = first; round <= last; ++round) {
                const auto entered = now_ns();
                barrier.enter(extras::steady_now() + seconds(round == 1 ? 1 : 20));
                const auto is_over = [&] {
                    return barrier.state() != coordination::barrier_state::waiting;
                };
                extras::advance_until(store, barrier, is_over, seconds(30));
                const bool is_passed = barrier.state() == coordination::barrier_state::passed;
                if (is_passed)
                    seen->visits.add({static_cast<std::uint64_t>(round), entered, now_ns()});
                ++(is_passed ? seen->passed : seen->timed_out);
            }
        });
    };
    std::vector<process> all;
    all.push_back(member(0, 0, 0)); // and is gone in the second round
    for (int i = 1; i < 8; ++i) all.push_back(member(i, 0, 2));
    REQUIRE(wait_for([&] { return seen->timed_out == 7; }));
    all[0].wait();
    all[0] = member(0, 2, 2);
    for (process& each : all) CHECK(each.wait() == 0);
    MESSAGE("passed ", seen->passed.load(), ", timed_out ", seen->timed_out.load());
    CHECK_FALSE(left_early(seen->visits.list(), 8));
    CHECK(seen->passed == 16);
    CHECK(seen->timed_out == 7);
}

/// Eight nodes have a task for each period. The one that does it is killed, before or after.
template <class Engine>
void task_is_done_once(Engine& engine, std::uint64_t periods) {
    struct board {
        std::atomic<int> effects = 0, repeats = 0, kills = 0;
        std::atomic<std::uint64_t> killed = 0; ///< the last period with a kill
        history<std::uint64_t> written;
    };
    const shared_memory<board> seen;
    const auto node = [&] {
        return process([&] {
            auto store = engine.open();
            coordination::once task(one("task", milliseconds(400)));
            for (std::uint64_t period = 1; period <= periods; ++period) {
                task.begin(period);
                for (;;) {
                    extras::advance(store, task, milliseconds(20));
                    const auto state = task.state(extras::steady_now());
                    if (state == coordination::once_state::done) break;
                    if (state == coordination::once_state::lost) task.begin(period);
                    if (state != coordination::once_state::mine) continue;
                    const bool dies = seen->killed.exchange(period) != period;
                    if (dies && period % 2 == 0) ::raise(SIGKILL);
                    const auto made = store.write(task.fence(), "effect", std::to_string(period));
                    if (made.what == outcome::done) seen->written.add(period);
                    if (dies) ::raise(SIGKILL);
                }
            }
        });
    };
    std::vector<process> all;
    for (int i = 0; i < 8; ++i) all.push_back(node());
    int killed = 0;
    for (process& each : all)
        while (each.wait() != 0) {
            ++killed;
            each = node();
        }
    auto written = seen->written.list();
    std::sort(written.begin(), written.end());
    MESSAGE("killed ", killed, ", effects ", written.size(), " in ", periods, " periods");
    CHECK(killed == static_cast<int>(periods));
    CHECK(written.size() == periods);
    CHECK(std::adjacent_find(written.begin(), written.end()) == written.end());
}

} // namespace coordination_test
