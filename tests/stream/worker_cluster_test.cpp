// SPDX-License-Identifier: Apache-2.0
#include "worker_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

// How workers share partitions, know each other, and stop.
namespace worker_cluster_test {

using namespace worker_world;
using namespace std::chrono_literals;

std::size_t spread(cluster& some) {
    std::vector<std::size_t> sizes;
    for (std::size_t i = 0; i < some.net().size(); ++i)
        sizes.push_back(some.net().engine(i).it().partitions().size());
    return std::ranges::max(sizes) - std::ranges::min(sizes);
}

TEST_CASE("the numbers of partitions of two workers differ by one at most (fault K4)") {
    for (std::uint64_t seed = 0; seed < 12; ++seed) {
        CAPTURE(seed);
        const std::size_t workers = 3 + seed % 3;
        cluster some(seed, workers, input(workers * (1 + seed % 2) + 1, {"w"}), {});
        some.net().run_for(1s);
        CHECK(spread(some) == 1);
    }
}

TEST_CASE("while a worker of release 0.2 is there, partitions are shared by its rule (fault K4)") {
    using stream::detail::holders;
    const auto owners = [](std::uint64_t seed, std::uint64_t older) {
        stream::progress known;
        std::vector<gossip::peer> members(3);
        for (std::uint64_t i = 0; i < 3; ++i) {
            members[i].id = crdt::replica_id::of("w", i);
            members[i].verified = true;
            stream::worker_word word;
            word.disk = wire::mix(seed, i);
            if (i >= older) word.bases = {holders::deals_evenly};
            known.runs.update(members[i].id, members[i].id,
                              [&](auto& one, auto by) { return one.assign(by, word); });
        }
        return holders(known, members, members[0].id).owners({}, 4);
    };
    int levelled = 0;
    for (std::uint64_t seed = 0; seed < 50; ++seed) {
        CAPTURE(seed);
        CHECK(owners(seed, 1) == owners(seed, 3));
        levelled += owners(seed, 0) != owners(seed, 3) ? 1 : 0;
    }
    CHECK(levelled > 0);
}

TEST_CASE("workers whose datagrams come from other addresses than their own finish (fault B7)") {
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

    // A question with the right code from where no member sends is not answered.
    stream::detail::blob_exchange stranger({}, {});
    stranger.want({1, 2}, {"node0"});
    stranger.tick(net.now());
    std::vector<std::byte> question(1400);
    const auto nothing = [](auto&) { return static_cast<std::vector<std::byte>*>(nullptr); };
    question.resize(stranger.poll_outgoing(question, nothing).value().size);
    CHECK(net.engine(0).receive("node9", question, net.now()).status ==
          gossip::receipt::status::stale);
}

TEST_CASE("a worker that stops within its first second resumes where it was (fault B2b)") {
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

TEST_CASE("a new version continues a partition that has stopped at a loss (fault B1)") {
    cluster one(1, 1, {std::vector<std::string>(2000, "w")}, {.copies = 1, .cut_every = 20});
    one.net().run_for(300ms);
    const auto here = [&]() -> worker& { return one.net().engine(0).it(); };
    const std::uint64_t next = here().at(0).next();
    here().at(0).lost(next, next + 5);
    one.net().run_for(1s);
    CHECK(here().stopped(0).value().missing() == stream::missing_range{next, next + 5});
    here().name_base("v2");
    REQUIRE(one.net().run_until([&] { return one.deploy_from("v2", {"2"}); }, 10s));
    one.kill(0);
    one.start(0);
    REQUIRE(one.net().run_until([&] { return one.finished(); }, 60s));
    CHECK(here().stopped().empty());
    CHECK(one.all().out.partitions.at(0).last->at.offset == 2000);
}

} // namespace worker_cluster_test
