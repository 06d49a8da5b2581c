// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <crdt/hybrid_clock.hpp>
#include <wire/codec.hpp>

#include <algorithm>
#include <format>
#include <sstream>
#include <string>

namespace hybrid_clock_test {

namespace crdt = joinery::crdt;

TEST_CASE("a stamp carries the wall time in milliseconds") {
    crdt::hybrid_clock clock;
    CHECK(crdt::hybrid_clock::milliseconds(clock.tick(1'234)) == 1'234);
}

TEST_CASE("stamps strictly increase while the wall stands still or runs back") {
    crdt::hybrid_clock clock;
    crdt::stamp_t last = 0;
    for (const std::uint64_t wall : {100U, 100U, 100U, 50U, 0U, 101U, 3U}) {
        const auto stamp = clock.tick(wall);
        CHECK(stamp > last);
        last = stamp;
    }
}

TEST_CASE("65,536 events in a millisecond carry over into the next") {
    crdt::hybrid_clock clock;
    clock.tick(7);
    for (int i = 0; i < 65'535; ++i) clock.tick(7);
    CHECK(crdt::hybrid_clock::milliseconds(clock.last()) == 7);
    CHECK(crdt::hybrid_clock::milliseconds(clock.tick(7)) == 8);
}

TEST_CASE("a stamp follows every stamp observed") {
    crdt::hybrid_clock clock;
    CHECK(clock.observe(crdt::stamp_t{500} << 16U, 480));
    CHECK(clock.tick(490) > crdt::stamp_t{500} << 16U);
}

TEST_CASE("a wall beyond 48 bits does not wrap") {
    crdt::hybrid_clock clock;
    const auto before = clock.tick(1);
    CHECK(clock.tick(~std::uint64_t{0}) > before);
}

TEST_CASE("the last stamp of all is followed by none") {
    crdt::hybrid_clock clock;
    CHECK(clock.observe(~crdt::stamp_t{0}, ~std::uint64_t{0}));
    const auto before = clock;
    CHECK_THROWS_AS(clock.tick(0), crdt::clock_exhausted);
    CHECK(clock == before);
}

TEST_CASE("a clock's stamp computes, prints and encodes as a number") {
    auto stamp = crdt::hybrid_clock().tick(1);
    CHECK(stamp + 1 == 65'537U);
    CHECK(std::max<crdt::stamp_t>(stamp, 7) == stamp);
    CHECK(std::max(stamp, crdt::hybrid_clock().tick(2)) == 2 * stamp);
    CHECK((std::ostringstream() << stamp).str() == "65536");
    CHECK(std::format("{} {:x}", stamp, stamp) == "65536 10000");
    CHECK(std::to_string(stamp) == "65536");

    const auto bytes = joinery::wire::encode_nested(stamp);
    CHECK(bytes == joinery::wire::encode_nested(crdt::stamp_t{65'536}));
    stamp = 5;
    stamp += 2;
    CHECK(++stamp == 8U);
    CHECK(joinery::wire::decode_nested(bytes, stamp));
    CHECK(stamp == 65'536U);
}

} // namespace hybrid_clock_test
