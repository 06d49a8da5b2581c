// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/replica_cluster.hpp"
#include "../support/seeds.hpp"
#include "../support/shared_state.hpp"
#include "../support/shop_replica.hpp"

#include <crdt/expiring_map.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/row_map.hpp>
#include <crdt/rw_set.hpp>
#include <crdt/two_p_set.hpp>

#include <doctest/doctest.h>

#include <compare>
#include <functional>
#include <map>
#include <new>
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace watch_test {

using namespace gossip_test;

namespace {

// The changes of a watch, applied to a std::map.
template <class Field>
struct model {
    using change = gossip::key_change<Field>;
    using value = typename change::value_type;

    std::map<typename change::key_type, value> all;
    int resyncs = 0;
    gossip::watch_handle handle;

    void operator()(const change& next) {
        REQUIRE((all[next.key] == next.before));
        REQUIRE((next.before != next.after));
        all[next.key] = next.after;
        if (!next.after) all.erase(next.key);
    }
    gossip::watch_options options(std::size_t room = 1'000'000) {
        return {.initial = true, .max_backlog = room, .on_resync = [this] { ++resyncs; }};
    }
    void watch(auto& source, auto field, std::size_t room = 1'000'000) {
        handle = source.watch(field, std::ref(*this), options(room));
    }
    bool equals(const Field& field) const {
        decltype(all) wanted;
        field.for_each([&](const auto& key, const auto&... mapped) {
            if constexpr (sizeof...(mapped) == 0)
                wanted[key] = true;
            else
                wanted[key].emplace(mapped...);
        });
        return all == wanted;
    }
};

void poll(auto& source) {
    while (source.poll_event()) {}
}
std::uint32_t below(gossip::random& chance, std::uint32_t n) {
    return static_cast<std::uint32_t>(chance.next() % n);
}
const auto add_or_remove = [](auto& set, crdt::replica_id me, const auto& key, std::uint32_t n) {
    return n % 3 == 0 ? set.remove(me, key) : set.add(me, key);
};

// Three copies write, and merge deltas in any order, or whole states. There is no engine, since
// each type would compile another one.
template <class Field, class Write>
void check_type(Write write) {
    for (const std::uint64_t seed : seeds(100)) {
        INFO(std::string(Field::schema_name), ", JOINERY_SEED=", seed);
        gossip::random chance(seed);
        Field copies[3];
        Field deltas[16];
        gossip::detail::watch_list<Field> watches;
        model<Field> seen;
        for (std::uint32_t now = 1; now <= 300; ++now) {
            const std::uint32_t who = below(chance, 3), what = below(chance, 10);
            Field& delta = deltas[below(chance, 16)];
            if (what == 0) delta = copies[below(chance, 3)];
            if (what < 5)
                crdt::merge(copies[who], delta);
            else
                delta =
                    write(copies[who], crdt::replica_id{who + 1}, now / 30 + below(chance, 5), now);
            if (who == 0) watches.begin_change().commit({delta, copies[0], {}});
            if (now == 30)
                seen.handle = gossip::detail::polled_watch<Field, std::identity>::start(
                    watches, copies[0], {}, std::ref(seen),
                    seen.options(seed % 2 == 0 ? 40 : 1'000'000));
            if (now < 30 || chance.chance(2, 3)) continue;
            watches.poll(copies[0]);
            REQUIRE(seen.equals(copies[0]));
        }
        if (seed % 2 != 0) CHECK(seen.resyncs == 0);
    }
}

using numbers = crdt::or_set<std::uint32_t>;
using tags = crdt::or_set<std::string>;
struct row {
    BOOST_HANA_DEFINE_STRUCT(row, (numbers, items));
    bool operator==(const row&) const = default;
};

struct account {
    BOOST_HANA_DEFINE_STRUCT(account, (int, id), (std::string, name));
    bool operator==(const account& other) const { return id == other.id; }
    auto operator<=>(const account& other) const { return id <=> other.id; }
};

void change_tags(engine& at, const std::function<tags(tags&, crdt::replica_id)>& f) {
    at.update(&shared_state::tags, f);
}
void toggle(engine& at, const std::string& tag) {
    change_tags(at, [&](tags& all, auto me) {
        return all.contains(tag) ? all.remove(me, tag) : all.add(me, tag);
    });
}

// An engine whose watch logs +added, -removed and ! for a resync.
struct logged {
    engine anna{config_of(0, 1), 1};
    std::string log;
    std::function<void(const std::string&)> then = [](const std::string&) {};
    gossip::watch_handle handle = watch();

    gossip::watch_handle watch(gossip::watch_options options = {}) {
        options.on_resync = [this] { log += "!"; };
        const auto note = [this](const auto& change) {
            log += (change.after ? "+" : "-") + change.key;
            then(change.key);
        };
        return anna.watch(&shared_state::tags, note, options);
    }
    void toggle_each(const std::string& letters) {
        for (const char each : letters) toggle(anna, {each});
    }
    std::string polled() {
        poll(anna);
        return std::exchange(log, {});
    }
};

} // namespace

TEST_CASE("the changes of a set or map, applied to a std::map, equal the field") {
    check_type<crdt::rw_set<std::uint32_t>>(add_or_remove);
    check_type<crdt::two_p_set<std::uint32_t>>(add_or_remove);
    check_type<crdt::expiring_map<std::uint32_t, std::string, 40>>(
        [](auto& map, auto me, auto key, std::uint64_t now) {
            if (now % 4 == 0) return map.expire(me, now);
            if (now % 7 == 0) return map.erase(me, now << 16U, key);
            return map.put(me, now << 16U, key, std::to_string(now % 3), now + now % 5 * 15);
        });
    const auto nested = [](std::uint32_t now) {
        return [now](numbers& set, crdt::replica_id me) {
            return add_or_remove(set, me, now % 4, now);
        };
    };
    check_type<crdt::or_map<std::uint32_t, numbers>>([&](auto& map, auto me, auto key, auto now) {
        if (now % 50 == 0) return map.clear(me);
        return now % 5 == 0 ? map.erase(me, key) : map.update(me, key, nested(now));
    });
    check_type<crdt::row_map<std::uint32_t, row>>([&](auto& map, auto me, auto key, auto now) {
        return now % 5 == 0 ? map.erase(me, key) : map.update(me, key, &row::items, nested(now));
    });
}

TEST_CASE("a watch reports a write to a part of a value that its == ignores") {
    using accounts = crdt::lww_map<int, account>;
    accounts all;
    gossip::detail::watch_list<accounts> watches;
    std::string log;
    const auto handle = gossip::detail::polled_watch<accounts, std::identity>::start(
        watches, all, {}, [&](const auto& change) { log += change.after->name; }, {});
    crdt::stamp_t stamp = 0;
    for (const char* name : {"a", "b", "b"})
        watches.begin_change().commit({all.put({1}, ++stamp, 1, {7, name}), all, {}});
    watches.poll(all);
    CHECK(log == "ab");
}

TEST_CASE("a watch takes a function that selects a member, but not the value under a key") {
    room_members rooms;
    rooms.update({1}, "hall", [](tags& room, auto me) { return room.add(me, "bert"); });
    gossip::detail::watch_list<room_members> watches;
    auto hall = [](const room_members& all) -> const tags& { return *all.find("hall"); };
    using watch = gossip::detail::polled_watch<room_members, decltype(hall)>;
    CHECK_THROWS_AS(watch::start(watches, rooms, hall, {}, {}).cancel(), std::invalid_argument);
    CHECK(watches.empty());

    auto items = [](const row& of) -> const numbers& { return of.items; };
    gossip::detail::watch_list<row> of_row;
    using member = gossip::detail::polled_watch<row, decltype(items)>;
    CHECK_NOTHROW(member::start(of_row, {}, items, {}, {}).cancel());
}

TEST_CASE("watches equal their fields under gossip, loss, partitions and repair") {
    for (const std::uint64_t seed : seeds(20)) {
        INFO("JOINERY_SEED=", seed);
        gossip::random chance(seed);
        network net(seed, {100, 100, 5ms, 80ms});
        for (std::size_t i = 0; i < 3; ++i) {
            auto settings = config_of(i, 3);
            settings.check_updates = false;
            settings.dissemination = seed % 2 == 0;
            net.add(settings.address, engine(settings, seed + i));
        }
        model<crdt::g_set<std::uint32_t>> seen;
        model<tags> tagged;
        model<room_members> rooms;
        seen.watch(net.engine(0), &shared_state::seen);
        tagged.watch(net.engine(0), &shared_state::tags);
        rooms.watch(net.engine(0), &shared_state::rooms);
        for (std::uint32_t n = 0; n < 80 || !in_sync(net); ++n) {
            REQUIRE(n < 2000);
            if (n == 20) net.partition({{0}, {1, 2}});
            if (n == 50) net.heal();
            if (n < 80) {
                engine& at = net.engine(below(chance, 3));
                const std::string key = std::to_string(below(chance, 6));
                toggle(at, key);
                at.update(&shared_state::seen, [&](auto& all, auto me) { return all.add(me, n); });
                at.update(&shared_state::rooms, [&](auto& all, auto me) {
                    return all.update(me, key, [&](tags& room, auto id) {
                        return add_or_remove(room, id, std::to_string(n % 2), n);
                    });
                });
            }
            net.run_for(100ms);
            poll(net.engine(0));
            const shared_state& now = net.engine(0).state();
            REQUIRE((seen.equals(now.seen) && tagged.equals(now.tags) && rooms.equals(now.rooms)));
        }
        CHECK(seen.all.size() == 80);
        CHECK(seen.resyncs + tagged.resyncs + rooms.resyncs == 0);
    }
}

TEST_CASE("a watch follows a replica that renames its updates after a disk rollback") {
    replica_cluster<shop_replica> shops;
    shops.add(3);
    order(shops[0], 1);
    shops.run(2s);
    const auto backup = shops.disks[0];
    order(shops[0], 2);
    shops.run(2s);
    shops.disks[0] = backup;
    shops.disks[0].lose("replica-members");
    shops.seeds = {}; // so it awaits no peer
    shops.restart(0);
    const auto former = shops[0].self();
    model<decltype(shop_state::names)> names;
    model<numbers> open;
    names.watch(shops[0], &shop_state::names);
    open.watch(shops[0], &shop_state::open);
    order(shops[0], 3); // with the dot of order 2
    shops.each_step = [&] {
        poll(shops[0]);
        REQUIRE((names.equals(shops[0].state().names) && open.equals(shops[0].state().open)));
    };
    CHECK(shops.run_until([&] { return names.all.size() == 3 && open.all.size() == 2; }, 30s));
    CHECK(shops[0].self() != former);
    CHECK(open.resyncs == 1);
}

TEST_CASE_FIXTURE(logged, "a watch reports each change in order, from now or from what is there") {
    toggle_each("bab");
    change_tags(anna, [](tags& all, auto me) { return all.add(me, "a"); });
    CHECK(log.empty());
    CHECK(polled() == "+b+a-b");
    handle = watch();
    toggle_each("c");
    CHECK(polled() == "+c");
    handle = watch({.initial = true});
    toggle_each("a");
    CHECK(polled() == "+a+c-a");
}

TEST_CASE_FIXTURE(logged, "a watch that lags is told so, and gets the net changes") {
    toggle_each("ab");
    handle = watch({.max_backlog = 200});
    toggle_each("ca" + std::string(50, 'x'));
    CHECK(polled() == "!-a+c");
    toggle_each("xx");
    CHECK(polled() == "+x-x");
}

TEST_CASE_FIXTURE(logged, "a watch follows restored and merged states") {
    toggle_each("a");
    const auto saved = anna.snapshot();
    toggle_each("ab");
    const shared_state later = anna.state();
    anna.restore(saved, 2);
    toggle_each("c");
    CHECK(polled() == "+a-a+b!+a-b+c");
    anna.merge_local(later);
    anna.merge_local(later);
    CHECK(polled() == "-a+b");
}

TEST_CASE_FIXTURE(logged, "a watch reports what stands of a failed update") {
    const auto fail = [&](const std::string& tag, const auto& error) {
        CHECK_THROWS(change_tags(anna, [&](tags& all, auto me) -> tags {
            all.add(me, tag);
            throw error;
        }));
        return polled();
    };
    CHECK(fail("a", std::runtime_error("undone by check_updates")).empty());
    anna = engine({.name = "anna", .incarnation = 1}, 1);
    handle = watch();
    CHECK(fail("b", std::runtime_error("it stands")) == "!+b");
    CHECK(fail("c", std::bad_alloc()) == "!+c");
}

TEST_CASE("a change of a g_map's value is indexed and watched even if its function then throws") {
    engine anna({.name = "anna", .incarnation = 1}, 1);
    model<room_members> rooms;
    rooms.watch(anna, &shared_state::rooms);
    const auto enter = [&](const std::string& name) {
        anna.update(&shared_state::rooms, [&](auto& all, auto me) {
            return all.update(me, "hall", [&](tags& room, auto id) {
                tags delta = room.add(id, name);
                if (room.size() > 1) throw std::runtime_error("full");
                return delta;
            });
        });
    };
    enter("bert");
    CHECK_THROWS_WITH(enter("carl"), "full");
    poll(anna);
    CHECK(rooms.equals(anna.state().rooms));
    CHECK(anna.statistics().entries == 2);
}

TEST_CASE("a watch sees a key that only the context of a repair brings") {
    shared_state theirs;
    for (const std::uint32_t n : {1U, 3U})
        theirs.rooms.update(
            {2}, "hall", [&](tags& room, auto id) { return add_or_remove(room, id, "bert", n); });
    network net(1);
    for (std::size_t i = 0; i < 2; ++i) {
        auto settings = config_of(i, 2);
        settings.dissemination = false;
        net.add(settings.address, engine(settings, i));
    }
    net.engine(1).merge_local(theirs);
    model<room_members> rooms;
    rooms.watch(net.engine(0), &shared_state::rooms);
    net.run_for(30s);
    poll(net.engine(0));
    CHECK(rooms.equals(theirs.rooms));
}

TEST_CASE_FIXTURE(logged, "a callback may throw, update, poll, watch and destroy its handle") {
    gossip::watch_handle second;
    then = [&](const std::string& key) {
        if (key == "a") throw std::runtime_error("a");
        if (key == "b") {
            toggle_each("cd");
            poll(anna);
            log += ".";
        } else if (key == "c") {
            handle = {};
            second = watch();
            toggle_each("e");
        }
    };
    toggle_each("ab");
    CHECK_THROWS_WITH(anna.poll_event(), "a");
    CHECK(polled() == "+a+b.+c+e");
}

TEST_CASE_FIXTURE(logged, "a watch moves with its engine, is not copied, and ends with it") {
    static_assert(std::is_nothrow_move_constructible_v<engine>, "or a growing vector copies");
    static_assert(std::is_nothrow_move_constructible_v<shop_replica>);
    toggle_each("a");
    engine copy = anna;
    toggle(copy, "b");
    poll(copy);
    CHECK(log.empty());
    std::optional<engine> moved = std::move(anna);
    toggle(*moved, "c");
    poll(*moved);
    CHECK(log == "+a+c");
    CHECK(handle.is_active());
    moved.reset();
    CHECK_FALSE(handle.is_active());
    anna = copy;
    handle = watch();
    anna = copy;
    CHECK_FALSE(handle.is_active());
}

} // namespace watch_test
