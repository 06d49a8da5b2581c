// SPDX-License-Identifier: Apache-2.0
// Each allocation of each change fails in turn. What is left is a state that others can read; of a
// mutator, and of the merge of its delta, all or nothing.
#include <algorithm>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

#include <crdt/causal_context.hpp>
#include <crdt/event_log.hpp>
#include <crdt/expiring_map.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/g_set.hpp>
#include <crdt/hyperloglog.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/max_register.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/rw_set.hpp>
#include <crdt/top.hpp>
#include <crdt/two_p_set.hpp>
#include <crdt/unordered_lww_map.hpp>
#include <crdt/voted_register.hpp>

#include "../support/scarce_memory.hpp"

namespace exceptions_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::testing::allocations_left;
using joinery::testing::runs_out;
using joinery::testing::unlimited;

namespace {

const crdt::replica_id a{1}, b{2}, c{3};

// Its hash, its copies and its moves ask for memory, and a copy can stop half way.
struct item {
    item(int n = 0)
        : name("a name that does not fit into a string itself " + std::to_string(n)), same(name) {}
    item(const item&) = default;
    item& operator=(const item&) = default;
    ~item() = default;
    friend auto operator<=>(const item&, const item&) = default;
    template <class Archive>
    void serialize(Archive& archive) {
        archive(name, same);
    }

    std::string name, same;
};

template <class S>
void check_left(const S& left, const S& before, const S& after, bool whole) {
    wire::error why;
    const auto read = wire::try_decode<S>(wire::encode(left), {}, why);
    REQUIRE(read);
    CHECK(*read == left);
    if constexpr (requires { left.size(); }) CHECK(read->size() == left.size());
    if constexpr (requires { left.hidden(); }) CHECK(read->value() == left.value());
    CHECK(crdt::leq(before, left));
    CHECK(crdt::join(left, after) == after);
    if (whole) CHECK((left == before || left == after));
}

template <class S, class Change>
void check_change(const char* what, const S& before, const Change& change, bool whole = true) {
    S after = before;
    change(after);
    for (std::size_t n = 0; n < 2000; ++n) {
        INFO(what, ", ", n, " allocations");
        S state = before;
        if (!runs_out(state, n, change)) {
            CHECK(state == after);
            return;
        }
        check_left(state, before, after, whole);
    }
    FAIL("does not end");
}

// The changes, on states of several sizes; then the merge of each one's delta, and of everything.
template <class S, class... Change>
void check_changes(const Change&... changes) {
    S state, other;
    for (int n = 0; n < 7; ++n) (changes(state, a, n), ...);
    for (int n = 3; n < 12; ++n) (changes(other, b, n), ...);
    for (const S& before : {S{}, state, crdt::join(state, other)}) {
        const auto check = [&](const auto& change) {
            for (const int n : {2, 50}) {
                check_change("a change", before, [&](S& s) { change(s, c, n); });
                S author = before;
                const S delta = change(author, c, n);
                check_change("a delta", before, [&](S& s) { s.merge(delta); });
            }
        };
        (check(changes), ...);
        check_change("a merge", before, [&](S& s) { s.merge(other); }, false);
    }
}

template <class S>
void check_set() {
    check_changes<S>([](S& s, auto self, int n) { return s.add(self, item(n)); },
                     [](S& s, auto self, int n) { return s.remove(self, item(n - 1)); });
}

// How often f() asks for memory.
template <class F>
std::size_t allocations_of(F f) {
    const std::size_t many = 1'000'000;
    allocations_left = many;
    f();
    return many - std::exchange(allocations_left, unlimited);
}

} // namespace

TEST_CASE("writing a map of many keys asks for memory a few times, not for each key") {
    crdt::or_map<std::string, crdt::or_set<std::uint64_t>> map;
    for (std::uint64_t n = 0; n < 1000; ++n)
        map.update(a, std::to_string(n * 617 % 1000),
                   [&](auto& set, auto self) { return set.add(self, n); });
    wire::writer w;
    wire::put(w, map);
    w.clear();
    CHECK(allocations_of([&] { wire::put(w, map); }) < 40);
}

