// SPDX-License-Identifier: Apache-2.0
// Each allocation of each change of a rich text fails in turn. A mutator is all or nothing, and
// after any failure the text shows what its bytes show.
#include "../support/rich_buffer.hpp"
#include "../support/rich_text_steps.hpp"
#include "../support/scarce_memory.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <functional>
#include <new>
#include <string>

namespace rich_memory_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
namespace wire = joinery::wire;
using crdt::mark_end;
using crdt::rich_text;
using testing::marked_up;
using testing::runs_out;

constexpr crdt::replica_id anna{1}, bert{2}, cleo{3};
const std::string address = "https://example.org/a/path/that/does/not/fit/into/a/string";

enum class promise { all_or_nothing, sound };

/// Three ways in which a state can stand in memory.
enum class shape { shared, decoded, indexed };

rich_text in_shape(const rich_text& text, shape wanted) {
    if (wanted == shape::shared) return text;
    auto decoded = wire::decode<rich_text>(wire::encode(text));
    if (wanted == shape::indexed) decoded.spans();
    return decoded;
}

void check_change(const std::string& what, const rich_text& before, promise kept,
                  const std::function<void(rich_text&)>& change) {
    rich_text after = before;
    change(after);
    for (const shape each : {shape::shared, shape::decoded, shape::indexed})
        for (std::size_t allowed = 0;; ++allowed) {
            INFO(what, ", shape ", static_cast<int>(each), ", ", allowed, " allocations");
            rich_text text = in_shape(before, each);
            const bool has_failed = runs_out(text, allowed, change);
            if (has_failed) {
                const rich_text decoded = in_shape(text, shape::decoded);
                REQUIRE((decoded == text));
                REQUIRE(marked_up(text) == marked_up(decoded));
                REQUIRE((kept == promise::sound || text == before));
                change(text);
            }
            REQUIRE((text == after));
            REQUIRE(marked_up(text) == marked_up(after));
            if (!has_failed) break;
        }
}

/// Checks the mutator, and the merge of its delta. Returns that delta.
rich_text check_edit(const std::string& what, const rich_text& before,
                     const std::function<rich_text(rich_text&)>& edit) {
    check_change(what, before, promise::all_or_nothing, edit);
    rich_text writer = before;
    const rich_text delta = edit(writer);
    REQUIRE((writer != before));
    check_change("the delta of " + what, before, promise::all_or_nothing,
                 [&](rich_text& text) { text.merge(delta); });
    return delta;
}

rich_text sample() {
    rich_text text;
    text.insert(anna, 0, "The quick fox jumped över the dog.");
    text.mark(anna, 0, 9, "bold");
    text.mark(bert, 10, 3, "link", address, mark_end::stays);
    text.mark(anna, 14, 11, "color", "red");
    text.mark(bert, 17, 6, "color", "blue");
    return text;
}

TEST_CASE("without memory, an insertion into a rich text is all or nothing") {
    const auto insert = [](std::size_t at, const std::string& letters) {
        return [=](rich_text& text) { return text.insert(cleo, at, letters); };
    };
    check_edit("the first letters", {}, insert(0, "aéb"));
    check_edit("a keystroke", sample(), insert(9, "x"));
    check_edit("a keystroke behind a link", sample(), insert(13, "x"));
    check_edit("a paste", sample(), insert(11, std::string(2000, 'y')));
    const rich_text corrected = check_edit("a correction", sample(), insert(0, "x"));
    CHECK(marked_up(corrected) != "x");
}

TEST_CASE("without memory, a mark or an unmark is all or nothing") {
    const auto mark = [](std::size_t at, std::size_t n, const char* name) {
        return [=](rich_text& text) { return text.mark(cleo, at, n, name, address); };
    };
    const auto unmark = [](std::size_t at, std::size_t n, const char* name) {
        return [=](rich_text& text) { return text.unmark(cleo, at, n, name); };
    };
    check_edit("the first mark", rich_text().insert(anna, 0, "a fox"), mark(2, 3, "link"));
    check_edit("a new name", sample(), mark(5, 20, "comment"));
    check_edit("a mark that removes two ranges", sample(), mark(12, 15, "color"));
    check_edit("an unmark within a range", sample(), unmark(3, 2, "bold"));
    check_edit("an unmark that leaves a clock", sample(), unmark(0, 30, "color"));
}

TEST_CASE("without memory, an erasure from a rich text is all or nothing") {
    const auto erase = [](std::size_t at, std::size_t n) {
        return [=](rich_text& text) { return text.erase(cleo, at, n); };
    };
    check_edit("a backspace", sample(), erase(8, 1));
    check_edit("an erasure that removes ranges", sample(), erase(5, 22));
    check_edit("an erasure of all letters", sample(), erase(0, sample().size()));
    check_edit("clear", sample(), [](rich_text& text) { return text.clear(cleo); });

    rich_text marked = sample();
    const rich_text inserted = marked.insert(bert, 26, "a word ");
    marked.mark(bert, 27, 4, "link", address, mark_end::stays);
    check_edit("an erasure of an insertion", marked,
               [&](rich_text& text) { return text.erase(cleo, inserted); });
}

TEST_CASE("without memory, a merge of two rich texts leaves one that can be read and joined") {
    rich_text mine = sample(), theirs = sample();
    testing::rng random(3);
    for (int step = 0; step < 12; ++step) {
        testing::random_step<rich_text>{}(mine, anna, random);
        testing::random_step<rich_text>{}(theirs, bert, random);
    }
    for (const rich_text& before : {rich_text(), mine})
        check_change("a merge", before, promise::sound,
                     [&](rich_text& text) { text.merge(theirs); });
}

TEST_CASE("without memory, a merge reports all of its changes or none") {
    rich_text other = sample();
    other.insert(cleo, 0, "x");
    other.unmark(cleo, 0, 30, "color");
    check_change("a reporting merge", sample(), promise::sound, [&](rich_text& text) {
        bool has_reported = false;
        const auto note = [&](const auto&) { has_reported = true; };
        try {
            text.merge<crdt::utf16>(other, note, note);
        } catch (const std::bad_alloc&) {
            if (!has_reported) throw;
            testing::allocations_left = testing::unlimited;
            FAIL("it has failed between two reports");
        }
    });
}

TEST_CASE("a read of a rich text that runs out of memory can be repeated") {
    rich_text text = in_shape(sample(), shape::decoded);
    CHECK(runs_out(text, 0, [](const rich_text& read) { read.spans(); }));
    check_change("a read", sample(), promise::all_or_nothing,
                 [](const rich_text& read) { read.spans(); });
}

TEST_CASE("without memory, a mark in a map leaves a map that can be read and joined") {
    using testing::rich_texts;
    const auto mark = [](rich_texts& all) {
        all.update(cleo, "key", [](rich_text& text, crdt::replica_id id) {
            return text.mark(id, 12, 15, "color", address);
        });
    };
    const rich_texts before = rich_texts::lift("key", sample());
    rich_texts after = before, all = before;
    mark(after);
    for (std::size_t allowed = 0; runs_out(all, allowed, mark); ++allowed, all = before) {
        CAPTURE(allowed);
        const auto decoded = wire::decode<rich_texts>(wire::encode(all));
        REQUIRE((decoded == all));
        REQUIRE(marked_up(*all.find("key")) == marked_up(*decoded.find("key")));
        REQUIRE((crdt::join(all, after) == after));
    }
    CHECK((all == after));
}

} // namespace rich_memory_test
