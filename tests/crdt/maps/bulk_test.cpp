// SPDX-License-Identifier: Apache-2.0
// The paths that spare a copy give what the ordinary ones give.
#include <crdt/detail/bulk.hpp>

#include <doctest/doctest.h>

#include "../support/bulk_states.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

namespace bulk_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using bulk_states::maps;
using bulk_states::written;
using versions = std::map<crdt::entry_id, wire::digest>;

namespace {

versions versions_of(const maps& state) {
    versions all;
    crdt::for_each_entry(state, [&](crdt::entry_id id, const wire::digest& v) { all[id] = v; });
    return all;
}

} // namespace

TEST_CASE("a delta that is moved in gives the state and the changes of one that is copied") {
    for (std::uint64_t seed = 1; seed <= 24; ++seed) {
        CAPTURE(seed);
        joinery::testing::rng random(seed);
        maps moved, copied;
        for (std::uint64_t end = 0, left = 10; left > 0; --left) {
            const std::uint64_t first = random.chance(2, 3) ? end : random.below(end + 1);
            const std::uint64_t count = 1 + random.below(400), step = 1 + random.below(3);
            end = (std::max)(end, first + count * step);
            const maps delta = written(random, first, count, step);
            versions followed = versions_of(moved);
            crdt::changes(moved, delta,
                          [&](crdt::entry_id id, const wire::digest& old, const wire::digest& now) {
                              CHECK(std::exchange(followed[id], now) == old);
                          });
            maps spent = wire::decode<maps>(wire::encode(delta));
            const bool grew = crdt::detail::merge_moved(moved, {spent}, nullptr);
            REQUIRE(grew == crdt::merge(copied, delta));
            REQUIRE((moved == copied));
            REQUIRE((followed == versions_of(moved)));
            REQUIRE(moved.texts.size() == copied.texts.size());
        }
        copied.texts.for_each(
            [&](const auto& key, const auto&) { REQUIRE(moved.texts.contains(key)); });
        for (const auto& entry : copied.hits) REQUIRE(moved.hits.contains(entry.first));
    }
}

TEST_CASE("a delta behind all keys is not copied") {
    joinery::testing::rng random(1);
    maps state = written(random, 0, 200), delta = written(random, 200, 200);
    const auto* before = delta.hits.find(300);
    crdt::detail::merge_moved(state, {delta}, nullptr);
    CHECK(state.hits.find(300) == before);
}

TEST_CASE("a piece that is written at once has the bytes of one that is made first") {
    joinery::testing::rng random(1);
    const maps state = written(random, 0, 1000);
    std::size_t pieces = 0, at_once = 0;
    maps whole;
    for (crdt::detail::piece_cursor at; !at.done(); ++pieces) {
        const auto entries = static_cast<std::size_t>(random.below(100));
        crdt::detail::piece_cursor ahead = at;
        wire::writer w;
        const bool is_written = crdt::detail::write_next_piece(w, state, ahead, entries);
        const maps piece = crdt::detail::next_piece(state, at, entries);
        crdt::merge(whole, piece);
        if (!is_written) continue;
        REQUIRE((w.take() == wire::encode_nested(piece)));
        at = ahead;
        ++at_once;
    }
    CHECK((whole == state));
    CHECK(at_once > pieces / 2);
}

} // namespace bulk_test
