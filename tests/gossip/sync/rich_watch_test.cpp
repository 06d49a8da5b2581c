// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Watches of rich texts: alone, in a map and in a row.
#include "../support/rich_boards.hpp"
#include "../support/seeds.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace rich_watch_test {

using namespace rich_boards;

constexpr replica_id anna{1}, bert{2};

/// A document with the card 7, and an editor that follows its description.
struct open_card {
    document doc;
    editor shown;

    open_card() {
        doc.update(anna, on_card("7", typing(0, "Grüße an alle")));
        doc.update(anna, on_card("7", marking(0, 5, "bold")));
        shown.follow(doc, card_at("7"));
    }
    /// What the editor shows, which must be the description.
    std::string on_screen() const {
        const rich_text description = description_in(doc.state(), "7");
        CHECK(shown.buffer.shows(description));
        return marked_up(description);
    }
};

TEST_CASE_FIXTURE(open_card, "a watch of a rich text reports letters, and marks without letters") {
    CHECK(on_screen() == "[bold:Grüße] an alle");
    document other(doc.state());
    doc.merge(other.update(bert, on_card("7", marking(3, 5, "link"))));
    CHECK(on_screen() == "[bold:Grü][bold link:ße][link: an] alle");
    doc.update(anna, on_card("7", unmarking(0, 5, "bold")));
    CHECK(on_screen() == "Grü[link:ße an] alle");
    doc.merge(other.update(bert, on_card("7", typing(8, " euch"))));
    CHECK(on_screen() == "Grü[link:ße an euch] alle");
    CHECK(shown.origins == "rrlr");
    CHECK(shown.resyncs == 0);
}

TEST_CASE_FIXTURE(open_card, "a watch of a rich text is silent about the marks of other texts") {
    for (const text_edit& f : {typing(0, "other"), marking(0, 3, "bold"), unmarking(0, 3, "bold")})
        for (const edit& each : {on_title(f), on_note("7", f), on_card("8", f)})
            doc.update(anna, each);
    CHECK(shown.origins == "r");
}

TEST_CASE_FIXTURE(open_card, "a watch reports a mark that has come before its letters with them") {
    document other(doc.state());
    const board letters = other.update(bert, on_card("7", typing(13, " hier")));
    doc.merge(other.update(bert, on_card("7", marking(14, 2, "link"))));
    CHECK(on_screen() == "[bold:Grüße] an alle");
    CHECK(shown.origins == "r");
    doc.merge(letters);
    CHECK(on_screen() == "[bold:Grüße] an alle [link:hi]er");
}

TEST_CASE_FIXTURE(open_card, "a watch of a rich text follows an erased row, an undo and a redo") {
    history steps;
    doc.update(anna, steps.record(on_card("7", unmarking(0, 5, "bold"))));
    doc.update(anna, steps.undo());
    CHECK(on_screen() == "[bold:Grüße] an alle");
    doc.update(anna, steps.record(erasing_card("7")));
    CHECK(on_screen().empty());
    doc.update(anna, steps.undo());
    CHECK(on_screen() == "[bold:Grüße] an alle");
    doc.update(anna, steps.redo());
    CHECK(on_screen().empty());
    CHECK(shown.origins == "rlllll");
}

TEST_CASE_FIXTURE(open_card, "a watch of a rich text counts its spans in the unit of its splices") {
    doc.update(anna, on_title(typing(0, "🌍é🌍")));
    std::string log;
    const auto handle = doc.watch(
        gossip::text_at<crdt::utf16>(&board::title), [&](const gossip::text_change& change) {
            CHECK(change.splices.empty());
            for (const crdt::text_span& span : change.spans)
                if (span.marks.contains("bold"))
                    log += std::to_string(span.offset) + "+" + std::to_string(span.size);
        });
    doc.update(anna, on_title(marking(1, 2, "bold")));
    CHECK(log == "2+3");
}

TEST_CASE("a watch of a map or of rows gives the rich text before and after a mark") {
    document doc;
    for (const auto on : {on_note, on_card}) doc.update(anna, on("7", typing(0, "a fox")));
    std::string log;
    const auto notes = doc.watch(&board::notes, [&](const auto& change) {
        log += marked_up(change.before.value()) + " > " + marked_up(change.after.value()) + ";";
    });
    const auto cards = doc.watch(&board::cards, [&](const auto& change) {
        log += marked_up(change.before.value().description) + " > " +
               marked_up(change.after.value().description) + ";";
    });
    for (const auto on : {on_note, on_card}) {
        log.clear();
        doc.update(anna, on("7", marking(2, 3, "bold")));
        doc.update(anna, on("7", unmarking(2, 3, "bold")));
        CHECK(log == "a fox > a [bold:fox];a [bold:fox] > a fox;");
    }
}

TEST_CASE("a watch finds a rich text that is the state, and resyncs if it falls behind") {
    using select = decltype(gossip::text_at<crdt::bytes>());
    rich_text text;
    gossip::detail::watch_list<rich_text> watches;
    editor shown;
    const auto handle = gossip::detail::polled_watch<rich_text, select>::start(
        watches, text, {}, [&](const gossip::text_change& change) { shown.apply(change); },
        {.max_backlog = 1000, .on_resync = [&] { ++shown.resyncs; }});
    const auto update = [&](const text_edit& f) {
        watches.begin_change().commit({f(text, anna), text, gossip::detail::change_origin::local});
    };
    update(typing(0, std::string(100, 'x')));
    update(marking(90, 10, "link"));
    watches.poll(text);
    CHECK(shown.buffer.shows(text));

    update(unmarking(90, 10, "link"));
    for (std::size_t at = 0; at < 80; at += 2) update(marking(at, 1, "bold"));
    watches.poll(text);
    CHECK(shown.buffer.shows(text));
    CHECK(shown.origins == "llr");
    CHECK(shown.resyncs == 1);
}

TEST_CASE("editors follow rich texts through undo, and deltas that are lost, repeated or late") {
    for (const std::uint64_t seed : gossip_test::seeds(12)) {
        INFO("JOINERY_SEED=", seed);
        testing::rng random(seed);
        std::array<document, 3> copies;
        std::array<history, 3> histories;
        std::array<board, 8> deltas;
        editors shown;
        for (int step = 0; step < 250; ++step) {
            if (step == 30) shown.follow(copies[0]);
            const auto who = wire::as_size(random.below(copies.size()));
            const replica_id self{who + 1};
            board& delta = deltas[wire::as_size(random.below(deltas.size()))];
            if (random.chance(1, 2))
                copies[who].merge(random.chance(1, 5) ? copies[(who + 1) % 3].state() : delta);
            else if (random.chance(3, 4))
                delta = copies[who].update(self, histories[who].record(random_edit(random)));
            else if (random.chance(2, 3))
                delta = copies[who].update(self, histories[who].undo());
            else
                delta = copies[who].update(self, histories[who].redo());
            if (step >= 30 && who == 0) REQUIRE(shown.show(copies[0].state()));
        }
        CHECK(shown.resyncs() == 0);
    }
}

} // namespace rich_watch_test
