// SPDX-License-Identifier: Apache-2.0
// What an undo_history does with each kind of update function and of owner, and when those fail.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <functional>
#include <limits>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/causal_counter.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/text.hpp>
#include <crdt/undo_history.hpp>
#include <gossip/document.hpp>
#include <gossip/engine.hpp>
#include <gossip/replica.hpp>
#include <gossip/stored_document.hpp>
#include <wire.hpp>

#include "../../gossip/support/memory_backend.hpp"
#include "../support/scarce_memory.hpp"

namespace undo_history_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace testing = joinery::testing;
namespace wire = joinery::wire;
using crdt::replica_id;

using outline = crdt::ordered_tree<int>;
using registers = crdt::or_map<int, crdt::mv_register<int>>;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (crdt::text, note), (outline, tree), (registers, keys),
                             (crdt::g_counter, visits));
    bool operator==(const page&) const = default;
};
using history = crdt::undo_history<page>;
/// One type for most updates, so that each owner is instantiated once.
using update = std::function<page(page&, replica_id)>;

constexpr replica_id anna{1};
constexpr replica_id bert{2};

namespace {

struct planned_failure {};

/// Such as "abc 1 2<1 7=70": the note, the nodes with their parents, and the keys.
std::string drawn(const page& state) {
    std::string all = state.note.value();
    for (const auto& [node, parent] : state.tree.value())
        all += " " + std::to_string(node) + (parent ? "<" + std::to_string(*parent) : "");
    for (const auto& [key, values] : state.keys)
        for (const int value : values.value())
            all += " " + std::to_string(key) + "=" + std::to_string(value);
    return all;
}

auto appending(const std::string& word) {
    return
        [word](crdt::text& note, replica_id self) { return note.insert(self, note.size(), word); };
}
auto erasing(std::size_t at, std::size_t count) {
    return [=](crdt::text& note, replica_id self) { return note.erase(self, at, count); };
}
auto placing(int node, outline::parent_type parent = {}) {
    return
        [=](outline& tree, replica_id self) { return tree.insert(self, node, tree.gap(parent)); };
}
auto assigning(int key, int value) {
    return [=](registers& keys, replica_id self) {
        return keys.update(self, key,
                           [&](auto& entry, auto id) { return entry.assign(id, value); });
    };
}

/// A plain value with its history.
struct editor {
    page state;
    history steps;
    replica_id self = anna;

    page run(const update& f) { return f(state, self); }
    void type(const std::string& word) { run(steps.record(&page::note, appending(word))); }
    /// Each returns what is shown afterwards.
    std::string undo() {
        run(steps.undo());
        return drawn(state);
    }
    std::string redo() {
        run(steps.redo());
        return drawn(state);
    }
    void pull(const editor& from) { crdt::merge(state, from.state); }
};

} // namespace

// Steps.

TEST_CASE("a history serves a causal type that is no struct (rule U2)") {
    crdt::text note, reader;
    crdt::undo_history<crdt::text> steps;
    reader.merge(steps.record(appending("cat"))(note, anna));
    reader.merge(steps.record(erasing(1, 1))(note, anna));
    reader.merge(steps.undo()(note, anna));
    CHECK(note.value() == "cat");
    CHECK(reader == note);
    reader.merge(steps.redo()(note, anna));
    CHECK(note.value() == "ct");
    CHECK(reader == note);
}

TEST_CASE_FIXTURE(editor, "undo skips a step whose node holds another user's node (rule U6)") {
    editor other{.state = {}, .steps = {}, .self = bert};
    other.run(other.steps.record(&page::tree, placing(9)));
    type("a");
    run(steps.record(&page::tree, placing(1)));
    run(steps.record(&page::tree, placing(2, 1)));
    run(steps.extend(&page::keys, assigning(2, 20)));
    other.pull(*this);
    other.run(other.steps.record(&page::tree, placing(9, 2)));
    pull(other);

    CHECK(undo() == " 1 2<1 9<2 2=20");
    CHECK_FALSE(steps.can_undo());
    CHECK(redo() == "a 1 2<1 9<2 2=20");
    CHECK_FALSE(steps.can_redo());
}

