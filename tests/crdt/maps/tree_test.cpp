// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/laws.hpp"
#include "../support/row_steps.hpp"

#include <crdt/json.hpp>
#include <crdt/tree.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <optional>
#include <vector>

namespace tree_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
namespace wire = joinery::wire;

namespace {

const auto a = crdt::replica_id::of("a", 1);
const auto b = crdt::replica_id::of("b", 1);

using tree = crdt::tree<int>;
using moves = crdt::lww_map<int, std::optional<int>>;

// 1 and 2 were each moved below the other, 1 later; 3 is below 2.
tree with_ring() {
    tree x;
    x.move(a, 1, 1, {});
    x.move(a, 2, 2, {});
    x.move(a, 3, 3, 2);
    tree y = x;
    x.move(a, 4, 2, 1);
    x.merge(y.move(b, 5, 1, 2));
    return x;
}

} // namespace

TEST_CASE("tree keeps every law") { testing::check_all_laws<tree>(); }

TEST_CASE("of two moves that close a ring the later one leads to the top") {
    CHECK(with_ring().path(3) == std::vector{1, 2, 3});
    CHECK(with_ring().children().at({}) == std::vector{1});
}

TEST_CASE("a move out of a ring, or an erase, moves no other node") {
    tree x = with_ring();
    x.move(a, 6, 2, {});
    CHECK(x.path(1) == std::vector{1});
    x = with_ring();
    x.erase(a, 6, 2);
    CHECK(x.path(1) == std::vector{1});
    CHECK(!x.contains(3));
    x.move(a, 7, 2, {});
    CHECK(x.path(3) == std::vector{2, 3});
}

TEST_CASE("a node cannot go below itself, or below nothing") {
    tree x = with_ring();
    for (const int parent : {1, 3, 9})
        CHECK_THROWS_AS(x.move(a, 6, 1, parent), crdt::invalid_parent);
    CHECK(x == with_ring());
}

TEST_CASE("whatever parents four nodes have received, all of them are in one tree") {
    for (int code = 0; code < 5 * 5 * 5 * 5; ++code) {
        CAPTURE(code);
        moves raw;
        for (int node = 0, rest = code; node < 4; ++node, rest /= 5)
            raw.put(a, 1, node, rest % 5 == 4 ? std::nullopt : std::optional(rest % 5));
        tree x;
        REQUIRE(wire::decode_nested(wire::encode_nested(raw), x));
        auto shown = x.value();
        REQUIRE(shown.size() == 4);
        for (int node = 0; node < 4; ++node) {
            CHECK(x.parent(node) == shown.at(node));
            CHECK((!x.parent(node) || x.parent(node) == *raw.find(node)));
        }
        x.move(b, 9, 0, {});
        shown[0] = std::nullopt;
        CHECK(x.value() == shown);
    }
}

TEST_CASE("the JSON of a tree names each node's parent") {
    const auto text = crdt::to_json(with_ring());
    CHECK(text == R"({"1":null,"2":1,"3":2})");
    CHECK(crdt::from_json<tree>(text).value() == with_ring().value());
    CHECK_THROWS_AS(crdt::from_json<tree>(R"({"1":2,"2":1})"), wire::decode_error);
}

TEST_CASE("leaving a ring does not undo what another replica did next") {
    tree x = with_ring();
    tree y = x;
    y.erase({1}, 6, 1);
    x.move({2}, 7, 2, {});
    x.merge(y);
    CHECK(!x.contains(1));
}

TEST_CASE("a ring of any length, with a tail of any length, opens at the node that moved last") {
    for (int ring = 1; ring <= 7; ++ring)
        for (int last = 0; last < ring; ++last) {
            // The way up goes from 19 down to 0, and on to ring - 1. 30 and 31 hang on no node.
            moves raw;
            for (int node = 0; node < 20; ++node)
                raw.put(a, node == last ? 2 : 1, node, node == 0 ? ring - 1 : node - 1);
            raw.put(a, 1, 30, 31);
            raw.put(a, 1, 31, 32);
            tree x;
            REQUIRE(wire::decode_nested(wire::encode_nested(raw), x));
            const auto shown = x.value();
            const auto children = x.children();
            REQUIRE(shown.size() == 20);
            REQUIRE(children.size() == 21);
            for (const auto& [node, parent] : shown) {
                const auto steps = node >= last ? node - last : node + ring - last;
                CHECK(std::ssize(x.path(node)) == steps + 1);
                CHECK(parent == (node == last ? std::nullopt : *raw.find(node)));
                CHECK(parent == x.parent(node));
                CHECK(std::ranges::count(children.at(parent), node) == 1);
            }
        }
}

} // namespace tree_test
