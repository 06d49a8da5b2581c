// SPDX-License-Identifier: Apache-2.0
// What a link lets its user see and change (rule S10), and whose folder it syncs (S18).
#include "../support/link_framing.hpp"
#include "../support/linked_sets.hpp"

#include <doctest/doctest.h>

#include <stdexcept>
#include <string>

namespace set_rights_test {

using namespace linked_sets;
using enum document_status;

permissions of_user(const std::string& user) {
    return {.user = user, .rights = {{user + "/", right::erase}, {"team/", right::write}}};
}

TEST_CASE("set: default permissions grant nothing, and the device learns why nothing is saved") {
    node phone(1), server(2);
    server.put("plans", "title");
    phone.put("offline", "title");
    connection line(phone, server, permissions{});
    rest(line);
    phone.put("online", "title");
    rest(line);

    CHECK(server->names() == strings{"plans"});
    CHECK(phone->unsent() == strings{"offline", "online"});
    CHECK(phone->status("plans") == absent);
    CHECK(line.client_end.problems().size() == 2);
    CHECK_FALSE(line.all_to_client.contains("plans"));
    CHECK_FALSE(line.all_to_server.contains("line"));
    phone->forget("online");
    CHECK_FALSE(line.client_end.problems().contains("online"));
}

TEST_CASE("set: an unreadable document changes no byte that a user gets (rule S10)") {
    const auto transcript = [](bool has_secrets) {
        node phone(1), colleague(2), server(3);
        server.put("team/a", "title");
        connection line(phone, server, of_user("anna")),
            other(colleague, server, of_user("annabel"));
        rest(line, other);
        if (has_secrets) {
            colleague.put("annabel/diary", "title");
            colleague->announce("annabel/diary", "cursor");
            rest(line, other);
            colleague->erase("annabel/diary");
        }
        rest(line, other);
        return line.all_to_client;
    };
    CHECK(transcript(true) == transcript(false));
}

TEST_CASE("set: a key without a final slash is one name, and the highest right counts") {
    node phone(1), server(2);
    for (const char* name : {"plan", "plan/b", "plans", "team/a", "team/x/b"})
        server.put(name, "k");
    connection line(phone, server,
                    {.user = "anna",
                     .rights = {{"plan", right::read},
                                {"team/", right::write},
                                {"team/x/", right::read},
                                {"team/a", right::erase}}});
    CHECK(line.client_end.right_on("plan") == right::none);
    rest(line);
    CHECK(phone->names() == strings{"plan", "team/a", "team/x/b"});
    CHECK(line.client_end.right_on("plan") == right::read);
    CHECK(line.client_end.right_on("team/x/b") == right::write);
    CHECK(line.client_end.right_on("team/a") == right::erase);
    CHECK(server->names("plan") == strings{"plan/b"});
}

TEST_CASE("set: rights that cannot mean what they say are refused") {
    node server(1);
    const auto serve = [&](permissions granted) {
        return server->serve(std::move(granted), [](auto) {});
    };
    using std::invalid_argument;
    CHECK_THROWS_AS(serve({.rights = {{"", right::read}}}), invalid_argument);
    CHECK_THROWS_AS(serve({.rights = {{"a/", right::read}, {"a/b", right::none}}}),
                    invalid_argument);
    CHECK_THROWS_AS(serve({.rights = {{"a", right::none}}, .everywhere = right::read}),
                    invalid_argument);
    CHECK_THROWS_AS(serve({.user = std::string(256, 'u')}), invalid_argument);
    CHECK_THROWS_AS(serve({.rights = {{"anna/", right::write}}}), invalid_argument);
    permissions many;
    for (int i = 0; i < 4200; ++i)
        many.rights[std::string(250, 'k') + std::to_string(i)] = right::read;
    CHECK_THROWS_AS(serve(many), invalid_argument);
    CHECK_THROWS_AS(void(server->connect(nullptr)), invalid_argument);
    CHECK(serve({.rights = {{"a/", right::none}}}).reason().empty());
}

TEST_CASE("set: the longest list of rights arrives") {
    node phone(1), server(2);
    permissions many;
    for (int i = 0; i < 4000; ++i)
        many.rights[std::string(250, 'k') + std::to_string(i)] = right::read;
    server.put(many.rights.begin()->first, "title");
    connection line(phone, server, many);
    rest(line);
    CHECK(phone->names() == server->names());
}

TEST_CASE("set: a write needs the right, and then the consent of accept") {
    node phone(1), reader(2), server(3);
    strings asked;
    permissions granted{.user = "anna",
                        .rights = {{"team/", right::write}, {"news/", right::read}}};
    granted.accept = [&](std::string_view name, const note& state, const note& news) {
        asked.emplace_back(name);
        return !news.fields.contains("locked") && state.fields.size() < 2;
    };
    connection line(phone, server, granted), other(reader, server);
    rest(line, other);
    phone.put("news/a", "title");
    for (const char* key : {"one", "locked", "two", "three"}) {
        phone.put("team/a", key);
        rest(line, other);
    }
    CHECK(asked == strings(4, "team/a"));
    CHECK(reader->names() == strings{"team/a"});
    CHECK(reader.keys("team/a") == strings{"one", "two"});
    CHECK(phone->status("news/a") == refused);
    CHECK(phone->status("team/a") == refused);

    for (const char* name : {"news/a", "team/a"}) phone->open(name)->discard_refused();
    rest(line, other);
    CHECK(phone->status("news/a") == absent);
    CHECK(phone->status("team/a") == saved);
    CHECK(phone.state("team/a") == server.state("team/a"));
}

TEST_CASE("set: a message about an unreadable name ends the link, whether or not it exists") {
    using namespace link_framing;
    node server(1);
    const note delta = server.put("secret", "title");
    for (const kind what : {push, fetch, request, erase, change, announce})
        for (const char* name : {"secret", "nothing"}) {
            CAPTURE(what);
            std::vector<bytes> sent;
            auto link =
                server->serve(of_user("anna"), [&](auto stream) { sent = bodies_of(stream); });
            framer frame;
            REQUIRE(link.receive(frame(body_of(client_hello, {}, bytes{std::byte{1}}))));
            server->flush();
            sent.clear();
            CHECK_FALSE(link.receive(frame(body_of(what, name, wire::encode_nested(delta)))));
            server->flush();
            CHECK(sent.empty());
        }
    CHECK(server->names() == strings{"secret"});
}

/// Anna's phone has synced, and has an unsent update in a shared folder.
struct signed_in {
    node phone{1}, server{2};

