// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/event_log.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/g_set.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/rw_set.hpp>
#include <crdt/two_p_set.hpp>

namespace ranges_test {

namespace crdt = joinery::crdt;

namespace {

using strings = std::vector<std::string>;

const crdt::replica_id a{1}, b{2};

/// What a range-for shows, and that for_each shows the same.
template <class Set>
auto shown(const Set& set) {
    static_assert(std::forward_iterator<decltype(set.begin())>);
    std::vector<std::remove_cvref_t<decltype(*set.begin())>> all, again;
    for (const auto& value : set) all.push_back(value);
    set.for_each([&](const auto& value) { again.push_back(value); });
    CHECK(all == again);
    CHECK(static_cast<std::size_t>(std::distance(set.begin(), set.end())) == set.size());
    return all;
}

template <class Set>
void check_set() {
    Set s;
    CHECK(shown(s).empty());
    s.add(a, "one");
    CHECK(shown(s) == strings{"one"});
    s.add(b, "two");
    s.add(a, "three");
    CHECK(shown(s) == strings{"one", "three", "two"});
    CHECK(s.begin()->size() == 3);
    if constexpr (requires { s.remove(a, "one"); }) {
        s.remove(a, "one");
        s.remove(a, "two");
        CHECK(shown(s) == strings{"three"});
        s.remove(a, "three");
        CHECK(s.begin() == s.end());
    }
}

template <class Map>
strings keys_of(const Map& map) {
    strings keys, again;
    for (const auto& [key, value] : map) {
        CHECK(map.find(key) == &value);
        keys.push_back(key);
    }
    map.for_each([&](const std::string& key, const auto&) { again.push_back(key); });
    CHECK(keys == again);
    return keys;
}

} // namespace

TEST_CASE("every set is a range of its elements in order") {
    check_set<crdt::g_set<std::string>>();
    check_set<crdt::two_p_set<std::string>>();
    check_set<crdt::or_set<std::string>>();
    check_set<crdt::rw_set<std::string>>();
}

TEST_CASE("an element that two replicas added is shown once") {
    crdt::or_set<int> x, y;
    for (int i = 200; i != 0; --i) x.add(a, i), y.add(b, i);
    x.merge(y);
    const auto all = shown(x);
    CHECK((all.size() == 200 && std::is_sorted(all.begin(), all.end())));
}

TEST_CASE("every map is a range of keys and values in order") {
    crdt::g_map<std::string, crdt::g_counter> hits;
    crdt::lww_map<std::string, int> ports;
    crdt::or_map<std::string, crdt::or_set<std::string>> carts;
    CHECK((keys_of(hits).empty() && keys_of(ports).empty() && keys_of(carts).empty()));
    for (const char* key : {"b", "c", "a"}) {
        hits.update(a, key, [](auto& n, auto self) { return n.increment(self); });
        ports.put(a, 1, key, 80);
        carts.update(a, key, [](auto& cart, auto self) { return cart.add(self, "milk"); });
    }
    CHECK(keys_of(hits) == strings{"a", "b", "c"});
    CHECK(hits.lower_bound("aa")->first == "b");
    ports.erase(b, 2, "a");
    CHECK(keys_of(ports) == strings{"b", "c"});
    CHECK(ports.begin()->second == 80);
    CHECK(ports.lower_bound("a")->first == "b");
    CHECK(ports.lower_bound("d") == ports.end());
    CHECK((ports.writer("a") == b && ports.writer("c") == a));
    carts.erase(b, "b");
    CHECK(keys_of(carts) == strings{"a", "c"});
    CHECK(carts.lower_bound("b")->first == "c");
    for (const auto& [key, cart] : carts)
        for (const auto& item : cart) CHECK(item == "milk");
}

TEST_CASE("a log is a range of its events in order") {
    crdt::event_log<std::string> log;
    CHECK(log.begin() == log.end());
    log.append(a, 5, "last");
    log.append(b, 3, "first");
    log.append(b, 4, "second");
    strings all;
    for (const auto& event : log) all.push_back(event.payload);
    CHECK(all == strings{"first", "second", "last"});
    CHECK(log.begin()->id == crdt::dot{b, 1});
}

} // namespace ranges_test
