// SPDX-License-Identifier: Apache-2.0
#include <containers/search_tree.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <utility>

namespace search_tree_test {

using joinery::containers::tree_map;

TEST_CASE("a tree that reuses its nodes does what a map does") {
    for (unsigned seed = 1; seed <= 10; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        tree_map<std::string, int, 8> tree;
        std::map<std::string, int> model;
        for (int step = 0; step < 1000; ++step) {
            const std::string key(random() % 40, 'x');
            const auto is_even = [](const auto& each) { return each.second % 2 == 0; };
            switch (random() % 6) {
                case 0: tree.erase(key), model.erase(key); break;
                case 1: tree.try_emplace(key, step), model.try_emplace(key, step); break;
                case 2: tree = decltype(tree)(tree); break;
                default: REQUIRE(tree[key]++ == model[key]++);
            }
            if (step % 50 == 0) tree.erase_if(is_even), std::erase_if(model, is_even);
            if (step % 300 == 0) tree.clear(), model.clear();
            const auto bounds = [&](auto& all) {
                return std::pair(std::distance(all.begin(), all.lower_bound(key)),
                                 std::distance(all.begin(), all.upper_bound(key)));
            };
            REQUIRE(bounds(tree) == bounds(model));
            REQUIRE(tree.contains(key) == model.contains(key));
            REQUIRE(tree.size() == model.size());
            REQUIRE(std::equal(model.rbegin(), model.rend(), std::reverse_iterator(tree.end()),
                               [](const auto& a, const auto& b) {
                                   return a.first == b.first && a.second == b.second;
                               }));
        }
    }
}

TEST_CASE("a spare node keeps its value, and there are no more spare nodes than allowed") {
    tree_map<int, std::string, 2> tree;
    for (int each = 0; each < 4; ++each) tree[each] = "kept";
    for (int each = 0; each < 4; ++each) tree.erase(each);
    CHECK(tree.insert(7).first->second == "kept");
    CHECK(!tree.insert(7).second);
    CHECK(tree.insert(8).first->second == "kept");
    CHECK(tree.insert(9).first->second.empty());
}

TEST_CASE_TEMPLATE("a tree that is assigned {} in a template destroys its values", Unused, int) {
    const auto value = std::make_shared<int>();
    tree_map<int, std::shared_ptr<int>> tree;
    tree[1] = value;
    tree = {};
    CHECK(value.use_count() == 1);
}

} // namespace search_tree_test
