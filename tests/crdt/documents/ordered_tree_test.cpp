// SPDX-License-Identifier: Apache-2.0
#include "../support/outlines.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ordered_tree_test {

using namespace outlines_test;

/// A state that no mutator need have made: the node "x" with one placement.
outline with_placement(const crdt::detail::placement<string>& place, std::uint64_t last_dot = 2) {
    const string node = "x";
    const crdt::detail::placement<string> existence;
    outline::store store;
    store.put({anna, 1}, {&node, {&existence}});
    store.put({anna, 2}, {&node, {&place}});
    crdt::causal_context seen;
    seen.add({anna, 1, last_dot});
    return crdt::detail::causal_access::make<outline>(std::move(store), std::move(seen));
}

TEST_CASE("an ordered tree tells where its nodes are") {
    const outline tree = sample();
    CHECK(drawn(tree) == "a(a1 a2) b c");
    CHECK(tree.size() == 5);
    CHECK_FALSE(tree.empty());
    CHECK(tree.contains("a2"));
    CHECK(tree.parent("a2") == "a");
    CHECK(tree.parent("a") == std::nullopt);
    CHECK(tree.find("a2")->parent == "a");
    CHECK(tree.find("a1")->position < tree.find("a2")->position);
    const std::vector<std::pair<string, outline::parent_type>> depth_first{
        {"a", {}}, {"a1", "a"}, {"a2", "a"}, {"b", {}}, {"c", {}}};
    CHECK(tree.value() == depth_first);

    CHECK_FALSE(tree.contains("absent"));
    CHECK(tree.parent("absent") == std::nullopt);
    CHECK(tree.find("absent") == std::nullopt);
    CHECK(tree.children("absent").empty());
    CHECK(outline().empty());
}

TEST_CASE("a node goes to the gap that is named") {
    outline tree = sample();
    tree.insert(bert, "first", tree.gap({}, 0));
    tree.insert(bert, "last", tree.gap({}, 4));
    tree.insert(bert, "middle", tree.gap("a", 1));
    tree.insert(bert, "before", tree.gap_before("b"));
    tree.insert(bert, "after", tree.gap_after("b"));
    CHECK(drawn(tree) == "first a(a1 middle a2) before b after c last");
    CHECK(tree.gap_after("a1").parent() == "a");
    CHECK(tree.gap_before("a").parent() == std::nullopt);
}

TEST_CASE("a move takes the subtree along, and so does an insertion of a node that exists") {
    outline tree = sample();
    tree.move(bert, "a", tree.gap("c"));
    CHECK(drawn(tree) == "b c(a(a1 a2))");
    tree.insert(bert, "c", tree.gap("b"));
    CHECK(drawn(tree) == "b(c(a(a1 a2)))");
    CHECK(tree.size() == 5);
}

TEST_CASE("to move or erase a node that does not exist changes nothing") {
    outline tree = sample();
    CHECK(tree.move(bert, "absent", tree.gap({})) == outline());
    CHECK(tree.erase(bert, "absent") == outline());
    CHECK(tree == sample());
}

TEST_CASE("a gap counts the moved node, and outlives its neighbours (rule T6)") {
    outline tree = sample();
    tree.move(bert, "a", tree.gap({}, 2));
    CHECK(tree.children() == names{"b", "a", "c"});

    tree.insert(bert, "d", tree.gap({}));
    const auto gap = tree.gap_after("a");
    tree.erase(bert, "a");
    tree.move(bert, "c", tree.gap("b"));
    tree.insert(bert, "new", gap);
    CHECK(drawn(tree) == "b(c) new d");
}

TEST_CASE("nodes that go to one gap stand in the order in which they came (rule T6)") {
    for (const auto self : {anna, bert}) {
        outline tree;
        for (const char* node : {"z", "a"}) tree.insert(anna, node, tree.gap({}, 0));
        const auto gap = tree.gap_before("z");
        for (const char* node : {"1", "2", "3"}) tree.insert(self, node, gap);
        CHECK(drawn(tree) == "a 1 2 3 z");
        const auto start = tree.gap({}, 0);
        for (const char* node : {"z", "3", "1"}) tree.move(self, node, start);
        CHECK(drawn(tree) == "z 3 1 a 2");
    }
}

TEST_CASE("a gap that does not exist is out of range") {
    const outline tree = sample();
    CHECK_THROWS_AS(tree.gap("a", 3), crdt::out_of_range);
    CHECK_THROWS_AS(tree.gap("absent", 1), crdt::out_of_range);
    CHECK_THROWS_AS(tree.gap_before("absent"), crdt::out_of_range);
    CHECK_THROWS_WITH_AS(tree.gap_after("absent"), "the node is not in the tree",
                         crdt::out_of_range);
}

