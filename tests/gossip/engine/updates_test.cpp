// SPDX-License-Identifier: Apache-2.0
#include "../support/members.hpp"
#include "../support/shared_state.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

namespace updates_test {

using namespace gossip_test;

namespace {

constexpr std::uint64_t today_ms = 1'790'000'000'000;

network two_engines(std::size_t feed_bytes = 0) {
    network net(1);
    for (std::size_t node = 0; node < 2; ++node) {
        gossip::config settings = config_of(node, 2);
        settings.check_updates = false;
        settings.feed_bytes = feed_bytes;
        net.add(address_of(node), engine(settings, node));
    }
    net.run_for(2s);
    return net;
}
auto adding(const std::string& tag) {
    return [tag](auto& tags, auto self) { return tags.add(self, tag); };
}
void set_motto(engine& at, crdt::stamp_t stamp) {
    at.update(&shared_state::motto,
              [&](auto& it, auto self) { return it.assign(self, stamp, "hi"); });
}

} // namespace

TEST_CASE("a change that the delta lacks is found, spread and reported") {
    using change = std::function<void(shared_state&, crdt::replica_id)>;
    const std::vector<change> forgotten{
        [](auto& all, auto self) { all.tags.add(self, "forgotten"); },
        [](auto& all, auto self) { all.tags.remove(self, "old"); },
        [](auto& all, auto self) { all.hits.increment(self); },
        [](auto& all, auto self) { all.motto.assign(self, 5, "forgotten"); },
        [](auto& all, auto self) { all.rooms.update(self, "hall", adding("forgotten")); }};
    for (const change& each : forgotten) {
        network net = two_engines();
        engine& at = net.engine(0);
        at.update(&shared_state::tags, adding("old"));
        at.update(&shared_state::tags, adding("untouched"));
        const shared_state old = at.state();
        const shared_state delta = at.update([&](shared_state& all, auto self) {
            each(all, self);
            shared_state made;
            made.tags = all.tags.add(self, "new");
            return made;
        });
        CHECK(crdt::join(old, delta) == at.state());
        // Only a field with cancelled dots is sent whole.
        CHECK(delta.tags.contains("untouched") == at.state().tags.removes());
        CHECK(count_of(take_events(at), event_kind::incomplete_delta) == 1);
        net.run_for(1s);
        CHECK(equal_bytes(net));
        CHECK(in_sync(net));
    }
}

TEST_CASE("so is one inside of a map's value") {
    network net = two_engines();
    const auto delta = net.engine(0).update(&shared_state::rooms, [](auto& rooms, auto self) {
        return rooms.update(self, "hall", [](auto& people, auto id) {
            people.add(id, "anna");
            return people.add(id, "bert");
        });
    });
    CHECK(delta.rooms.find("hall")->size() == 2);
}

TEST_CASE("recorded changes are one update, and stand if the function throws") {
    network net = two_engines();
    engine& at = net.engine(0);
    const auto three = [](auto& change) {
        change(&shared_state::tags, adding("a"));
        change(&shared_state::tags, adding("b"));
        change(&shared_state::hits, [](auto& hits, auto self) { return hits.increment(self); });
        throw std::runtime_error("afterwards");
    };
    CHECK_THROWS_AS(at.update(three), std::runtime_error);
    CHECK(at.statistics().updates == 1);
    CHECK(count_of(take_events(at), event_kind::incomplete_delta) == 0);
    net.run_for(1s);
    CHECK(net.engine(1).state().tags.size() == 2);
}

TEST_CASE("an engine restores its snapshot, whatever limits it has for peers") {
    gossip::config settings = config_of(0, 1);
    settings.limits = {.max_bytes = 2000, .max_items = 10, .max_depth = 2};
    engine first(settings, 1);
    first.update(&shared_state::rooms, [](auto& rooms, auto self) {
        return rooms.update(self, "hall", adding(std::string(3000, 'x')));
    });
    engine second(settings, 2);
    second.restore(first.snapshot(), 2);
    CHECK(second.state() == first.state());
}

TEST_CASE("a device whose clock says 1970 takes stamps of today, and says so once") {
    network net = two_engines();
    net.engine(1).observe_wall(5000);
    for (const std::uint64_t ms : {today_ms, today_ms + 1, 100 * today_ms}) {
        set_motto(net.engine(0), ms << 16U);
        net.run_for(1s);
    }
    CHECK(net.engine(1).state().motto.stamp() == (today_ms + 1) << 16U);
    CHECK(count_of(take_events(net.engine(1)), event_kind::clock_not_set) == 1);
}

TEST_CASE("a stamp in nanoseconds is reported to its writer, or refused") {
    network net = two_engines();
    net.engine(0).observe_wall(today_ms);
    set_motto(net.engine(0), today_ms << 16U);
    set_motto(net.engine(0), today_ms * 1'000'000);
    CHECK(count_of(take_events(net.engine(0)), event_kind::clock_too_far_ahead) == 1);
    engine checking(config_of(0, 1), 1);
    checking.observe_wall(today_ms);
    CHECK_THROWS_AS(set_motto(checking, today_ms * 1'000'000), std::logic_error);
    CHECK(checking.state() == shared_state{});
}

TEST_CASE("an engine refuses a write that loses to a stamp in the future, but no other old one") {
    network net = two_engines();
    engine& at = net.engine(0);
    at.observe_wall(today_ms + 300'000);
    set_motto(at, at.next_stamp(today_ms + 300'000));
    CHECK_NOTHROW(set_motto(at, today_ms << 16U));
    at.observe_wall(today_ms);
    CHECK_THROWS_AS(set_motto(at, at.next_stamp(today_ms)), gossip::write_overruled);
}

TEST_CASE("an engine's stamp is raised above a write that came since, unless that is far ahead") {
    network net = two_engines();
    engine& at = net.engine(0);
    at.observe_wall(today_ms);
    const auto early = at.next_stamp(today_ms);
    const auto write = [&] {
        at.update(&shared_state::motto,
                  [&](auto& motto, auto self) { return motto.assign(self, early, "mine"); });
    };
    set_motto(at, (today_ms + 1000) << 16U);
    write();
    CHECK(*at.state().motto.value() == "mine");

    set_motto(at, (today_ms + 300'000) << 16U);
    CHECK_THROWS_AS(write(), gossip::write_overruled);
    CHECK(at.state().motto.stamp() == (today_ms + 300'000) << 16U);
}

TEST_CASE("a copy that follows the feed is the state, also where datagrams are lost") {
    network net = two_engines(1 << 20);
    net.set_faults({.loss = 300});
    gossip::feed_cursor cursor;
    CHECK(net.engine(0).changes_since(cursor).lost);
    shared_state copy;
    gossip::random chance(1);
    for (int step = 0; step < 100; ++step) {
        net.engine(chance.below(2)).update(&shared_state::tags, [&](auto& tags, auto self) {
            const std::string tag = std::to_string(chance.below(5));
            return step % 3 == 0 ? tags.remove(self, tag) : tags.add(self, tag);
        });
        net.run_for(100ms);
        const auto news = net.engine(0).changes_since(cursor);
        REQUIRE(!news.lost);
        crdt::merge(copy, news.delta);
        REQUIRE(copy == net.engine(0).state());
    }
    CHECK(net.engine(0).changes_since(cursor).delta == shared_state{});
}

TEST_CASE("a reader of the feed learns that changes are lost, and gets the state") {
    network net = two_engines(1000);
    engine& at = net.engine(0);
    at.update(&shared_state::tags, adding("seen"));
    gossip::feed_cursor cursor;
    at.changes_since(cursor);
    at.update(&shared_state::tags, adding("first"));
    SUBCASE("it is slow") {
        for (int each = 0; each < 20; ++each) at.update(&shared_state::tags, adding("more"));
    }
    SUBCASE("the engine is restored") { at.restore(at.snapshot(), 2); }
    SUBCASE("its cursor is of another engine") { net.engine(1).changes_since(cursor); }
    at.update(&shared_state::tags, adding("last"));
    const auto news = at.changes_since(cursor);
    CHECK(news.lost);
    CHECK(news.delta == at.state());
    CHECK(!at.changes_since(cursor).lost);
}

TEST_CASE("a correct update costs no pass over the state, and breaks no feed") {
    network net = two_engines(10'000);
    engine& at = net.engine(0);
    at.update(&shared_state::tags, adding("old"));
    gossip::feed_cursor cursor;
    at.changes_since(cursor);
    const auto rebuilds = at.statistics().index_rebuilds;
    SUBCASE("its mutator refuses") {
        const auto lower = [](auto& hits, auto self) { return hits.increment(self, -1); };
        CHECK_THROWS_AS(at.update(&shared_state::hits, lower), crdt::negative_amount);
    }
    SUBCASE("it records a removal") {
        at.update([](auto& change) {
            change(&shared_state::tags,
                   [](auto& tags, auto self) { return tags.remove(self, "old"); });
            change(&shared_state::tags, adding("new"));
        });
    }
    SUBCASE("it returns a difference") {
        at.update(&shared_state::rooms, [](auto& rooms, auto self) {
            const auto old = rooms;
            for (const char* room : {"a", "b"}) rooms.update(self, room, adding("anna"));
            return rooms.difference(old);
        });
    }
    CHECK(at.statistics().index_rebuilds == rebuilds);
    CHECK(!at.changes_since(cursor).lost);
}

} // namespace updates_test