TEST_CASE_FIXTURE(editor, "the delta of an undo has nothing of a step that it skips (rule U6)") {
    run(steps.record(&page::tree, placing(1)));
    state.tree.insert(bert, 9, state.tree.gap(1));
    CHECK((run(steps.undo()) == page{}));
}

TEST_CASE_FIXTURE(editor, "an empty history returns bottom") {
    CHECK_FALSE(steps.can_undo());
    CHECK_FALSE(steps.can_redo());
    CHECK((run(steps.undo()) == page{}));
    CHECK((run(steps.redo()) == page{}));
}

TEST_CASE_FIXTURE(editor,
                  "a new step empties the redo stack, but an update without effect does not") {
    type("a");
    type("b");
    CHECK(undo() == "a");
    run(steps.record(&page::note, erasing(0, 0)));
    CHECK(steps.can_redo());
    type("c");
    CHECK_FALSE(steps.can_redo());
    CHECK(undo() == "a");
    CHECK(undo().empty());
}

TEST_CASE_FIXTURE(editor, "extend joins the last step, but not across an undo") {
    type("a");
    type("b");
    run(steps.extend(&page::note, appending("c")));
    run(steps.extend(&page::tree, placing(1)));
    CHECK(undo() == "a");
    CHECK(redo() == "abc 1");
    run(steps.extend(&page::note, appending("d")));
    CHECK(undo() == "abc 1");
}

TEST_CASE_FIXTURE(editor, "a history keeps as many steps as it is told") {
    steps = history(2);
    for (const char* word : {"a", "b", "c"}) type(word);
    undo();
    CHECK(undo() == "a");
    CHECK_FALSE(steps.can_undo());

    steps = history(0);
    type("d");
    CHECK(undo() == "ad");
}

TEST_CASE_FIXTURE(editor,
                  "an undo leaves unrecorded updates and fields that are not causal alone") {
    run(steps.record([](page& edited, replica_id id) {
        return page{appending("a")(edited.note, id), {}, {}, edited.visits.increment(id)};
    }));
    appending("b")(state.note, self);
    CHECK(undo() == "b");
    CHECK(state.visits.value() == 1);
}

TEST_CASE_FIXTURE(editor, "a function that takes its state by value is recorded too (rule U1)") {
    type("abc");
    // NOLINTBEGIN(performance-unnecessary-value-param)
    run(steps.record(&page::note,
                     [](crdt::text copy, replica_id id) { return copy.erase(id, 0, 1); }));
    run(steps.record([](page copy, replica_id id) {
        return page{copy.note.erase(id, 0, 1), placing(1)(copy.tree, id), {}, {}};
    }));
    // NOLINTEND(performance-unnecessary-value-param)
    CHECK(drawn(state) == "c 1");
    CHECK(undo() == "bc");
    CHECK(undo() == "abc");
}

TEST_CASE_FIXTURE(editor,
                  "text returns before what another user has restored at its place (rule U4)") {
    editor other{{}, {}, bert};
    type("ac");
    other.pull(*this);
    other.run(other.steps.record(&page::note, erasing(0, 1)));
    other.undo();
    other.state.note.insert(bert, 1, "b");
    run(steps.record(&page::note, erasing(0, 1)));
    pull(other);
    CHECK(drawn(state) == "abc");
    CHECK(undo() == "aabc");
    CHECK(redo() == "abc");
}

TEST_CASE_FIXTURE(editor, "so does a letter, if an earlier step has erased that text (rule U4)") {
    editor other{{}, {}, bert};
    type("ac");
    other.pull(*this);
    other.run(other.steps.record(&page::note, erasing(0, 1)));
    const crdt::causal_context erased = other.state.note.context();
    const crdt::text undone = other.run(other.steps.undo()).note;
    // Repair may bring the new letter ahead of the erasure.
    state.note.merge(crdt::detail::causal_access::make<crdt::text>(
        undone.content(), undone.context().difference(erased)));
    state.note.merge(other.state.note.insert(bert, 1, "b"));
    run(steps.record(&page::note, erasing(1, 2)));
    run(steps.record(&page::note, erasing(0, 1)));
    CHECK(undo() == "ac");
    CHECK(undo() == "aabc");
}

