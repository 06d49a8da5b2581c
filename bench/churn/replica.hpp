// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/gossip/support/deployment.hpp"
#include "../rows.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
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

/// After 10,000 replacements of `size` members.
inline std::uint64_t ids_after_churn(std::size_t size, std::size_t at_once,
                                     std::uint64_t crash_percent) {
    cluster all(1);
    all.scale_to(size);
    all.is_loaded = true;
    all.crash_percent = crash_percent;
    all.replace(10'000, at_once);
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

/// Simulated seconds from a new member's request for an id until it is ready.
inline double delay_of_inheriting() {
    cluster all(1);
    all.has_short_relay = false;
    all.load.keys = all_keys;
    all.scale_to(3);
    all.settle();
    all.scale_to(2);
    all.net.set_faults({.delay_min = cluster::ms(10), .delay_max = cluster::ms(10)});
    const std::size_t heir = all.start();
    all.step = cluster::ms(2);
    all.net.capture(1'000'000);
    const auto is_request = [&](const auto& each) {
        return each.from == heir &&
               each.bytes[0] == static_cast<std::byte>(gossip::detail::kind::handover);
    };
    all.await([&] { return std::ranges::any_of(all.net.captures(), is_request); }, "no request");
    const auto asked = all.net.now();
    all.serve(heir);
    if (all.ids(heir).ids_inherited != 1) throw std::logic_error("no id was inherited");
    return std::chrono::duration<double>(all.net.now() - asked).count();
}

inline timing& time_updates(group& timed, bool hands_on) {
    constexpr int updates = 20'000;
    return timed.once(hands_on ? "hand_on_ids" : "default", updates, [hands_on] {
        cluster all(1);
        all.hands_on = hands_on;
        all.has_short_relay = false;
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
            const std::uint64_t count = ids_after_churn(10, 3, crash_percent);
            out.figure(ids, "ids", static_cast<double>(count), most_ids);
            out.figure(size, "MB", megabytes(count), most_megabytes);
        });
    };
    growth("clean", 0, {26, 13}, {3.5, 3.5});
    growth("1 % crashes", 1, {300, 165}, {30, 30});
    const std::string scaling = "ids of a replica after 10,000 replacements, scaling 3 to 20";
    if (out.wanted(scaling))
        out.figure(scaling, "ids", static_cast<double>(ids_after_churn(3, 17, 0)), {40, 20});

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
