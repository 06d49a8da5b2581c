// SPDX-License-Identifier: Apache-2.0
// A forgotten &, a reused incarnation, an initial value, and stamps in the wrong unit.
#include "../support/members.hpp"
#include "../support/shared_state.hpp"

#include <crdt/expiring_map.hpp>
#include <crdt/g_map.hpp>
#include <gossip/document.hpp>
#include <gossip/replica.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

// NOLINTBEGIN(performance-unnecessary-value-param): the copies are what is tested
namespace mistakes_test {

using namespace gossip_test;

namespace {

constexpr std::uint64_t today_ms = 1'790'000'000'000;

struct visited {
    crdt::g_counter visits = crdt::g_counter().increment({1});
};
struct site {
    BOOST_HANA_DEFINE_STRUCT(site, (crdt::g_counter, likes), (visited, home));
};

engine start(std::size_t node, std::uint64_t seed, std::uint64_t incarnation = 2) {
    gossip::config settings = config_of(node, 2);
    settings.incarnation = incarnation;
    settings.check_updates = false;
    return {settings, seed};
}
network two_engines() {
    network net(1);
    for (std::size_t node = 0; node < 2; ++node) net.add(address_of(node), start(node, node));
    net.run_for(2s);
    return net;
}
void restart(network& net, std::size_t node, engine with) {
    net.stop(node);
    net.restart(node, std::move(with));
}
void hit(engine& at, unsigned amount) {
    at.update(&shared_state::hits, [&](auto& hits, auto me) { return hits.increment(me, amount); });
}
network after_ten_hits() {
    network net = two_engines();
    hit(net.engine(0), 10);
    net.run_for(3s);
    return net;
}
void set_motto(engine& at, crdt::stamp_t stamp) {
    at.update(&shared_state::motto, [&](auto& it, auto me) { return it.assign(me, stamp, "hi"); });
}
template <class Engine>
std::size_t reports(Engine& at, event_kind kind) {
    return count_of(take_events(at), kind);
}

template <class Engine>
void check_copies(Engine& at) {
    const auto count = [](auto hits, auto me) { return hits.increment(me); };
    at.update(&shared_state::hits, count);
    at.update(&shared_state::hits, [&](auto& hits, auto me) { return count(hits, me); });
    at.update([&](auto& change) { change(&shared_state::hits, count); });
    at.update([&](auto change) { change(&shared_state::hits, count); });
    at.update([](auto all, auto me) {
        all.hits.increment(me);
        return all;
    });
    for (const std::string tag : {"a", "b", "c", "a"})
        at.update(&shared_state::tags, [&](auto tags, auto me) {
            return tags.contains(tag) ? tags.remove(me, tag) : tags.add(me, tag);
        });
    CHECK(at.state().hits.value() == 5);
    CHECK(at.state().tags.size() == 2);
    CHECK(reports(at, event_kind::incomplete_delta) == 0);
}

/// Calls check() after each of several updates whose delta lacks an update in place.
void update_without_deltas(auto& at, auto check) {
    const auto count = [](word_counts& words, crdt::replica_id me) {
        words.update_in_place("word", [&](crdt::g_counter& n) { n.increment(me); });
    };
    at.update(&shared_state::words, [&](word_counts& words, auto me) {
        count(words, me);
        return word_counts();
    });
    check();
    at.update(&shared_state::words, [&](word_counts& words, auto me) {
        count(words, me);
        return words.update(me, "other", [](auto& n, auto id) { return n.increment(id); });
    });
    check();
    for (const bool adds : {true, false}) {
        at.update(&shared_state::rooms, [&](room_members& rooms, auto me) {
            rooms.update_in_place("hall", [&](crdt::or_set<std::string>& guests) {
                adds ? guests.add(me, "anna") : guests.remove(me, "anna");
            });
            return room_members();
        });
        check();
    }
    CHECK(at.state().words.find("word")->value() == 2);
    CHECK(at.state().rooms.find("hall")->empty());
}

} // namespace

TEST_CASE("an engine reports an update in place, and replicates it") {
    network net = two_engines();
    update_without_deltas(net.engine(0), [&] {
        CHECK(reports(net.engine(0), event_kind::incomplete_delta) == 1);
        net.run_for(1s);
        CHECK(equal_bytes(net));
        CHECK(in_sync(net));
    });
}

TEST_CASE("an update counts if its function works on a copy") {
    network net = two_engines();
    check_copies(net.engine(0));
    net.run_for(1s);
    CHECK(equal_bytes(net));
    CHECK(in_sync(net));
    gossip::identity who;
    who.name = "anna";
    gossip::replica<shared_state> durable(who);
    check_copies(durable);
}

TEST_CASE("a copy that the function of a whole struct makes itself is reported") {
    engine at = start(0, 1);
    for (const bool counts : {true, false})
        at.update([&](const shared_state& all, auto me) {
            shared_state copy = all;
            if (counts)
                copy.hits.increment(me);
            else
                copy.tags.add(me, "a");
            return copy;
        });
    CHECK(reports(at, event_kind::incomplete_delta) == 2);
}

TEST_CASE("a state with an initial value is refused, however deep that lies") {
    CHECK_THROWS_WITH_AS(gossip::document<visited>(), doctest::Contains("no initial value"),
                         std::invalid_argument);
    CHECK_THROWS_AS(gossip::engine<visited>(config_of(0, 1), 1), std::invalid_argument);

    using crdt::detail::starts_empty;
    CHECK_FALSE(starts_empty<site>());
    CHECK_FALSE(starts_empty<crdt::g_map<int, site>>());
    CHECK(starts_empty<shared_state>());
}

TEST_CASE("a field that an update resets by assignment is reported, and comes back") {
    network net = after_ten_hits();
    net.engine(0).update(&shared_state::hits, [](auto& hits, auto) { return hits = {}; });
    CHECK(reports(net.engine(0), event_kind::incomplete_delta) == 1);
    CHECK(net.run_until([&] { return equal_bytes(net); }, 20s));
}

TEST_CASE("an engine reports a reused id and leaves it, whatever it has written since") {
    for (const unsigned amount : {0U, 5U, 10U, 15U}) {
        CAPTURE(amount);
        network net = after_ten_hits();
        const auto former = net.engine(0).self();
        restart(net, 0, start(0, 7));
        CHECK(net.engine(0).self() == former);
        hit(net.engine(0), amount);
        net.run_for(10s);
        const auto events = take_events(net.engine(0));
        CHECK(count_of(events, event_kind::id_reused) == 1);
        CHECK(count_of(events, event_kind::new_incarnation) == 1);
        CHECK(net.engine(0).self() != former);
        hit(net.engine(0), 100);
        net.run_for(1s);
        CHECK(net.engine(1).state().hits.value() >= 110);
        CHECK(equal_bytes(net));
    }
}

TEST_CASE("it does so too if only the state shows the reuse") {
    network net = after_ten_hits();
    engine again = start(0, 7);
    SUBCASE("the peer has restarted as well") {
        engine peer = start(1, 8);
        peer.restore(net.engine(1).snapshot(), 1);
        restart(net, 1, peer);
    }
    SUBCASE("its snapshot is stale") {
        again.restore(net.engine(0).snapshot(), 2);
        hit(net.engine(0), 1);
        net.run_for(1s);
    }
    SUBCASE("it has its former seed too") { again = start(0, 0); }
    restart(net, 0, again);
    net.run_for(30s);
    CHECK(reports(net.engine(0), event_kind::id_reused) == 1);
}

TEST_CASE("an engine that restarts safely keeps its id and loses nothing") {
    network net = two_engines();
    hit(net.engine(0), 10);
    net.engine(0).update(&shared_state::tags,
                         [](auto& tags, auto me) { return tags.add(me, "a"); });
    engine again = start(0, 7);
    SUBCASE("with a new incarnation") { again = start(0, 7, 7); }
    SUBCASE("with a snapshot from before it sent") { again.restore(net.engine(0).snapshot(), 2); }
    SUBCASE("with a state that it has stored") { again.merge_local(net.engine(0).state()); }
    net.run_for(3s);
    net.engine(1).update(&shared_state::tags,
                         [](auto& tags, auto me) { return tags.remove(me, "a"); });
    restart(net, 0, again);
    hit(net.engine(0), 5);
    net.run_for(20s);
    CHECK(net.engine(0).self() == again.self());
    CHECK(net.engine(1).state().hits.value() == 15);
    CHECK(equal_bytes(net));
}

TEST_CASE("an engine that loads its state in an update keeps its id, unless that state is stale") {
    for (const std::uint64_t incarnation : {std::uint64_t{1}, std::uint64_t{0x9e3779b9}})
        for (const bool is_stale : {false, true}) {
            INFO(incarnation << ' ' << is_stale);
            network net = two_engines();
            restart(net, 0, start(0, 5, incarnation));
            hit(net.engine(0), 10);
            if (incarnation == 1) hit(net.engine(1), 4);
            net.run_for(3s);
            const shared_state saved = net.engine(0).state();
            if (is_stale) hit(net.engine(0), 1);
            net.run_for(1s);
            restart(net, 0, start(0, 7, incarnation));
            net.engine(0).update([&](shared_state& state, auto) { return state = saved; });
            net.run_for(20s);
            CHECK(reports(net.engine(0), event_kind::id_reused) == (is_stale ? 1 : 0));
        }
}

TEST_CASE("an early write under a constant incarnation does not pass for a loaded state") {
    network net = two_engines();
    for (const unsigned amount : {10U, 15U}) {
        restart(net, 0, start(0, amount, 1));
        hit(net.engine(0), amount);
        net.run_for(10s);
    }
    CHECK(reports(net.engine(0), event_kind::id_reused) == 1);
}

TEST_CASE("a Unix time as a stamp is reported if it loses to a hybrid stamp, and only then") {
    engine at(config_of(0, 1), 1);
    at.observe_wall(today_ms);
    for (const crdt::stamp_t stamp :
         {today_ms, today_ms - 1, today_ms << 16U, crdt::stamp_t{1}, (today_ms - 1) << 16U})
        set_motto(at, stamp);
    CHECK(reports(at, event_kind::stamp_not_hybrid) == 0);
    for (const crdt::stamp_t stamp : {today_ms / 1000, today_ms, today_ms * 1000})
        set_motto(at, stamp);
    shared_state delta;
    delta.motto.assign({1}, today_ms, "hi");
    at.merge_local(delta);
    CHECK(reports(at, event_kind::stamp_not_hybrid) == 4);
    CHECK(at.state().motto.stamp() == today_ms << 16U);
}

TEST_CASE("a peer reports it if the writer did not know the hybrid stamp") {
    network net = two_engines();
    set_motto(net.engine(0), today_ms << 16U);
    set_motto(net.engine(1), today_ms + 5);
    net.run_for(1s);
    CHECK(reports(net.engine(0), event_kind::stamp_not_hybrid) == 1);
}

TEST_CASE("a stamp in milliseconds is reported if it has expired at once") {
    gossip::engine<crdt::expiring_map<int, int, 60'000>> at({.name = "anna"}, 1);
    const auto put = [](auto& map, auto me) { return map.put(me, today_ms, 1, 1); };
    at.observe_wall(today_ms);
    at.update(put);
    at.update([&](auto& change) {
        change([](auto& map, auto me) { return map.expire(me, today_ms); });
        change(put);
    });
    at.update(put);
    CHECK(reports(at, event_kind::stamp_not_hybrid) == 3);
}

} // namespace mistakes_test
// NOLINTEND(performance-unnecessary-value-param)