TEST_CASE_FIXTURE(editor, "a long text returns between two letters that went after it (rule U4)") {
    const std::string middle(100, 'b');
    type("ac");
    state.note.insert(bert, 1, middle);
    run(steps.record(&page::note, erasing(1, middle.size())));
    run(steps.record(&page::note, erasing(0, 2)));
    CHECK(undo() == "ac");
    CHECK(undo() == "a" + middle + "c");
}

TEST_CASE_FIXTURE(editor, "an undo returns to what another user wrote amid the step (rule U3)") {
    editor other{{}, {}, bert};
    assigning(7, 1)(state.keys, self);
    run(steps.record(&page::keys, assigning(7, 2)));
    other.pull(*this);
    assigning(7, 3)(other.state.keys, bert);
    pull(other);
    run(steps.extend(&page::keys, assigning(7, 4)));
    CHECK(undo() == " 7=3");
}

TEST_CASE_FIXTURE(editor,
                  "a redo does not hide a node that its undo has brought into view (rule U6)") {
    editor other{{}, {}, bert};
    run(steps.record(&page::tree, placing(1)));
    run(steps.record(&page::tree, placing(2)));
    other.pull(*this);
    run(steps.record(&page::tree, placing(2, 1)));
    other.state.tree.erase(bert, 1);
    pull(other);
    CHECK(drawn(state).empty());
    CHECK(undo() == " 2");
    CHECK(redo() == " 2");
}

TEST_CASE_FIXTURE(editor, "an undo revives a ring with the same node at the top (rule U5)") {
    editor other{{}, {}, bert};
    placing(1)(state.tree, self);
    placing(2)(state.tree, self);
    other.pull(*this);
    placing(2, 1)(state.tree, self);
    run(steps.record(&page::tree, [](outline& tree, replica_id id) { return tree.erase(id, 1); }));
    for (int turn = 0; turn < 3; ++turn) placing(1, 2)(other.state.tree, bert);
    pull(other);
    for (int round = 0; round < 4; ++round) {
        CHECK(undo() == " 1 2<1");
        CHECK(redo().empty());
    }
}

// Owners of a state.

namespace {

/// apply(f) passes the function of an update to the owner of `state`, which is empty at first.
template <class Apply>
void check_owner(const page& state, Apply apply) {
    history steps;
    apply(update(steps.record(&page::note, appending("abc"))));
    apply(steps.record([](gossip::changes<page>& change) {
        change(&page::note, erasing(0, 1));
        change(&page::tree, placing(1));
        change(&page::keys, assigning(7, 70));
    }));
    CHECK(drawn(state) == "bc 1 7=70");
    apply(update(steps.undo()));
    CHECK(drawn(state) == "abc");
    apply(update(steps.redo()));
    CHECK(drawn(state) == "bc 1 7=70");
    apply(update(steps.undo()));
    apply(update(steps.undo()));
    CHECK(drawn(state).empty());
}

gossip::identity lone_member() {
    gossip::identity who;
    who.name = "anna";
    who.address = "anna:7000";
    who.secret.resize(32, std::byte{1});
    who.entropy.fill(std::byte{2});
    who.started_ms = 1;
    return who;
}

} // namespace

TEST_CASE("a document's updates are undone, and their deltas bring a reader along") {
    gossip::document<page> document, reader;
    check_owner(document.state(), [&](auto f) {
        reader.merge(document.update(anna, std::move(f)));
        CHECK(reader.fingerprint() == document.fingerprint());
    });
}

TEST_CASE("a stored document's updates are undone, and each undo is stored") {
    gossip_test::memory_place place;
    const auto open = [](gossip_test::memory_place& at) {
        return gossip::stored_document<page>(gossip_test::memory_backend{&at},
                                             gossip::test_seed{1});
    };
    auto document = open(place);
    check_owner(document.state(), [&](auto f) {
        document.update(std::move(f));
        gossip_test::memory_place copy = place;
        CHECK((open(copy).state() == document.state()));
    });
}

TEST_CASE("an engine's updates are undone, with deltas that pass its checks") {
    gossip::config settings = gossip::config_of(lone_member());
    settings.incarnation = 1;
    settings.check_updates = true;
    gossip::engine<page> engine(settings, 1);
    check_owner(engine.state(), [&](auto f) { engine.update(std::move(f)); });
}

