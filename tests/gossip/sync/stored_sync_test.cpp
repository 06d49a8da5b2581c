// SPDX-License-Identifier: Apache-2.0
// What a stored_document sends, and what it makes of refusals.
#include "../support/stored_notes.hpp"

#include <crdt/affected_keys.hpp>

#include <doctest/doctest.h>

#include <set>

namespace stored_sync_test {

using namespace stored_notes;

/// A device, and a server that protects the notes whose keys begin with "locked".
struct scene {
    memory_place place;
    document phone = open(place);
    gossip::document<app> server{{}, options};
    bool is_closed = false;
    std::size_t refusals = 0;

    bytes post(const bytes& request) {
        return server.answer(request, [&](const app& news) {
            bool is_allowed = !is_closed;
            for (const std::string& key : crdt::affected_keys(server.state().notes, news.notes))
                is_allowed = is_allowed && !key.starts_with("locked");
            refusals += is_allowed ? 0 : 1;
            return is_allowed;
        });
    }
    result sync() {
        return sync_through(phone, [&](const bytes& request) { return post(request); });
    }
    void write_on_server(const std::string& key, std::size_t count = 1) {
        server.update({1}, &app::notes, writing(key, std::string(100, 's'), count));
    }
    const note_map& on_server() const { return server.state().notes; }
};

TEST_CASE_FIXTURE(scene, "a few updates take two round trips, whatever the context (rule D8)") {
    for (std::uint64_t id = 2; id < 500; ++id)
        server.update({id}, &app::notes, writing("old", "x"));
    sync();
    for (int i = 0; i < 5; ++i) put(phone, "note " + std::to_string(i));
    CHECK(open(place).has_unsent());
    const result all = sync();
    CHECK(all.status == sync_status::done);
    CHECK(all.round_trips == 2);
    CHECK(all.traffic <= 400);
    CHECK_FALSE(open(place).has_unsent());
    CHECK(sync().round_trips == 1);
}

TEST_CASE_FIXTURE(scene, "only the reply to a request marks its updates as sent (rule D8)") {
    put(phone, "first");
    auto session = phone.sync();
    const bytes late = post(*session.request());
    CHECK(session.receive(late));

    put(phone, "second");
    session = phone.sync();
    const bytes request = *session.request();
    CHECK_FALSE(session.receive(late));
    CHECK(*session.request() == request);

    gossip::detail::sync_reply anonymous;
    anonymous.step = gossip::detail::sync_step::exchange;
    session.receive(gossip::detail::encode_sync_message(anonymous));
    CHECK(session.status() == sync_status::failed);
    CHECK(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "a server cannot keep a push going for ever, or end it as done") {
    phone = open(place, {.max_replies = 10});
    put(phone, "a");
    const bytes unrelated = post(phone.message(app{}));
    CHECK(sync_through(phone, [&](const bytes&) { return unrelated; }).round_trips == 11);
    CHECK(sync_through(phone, [](const bytes&) { return bytes(20); }).status ==
          sync_status::failed);

    gossip::document<app> stranger({}, {.hash_key = "another account"});
    CHECK(sync_with(phone, stranger).status == sync_status::mismatch);
    CHECK(phone.has_unsent());
    CHECK(phone.refused().empty());
}

TEST_CASE_FIXTURE(scene, "later updates pass a refused one, which can be undone (rules D9, D12)") {
    write_on_server("locked");
    sync();
    put(phone, "before");
    const app rename = phone.update([](gossip::changes<app>& change) {
        change(&app::notes, [](note_map& all, auto id) { return all.erase(id, "locked"); });
        change(&app::notes, writing("renamed", "text"));
    });
    for (int i = 0; i < 60; ++i) put(phone, "later " + std::to_string(i));
    write_on_server("download");

    const result all = sync();
    CHECK(all.status == sync_status::rejected);
    CHECK(all.round_trips < 25);
    CHECK(on_server().size() == 63);
    CHECK_FALSE(on_server().contains("renamed"));
    CHECK(phone.state().notes.contains("download"));

    phone = open(place);
    CHECK(phone.refused() == std::vector{rename});
    std::set<std::string> changed;
    const auto watch =
        phone.watch(&app::notes, [&](const auto& each) { changed.insert(each.key); });
    auto running = phone.sync();
    phone.discard_refused();
    CHECK(changed == std::set<std::string>{"locked", "renamed"});
    CHECK(running.status() == sync_status::failed);
    CHECK(open(place).state() == server.state());
    CHECK(sync().status == sync_status::done);
}

TEST_CASE_FIXTURE(scene, "over a quota, the deletion that makes room arrives (rule D16)") {
    write_on_server("old", 3);
    sync();
    const auto within_quota = [&](const bytes& request) {
        return server.answer(request, [&](const app& news) {
            return crdt::join(on_server(), news.notes).size() <= 3;
        });
    };
    put(phone, "new");
    CHECK(sync_through(phone, within_quota).status == sync_status::rejected);
    phone.update(&app::notes, [](note_map& all, auto id) { return all.erase(id, "old"); });
    CHECK(sync_through(phone, within_quota).status == sync_status::done);
    CHECK(on_server().contains("new"));
    CHECK_FALSE(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "a sync stops after 64 refusals, and retries from anywhere (rule D16)") {
    is_closed = true;
    for (int i = 0; i < 150; ++i) put(phone, "locked " + std::to_string(i));
    put(phone, "allowed");
    write_on_server("download");
    for (const std::size_t refused : {64U, 128U, 151U}) {
        const result all = sync();
        CHECK(all.status == sync_status::rejected);
        CHECK(all.round_trips < 90);
        REQUIRE(phone.refused().size() == refused);
        CHECK(phone.state().notes.contains("download"));
    }

    refusals = 0;
    const std::size_t writes = place.appends + place.replaces;
    CHECK(sync().status == sync_status::rejected);
    CHECK(refusals == 64);
    CHECK(place.appends + place.replaces == writes);

    is_closed = false;
    for (int i = 0; i < 30 && !on_server().contains("allowed"); ++i) sync();
    CHECK(on_server().contains("allowed"));
}

TEST_CASE_FIXTURE(scene, "one sync delivers all that a server refused while it was closed") {
    is_closed = true;
    for (int i = 0; i < 200; ++i) put(phone, "note " + std::to_string(i));
    put_many(phone, "large");
    sync();
    is_closed = false;
    const result all = sync();
    CHECK(all.status == sync_status::done);
    CHECK(all.round_trips < 40);
    CHECK(server.state() == phone.state());
    CHECK_FALSE(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "no part of an update leaves that is refused in mid-session (rule D10)") {
    for (int i = 0; i < 40; ++i) write_on_server("shared " + std::to_string(i), 5);
    const app before = server.state();
    for (std::size_t moment = 0; moment < 12; ++moment) {
        CAPTURE(moment);
        place = {};
        phone = open(place);
        std::size_t trips = 0;
        sync_through(phone, [&](const bytes& request) {
            if (trips++ == moment)
                phone.update([](gossip::changes<app>& change) {
                    change(&app::notes, writing("locked", "text"));
                    for (int i = 0; i < 40; ++i)
                        change(&app::notes, writing("shared " + std::to_string(i), "part"));
                });
            return post(request);
        });
        CHECK(server.state() == before);
    }
}

TEST_CASE_FIXTURE(scene, "a session ends although both sides never stop writing") {
    write_on_server("shared", 50);
    int writes = 0;
    const result all = sync_through(phone, [&](const bytes& request) {
        for (int i = 0; i < 20; ++i) put(phone, "phone " + std::to_string(++writes));
        write_on_server("server " + std::to_string(writes));
        REQUIRE(writes < 2000);
        return post(request);
    });
    CHECK(all.status == sync_status::done);
    CHECK(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "of several large updates, only the forbidden one is refused (rule D11)") {
    put_many(phone, "allowed");
    const app forbidden = put_many(phone, "locked");
    put_many(phone, "allowed too");
    CHECK(sync().status == sync_status::rejected);
    CHECK(phone.refused() == std::vector{forbidden});
    phone.discard_refused();
    CHECK(sync().status == sync_status::done);
    CHECK(on_server().size() == 24);
    CHECK_FALSE(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "a large update is judged with the values that a later one has replaced") {
    write_on_server("shared", 30);
    sync();
    put(phone, "shared", std::string(300, 'a'), 30);
    app forbidden;
    SUBCASE("by an overwrite") { forbidden = put(phone, "shared", std::string(300, 'b'), 30); }
    SUBCASE("by an erase") {
        forbidden = phone.update([&](gossip::changes<app>& change) {
            for (const std::string& key : on_server().keys())
                change(&app::notes, [&](note_map& all, auto id) { return all.erase(id, key); });
            change(&app::notes, writing("padding", std::string(1000, 'x'), 12));
        });
    }
    const auto forbids_erasures_and_b = [&](const app& news) {
        const note_map after = crdt::join(on_server(), news.notes);
        for (const std::string& key : on_server().keys()) {
            if (!after.contains(key)) return false;
            for (const std::string& text : after.find(key)->value())
                if (text.starts_with('b')) return false;
        }
        return true;
    };
    for (int i = 0; i < 10 && phone.refused().empty(); ++i)
        sync_through(phone, [&](const bytes& request) {
            return server.answer(request, forbids_erasures_and_b);
        });
    CHECK(phone.refused() == std::vector{forbidden});
}

TEST_CASE_FIXTURE(scene, "a large update stays unsent if a later one hid it from the comparison") {
    for (std::size_t moment = 0; moment < 6; ++moment) {
        CAPTURE(moment);
        place = {};
        phone = open(place);
        server = gossip::document<app>({}, options);
        const app large = put_many(phone, "large");
        std::size_t trips = 0;
        sync_through(phone, [&](const bytes& request) {
            if (trips++ == moment)
                phone.update([&](gossip::changes<app>& change) {
                    for (const std::string& key : large.notes.keys())
                        change(&app::notes, [&](auto& all, auto id) { return all.erase(id, key); });
                    change(&app::notes, writing("locked", "text"));
                });
            return post(request);
        });
        sync();
        phone.discard_refused();
        CHECK((phone.has_unsent() || crdt::leq(large, server.state())));
    }
}

TEST_CASE_FIXTURE(scene, "a large update fills its messages although max_entry is small") {
    phone = open(place, {.max_message = 8192, .max_entry = 300});
    put(phone, "note", std::string(100, 'x'), 100);
    const result all = sync();
    CHECK(server.state() == phone.state());
    CHECK(all.round_trips < 20);
}

/// So many notes, by another writer.
app imported_notes(int count) {
    app all{};
    for (int i = 0; i < count; ++i)
        writing(std::to_string(i), std::string(100, 'i'))(all.notes, {5});
    return all;
}

TEST_CASE_FIXTURE(scene, "an import begins to arrive before any comparison (rule Y18)") {
    phone.merge(imported_notes(500));
    put(phone, "pushed first");
    auto session = phone.sync();
    for (int i = 0; i < 3; ++i) session.receive(post(*session.request()));
    CHECK(on_server().size() > 20);
    const result rest = sync();
    CHECK(rest.status == sync_status::done);
    CHECK(rest.traffic < wire::encoded_size(phone.state()) / 10 * 11);
    CHECK(server.state() == phone.state());
}

TEST_CASE_FIXTURE(scene, "no part of a refused update leaves in a piece (rule D19)") {
    phone.merge(imported_notes(500));
    phone.update(&app::notes, [](note_map& notes, crdt::replica_id id) {
        note_map delta = writing("allowed", std::string(1000, 'x'), 6)(notes, id);
        crdt::extend(delta, writing("locked", "text")(notes, id));
        return delta;
    });
    CHECK(sync().status == sync_status::rejected);
    CHECK(on_server().size() == 500);
}

TEST_CASE_FIXTURE(scene, "a first download goes on after each restart (rule Y20)") {
    server.merge(imported_notes(500));
    for (int i = 0; i < 10; ++i) {
        const std::size_t before = phone.state().notes.size();
        auto session = phone.sync();
        for (int trip = 0; trip < 2; ++trip) session.receive(post(*session.request()));
        phone = open(place);
        CHECK(phone.state().notes.size() > before + 20);
    }
    CHECK(sync().status == sync_status::done);
    CHECK(server.state() == phone.state());
}

TEST_CASE_FIXTURE(scene, "a refused import is listed, and holds no update back (rule D19)") {
    gossip::document<app> file;
    phone.merge(file.update({2}, &app::notes, writing("locked", "text", 40)));
    put_many(phone, "allowed");
    CHECK(sync().status == sync_status::rejected);
    CHECK(on_server().size() == 12);
    CHECK(phone.refused() == std::vector{file.state()});
    phone.discard_refused();
    CHECK(phone.state() == server.state());
}

TEST_CASE_FIXTURE(scene,
                  "an entry above the server's max_entry is refused until it shrinks (rule D11)") {
    server = gossip::document<app>({}, {.max_message = 8192, .max_entry = 2000});
    const app pushed = put(phone, "fits a message", std::string(3000, 'x'));
    const app large = put(phone, "fits no message", std::string(30'000, 'x'));
    put(phone, "small");
    CHECK(sync().status == sync_status::too_large);
    CHECK(on_server().keys() == std::vector<std::string>{"small"});
    CHECK(phone.refused() == std::vector{pushed, large});

    put(phone, "fits a message", "shorter");
    put(phone, "fits no message", "shorter");
    CHECK(sync().status == sync_status::done);
    CHECK_FALSE(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "a server with lower limits gets everything, and refuses nothing") {
    phone = open(place, {});
    server = gossip::document<app>({}, {.max_message = 8192, .max_entry = 2000});
    for (int i = 0; i < 40; ++i) put(phone, "note " + std::to_string(i), std::string(1000, 'x'));
    put_many(phone, "large");
    CHECK(sync().status == sync_status::done);
    CHECK(server.state() == phone.state());
    CHECK_FALSE(phone.has_unsent());
}

TEST_CASE_FIXTURE(
    scene, "updates that a compaction has folded arrive, unless they were tried and discarded") {
    gossip::detail::document_setup setup(next_seed());
    setup.min_log = setup.max_outbox = 1000;
    phone = document(memory_backend{&place}, setup, options);
    for (int i = 0; i < 200; ++i) put(phone, "note " + std::to_string(i));
    is_closed = true;
    CHECK(sync().status == sync_status::rejected);
    phone.discard_refused();
    CHECK(phone.state().notes.size() == 200 - 64);
    CHECK(phone.has_unsent());

    is_closed = false;
    CHECK(sync().status == sync_status::done);
    CHECK(server.state() == phone.state());
    CHECK_FALSE(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "a refused update can be discarded after many megabytes of new notes") {
    phone = open(place, {});
    server = gossip::document<app>();
    const app forbidden = put(phone, "locked");
    for (int i = 0; i < 120; ++i) put(phone, std::to_string(i), std::string(100'000, 'x'));
    CHECK(sync().status == sync_status::rejected);
    CHECK(on_server().size() == 120);
    CHECK(phone.refused() == std::vector{forbidden});
}

TEST_CASE_FIXTURE(scene, "a discard keeps what a merge brought and a refused update hid") {
    gossip::document<app> file;
    phone.merge(file.update({2}, &app::notes, writing("locked", "first")));
    file.update({2}, &app::notes, [](note_map& all, auto id) { return all.erase(id, "locked"); });
    phone.update([](gossip::changes<app>& change) {
        change(&app::notes, [](note_map& all, auto id) { return all.erase(id, "locked"); });
        change(&app::notes, writing("locked too", "text"));
    });
    CHECK_FALSE(phone.merge(file.state()));
    sync();
    phone.discard_refused();
    CHECK(phone.state() == file.state());
}

TEST_CASE_FIXTURE(scene, "what an older server takes in part stays unsent, and is not resent") {
    gossip::document<old_app> older({}, options);
    for (int i = 0; i < 300; ++i) add_new_mark(phone, "mark " + std::to_string(i));
    put(phone, "note");
    CHECK(sync_with(phone, older).status == sync_status::partial);
    CHECK(older.state().notes.contains("note"));
    phone = open(place);
    CHECK(phone.has_unsent());
    CHECK(phone.refused().empty());
    CHECK(sync_with(phone, older).traffic < 400);

    server.merge(converted<app>(older.state()));
    CHECK(sync().status == sync_status::done);
    CHECK(server.state() == phone.state());
    CHECK_FALSE(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "a large update removes nothing if the server cannot read its values") {
    write_on_server("old");
    sync();
    phone.update([](gossip::changes<app>& change) {
        change(&app::notes, [](note_map& all, auto id) { return all.erase(id, "old"); });
        change(&app::notes, writing("new", std::string(1000, 'x'), 12));
    });
    sync_through(phone, [&](const bytes& request) {
        gossip::detail::sync_request sent;
        gossip::detail::sync_reply reply;
        gossip::detail::decode_sync_message(request, sent);
        if (sent.exchange.delta.size() < 1000) return post(request);
        reply.request = wire::content_hash64(request);
        reply.step = sent.step;
        reply.outcome = gossip::detail::sync_outcome::unknown_values;
        return gossip::detail::encode_sync_message(reply);
    });
    CHECK(on_server().contains("old"));
    CHECK(phone.has_unsent());
}

TEST_CASE_FIXTURE(scene, "an older app learns that a newer server has its large update") {
    auto older = open<old_app>(place);
    put_many(older, "large");
    server.update({1}, &app::new_marks, [](mark_set& all, auto id) { return all.add(id, "new"); });
    CHECK(sync_with(older, server).status == sync_status::partial);
    CHECK_FALSE(older.has_unsent());
}

TEST_CASE_FIXTURE(scene, "an older app does not take a newer app's large update for sent") {
    phone.update(&app::new_marks,
                 [](mark_set& all, auto id) { return all.add(id, std::string(10'000, 'x')); });
    auto older = open<old_app>(place);
    sync_with(older, server);
    CHECK(older.has_unsent());
}

TEST_CASE_FIXTURE(scene, "an older app does not take a newer app's folded updates for sent") {
    gossip::detail::document_setup setup(next_seed());
    setup.min_log = setup.max_outbox = 500;
    phone = document(memory_backend{&place}, setup, options);
    add_new_mark(phone, "folded");
    for (int i = 0; i < 50; ++i) put(phone, "note");
    auto older = open<old_app>(place);
    sync_with(older, server);
    CHECK(older.has_unsent());
    phone = open(place);
    sync();
    CHECK(server.state().new_marks.contains("folded"));
    CHECK_FALSE(phone.has_unsent());
}

} // namespace stored_sync_test
