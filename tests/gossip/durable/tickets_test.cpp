// SPDX-License-Identifier: Apache-2.0
#include "../support/replica_store.hpp"

#include <crdt/or_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/struct.hpp>
#include <gossip/replica.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <stdexcept>
#include <string>
#include <vector>

namespace tickets_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using gossip_test::simulated_store;
using namespace std::chrono_literals;

namespace {

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::or_set<std::string>, items), (crdt::pn_counter, total));
    static constexpr std::string_view schema_name = "cart";
    bool operator==(const cart&) const = default;
};
using replica = gossip::replica<cart>;

gossip::identity identity_of(const std::string& name, std::uint64_t start,
                             const simulated_store& store, std::size_t expect = 3) {
    gossip::identity who;
    who.name = who.address = name;
    who.seeds = {"anna", "bert", "carl"};
    std::erase(who.seeds, name);
    who.expect = expect;
    gossip::random bytes(start * 1000 + static_cast<unsigned char>(name[0]));
    for (auto& each : who.entropy) each = static_cast<std::byte>(bytes.next());
    who.started_ms = 1'700'000'000'000 + start;
    who.stored = store.records();
    return who;
}

template <class Replica>
gossip::ticket add(Replica& to, const std::string& item) {
    return to.update([&](auto& change) {
        change(&cart::items, [&](auto& items, auto me) { return items.add(me, item); });
        change(&cart::total, [](auto& total, auto me) { return total.increment(me, 3); });
    });
}

// Three replicas, each with a disk that syncs at once while `syncs` is on.
struct trio {
    std::vector<std::string> names{"anna", "bert", "carl"};
    std::vector<simulated_store> stores = std::vector<simulated_store>(3);
    std::vector<bool> syncs = std::vector<bool>(3, true);
    joinery::testing::network<replica> net{1};
    gossip::random chance{1};

    explicit trio(std::size_t expect = 3) {
        for (std::size_t i = 0; i < 3; ++i)
            net.add(names[i], replica(identity_of(names[i], 1, stores[i], expect)));
    }
    void run(std::chrono::milliseconds length) {
        for (auto passed = 0ms; passed < length; passed += 10ms) {
            for (std::size_t i = 0; i < 3; ++i) {
                stores[i].clock_ns += 10'000'000;
                if (syncs[i] && net.running(i)) stores[i].sync(net.engine(i), chance);
            }
            net.run_for(10ms);
        }
    }
};

} // namespace

TEST_CASE("an update is seen at once, and acknowledged here once the disk has it") {
    simulated_store store;
    gossip::random chance(1);
    replica anna(identity_of("anna", 1, store));
    const auto ticket = add(anna, "milk");
    CHECK(anna.state().items.contains("milk"));
    CHECK(anna.state().total.value() == 3);
    CHECK_FALSE(anna.acknowledged(ticket, gossip::by::here));
    store.sync(anna, chance);
    CHECK(anna.acknowledged(ticket, gossip::by::here));
    CHECK_FALSE(anna.acknowledged(ticket, gossip::by::another));
    CHECK_FALSE(anna.acknowledged(ticket, gossip::by::majority));

    replica again(identity_of("anna", 2, store));
    CHECK(again.state() == anna.state());
}

TEST_CASE("an update of one field, one of the state, and one that changes nothing") {
    simulated_store store;
    gossip::random chance(1);
    replica anna(identity_of("anna", 1, store, 1));
    const auto none =
        anna.update(&cart::items, [](auto& items, auto me) { return items.remove(me, "bread"); });
    CHECK(anna.acknowledged(none, gossip::by::majority));
    const auto one =
        anna.update(&cart::items, [](auto& items, auto me) { return items.add(me, "milk"); });
    const auto two = anna.update([](cart& state, crdt::replica_id me) {
        cart delta;
        delta.total = state.total.increment(me, 2);
        return delta;
    });
    CHECK_FALSE(anna.acknowledged(one, gossip::by::majority));
    store.sync(anna, chance);
    CHECK(anna.acknowledged(one, gossip::by::majority)); // of one
    CHECK(anna.acknowledged(two, gossip::by::majority));
}

TEST_CASE("a retry that changes nothing is acknowledged no earlier than the first attempt") {
    trio all;
    replica& anna = all.net.engine(0);
    add(anna, "milk");
    all.run(5s);
    const auto remove = [&] {
        return anna.update(&cart::items,
                           [](auto& items, auto me) { return items.remove(me, "milk"); });
    };
    all.syncs = {true, false, false};
    remove();
    const auto retry = remove();
    CHECK_FALSE(anna.acknowledged(retry, gossip::by::here));
    all.run(1s);
    CHECK(anna.acknowledged(retry, gossip::by::here));
    CHECK_FALSE(anna.acknowledged(retry, gossip::by::majority_stored));
    all.syncs = {true, true, true};
    all.run(1s);
    CHECK(anna.acknowledged(retry, gossip::by::majority_stored));
}

TEST_CASE("what an update has changed before it throws stands, and is stored") {
    simulated_store store;
    gossip::random chance(1);
    replica anna(identity_of("anna", 1, store));
    const auto fails = [](auto& change) {
        change(&cart::items, [](auto& items, auto me) { return items.add(me, "milk"); });
        throw std::runtime_error("no bread");
    };
    CHECK_THROWS_WITH(anna.update(fails), "no bread");
    store.sync(anna, chance);
    CHECK(replica(identity_of("anna", 2, store)).state().items.contains("milk"));
}

