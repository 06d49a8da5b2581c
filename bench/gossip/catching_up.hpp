// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"
#include "linked_cluster.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

// Joins and partitions on simulated links. A join lasts from the start of an empty member until it
// has every key. One that is given up leaves its row unmeasured.
namespace joinery::bench::gossiping {

inline constexpr std::size_t joined_keys = 100'000;

/// Calls each_ms() while a new member joins.
template <class F>
std::optional<double> seconds_to_join(linked_cluster& all, F each_ms) {
    const std::size_t joiner = all.add();
    const std::uint64_t dropped = all.net.counts().congested;
    const auto took = all.seconds_until(
        [&] {
            each_ms();
            return all[joiner].state().size() == joined_keys;
        },
        120s);
    std::printf("  join: %.3f s, %zu keys, %.1f MB received, %llu datagrams found a queue full\n",
                took.value_or(0), all[joiner].state().size(),
                static_cast<double>(all[joiner].statistics().bytes_in) / 1e6,
                static_cast<unsigned long long>(all.net.counts().congested - dropped));
    return took;
}

/// Members on long links that have started from one snapshot of 100 MB.
inline linked_cluster with_100_megabytes(std::size_t members) {
    const std::vector<std::byte> snapshot = [] {
        linked_cluster alone(long_link, 1);
        alone.add();
        for (std::size_t key = 0; key < joined_keys; ++key) alone.put(0, key, 975);
        return alone[0].snapshot();
    }();
    linked_cluster all(long_link, 2);
    while (all.net.size() < members) all.net.engine(all.add()).restore(snapshot, 1);
    all.net.run_for(10s);
    return all;
}

/// One member has the state, so that one link carries it.
inline std::optional<double> share_of_link(std::uint32_t loss) {
    linked_cluster all = with_100_megabytes(1);
    all.net.set_faults(long_link.with_loss(loss));
    const auto took = seconds_to_join(all, [] {});
    if (!took) return std::nullopt;
    return static_cast<double>(wire::encode(all[0].state()).size()) / *took /
           uplink::bytes_a_second;
}

/// The members that are there now overwrite keys in turn, with 100 bytes.
class writers {
public:
    struct write {
        std::size_t key;
        crdt::stamp_t stamp;
        std::size_t node;
        gossip::time_point at;
    };

    writers(linked_cluster& all, std::size_t rate)
        : all_(all), members_(all.net.size()), rate_(rate) {}

    /// Makes the writes of one millisecond, and calls made(write) for each.
    template <class F>
    void step(F made) {
        for (credit_ += rate_; credit_ >= 1000; credit_ -= 1000, ++count_) {
            const std::size_t key = count_ * 7919 % joined_keys, node = count_ % members_;
            made(write{key, all_.put(node, key, 100), node, all_.net.now()});
        }
    }

private:
    linked_cluster& all_;
    std::size_t members_, rate_, credit_ = 0, count_ = 0;
};

/// How long 100 updates a second take to each of the other members that are there now.
class delays {
public:
    explicit delays(linked_cluster& all) : all_(all), members_(all.net.size()), load_(all, 100) {}

    void step() {
        collect();
        load_.step([&](writers::write made) {
            for (std::size_t other = 1; other < members_; ++other) {
                made.node = (made.node + 1) % members_;
                awaited_.push_back(made);
            }
        });
    }
    /// Waits for the last updates.
    std::optional<double> finish() {
        if (!all_.seconds_until([&] { return collect(); }, 60s)) return std::nullopt;
        std::printf("  delay: median %.3f s, p99 %.3f s\n", median(taken_), p99(taken_));
        return p99(taken_);
    }

private:
    /// Whether all have arrived.
    bool collect() {
        std::erase_if(awaited_, [&](const writers::write& each) {
            if (all_[each.node].state().stamp(all_.key(each.key)) < each.stamp) return false;
            taken_.push_back(seconds(all_.net.now() - each.at));
            return true;
        });
        return awaited_.empty();
    }

