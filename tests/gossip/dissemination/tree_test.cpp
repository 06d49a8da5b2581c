// SPDX-License-Identifier: Apache-2.0
// The spanning tree of a busy cluster: when it is used, and what happens when members fail it.
// Has generated cases.
#include "../support/puppet.hpp"
#include "../support/replica_cluster.hpp"
#include "../support/seeds.hpp"

#include <crdt/lww_map.hpp>
#include <gossip/detail/tree/spanning_tree.hpp>
#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace tree_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace detail = joinery::gossip::detail;
using namespace std::chrono_literals;
using gossip::statistics;
using std::chrono::milliseconds;

namespace {

using table = crdt::lww_map<std::uint64_t, std::string>;
using engine = gossip::engine<table>;
using tweak = std::function<void(std::size_t, gossip::config&)>;

// With pushes, a small cluster would take the tree only at higher rates.
gossip::config config_of(std::size_t node) {
    const std::string name = "n" + std::to_string(node);
    return {
        .name = name, .address = name, .incarnation = 1, .seeds = {"n0", "n1"}, .push_bytes = 0};
}
void with_pushes(std::size_t, gossip::config& its) { its.push_bytes = gossip::config{}.push_bytes; }
tweak in_zones(std::size_t zones) {
    return [=](std::size_t node, gossip::config& its) { its.zone = std::to_string(node % zones); };
}

template <class Network>
std::uint64_t total(const Network& net, statistics::count statistics::* counter) {
    std::uint64_t sum = 0;
    for (std::size_t node = 0; node < net.size(); ++node)
        sum += net.engine(node).statistics().*counter;
    return sum;
}

// Members write new keys in turn. Each key is timed until all running members have it.
struct cluster {
    joinery::testing::network<engine> net;
    milliseconds step = 10ms; // between two writes
    std::size_t value_bytes = 20;
    std::optional<std::size_t> reader; // a member that does not write
    std::vector<gossip::duration> delays;

    explicit cluster(std::size_t size, const tweak& change = {}, std::uint64_t seed = 1)
        : net(seed, {0, 0, 1ms, 1ms}) {
        while (net.size() < size) {
            gossip::config settings = config_of(net.size());
            if (change) change(net.size(), settings);
            net.add(settings.name, engine(settings, 100 * seed + net.size()));
            net.run_for(37ms);
        }
        net.run_for(10s);
    }

    const engine& operator[](std::size_t node) const { return net.engine(node); }
    std::uint64_t put(std::size_t node) {
        const std::uint64_t key = ++writes_;
        net.engine(node).update([&](table& all, crdt::replica_id self) {
            return all.put(self, key, key, std::string(value_bytes, 'x'));
        });
        open_.push_back({key, net.now()});
        return key;
    }
    void write_for(milliseconds length) {
        for (; length > 0ms; length -= step) {
            do writer_ = (writer_ + 1) % net.size();
            while (!net.running(writer_) || writer_ == reader);
            put(writer_);
            pass(step);
        }
    }
    // The delay that so many percent of the writes since the last call have kept.
    gossip::duration settle(std::size_t percent) {
        for (int left = 1000; left > 0 && !open_.empty(); --left) pass(10ms);
        REQUIRE(open_.empty());
        std::ranges::sort(delays);
        const gossip::duration found = delays.at((delays.size() - 1) * percent / 100);
        delays.clear();
        return found;
    }
    // Of the items that arrive during more writes.
    std::uint64_t percent_by_tree(milliseconds length) {
        const std::uint64_t by_tree = total(net, &statistics::items_by_tree);
        const std::uint64_t all = total(net, &statistics::items_received);
        write_for(length);
        return 100 * (total(net, &statistics::items_by_tree) - by_tree) /
               (total(net, &statistics::items_received) - all);
    }
    // It sends most. Writes for two seconds.
    std::size_t find_root() {
        write_for(2s);
        settle(100);
        std::size_t root = 0;
        for (std::size_t node = 0; node < net.size(); ++node)
            if ((*this)[node].statistics().pushes > (*this)[root].statistics().pushes) root = node;
        return root;
    }

private:
    struct write {
        std::uint64_t key;
        gossip::time_point time;
    };

    void pass(milliseconds length) {
        net.run_for(length);
        std::erase_if(open_, [&](const write& each) {
            for (std::size_t node = 0; node < net.size(); ++node)
                if (net.running(node) && !(*this)[node].state().contains(each.key)) return false;
            delays.push_back(net.now() - each.time);
            return true;
        });
    }

    std::vector<write> open_;
    std::uint64_t writes_ = 0;
    std::size_t writer_ = 0;
};

// An engine that writes among four members who say what a test wants, and has shown its view.
struct among_puppets {
    engine it{config_of(0), 1};
    std::deque<gossip_test::puppet> others;
    gossip::time_point now = gossip::time_point{} + 1h;
    std::vector<std::byte> view;