TEST_CASE("a replica's updates are undone") {
    gossip::replica<page> replica(lone_member());
    check_owner(replica.state(), [&](auto f) { replica.update(std::move(f)); });
}

// Exceptions and rollbacks.

TEST_CASE_FIXTURE(editor, "what a function has changed before it throws is a step (rule U8)") {
    type("abc");
    const auto fail_midway = [](page& edited, replica_id id) -> page {
        edited.note.erase(id, 0, 1);
        placing(1)(edited.tree, id);
        throw planned_failure{};
    };
    CHECK_THROWS_AS(run(steps.record(fail_midway)), planned_failure);
    CHECK(drawn(state) == "bc 1");
    CHECK(undo() == "abc");
    CHECK(undo().empty());
}

TEST_CASE("so is what a function of several changes has changed (rule U8)") {
    gossip::document<page> document;
    history steps;
    const auto fail_midway = [](gossip::changes<page>& change) {
        change(&page::tree, placing(1));
        change(&page::tree, placing(1, 1));
    };
    CHECK_THROWS_AS(document.update(anna, steps.record(fail_midway)), crdt::invalid_parent);
    CHECK(drawn(document.state()) == " 1");
    document.update(anna, update(steps.undo()));
    CHECK(drawn(document.state()).empty());
}

TEST_CASE_FIXTURE(editor, "a function that throws before any change is no step (rule U8)") {
    type("a");
    type("b");
    undo();
    CHECK_THROWS_AS(run(steps.record(&page::tree, placing(1, 1))), crdt::invalid_parent);
    CHECK(redo() == "ab");
}

TEST_CASE_FIXTURE(editor, "no update is recorded twice at once") {
    type("a");
    history second;
    const update inner = second.record(&page::note, appending("b"));
    CHECK_THROWS_AS(run(steps.record(inner)), std::logic_error);
    const update nested = steps.record(&page::note, appending("b"));
    CHECK_THROWS_AS(run(steps.record(nested)), std::logic_error);
    CHECK_THROWS_AS(run(steps.record(update(steps.undo()))), std::logic_error);
    CHECK(drawn(state) == "a");
    type("c");
    CHECK(undo() == "a");
    CHECK(undo().empty());
}

TEST_CASE_FIXTURE(editor, "a rollback clears the history (rule U8)") {
    type("abc");
    const page backup = state;
    SUBCASE("of an insertion") { type("d"); }
    SUBCASE("of an erasure") { run(steps.record(&page::note, erasing(0, 1))); }
    SUBCASE("of an undo") { undo(); }
    state = backup;

    for (const bool is_redo : {false, true}) {
        editor copy = *this;
        CHECK((is_redo ? copy.redo() : copy.undo()) == "abc");
        CHECK_FALSE((copy.steps.can_undo() || copy.steps.can_redo()));
    }
    type("e"); // may mint the dots of the lost step again
    CHECK(undo() == "abc");
    CHECK_FALSE(steps.can_undo());
}

TEST_CASE_FIXTURE(editor,
                  "so does a rollback of an erasure that another user repeats in part (rule U8)") {
    type("abc");
    const page backup = state;
    run(steps.record(&page::note, erasing(0, 3)));
    state = backup;
    state.note.erase(bert, 1, 2);
    CHECK(undo() == "a");
    CHECK_FALSE(steps.can_undo());
}

TEST_CASE_FIXTURE(editor, "a new replica id clears the history (rule U8)") {
    type("a");
    type("b");
    undo();
    self = bert;
    CHECK(undo() == "a");
    CHECK(redo() == "a");
    type("c");
    CHECK(undo() == "a");
}

TEST_CASE("no undo restores what a failed write has left in place (rule U8)") {
    gossip_test::memory_place place;
    gossip::stored_document<page> document(gossip_test::memory_backend{&place},
                                           gossip::test_seed{1});
    history steps;
    document.update(update(steps.record(&page::note, appending("abc"))));
    place.fails = true;
    CHECK_THROWS_AS(document.update(update(steps.record(&page::note, erasing(0, 2)))),
                    joinery::storage::store_failure);
    place.fails = false;
    document.update(update(steps.undo()));
    CHECK(drawn(document.state()) == "abc");
    CHECK_FALSE(steps.can_undo());
}

