// SPDX-License-Identifier: Apache-2.0
// Documents without a hash_key stay apart, and a restored server is still refilled.
#include "../support/stored_notes.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace server_id_test {

using namespace stored_notes;
namespace detail = gossip::detail;
using enum sync_status;

/// Anna's phone has synced with her account. Bert's account is on the same service.
struct accounts {
    memory_place phone_place, annas_place, berts_place;
    document phone = open(phone_place);
    document annas = open(annas_place);
    document berts = open(berts_place);

    accounts() {
        put(berts, "Bert's list");
        put(phone, "Anna's diary");
        REQUIRE(sync_with(phone, annas).status == done);
    }
    void check_apart() const {
        CHECK(berts.state().notes.keys() == std::vector<std::string>{"Bert's list"});
        CHECK_FALSE(phone.state().notes.contains("Bert's list"));
    }
};

/// The record that release 0.9 has for this state. It names no id.
memory_place place_of_0_9(const app& state) {
    const detail::document_record empty(
        static_cast<std::uint32_t>(wire::keyed_hasher(bytes()).id()));
    const detail::document_record record = empty.rewritten(wire::encode(state), {}, 0);
    return {{{"document", {record.bytes().begin(), record.bytes().end()}}}};
}
/// A state with one note, which so many devices have written.
app written_by(std::uint64_t first_id, std::uint64_t count, app from = {}) {
    gossip::document<app> all(std::move(from));
    for (std::uint64_t id = first_id; id < first_id + count; ++id)
        all.update({id}, &app::notes, writing("old", "text"));
    return all.state();
}
bool has_text(const bytes& message, std::string_view text) {
    return !std::ranges::search(message, std::as_bytes(std::span(text))).empty();
}
/// Each document syncs with the next one. All of them answer before any of them gets its reply.
void sync_at_once(std::vector<document>& ring) {
    std::deque<document::session> sessions;
    for (document& each : ring) sessions.push_back(each.sync());
    const auto is_running = [](const document::session& each) { return each.status() == running; };
    while (std::ranges::any_of(sessions, is_running)) {
        std::vector<bytes> replies(ring.size());
        for (std::size_t i = 0; i < ring.size(); ++i)
            if (const auto request = sessions[i].request())
                replies[i] = ring[(i + 1) % ring.size()].answer(*request);
        for (std::size_t i = 0; i < ring.size(); ++i)
            if (!replies[i].empty()) sessions[i].receive(replies[i]);
    }
    for (const document::session& each : sessions) CHECK(each.status() == done);
}

TEST_CASE_FIXTURE(accounts, "a device sends nothing to another account (rules D17, D18, Y15)") {
    SUBCASE("without unsent updates") {}
    SUBCASE("with unsent updates") { put(phone, "Anna's secret"); }
    SUBCASE("after a compaction") {
        phone = open(phone_place);
        put(phone, "Anna's secret");
    }
    phone = open(phone_place);
    const result refused = sync_through(phone, [&](const bytes& request) {
        CHECK_FALSE(has_text(request, "Anna's"));
        return berts.answer(request);
    });
    CHECK(refused.status == mismatch);
    CHECK(refused.round_trips == 1);
    check_apart();
    CHECK(phone.refused().empty());

    annas = open(annas_place);
    CHECK(sync_with(phone, annas).status == done);
    CHECK(annas.state() == phone.state());
    CHECK(phone.server_id() == annas.server_id());
    CHECK(phone.server_id() != berts.server_id());
}

TEST_CASE_FIXTURE(accounts, "a session that changes its account midway merges nothing (rule Y15)") {
    for (std::size_t moment = 0; moment < 5; ++moment) {
        CAPTURE(moment);
        put(phone, "Anna's secret");
        put_many(phone, "Anna's photo");
        put(annas, "from her laptop");
        std::size_t trips = 0;
        const auto post = [&](const bytes& request) {
            return (trips++ < moment ? annas : berts).answer(request);
        };
        CHECK(sync_through(phone, post).status == mismatch);
        check_apart();
    }
}

