// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../measure.hpp"
#include "../rows.hpp"
#include "cluster.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <malloc.h>
#include <string>
#include <vector>

namespace joinery::bench::working {

using namespace std::chrono_literals;

/// Five workers count 20 MB of text in half a minute; ten cuts of each of 20 partitions.
inline void traffic_rows(rows& rows) {
    input all = input::of(4, 20, 12'500, 30s);
    workers five = start(all, 5, {.copies = 2, .cut_every = 1'250});
    const bool done = five.run_until(
        [&] {
            for (std::size_t i = 0; i < five.size(); ++i)
                if (!std::as_const(five).engine(i).it().finished()) return false;
            return true;
        },
        120s);
    if (!done) return;
    // Copies of cuts travel as application messages. Their datagrams' headers count as gossip.
    constexpr auto copies = static_cast<std::size_t>(gossip::detail::kind::application);
    std::uint64_t gossiped = 0;
    for (std::size_t i = 0; i < five.size(); ++i) {
        const gossip::statistics sent = five.engine(i).it().statistics();
        gossiped += sent.bytes_out - sent.bytes_out_by_kind[copies];
    }
    const auto of_input = [&](std::uint64_t bytes) {
        return static_cast<double>(bytes) / static_cast<double>(all.bytes());
    };
    rows.figure("bytes of gossip over those of the input", "x", of_input(gossiped), {0.3, 0.1});
    rows.plain("bytes of all datagrams over those of the input", "x", of_input(five.bytes_sent()));
}

/// Bytes of the heap that are in use.
inline std::size_t heap_bytes() {
    const auto all = ::mallinfo2();
    return all.uordblks + all.hblkhd;
}

/// While six workers count: what the largest one has, over the totals of all partitions.
inline void memory_rows(rows& rows) {
    input all = input::of(5, 18, 25'000, 30s);
    workers six = start(all, 6, {.copies = 2, .cut_every = 1'250});
    six.run_for(30s);
    std::vector<word_count::totals> totals;
    const std::size_t before = heap_bytes();
    for (std::size_t i = 0; i < six.size(); ++i)
        for (const std::uint32_t p : six.engine(i).it().partitions())
            totals.push_back(six.engine(i).it().at(p).state());
    const std::size_t whole = heap_bytes() - before;
    if (totals.size() != all.partitions.size()) return;
    std::size_t most = 0;
    const input nothing;
    gossip::identity anybody;
    anybody.name = anybody.address = "node";
    for (std::size_t i = 0; i < six.size(); ++i) {
        six.stop(i);
        const std::size_t with = heap_bytes();
        six.restart(i, node(nothing, anybody, {}));
        most = std::max(most, with - heap_bytes());
    }
    std::printf("  all totals %.3g MB, a worker %.3g MB\n", static_cast<double>(whole) / 1e6,
                static_cast<double>(most) / 1e6);
    rows.figure("memory of each of six workers with two copies, over the whole state", "x",
                static_cast<double>(most) / static_cast<double>(whole), {0.4, 0.35});
}

/// Seconds from a kill until nobody lists the dead one, and until all of its partitions go on.
struct takeover {
    double noticed = 0;
    double resumed = 0;
};
inline takeover kill_one(std::uint64_t seed) {
    input all = input::of(6, 15, 12'500, 30s);
    workers five = start(all, 5, {.copies = 2, .cut_every = 1'250}, seed);
    five.run_for(12s);
    const std::size_t dead = seed % five.size();
    const auto lost = five.engine(dead).it().partitions();
    const std::string address = "node" + std::to_string(dead);
    std::vector<std::uint64_t> reached;
    for (const std::uint32_t p : lost) reached.push_back(five.engine(dead).counted(p));
    five.stop(dead);
    const auto killed = five.now();
    const auto since = [&] { return std::chrono::duration<double>(five.now() - killed).count(); };
    takeover found;
    const auto lists = [&](std::size_t i) {
        const auto members = std::as_const(five).engine(i).it().members();
        return std::any_of(members.begin(), members.end(), [&](const gossip::peer& each) {
            return each.address == address && each.live();
        });
    };
    const auto goes_on = [&](std::size_t n) {
        for (std::size_t i = 0; i < five.size(); ++i)
            if (i != dead && std::as_const(five).engine(i).counted(lost[n]) > reached[n])
                return true;
        return false;
    };
    five.run_until(
        [&] {
            for (std::size_t i = 0; i < five.size() && found.noticed == 0; ++i)
                if (i != dead && !lists(i)) found.noticed = since();
            for (std::size_t n = 0; n < lost.size(); ++n)
                if (!goes_on(n)) return false;
            found.resumed = since();
            return true;
        },
        60s, 5ms);
    return found;
}

inline void takeover_rows(rows& rows) {
    std::vector<double> ratios;
    for (std::uint64_t seed = 1; seed <= 9; ++seed) {
        const takeover found = kill_one(seed);
        if (found.resumed == 0 || found.noticed == 0) return;
        std::printf("  noticed after %.3g s, all partitions go on after %.3g s\n", found.noticed,
                    found.resumed);
        ratios.push_back(found.resumed / found.noticed);
    }
    rows.figure("a takeover after a kill, over the time to notice it", "x", median(ratios),
                {2, 1.5}, better::less, spread(ratios));
}

} // namespace joinery::bench::working
