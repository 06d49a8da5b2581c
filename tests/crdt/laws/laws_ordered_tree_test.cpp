// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/laws.hpp"
#include "../support/ordered_tree_steps.hpp"

#include <crdt/row_map.hpp>

#include <string>

namespace laws_ordered_tree_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
namespace wire = joinery::wire;
using testing::check_all_laws;
using outline = crdt::ordered_tree<std::string>;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (outline, blocks));
    bool operator==(const page&) const = default;
};
using pages = crdt::row_map<std::string, page>;

} // namespace laws_ordered_tree_test

template <>
struct joinery::testing::random_step<laws_ordered_tree_test::pages> {
    using pages = laws_ordered_tree_test::pages;
    using page = laws_ordered_tree_test::page;

    pages operator()(pages& all, crdt::replica_id self, rng& random) const {
        const auto key = wide_value<std::string>(random, 2);
        if (random.chance(1, 10)) return all.erase(self, key);
        return all.update(self, key, &page::blocks, [&]<class Tree>(Tree& tree, auto id) {
            return random_step<Tree>{}(tree, id, random);
        });
    }
};

namespace laws_ordered_tree_test {

TEST_CASE("ordered_tree keeps every law (rule T1)") { check_all_laws<outline>(); }

TEST_CASE("or_map of ordered trees keeps every law (rule T1)") {
    check_all_laws<crdt::or_map<std::string, outline>>();
}

TEST_CASE("row_map with an ordered tree keeps every law (rule T1)") { check_all_laws<pages>(); }

// The laws compare states, and a state's index is no part of that.
TEST_CASE("an ordered tree that has followed its changes shows what its bytes show (rule T7)") {
    const auto read_and_step = [](outline& tree, crdt::replica_id self, testing::rng& random) {
        REQUIRE(testing::places_in(tree) ==
                testing::places_in(wire::decode<outline>(wire::encode(tree))));
        REQUIRE(tree.size() == tree.value().size());
        return testing::random_step<outline>{}(tree, self, random);
    };
    for (std::uint64_t seed = 1; seed <= 100 + testing::law_cases(); ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        const testing::random_history<outline> history(read_and_step, random);
    }
}

} // namespace laws_ordered_tree_test
