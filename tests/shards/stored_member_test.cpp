// SPDX-License-Identifier: Apache-2.0
#include "workload.hpp"

#include <shards/stored_member.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <stdexcept>

namespace stored_member_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using member = shards::stored_member<account>;

std::size_t spaces_of(const member& stored) {
    std::size_t spaces = 0;
    stored.for_each_space(0, [&](auto&&...) { ++spaces; });
    return spaces;
}

/// The disks of three members after their first write. A table logs what it receives in batches,
/// so that of m1 and of m2 is still as it was before the founding.
std::array<member::records, 3> just_founded(std::uint64_t seed) {
    bank all(3, {.shards = 1}, seed);
    std::array<member::records, 3> disks;
    for (; !all[0].status().founded; all.net.run_for(1ms))
        for (std::size_t i = 0; i < 3; ++i) disks[i] = all.disks[i]->read_all();
    REQUIRE(ending(all.write(0, "anna", increment{})) == "done");
    REQUIRE(all.settle());

    disks[0] = all.disks[0]->read_all();
    const auto is_of_shards = [](const auto& each) { return each.name.starts_with("shards-"); };
    for (const std::size_t i : {1U, 2U}) {
        std::erase_if(disks[i], is_of_shards);
        std::ranges::copy_if(all.disks[i]->read_all(), std::back_inserter(disks[i]), is_of_shards);
        REQUIRE(!member(disks[i]).is_complete(0));
        REQUIRE(spaces_of(member(disks[i])) == 1);
    }
    return disks;
}

TEST_CASE("members that have stored a write before the founding merge in any order") {
    const auto disks = just_founded(1);
    std::array<std::size_t, 3> order{0, 1, 2};
    do {
        member merged(disks[order[0]]);
        merged.merge(member(disks[order[1]]));
        merged.merge(member(disks[order[2]]));
        CHECK(merged.name() == bank::name(order[0]));
        CHECK(merged.is_complete(0));
        const member restored(merged.backup());
        CHECK(restored.is_complete(0));
        CHECK(spaces_of(restored) == 1);
    } while (std::ranges::next_permutation(order).found);
}

TEST_CASE("the records of a member tell which shards it owns") {
    bank all = settled(4, {.shards = 16});
    all.net.run_for(1s); // the table is logged in batches
    const member stored(all.disks[1]->read_all());
    std::size_t owned = 0;
    for (std::uint32_t shard = 0; shard < 16; ++shard) {
        CHECK(stored.owns(shard) == stored.is_complete(shard));
        owned += stored.owns(shard) ? 1U : 0U;
    }
    CHECK((owned > 0 && owned < 16));
}

TEST_CASE("a member that has stored neither a write nor the founding merges in either order") {
    bank all(3, {.shards = 1});
    member::records empty;
    for (; !all[0].status().founded; all.net.run_for(1ms)) empty = all.disks[1]->read_all();
    REQUIRE(all.settle());
    const member::records founded = all.disks[0]->read_all();
    CHECK_NOTHROW(member(founded).merge(member(empty)));
    member merged(empty);
    merged.merge(member(founded));
    CHECK(merged.is_complete(0));
}

TEST_CASE("members of two clusters do not merge, with or without a stored founding") {
    const auto others = just_founded(2);
    for (const member::records& ours : just_founded(1))
        for (const member::records& theirs : others)
            CHECK_THROWS_WITH_AS(member(ours).merge(member(theirs)),
                                 doctest::Contains("another cluster"), std::runtime_error);
}

} // namespace stored_member_test