    among_puppets() {
        while (others.size() < 4) {
            others.emplace_back(config_of(others.size() + 1)).take_tree();
            REQUIRE(others.back().meet(it, "n0", now));
        }
        for (std::uint64_t key = 1; key < 100 && view.empty(); ++key) {
            it.update([&](table& all, auto self) { return all.put(self, key, key, "own"); });
            it.tick(now += 1ms);
            gossip_test::puppet& listener = others[key % others.size()];
            listener.hear(it, now += 5ms);
            for (const auto& message : listener.heard)
                if (detail::kind_of(message) == detail::kind::bundle)
                    view.assign(message.begin() + 1, message.begin() + 9);
        }
    }
    gossip::receipt_status say(detail::kind what, const std::vector<std::byte>& rest) {
        REQUIRE(!view.empty());
        std::vector<std::byte> message{static_cast<std::byte>(what)};
        message.insert(message.end(), view.begin(), view.end());
        message.insert(message.end(), rest.begin(), rest.end());
        return it.receive(others[0].address(), others[0].seal(message), now).status;
    }
};

std::vector<std::byte> bytes_of(std::initializer_list<int> numbers) {
    std::vector<std::byte> bytes;
    for (const int each : numbers) bytes.push_back(static_cast<std::byte>(each));
    return bytes;
}

} // namespace

TEST_CASE("in a busy cluster items take the tree once, sooner and in fewer bytes") {
    for (const std::size_t size : {5U, 14U}) {
        CAPTURE(size);
        cluster with(size), without(size, [](auto, auto& its) { its.spanning_tree = false; });
        for (cluster* each : {&with, &without}) each->write_for(1s);
        const std::uint64_t before = with.net.bytes_sent(), others = without.net.bytes_sent();
        const std::uint64_t twice = total(with.net, &statistics::items_duplicate);
        const std::uint64_t pulls = total(with.net, &statistics::pulls);
        with.delays.clear();
        CHECK(with.percent_by_tree(4s) == 100);
        CHECK(without.percent_by_tree(4s) == 0);
        CHECK(with.settle(100) <= 130ms);
        CHECK(10 * (with.net.bytes_sent() - before) < 8 * (without.net.bytes_sent() - others));
        CHECK(total(with.net, &statistics::items_duplicate) == twice);
        CHECK(total(with.net, &statistics::pulls) == pulls);
        for (std::size_t node = 1; node < size; ++node)
            CHECK((with[node].state() == with[0].state()));
    }
}

TEST_CASE("the tree is not used where it does not pay, or where a member objects") {
    const auto is_unused = [](cluster all, milliseconds step = 10ms, std::size_t bytes = 20) {
        all.step = step;
        all.value_bytes = bytes;
        all.write_for(600ms);
        const bool unused = all.percent_by_tree(1s) == 0;
        return all.settle(100) < 1s && unused;
    };
    const auto on_last = [](void (*change)(gossip::config&)) {
        return [=](std::size_t node, gossip::config& its) {
            if (node == 5) change(its);
        };
    };
    CHECK(!is_unused(cluster(6)));
    CHECK(is_unused(cluster(4)));
    CHECK(is_unused(cluster(6), 100ms));
    CHECK(is_unused(cluster(6), 10ms, 500));
    CHECK(is_unused(cluster(6), 1ms, 300));
    CHECK(is_unused(cluster(6, with_pushes), 20ms));
    CHECK(!is_unused(cluster(6, with_pushes), 4ms));
    CHECK(is_unused(cluster(6, on_last([](auto& its) { its.spanning_tree = false; }))));
    CHECK(!is_unused(cluster(17, in_zones(16))));
    CHECK(is_unused(cluster(17, in_zones(17))));
}

TEST_CASE("an item enters each zone once, and reaches its own without leaving it") {
    for (const std::size_t size : {5U, 36U}) {
        CAPTURE(size);
        cluster all(size, in_zones(3));
        all.write_for(1s);
        all.settle(100);
        const std::uint64_t twice = total(all.net, &statistics::items_duplicate);
        CHECK(all.percent_by_tree(2s) == 100);
        CHECK(all.settle(100) <= 150ms);
        CHECK(total(all.net, &statistics::items_duplicate) == twice);

        for (std::size_t from = 0; from < size; ++from)
            for (std::size_t to = 0; to < size; ++to)
                if (from % 3 != to % 3) all.net.cut(from, to);
        const std::uint64_t pulls = total(all.net, &statistics::pulls);
        for (std::size_t node = 0; node < size; ++node) {
            const std::uint64_t key = all.put(node);
            if (node + 3 < size) continue;
            all.net.run_for(60ms);
            for (std::size_t close = node % 3; close < size; close += 3)
                CHECK(all[close].state().contains(key));
        }
        CHECK(total(all.net, &statistics::pulls) == pulls);
    }
}

