// SPDX-License-Identifier: Apache-2.0
// A faulty peer can send a range with the greatest turn that there is.
#include "../support/rich_buffer.hpp"

#include <crdt/rich_text.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace rich_turns_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using crdt::rich_text;
using joinery::testing::marked_up;

constexpr crdt::replica_id anna{1}, bert{2}, faulty{9};

/// The delta of a mark with the value "lime", whose turn of one byte is replaced by 2^64 - 1.
rich_text with_last_turn(const rich_text& delta) {
    constexpr std::string_view value = "lime";
    std::vector<std::byte> bytes = wire::encode_nested(delta);
    const auto turn = std::ranges::search(bytes, std::as_bytes(std::span(value))).end();
    *turn = std::byte{1};
    bytes.insert(turn, 9, std::byte{0xff});
    rich_text changed;
    REQUIRE(wire::decode_nested(bytes, changed));
    return changed;
}

TEST_CASE("marks go on working after a peer has used up the turns") {
    rich_text text;
    text.insert(anna, 0, "one two six");
    text.mark(anna, 0, 3, "link", "x", crdt::mark_end::stays);
    text.mark(anna, 8, 3, "colour", "red");
    text.merge(with_last_turn(rich_text(text).mark(faulty, 4, 5, "colour", "lime")));
    REQUIRE(marked_up(text) == "[link=x:one] [colour=lime:two s][colour=red:ix]");
    rich_text other = text;

    SUBCASE("a mark") {
        other.merge(text.mark(anna, 5, 1, "colour", "tan"));
        CHECK(marked_up(text) ==
              "[link=x:one] [colour=lime:t][colour=tan:w][colour=lime:o s][colour=red:ix]");
    }
    SUBCASE("an unmark that removes another range") {
        other.merge(text.unmark(anna, 7, 4, "colour"));
        CHECK(marked_up(text) == "[link=x:one] [colour=lime:two] six");
    }
    SUBCASE("a clock keeps that turn") {
        other.merge(text.erase(anna, 4, 5));
        other.merge(text.mark(anna, 0, 6, "colour", "tan"));
        other.merge(text.mark(anna, 4, 1, "colour", "blue"));
        CHECK(marked_up(text).ends_with("[colour=blue:i][colour=tan:x]"));
    }
    other.merge(text.insert(anna, 3, "s"));
    CHECK(!text.spans(3, 1)[0].marks.contains("link"));
    CHECK((other == text));
    CHECK((wire::decode<rich_text>(wire::encode(text)) == text));
}

TEST_CASE("ranges do not multiply if two writers meet the last turn at once, again and again") {
    rich_text text;
    text.insert(anna, 0, "one two six");
    text.mark(anna, 0, 3, "bold");
    for (int round = 0; round != 8; ++round) {
        text.merge(with_last_turn(rich_text(text).mark(faulty, 4, 3, "colour", "lime")));
        const rich_text by_bert = rich_text(text).mark(bert, 8, 3, "italic");
        text.mark(anna, 8, 3, "italic");
        text.merge(by_bert);
    }
    CHECK(marked_up(text) == "[bold:one] [colour=lime:two] [italic:six]");
    CHECK(text.content().dot_count() - text.size() <= 12);
}

} // namespace rich_turns_test
