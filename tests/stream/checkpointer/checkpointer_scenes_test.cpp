// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// How long recovery takes, with 3 to 7 workers, the default times and 5 % of datagrams lost.
#include "simulation/seeds.hpp"

#include <cases.hpp>

namespace checkpointer_scenes_test {

using namespace checkpointer_simulation;

void strike_any(world& w, health fault, millis length = forever) {
    w.strike(w.any_of(w.members()), fault, length);
}
void kill_member(world& w, bool is_first, bool resets) {
    w.around.resets = resets;
    w.strike(is_first ? w.members().at(0) : w.any_of(w.members()), health::dead);
}
void kill_between(world& w, millis least, millis most) {
    w.after(w.between(least, most), [&w] { strike_any(w, health::dead); });
}

/// Strikes each member in turn, and starts another.
void renew(world& w, health fault, millis pause) {
    int turn = 0;
    for (const std::size_t run : w.members())
        w.after(pause * turn++, [&w, run, fault] {
            w.strike(run, fault);
            w.start();
        });
}
void crash_loop(world& w, millis pause, int times) {
    for (int turn = 0; turn < times; ++turn)
        w.after(pause * turn, [&w] {
            w.strike(w.around.runs.size() - 1, health::dead);
            w.start();
        });
}

/// Parts the oldest min_members members from the others.
void split(world& w, bool is_one_way = false) {
    world::run_list left, right;
    for (const std::size_t run : w.members())
        (left.size() < w.options.min_members ? left : right).push_back(run);
    if (w.one_in(2)) left.swap(right);
    w.cut(left, right);
    if (!is_one_way) w.cut(right, left);
}
void cut_one_link(world& w) {
    const std::size_t count = w.around.runs.size(), from = w.below(count);
    w.cut({from}, {(from + 1 + w.below(count - 1)) % count});
}

void mixture(world& w) {
    std::vector<std::function<void()>> faults{
        [&w] { crash_loop(w, 5s, 3); }, [&w] { renew(w, health::dead, 1s); },
        [&w] { w.suspend(w.has_store, 20s); },
        [&w] {
            split(w);
            w.after(w.between(100ms, 60s), [&w] { w.heal(); });
        }};
    for (const health fault : {health::frozen, health::hung, health::without_store})
        faults.emplace_back([&w, fault] { strike_any(w, fault, w.between(100ms, 60s)); });
    for (std::size_t i = 0; i < 4; ++i) {
        faults[i].swap(faults[i + w.below(faults.size() - i)]);
        w.after(w.between(0s, 40s), faults[i]);
    }
}

struct scene {
    const char* name;
    millis length;
    millis most_wait;               ///< for a commit
    std::uint64_t most_generations; ///< after the first
    void (*begin)(world&);
};

const scene scenes[] = {
    {"cold start", 10s, 6s, 0, nullptr},
    {"kill", 20s, 4s, 1, [](world& w) { kill_member(w, false, true); }},
    {"kill first", 20s, 4s, 1, [](world& w) { kill_member(w, true, true); }},
    {"silent kill", 20s, 12s, 1, [](world& w) { kill_member(w, w.one_in(2), false); }},
    {"kill all", 30s, 16s, 2, [](world& w) { renew(w, health::dead, 0s); }},
    {"freeze", 60s, 12s, 2, [](world& w) { strike_any(w, health::frozen, w.between(100ms, 30s)); }},
    {"hang", 150s, 100s, 2, [](world& w) { strike_any(w, health::hung); }},
    {"hang first", 150s, 100s, 2, [](world& w) { w.strike(w.members().at(0), health::hung); }},
    {"partition", 80s, 15s, 1, [](world& w) { split(w); }},
    {"one-way partition", 80s, 15s, 1, [](world& w) { split(w, true); }},
    {"partition and slow restore", 300s, 200s, 3,
     [](world& w) {
         w.around.restore_time = 45s;
         split(w);
     }},
    {"small side has the head", 80s, 25s, 2,
     [](world& w) {
         split(w);
         w.after(20s, [&w] { w.strike(w.members().at(1), health::dead); });
     }},
    {"one link cut", 300s, 18s, 13, cut_one_link},
    {"one without store", 80s, 37s, 1, [](world& w) { strike_any(w, health::without_store); }},
    {"store outage", 90s, 4s, 0, [](world& w) { w.suspend(w.has_store, 70s); }},
    {"kill with a slow store", 90s, 30s, 1,
     [](world& w) {
         w.store.latency = 1s;
         kill_between(w, 0s, 10s);
     }},
    {"sink outage", 140s, 33s, 8, [](world& w) { w.suspend(w.around.has_sink, 100s); }},
    {"slow restore", 400s, 200s, 4,
     [](world& w) {
         w.around.restore_time = 45s;
         strike_any(w, health::dead);
     }},
    {"slow snapshot", 400s, 175s, 2, [](world& w) { w.around.snapshot_time = 70s; }},
    {"crash loop", 240s, 15s, 9, [](world& w) { crash_loop(w, w.between(8s, 15s), 12); }},
    {"rolling kills", 120s, 12s, 14, [](world& w) { renew(w, health::dead, 15s); }},
    {"rolling stops", 90s, 5s, 14, [](world& w) { renew(w, health::leaving, 10s); }},
    {"death at a rescale", 50s, 16s, 3,
     [](world& w) {
         w.start();
         kill_between(w, 2s, 4s);
     }},
    {"death at the end", 30s, 15s, 1,
     [](world& w) {
         w.around.has_input = false;
         kill_between(w, 0s, 3s);
     }},
    {"all die at the end", 30s, 18s, 1,
     [](world& w) {
         w.around.has_input = false;
         w.after(w.between(0s, 3s), [&w] { renew(w, health::dead, 0s); });
     }},
    {"mixture", 240s, 100s, 16, mixture},
};

void play(const scene& it, world& w, std::uint64_t seed) {
    w.options.min_members = seed % 5 < 3 ? 2 : 3;
    w.around.resets = seed % 2 == 0;
    w.network.set_faults({.loss = 50, .delay_max = 10ms});
    for (std::uint64_t i = 0; i < 3 + seed % 5; ++i)
        w.after(w.between(0s, 500ms), [&w] { w.start(); });
    if (it.begin != nullptr) {
        w.run_for(w.between(8s, 14s));
        w.waited = w.longest_wait = 0ms;
        it.begin(w);
    }
    w.run_for(it.length);
}

void judge(const scene& it, const world& w) {
    expect(w.longest_wait <= it.most_wait, "commits stall");
    expect(w.stored().generation - 1 <= it.most_generations, "generations churn");
    if (!w.around.has_input)
        return expect(w.stored().is_finished && w.have_all_exited(), "a worker never finishes");
    if (!w.around.cuts.empty()) return;
    for (const std::size_t run : w.those(health::well))
        expect(std::ranges::count(w.members(), run) == 1, "a healthy worker stays out");
}

void measure(const scene& it, std::uint64_t first_seed, std::uint64_t seeds) {
    std::vector<millis> waits;
    std::uint64_t generations = 0;
    for_each_seed(first_seed, seeds, [&](world& w, std::uint64_t seed) {
        play(it, w, seed);
        waits.push_back(w.longest_wait);
        generations = std::max(generations, w.stored().generation - 1);
        judge(it, w);
    });
    if (waits.size() < 10) return;
    std::ranges::sort(waits);
    std::cout << it.name << ": median " << waits[waits.size() / 2].count() << " ms, most "
              << waits.back().count() << " ms, new generations " << generations << '\n';
}

TEST_CASE("after each kind of fault commits resume in time, and within few generations") {
    // A sample has only the shorter scenes.
    const millis longest{joinery_test::share_of(millis(1600s).count())};
    std::uint64_t first_seed = 0;
    for (const scene& it : scenes) {
        ++first_seed;
        if (it.length > longest) continue;
        SUBCASE(it.name) { measure(it, first_seed, 1 + joinery_test::share_of(1U)); }
    }
}

} // namespace checkpointer_scenes_test
