// SPDX-License-Identifier: Apache-2.0
#include <crdt.hpp>
#include <crdt/ordered_tree.hpp>

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

namespace item_limits_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

struct visits {
    BOOST_HANA_DEFINE_STRUCT(visits, (crdt::g_counter, count));
    static constexpr std::string_view schema_name = "visits";
};
struct sales {
    BOOST_HANA_DEFINE_STRUCT(sales, (crdt::g_counter, count));
    static constexpr std::string_view schema_name = "sales";
};

} // namespace

TEST_CASE_TEMPLATE("elements count against max_items", Set, crdt::or_set<std::string>,
                   crdt::rw_set<std::string>) {
    Set all;
    for (int each = 0; each < 100; ++each) all.add({1}, std::to_string(each));
    CHECK_THROWS_AS(wire::decode<Set>(wire::encode(all), {.max_items = 99}), wire::decode_error);
    CHECK(wire::decode<Set>(wire::encode(all), {.max_items = 210}) == all);
}

TEST_CASE("so do the dots below one key of a map") {
    using map = crdt::or_map<std::string, crdt::or_set<std::string>>;
    map all;
    for (int each = 0; each < 100; ++each)
        all.update({1}, "key",
                   [&](auto& set, auto self) { return set.add(self, std::to_string(each)); });
    CHECK_THROWS_AS(wire::decode<map>(wire::encode(all), {.max_items = 99}), wire::decode_error);
}

TEST_CASE("so do the nodes of an ordered tree, whose depth is no nesting") {
    using tree = crdt::ordered_tree<std::string>;
    tree chain;
    tree::parent_type last;
    for (int each = 0; each < 100; ++each) {
        chain.insert({1}, std::to_string(each), chain.gap(last));
        last = std::to_string(each);
    }
    const auto bytes = wire::encode(chain);
    CHECK_THROWS_AS(wire::decode<tree>(bytes, {.max_items = 99}), wire::decode_error);
    CHECK(wire::decode<tree>(bytes, {.max_items = 610, .max_depth = 4}) == chain);
}

TEST_CASE("a list of integers adds no depth, a list of lists does") {
    using lists = std::vector<std::vector<int>>;
    const auto bytes = wire::encode(lists{{1}});
    CHECK(wire::decode<lists>(bytes, {.max_depth = 1}) == lists{{1}});
    CHECK_THROWS_AS(wire::decode<lists>(bytes, {.max_depth = 0}), wire::decode_error);
}

TEST_CASE("the file of a named struct opens as no other one") {
    CHECK_THROWS_AS(wire::decode<sales>(wire::encode(visits{})), wire::decode_error);
}

} // namespace item_limits_test