TEST_CASE("a log that receives events one by one asks for memory a few times for each block") {
    crdt::event_log<std::uint32_t> writer, reader;
    std::size_t allocations = 0;
    for (std::uint32_t n = 0; n < 64; ++n) {
        const auto delta = writer.append(a, n, n);
        allocations += allocations_of([&] { reader.merge(delta); });
    }
    CHECK(allocations < 10);
}

TEST_CASE("a top_sketch counts a string that it has without asking for memory") {
    crdt::top_sketch<1> seen;
    const std::string text = item().name;
    seen.add(text);
    CHECK(allocations_of([&] { seen.add(text); }) == 0);
}

TEST_CASE("top and quantiles count a value that they have without asking for memory") {
    const auto check = [](auto state, const auto& value) {
        for (const auto writer : {a, b}) state.insert(writer, value);
        CHECK(allocations_of([&] { state.insert(a, value); }) == 0);
        CHECK(allocations_of([&] { state.add(a, value); }) == 0);
    };
    check(crdt::top<1>(), item().name);
    check(crdt::sized_top<1, 12>(), item().name);
    check(crdt::quantiles(), 1.5);
}

TEST_CASE("update_in_place asks for memory only for a new key, and adds it whole or not at all") {
    using counters = crdt::g_map<std::string, crdt::g_counter>;
    counters all;
    for (int n = 0; n < 50; ++n) {
        const std::string key = item(n).name;
        const auto count = [&](counters& m) {
            m.update_in_place(std::string_view(key), [](auto& hits) { hits.increment(a); });
        };
        check_change("a new key", all, count);
        count(all);
        CHECK(allocations_of([&] { count(all); }) == 0);
    }
}

TEST_CASE("without memory an insert into top or quantiles changes no byte, and can be retried") {
    const auto check = [](auto state, auto value_of) {
        for (int n = 0; n < 40; ++n) {
            const auto writer = n % 4 == 3 ? b : a;
            const auto value = value_of(n);
            auto added = state;
            const auto insert = [&](auto& s) { s.insert(writer, value); };
            for (std::size_t allowed = 0; runs_out(state, allowed, insert); ++allowed)
                REQUIRE(wire::encode(state) == wire::encode(added));
            added.add(writer, value);
            REQUIRE(wire::encode(state) == wire::encode(added));
        }
    };
    const auto text = [](int n) { return item(n).name; };
    check(crdt::quantiles(), [](int n) { return n * 1.5; });
    check(crdt::sized_top<1, 0>(), text);
    crdt::sized_top<1, 12> larger;
    for (int n = 100; n < 112; ++n) larger.add(a, text(n));
    check(wire::decode<crdt::sized_top<1, 0>>(wire::encode(larger)), text);
}