TEST_CASE_FIXTURE(accounts, "live messages stay within their account (rule Y15)") {
    memory_place laptop_place, new_place;
    document laptop = open(laptop_place), unsynced = open(new_place);
    sync_with(laptop, berts);
    const auto status_at = [](document& receiver, const bytes& message) {
        return gossip::reply_status(receiver.answer(message));
    };
    const bytes from_anna = phone.message(put(phone, "Anna's secret"));
    CHECK(status_at(berts, from_anna) == mismatch);
    CHECK(status_at(laptop, from_anna) == mismatch);
    CHECK(status_at(phone, laptop.message(laptop.state())) == mismatch);
    CHECK(status_at(phone, berts.message(berts.state())) == mismatch);
    check_apart();

    CHECK(status_at(annas, from_anna) == done);
    CHECK(status_at(phone, annas.message(put(annas, "notice"))) == done);
    CHECK(status_at(annas, unsynced.message(put(unsynced, "first words"))) == done);
    CHECK(unsynced.server_id() == 0);
}

TEST_CASE_FIXTURE(accounts, "an account refuses live messages before its first sync (rule Y15)") {
    SUBCASE("if it is new") {}
    SUBCASE("if it is from 0.9") { berts = open(berts_place = place_of_0_9(berts.state())); }
    const bytes from_anna = phone.message(put(phone, "Anna's secret"));
    CHECK(gossip::reply_status(berts.answer(from_anna)) == mismatch);
    check_apart();
}

TEST_CASE("documents that never sync exchange live messages") {
    memory_place phone_place, laptop_place;
    document phone = open(phone_place), laptop = open(laptop_place);
    gossip::document<app> tab;
    for (const bytes& message :
         {phone.message(put(phone, "phone")), laptop.message(put(laptop, "laptop")),
          tab.message(tab.update(&app::notes, writing("tab", "text")))}) {
        phone.answer(message);
        laptop.answer(message);
        tab.answer(message);
    }
    CHECK(tab.state().notes.size() == 3);
    CHECK(phone.state() == tab.state());
    CHECK(laptop.state() == tab.state());
}

TEST_CASE_FIXTURE(accounts, "a plain document keeps to its server, and can be given its id") {
    gossip::document<app> tab;
    const auto sync_tab = [&](document& server) {
        gossip::sync_session session(tab);
        while (const auto request = session.request()) session.receive(server.answer(*request));
        return session.status();
    };
    CHECK(sync_tab(annas) == done);
    CHECK(sync_tab(berts) == mismatch);
    tab = gossip::document<app>(tab.state(), {.server_id = tab.server_id()});
    CHECK(sync_tab(berts) == mismatch);
    check_apart();

    gossip::document<app> other_server({}, {.server_id = 7});
    CHECK(sync_with(phone, other_server).status == mismatch);
    tab.forget_server();
    CHECK(sync_tab(berts) == done);
}

TEST_CASE_FIXTURE(accounts, "a device that forgets its server keeps to the next one") {
    phone.forget_server();
    phone = open(phone_place);
    CHECK(phone.server_id() == 0);
    CHECK(sync_with(phone, berts).status == done);
    CHECK(berts.state().notes.contains("Anna's diary"));
    CHECK(sync_with(phone, annas).status == mismatch);
}

TEST_CASE_FIXTURE(accounts, "a server that names no id syncs as in release 0.9") {
    gossip::document<app> plain({}, options);
    put(phone, "unsent");
    CHECK(sync_with(phone, plain).status == done);
    CHECK(plain.state() == phone.state());
    CHECK(phone.server_id() == annas.server_id());
}

TEST_CASE_FIXTURE(accounts, "only unsent updates without a hash_key cost a round trip (rule D18)") {
    CHECK(sync_with(phone, annas).round_trips == 1);
    put(phone, "unsent");
    CHECK(sync_with(phone, annas).round_trips == 3);

    phone = open(phone_place = {}, {.hash_key = "anna", .server_id = 1});
    annas = open(annas_place = {}, {.hash_key = "anna", .server_id = 2});
    for (int i = 0; i < 2; ++i) {
        put(phone, "unsent");
        CHECK(sync_with(phone, annas).round_trips == 2);
    }
    CHECK(phone.state() == annas.state());
    CHECK(phone.server_id() == 0);
}