TEST_CASE("lost bundles are sent again, and random loss does not turn the tree off") {
    for (const std::uint64_t seed : gossip_test::seeds(4)) {
        INFO("JOINERY_SEED=" << seed);
        cluster all(8, {}, seed);
        all.net.set_faults({100, 20, 1ms, 3ms});
        CHECK(all.percent_by_tree(10s) >= 95);
        CHECK(all.settle(90) < 200ms);
        CHECK(total(all.net, &statistics::tree_overloads) == 0);
    }
}

TEST_CASE("a root that dies, stalls or withholds items delays the others for a bounded time") {
    for (const std::uint64_t seed : gossip_test::seeds(4)) {
        INFO("JOINERY_SEED=" << seed);
        const tweak without_repair = [](auto, gossip::config& its) { its.repair = false; };
        cluster all(13, without_repair, seed);
        const std::size_t root = all.find_root();

        cluster stalled = all;
        stalled.write_for(1s);
        stalled.net.pause(root, 700ms);
        stalled.write_for(2s);
        CHECK(stalled.settle(100) < 2s);

        all.net.stop(root);
        all.write_for(15s);
        CHECK(all.percent_by_tree(1s) > 80); // without repair, pings bring adverts
        CHECK(all.settle(100) < 2s);

        // It acknowledges each item, and has dropped most of them before they are due.
        cluster forgetful(
            13,
            [&](std::size_t node, gossip::config& its) {
                its.repair = false;
                if (node == root) its.relay_bytes = 1;
            },
            seed);
        forgetful.reader = root;
        CHECK(forgetful.percent_by_tree(4s) < 60);
        CHECK(total(forgetful.net, &statistics::items_by_tree) != 0);
        CHECK(forgetful.settle(100) < 2s);
    }
}