TEST_CASE("a full sketch is written as one block, and an estimate is made once") {
    crdt::hyperloglog<std::uint64_t> sketch;
    for (std::uint64_t n = 0; n < 300'000; ++n) sketch.add(a, n);
    using clock = std::chrono::steady_clock;
    const auto shortest = [](auto f) {
        auto best = clock::duration::max();
        for (int round = 0; round < 9; ++round) {
            const auto before = clock::now();
            f();
            best = std::min(best, clock::now() - before);
        }
        return best;
    };
    wire::writer w;
    std::uint64_t sum = 0;
    const auto one_by_one = shortest([&] {
        for (std::size_t n = 0; n < sketch.registers; ++n) sum += sketch.rank(n);
    });
    CHECK(10 * shortest([&] {
              w.clear();
              wire::put(w, sketch);
          }) <
          one_by_one);
    CHECK(10 * shortest([&] { sum += sketch.value() > 0; }) < one_by_one);
    CHECK(sum > 0);
}

TEST_CASE("a small set is one block of memory") {
    crdt::or_set<std::string> set;
    for (int n = 0; n < 10; ++n) set.add(n % 2 == 0 ? a : b, std::to_string(n));
    std::optional<crdt::or_set<std::string>> copy;
    CHECK(allocations_of([&] { copy = set; }) == 1);
    const auto bytes = wire::encode(set);
    CHECK(allocations_of([&] { wire::decode<crdt::or_set<std::string>>(bytes); }) < 8);
}

// The laws look at every type; here are elements that stand behind pointers.
TEST_CASE("a state that is moved into itself stays what it is") {
    const auto check = [](auto state) {
        const auto before = state;
        auto& same = state;
        state = std::move(same);
        CHECK(state == before);
    };
    crdt::or_set<item> set;
    set.add(a, item(1));
    check(set);
    set.add(b, item(2));
    check(set);
    crdt::event_log<item> log;
    log.append(a, 1, item(1));
    check(log);
    crdt::max_register<item> most;
    most.assign(a, item(1));
    check(most);
    crdt::lww_register<item> last;
    last.assign(a, 1, item(1));
    check(last);
}

TEST_CASE("without memory a set is as it was or as it should be") {
    check_set<crdt::or_set<item>>();
    check_set<crdt::rw_set<item>>();
    check_set<crdt::two_p_set<item>>();
    using grows = crdt::g_set<item>;
    check_changes<grows>([](grows& s, auto self, int n) { return s.add(self, item(n)); });
    using sketch = crdt::hyperloglog<item, 6>;
    check_changes<sketch>([](sketch& s, auto self, int n) { return s.add(self, item(n)); });
    using sparse = crdt::hyperloglog<std::uint64_t>;
    check_changes<sparse>(
        [](sparse& s, auto self, int n) { return s.add(self, static_cast<std::uint64_t>(n)); });
    using top = crdt::sized_top<1, 0>;
    check_changes<top>([](top& s, auto self, int n) { return s.add(self, item(n).name); });
}

// From so many on their ids stand in pages, one of which is full here.
TEST_CASE("without memory a state of thousands of replicas is as it was or as it should be") {
    const auto id = [](std::uint64_t n) { return crdt::replica_id{n * 3}; };
    crdt::g_counter flat, counter, news;
    crdt::causal_context column, context, dots;
    for (std::uint64_t n = 1; n <= 2048; ++n) flat.increment(id(n));
    for (std::uint64_t n = 1; n <= 1024; ++n) column.add(crdt::dot{id(n), 2 * n});
    counter = flat;
    context = column;
    for (std::uint64_t n = 0; n < 20; ++n) {
        counter.increment({1 + 3 * n});
        context.add(crdt::dot{{1 + 3 * n}, 1});
    }
    for (std::uint64_t n = 0; n < 90; ++n) {
        news.increment({2 + 3 * n});
        dots.add(crdt::dot{{2 + 3 * n}, 1});
    }
    for (const auto& before : {flat, counter}) {
        check_change("a new id", before, [&](auto& s) { s.increment({500}); });
        check_change("new ids", before, [&](auto& s) { s.merge(news); });
    }
    for (const auto& before : {column, context}) {
        check_change("a new dot", before, [&](auto& s) { s.add(crdt::dot{{500}, 1}); });
        check_change("new dots", before, [&](auto& s) { s.merge(dots); });
    }
}

TEST_CASE("without memory a map is as it was or as it should be") {
    using written = crdt::lww_map<item, item>;
    check_changes<written>(
        [](written& s, auto self, int n) { return s.put(self, 5, item(n), item(n + 1)); },
        [](written& s, auto self, int n) { return s.erase(self, 6, item(n - 1)); });
    using hashed = crdt::unordered_lww_map;
    check_changes<hashed>(
        [](hashed& s, auto self, int n) { return s.put(self, 5, item(n).name, item(n).name); },
        [](hashed& s, auto self, int n) { return s.erase(self, 5, item(n - 1).name); });
    using timed = crdt::expiring_map<item, item, 3>;
    const auto ms = [](int n) { return static_cast<std::uint64_t>(n); };
    check_changes<timed>(
        [&](timed& s, auto self, int n) {
            return s.put(self, ms(n + 9) << 16U, item(n % 6), item(n + 1), ms(n + 10));
        },
        [&](timed& s, auto self, int n) { return s.expire(self, ms(n + 7)); });
    using counts = crdt::g_map<item, crdt::g_counter>;
    check_changes<counts>([](counts& s, auto self, int n) {
        return s.update(self, item(n), [](auto& v, auto id) { return v.increment(id); });
    });
    using sets = crdt::or_map<item, crdt::or_set<item>>;
    check_changes<sets>(
        [](sets& s, auto self, int n) {
            return s.update(self, item(n), [&](auto& v, auto id) { return v.add(id, item(n)); });
        },
        [](sets& s, auto self, int n) { return s.erase(self, item(n - 1)); });
}

TEST_CASE("without memory an ordered tree is as it was or as it should be") {
    using tree = crdt::ordered_tree<item>;
    const auto insert = [](tree& s, auto self, int n) {
        const bool has_parent = n != 0 && s.contains(item(n / 2));
        return s.insert(self, item(n), has_parent ? s.gap(item(n / 2)) : s.gap({}));
    };
    check_changes<tree>(
        insert, [](tree& s, auto self, int n) { return s.move(self, item(n % 4), s.gap({}, 0)); },
        [](tree& s, auto self, int n) { return s.erase(self, item(n == 50 ? 1 : n - 9)); });
}

TEST_CASE("without memory the index of an ordered tree follows a merge, or is built again") {
    using tree = crdt::ordered_tree<item>;
    tree mine;
    for (int n = 0; n < 3; ++n) mine.insert(a, item(n), mine.gap({}));
    tree other = mine;
    mine.move(a, item(0), mine.gap(item(1)));
    mine.insert(a, item(4), mine.gap(item(2))); // the merge's last allocation hides it
    other.move(b, item(1), other.gap(item(0)));
    other.insert(b, item(3), other.gap(item(1)));
    other.erase(b, item(2));
    const auto expected = crdt::join(mine, other).value();
    for (std::size_t allowed = 0; allowed < 100; ++allowed) {
        CAPTURE(allowed);
        tree state = mine;
        REQUIRE(state.size() == 4); // builds the index
        const bool has_failed = runs_out(state, allowed, [&](tree& s) { s.merge(other); });
        const tree without_index = state;
        CHECK(state.value() == without_index.value());
        CHECK(state.hidden() == without_index.hidden());
        CHECK((has_failed || state.value() == expected));
        CHECK((allowed < 99 || !has_failed));
    }
}

TEST_CASE("without memory a register is as it was or as it should be") {
    using last = crdt::lww_register<item>;
    check_changes<last>([](last& s, auto self, int n) {
        return s.assign(self, static_cast<crdt::stamp_t>(n), item(n));
    });
    using most = crdt::max_register<item>;
    check_changes<most>([](most& s, auto self, int n) { return s.assign(self, item(n)); });
    using all = crdt::mv_register<item>;
    check_changes<all>([](all& s, auto self, int n) { return s.assign(self, item(n)); });
    using voted = crdt::voted_register<item>;
    check_changes<voted>([](voted& s, auto self, int n) { return s.assign(self, 1, 1, item(n)); });
}

TEST_CASE("without memory a log has an event with its count or neither") {
    const auto check = []<class T>(T) {
        using log = crdt::event_log<T>;
        check_changes<log>([](log& s, auto self, int n) { return s.append(self, 1, T(n)); },
                           [](log& s, auto self, int n) { return s.remove(self, 2, T(n)); },
                           [](log& s, auto self, int n) {
                               return s.truncate(self, {{a, 3}, {b, n < 40 ? 1 : 2}});
                           });
    };
    check(item(1));
    check(std::uint32_t{1});
}

TEST_CASE("without memory a log or an expiring_map that is being read stays sound") {
    const auto check = []<class S>(const S& written) {
        const auto bytes = wire::encode_nested(written);
        const auto read = [&](S& s) {
            wire::reader r(bytes);
            s.read(r);
        };
        S state;
        for (std::size_t allowed = 0; runs_out(state, allowed, read); ++allowed) {
            S again;
            REQUIRE(wire::decode_nested(wire::encode_nested(state), again));
            REQUIRE(again.size() == state.size());
        }
        CHECK(state == written);
    };
    crdt::event_log<item> log;
    crdt::expiring_map<item, item, 3> timed;
    for (int n = 0; n < 3; ++n) {
        log.append(n == 0 ? a : b, 1, item(n));
        timed.put(a, 1, item(n), item(n), 2);
    }
    check(log);
    check(timed);
}

} // namespace exceptions_test
