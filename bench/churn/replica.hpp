// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/gossip/support/deployment.hpp"
#include "../rows.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>

namespace joinery::bench {
namespace replica_churn {

using counters = crdt::g_map<std::string, crdt::g_counter>;
inline constexpr int all_keys = 10'000;

inline counters increment(counters& all, crdt::replica_id me, int key) {
    return all.update(me, "key" + std::to_string(key),
                      [](auto& one, auto id) { return one.increment(id); });
}

struct increments {
    using replica = gossip::replica<counters>;
    int keys = 1;
    std::uint64_t writes = 0;
    counters crashed;

    void write(replica& at) {
        ++writes;
        for (int key = 0; key < keys; ++key)
            at.update([&](counters& all, crdt::replica_id me) { return increment(all, me, key); });
    }
    void note_crash(const replica& of) { crashed.merge(of.state()); }
};
using cluster = gossip_test::deployment<increments>;

/// After 10,000 replacements of ten members, three at a time.
inline std::uint64_t ids_after_churn(std::uint64_t crash_percent) {
    cluster all(1);
    all.scale_to(10);
    all.is_loaded = true;
    all.crash_percent = crash_percent;
    all.replace(10'000, 3);
    all.settle();
    const counters end = crdt::join(all[all.serving.front()].state(), all.load.crashed);
    if (end.find("key0")->value() != all.load.writes) throw std::logic_error("a count is wrong");
    return all.ids(all.serving.front()).replica_ids;
}

/// Of counters that each of so many ids has incremented.
inline double megabytes(std::uint64_t ids) {
    counters all;
    for (int key = 0; key < all_keys; ++key)
        for (std::uint64_t each = 0; each < ids; ++each)
            increment(all, crdt::replica_id::of("member", each), key);
    return static_cast<double>(wire::encode(all).size()) / 1e6;
}

/// Simulated seconds by which a new member is ready later if it inherits an id.
inline double delay_of_inheriting() {
    cluster before(1);
    before.load.keys = all_keys;
    before.net.set_faults({.delay_min = cluster::ms(10), .delay_max = cluster::ms(10)});
    before.scale_to(3);
    before.settle();
    before.scale_to(2);
    const auto ready_at = [&](bool inherits) {
        cluster all = before;
        all.hands_on = inherits;
        all.scale_to(3);
        if (inherits && all.ids(all.serving.back()).ids_inherited != 1)
            throw std::logic_error("no id was inherited");
        return all.net.now();
    };
    return std::chrono::duration<double>(ready_at(true) - ready_at(false)).count();
}

inline timing& time_updates(group& timed, bool hands_on) {
    constexpr int updates = 20'000;
    return timed.once(hands_on ? "hand_on_ids" : "default", updates, [hands_on] {
        cluster all(1);
        all.hands_on = hands_on;
        all.scale_to(3);
        const auto start = thread_ns();
        for (int i = 0; i < updates; ++i) {
            all.write(0);
            if (i % 100 == 0) all.run(all.step);
        }
        return thread_ns() - start;
    });
}

} // namespace replica_churn

inline void replica_rows(rows& out) {
    using namespace replica_churn;
    const auto growth = [&](const std::string& how, std::uint64_t crash_percent, aim most_ids,
                            aim most_megabytes) {
        const std::string ids = "ids of a replica after 10,000 replacements, " + how;
        const std::string size = "10,000 counters with that many ids, " + how;
        out.section({ids, size}, [&](rows&) {
            const std::uint64_t count = ids_after_churn(crash_percent);
            out.figure(ids, "ids", static_cast<double>(count), most_ids);
            out.figure(size, "MB", megabytes(count), most_megabytes);
        });
    };
    growth("clean", 0, {26, 13}, {3.5, 3.5});
    growth("1 % crashes", 1, {300, 165}, {30, 30});

    const std::string delay = "delay of caught_up() by inheriting 10,000 counters";
    if (out.wanted(delay)) out.figure(delay, "s", delay_of_inheriting(), {0.5, 0.5});
    const std::string update = "a replica's update with hand_on_ids, over without";
    if (!out.wanted(update)) return;
    group timed;
    const timing &with = time_updates(timed, true), &without = time_updates(timed, false);
    timed.run();
    out.times(update, with, without, {1.05, 1.05});
}

} // namespace joinery::bench
