// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <stream/detail/worker/cluster_view.hpp>

#include "../support/run_lengths.hpp"
#include "worker_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

// How workers share partitions, know each other, copy checkpoints, and stop.
namespace worker_cluster_test {

using namespace worker_world;
using namespace std::chrono_literals;

std::size_t spread(cluster& some) {
    std::vector<std::size_t> sizes;
    for (std::size_t i = 0; i < some.net().size(); ++i)
        sizes.push_back(some.net().engine(i).it().partitions().size());
    return std::ranges::max(sizes) - std::ranges::min(sizes);
}

TEST_CASE("the numbers of partitions of two workers differ by one at most") {
    for (std::uint64_t seed = 0; seed < 12; ++seed) {
        CAPTURE(seed);
        const std::size_t workers = 3 + seed % 3;
        cluster some(seed, workers, input(workers * (1 + seed % 2) + 1, {"w"}), {});
        some.net().run_for(1s);
        CHECK(spread(some) == 1);
    }
}

TEST_CASE("each worker announces that it balances partitions, as workers of 0.9 need") {
    using stream::detail::cluster_view;
    cluster one(1, 1, input(2, {"w"}), {.copies = 1});
    one.net().run_for(1s);
    const worker& it = one.net().engine(0).it();
    const cluster_view view(it.state(), {}, it.self());
    CHECK(std::ranges::contains(view.all().at(0).info.bases, cluster_view::supports_rebalance));
}

TEST_CASE("a worker's newest word counts, although the one before it is missing") {
    const crdt::replica_id run{1};
    stream::progress told, heard;
    for (const std::string version : {"old", "lost", "new"}) {
        stream::worker_word info;
        info.version = version;
        const auto delta =
            told.runs.update(run, run, [&](auto& one, auto by) { return one.assign(by, info); });
        if (version != "lost") heard.runs.merge(delta);
    }
    CHECK(stream::detail::cluster_view(heard, {}, run).all().at(0).info.version == "new");
}

TEST_CASE("workers whose datagrams come from other addresses than their own finish") {
    struct behind_gateway : node {
        using node::node;
        gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                                time_point now) {
            return node::receive("gateway:" + from, datagram, now);
        }
    };
    world all;
    all.records = words(7, 4, 200);
    all.disks.resize(3);
    testing::network<behind_gateway> net(7);
    for (std::size_t i = 0; i < 3; ++i) {
        gossip::identity who;
        who.name = who.address = cluster::address(i);
        who.seeds = {cluster::address(i == 0 ? 1 : 0)};
        who.entropy.fill(static_cast<std::byte>(i + 1));
        net.add(who.address, behind_gateway(all, i, who, {.partitions = 4, .cut_every = 20}, {}));
    }
    REQUIRE(net.run_until([&] { return net.engine(0).it().finished(); }, 20s));
    CHECK(all.out.wrong == "");
    CHECK(all.out.partitions.size() == 4);
}

TEST_CASE("workers wait for as many as they expect, but not for longer than their patience") {
    world all;
    all.records = words(7, 4, 200);
    all.disks.resize(3);
    testing::network<node> net(7);
    const auto add = [&](std::size_t i) {
        gossip::identity who;
        who.name = who.address = cluster::address(i);
        if (i != 0) who.seeds = {cluster::address(0)};
        who.expect = 3;
        who.entropy.fill(static_cast<std::byte>(i + 1));
        net.add(who.address, node(all, i, who, {.partitions = 4}, {}));
    };
    const auto counts_any = [&](std::size_t i) { return !net.engine(i).it().partitions().empty(); };
    add(0);
    add(1);
    net.run_for(1s);
    CHECK(!counts_any(0));
    CHECK(!counts_any(1));
    SUBCASE("the last one comes") {
        add(2);
        net.run_for(500ms);
    }
    SUBCASE("it does not") { net.run_for(1200ms); }
    CHECK(counts_any(0));
    CHECK(counts_any(1));
}

TEST_CASE("a worker that stops within its first second resumes where it was") {
    cluster one(1, 1, {std::vector<std::string>(5000, "w")}, {.copies = 1, .cut_every = 20});
    one.net().run_for(300ms);
    const auto here = [&]() -> worker& { return one.net().engine(0).it(); };
    const std::uint64_t stable = here().state().stable({}).offset;
    REQUIRE(stable > 100);
    bool leaves = false;
    SUBCASE("it is killed") {}
    SUBCASE("it leaves") {
        leaves = true;
        here().leave();
        one.net().run_for(50ms);
    }
    one.kill(0);
    one.start(0);
    if (leaves) CHECK(here().state().stable({}).offset >= stable);
    REQUIRE(one.net().run_until([&] { return here().ready(0); }, 1s));
    CHECK(here().at(0).next() >= stable);
    REQUIRE(one.net().run_until([&] { return one.finished(); }, 60s));
    CHECK(one.judge() == "");
}

