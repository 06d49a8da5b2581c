// SPDX-License-Identifier: Apache-2.0
// Programs that know different versions of the same values, in one cluster and on one disk.
#include "../support/shared_state.hpp"

#include <crdt/lww_map.hpp>
#include <crdt/min_register.hpp>

#include <boost/hana/define_struct.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <vector>

namespace gossip_versions_test {

using namespace gossip_test;

namespace v1 {
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (std::string, number));
    auto operator<=>(const order&) const = default;
};
struct shop {
    BOOST_HANA_DEFINE_STRUCT(shop, (crdt::or_set<order>, orders),
                             (crdt::lww_map<std::string, order>, latest), (crdt::g_counter, visits),
                             (crdt::max_register<std::int32_t>, record));
    static constexpr std::string_view schema_name = "shop";
    bool operator==(const shop&) const = default;
};
} // namespace v1
namespace v2 {
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (std::string, number), (std::string, note));
    auto operator<=>(const order&) const = default;
};
struct shop {
    BOOST_HANA_DEFINE_STRUCT(shop, (crdt::or_set<order>, orders),
                             (crdt::lww_map<std::string, order>, latest), (crdt::g_counter, visits),
                             (crdt::g_counter, returns),
                             (crdt::min_register<std::int32_t>, record));
    static constexpr std::string_view schema_name = "shop";
    bool operator==(const shop&) const = default;
};
} // namespace v2

// An element that a later version compares in another way.
namespace ordered {
struct item {
    BOOST_HANA_DEFINE_STRUCT(item, (std::string, name));
    auto operator<=>(const item&) const = default;
};
struct shop {
    BOOST_HANA_DEFINE_STRUCT(shop, (crdt::g_set<item>, seen),
                             (crdt::g_map<item, crdt::g_counter>, visits));
    bool operator==(const shop&) const = default;
};
} // namespace ordered
namespace reordered {
struct item {
    BOOST_HANA_DEFINE_STRUCT(item, (std::string, name));
    bool operator==(const item&) const = default;
    auto operator<=>(const item& other) const { return other.name <=> name; }
};
struct shop {
    BOOST_HANA_DEFINE_STRUCT(shop, (crdt::g_set<item>, seen),
                             (crdt::g_map<item, crdt::g_counter>, visits));
    bool operator==(const shop&) const = default;
};
} // namespace reordered

using old_engine = gossip::engine<v1::shop>;
using new_engine = gossip::engine<v2::shop>;

/// One old node and two new ones; nothing but datagrams between them.
struct cluster {
    old_engine old{config_of(0, 3), 1};
    new_engine first{config_of(1, 3), 2}, second{config_of(2, 3), 3};
    gossip::time_point now{1h};
    std::uint64_t bytes = 0;

    template <class F>
    void on_all(F f) {
        f(old, std::size_t{0});
        f(first, std::size_t{1});
        f(second, std::size_t{2});
    }
    void run_for(gossip::duration time) {
        std::array<std::byte, 2048> buffer{};
        for (const auto until = now + time; now < until; now += 10ms)
            on_all([&](auto& from, std::size_t sender) {
                from.tick(now);
                while (const auto next = from.poll_outgoing(buffer)) {
                    bytes += next->size;
                    on_all([&](auto& to, std::size_t node) {
                        if (next->to == address_of(node))
                            to.receive(address_of(sender), std::span(buffer).first(next->size),
                                       now);
                    });
                }
            });
    }
    /// Bytes of ten seconds at rest.
    std::uint64_t at_rest() {
        run_for(30s);
        const auto before = bytes;
        run_for(10s);
        return bytes - before;
    }
};

std::vector<std::string> newer_fields(old_engine& engine) {
    std::vector<std::string> fields;
    while (const auto event = engine.poll_event())
        if (event->kind == gossip::event_kind::newer_values) fields.push_back(event->names.at(0));
    std::sort(fields.begin(), fields.end());
    return fields;
}

template <class Engine>
void visit(Engine& engine) {
    engine.update([](auto& s, auto self) {
        std::remove_cvref_t<decltype(s)> delta;
        delta.visits = s.visits.increment(self);
        return delta;
    });
}

TEST_CASE("elements with a new member are taken whole or not at all (rule V4)") {
    cluster net;
    net.run_for(5s);
    const auto idle = net.at_rest();
    for (const std::string number : {"1", "2", "3"}) {
        net.first.update(&v2::shop::orders,
                         [&](auto& s, auto self) { return s.add(self, {number, "ring"}); });
        visit(net.old);
        visit(net.second);
    }
    net.run_for(10s);
    CHECK(net.second.state().orders.size() == 3);
    CHECK(net.first.state().orders.size() == 3);
    CHECK(net.old.state().orders.empty());
    CHECK(net.old.state().visits.value() == 6);
    CHECK(newer_fields(net.old) == std::vector<std::string>{"orders"}); // told once
    // What the old program cannot take keeps nobody busy (rule V5).
    CHECK(net.at_rest() <= idle + idle / 10);
    // Once it runs the new version, its state is complete.
    new_engine upgraded(config_of(0, 3), 4);
    upgraded.restore(net.old.snapshot(), 2);
    CHECK(upgraded.state().visits.value() == 6);
}