TEST_CASE("a majority acknowledges what most have, others writing all the time") {
    trio all;
    all.run(3s);
    const auto ticket = add(all.net.engine(0), "milk");
    bool another = false, majority = false;
    for (int n = 0; n < 100 && !majority; ++n) {
        add(all.net.engine(1), "bread " + std::to_string(n));
        all.run(20ms);
        another = all.net.engine(0).acknowledged(ticket, gossip::by::another);
        majority = all.net.engine(0).acknowledged(ticket, gossip::by::majority);
        if (!majority) continue;
        std::size_t holders = 0;
        for (std::size_t i = 0; i < 3; ++i)
            holders += all.net.engine(i).state().items.contains("milk") ? 1 : 0;
        CHECK(holders >= 2);
    }
    CHECK(another);
    CHECK(majority);
}

TEST_CASE("one of two others is no majority of five, and nobody is one while cut off") {
    trio all(5);
    all.run(3s);
    all.net.stop(2);
    const auto ticket = add(all.net.engine(0), "milk");
    for (int n = 0; n < 20; ++n) {
        all.run(100ms);
        all.net.engine(0).acknowledged(ticket, gossip::by::another);
        CHECK_FALSE(all.net.engine(0).acknowledged(ticket, gossip::by::majority));
    }
    CHECK(all.net.engine(0).acknowledged(ticket, gossip::by::another));
    all.net.partition({{0}});
    const auto alone = add(all.net.engine(0), "bread");
    for (int n = 0; n < 20; ++n) {
        all.run(100ms);
        CHECK_FALSE(all.net.engine(0).acknowledged(alone, gossip::by::another));
    }
    all.net.heal();
    all.run(10s);
    CHECK(all.net.engine(0).acknowledged(alone, gossip::by::another));
}

TEST_CASE("updates are acknowledged in whatever order one asks, and later ones too") {
    trio all;
    all.run(3s);
    const auto has = [&](gossip::ticket of) {
        for (int n = 0; n < 50; ++n) {
            if (all.net.engine(0).acknowledged(of, gossip::by::majority)) return true;
            all.run(100ms);
        }
        return false;
    };
    const auto first = add(all.net.engine(0), "milk");
    const auto second = add(all.net.engine(0), "bread");
    CHECK(has(second));
    CHECK(has(first));
    CHECK(has(add(all.net.engine(0), "salt")));
    CHECK(has(add(all.net.engine(0), "tea")));
}

TEST_CASE("nobody hears of an update before the disk has it (rule I1)") {
    trio all;
    all.run(3s);
    all.syncs[0] = false;
    add(all.net.engine(0), "milk");
    add(all.net.engine(1), "bread");
    all.run(5s);
    CHECK_FALSE(all.net.engine(1).state().items.contains("milk"));
    CHECK(all.net.engine(0).state().items.contains("bread"));
    all.syncs[0] = true;
    all.run(2s);
    CHECK(all.net.engine(1).state().items.contains("milk"));
    CHECK(all.net.engine(2).state() == all.net.engine(0).state());
}

TEST_CASE("an update before the first answer to a start is acknowledged only once it has arrived") {
    trio all;
    all.run(3s);
    all.net.set_faults({0, 0, 30ms, 30ms});
    all.net.restart(0, replica(identity_of("anna", 2, all.stores[0])));
    const auto ticket = add(all.net.engine(0), "milk");
    for (int each = 0; !all.net.engine(0).acknowledged(ticket, gossip::by::another); ++each) {
        REQUIRE(each < 1000);
        all.run(10ms);
    }
    CHECK(all.net.engine(1).state().items.size() + all.net.engine(2).state().items.size() > 0);
}

TEST_CASE("a log whose updates have moved to a new id is never read again (rule I5)") {
    trio all;
    all.run(3s);
    const auto backup = all.stores[0].disk;
    add(all.net.engine(0), "lost by the disk");
    all.run(3s);
    all.stores[0].disk = backup;
    all.net.partition({{0}});
    all.net.restart(0, replica(identity_of("anna", 2, all.stores[0], 1))); // awaits no peer
    for (const char* each : {"moved", "moved too"}) add(all.net.engine(0), each);
    all.run(100ms);
    auto before = all.stores[0].disk;
    all.net.heal();
    all.run(5s);
    all.stores[0].disk.merge(before);                          // the former log was not erased
    for (auto& [name, file] : all.stores[0].disk) ++file.born; // and the files are a copy
    all.net.restart(0, replica(identity_of("anna", 3, all.stores[0])));
    all.run(5s);
    CHECK(all.net.engine(0).state().total.value() == 9);
}

TEST_CASE("a peer that answers while it still fetches a large update does not acknowledge it") {
    trio all;
    all.run(3s);
    const std::string large(400'000, 'x');
    const auto ticket = add(all.net.engine(0), large);
    const auto is_done = [&] {
        return all.net.engine(0).acknowledged(ticket, gossip::by::another);
    };
    for (int n = 0; n < 3000 && !is_done(); ++n) all.run(10ms);
    REQUIRE(is_done());
    CHECK(all.net.engine(1).state().items.size() + all.net.engine(2).state().items.size() > 0);
}

} // namespace tickets_test
