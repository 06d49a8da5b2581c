// SPDX-License-Identifier: Apache-2.0
// What a refused change does to the changes around it: prerequisites, overwrites and leftovers.
#include "../support/stored_boards.hpp"

#include <crdt/g_map.hpp>
#include <crdt/rw_set.hpp>
#include <crdt/tree.hpp>
#include <crdt/undo_history.hpp>

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace stored_refusals_test {

using namespace stored_boards;
using stored_notes::next_seed;
using stored_notes::result;
using stored_notes::sync_through;
using texts = std::vector<std::string>;

/// A server that takes neither forbidden marks nor what needs an admin, and two devices.
struct team {
    memory_place servers_place, phones_place, laptops_place, backup;
    document server = open(servers_place);
    document phone = open(phones_place);
    document laptop = open(laptops_place);
    bool is_closed = false;

    team() {
        for (const edit& each :
             {inserting("Todo", {}), inserting("Locked", {}), inserting("milk", "Todo"),
              writing("locked", "v1"), writing("pin", "1234")})
            server.update(each);
        backup = servers_place;
        sync();
    }

    static document open(memory_place& place,
                         const gossip::sync_options& options = {.max_message = 8192}) {
        gossip::detail::document_setup setup(next_seed());
        setup.min_log = setup.max_outbox = 20'000;
        return {memory_backend{&place}, setup, options};
    }
    bytes post(const bytes& request) {
        const accept_function accept = [&](const board& news) {
            return !is_closed && !has_forbidden_mark(news) && !needs_admin(server.state(), news);
        };
        return server.answer(request, accept);
    }
    result sync() {
        return sync_through(phone, [&](const bytes& request) { return post(request); });
    }
    void sync_as_admin(document& device) { stored_notes::sync_with(device, server); }
    /// Updates the phone, and returns the server's reply to the live message.
    bytes send_live(const edit& f) { return post(phone.message(phone.update(f))); }

    /// Saves a draft until all earlier updates of the phone are folded.
    void fold() {
        for (char letter = 'a'; letter <= 'z'; ++letter)
            phone.update(writing("draft", std::string(4000, letter)));
    }
    void restore_server() {
        servers_place = backup;
        server = open(servers_place);
    }
    /// Syncs, and discards what is refused. Returns how many deltas that were.
    std::size_t sync_and_discard() {
        CHECK(sync().status == sync_status::rejected);
        const std::size_t count = phone.refused().size();
        phone.discard_refused();
        CHECK(sync().status == sync_status::done);
        CHECK_FALSE(phone.has_unsent());
        CHECK(open(phones_place).state() == server.state());
        return count;
    }

    texts on_server(const std::string& key) const { return values_of(server.state(), key); }
    std::string column_of(const std::string& node) const {
        return server.state().nodes.parent(node).value_or("nowhere");
    }
};

edit forbidden(const edit& f) { return all_of({f, marking("forbidden")}); }

// Updates that fail

TEST_CASE_FIXTURE(team, "an update that throws leaves no change and no step of undo (rule D1)") {
    crdt::undo_history<board> history;
    phone.update(edit(history.record(writing("earlier", "text"))));
    const board before = phone.state();
    int calls = 0;
    const auto watch = phone.watch(&board::notes, [&](const auto&) { ++calls; });
    const edit wrong_parent = inserting("eggs", "no such column");

    SUBCASE("before any change, it keeps the history") {
        CHECK_THROWS_AS(phone.update(edit(history.record(wrong_parent))), crdt::invalid_parent);
        phone.update(history.undo());
        CHECK_FALSE(phone.state().notes.contains("earlier"));
    }
    SUBCASE("after a change") {
        const edit half = history.record(all_of({writing("pin", "0000"), wrong_parent}));
        CHECK_THROWS_AS(phone.update(half), crdt::invalid_parent);
        CHECK(phone.update(history.undo()) == board{});
        CHECK(phone.state() == before);
        CHECK(open(phones_place).state() == before);
        CHECK(calls == 0);
    }
}

TEST_CASE_FIXTURE(team, "an update that could never sync throws, and names the limit (rule D1)") {
    const board before = phone.state();
    CHECK_THROWS_WITH_AS(phone.update(writing("photo", std::string(300'000, 'x'))),
                         doctest::Contains("max_entry (262144"), gossip::value_too_large);
    CHECK(phone.state() == before);
    CHECK_FALSE(phone.has_unsent());

    phone = open(phones_place, {.max_nesting = 40});
    server = open(servers_place, {.max_nesting = 40});
    const edit brackets = on_title("7", [](crdt::text& title, crdt::replica_id id) {
        return title.insert(id, title.size() / 2, "()");
    });
    const auto nest = [&] {
        for (int i = 0; i < 50; ++i) phone.update(brackets);
    };
    CHECK_THROWS_WITH_AS(nest(), doctest::Contains("max_nesting (40)"), gossip::value_too_large);
    CHECK(sync().status == sync_status::done);
    CHECK(phone.state().cards.find("7", &card::title)->size() >= 78);
}

TEST_CASE_FIXTURE(team, "an update may have more keys than any one message (rule D1)") {
    phone.update(writing(std::string(2000, 'k'), "text", 300));
    CHECK(sync().status == sync_status::done);
    CHECK(server.state() == phone.state());
}

// Prerequisites

TEST_CASE_FIXTURE(team, "a card that is moved into a refused column stays where it was (rule D9)") {
    const edit column = inserting("Locked too", {});
    const edit move = all_of({inserting("eggs", "Locked too"), inserting("milk", "eggs")});
    SUBCASE("in a session") {
        phone.update(column);
        phone.update(move);
        CHECK(sync_and_discard() == 2);
    }
    SUBCASE("in live messages") {
        send_live(column);
        CHECK(gossip::reply_status(send_live(move)) == sync_status::rejected);
        CHECK(sync_and_discard() == 2);
    }
    SUBCASE("by a discard before the move was sent") {
        phone.update(column);
        sync();
        phone.update(move);
        CHECK(phone.refused().size() == 2);
        phone.discard_refused();
        CHECK_FALSE(phone.has_unsent());
    }
    SUBCASE("if both are folded") {
        phone.update(column);
        phone.update(move);
        fold();
        sync();
        CHECK(phone.refused().at(0).nodes.contains("eggs"));
        CHECK(sync_and_discard() == 1);
    }
    SUBCASE("if only the column is folded") {
        phone.update(column);
        fold();
        phone.update(move);
        CHECK(sync_and_discard() == 2);
    }
    SUBCASE("if the column was refused before the move would be folded") {
        phone.update(column);
        sync();
        phone.update(move);
        fold();
        CHECK(sync_and_discard() == 2);
    }
    SUBCASE("if both together exceed a message") {
        phone.update(all_of({column, writing("long", std::string(5000, 'x'))}));
        phone.update(all_of({move, writing("long too", std::string(5000, 'x'))}));
        CHECK(sync_and_discard() == 2);
    }
    CHECK(column_of("milk") == "Todo");
    CHECK(server.state().nodes.hidden().empty());
}

TEST_CASE_FIXTURE(team,
                  "the move of a refused card leaves no hidden node on the server (rule D9)") {
    phone.update(forbidden(inserting("eggs", "Todo")));
    phone.update(inserting("eggs", {}));
    CHECK(sync_and_discard() == 2);
    CHECK(server.state().nodes.hidden().empty());
}

TEST_CASE_FIXTURE(team, "a new card that has left a refused column arrives (rule D9)") {
    phone.update(inserting("Locked too", {}));
    phone.update(inserting("eggs", "Locked too"));
    SUBCASE("at once") {}
    SUBCASE("after a sync") { sync(); }
    SUBCASE("by way of another") { phone.update(inserting("eggs", "Locked")); }
    phone.update(inserting("eggs", "Todo"));
    sync();
    CHECK(column_of("eggs") == "Todo");
    phone.discard_refused();
    CHECK(phone.state().nodes.parent("eggs") == "Todo");
}

TEST_CASE_FIXTURE(team, "a column is not erased while a card cannot leave it (rule D9)") {
    phone.update(inserting("milk", "Locked"));
    SUBCASE("in a session") { phone.update(erasing_node("Todo")); }
    SUBCASE("in a live message") { send_live(erasing_node("Todo")); }
    SUBCASE("in folded updates") {
        phone.update(erasing_node("Todo"));
        fold();
    }
    sync_and_discard();
    CHECK(column_of("milk") == "Todo");
}

TEST_CASE_FIXTURE(team, "an update needs no refused one for a node that the server has (rule D9)") {
    phone.update(forbidden(inserting("trash", {})));
    server.update(inserting("trash", {}));
    sync();
    phone.update(inserting("milk", "trash"));
    CHECK(sync_and_discard() == 1);
    CHECK(column_of("milk") == "trash");
}

TEST_CASE_FIXTURE(team, "a column's erasure is not retried without its refused undo (rule D9)") {
    phone.update(inserting("Doing", {}));
    sync();
    is_closed = true;
    phone.update(erasing_node("Doing"));
    phone.update(forbidden(inserting("Doing", {})));
    sync();
    is_closed = false;
    phone.update(inserting("milk", "Doing"));
    CHECK(sync_and_discard() == 2);
    CHECK(column_of("milk") == "Doing");
}

TEST_CASE_FIXTURE(team, "a card waits for the refused undo of an unconfirmed erasure (rule D9)") {
    phone.update(inserting("Doing", {}));
    sync();
    send_live(erasing_node("Doing")); // the reply is lost
    phone.receive(send_live(forbidden(inserting("Doing", {}))));
    SUBCASE("in a session") { phone.update(inserting("milk", "Doing")); }
    SUBCASE("in a live message") { send_live(inserting("milk", "Doing")); }
    sync_and_discard();
    CHECK(column_of("milk") == "Todo");
}

TEST_CASE_FIXTURE(team, "a card stays out of an imported column that is refused (rule D8)") {
    sync_as_admin(laptop);
    const board column = laptop.update(inserting("Locked too", {}));
    SUBCASE("from merge") { phone.merge(column); }
    SUBCASE("from a peer") { phone.answer(laptop.message(column)); }
    SUBCASE("before a restart") {
        phone.merge(column);
        phone = open(phones_place);
    }
    phone.update(inserting("milk", "Locked too"));
    CHECK(sync_and_discard() == 2);
    CHECK(column_of("milk") == "Todo");

    phone.update(inserting("eggs", "Todo"));
    CHECK(sync().round_trips == 3);
}

TEST_CASE_FIXTURE(team, "a peer's move waits for the column that this device has added (rule D8)") {
    sync_as_admin(laptop);
    std::string column;
    SUBCASE("which is refused") { column = "Locked too"; }
    SUBCASE("which is accepted") { column = "Doing"; }
    laptop.merge(phone.update(inserting(column, {})));
    phone.answer(laptop.message(laptop.update(inserting("milk", column))));
    CHECK(sync().status == (column == "Doing" ? sync_status::done : sync_status::rejected));
    CHECK(column_of("milk") == (column == "Doing" ? "Doing" : "Todo"));
}

TEST_CASE_FIXTURE(team, "a card goes below a leftover that is no longer refused (rule D8)") {
    phone.merge(laptop.update(all_of({inserting("Doing", {}), inserting("Locked too", {})})));
    is_closed = true;
    sync();
    is_closed = false;
    phone.update(inserting("eggs", "Doing"));
    CHECK(sync_and_discard() == 1);
    CHECK(column_of("eggs") == "Doing");
}

TEST_CASE_FIXTURE(team, "a server's message does not repeat the update with its columns") {
    server.update(all_of({inserting("Doing", {}), writing("long", std::string(5000, 'x'))}));
    CHECK(server.message(server.update(inserting("eggs", "Doing"))).size() < 200);
}

using folders = crdt::tree<std::string>;
struct forest {
    BOOST_HANA_DEFINE_STRUCT(forest, (crdt::or_map<int, outline>, boards),
                             (crdt::g_map<int, folders>, drives),
                             (crdt::lww_map<int, int>, numbers), (crdt::rw_set<int>, members));
    bool operator==(const forest&) const = default;
};

using forest_edit = std::function<void(gossip::changes<forest>&)>;

TEST_CASE("an update needs its parents in any kind of tree, also inside a map (rule D9)") {
    memory_place place;
    gossip::stored_document<forest> doc(memory_backend{&place}, next_seed());
    crdt::stamp_t now = 0;
    const auto put = [&](bool is_ordered, int key, const std::string& node,
                         const std::optional<std::string>& parent) {
        const auto insert = [&](outline& tree, auto id) {
            return tree.insert(id, node, tree.gap(parent));
        };
        const auto move = [&](folders& tree, auto id) {
            return tree.move(id, ++now, node, parent);
        };
        return doc.update(forest_edit([&](gossip::changes<forest>& change) {
            if (is_ordered)
                change(&forest::boards,
                       [&](auto& all, auto id) { return all.update(id, key, insert); });
            else
                change(&forest::drives,
                       [&](auto& all, auto id) { return all.update(id, key, move); });
        }));
    };
    for (const bool is_ordered : {true, false}) {
        CAPTURE(is_ordered);
        const forest parent = put(is_ordered, 1, "parent", {});
        put(is_ordered, 2, "parent", {});
        const forest child = put(is_ordered, 1, "child", "parent");
        gossip::document<forest> server;
        server.answer(doc.message(child));
        CHECK(server.state() == crdt::join(parent, child));
    }
}

TEST_CASE("a tombstone waits for the writes among the leftovers (rule D11)") {
    const crdt::replica_id id{1};
    forest before;
    before.numbers.put(id, 1, 1, 1);
    before.members.add(id, 1);
    before.drives.update(id, 1, [](folders& all, auto as) { return all.move(as, 1, "old", {}); });
    forest renamed = before;
    renamed.numbers.erase(id, 2, 1);
    renamed.members.remove(id, 1);
    renamed.drives.update(id, 1, [](folders& all, auto as) { return all.erase(as, 2, "old"); });
    renamed.numbers.put(id, 2, 13, 1);

    memory_place place;
    gossip::stored_document<forest> doc(memory_backend{&place}, next_seed());
    gossip::document<forest> server(before);
    doc.merge(renamed);
    sync_through(doc, [&](const bytes& request) {
        return server.answer(request,
                             [](const forest& news) { return !news.numbers.contains(13); });
    });
    CHECK(server.state() == before);
    doc.discard_refused();
    CHECK(doc.state() == before);
}

TEST_CASE("no piece of a first upload has a tombstone or a node (rule D11)") {
    const crdt::replica_id id{1};
    forest imported;
    for (int i = 0; i < 1000; ++i) imported.numbers.put(id, 1, i, i);
    imported.numbers.erase(id, 2, 0);
    imported.drives.update(id, 1, [](folders& all, auto as) { return all.move(as, 1, "a", {}); });

    memory_place place;
    gossip::stored_document<forest> doc(memory_backend{&place}, next_seed(), {.max_message = 8192});
    doc.merge(imported);
    gossip::document<forest> server;
    auto session = doc.sync();
    while (server.state().numbers.size() < 999) session.receive(server.answer(*session.request()));
    CHECK(crdt::detail::tombstone_entries(server.state(), 0).empty());
    CHECK(server.state().drives.empty());
}

// Overwrites

TEST_CASE_FIXTURE(team, "an overwrite of a refused value replaces the server's (rule D10)") {
    phone.update(forbidden(writing("pin", "0000")));
    SUBCASE("in the same session") {
        for (int i = 1; i <= 10; ++i) phone.update(writing("pin", std::to_string(i)));
        sync();
    }
    SUBCASE("after several refusals, with an accepted value between") {
        for (const edit& each :
             {writing("pin", "1"), forbidden(writing("pin", "2")), writing("pin", "10")}) {
            phone.update(each);
            sync();
        }
    }
    SUBCASE("after a discard") {
        sync();
        phone.update(writing("pin", "10"));
    }
    SUBCASE("after a live message") {
        CHECK(phone.receive(send_live(writing("pin", "10"))));
        sync();
    }
    SUBCASE("after a fold") {
        sync();
        phone.update(writing("pin", "10"));
        fold();
    }
    phone.discard_refused();
    CHECK(values_of(phone.state(), "pin") == texts{"10"});
    CHECK(sync().status == sync_status::done);
    CHECK(on_server("pin") == texts{"10"});
}

TEST_CASE_FIXTURE(team, "a note that is erased after a refused edit of it is gone (rule D10)") {
    phone.update(forbidden(writing("pin", "0000")));
    phone.update(erasing_note("pin"));
    CHECK(sync_and_discard() == 1);
    CHECK(on_server("pin").empty());
}

TEST_CASE_FIXTURE(team, "erasing a refused letter erases no other (rule D10)") {
    const auto splice = [](std::size_t erased, const std::string& typed) {
        return all_of(
            {on_title("7", [=](crdt::text& all, auto id) { return all.erase(id, 0, erased); }),
             on_title("7", [=](crdt::text& all, auto id) { return all.insert(id, 0, typed); })});
    };
    phone.update(splice(0, "a"));
    sync();
    phone.update(forbidden(splice(1, "b")));
    phone.update(splice(1, ""));
    sync_and_discard();
    CHECK(server.state().cards.find("7")->title.value() == "a");
}

// Large updates

TEST_CASE_FIXTURE(team, "a large update passes a refused one, and overwrites (rule D11)") {
    phone.update(writing("locked", "none"));
    for (const char letter : {'a', 'b'}) {
        phone.update(writing("large", std::string(5000, letter), 3));
        sync();
    }
    CHECK(on_server("large''") == texts{std::string(5000, 'b')});
    CHECK(sync_and_discard() == 1);
}

TEST_CASE_FIXTURE(team, "a large update removes nothing if a part of it is refused (rule D11)") {
    phone.update(
        forbidden(all_of({erasing_note("pin"), writing("large", std::string(1000, 'x'), 40)})));
    CHECK(sync_and_discard() == 1);
    CHECK(on_server("pin") == texts{"1234"});
}

TEST_CASE_FIXTURE(team,
                  "an older record's value above max_entry is listed, and is not sent (rule D11)") {
    open(phones_place, {.max_entry = 1U << 20U})
        .update(writing("photo", std::string(300'000, 'x')));
    phone = open(phones_place);
    phone.update(writing("note", "text"));
    const result all = sync();
    CHECK(all.status == sync_status::too_large);
    CHECK(all.traffic < 5000);
    CHECK(on_server("note") == texts{"text"});
    CHECK(phone.refused().at(0).notes.keys() == texts{"photo"});
    phone.discard_refused();
    CHECK(sync().status == sync_status::done);
}

// Leftovers

TEST_CASE_FIXTURE(team,
                  "after a long time offline, only the forbidden edit is refused (rule D19)") {
    phone.update(writing("locked", "none"));
    for (int i = 0; i < 50; ++i) phone.update(writing("note " + std::to_string(i), "text"));
    fold();
    CHECK(sync().status == sync_status::rejected);
    CHECK(server.state().notes.size() == 53);
    CHECK(on_server("draft") == texts{std::string(4000, 'z')});

    phone = open(phones_place);
    CHECK(phone.refused().at(0).notes.keys() == texts{"locked"});
    const memory_place before = phones_place;
    CHECK(sync().status == sync_status::rejected);
    CHECK(phones_place.records == before.records);
    phone.discard_refused();
    CHECK(values_of(phone.state(), "locked") == texts{"v1"});
    CHECK(sync().round_trips == 1);
}

TEST_CASE_FIXTURE(team, "a restored server gets back all but its protected changes (rule D19)") {
    server.update(writing("locked", "v2"));
    sync_as_admin(laptop);
    server.update(writing("locked", "v3"));
    server.update(all_of({inserting("Locked too", {}), inserting("milk", "Locked too")}));
    phone.update(writing("note", "text", 50));
    sync();
    restore_server();
    CHECK(sync_and_discard() == 1);
    CHECK(server.state().notes.size() == 52);
    CHECK(column_of("milk") == "Todo");

    sync_as_admin(laptop); // the phone must not have cancelled its version
    CHECK(on_server("locked") == texts{"v2"});
}

TEST_CASE_FIXTURE(team, "a rename does not reach a restored server as an erasure (rule D11)") {
    server.update(all_of({erasing_note("pin"), writing("locked", "the pin is 1234")}));
    sync();
    restore_server();
    CHECK(sync().status == sync_status::rejected);
    CHECK(on_server("pin") == texts{"1234"});
    sync_as_admin(phone);
    CHECK(on_server("pin").empty());
    CHECK(server.state() == phone.state());
    CHECK_FALSE(phone.has_unsent());
}

TEST_CASE_FIXTURE(team, "refused leftovers are retried one by one (rules D16, D19)") {
    board import;
    for (int i = 0; i < 150; ++i) import.marks.add({1}, "forbidden " + std::to_string(i));
    stored_notes::writing("imported", "text", 20)(import.notes, {1});
    phone.merge(import);
    is_closed = true;
    for (int i = 0; i < 3; ++i) CHECK(sync().round_trips < 90);
    CHECK(phone.refused() == std::vector{import});

    is_closed = false;
    phone.update(writing("later", "text"));
    fold();
    sync();
    CHECK(on_server("later") == texts{"text"});
    for (int i = 0; i < 40 && server.state().notes.size() < 24; ++i) sync();
    CHECK(server.state().notes.size() == 24);
    CHECK(phone.refused().at(0).notes.empty());
}

TEST_CASE_FIXTURE(team, "a fold fails a session, whose own writes never fold (rules D7, D12)") {
    phone.update(writing("note", "text"));
    auto session = phone.sync();
    const bytes reply = post(*session.request());
    fold();
    CHECK_FALSE(session.receive(reply));
    CHECK(session.status() == sync_status::failed);

    // These downloads make the record double, with more unsent bytes than the outbox has room for.
    fold();
    server.update(writing("download", std::string(4000, 'x'), 100));
    CHECK(sync().status == sync_status::done);
}

TEST_CASE_FIXTURE(team, "a slow session keeps the refusals of a later one (rule D19)") {
    auto slow = phone.sync();
    const bytes reply = post(*slow.request());
    phone.merge(laptop.update(marking("forbidden")));
    sync();
    slow.receive(reply);
    CHECK(phone.refused().size() == 1);
}

TEST_CASE_FIXTURE(team, "a device that refuses a download still pushes behind folded updates") {
    fold();
    phone.update(writing("recent", "text"));
    server.update(writing("unwanted", "text"));
    auto session = phone.sync();
    while (const auto request = session.request())
        session.receive(post(*request), accept_function([](const board&) { return false; }));
    CHECK(session.status() == sync_status::rejected);
    CHECK(on_server("recent") == texts{"text"});
}

TEST_CASE_FIXTURE(team, "a leftover below an untried, refused node holds back no push (rule D16)") {
    laptop.update(inserting("Locked too", {}));
    for (int i = 0; i < 400; ++i) laptop.update(marking("forbidden " + std::to_string(i)));
    phone.merge(laptop.state());
    for (int i = 0; i < 7; ++i) sync();
    for (const std::string name : {"eggs", "figs", "jam"}) {
        phone.merge(laptop.update(inserting(name, "Locked too")));
        fold();
        phone.update(writing(name, "text"));
        sync();
        CHECK(on_server(name) == texts{"text"});
    }
}

TEST_CASE_FIXTURE(team, "a session names the write that has failed after its comparison") {
    fold();
    server.merge(phone.state());
    phones_place.fails = true;
    auto session = phone.sync();
    session.receive(post(*session.request()));
    CHECK(session.status() == sync_status::failed);
    CHECK(session.reason().contains("the disk is gone"));

    phones_place.fails = false;
    CHECK(sync().status == sync_status::done);
    CHECK_FALSE(phone.has_unsent());
}

// Live messages

TEST_CASE_FIXTURE(team, "a reply from before a discard does not mark its update (rule D20)") {
    const bytes refusal = send_live(forbidden(writing("pin", "0000")));
    const bytes acceptance = send_live(writing("pin", "5678"));
    phone.receive(refusal);
    phone.discard_refused();
    phone.receive(acceptance);
    CHECK(phone.has_unsent());
    sync();
    CHECK(on_server("pin") == texts{"5678"});
}

TEST_CASE_FIXTURE(team, "the reply to a live message marks its update (rule D20)") {
    const bytes first = send_live(inserting("Doing", {}));
    const bytes second = send_live(inserting("eggs", "Doing"));
    CHECK(phone.receive(second));
    CHECK(phone.has_unsent());
    CHECK(phone.receive(first));
    CHECK_FALSE(open(phones_place).has_unsent());
    CHECK_FALSE(phone.receive(first));
    CHECK_FALSE(phone.receive(bytes(20)));

    const board column = phone.update(inserting("Locked too", {}));
    CHECK_FALSE(phone.receive(post(phone.message(board{}))));
    CHECK(phone.refused().empty());
    CHECK(phone.receive(post(phone.message(column))));
    CHECK(open(phones_place).refused() == std::vector{column});
}

TEST_CASE_FIXTURE(team, "another server's reply leaves a live update pending (rule D20)") {
    gossip::document<board> stranger({}, {.server_id = 5});
    phone.receive(stranger.answer(phone.message(phone.update(writing("note", "text")))));
    CHECK(phone.has_unsent());
    CHECK(phone.refused().empty());
}

TEST_CASE_FIXTURE(team,
                  "a discard keeps a peer's write that a refused update has hidden (rule D21)") {
    sync_as_admin(laptop);
    phone.update(forbidden(erasing_note("pin")));
    sync();
    const bytes erasure = laptop.message(laptop.update(erasing_note("pin")));
    SUBCASE("without an accept function") {
        phone.answer(erasure);
        phone.discard_refused();
        CHECK_FALSE(phone.state().notes.contains("pin"));
    }
    SUBCASE("but none that an accept function has not seen") {
        phone.answer(erasure, accept_function([](const board&) { return false; }));
        phone.discard_refused();
        CHECK(phone.state().notes.contains("pin"));
    }
}

TEST_CASE_FIXTURE(team, "a late message in mid-session brings back no removed note (rule Y17)") {
    for (std::size_t moment = 0; moment < 5; ++moment) {
        CAPTURE(moment);
        const bytes late = server.message(server.update(writing("gone", "text")));
        server.update(all_of({erasing_note("gone"), writing("other", "text")}));
        std::size_t trips = 0;
        const result all = sync_through(phone, [&](const bytes& request) {
            if (trips++ == moment) phone.answer(late);
            return post(request);
        });
        CHECK(all.status == sync_status::done);
        CHECK(phone.state() == server.state());
    }
}

TEST_CASE_FIXTURE(team, "a session ends although live messages never stop (rule Y17)") {
    sync_as_admin(laptop);
    int count = 0;
    const result all = sync_through(phone, [&](const bytes& request) {
        phone.answer(laptop.message(laptop.update(marking(std::to_string(++count)))));
        server.update(marking("server " + std::to_string(count)));
        REQUIRE(count < 100);
        return post(request);
    });
    CHECK(all.status == sync_status::done);
}

} // namespace stored_refusals_test