TEST_CASE("the descendants of a node are listed depth first, without the node") {
    outline tree;
    for (const char* node : {"a", "b"}) tree.insert(bert, node, tree.gap({}));
    for (const char* node : {"x", "y"}) tree.insert(bert, node, tree.gap("a"));
    tree.insert(bert, "z", tree.gap("x"));
    CHECK(tree.descendants("a") == names{"x", "z", "y"});
    CHECK(tree.descendants({}) == names{"a", "x", "z", "y", "b"});
    CHECK(tree.descendants("b").empty());
    CHECK(tree.descendants("absent").empty());
}

TEST_CASE("no node goes below itself, or below a node that is not in the tree") {
    outline tree = sample();
    for (const char* parent : {"a", "a2", "absent"}) {
        CAPTURE(string(parent));
        CHECK_THROWS_AS(tree.move(bert, "a", tree.gap(parent)), crdt::invalid_parent);
        CHECK_THROWS_AS(tree.insert(bert, "a", tree.gap(parent)), crdt::invalid_parent);
    }
    CHECK_THROWS_AS(tree.insert(bert, "new", tree.gap("new")), crdt::invalid_parent);
    CHECK(tree == sample());
}

TEST_CASE("an erase takes the subtree that it has seen, and hides what came meanwhile (rule T3)") {
    outline tree = sample(), other = tree;
    tree.erase(anna, "a");
    other.insert(bert, "new", other.gap("a"));
    other.move(bert, "a1", other.gap({}));
    tree.merge(other);
    CHECK(drawn(tree) == "b c");
    CHECK(tree.size() == 2);
    CHECK(tree.hidden() == names{"a1", "new"});
    CHECK(tree.move(anna, "a1", tree.gap({})) == outline());

    tree.move(anna, "new", tree.gap("b"));
    tree.erase(anna, "a1");
    CHECK(drawn(tree) == "b(new) c");
    CHECK(tree.hidden().empty());
}

TEST_CASE("a node is hidden until its parent arrives") {
    outline writer, reader;
    const outline parent = writer.insert(anna, "parent", writer.gap({}));
    reader.merge(writer.insert(anna, "child", writer.gap("parent")));
    CHECK(reader.empty());
    CHECK(reader.hidden() == names{"child"});
    CHECK_THROWS_AS(reader.insert(bert, "x", reader.gap("child")), crdt::invalid_parent);
    reader.merge(parent);
    CHECK(drawn(reader) == "parent(child)");
}

TEST_CASE("the top of a ring stays there when another node leaves the ring (rule T4)") {
    outline tree = sample(), other = tree;
    tree.move(anna, "b", tree.gap("c"));
    other.move(bert, "c", other.gap("b"));
    tree.merge(other);
    CHECK(drawn(tree) == "a(a1 a2) c(b)");
    SUBCASE("by a move") {
        tree.move(anna, "b", tree.gap("a"));
        CHECK(drawn(tree) == "a(a1 a2 b) c");
    }
    SUBCASE("by an erase") {
        tree.erase(anna, "b");
        CHECK(drawn(tree) == "a(a1 a2) c");
    }
}

