// SPDX-License-Identifier: Apache-2.0
// A rich text as text: printed, and as JSON both ways.
#include "../support/rich_buffer.hpp"
#include "../support/rich_text_steps.hpp"

#include <crdt/json.hpp>
#include <crdt/print.hpp>

#include <doctest/doctest.h>

#include <cstdint>
#include <format>
#include <sstream>
#include <string>

namespace rich_json_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
namespace wire = joinery::wire;
using crdt::rich_text;
using std::string;
using testing::marked_up;

constexpr crdt::replica_id anna{1};

rich_text sample() {
    rich_text text;
    text.insert(anna, 0, "A \"fox\"\n");
    text.mark(anna, 0, 7, "bold");
    text.mark(anna, 2, 5, "link", "x.org", crdt::mark_end::stays);
    return text;
}
const string sample_json =
    R"([{"text":"A ","marks":{"bold":""}},)"
    R"({"text":"\"fox\"","marks":{"bold":"","link":"x.org"},"stays":["link"]},)"
    R"({"text":"\n","marks":{}}])";

TEST_CASE("a rich text is printed as its spans, also in a map") {
    rich_text text;
    CHECK(std::format("{}", text) == "[]");
    text.insert(anna, 0, "ab");
    text.mark(anna, 1, 1, "bold");
    const string spans = R"([{text: "a", marks: {}}, {text: "b", marks: {"bold": ""}}])";
    CHECK(std::format("{}", text) == spans);

    const auto all = testing::rich_texts::lift("k", text);
    std::ostringstream out;
    out << all << ' ' << *all.find("k");
    CHECK(out.str() == "{\"k\": " + spans + "} " + spans);
}

TEST_CASE("no name or value of a mark is printed as a command for a terminal") {
    rich_text text;
    text.insert(anna, 0, "a");
    text.mark(anna, 0, 1, "\x1b[2J", "\x1b[31m");
    CHECK_FALSE(std::format("{}", text).contains('\x1b'));
}

TEST_CASE("a rich text has JSON both ways, also in maps and rows") {
    CHECK(crdt::to_json(sample()) == sample_json);
    CHECK(marked_up(crdt::from_json<rich_text>(sample_json)) == marked_up(sample()));
    CHECK(crdt::to_json(rich_text()) == "[]");
    CHECK((crdt::from_json<rich_text>("[]") == rich_text()));

    const string map = R"({"j":[{"text":"a","marks":{}}],"k":)" + sample_json + "}";
    CHECK(crdt::to_json(crdt::from_json<testing::rich_texts>(map)) == map);
    const string rows = R"({"j":{"description":[]},"k":{"description":)" + sample_json + "}}";
    CHECK(crdt::to_json(crdt::from_json<testing::rich_cards>(rows)) == rows);
}

TEST_CASE("marks from JSON grow or stay as those that it was written from") {
    auto text = crdt::from_json<rich_text>(sample_json);
    text.insert(anna, 7, "!");
    text.insert(anna, 4, "-");
    CHECK(marked_up(text) == "[bold:A ][bold link=x.org:\"f-ox\"][bold:!]\n");
}

TEST_CASE("JSON marks equal paragraphs and objects one by one, and a link as a whole") {
    auto text =
        crdt::from_json<rich_text>(R"([{"text":"\n\n","marks":{"block":"item"},"stays":["block"]},)"
                                   R"({"text":"a\n\n","marks":{"link":"x"},"stays":["link"]}])");
    text.insert(anna, 4, "-");
    text.insert(anna, 1, "+");
    CHECK(marked_up(text) == "[block=item:\n]+[block=item:\n][link=x:a\n-\n]");
}

TEST_CASE("the JSON of a plain text gives a rich text without marks") {
    CHECK(marked_up(crdt::from_json<rich_text>(R"("a fox")")) == "a fox");
}

TEST_CASE("a program's type with a member spans() is printed by its value") {
    struct bridge {
        int spans() const { return 3; }
        int value() const { return 7; }
    };
    CHECK(crdt::printed(bridge{}) == "7");
}

TEST_CASE("JSON may leave out marks, cut a span in two, and have empty spans") {
    const auto text = crdt::from_json<rich_text>(
        R"([{"text":"é"},{"text":"","marks":{"link":"x"}},)"
        R"({"marks":{"bold":""},"text":"🌍"},{"text":"c","marks":{"bold":""}},{"text":"d"}])");
    CHECK(marked_up(text) == "é[bold:🌍c]d");
}

TEST_CASE("the JSON of any rich text gives a text with the same JSON") {
    testing::rng random(1);
    for (int round = 0; round < 40; ++round) {
        const testing::random_history<rich_text> history(testing::random_step<rich_text>{}, random);
        const rich_text text = crdt::join(history.replicas[0], history.replicas[1]);
        const string json = crdt::to_json(text);
        const auto back = crdt::from_json<rich_text>(json);
        REQUIRE(marked_up(back) == marked_up(text));
        REQUIRE(crdt::to_json(back) == json);
    }
}

TEST_CASE("JSON that shows no rich text is refused") {
    for (const string json :
         {"{}", "true", "[7]", R"([["a"]])", R"([{"text":[]}])",
          R"([{"text":"a","marks":["bold"]}])", R"([{"text":"a","marks":{"bold":true}}])",
          R"([{"text":"a","marks":{"":"x"}}])", R"([{"text":"a","mark":{"bold":""}}])",
          R"([{"text":"\udc00"}])", R"([{"text":"a","marks":{"link":"x"},"stays":"link"}])",
          R"([{"text":"a","marks":{"link":"x"},"stays":["lnk"]}])"}) {
        CAPTURE(json);
        CHECK_THROWS_AS(crdt::from_json<rich_text>(json), wire::decode_error);
    }
}

} // namespace rich_json_test
