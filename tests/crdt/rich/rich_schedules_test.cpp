// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Random histories of a rich text, against a plain editor and the log of Peritext.
#include <cstddef>
#include <map>
#include <vector>

#include <doctest/doctest.h>

#include "one_writer.hpp"
#include "three_writers.hpp"

namespace rich_schedules_test {

using namespace three_writers;
using stored_ranges::peaks;

namespace {

/// One history in four is played in a row, and one in four has only ASCII.
template <class F>
peaks with_any_state(habits style, rng& random, F play) {
    style.is_ascii = random.chance(1, 4);
    return random.chance(1, 4) ? play(cards{}, style) : play(rich_text{}, style);
}

peaks play_alone(const habits& style, int steps, bool undoes, rng& random) {
    return with_any_state(style, random, [&]<class State>(const State&, const habits& chosen) {
        one_writer::history<State> history(chosen, undoes, random);
        history.play(steps);
        return history.peaks();
    });
}

peaks play_together(plan how, verdicts& counted, rng& random) {
    return with_any_state(how.style, random, [&]<class State>(const State&, const habits& chosen) {
        how.style = chosen;
        three_writers::history<State> history(how, random);
        history.play(counted);
        return history.peaks();
    });
}
peaks play_together(const plan& how, rng& random) {
    verdicts ignored;
    return play_together(how, ignored, random);
}

void check_against_peritext(bool sends_deltas) {
    verdicts counted;
    play_seeds(1000, [&](rng& random) {
        play_together({.sends_deltas = sends_deltas, .undoes = false}, counted, random);
    });
    INFO(counted[verdict::known_limit], " known limits in ", counted[verdict::allowed], " marks");
    if (plays_all_seeds()) CHECK(counted[verdict::known_limit] * 10 < counted[verdict::allowed]);
}

/// Whatever a reader has missed, the latest mark shows on all its letters that the reader has.
void play_with_lagging_reader(rng& random) {
    rich_text writer, reader;
    page shown;
    typist hands({.letters = 8, .name_count = 3});
    for (int step = 0; step < 100; ++step) {
        const edit change = hands.next(shown.size(), random);
        const replica_id self{1 + random.below(3)};
        const rich_text delta = update_of<rich_text>(change, shown, random)(writer, self);
        change.apply_to(shown);
        if (shown.empty()) reader.merge(through_bytes(writer)); // turns begin anew
        if (change.kind != action::insert && random.chance(1, 2)) continue;

        reader.merge(through_bytes(delta));
        if (change.kind != action::mark) continue;
        const page read = page_of(reader.content());
        for (std::size_t i = change.at; i < change.at + change.n; ++i)
            expect(read.at(reader.offset(writer.anchor(i))).marks[change.name] == change.value,
                   "a stale range beats a later mark");
    }
}

/// Edits, and sometimes erases what is left of an earlier insertion.
void play_with_taking_back(rng& random) {
    rich_text text;
    page shown;
    typist hands({.longest_insertion = 8, .name_count = 3});
    std::vector<rich_text> insertions;
    std::map<crdt::anchor, std::size_t> typed_by; // the number of each letter's insertion
    for (int step = 0; step < 100; ++step) {
        const edit change = hands.next(shown.size(), random);
        const rich_text delta = update_of<rich_text>(change, shown, random)(text, {1});
        shown = page_of(text.content());
        if (change.kind == action::insert) {
            for (std::size_t i = change.at; i < change.at + change.n; ++i)
                typed_by[text.anchor(i)] = insertions.size();
            insertions.push_back(delta);
        }
        if (shown.empty() || !random.chance(1, 10)) continue;

        const std::size_t chosen = typed_by.at(text.anchor(index_below(shown.size(), random)));
        for (std::size_t i = shown.size(); i-- > 0;)
            if (typed_by.at(text.anchor(i)) == chosen) replace(shown, i, 1, {});
        text.erase({1}, insertions[chosen]);
        expect(page_of(text.content()) == shown, "taking back differs from erasing each letter");
        check_no_history(snapshot(text.content()), shown);
    }
}

} // namespace

TEST_CASE("rich_text: three writers who undo and redo converge, and their editors follow") {
    play_seeds(10'000, [](rng& random) { play_together({}, random); });
}

TEST_CASE("rich_text: writers who take turns see a plain editor, and store only what shows") {
    play_seeds(500, [](rng& random) { play_alone({}, 150, false, random); });
}

TEST_CASE("rich_text: one writer's undo and redo are exact, and store only what shows") {
    play_seeds(500, [](rng& random) { play_alone({}, 150, true, random); });
}

TEST_CASE("rich_text: taking an insertion back erases its letters, and the marks of only those") {
    play_seeds(1000, play_with_taking_back);
}

TEST_CASE("rich_text: taking back an insertion in two parts removes the range around both") {
    rich_text text;
    const rich_text inserted = text.insert({1}, 0, "abcd");
    text.insert({1}, 2, "X");
    text.mark({1}, 0, 5, "bold");
    text.unmark({1}, 2, 1, "bold");
    text.erase({1}, inserted);
    CHECK(text.value() == "X");
    CHECK_NOTHROW(check_no_history(snapshot(text.content()), page_of(text.content())));
}

TEST_CASE("rich_text: a later mark beats the ranges whose removal a reader has missed") {
    play_seeds(500, play_with_lagging_reader);
}

TEST_CASE("rich_text: three writers who exchange states get what Peritext allows") {
    check_against_peritext(false);
}

TEST_CASE("rich_text: three writers whose deltas are lost and split get what Peritext allows") {
    check_against_peritext(true);
}

TEST_CASE("rich_text: the marks of one name may both grow and stay") {
    play_seeds(500, [](rng& random) {
        play_alone(mixing, 100, random.chance(1, 2), random);
        play_together({.style = mixing, .steps = 100}, random);
    });
}

TEST_CASE("rich_text: the rules hold for hundreds of letters and ranges") {
    const int steps = joinery_test::divisor() > 100 ? 150 : 700; // one seed is long for a sample
    peaks reached;
    play_seeds(20, [&](rng& random) {
        reached.note(play_alone(long_text, steps, random.chance(1, 4), random));
        const plan how{.style = long_text, .steps = steps, .undoes = random.chance(1, 2)};
        reached.note(play_together(how, random));
    });
    if (plays_all_seeds()) CHECK(reached.letters > 300);
    if (plays_all_seeds()) CHECK(reached.brackets > 300);
}

TEST_CASE("rich_text: the rules hold for dozens of brackets in one gap") {
    peaks reached;
    play_seeds(50, [&](rng& random) {
        reached.note(play_alone(toggling, 300, random.chance(1, 4), random));
        const plan how{.style = toggling, .steps = 400, .undoes = random.chance(1, 2)};
        reached.note(play_together(how, random));
    });
    if (plays_all_seeds()) CHECK(reached.brackets_in_a_gap > 32);
}

} // namespace rich_schedules_test
