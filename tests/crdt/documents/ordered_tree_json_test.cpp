// SPDX-License-Identifier: Apache-2.0
// An ordered tree as text: printed, and as JSON both ways.
#include "../support/outlines.hpp"

#include <crdt/json.hpp>
#include <crdt/or_map.hpp>
#include <crdt/print.hpp>
#include <crdt/row_map.hpp>

#include <doctest/doctest.h>

#include <sstream>

namespace ordered_tree_json_test {

using namespace outlines_test;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (outline, blocks));
    bool operator==(const page&) const = default;
};
using outlines = crdt::or_map<string, outline>;
using pages = crdt::row_map<string, page>;

TEST_CASE("an ordered tree is printed as its nodes and their parents, depth first") {
    std::ostringstream out;
    out << sample();
    CHECK(out.str() == R"([["a", none], ["a1", "a"], ["a2", "a"], ["b", none], ["c", none]])");

    outlines all;
    all.update(anna, "k", [](outline& t, auto self) { return t.insert(self, "x", t.gap({})); });
    out.str("");
    out << all << ' ' << *all.find("k");
    CHECK(out.str() == R"({"k": [["x", none]]} [["x", none]])");
}

TEST_CASE("an ordered tree has JSON both ways, also in maps and rows") {
    CHECK(crdt::to_json(sample()) == R"([["a",null],["a1","a"],["a2","a"],["b",null],["c",null]])");
    const string nodes = R"([["z",null],["y","z"],["x","y"],["w","z"],["v",null]])";
    CHECK(drawn(crdt::from_json<outline>(nodes)) == "z(y(x) w) v");
    CHECK(crdt::from_json<outline>("[]") == outline());
    CHECK(drawn(crdt::from_json<outline>(R"([["b",null],["a",null],["c","b"]])")) == "b(c) a");

    const string map = R"({"j":[["z",null]],"k":)" + nodes + "}";
    CHECK(crdt::to_json(crdt::from_json<outlines>(map)) == map);
    const string rows = R"({"j":{"blocks":[]},"k":{"blocks":)" + nodes + "}}";
    CHECK(crdt::to_json(crdt::from_json<pages>(rows)) == rows);
}

TEST_CASE("JSON that shows no ordered tree is refused, with the item that is wrong") {
    for (const char* text :
         {"{}", R"(["a"])", R"([["a"]])", R"([[null,null]])", R"([["a",null,null]])"})
        CHECK_THROWS_AS(crdt::from_json<outline>(text), wire::decode_error);

    CHECK_THROWS_WITH_AS(crdt::from_json<outline>(R"([["a",null],["b",null],["a","b"]])"),
                         "the tree's item at index 2 repeats a node", wire::decode_error);
    for (const char* text : {R"([["a","b"]])", R"([["a","a"]])", R"([["a","b"],["b",null]])"})
        CHECK_THROWS_WITH_AS(crdt::from_json<outline>(text),
                             "the tree's item at index 0 has a parent that is not listed before it",
                             wire::decode_error);
    CHECK_THROWS_WITH_AS(crdt::from_json<pages>(R"({"k":{"blocks":[["a",null],["a",null]]}})"),
                         "blocks: the tree's item at index 1 repeats a node", wire::decode_error);
}

} // namespace ordered_tree_json_test