TEST_CASE("a position that would be too long is refused, and nothing changes (rule T5)") {
    outline tree = sample();
    std::size_t longest = 0;
    const auto insert_in_the_middle = [&] {
        const string node = std::to_string(tree.size());
        tree.insert(anna, node, tree.gap({}, (tree.size() - 2) / 2));
        longest = std::max(longest, tree.find(node)->position.size());
    };
    const auto fill = [&] {
        while (tree.size() < 20'000) insert_in_the_middle();
    };
    CHECK_THROWS_AS(fill(), crdt::no_place_left);
    CHECK(longest <= 4096);
    CHECK(longest > 4080);

    const outline before = tree;
    CHECK_THROWS_AS(insert_in_the_middle(), crdt::no_place_left);
    CHECK(tree == before);
    CHECK(tree.value() == before.value());
    CHECK(wire::decode<outline>(wire::encode(tree)) == before);
    CHECK_NOTHROW(tree.insert(anna, "elsewhere", tree.gap({})));
}

TEST_CASE("positions that halving has made long stop growing (rule T5)") {
    const string id_and_counter = "hash\x81\x02";
    outline tree;
    tree.insert(bert, "pinned", tree.gap({}));
    const string pinned = tree.find("pinned")->position;
    for (const bool is_upwards : {false, true}) {
        CAPTURE(is_upwards);
        // As 0.9 leaves it after 20,000 moves to one side of the pinned node.
        string halved = is_upwards ? string(1, '\x7f') : pinned;
        halved.append(3000, is_upwards ? '\xff' : '\0').append(id_and_counter);
        outline list = crdt::join(tree, with_placement({1, std::nullopt, halved}));
        for (std::uint64_t id = 10; id < 400; ++id)
            list.insert({id}, std::to_string(id),
                        is_upwards ? list.gap_before("pinned") : list.gap_after("pinned"));
        const names all = list.children();
        CHECK(all.at(is_upwards ? all.size() - 2 : 1) == "399");
        CHECK(list.find("399")->position.size() <= halved.size() + 4);
    }
}

TEST_CASE("a move that finds no position leaves its node where it was") {
    outline tree = with_placement({1, std::nullopt, string(4096, '\xff')});
    tree.insert(bert, "y", tree.gap("x"));
    const outline before = tree;
    CHECK_THROWS_AS(tree.move(bert, "y", tree.gap({})), crdt::no_place_left);
    CHECK(tree == before);
    CHECK(drawn(tree) == "x(y)");
}

TEST_CASE("nothing is put before the least position") {
    outline tree = with_placement({1, std::nullopt, string(1, '\0')});
    CHECK_THROWS_AS(tree.insert(bert, "y", tree.gap({}, 0)), crdt::no_place_left);
}

TEST_CASE("siblings that go below an empty node and back have room again") {
    outline tree = with_placement({1, std::nullopt, string(4096, '\xff')});
    tree.insert(bert, "spare", tree.gap({}, 0));
    tree.move(bert, "x", tree.gap("spare"));
    tree.move(bert, "x", tree.gap({}));
    tree.insert(bert, "y", tree.gap({}));
    CHECK(drawn(tree) == "spare x y");
    CHECK(tree.find("y")->position.size() < 10);
}

TEST_CASE("a received position has 1 to 4,096 bytes") {
    const auto received = [](std::size_t bytes) {
        const outline sent = with_placement({1, std::nullopt, string(bytes, 'p')});
        return wire::decode<outline>(wire::encode(sent));
    };
    CHECK(received(1).contains("x"));
    CHECK(received(4096).contains("x"));
    CHECK_THROWS_AS(received(0), wire::decode_error);
    CHECK_THROWS_AS(received(4097), wire::decode_error);
}

TEST_CASE("a node moves even after the last turn") {
    outline tree = with_placement({~std::uint64_t{0}, std::nullopt, "p"});
    tree.insert(bert, "y", tree.gap({}));
    tree.move(bert, "x", tree.gap("y"));
    CHECK(drawn(tree) == "y(x)");
}

TEST_CASE("an insertion that has one dot left of the two that it needs changes nothing") {
    outline tree = with_placement({1, std::nullopt, "p"}, crdt::max_count - 1);
    const outline before = tree;
    CHECK_THROWS_AS(tree.insert(anna, "y", tree.gap({})), crdt::counter_exhausted);
    CHECK(tree == before);
    CHECK_NOTHROW(tree.move(anna, "x", tree.gap({})));
}

TEST_CASE("a copy of an ordered tree is independent of it") {
    std::optional<outline> original = sample();
    outline copy = *original, assigned = with_placement({1, std::nullopt, "p"});
    CHECK(drawn(assigned) == "x");
    assigned = *original;
    original->erase(anna, "a");
    const outline moved = std::move(*original);
    original.reset();
    CHECK(drawn(copy) == "a(a1 a2) b c");
    CHECK(drawn(assigned) == "a(a1 a2) b c");
    CHECK(drawn(moved) == "b c");
}

TEST_CASE("threads may read one ordered tree at once, although the first read builds its index") {
    outline written;
    for (int n = 0; n < 300; ++n) written.insert(anna, std::to_string(n), written.gap({}));
    const auto expected = written.value();
    for (int round = 0; round < 20; ++round) {
        const auto shared = wire::decode<outline>(wire::encode(written));
        std::array<std::thread, 4> readers;
        std::atomic<std::size_t> ready = 0, agreeing = 0;
        for (std::thread& each : readers)
            each = std::thread([&] {
                ++ready;
                while (ready != readers.size()) std::this_thread::yield();
                if (shared.value() == expected && !shared.gap_after("7").parent()) ++agreeing;
            });
        for (std::thread& each : readers) each.join();
        CHECK(agreeing == readers.size());
    }
}

TEST_CASE("renamed changes of an ordered tree show the same tree under the new id") {
    const outline before = sample();
    outline mine = before;
    outline delta = mine.move(anna, "a", mine.gap("c"));
    delta.merge(mine.insert(anna, "new", mine.gap_before("a2")));
    delta.merge(mine.erase(anna, "b"));
    const outline moved = crdt::join(before, crdt::renamed(delta, before, anna, bert));
    CHECK(drawn(moved) == "c(a(a1 new a2))");
    CHECK(moved.context().last(anna) == before.context().last(anna));
}

TEST_CASE("a gap beside a node passes those to which a reused id has given its position") {
    const outline before = sample();
    outline first = before, again = before;
    first.insert(anna, "x", first.gap({}));
    first.merge(crdt::renamed(again.insert(anna, "y", again.gap({})), before, anna, bert));
    REQUIRE(first.find("x")->position == first.find("y")->position);
    first.insert(anna, "after", first.gap_after("x"));
    first.insert(anna, "before", first.gap_before("y"));
    CHECK(first.children() == names{"a", "b", "c", "before", "x", "y", "after"});
}

} // namespace ordered_tree_test