    linked_cluster& all_;
    std::size_t members_;
    writers load_;
    std::vector<writers::write> awaited_; ///< with the node that lacks it
    std::vector<double> taken_;
};

inline std::optional<double> delay_during_join() {
    linked_cluster all = with_100_megabytes(3);
    delays calm(all), busy(all);
    for (int ms = 0; ms < 10'000; ++ms, all.net.run_for(1ms)) calm.step();
    const auto without = calm.finish();
    if (!without || !seconds_to_join(all, [&] { busy.step(); })) return std::nullopt;
    const auto with = busy.finish();
    return with ? std::optional(*with / *without) : std::nullopt;
}

/// Three members on short links that have written their keys one by one, with 100 bytes.
inline linked_cluster with_history() {
    linked_cluster all(short_link, 3);
    while (all.net.size() < 3) all.add();
    all.net.run_for(5s);
    for (std::size_t key = 0; key < joined_keys; ++key) {
        all.put(key % 3, key, 100);
        if (key % 100 == 99) all.net.run_for(20ms);
    }
    all.seconds_until(
        [&] { return all[0].root() == all[1].root() && all[0].root() == all[2].root(); }, 120s);
    all.net.run_for(10s);
    return all;
}

/// The writes begin a second before the join.
inline std::optional<double> join_under_writes(linked_cluster all, std::size_t rate) {
    writers load(all, rate);
    const auto write = [&] { load.step([](const writers::write&) {}); };
    for (int ms = 0; ms < 1000; ++ms, all.net.run_for(1ms)) write();
    return seconds_to_join(all, write);
}

/// For 30 s one of five members is not heard, and hears the others only if `one_way`. Each side
/// writes 500 keys. Seconds from the first datagram of its that arrives until all agree, or 200.
inline double seconds_to_agree(std::uint64_t seed, bool one_way, std::uint32_t loss) {
    constexpr std::size_t apart = 4;
    linked_cluster all(short_link, seed);
    while (all.net.size() <= apart) all.add();
    all.net.run_for(10s);
    for (std::size_t node = 0; node < apart; ++node) {
        all.net.cut(apart, node);
        if (!one_way) all.net.cut(node, apart);
    }
    for (std::size_t key = 0; key < 1000; ++key, all.net.run_for(20ms))
        all.put(key % 2 == 0 ? apart : key / 2 % apart, key, 100);
    all.net.run_for(10s);
    for (std::size_t node = 0; node < apart; ++node) all.net.engine(node).awaited = name_of(apart);
    all.net.heal();
    all.net.set_faults(short_link.with_loss(loss));
    const auto any = [&](auto holds) {
        for (std::size_t node = 0; node <= apart; ++node)
            if (holds(all[node])) return true;
        return false;
    };
    const auto has_heard = [](const listening& each) { return each.has_heard; };
    const auto lacks = [](const listening& each) { return each.state().size() < 1000; };
    if (!all.seconds_until([&] { return any(has_heard); }, 200s)) return 200;
    return all.seconds_until([&] { return !any(lacks); }, 200s).value_or(200);
}

/// Of 15 seeds for each kind of partition: the greater mean, and the worst time.
struct agreement {
    double slower_mean = 0, worst = 0;

    explicit agreement(std::uint32_t loss) {
        for (const bool one_way : {false, true}) {
            std::vector<double> times;
            for (std::uint64_t seed = one_way ? 1 : 2; seed <= 30; seed += 2)
                times.push_back(seconds_to_agree(seed, one_way, loss));
            const double longest = std::ranges::max(times);
            std::printf("  cut %s: mean %.3f s, worst %.3f s\n", one_way ? "one way" : "both ways",
                        mean(times), longest);
            slower_mean = std::max(slower_mean, mean(times));
            worst = std::max(worst, longest);
        }
    }
};

inline void catching_up(rows& into) {
    const std::string share = "join of 100 MB, share of the link, loss 0 %",
                      lossy_share = "join of 100 MB, share of the link, loss 1 %",
                      delay = "join of 100 MB, p99 of updates over that without";
    into.section({share}, [&](rows&) {
        if (const auto got = share_of_link(0))
            into.figure(share, "", *got, {0.7, 0.9}, better::more);
    });
    into.section({lossy_share}, [&](rows&) {
        if (const auto got = share_of_link(1)) into.plain(lossy_share, "", *got, better::more);
    });
    into.section({delay}, [&](rows&) {
        if (const auto got = delay_during_join()) into.figure(delay, "x", *got, {2, 1.2});
    });

    const std::string agreed = "agreement after a partition, loss 0 %",
                      lossy_agreed = "agreement after a partition, worst of 30, loss 30 %";
    into.section({agreed}, [&](rows&) {
        into.figure(agreed, "s", agreement(0).slower_mean, {1, 0.5});
    });
    into.section({lossy_agreed}, [&](rows&) {
        into.figure(lossy_agreed, "s", agreement(30).worst, {20, 5});
    });

    const auto under = [](std::size_t rate) {
        return "join at " + std::to_string(rate) + " writes a second, over an idle cluster's";
    };
    const std::string at_rest = "join at 0 writes a second";
    into.section({at_rest, under(20), under(5000)}, [&](rows&) {
        const linked_cluster all = with_history();
        const auto idle = join_under_writes(all, 0);
        if (idle) into.plain(at_rest, "s", *idle);
        for (const std::size_t rate : {20U, 5000U})
            if (idle && into.wanted(under(rate)))
                if (const auto busy = join_under_writes(all, rate))
                    into.figure(under(rate), "x", *busy / *idle, {2, 1.2});
    });
}

} // namespace joinery::bench::gossiping
