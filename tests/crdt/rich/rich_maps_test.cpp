// SPDX-License-Identifier: Apache-2.0
// A rich text as the value of a map, and as a field of a row.
#include "../support/rich_buffer.hpp"
#include "../support/rich_text_steps.hpp"

#include <crdt/affected_keys.hpp>
#include <crdt/merge_reporting.hpp>

#include <doctest/doctest.h>

#include <concepts>
#include <cstdint>
#include <functional>
#include <set>
#include <string>

namespace rich_maps_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
using crdt::replica_id;
using crdt::rich_text;
using testing::marked_up;
using testing::rich_card;
using testing::rich_cards;
using testing::rich_texts;
using edit = std::function<rich_text(rich_text&, replica_id)>;

static_assert(
    std::convertible_to<decltype(rich_texts().find("key")), const crdt::rich_text_content*>);

constexpr replica_id anna{1}, bert{2};

rich_texts update(rich_texts& all, replica_id self, const std::string& key, const edit& f) {
    return all.update(self, key, f);
}
rich_cards update(rich_cards& all, replica_id self, const std::string& key, const edit& f) {
    return all.update(self, key, &rich_card::description, f);
}

rich_text write_fox(rich_text& text, replica_id self) { return text.insert(self, 0, "a fox"); }
rich_text embolden(rich_text& text, replica_id self) { return text.mark(self, 2, 3, "bold"); }
rich_text unbold(rich_text& text, replica_id self) { return text.unmark(self, 2, 3, "bold"); }

// In a map, a mutator sees all live dots of its value, but hardly any of the context.
TEST_CASE("a rich text is edited in a map as it is alone, also by a new writer") {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        rich_text alone;
        rich_texts all;
        for (std::uint64_t step = 0; step < 40; ++step) {
            const replica_id self{random.chance(1, 2) ? 1 : 2 + step};
            testing::rng same_numbers = random;
            const rich_text delta = testing::random_step<rich_text>{}(alone, self, random);
            const rich_texts outer = update(all, self, "key", [&](rich_text& text, replica_id id) {
                return testing::random_step<rich_text>{}(text, id, same_numbers);
            });
            REQUIRE((outer == rich_texts::lift("key", delta)));
            REQUIRE((all == rich_texts::lift("key", alone)));
            if (!alone.empty()) REQUIRE(marked_up(*all.find("key")) == marked_up(alone));
        }
    }
}

TEST_CASE("in a map, erasing an insertion takes its marks along, and leaves the other letters") {
    rich_text alone;
    write_fox(alone, anna);
    const rich_text inserted = alone.insert(anna, 2, "red ");
    alone.mark(anna, 2, 3, "color", "red", crdt::mark_end::stays);
    alone.mark(anna, 6, 3, "bold");
    rich_texts all = rich_texts::lift("key", alone);
    const edit take_back = [&](rich_text& text, replica_id id) { return text.erase(id, inserted); };
    CHECK((update(all, bert, "key", take_back) == rich_texts::lift("key", take_back(alone, bert))));
    CHECK(marked_up(*all.find("key")) == "a [bold:fox]");
}

TEST_CASE("a key leaves its map with the last letter of its rich text") {
    rich_texts all;
    for (const edit f : {write_fox, embolden, unbold}) update(all, anna, "key", f);
    update(all, anna, "key", [](rich_text& text, replica_id id) { return text.erase(id, 0, 5); });
    CHECK(all.empty());
}

TEST_CASE("a key leaves its map when the insertion of its marked letters is erased") {
    rich_text text;
    const rich_text inserted = write_fox(text, anna);
    embolden(text, anna);
    rich_texts all = rich_texts::lift("key", text);
    update(all, anna, "key", [&](rich_text& t, replica_id id) { return t.erase(id, inserted); });
    CHECK(all.empty());
}

TEST_CASE("the empty range of a race at an end of a text leaves with all the letters") {
    constexpr crdt::replica_id one{1}, other{2};
    crdt::rich_text text;
    text.insert(one, 0, "ab");
    const crdt::rich_text marked = crdt::rich_text(text).mark(other, 1, 1, "bold");
    text.erase(one, 1, 1);
    text.merge(marked);
    REQUIRE(text.content().dot_count() == 3);
    text.erase(one, 0, 1);
    CHECK(text.content().dot_count() == 0);
}

TEST_CASE("a row gives its rich text with its marks") {
    rich_cards all;
    for (const edit f : {write_fox, embolden}) update(all, anna, "key", f);
    CHECK(marked_up(all.find("key")->description) == "a [bold:fox]");
}

TEST_CASE_TEMPLATE("a merge reports a key whose marks alone have changed", Map, rich_texts,
                   rich_cards) {
    Map writer, reader;
    const auto reported = [&](const Map& delta) {
        std::set<std::string> affected = crdt::affected_keys(reader, delta);
        std::string log;
        crdt::merge_reporting(reader, delta, [&](crdt::change_kind kind, const std::string& key) {
            CHECK(affected.erase(key) == 1);
            log += kind == crdt::change_kind::updated ? "~"
                   : kind == crdt::change_kind::added ? "+"
                                                      : "-";
            log += key;
        });
        CHECK(affected.empty());
        return log;
    };
    CHECK(reported(update(writer, anna, "7", write_fox)) == "+7");
    CHECK(reported(update(writer, anna, "8", write_fox)) == "+8");
    CHECK(reported(update(writer, bert, "7", embolden)) == "~7");
    CHECK(reported(update(writer, anna, "7", unbold)) == "~7");
    CHECK(reported(writer).empty());
    CHECK(reported(writer.erase(anna, "7")) == "-7");
}

} // namespace rich_maps_test
