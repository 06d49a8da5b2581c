// SPDX-License-Identifier: Apache-2.0
// An editor's buffer follows one text of a document by the splices of a watch.
// Has generated cases.
#include "../../crdt/support/seeded_cases.hpp"
#include "../support/stored_boards.hpp"
#include "../support/sync_pair.hpp"

#include <crdt/g_map.hpp>
#include <gossip/text_at.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

namespace text_watch_test {

using namespace stored_boards;
using namespace seeded_cases;

namespace {

using plain_document = gossip::document<board>;
using watch_list = gossip::detail::watch_list<board>;

struct editor {
    std::string buffer;
    std::string origins; ///< a letter for each call
    int resyncs = 0;

    void operator()(const gossip::text_change& change) {
        expect(!change.splices.empty(), "a change has no splice");
        for (const crdt::splice& s : change.splices) buffer.replace(s.offset, s.erased, s.inserted);
        origins += change.is_local ? 'l' : 'r';
    }
    gossip::watch_options options(std::size_t room = 1'000'000) {
        return {.initial = true, .max_backlog = room, .on_resync = [this] { ++resyncs; }};
    }
};

auto title_of(const char* key) {
    return gossip::text_at<crdt::bytes>(&board::cards, key, &card::title);
}
std::string title_in(const board& state, const std::string& key) {
    return state.cards.find(key).value_or(card{}).title.value();
}
edit typing(const std::string& key, std::size_t at, const std::string& letters) {
    return on_title(key, [=](crdt::text& title, auto id) { return title.insert(id, at, letters); });
}
edit erasing_card(const std::string& key) {
    return [=](changes& change) {
        change(&board::cards, [&](card_rows& all, auto id) { return all.erase(id, key); });
    };
}

/// A watch without a document, so that the test decides when it is polled.
template <class State, class Select>
gossip::watch_handle start(gossip::detail::watch_list<State>& list, const State& now,
                           const Select& select, editor& shown, std::size_t room = 1'000'000) {
    return gossip::detail::polled_watch<State, Select>::start(list, now, select, std::ref(shown),
                                                              shown.options(room));
}

board random_edit(board& state, crdt::replica_id self, rng& random) {
    static const std::vector<std::string> words{"a", "ü", "𝄞x", std::string(90, 'w')};
    const std::string key = random.chance(2, 3) ? "7" : "8";
    board delta;
    if (random.chance(1, 12)) {
        delta.cards = state.cards.erase(self, key);
        return delta;
    }
    delta.cards = state.cards.update(self, key, &card::title, [&](crdt::text& title, auto id) {
        const std::size_t at = index_below(title.size() + 1, random);
        if (at == title.size() || random.chance(2, 3))
            return title.insert(id, at, one_of(words, random));
        return title.erase(id, at, index_below(title.size() - at, random) + 1);
    });
    return delta;
}

void play(rng& random) {
    const bool reuses_dots = random.chance(1, 3), lags = random.chance(1, 3);
    std::vector<board> copies(3), deltas(8);
    watch_list watches;
    editor shown;
    gossip::watch_handle handle;
    for (int step = 0; step < 100; ++step) {
        const std::size_t who = index_below(copies.size(), random);
        board& delta = deltas[index_below(deltas.size(), random)];
        if (random.chance(1, 10)) delta = one_of(copies, random);
        if (random.chance(1, 2))
            crdt::merge(copies[who], delta);
        else
            delta = random_edit(copies[who], {1 + (reuses_dots ? who / 2 : who)}, random);
        if (who == 0) watches.begin_change().commit({delta, copies[0], {}});
        if (step == 10)
            handle = start(watches, copies[0], title_of("7"), shown, lags ? 1 : 1'000'000);
        if (step < 10 || random.chance(3, 4)) continue;
        watches.poll(copies[0]);
        expect(shown.buffer == title_in(copies[0], "7"), "the buffer differs from the text");
    }
    expect(lags || shown.resyncs == 0, "a watch with room has resynced");
}

} // namespace

TEST_CASE("a buffer follows a text through deltas in any order, erased rows and dots used twice") {
    play_seeds(300, play);
}

TEST_CASE(
    "a watch of a text tells local changes from remote ones, and is silent about other texts") {
    plain_document phone, server;
    phone.update(typing("7", 0, "Grüße"));
    editor shown;
    const auto watch = phone.watch(title_of("7"), std::ref(shown), shown.options());
    CHECK(shown.buffer == "Grüße");
    phone.update(typing("7", 5, "!"));
    phone.update(typing("8", 0, "another card"));
    phone.update(writing("note", "no text"));
    sync_pair::sync_with(phone, server);
    phone.answer(server.message(server.update(typing("7", 0, "Viele "))));
    server.update(typing("7", 11, " an alle"));
    sync_pair::sync_with(phone, server);
    CHECK(shown.buffer == "Viele Grüße an alle!");
    phone.update(erasing_card("7"));
    CHECK(shown.buffer.empty());
    CHECK(shown.origins == "rlrrl");
    CHECK(shown.resyncs == 0);
}

TEST_CASE("without `initial`, a watch of a stored document begins at the text as it is") {
    memory_place place;
    document notes(memory_backend{&place}, gossip::test_seed{1});
    notes.update(typing("7", 0, "milk"));
    editor shown{.buffer = "milk", .origins = ""};
    const auto watch = notes.watch(title_of("7"), std::ref(shown));
    notes.update(typing("7", 0, "buy "));
    CHECK(shown.origins == "l");
    place.fails = true;
    CHECK_THROWS(notes.update(typing("7", 0, "never stored ")));
    place.fails = false;
    notes.update(typing("7", 8, "."));
    CHECK(shown.buffer == "buy milk.");
    CHECK(shown.origins == "lr"); // the failed write has caused a resync
}

TEST_CASE("a callback that types or throws loses no change of a text") {
    plain_document doc;
    editor shown;
    const auto watch = doc.watch(title_of("7"), [&](const gossip::text_change& change) {
        if (shown.origins.empty()) doc.update(typing("7", 1, ")"));
        shown(change);
        if (shown.origins.size() == 1) throw std::runtime_error("from the callback");
    });
    CHECK_THROWS_AS(doc.update(typing("7", 0, "(")), std::runtime_error);
    doc.update(typing("7", 1, "x"));
    CHECK(shown.buffer == "(x)");
    CHECK(shown.origins == "lll");
}

TEST_CASE("a watch of a text that falls behind resyncs with one change") {
    board state;
    watch_list watches;
    editor shown;
    const auto handle = start(watches, state, title_of("7"), shown, 1000);
    const auto type = [&](std::size_t letters) {
        board delta;
        delta.cards = state.cards.update({1}, "7", &card::title, [&](crdt::text& title, auto id) {
            return title.insert(id, 0, std::string(letters, 'x'));
        });
        watches.begin_change().commit({delta, state, gossip::detail::change_origin::local});
    };
    type(5000); // a single change always has room
    watches.poll(state);
    for (int n = 0; n < 100; ++n) type(1);
    watches.poll(state);
    CHECK(shown.buffer == std::string(5100, 'x'));
    CHECK(shown.origins == "lr");
    CHECK(shown.resyncs == 1);
}

TEST_CASE("a watch finds a text that is the state, or lies below the keys of other maps") {
    const auto check = []<class State>(State state, const auto& select, const auto& on_text) {
        gossip::detail::watch_list<State> watches;
        editor shown;
        const auto handle = start(watches, state, select, shown);
        for (const char* word : {"b", "a"}) {
            const auto prepend = [&](crdt::text& text, crdt::replica_id id) {
                return text.insert(id, 0, word);
            };
            watches.begin_change().commit({on_text(state, prepend), state, {}});
        }
        watches.poll(state);
        CHECK(shown.buffer == "ab");
    };
    const crdt::replica_id self{1};
    const auto below_key = [&](auto& map, const auto& f) { return map.update(self, "k", f); };
    using texts = crdt::or_map<std::string, crdt::text>;
    check(crdt::text(), gossip::text_at<crdt::bytes>(),
          [&](crdt::text& text, const auto& f) { return f(text, self); });
    check(texts(), gossip::text_at<crdt::bytes>("k"), below_key);
    check(crdt::g_map<std::string, crdt::text>(), gossip::text_at<crdt::bytes>("k"), below_key);
    check(crdt::or_map<int, texts>(), gossip::text_at<crdt::bytes>(3, "k"),
          [&](auto& map, const auto& f) {
              return map.update(self, 3, [&](texts& inner, auto) { return below_key(inner, f); });
          });
}

TEST_CASE("a watch resyncs if the type around a text replaces it as a whole") {
    crdt::text state;
    gossip::detail::watch_list<crdt::text> watches;
    editor shown;
    const auto handle = start(watches, state, gossip::text_at<crdt::bytes>(), shown);
    crdt::replica_id writer;
    for (const char* word : {"one", "two", "three"}) {
        state = {};
        state.insert({++writer.value}, 0, word);
        watches.begin_change().commit({state, state, gossip::detail::change_origin::local});
    }
    watches.poll(state);
    CHECK(shown.buffer == "three");
    CHECK(shown.origins == "lr");
    CHECK(shown.resyncs == 1);
}

} // namespace text_watch_test