    signed_in() {
        phone.put("team/a", "synced");
        connection first(phone, server, of_user("anna"));
        rest(first);
        first.client_end = {};
        phone.put("team/a", "unsent");
        phone.crash();
        phone.start();
        phone->announce("team/a", "cursor");
    }
    void check_refused(node& other, const std::string& user) {
        other.put("team/b", "theirs");
        connection line(phone, other, of_user(user));
        other.put("team/a", "live");
        rest(line);
        CHECK(line.client_end.is_mismatch());
        CHECK_FALSE(line.all_to_server.contains("team"));
        CHECK(phone->names() == strings{"team/a"});
        CHECK(phone.keys("team/a") == strings{"synced", "unsent"});
    }
    void check_accepted(node& other, const std::string& user) {
        connection line(phone, other, of_user(user));
        rest(line);
        CHECK(line.client_end.is_synced());
        CHECK(other.state("team/a") == phone.state("team/a"));
    }
};

TEST_CASE_FIXTURE(signed_in, "set: another user on the same folder uploads nothing (rule S18)") {
    check_refused(server, "bert");
    phone->forget_server();
    check_accepted(server, "bert");
    phone.restart();
    connection again(phone, server, of_user("anna"));
    rest(again);
    CHECK(again.client_end.reason().contains("another user"));
}

TEST_CASE_FIXTURE(signed_in, "set: another server gets nothing, unless it is given the id") {
    node other(3);
    check_refused(other, "anna");
    other.options.sync.server_id = phone->server_id();
    other.restart();
    CHECK(other->server_id() == server->server_id());
    other.options = {};
    other.restart();
    check_accepted(other, "anna");
    CHECK(phone->server_id() == server->server_id());
}

TEST_CASE_FIXTURE(signed_in, "set: a folder whose account a salvage has lost uploads nothing") {
    phone.set.reset();
    phone.disk.files().remove("/set/catalogue");
    phone.set.emplace(note_set::salvage(phone.backend(), gossip::test_seed{9}));
    check_refused(server, "bert");
    phone->forget_server();
    check_accepted(server, "anna");
}

TEST_CASE_FIXTURE(signed_in,
                  "set: a folder that moves to another account lists what has not moved") {
    phone.put("anna/diary", "title");
    check_accepted(server, "anna");
    phone->forget_server();
    phone.crash();
    phone.start();
    CHECK(phone->unsent() == strings{"anna/diary", "team/a"});
    node other(3);
    check_accepted(other, "bert");
    CHECK(phone->unsent() == strings{"anna/diary"});
}

TEST_CASE_FIXTURE(signed_in, "set: forget_server ends the link, and makes erasures unsent") {
    phone->erase("anna/old");
    connection line(phone, server, of_user("anna"));
    rest(line);
    REQUIRE(phone->unsent().empty());
    phone->forget_server();
    CHECK_FALSE(line.client_end.is_open());
    CHECK(phone->unsent() == strings{"anna/old", "team/a"});
}

TEST_CASE("set: a device goes by its server's id, even if it has served before") {
    node tablet(1), phone(2), server(3);
    connection local(tablet, phone), remote(phone, server);
    rest(local, remote);
    CHECK(phone->server_id() == server->server_id());
}

TEST_CASE_FIXTURE(signed_in, "set: a server keeps its id through a crash") {
    server.crash();
    server.start();
    check_accepted(server, "anna");
}

TEST_CASE_FIXTURE(signed_in, "set: a device may use any server of a chain") {
    node second(3), third(4), stranger(5);
    const connection gives_an_id(stranger, third);
    connection far(third, second, as_server{});
    rest(far);
    connection near(server, second, as_server{});
    rest(far, near);
    check_accepted(third, "anna");
}

TEST_CASE_FIXTURE(signed_in, "set: a device that serves its peers passes on its server's id") {
    node tablet(3);
    connection local(tablet, phone, of_user("anna"));
    rest(local);
    connection remote(tablet, server, of_user("anna"));
    rest(remote);
    CHECK(remote.client_end.is_synced());
    CHECK(server.keys("team/a") == strings{"synced", "unsent"});
}

TEST_CASE("set: a server with another type of state does not bind the folder") {
    testing::disk disk(1);
    const auto in = [&](const char* folder) {
        return storage::basic_file_backend(folder, 9999, disk.files());
    };
    gossip::document_set<crdt::text> texts(in("/texts"), gossip::test_seed{1});
    gossip::document_set<decltype(note::fields)> maps(in("/maps"), gossip::test_seed{2});
    auto client = texts.connect([](auto) {});
    const auto server = maps.serve({}, [&](auto stream) { CHECK_FALSE(client.receive(stream)); });
    maps.flush();
    CHECK(client.reason().contains("type of state"));
    CHECK(texts.server_id() == 0);
}

} // namespace set_rights_test