TEST_CASE("the undo of an erasure that the server has refused doubles nothing (rule U2)") {
    gossip_test::memory_place place;
    gossip::stored_document<page> device(gossip_test::memory_backend{&place}, gossip::test_seed{1});
    gossip::document<page> server;
    const auto sync = [&] {
        const auto erases_nothing = [](const page& news) { return !news.note.removes(); };
        auto session = device.sync();
        while (const auto request = session.request())
            session.receive(server.answer(*request, erases_nothing));
    };
    history steps;
    device.update(update(steps.record(&page::note, appending("my essay"))));
    sync();
    device.update(update(steps.record(&page::note, erasing(3, 5))));
    sync();
    device.update(update(steps.undo()));
    sync();
    CHECK(drawn(server.state()) == "my essay");
    device.discard_refused();
    sync();
    CHECK(drawn(device.state()) == "my essay");
}

TEST_CASE_FIXTURE(editor, "an undo that overtakes its step doubles nothing (rule U2)") {
    type("abc");
    run(steps.record(&page::keys, assigning(7, 1)));
    page reader = state;
    run(steps.record(&page::note, erasing(0, 2)));
    run(steps.extend(&page::keys, assigning(7, 2)));
    crdt::merge(reader, run(steps.undo()));
    CHECK(reader.note.value() == "abc");
    CHECK(reader.keys.find(7)->dot_count() == 1);
}

TEST_CASE_FIXTURE(editor, "a function that assigns or merges clears the history (rule U8)") {
    type("hello world");
    const auto on_a_copy = [](auto change) {
        return [change](crdt::text& note, replica_id id) {
            crdt::text copy = note;
            crdt::text delta = change(copy, id);
            note = copy;
            return delta;
        };
    };
    const auto replacing = [](crdt::text& note, replica_id id) {
        return note.assign(id, "hello there");
    };
    SUBCASE("a copy with other text") { run(steps.record(&page::note, on_a_copy(replacing))); }
    SUBCASE("a copy with less") { run(steps.record(&page::note, on_a_copy(erasing(0, 6)))); }
    SUBCASE("another replica's delta") {
        crdt::text other = state.note;
        run(steps.record(&page::note, [&](crdt::text& note, replica_id) {
            crdt::text delta = replacing(other, bert);
            note.merge(delta);
            return delta;
        }));
    }
    const std::string shown = drawn(state);
    CHECK_FALSE(steps.can_undo());
    CHECK(undo() == shown);
}

TEST_CASE_FIXTURE(editor, "a step whose text has no place left is dropped, and says so") {
    crdt::detail::bunch_path path;
    for (std::uint32_t depth = 1; depth <= crdt::detail::max_path; ++depth)
        path = crdt::detail::bunch_path(path.get(), {depth - 1, true, 0, depth, bert});
    crdt::text_content deepest;
    deepest.put_run({path.get(), crdt::detail::max_path}, "x", 1);
    crdt::causal_context seen;
    seen.add(crdt::dot{bert, crdt::detail::max_path});
    state.note.merge(crdt::detail::causal_access::make<crdt::text>(deepest, seen));

    run(steps.record(&page::keys, assigning(7, 1)));
    run(steps.record(&page::note, erasing(0, 1)));
    CHECK_THROWS_AS(undo(), crdt::no_place_left);
    CHECK(undo().empty());
}

TEST_CASE_FIXTURE(editor, "a history that was moved from records again") {
    type("a");
    const history taken = std::move(steps);
    run(steps.extend(&page::note, appending("b"))); // NOLINT(bugprone-use-after-move)
    CHECK(undo() == "a");
}

// Failed allocations.

