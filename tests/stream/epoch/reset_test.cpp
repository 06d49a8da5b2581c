// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/samples.hpp"

namespace reset_test {

using namespace stream_test;
using stream::checkpoint;
using stream::offset_range;
using stream::status;
using stream::verdict;

namespace {

stream::submission covers(std::uint64_t epoch, const std::string& member, offset_range range) {
    auto what = said(epoch, member, member);
    what.offsets = {{"input", range}};
    return what;
}

} // namespace

TEST_CASE("an input that was reset goes on as its next generation") {
    for (const std::string member : {"input", "worker"}) {
        auto state = with_plan({member});
        const auto submit = [&](std::uint64_t epoch, offset_range range) {
            return state.submit(covers(epoch, member, range)).first;
        };
        CHECK(submit(1, {700, 900}) == verdict::accepted);
        CHECK(submit(2, {0, 40}) == verdict::bad_offsets);
        CHECK(submit(2, {0, 40, 1}) == verdict::accepted);
        CHECK(submit(3, {900, 950}) == verdict::bad_offsets);
        CHECK(submit(3, {41, 50, 1}) == verdict::bad_offsets);
        CHECK(submit(3, {40, 50, 1}) == verdict::accepted);
        // Retention deleted what was next.
        CHECK(submit(4, {8'000, 8'100, 2}) == verdict::accepted);
        CHECK(submit(6, {8'100, 8'200, 1}) == verdict::bad_offsets);
        CHECK(submit(0, {0, 700, 1}) == verdict::bad_offsets);
        CHECK(submit(0, {0, 700}) == verdict::accepted);
        acknowledge(state, 4, {member});
        CHECK(state.latest()->submissions[0].offsets.at("input") == offset_range{8'000, 8'100, 2});
        CHECK(wire::decode<checkpoint>(wire::encode(state)) == state);
    }
}

TEST_CASE("only input of one generation is counted twice") {
    const auto start = with_plan({"a", "b"});
    for (const std::uint64_t generation : {0ULL, 1ULL}) {
        auto one = start, two = start;
        one.submit(covers(1, "a", {0, 10}));
        two.submit(covers(1, "b", {0, 10, generation}));
        one.merge(two);
        CHECK(one.status_of(1) == (generation == 0 ? status::conflicted : status::complete));
    }
}

TEST_CASE("a range of the first generation has the bytes it always had") {
    CHECK(wire::encode_nested(offset_range{3, 9}) == bytes_of("\x03\x09"));
    const auto bytes = wire::encode_nested(offset_range{3, 9, 7});
    CHECK(bytes.size() == 5);
    wire::reader r(bytes);
    offset_range read;
    wire::get(r, read);
    CHECK(r.ok());
    CHECK(read == offset_range{3, 9, 7});
}

} // namespace reset_test
