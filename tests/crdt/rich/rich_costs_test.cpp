// SPDX-License-Identifier: Apache-2.0
// An edit of a rich text takes about as long beside many marks as beside few.
#include <crdt/rich_text.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <ctime>
#include <limits>
#include <string>

namespace rich_costs_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using crdt::rich_text;

constexpr crdt::replica_id anna{1};

const char* colour(std::size_t i) { return i % 2 == 0 ? "red" : "blue"; }

/// A text of 4n letters in one colour.
rich_text coloured(std::size_t n) {
    rich_text text;
    text.insert(anna, 0, std::string(4 * n, 'a'));
    text.mark(anna, 0, 4 * n, "colour", "black");
    return text;
}

/// The least processor time of ten among the last of n calls of edit(text, i, n).
template <class Edit>
std::clock_t time_of_last(std::size_t n, Edit edit) {
    rich_text text = coloured(n);
    std::clock_t least = std::numeric_limits<std::clock_t>::max();
    for (std::size_t i = 0; i != n;) {
        const std::clock_t start = std::clock();
        for (const std::size_t end = i + 10; i != end; ++i) edit(text, i, n);
        if (n - i < 50) least = std::min(least, std::clock() - start);
    }
    CHECK(text.spans().size() >= n);
    return std::max<std::clock_t>(least, 1);
}

/// A walk over all ranges would take 25 times as long.
template <class Edit>
void check_independent(Edit edit) {
    CHECK(time_of_last(1500, edit) / time_of_last(60, edit) < 10);
}

TEST_CASE("a mark takes about as long among many marks as among few") {
    SUBCASE("side by side within one mark") {
        check_independent([](rich_text& text, std::size_t i, std::size_t) {
            text.mark(anna, 4 * i, 4, "colour", colour(i));
        });
    }
    SUBCASE("each inside the one before") {
        check_independent([](rich_text& text, std::size_t i, std::size_t n) {
            text.mark(anna, i, 4 * n - 2 * i, "colour", colour(i));
        });
    }
    SUBCASE("each over most of the one before") {
        check_independent([](rich_text& text, std::size_t i, std::size_t n) {
            text.mark(anna, i, 2 * n, "colour", colour(i));
        });
    }
    SUBCASE("each with another name") {
        check_independent([](rich_text& text, std::size_t i, std::size_t) {
            text.mark(anna, 4 * i, 3, "comment:" + std::to_string(i), "", crdt::mark_end::stays);
        });
    }
}

TEST_CASE("typing with a changing format stays as fast, for the writer and for a reader") {
    rich_text reader;
    const auto send = [&](const rich_text& delta) {
        reader.merge<crdt::utf16>(delta, [](const crdt::splice&) {}, [](const crdt::text_span&) {});
    };
    check_independent([&](rich_text& text, std::size_t i, std::size_t) {
        if (i == 0) reader = text;
        send(text.insert(anna, text.size(), "word"));
        send(text.mark(anna, text.size() - 4, 4, "bold"));
        send(text.insert(anna, text.size(), " "));
        send(text.unmark(anna, text.size() - 1, 1, "bold"));
    });
}

TEST_CASE("erasing a word near the start of such a text stays as fast, and reports little") {
    const auto time_of_erasing = [](std::size_t words) {
        rich_text text;
        for (std::size_t i = 0; i != words; ++i) {
            text.insert(anna, 2 * i, "w ");
            text.mark(anna, 2 * i, 2, "bold");
            text.unmark(anna, 2 * i + 1, 1, "bold");
        }
        rich_text reader = wire::decode<rich_text>(wire::encode(text));
        std::size_t reported = 0;
        std::clock_t least = std::numeric_limits<std::clock_t>::max();
        for (int attempt = 0; attempt != 5; ++attempt) {
            const std::clock_t start = std::clock();
            reader.merge<crdt::utf16>(
                text.erase(anna, 2, 2), [](const crdt::splice&) {},
                [&](const crdt::text_span&) { ++reported; });
            least = std::min(least, std::clock() - start);
        }
        CHECK(reported <= 10);
        CHECK((reader.spans() == text.spans()));
        return std::max<std::clock_t>(least, 1);
    };
    CHECK(time_of_erasing(600) / time_of_erasing(20) < 10);
}

} // namespace rich_costs_test