TEST_CASE_FIXTURE(accounts, "an id is stored before it is named or relied on (rule D17)") {
    memory_place place;
    document laptop = open(place);
    const memory_place before = berts_place;
    bytes damaged = *laptop.sync().request();
    damaged.back() ^= std::byte{1};
    berts.answer(damaged);
    CHECK(berts_place.records == before.records);

    for (memory_place* full : {&berts_place, &place}) {
        full->fails = true;
        CHECK_THROWS_AS(sync_with(laptop, berts), storage::store_failure);
        CHECK(laptop.server_id() == 0);
        CHECK(laptop.state() == app{});
        full->fails = false;
    }
    CHECK(sync_with(laptop, berts).status == done);
    CHECK(open(place).server_id() == open(berts_place).server_id());
}

TEST_CASE_FIXTURE(accounts, "a backup from before a server's first sync has its id (rule D17)") {
    const memory_place backup = berts_place;
    memory_place place;
    document laptop = open(place);
    put(laptop, "later");
    sync_with(laptop, berts);
    berts = open(berts_place = backup);
    CHECK(gossip::reply_status(berts.answer(laptop.message(put(laptop, "live")))) == done);
    CHECK(sync_with(laptop, berts).status == done);
    CHECK(berts.state() == laptop.state());
}

TEST_CASE_FIXTURE(accounts, "a server that has lost its folder is refilled under a given id") {
    annas = open(annas_place = {});
    CHECK(sync_with(phone, annas).status == mismatch);
    memory_place place;
    document newcomer = open(place);
    sync_with(newcomer, annas);

    annas = open(annas_place, {.server_id = phone.server_id()});
    CHECK(sync_with(phone, annas).status == done);
    annas = open(annas_place);
    CHECK(sync_with(newcomer, annas).status == done);
    CHECK(newcomer.state() == phone.state());
    CHECK(newcomer.server_id() == phone.server_id());
}

TEST_CASE("devices refill a server that is restored from a backup of 0.9 (rule Y16)") {
    for (const std::uint64_t writers : {1U, 2000U}) {
        CAPTURE(writers);
        const app backup = written_by(1, writers);
        const app upgraded = written_by(5000, 3, backup);
        memory_place place = place_of_0_9(upgraded), phone_place, laptop_place;
        document server = open(place), phone = open(phone_place), laptop = open(laptop_place);
        put(phone, "accepted");
        for (document* each : {&phone, &laptop}) sync_with(*each, server);
        put(phone, "unsent");

        server = open(place = place_of_0_9(backup));
        gossip::document<app> older;
        server.answer(older.message(older.update(&app::notes, writing("from 0.9", "text"))));
        server = open(place);
        for (document* each : {&phone, &laptop}) {
            CHECK(sync_with(*each, server).status == done);
            CHECK(each->server_id() == server.server_id());
        }
        CHECK(server.state().notes.size() == 4);
        CHECK(server.state() == laptop.state());
    }
}

TEST_CASE("accounts stay apart although they began with the same template (rule Y16)") {
    const app shared = written_by(1, 1);
    memory_place annas_place = place_of_0_9(written_by(10, 1, shared)), berts_place, phone_place;
    document annas = open(annas_place), phone = open(phone_place);
    sync_with(phone, annas);
    SUBCASE("in 0.9") { berts_place = place_of_0_9(written_by(20, 1, shared)); }
    SUBCASE("in 0.9, which has left one empty") { berts_place = place_of_0_9({}); }
    SUBCASE("in 1.0") { open(berts_place).merge(shared); }
    document berts = open(berts_place);
    CHECK(sync_with(phone, berts).status == mismatch);
}

