// SPDX-License-Identifier: Apache-2.0
// What a peer reads on each path of an overwrite.
#include <crdt/causal_counter.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace overwrites_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using namespace std::chrono_literals;

namespace {

using register_map = crdt::or_map<std::string, crdt::mv_register<std::string>>;

struct routes {
    BOOST_HANA_DEFINE_STRUCT(routes, (register_map, active), (register_map, parked),
                             (crdt::causal_counter, hits));
    bool operator==(const routes&) const = default;
};

// Reads its state after each datagram.
struct reader : gossip::engine<routes> {
    using engine::engine;
    std::function<void(const routes&)> look = [](const routes&) {};

    void receive(std::string_view from, std::span<const std::byte> bytes, gossip::time_point now) {
        engine::receive(from, bytes, now);
        look(state());
    }
};

// A writer and a peer, which both have all keys. The network keeps order and loses nothing.
struct pair {
    static constexpr std::size_t keys = 60;

    joinery::testing::network<reader> net{1, {0, 0, 3ms, 3ms}};
    std::size_t writes = 0;
    std::size_t wrong_sizes = 0, conflicts = 0; // reads of the peer

    explicit pair(gossip::config settings = {}, std::size_t writers_blob_factor = 1) {
        for (const std::string name : {"writer", "peer"}) {
            settings.name = settings.address = name;
            settings.incarnation = 1;
            settings.seeds = {"writer"};
            gossip::config own = settings;
            if (name == "writer") own.max_blob *= writers_blob_factor;
            net.add(name, reader(own, net.size() + 1));
        }
        write_each(10);
        net.run_for(5s);
        net.engine(1).look = [this](const routes& read) {
            if (read.active.size() + read.parked.size() != keys) ++wrong_sizes;
            for (const auto& [key, value] : read.active) conflicts += value.dot_count() - 1;
        };
    }
    const routes& peer() const { return net.engine(1).state(); }
    void update(const std::function<routes(routes&, crdt::replica_id)>& f) {
        net.engine(0).update(f);
    }
    register_map assign(register_map& map, crdt::replica_id self, std::size_t key,
                        std::size_t bytes) {
        const std::string text = std::to_string(++writes) + std::string(bytes, '.');
        return map.update(self, std::to_string(key),
                          [&](auto& value, auto me) { return value.assign(me, text); });
    }
    void write(std::size_t key, std::size_t bytes) {
        update([&](routes& all, crdt::replica_id self) {
            return routes{assign(all.active, self, key, bytes), {}, {}};
        });
    }
    void write_each(std::size_t bytes) {
        for (std::size_t key = 0; key < keys; ++key) write(key, bytes);
    }
    void converge() {
        CHECK(net.run_until([&] { return peer() == net.engine(0).state(); }, 60s));
        CHECK(wrong_sizes == 0);
    }
};

} // namespace

TEST_CASE("an overwritten key has one value at every step, by gossip and by repair") {
    for (const bool by_gossip : {true, false})
        for (const std::size_t bytes : {100U, 3000U}) {
            CAPTURE(by_gossip);
            CAPTURE(bytes);
            pair both({.dissemination = by_gossip});
            both.write_each(bytes);
            both.converge();
            CHECK(both.conflicts == 0);
            CHECK((both.net.engine(1).statistics().blobs_received != 0) == (bytes > 100));
        }
}

TEST_CASE("a push, a pull and a blob of one key do not conflict with each other") {
    pair both;
    for (int round = 0; round < 20; ++round)
        for (const std::size_t bytes : {20'000U, 200U, 0U}) {
            both.write(0, bytes);
            both.net.run_for(round % 2 == 0 ? 1ms : 40ms);
        }
    both.converge();
    CHECK(both.conflicts == 0);
}

TEST_CASE("an overwrite waits briefly for a lost one, and other keys do not wait") {
    pair both({.push_bytes = 1000});
    both.net.cut(0, 1);
    both.write(0, 0);
    both.net.run_for(10ms);
    both.net.heal();
    both.net.cut(1, 0);
    const auto shows = [&](const std::string& key, std::size_t write) {
        return std::ranges::count(both.peer().active.find(key)->value(), std::to_string(write));
    };
    for (const std::size_t key : {0U, 1U}) {
        both.write(key, 0);
        both.net.run_for(5ms);
    }
    CHECK(shows("1", both.writes) == 1);
    CHECK(shows("0", both.writes - 1) == 0);
    both.net.run_for(500ms);
    both.write(2, 0);
    both.net.run_for(5ms);
    CHECK(shows("0", both.writes - 2) == 1);
}

TEST_CASE("updates of two fields stay whole in batches, and while repair runs beside gossip") {
    pair both;
    for (std::size_t move = 0; move < 2000; ++move) {
        both.update([&](routes& all, crdt::replica_id self) {
            auto from = &routes::active, to = &routes::parked;
            if (move / pair::keys % 2 == 1) std::swap(from, to);
            routes delta;
            delta.*from = (all.*from).erase(self, std::to_string(move % pair::keys));
            delta.*to = both.assign(all.*to, self, move % pair::keys, 50);
            return delta;
        });
        if (move > 500) both.net.run_for(10ms);
    }
    both.converge();
}

TEST_CASE("beside a value above max_blob, peers keep the old one and get the other keys") {
    pair both({.max_blob = 4000});
    const auto old = both.peer().active.find("0")->value();
    const auto write_all = [&](routes& all, crdt::replica_id self) {
        routes delta;
        for (std::size_t key = 0; key < pair::keys; ++key)
            delta.active.merge(both.assign(all.active, self, key, key == 0 ? 9000 : 2000));
        return delta;
    };
    CHECK_THROWS_AS(both.update(write_all), gossip::value_too_large);
    both.net.run_for(60s);
    for (const auto& [key, value] : both.peer().active)
        CHECK(value.value() ==
              (key == "0" ? old : both.net.engine(0).state().active.find(key)->value()));
    both.write(0, 1);
    both.converge();
}

TEST_CASE("repair cancels dots of an entry above max_blob once the rest has arrived") {
    std::size_t factor = 1;
    SUBCASE("of both") {}
    SUBCASE("of the peer alone") { factor = 100; }
    pair both({.max_blob = 2000, .dissemination = false}, factor);
    constexpr std::int64_t much = std::int64_t{1} << 50U;
    const auto hit = [&](std::int64_t amount) {
        both.update(
            [&](routes& all, auto me) { return routes{{}, {}, all.hits.increment(me, amount)}; });
    };
    for (int each = 0; each < 2; ++each) hit(much);
    both.converge();
    both.update([](routes& all, auto me) { return routes{{}, {}, all.hits.compact(me)}; });
    for (int each = 0; each < 1000; ++each) hit(much / 1000);
    for (std::uint32_t loss = 100; loss <= 400; loss += 50) {
        auto net = both.net;
        net.engine(1).look = [&](const routes& read) { REQUIRE((read.hits.value() >= 2 * much)); };
        net.set_faults({loss, 0, 1ms, 50ms});
        CHECK(net.run_until([&] { return net.engine(0).root() == net.engine(1).root(); }, 600s));
    }
}

TEST_CASE("the rest of an incomplete delta does not cancel what earlier updates replaced") {
    pair both({.push_bytes = 2000});
    both.net.cut(0, 1);
    both.write(0, 0);
    both.net.run_for(10ms);
    both.net.heal();
    both.update([&](routes& all, crdt::replica_id self) {
        both.assign(all.active, self, 1, 0);
        return routes{};
    });
    both.converge();
}

} // namespace overwrites_test