TEST_CASE("a new version continues a partition that has stopped at a loss") {
    cluster one(1, 1, {std::vector<std::string>(2000, "w")}, {.copies = 1, .cut_every = 20});
    one.net().run_for(300ms);
    const auto here = [&]() -> worker& { return one.net().engine(0).it(); };
    const std::uint64_t next = here().at(0).next();
    here().at(0).lost(next, next + 5);
    one.net().run_for(1s);
    CHECK(here().stopped(0).value().missing() == stream::missing_range{next, next + 5});
    here().create_savepoint("v2");
    REQUIRE(one.net().run_until([&] { return one.deploy_from("v2", {"2"}); }, 10s));
    one.kill(0);
    one.start(0);
    REQUIRE(one.net().run_until([&] { return one.finished(); }, 60s));
    CHECK(here().stopped().empty());
    CHECK(one.all().out.partitions.at(0).last->at.offset == 2000);
}

// Two workers, of which the first counts the only partition at 1,500 records a second.
struct owner_and_copy : cluster {
    owner_and_copy(std::vector<std::string> records, const stream::worker_options& how)
        : cluster(1, 2, {std::move(records)}, how) {
        at(0).own(std::vector<std::uint32_t>{0});
        at(1).own({});
    }
    worker& at(std::size_t i) { return net().engine(i).it(); }
    std::uint64_t counted() { return at(0).ready(0) ? at(0).at(0).next() : 0; }
    std::uint64_t stable() { return at(0).state().stable({}).offset; }
};

std::vector<std::string> long_words(std::size_t count) {
    std::vector<std::string> all;
    for (std::size_t i = 0; i < count; ++i)
        all.push_back(std::to_string(i % 50) + std::string(400, 'x'));
    return all;
}

TEST_CASE("copies keep up with many cuts in a round trip") {
    owner_and_copy two(std::vector<std::string>(9000, "w"), {.cut_every = 15});
    two.net().set_faults({.delay_min = 40ms, .delay_max = 40ms});
    two.net().run_for(4s);
    const std::uint64_t counted = two.counted();
    CHECK(counted > 5000);
    two.kill(0);
    two.at(1).own(std::vector<std::uint32_t>{0});
    REQUIRE(two.net().run_until([&] { return two.at(1).ready(0); }, 5s, 1ms));
    CHECK(two.at(1).at(0).next() + 750 > counted);
}

TEST_CASE("a partition that is ahead of its copies slows down") {
    owner_and_copy two(long_words(9000), {.cut_every = 300});
    two.net().lines().bandwidth(0, 60'000, 10'000); // a third of what its cuts need
    std::uint64_t most = 0;
    const auto has_finished = [&] {
        most = std::max(most, two.counted() - two.stable());
        return two.finished();
    };
    REQUIRE(two.net().run_until(has_finished, 60s));
    CHECK(most <= 1500 + 2 * 300);
    CHECK(two.judge() == "");
}

TEST_CASE("a partition whose copies are missing goes on up to max_waiting") {
    owner_and_copy two(std::vector<std::string>(9000, "w"), {.cut_every = 300, .max_waiting = 20});
    auto needs = 4500ms;
    SUBCASE("there is no other worker") { two.kill(1); }
    SUBCASE("its disk is full, which costs the patience once") {
        two.net().run_for(100ms);
        two.all().disks[1].full = true;
        needs += 2500ms;
    }
    two.net().run_for(needs);
    CHECK(two.counted() == 21 * 300);
}

TEST_CASE("copies are compressed if both workers can, and arrive in any case") {
    const auto traffic = [](const stream::compressor& owners, const stream::compressor& others) {
        owner_and_copy two(long_words(900), {.cut_every = 300, .compressor = owners});
        two.options().compressor = others;
        two.kill(1);
        two.start(1);
        two.at(1).own({});
        CHECK(two.net().run_until([&] { return two.finished(); }, 10s));
        CHECK(two.judge() == "");
        return two.net().bytes_sent(0);
    };
    const stream::compressor same = run_lengths::compressor();
    stream::compressor renamed = same, namesake = same;
    renamed.name = "other";
    namesake.decompress = [](auto, auto) { return true; };
    const std::uint64_t raw = traffic({}, {});
    CHECK(traffic(same, same) < raw / 3);
    for (const stream::compressor& others : {stream::compressor{}, renamed, namesake})
        CHECK(traffic(same, others) > raw * 3 / 4);
    CHECK(traffic({}, same) > raw * 3 / 4);
}

} // namespace worker_cluster_test
