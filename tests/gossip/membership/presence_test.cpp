// SPDX-License-Identifier: Apache-2.0
#include "../support/presence_world.hpp"
#include "../support/replica_cluster.hpp"

#include <containers/hex.hpp>
#include <crdt/print.hpp>

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace presence_test {
namespace {

namespace wire = joinery::wire;

template <class Member = engine>
struct three : world<Member> {
    three() : world<Member>(3, 1) {
        for (std::size_t i = 0; i < 3; ++i) {
            this->put(i, "lobby");
            this->put(i, "of " + this->name_of(i));
        }
        this->run(3s);
        REQUIRE(this->is_exact());
    }
};

// Replicas with one entry each, which join through one seed.
struct seated : gossip_test::replica_cluster<replica> {
    explicit seated(std::size_t size, gossip::duration deletes_after = 10min) {
        configure = [=](gossip::config& settings) { settings.presence_timeout = deletes_after; };
        seeds = {"n0"};
        step = 100ms;
        for (std::size_t i = 0; i < size; ++i) seat();
        run(5s);
    }
    void seat() {
        add(1);
        (*this)[net.size() - 1].put(&chat::online, "lobby", 1);
    }
};

engine alone() {
    engine made({.name = "it", .incarnation = 1}, 1);
    made.tick({});
    return made;
}

// What a member sends that claims these dots of the field.
chat claiming(const crdt::causal_context& dots) {
    return {{}, crdt::detail::causal_access::make<field>({}, dots)};
}

// The same for a dot that puts an entry into a slot.
chat writing(const crdt::dot& written, const gossip::detail::slot_id& slot) {
    const gossip::detail::slot_content<std::string, std::uint32_t> held(std::pair("odd", 1U));
    crdt::causal_context dots;
    dots.add(written);
    chat made = claiming(dots);
    crdt::detail::causal_access::live(made.online).put(written, {&slot, {&held}});
    return made;
}

void run_for(engine& it, gossip::duration length) {
    for (gossip::time_point now; now.time_since_epoch() < length; now += 200ms) it.tick(now);
}

} // namespace

TEST_CASE("a reader lists the entries of a key, and those of a member, with their owners") {
    three all;
    std::set<std::string> owners;
    for (const auto& each : all.view(0).list("lobby")) owners.insert(each.owner.name);
    CHECK(owners == std::set<std::string>{"n0", "n1", "n2"});
    const auto of_one = all.view(0).list_of("n1");
    REQUIRE(of_one.size() == 2);
    CHECK(of_one[1].key == "of n1");
    CHECK(all.view(0).lower_bound("m")->key == "of n0");
    CHECK(!all.view(0).contains("m"));
    CHECK(crdt::printed(all[0].state()).find(R"(key: "of n1", value: 3, owner: {name: "n1")") !=
          std::string::npos);

    all.erase(1, "lobby");
    all.erase(1, "of n2"); // not its own
    all.run(1s);
    CHECK(all.view(0).list("lobby").size() == 2);
    CHECK(all.view(0).contains("of n2"));
}

TEST_CASE("entries leave with a goodbye or a verdict, and return without a write (rule P4)") {
    three all;
    const field before = all[0].state().online;
    all.net.partition({{2}});
    all.run(15s);
    CHECK(all.view(0).size() == 4);
    CHECK(all.view(2).size() == 2);
    all.net.heal();
    all.run(timeout - 5s);
    REQUIRE(all.is_exact());

    all.net.partition({{2}}); // the timeout has begun anew
    all.run(15s);
    all.net.heal();
    all.run(timeout - 5s);
    for (std::size_t i = 0; i < 3; ++i) CHECK(all[i].state().online == before);

    all[1].leave();
    all.run(100ms);
    CHECK(all.view(0).list_of("n1").empty());
}

TEST_CASE("healing a long partition causes no leave (rules P3, P5)") {
    three all;
    all.net.partition({{2}});
    all.run(2 * timeout);
    CHECK(all[0].state().online.value().size() == 4);
    CHECK(all[2].state().online.value().size() == 2);
    all.net.heal();
    all.run(30s);
    CHECK(all.is_exact());
    CHECK(all.nodes[0].leaves == 2);
    CHECK(all.nodes[2].leaves == 4);
}

TEST_CASE("however briefly a member returns, its timeout begins anew") {
    world<engine> all(2, 1, 3200s);
    all.put(1, "a");
    all.run(3s);
    all.net.partition({{1}});
    all.run(3000s);
    all.net.heal();
    all.run(30s);
    REQUIRE(all.is_exact());
    all.net.partition({{1}});
    all.run(500s);
    CHECK(all[0].state().online.value().size() == 1);
}

TEST_CASE("an erase reaches a reader although a deletion has overtaken it") {
    three all;
    const crdt::replica_id run = all.view(0).list_of("n1")[0].owner.run;
    all.erase(1, "lobby");
    const auto last = std::as_const(all.net).engine(1).state().online.context().last(run);
    all[0].merge_local(claiming(gossip::detail::dots_up_to(run, last)));
    all.run(3s);
    CHECK(all.is_exact());
}

TEST_CASE("a replica deletes the stored entries of its earlier run at once (rule P6)") {
    three<replica> all;
    all.restart(0, true);
    REQUIRE(all[0].state().online.value().size() >= 2);
    all.run(2s);
    CHECK(all[1].state().online.value().size() == 4);
}

TEST_CASE("a replica that has caught up shows the entries of all members") {
    seated all(6);
    std::size_t joiners = 1, reachable = 6;
    auto within = 300ms;
    SUBCASE("through one seed") {}
    SUBCASE("beside others that join") {
        all.seeds = {"n0", "n6", "n7", "n8"};
        joiners = 3;
        within = 1s;
    }
    SUBCASE("except one that it cannot reach") {
        all.net.cut(3, 6);
        reachable = 5;
        within = 3s;
    }
    all.add(joiners);
    all.net.observe([&](std::size_t i, replica& each) {
        if (i >= 6 && each.caught_up()) REQUIRE(each.present(&chat::online).size() == reachable);
    });
    all.step = 10ms;
    CHECK(all.run_until([&] { return all[6].caught_up(); }, within));
}

TEST_CASE("dead runs are deleted although no member lives as long as the timeout") {
    seated all(3, 40s);
    bool says_goodbye = false;
    SUBCASE("they crash") {}
    SUBCASE("they leave") { says_goodbye = true; }
    for (std::size_t oldest = 0; oldest < 10; ++oldest) {
        all.seeds = {"n" + std::to_string(oldest + 2)};
        all.seat();
        all.run(1s);
        if (says_goodbye) all[oldest].leave();
        all.run(100ms);
        all.net.stop(oldest);
        all.run(10s);
        REQUIRE(all[oldest + 3].state().online.value().size() <= 8);
    }
    CHECK(all[12].present(&chat::online).size() == 3);
}

TEST_CASE("the small side of a partition keeps the others' entries for the timeout (rule P4)") {
    seated all(6, 80s);
    all.net.partition({{0, 1}, {2}});
    all.restart(2);
    all.run(60s);
    CHECK(all[0].present(&chat::online).size() == 2);
    CHECK(all[0].state().online.value().size() == 6);
    CHECK(all[2].state().online.value().size() == 5);
}

TEST_CASE("a member whose dots are all claimed goes on under another id") {
    three all;
    crdt::causal_context dots;
    dots.add({all.view(0).list_of("n1")[0].owner.run, 1, crdt::max_count});
    all.net.observe([](std::size_t, engine&) {}); // its entries leave once
    for (auto& each : all.nodes) each.watch.cancel();
    all[2].merge_local(claiming(dots));
    all.run(5s);
    CHECK(all.is_exact());
    all.put(1, "later");
    all.run(1s);
    CHECK(all.is_exact());
}

TEST_CASE("a member whose own write uses up its id puts its entries back under the next") {
    engine it = alone();
    it.put(&chat::online, "a", 1);
    const crdt::replica_id run = it.present(&chat::online).begin()->owner.run;
    it.merge_local(claiming(gossip::detail::dots_up_to(run, gossip::detail::last_slot_counter)));
    run_for(it, 1s);
    CHECK(it.present(&chat::online).contains("a"));
}

TEST_CASE("a member empties a slot of its run that it has not written") {
    engine it = alone();
    it.put(&chat::online, "a", 1);
    const crdt::replica_id run = it.present(&chat::online).begin()->owner.run;
    it.merge_local(writing({run, 50}, {run, 7}));
    run_for(it, 1s);
    CHECK(it.present(&chat::online).size() == 1);
    CHECK(it.state().online.value().size() == 1);
}

TEST_CASE("what an absent run wrote into the slots of another never shows, and is deleted") {
    engine it = alone();
    it.merge_local(writing({{1}, 1}, {{2}, 1}));
    it.tick({});
    CHECK(it.present(&chat::online).empty());
    run_for(it, 12min);
    CHECK(it.state().online.value().empty());
}

TEST_CASE("after a restore, a run uses no dot again (rule P1)") {
    engine it = alone();
    const auto empty = it.snapshot();
    it.put(&chat::online, "a", 1);
    const field before = it.state().online;
    it.restore(empty, 2);
    it.put(&chat::online, "a", 2);
    it.tick({});
    field both = before;
    crdt::report found;
    crdt::merge(both, it.state().online, found);
    CHECK(found.double_spent.empty());
    const auto stored = both.value();
    REQUIRE(stored.size() == 1);
    CHECK(stored[0].value == 2);
    CHECK(crdt::leq(before, it.state().online));
}

TEST_CASE("a put of the same value writes nothing, and an erased slot is used again (rule P2)") {
    engine it = alone();
    it.put(&chat::online, "a", 1);
    const field before = it.state().online;
    it.put(&chat::online, "a", 1);
    CHECK(it.state().online == before);
    for (int each = 0; each < 50; ++each) {
        it.put(&chat::online, std::to_string(each), 1);
        it.erase(&chat::online, std::to_string(each));
    }
    CHECK(it.statistics().entries == 3);
}

TEST_CASE("the stored form of a presence stays as it is") {
    constexpr crdt::replica_id run{7};
    const std::array<gossip::detail::slot_content<std::string, std::uint32_t>, 3> contents{
        "it", std::pair(std::string("a"), 5U), {}};
    field::store store;
    std::uint64_t index = 0;
    for (const auto& each : contents) {
        const gossip::detail::slot_id slot{run, index++};
        store.put({run, index}, {&slot, {&each}});
    }
    const auto stored =
        crdt::detail::causal_access::make<field>(store, gossip::detail::dots_up_to(run, 3));
    CHECK(joinery::containers::to_hex(wire::encode_nested(stored)) ==
          "010700000000000000010002"                                 // the context
          "010700000000000000010003010000"                           // the live dots
          "03070000000000000000070000000000000001070000000000000002" // the slots
          "000102"                                                   // the slot of each dot
          "020269740401610500");                                     // their contents
}

TEST_CASE("a timeout that is not positive is refused") {
    CHECK_THROWS_AS(engine({.name = "it", .presence_timeout = 0s}, 1), std::invalid_argument);
}

TEST_CASE("an entry that is too large is refused, and nothing changes") {
    engine it = alone();
    CHECK_THROWS_AS(it.put(&chat::online, std::string(9'000'000, 'k'), 1), gossip::value_too_large);
    it.tick({});
    CHECK(it.state() == chat{});
}

TEST_CASE("a watch can begin with all entries, and one that lags hears the net changes") {
    engine it = alone();
    it.put(&chat::online, "a", 0);
    std::vector<field::change> heard;
    int resyncs = 0;
    const auto watch =
        it.watch(&chat::online, [&](const field::change& each) { heard.push_back(each); },
                 {.initial = true, .max_backlog = 1000, .on_resync = [&] { ++resyncs; }});
    it.poll_event();
    REQUIRE(heard.size() == 1);
    CHECK(heard[0].after == 0U);

    for (std::uint32_t value = 1; value <= 1000; ++value) it.put(&chat::online, "a", value);
    it.poll_event();
    CHECK(resyncs == 1);
    REQUIRE(heard.size() < 5);
    CHECK(heard[1].before == 0U);
    CHECK(heard.back().after == 1000U);
}

TEST_CASE("a copy of an engine has its entries, and none of its watches") {
    engine it = alone();
    int calls = 0;
    const auto watch = it.watch(&chat::online, [&](const field::change&) { ++calls; });
    it.put(&chat::online, "a", 1);
    engine copy = it;
    copy.erase(&chat::online, "a");
    CHECK(copy.present(&chat::online).empty());
    copy.poll_event();
    it.poll_event();
    CHECK(calls == 1);
    CHECK(it.present(&chat::online).size() == 1);
    CHECK(wire::decode<chat>(wire::encode(it.state())) == it.state());
}

} // namespace presence_test