namespace {

/// Has steps to undo and to redo, each of which both cancels and writes in every field.
editor busy_editor() {
    editor busy;
    busy.type("abcdefgh");
    for (int round = 1; round <= 4; ++round) {
        busy.run(busy.steps.record(&page::note, erasing(1, 2)));
        busy.run(busy.steps.extend(&page::note, appending(std::string(1, char('0' + round)))));
        busy.run(busy.steps.extend(&page::keys, assigning(7, round)));
        busy.run(busy.steps.extend(&page::tree, placing(round)));
        busy.run(busy.steps.extend(&page::tree, placing(0, round)));
    }
    busy.undo();
    return busy;
}

/// Fails each allocation of an update in turn. Afterwards the history is either empty, or still
/// leads back to the empty page.
void check_allocation_failures(const std::function<update(history&)>& function_of) {
    const editor start = busy_editor();
    std::size_t allocations = 0;
    for (;; ++allocations) {
        CAPTURE(allocations);
        editor user = start;
        const update f = function_of(user.steps);
        if (!testing::runs_out(user, allocations, [&](editor& by) { by.run(f); })) break;

        const page decoded = wire::decode<page>(wire::encode(user.state));
        REQUIRE((decoded == user.state));
        const std::string shown = drawn(user.state);
        REQUIRE(drawn(decoded) == shown);
        const bool is_cleared = !user.steps.can_undo();
        REQUIRE_FALSE((is_cleared && user.steps.can_redo()));

        editor redoing = user;
        while (redoing.steps.can_redo()) redoing.redo();
        while (redoing.steps.can_undo()) redoing.undo();
        REQUIRE(drawn(redoing.state) == (is_cleared ? shown : ""));
        user.type("z");
        REQUIRE(user.undo() == shown);
    }
    CHECK(allocations > 10);
}

page edit_each_field(page& state, replica_id self) {
    return {state.note.erase(self, 0, 2),
            state.tree.erase(self, 3),
            assigning(7, 9)(state.keys, self),
            {}};
}

} // namespace

TEST_CASE("a failed allocation leaves the state and the history valid (rule U8)") {
    SUBCASE("record") {
        check_allocation_failures([](history& steps) { return steps.record(edit_each_field); });
    }
    SUBCASE("undo") {
        check_allocation_failures([](history& steps) { return steps.undo(); });
    }
    SUBCASE("redo") {
        check_allocation_failures([](history& steps) { return steps.redo(); });
    }
}

// Large steps.

