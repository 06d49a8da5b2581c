// SPDX-License-Identifier: Apache-2.0
// erase(self, inserted) takes back an insertion by its delta.
#include "../support/rich_buffer.hpp"

#include <crdt/rich_text.hpp>

#include <doctest/doctest.h>

namespace rich_taking_back_test {

namespace crdt = joinery::crdt;
using crdt::rich_text;
using joinery::testing::marked_up;

constexpr crdt::replica_id anna{1}, bert{2};

TEST_CASE("erasing an insertion leaves the marks of its neighbours, which it has corrected") {
    rich_text text;
    text.insert(anna, 0, "ab");
    text.mark(anna, 0, 1, "link", "x", crdt::mark_end::stays);
    text.mark(anna, 1, 1, "link", "x", crdt::mark_end::stays);
    const rich_text inserted = text.insert(anna, 1, "-");
    REQUIRE(marked_up(text) == "[link=x:a-b]");
    text.erase(anna, inserted);
    CHECK(marked_up(text) == "[link=x:ab]");
}

TEST_CASE(
    "erasing an insertion leaves the letters that others have typed into it, and their marks") {
    rich_text text;
    text.insert(anna, 0, "fox");
    text.mark(anna, 0, 3, "bold");
    const rich_text inserted = text.insert(anna, 0, "a ");
    text.insert(bert, 1, "ny");
    REQUIRE(marked_up(text) == "[bold:any fox]");
    text.erase(anna, inserted);
    CHECK(marked_up(text) == "[bold:nyfox]");
}

TEST_CASE("erasing an insertion removes the ranges that only its letters have") {
    rich_text text;
    text.insert(anna, 0, "a fox");
    const rich_text inserted = text.insert(anna, 2, "red ");
    text.mark(anna, 2, 3, "color", "red");
    rich_text by_offset = text;
    CHECK((text.erase(anna, inserted) == by_offset.erase(anna, 2, 4)));
    CHECK((text == by_offset));
}

} // namespace rich_taking_back_test
