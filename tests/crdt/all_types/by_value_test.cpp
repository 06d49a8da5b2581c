// SPDX-License-Identifier: Apache-2.0
// Functions of a map's update that work on a copy of the value.
#include <crdt/causal_counter.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/max_register.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/text.hpp>

#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

// NOLINTBEGIN(performance-unnecessary-value-param): the copies are what is tested
namespace by_value_test {

namespace crdt = joinery::crdt;

namespace {

using names = crdt::or_set<std::string>;
using greatest = crdt::max_register<std::string>;
constexpr crdt::replica_id anna{1};

/// Plays step(value, id, n) by reference and by value.
template <class Map, class Step>
void check_both_forms(Step step) {
    Map right;
    Map copied;
    for (unsigned n = 0; n < 12; ++n) {
        const crdt::replica_id writer{1 + n / 5};
        const std::string key = n % 4 == 3 ? "b" : "a";
        const Map delta =
            right.update(writer, key, [&](auto& value, auto id) { return step(value, id, n); });
        CHECK(copied.update(writer, key, [&](auto value, auto id) { return step(value, id, n); }) ==
              delta);
        REQUIRE(copied == right);
    }
}

greatest assign_to_copy(greatest value, crdt::replica_id id) { return value.assign(id, "x"); }

} // namespace

TEST_CASE("a map's update gives the same if its function takes the value by value") {
    const auto count = [](auto& value, auto id, unsigned n) { return value.increment(id, n); };
    const auto assign = [](auto& value, auto id, unsigned n) {
        return value.assign(id, std::to_string(n));
    };
    const auto toggle = [](names& set, auto id, unsigned n) {
        return n % 3 == 2 ? set.remove(id, "x") : set.add(id, n == 6 ? "y" : "x");
    };
    check_both_forms<crdt::g_map<std::string, crdt::g_counter>>(count);
    check_both_forms<crdt::g_map<std::string, greatest>>(assign);
    check_both_forms<crdt::g_map<std::string, names>>(toggle);
    check_both_forms<crdt::or_map<std::string, crdt::causal_counter>>(count);
    check_both_forms<crdt::or_map<std::string, crdt::mv_register<std::string>>>(assign);
    check_both_forms<crdt::or_map<std::string, names>>(toggle);
    check_both_forms<crdt::or_map<std::string, crdt::text>>([](auto& text, auto id, unsigned n) {
        return n % 4 == 2 ? text.erase(id, 0, 1) : text.insert(id, 0, "ab");
    });
}

TEST_CASE("so does the update of a nested map") {
    crdt::or_map<std::string, crdt::or_map<std::string, names>> houses;
    auto peer = houses;
    for (const std::string name : {"a", "b", "a", "c"})
        peer.merge(houses.update(anna, "house", [&](auto& rooms, auto id) {
            return rooms.update(id, "hall", [&](auto set, auto me) {
                return set.contains(name) ? set.remove(me, name) : set.add(me, name);
            });
        }));
    REQUIRE(peer == houses);
    CHECK(houses.find("house")->find("hall")->size() == 2);
}

TEST_CASE("a copy is noticed in each kind of function, also without a gauge") {
    crdt::g_map<std::string, greatest> all;
    all.update(anna, "pointer", assign_to_copy);
    all.update(anna, "erased",
               std::function<greatest(greatest&, crdt::replica_id)>(assign_to_copy));
    all.update(anna, "mutable",
               [](auto value, const auto& id) mutable { return value.assign(id, "x"); });
    const auto by_reference = [](greatest& value, auto id) { return value.assign(id, "x"); };
    all.update(anna, "forwarded", [&](auto&&... given) {
        return by_reference(std::forward<decltype(given)>(given)...);
    });
    CHECK(all.size() == 4);
}

TEST_CASE("delta_of counts a repeated key if its function takes the value by value") {
    const std::vector<std::pair<std::string, int>> items{{"a", 1}, {"a", 2}, {"a", 4}};
    const auto delta = crdt::g_map<std::string, crdt::g_counter>().delta_of(
        items, [](auto count, int n) { return count.increment(anna, n); });
    CHECK(delta.find("a")->slot(anna) == 7);
}

} // namespace by_value_test
// NOLINTEND(performance-unnecessary-value-param)