namespace {

/// The least processor time of undoing and redoing the step that record(editor, size) makes.
std::clock_t time_of_undo(void (*record)(editor&, int), int size) {
    editor user;
    record(user, size);
    const std::string shown = drawn(user.state);
    std::clock_t least = std::numeric_limits<std::clock_t>::max();
    for (int attempt = 0; attempt < 3; ++attempt) {
        const std::clock_t start = std::clock();
        user.run(user.steps.undo());
        user.run(user.steps.redo());
        least = std::min(least, std::clock() - start);
    }
    CHECK(drawn(user.state) == shown);
    CHECK(user.undo() != shown);
    return least;
}

/// 20 times the size takes about 30 times as long, and would take 400 times if it were quadratic.
void check_growth(void (*record)(editor&, int)) {
    constexpr int small = 100;
    const std::clock_t base = std::max<std::clock_t>(time_of_undo(record, small), 1);
    const auto ratio = time_of_undo(record, 20 * small) / base;
    CHECK(ratio < 150);
}

/// The least processor time of f(editor) after prepare(editor, size).
template <class Prepare, class F>
std::clock_t time_after(Prepare prepare, int size, F f) {
    editor user;
    prepare(user, size);
    std::clock_t least = std::numeric_limits<std::clock_t>::max();
    for (int attempt = 0; attempt < 5; ++attempt) {
        const std::clock_t start = std::clock();
        for (int i = 0; i < 20; ++i) f(user);
        least = std::min(least, std::clock() - start);
    }
    return std::max<std::clock_t>(least, 1);
}

/// That f takes about as long, however much was prepared.
template <class Prepare, class F>
void check_independent(Prepare prepare, F f) {
    CHECK(time_after(prepare, 10'000, f) / time_after(prepare, 100, f) < 8);
}

} // namespace

TEST_CASE("a small update is quick beside a large step") {
    SUBCASE("the step was extended between other updates") {
        const auto extend = [](editor& user) {
            user.run(user.steps.extend(&page::note, appending("a")));
            appending("b")(user.state.note, anna);
        };
        check_independent(
            [&](editor& user, int size) {
                for (int n = 0; n < size; ++n) extend(user);
            },
            extend);
    }
    SUBCASE("the step has overwritten scattered keys, and now erases them") {
        int next = 0;
        const auto erase = [&](registers& keys, replica_id id) { return keys.erase(id, next++); };
        check_independent(
            [&](editor& user, int size) {
                next = 0;
                for (int n = 0; n < size; ++n)
                    for (const int key : {n, -1 - n}) assigning(key, 0)(user.state.keys, bert);
                for (int n = 0; n < size; ++n)
                    user.run(user.steps.extend(&page::keys, assigning(n, 1)));
            },
            [&](editor& user) { user.run(user.steps.extend(&page::keys, erase)); });
    }
    SUBCASE("an earlier step has erased a text of many runs") {
        check_independent(
            [](editor& user, int size) {
                for (int n = 0; n < size; ++n)
                    user.state.note.insert(bert, user.state.note.size() / 3, "x");
                user.run(user.steps.record(&page::note, erasing(0, user.state.note.size())));
                user.type("word");
            },
            [](editor& user) {
                user.run(user.steps.undo());
                user.run(user.steps.redo());
            });
    }
}

TEST_CASE("the time of a large undo is not quadratic") {
    SUBCASE("an erased text of many runs") {
        check_growth([](editor& user, int size) {
            for (int n = 0; n < size; ++n)
                user.state.note.insert(bert, user.state.note.size() / 3, "x");
            user.run(user.steps.record(&page::note, erasing(0, user.state.note.size())));
        });
    }
    SUBCASE("every other letter") {
        check_growth([](editor& user, int size) {
            user.state.note.insert(bert, 0, std::string(2 * static_cast<std::size_t>(size), 'x'));
            for (std::size_t at = 0; at < user.state.note.size(); ++at)
                user.run(user.steps.extend(&page::note, erasing(at, 1)));
        });
    }
    SUBCASE("an erased chain of nodes") {
        check_growth([](editor& user, int size) {
            placing(0)(user.state.tree, bert);
            for (int n = 1; n < size; ++n) placing(n, n - 1)(user.state.tree, bert);
            const auto erase = [](outline& tree, replica_id self) { return tree.erase(self, 0); };
            user.run(user.steps.record(&page::tree, erase));
        });
    }
    SUBCASE("a list that is moved into a chain") {
        check_growth([](editor& user, int size) {
            for (int n = 0; n < size; ++n) placing(n)(user.state.tree, bert);
            for (int n = 1; n < size; ++n)
                user.run(user.steps.extend(&page::tree, placing(n, n - 1)));
        });
    }
    SUBCASE("overwritten keys") {
        check_growth([](editor& user, int size) {
            for (int n = 0; n < size; ++n) assigning(n, 0)(user.state.keys, bert);
            for (int n = 0; n < size; ++n)
                user.run(user.steps.extend(&page::keys, assigning(n * 7 % size, 1)));
        });
    }
}

namespace {

/// One of two users of a map of counters.
struct voter {
    using counters = crdt::or_map<int, crdt::causal_counter>;

    replica_id self;
    counters state = {};
    crdt::undo_history<counters> steps = {};

    void add(int key, int amount) {
        const auto count = [=](auto& votes, auto id) { return votes.increment(id, amount); };
        steps.record([&](counters& all, auto id) { return all.update(id, key, count); })(state,
                                                                                         self);
    }
    void reset(int key) {
        steps.record([=](counters& all, auto id) { return all.erase(id, key); })(state, self);
    }
    void undo() { steps.undo()(state, self); }
    void redo() { steps.redo()(state, self); }
    int votes(int key) const {
        return state.contains(key) ? static_cast<int>(state.find(key)->value()) : 0;
    }
    void meet(voter& other) {
        crdt::report found;
        state.merge(other.state, &found);
        other.state.merge(state, &found);
        CHECK(found.empty());
    }
};

} // namespace

TEST_CASE("an amount returns once if two users have reset it, and both undo (rule U9)") {
    voter first{anna}, second{bert};
    first.add(1, 100);
    first.add(2, 5);
    second.meet(first);
    first.add(1, 7);
    first.reset(1);
    second.reset(1);
    first.undo();
    int expected = 107;

    SUBCASE("concurrently") { second.undo(); }
    SUBCASE("one after the other") {
        second.meet(first);
        second.undo();
    }
    SUBCASE("one of them again and again") {
        second.undo();
        for (int round = 0; round < 3; ++round) {
            first.redo();
            CHECK(first.votes(1) == 0);
            first.undo();
        }
    }
    SUBCASE("and then reset another counter") {
        second.undo();
        for (voter* each : {&first, &second}) {
            each->reset(2);
            each->undo();
        }
    }
    SUBCASE("a redo takes it from both") {
        second.undo();
        second.redo();
        expected = 7;
    }
    SUBCASE("its writer can still undo it") {
        second.undo();
        first.undo();
        expected = 100;
    }
    SUBCASE("the other can undo after a redo") {
        for (int round = 0; round < 6; ++round) {
            first.redo();
            first.undo();
        }
        first.redo();
        second.meet(first);
        second.undo();
        CHECK(second.votes(1) == 100);
        first.undo();
    }
    SUBCASE("the search for an unused dot is bounded") {
        first.redo();
        for (int round = 0; round < 255; ++round) {
            first.undo();
            first.redo();
        }
        second.meet(first);
        second.undo();
        expected = 0;
    }
    SUBCASE("the other can undo after another reset") {
        first.reset(1);
        second.meet(first);
        second.undo();
        expected = 100;
    }
    SUBCASE("an undo that overtakes the other's redo doubles nothing") {
        voter::counters reader = first.state;
        first.redo();
        second.meet(first);
        reader.merge(second.steps.undo()(second.state, bert));
        CHECK(reader.find(1)->value() == 107);
        expected = 100;
    }
    SUBCASE("one step has reset it before and after it returned") {
        second.meet(first);
        second.steps.extend([](voter::counters& all, auto id) { return all.erase(id, 1); })(
            second.state, bert);
        second.undo();
    }
    first.meet(second);
    CHECK(first.state == second.state);
    CHECK(first.votes(1) == expected);
    CHECK(first.votes(2) == 5);
}

TEST_CASE("amounts that have returned take little room after the next reset (rule U9)") {
    voter user{anna};
    for (int i = 0; i < 2000; ++i) user.add(1, 1);
    const std::size_t full = wire::encoded_size(user.state);
    user.reset(1);
    for (int round = 0; round < 4; ++round) {
        user.undo();
        CHECK(user.votes(1) == 2000);
        CHECK(wire::encoded_size(user.state) < full + 100);
        user.redo();
        CHECK(wire::encoded_size(user.state) < 100);
    }
}

TEST_CASE("further undos of the same amounts do not grow the context (rule U9)") {
    voter user{anna};
    for (int i = 0; i < 100; ++i) user.add(i % 2, 1);
    user.reset(1);
    const auto intervals_after = [&](int rounds) {
        for (; rounds != 0; --rounds) {
            user.undo();
            user.redo();
        }
        return user.state.context().interval_count();
    };
    const std::size_t early = intervals_after(5);
    CHECK(intervals_after(50) == early);
}

TEST_CASE("no two amounts return under one dot, however often they are undone (rule U9)") {
    std::set<crdt::dot> used;
    for (const std::uint64_t counter : {1ULL, 2ULL, (1ULL << 48U) + 1, crdt::max_count + 0ULL})
        for (const replica_id writer : {anna, bert}) {
            crdt::dot at{writer, counter};
            const std::size_t before = used.size();
            for (int undo = 0; undo < 20'000 && at.counter <= crdt::max_count; ++undo) {
                used.insert(at);
                at = crdt::detail::heir_of_amount(at);
            }
            CHECK(used.size() == before + 20'000);
        }
}

TEST_CASE("an undo brings back a long text that was erased as a whole") {
    crdt::text all;
    crdt::undo_history<crdt::text> steps;
    const crdt::replica_id self{1};
    const std::string letters(5000, 'x');
    all.insert(self, 0, letters);
    steps.record([&](crdt::text& text, auto id) { return text.erase(id, 0, letters.size()); })(
        all, self);
    REQUIRE(all.empty());
    steps.undo()(all, self);
    CHECK(all.value() == letters);
}

} // namespace undo_history_test
