// SPDX-License-Identifier: Apache-2.0
// Jobs of batch and fold with so many keys that their totals are a tree of chunks.
#include <cstddef>
#include <cstdint>
#include <new>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include <doctest/doctest.h>

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <stream/detail/live/folded_job.hpp>
#include <stream/partition.hpp>

namespace many_keys_test {

namespace crdt = joinery::crdt;
namespace stream = joinery::stream;
namespace wire = joinery::wire;

namespace {

struct visits {
    using batch = std::unordered_map<std::string, std::uint64_t>;
    using totals = crdt::g_map<std::string, crdt::g_counter>;

    static void process(batch& users, std::string_view user) { ++users[std::string(user)]; }
    static totals fold(const batch& users, crdt::replica_id partition, const totals& before) {
        return before.delta_of(users, [&](crdt::g_counter& count, std::uint64_t number) {
            return count.increment(partition, number);
        });
    }
};

/// A counter whose next merge can be made to fail.
struct fragile : crdt::g_counter {
    static inline bool fails = false;
    bool merge(const fragile& other) {
        if (std::exchange(fails, false)) throw std::bad_alloc();
        return crdt::g_counter::merge(other);
    }
};
struct fragile_count {
    using batch = std::uint64_t;
    using totals = fragile;

    static void process(batch& records, std::string_view) { ++records; }
    static totals fold(batch records, crdt::replica_id partition, totals before) {
        return {before.increment(partition, records)};
    }
};

std::string user(std::uint64_t n) { return "user" + std::to_string(n); }

} // namespace

TEST_CASE("cuts of many keys have the root that release 0.2 gives them") {
    stream::partition<visits> counts({}, {}, {.cut_every = 500}, {});
    for (std::uint64_t i = 0; i < 10'000; ++i) counts.process(i, user(wire::mix(i) % 3000));
    const auto cuts = counts.take_cuts();
    REQUIRE(cuts.size() == 20);
    CHECK(cuts.back().root().hi == 4568452995871357579U);
    CHECK(cuts.back().root().lo == 14065562781862192377U);
}

TEST_CASE("a partition whose cut ran out of memory makes no cut without that batch") {
    stream::partition<fragile_count> counts({}, {}, {.cut_every = 2}, {});
    counts.process(0, "");
    fragile::fails = true;
    CHECK_THROWS_AS(counts.process(1, ""), std::bad_alloc);
    CHECK_THROWS_AS(counts.process(2, ""), std::runtime_error);
    CHECK_THROWS_AS(counts.end(), std::runtime_error);
    CHECK_FALSE(counts.has_cuts());
}

TEST_CASE("a live job is restored from its increments, whether few keys change or most") {
    const stream::detail::folded_job<visits> job{};
    decltype(job)::state live(job, {}), restored(job, {});
    stream::detail::event_clock clock;
    // The bytes of the increment after two batches of so many keys each.
    const auto checkpoint = [&](std::uint64_t keys) {
        for (std::uint64_t i = 0; i < 2 * keys; ++i) {
            live.process(job, {.bytes = user(i)}, clock);
            if ((i + 1) % keys == 0) live.end_batch(job, {1});
        }
        wire::writer increment, image, other;
        live.write_increment(increment);
        REQUIRE(restored.restore(increment.bytes(), false));
        live.write_image(image);
        restored.write_image(other);
        CHECK(image.take() == other.take());
        return increment.size();
    };
    const std::size_t all = checkpoint(2000);
    CHECK(checkpoint(600) < all / 3);
    CHECK(checkpoint(1500) == all);
    CHECK(checkpoint(5) < all / 100);
}

} // namespace many_keys_test
