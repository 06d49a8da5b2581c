// SPDX-License-Identifier: Apache-2.0
// What a rich text refuses. A refused call leaves the state as it was.
#include "../support/rich_buffer.hpp"

#include <crdt/rich_text.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <limits>
#include <stdexcept>
#include <string>
#include <utility>

namespace rich_errors_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using crdt::bytes;
using crdt::rich_text;
using crdt::utf16;
using joinery::testing::marked_up;

constexpr crdt::replica_id anna{1}, bert{2};
constexpr std::size_t huge = std::numeric_limits<std::size_t>::max();

/// Four letters between four brackets. They take 5 units of UTF-16, and 8 bytes.
struct marked_text {
    rich_text text;

    marked_text() {
        text.insert(anna, 0, "aé🌍z");
        text.mark(anna, 0, 3, "bold");
        text.mark(anna, 2, 2, "link", "x", crdt::mark_end::stays);
    }
    void check_unchanged() const {
        CHECK((text == marked_text().text));
        CHECK(marked_up(text) == "[bold:aé][bold link=x:🌍][link=x:z]");
    }
    /// Each call that takes a stretch of letters refuses this one.
    template <class Error, class Unit>
    void check_refused(Unit at, Unit n) {
        CHECK_THROWS_AS(text.erase(anna, at, n), Error);
        CHECK_THROWS_AS(text.mark(anna, at, n, "bold", "x"), Error);
        CHECK_THROWS_AS(text.unmark(anna, at, n, "bold"), Error);
        CHECK_THROWS_AS(text.spans(at, n), Error);
        check_unchanged();
    }
};

TEST_CASE_FIXTURE(marked_text, "a rich text refuses offsets behind its last letter") {
    using stretch = std::pair<std::size_t, std::size_t>;
    for (const auto& [at, n] : {stretch{5, 0}, {4, 1}, {0, 5}, {1, huge}, {huge, 2}}) {
        CAPTURE(at);
        check_refused<crdt::out_of_range>(at, n);
        CHECK_THROWS_AS(text.slice(at, n), crdt::out_of_range);
    }
    check_refused<crdt::out_of_range>(utf16{0}, utf16{6});
    check_refused<crdt::out_of_range>(utf16{1}, utf16{huge});
    check_refused<crdt::out_of_range>(bytes{9}, bytes{0});
    check_refused<crdt::out_of_range>(bytes{1}, bytes{huge});

    CHECK_THROWS_AS(text.insert(anna, 5, "x"), crdt::out_of_range);
    CHECK_THROWS_AS(text.insert(anna, 5, ""), crdt::out_of_range);
    CHECK_THROWS_AS(text.insert(anna, utf16{6}, "x"), crdt::out_of_range);
    CHECK_THROWS_AS(text.anchor(5), crdt::out_of_range);
    CHECK_THROWS_AS(text.offset<bytes>(5), crdt::out_of_range);
    CHECK_THROWS_AS(text.offset(bytes{9}), crdt::out_of_range);
    check_unchanged();
    CHECK_THROWS_AS(rich_text().mark(anna, 0, 1, "bold"), crdt::out_of_range);
}

TEST_CASE_FIXTURE(marked_text, "a rich text refuses offsets inside a character") {
    check_refused<crdt::inside_character>(utf16{3}, utf16{1});
    check_refused<crdt::inside_character>(utf16{1}, utf16{2});
    check_refused<crdt::inside_character>(bytes{2}, bytes{1});
    check_refused<crdt::inside_character>(bytes{0}, bytes{6});
    CHECK_THROWS_AS(text.insert(anna, utf16{3}, "x"), crdt::inside_character);
    CHECK_THROWS_AS(text.offset(bytes{2}), crdt::inside_character);
    check_unchanged();
}

TEST_CASE_FIXTURE(marked_text, "a mark needs a name") {
    for (const std::size_t n : {0U, 2U}) {
        CHECK_THROWS_AS(text.mark(anna, 0, n, ""), std::invalid_argument);
        CHECK_THROWS_AS(text.unmark(anna, 0, n, ""), std::invalid_argument);
    }
    check_unchanged();
}

TEST_CASE_FIXTURE(marked_text, "the letters of a rich text must be UTF-8") {
    for (const char* letters : {"\xc3", "a\x80", "\xc0\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80"})
        CHECK_THROWS_AS(text.insert(anna, 1, letters), crdt::invalid_utf8);
    for (int byte = 0x80; byte <= 0xff; ++byte) // none may pass for a bracket
        CHECK_THROWS_AS(text.insert(anna, 1, std::string(1, static_cast<char>(byte))),
                        crdt::invalid_utf8);
    check_unchanged();
}

TEST_CASE_FIXTURE(marked_text, "the name and the value of a mark may be any bytes") {
    const std::string name("\0\xff", 2), value("\xc3\0\x80", 3);
    text.mark(anna, 0, 1, name, value);
    const auto decoded = wire::decode<rich_text>(wire::encode(text));
    CHECK(decoded.spans().front().marks.at(name) == value);
    CHECK(decoded.value() == "aé🌍z");
}

TEST_CASE_FIXTURE(marked_text, "an edit of no letters changes nothing") {
    for (const std::size_t at : {0U, 2U, 4U}) {
        CHECK((text.insert(anna, at, "") == rich_text()));
        CHECK((text.erase(anna, at, 0) == rich_text()));
        CHECK((text.mark(anna, at, 0, "bold", "x") == rich_text()));
        CHECK((text.unmark(anna, at, 0, "bold") == rich_text()));
        CHECK(text.spans(at, 0).empty());
    }
    check_unchanged();
}

TEST_CASE("an edit of a rich text that runs out of dots changes nothing") {
    const auto check = [](std::uint64_t dots_left, auto edit) {
        crdt::causal_context spent;
        spent.add(crdt::dot{bert, crdt::max_count - dots_left});
        rich_text text = marked_text().text;
        text.merge(crdt::detail::causal_access::make<rich_text>({}, spent));
        const rich_text before = text;
        CHECK_THROWS_AS(edit(text), crdt::counter_exhausted);
        CHECK((text == before));
        CHECK(marked_up(text) == marked_up(before));
    };
    check(0, [](rich_text& text) { text.insert(bert, 1, "x"); });
    check(1, [](rich_text& text) { text.mark(bert, 0, 4, "bold", "x"); });
    check(1, [](rich_text& text) { text.unmark(bert, 1, 1, "bold"); });
    check(0, [](rich_text& text) { text.unmark(bert, 0, 4, "link"); }); // leaves a clock
    check(0, [](rich_text& text) { text.erase(bert, 2, 2); });          // so does this
    check(2, [](rich_text& text) { text.insert(bert, 0, "x"); });       // needs a correction
}

} // namespace rich_errors_test