TEST_CASE_FIXTURE(accounts, "documents that both serve and sync come to share one id (rule Y16)") {
    memory_place place;
    document cloud = open(place);
    CHECK(sync_with(annas, cloud).status == done);
    CHECK(gossip::reply_status(annas.answer(phone.message(put(phone, "live")))) == done);
    CHECK(sync_with(phone, annas).status == done);
    CHECK(sync_with(phone, cloud).status == done);
    CHECK(sync_with(cloud, phone).status == done);
    CHECK(sync_with(annas, phone).status == done);
    CHECK(sync_with(annas, berts).status == mismatch);
    CHECK(sync_with(cloud, berts).status == mismatch);
    check_apart();
}

TEST_CASE("peers whose first syncs cross come to share one id (rule Y16)") {
    for (const std::size_t count : {2U, 2U, 2U, 3U, 3U, 5U}) {
        CAPTURE(count);
        std::vector<memory_place> places(count);
        std::vector<document> ring;
        ring.reserve(count);
        for (memory_place& place : places) ring.push_back(open(place));
        for (std::size_t round = 0; round < count; ++round) {
            for (document& each : ring) put(each, "note");
            sync_at_once(ring);
        }
        for (document& each : ring) {
            CHECK(sync_with(each, ring.front()).status == done);
            CHECK(each.server_id() == ring.front().server_id());
        }
    }
}

TEST_CASE_FIXTURE(accounts, "clients follow a device through each change of its id (rule Y16)") {
    memory_place watch_place, cloud_place;
    document watch = open(watch_place), cloud = open(cloud_place);
    sync_with(watch, phone);
    sync_with(annas, cloud);
    sync_with(phone, annas);
    phone = open(phone_place);
    CHECK(gossip::reply_status(phone.answer(watch.message(put(watch, "live")))) == done);
    CHECK(sync_with(watch, phone).status == done);
    CHECK(watch.server_id() == cloud.server_id());
}

TEST_CASE_FIXTURE(accounts, "a server that keeps changing its id cannot bloat a record") {
    std::vector<std::size_t> sizes;
    detail::sync_reply reply;
    reply.capabilities = detail::sync_capability::server_id;
    for (std::uint64_t id = 1; id <= 40; ++id) {
        reply.server.former = phone.server_id();
        reply.server.id = id;
        phone = open(phone_place); // so that the next write compacts
        sync_through(phone, [&](const bytes&) { return detail::encode_sync_message(reply); });
        REQUIRE(phone.server_id() == id);
        sizes.push_back(phone_place.records.at("document").size());
    }
    CHECK(sizes.back() == sizes[30]);
}

TEST_CASE_FIXTURE(accounts, "clients do not follow a document that forgets its server") {
    memory_place place;
    document cloud = open(place);
    SUBCASE("if it has one") { sync_with(annas, cloud); }
    SUBCASE("if it has only served") {}
    SUBCASE("if it is from 0.9") { annas = open(annas_place = place_of_0_9(annas.state())); }
    annas.forget_server();
    CHECK(annas.server_id() == 0);
    CHECK(sync_with(annas, berts).status == done);
    put(phone, "Anna's secret");
    CHECK(sync_with(phone, annas).status == mismatch);
    CHECK_FALSE(annas.state().notes.contains("Anna's secret"));
    CHECK_FALSE(phone.state().notes.contains("Bert's list"));
}

TEST_CASE_FIXTURE(accounts, "a server that refuses its own id cannot keep a session going") {
    phone = open(phone_place, {.max_replies = 10});
    detail::sync_reply reply;
    reply.capabilities = detail::sync_capability::server_id;
    reply.outcome = detail::sync_outcome::other_hash_key;
    reply.server.id = phone.server_id();
    const auto post = [&](const bytes&) { return detail::encode_sync_message(reply); };
    CHECK(sync_through(phone, post).status == failed);
    put(phone, "unsent");
    CHECK(sync_through(phone, post).status == failed);
    CHECK(phone.has_unsent());
}

} // namespace server_id_test