TEST_CASE("an overloaded root turns the tree off for all, for twice as long each time") {
    for (const std::uint64_t queue_bytes : {500U, 2000U, 1'000'000U}) {
        CAPTURE(queue_bytes);
        cluster all(8);
        all.step = 20ms;
        const std::size_t root = all.find_root();
        all.net.lines().bandwidth(root, 14'000, queue_bytes);
        all.write_for(4s);
        CHECK(all[root].statistics().tree_overloads == 1);
        CHECK(all.percent_by_tree(10s) == 0);
        CHECK(all.settle(100) < 3s);
        if (queue_bytes != 2000) continue;

        all.net.run_for(40s);
        all.write_for(12s);
        CHECK(all[root].statistics().tree_overloads == 2);
        all.net.lines().clear();
        all.net.run_for(100s);
        CHECK(all.percent_by_tree(2s) == 0);
        all.net.run_for(20s);
        CHECK(all.percent_by_tree(3s) > 90);
    }
}

TEST_CASE("children turn the tree off if their parent stays worse than pulls") {
    cluster all(8);
    all.step = 20ms;
    const std::size_t root = all.find_root();
    all.reader = root;
    SUBCASE("it is far away") {
        all.net.lines().zone(root, 1);
        all.net.lines().distance(0, 1, 75ms);
        all.net.lines().distance(1, 0, 75ms);
        all.net.run_for(60s);
        all.write_for(12s);
    }
    SUBCASE("it stalls again and again") {
        for (int each = 0; each < 80; ++each) {
            all.net.pause(root, 300ms);
            all.write_for(320ms);
        }
    }
    SUBCASE("one child cannot reach it") {
        all.net.cut((root + 1) % 8, root);
        all.write_for(12s);
    }
    CHECK(total(all.net, &statistics::tree_overloads) != 0);
    CHECK(all.percent_by_tree(1s) == 0);
}

TEST_CASE("a slow or dead leaf is not taken for an overload of the root") {
    cluster all(8);
    const std::size_t root = all.find_root();
    all.net.lines().bandwidth((root + 1) % 8, 1500, 300);
    all.net.stop((root + 2) % 8);
    all.write_for(8s);
    CHECK(total(all.net, &statistics::tree_overloads) == 0);
}

TEST_CASE("a member that leaves hands over the items that wait for the tree") {
    cluster all(11, [](auto, gossip::config& its) {
        its.fanout = 1;
        its.repair = false;
    });
    const std::size_t root = all.find_root(), leaf = (root + 1) % 11;
    all.value_bytes = 300;
    for (int each = 0; each < 400; ++each) { // more than a goodbye can repeat
        all.put(leaf);
        all.net.run_for(10ms);
    }
    std::vector<std::uint64_t> keys;
    for (int each = 0; each < 3; ++each) {
        keys.push_back(all.put(leaf));
        if (each != 2) all.net.run_for(15ms);
    }
    all.net.engine(leaf).leave();
    all.net.stop(leaf);
    all.net.run_for(3s);
    for (std::size_t node = 0; node < 11; ++node)
        for (const std::uint64_t key : keys)
            CHECK((!all.net.running(node) || all[node].state().contains(key)));
}

TEST_CASE("what a replica pushes for an acknowledgement does not also take the tree") {
    gossip_test::replica_cluster<gossip::replica<table>> all;
    all.expect = 6;
    all.step = 2ms;
    all.net.set_faults({0, 0, 5ms, 5ms});
    all.add(6);
    all.run(10s);
    std::uint64_t key = 0;
    const auto put = [&](std::size_t node) {
        ++key;
        return all[node].update([&](table& it, auto self) { return it.put(self, key, key, "v"); });
    };
    int steps = 0;
    all.each_step = [&] {
        if (++steps % 3 == 0) put(1 + key % 5);
    };
    all.run(2s);
    const std::uint64_t twice = total(all.net, &statistics::items_duplicate);
    const std::uint64_t by_tree = total(all.net, &statistics::items_by_tree);
    for (const milliseconds pause : {0ms, 50ms, 6000ms, 10ms}) {
        all.run(pause);
        const gossip::ticket awaited = put(0);
        CHECK(all.run_until([&] { return all[0].acknowledged(awaited, gossip::by::majority); },
                            40ms));
    }
    all.run(6s);
    CHECK(total(all.net, &statistics::items_duplicate) == twice);
    // This one is awaited only when it is in the tree, and does not wait for it.
    const gossip::ticket late = put(0);
    all.run(10ms);
    CHECK(all.run_until([&] { return all[0].acknowledged(late, gossip::by::majority); }, 40ms));
    all.run(1s);
    CHECK(total(all.net, &statistics::items_by_tree) > by_tree + 5000);
}

TEST_CASE("in a large cluster a write that waits for one other member is still pushed") {
    gossip_test::replica_cluster<gossip::replica<table>> all;
    all.step = 2ms;
    all.net.set_faults({0, 0, 1ms, 1ms});
    all.add(18);
    all.run(8s);
    for (std::uint64_t key = 1; key < 100; ++key) {
        const gossip::ticket awaited =
            all[0].update([&](table& it, auto self) { return it.put(self, key, key, "v"); });
        all.run_until([&] { return all[0].acknowledged(awaited, gossip::by::another); }, 1s);
    }
    CHECK(total(all.net, &statistics::items_by_tree) == 0);
}

TEST_CASE("a bundle or a summary that cannot be read is refused, and changes nothing") {
    using detail::kind;
    using status = gossip::receipt_status;
    among_puppets scene;
    const table before = scene.it.state();
    CHECK(scene.say(kind::bundle, bytes_of({1, 0, 0})) == status::ok);
    CHECK(scene.say(kind::bundle, bytes_of({2, 0})) == status::malformed);
    CHECK(scene.say(kind::bundle, bytes_of({2, 0, 0, 6, 1, 0, 1, 7})) == status::malformed); // rank
    CHECK(scene.say(kind::bundle, bytes_of({2, 0, 0, 1, 1, 3, 1, 7})) == status::malformed); // id
    CHECK(scene.say(kind::bundle, bytes_of({2, 0, 0, 1, 1, 0, 0})) == status::malformed);
    CHECK(scene.say(kind::summary, bytes_of({6, 1, 0})) == status::malformed);
    CHECK(scene.say(kind::summary, bytes_of({1, 1})) == status::malformed);
    CHECK(scene.say(kind::other_view, {}) == status::malformed);
    CHECK((scene.it.state() == before));
    CHECK(scene.it.statistics().pulls == 0);

    gossip::random random(1);
    for (int round = 0; round < 3000; ++round) {
        std::vector<std::byte> rest(random.below(30));
        for (std::byte& each : rest)
            each = static_cast<std::byte>(random.below(2) * random.below(6));
        scene.say(round % 2 == 0 ? kind::bundle : kind::summary, rest);
        scene.others[0].hear(scene.it, scene.now);
    }
    CHECK(scene.it.statistics().outgoing < 1000);
}

TEST_CASE("a bundle of another view is not read, and its sender is told") {
    among_puppets scene;
    scene.view.at(3) ^= std::byte{1};
    scene.others[0].heard.clear();
    CHECK(scene.say(detail::kind::bundle, bytes_of({1, 0, 0, 1, 1, 0, 1, 7})) ==
          gossip::receipt::status::ok);
    scene.others[0].hear(scene.it, scene.now);
    const auto answer = detail::encode_message(detail::other_view_message{});
    CHECK(std::ranges::count(scene.others[0].heard, answer) == 1);
    CHECK(scene.it.statistics().refused_malformed == 0);
}

} // namespace tree_test