TEST_CASE("an old program overwrites what it knows of a value and keeps the rest (rule V3)") {
    cluster net;
    net.first.update(&v2::shop::latest, [](auto& s, auto self) {
        return s.put(self, 10, "ann", {"17", "ring twice"});
    });
    net.run_for(5s);
    REQUIRE(net.old.state().latest.contains("ann"));
    net.old.update(&v1::shop::latest,
                   [](auto& s, auto self) { return s.put(self, 20, "ann", {"18"}); });
    net.run_for(5s);
    CHECK(*net.second.state().latest.find("ann") == v2::order{"18", "ring twice"});
    CHECK(newer_fields(net.old).empty());
}

TEST_CASE("a field with another type is another field, and is told (rule V2)") {
    cluster net;
    net.first.update(&v2::shop::record, [](auto& s, auto self) { return s.assign(self, -3); });
    net.old.update(&v1::shop::record, [](auto& s, auto self) { return s.assign(self, 5); });
    net.run_for(5s);
    CHECK(*net.second.state().record.value() == -3);
    CHECK(*net.old.state().record.value() == 5);
    CHECK(newer_fields(net.old) == std::vector<std::string>{"record"});
}

TEST_CASE("a snapshot goes back to the old version and forth, and loses nothing (rule V6)") {
    new_engine upgraded(config_of(0, 3), 1);
    visit(upgraded);
    upgraded.update(&v2::shop::returns, [](auto& s, auto self) { return s.increment(self, 4); });
    upgraded.update(&v2::shop::latest, [](auto& s, auto self) {
        return s.put(self, 10, "ann", {"17", "ring twice"});
    });
    old_engine back(config_of(0, 3), 2);
    back.restore(upgraded.snapshot(), 2);
    CHECK(back.state().visits.value() == 1);
    visit(back);
    old_engine again(config_of(0, 3), 3);
    again.restore(back.snapshot(), 3);
    new_engine forth(config_of(0, 3), 4);
    forth.restore(again.snapshot(), 4);
    CHECK(forth.state().visits.value() == 2);
    CHECK(forth.state().returns.value() == 4);
    CHECK(*forth.state().latest.find("ann") == v2::order{"17", "ring twice"});
}

TEST_CASE("elements that a new version orders in another way are sorted at its start (rule V6)") {
    using falling = gossip::engine<reordered::shop>;
    gossip::engine<ordered::shop> before(config_of(0, 3), 1);
    for (const std::string each : {"a", "b", "c"}) {
        before.update(&ordered::shop::seen,
                      [&](auto& s, auto self) { return s.add(self, {each}); });
        before.update(&ordered::shop::visits, [&](auto& s, auto self) {
            return s.update(self, {each}, [](auto& n, auto id) { return n.increment(id); });
        });
    }
    falling after(config_of(0, 3), 2);
    after.restore(before.snapshot(), 2);
    CHECK(after.state().seen.size() == 3);
    CHECK(after.state().seen.contains({"b"}));
    CHECK(after.state().visits.find({"a"})->value() == 1);
    falling again(config_of(0, 3), 3);
    again.restore(after.snapshot(), 3);
    CHECK(again.state() == after.state());
}

TEST_CASE("a snapshot with values that a program cannot take is refused by name (rule V6)") {
    const auto refused = [](const new_engine& upgraded) {
        old_engine back(config_of(0, 3), 2);
        visit(back);
        const auto before = back.state();
        std::string why;
        try {
            back.restore(upgraded.snapshot(), 2);
        } catch (const wire::decode_error& e) {
            why = e.what();
            CHECK(e.newer());
        }
        CHECK(back.state() == before);
        return why.substr(0, why.find(" at byte"));
    };
    new_engine elements(config_of(0, 3), 1), types(config_of(0, 3), 1);
    elements.update(&v2::shop::orders,
                    [](auto& s, auto self) { return s.add(self, {"1", "ring"}); });
    CHECK(refused(elements) == "orders: values that this version of the program does not know");
    types.update(&v2::shop::record, [](auto& s, auto self) { return s.assign(self, -3); });
    CHECK(refused(types) == "record: has another type in this version of the program");
}

TEST_CASE("of a delta with newer values the other fields are taken, unless it is damaged") {
    using reader = gossip::detail::delta_reader<v1::shop>;
    v2::shop theirs;
    theirs.orders.add({1}, {"1", "ring"});
    theirs.visits.increment({1}, 7);
    auto bytes = wire::encode_nested(theirs);
    std::vector<std::string> named;
    const auto newer = [&](const std::string& field) { named.push_back(field); };
    std::uint64_t skipped = 0;
    reader reading;
    v1::shop taken;
    CHECK(reading.read(bytes, {}, taken, skipped, newer) == reader::outcome::in_part);
    CHECK(taken.visits.value() == 7);
    CHECK(taken.orders.context().empty());
    bytes.push_back({});
    CHECK(reading.read(bytes, {}, taken, skipped, newer) == reader::outcome::malformed);

    gossip::detail::delta_reader<crdt::or_set<v1::order>> of_no_struct;
    of_no_struct.read(wire::encode_nested(theirs.orders), {}, taken.orders, skipped, newer);
    CHECK(of_no_struct.apart(0));
    CHECK(named == std::vector<std::string>{"orders", ""});
}

} // namespace gossip_versions_test
