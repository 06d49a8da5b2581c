// SPDX-License-Identifier: Apache-2.0
// A link's framing and flow control, and how it ends.
#include "../support/link_framing.hpp"
#include "../support/linked_sets.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <string>

namespace set_link_test {

using namespace linked_sets;
using link_framing::body_of;
using enum document_status;

constexpr std::size_t window = 256 << 10;

/// A client that the test plays by hand.
struct raw_client {
    bytes received;
    link_framing::framer frame;
    gossip::set_link link;

    explicit raw_client(node& server)
        : link(server->serve(everything, [this](auto stream) { received.append_range(stream); })) {
        REQUIRE(send(body_of(link_framing::client_hello, {}, bytes{std::byte{1}})));
    }
    bool send(const bytes& body) { return link.receive(frame(body)); }
};

struct linked_pair {
    node phone{1}, server{2};
    std::optional<connection> line{std::in_place, phone, server};

    linked_pair() {
        phone.put("a", "first");
        rest(*line);
    }
    void reconnect(const permissions& granted = everything) {
        line.emplace(phone, server, granted);
        rest(*line);
    }
};

TEST_CASE_FIXTURE(linked_pair, "set: a link takes its bytes one at a time") {
    server.put("b", "long", std::string(2000, 'l'));
    server->flush();
    for (const std::byte each : std::exchange(line->to_client, {})) {
        REQUIRE(phone->status("b") == absent);
        if (!line->client_end.receive({&each, 1})) FAIL(line->client_end.reason());
    }
    CHECK(phone.state("b") == server.state("b"));
}

TEST_CASE_FIXTURE(linked_pair, "set: a lost, repeated or changed message ends the link") {
    server.put("a", "second");
    server->flush();
    const bytes message = line->to_client;
    SUBCASE("lost") { line->to_client.clear(); }
    SUBCASE("repeated") { line->to_client.append_range(message); }
    SUBCASE("changed") { line->to_client[10] ^= std::byte{1}; }
    server.put("a", "third");
    rest(*line);
    CHECK(line->client_end.reason().contains("lost or changed"));
    CHECK_FALSE(line->client_end.is_synced());
    CHECK_FALSE(line->client_end.is_mismatch());
    reconnect();
    CHECK(phone.keys("a") == strings{"first", "second", "third"});
}

TEST_CASE_FIXTURE(linked_pair, "set: replies out of their order end the link") {
    for (const char* name : {"b", "c"}) server.put(name, "body", std::string(70'000, 'l'));
    line.emplace(phone, server);
    const auto asks_for_a_session = [&] {
        phone->flush();
        return std::ranges::contains(link_framing::bodies_of(line->to_server),
                                     link_framing::request, link_framing::kind_of);
    };
    while (!asks_for_a_session()) REQUIRE(line->trip());
    const auto earlier = link_framing::bodies_of(gossip::detail::bytes_of(line->all_to_client));
    line->upward();
    server->flush();
    const auto replies = link_framing::bodies_of(line->to_client);
    REQUIRE(replies.size() == 2);
    link_framing::framer frame{static_cast<std::uint32_t>(earlier.size())};
    CHECK_FALSE(line->client_end.receive(frame(replies[1])));
    CHECK(line->client_end.reason().contains("protocol"));
}

TEST_CASE_FIXTURE(linked_pair, "set: a comparison that finds nothing for long ends the link") {
    server.put("b", "title");
    line.emplace(phone, server);
    REQUIRE(line->downward());
    link_framing::framer frame{1};
    const bytes no_answers = body_of(link_framing::compare, {}, bytes(1));
    for (int turn = 0; line->client_end.is_open(); ++turn) {
        REQUIRE(turn < 200);
        phone->flush();
        static_cast<void>(line->client_end.receive(frame(no_answers)));
    }
    CHECK(line->client_end.reason() == "the comparison does not end");
}

TEST_CASE("set: a link names a peer of the wrong role or protocol") {
    node one(1), other(2);
    gossip::set_link near, far;
    const auto to_near = [&](auto stream) { CHECK_FALSE(near.receive(stream)); };
    std::string_view expected;
    SUBCASE("two clients") {
        near = one->connect([](auto) {});
        far = other->connect(to_near);
        expected = "both sides connect";
    }
    SUBCASE("two servers") {
        near = one->serve({}, [](auto) {});
        far = other->serve({}, to_near);
        expected = "both sides serve";
    }
    SUBCASE("a line of text") {
        near = one->serve({}, [](auto) {});
        to_near(gossip::detail::bytes_of("anna\n"));
        expected = "first bytes";
    }
    SUBCASE("a huge length") {
        near = one->serve({}, [](auto) {});
        to_near(gossip::detail::bytes_of("\xff\xff\xff\x7f"));
        expected = "too long";
    }
    other->flush();
    CHECK(near.reason().contains(expected));
}

TEST_CASE("set: a link skips kinds that it does not know, and credits them") {
    node server(1);
    raw_client client(server);
    for (int i = 0; i < 20; ++i) REQUIRE(client.send(body_of(200, {}, bytes(20'000))));
    REQUIRE(client.send(body_of(link_framing::probe, {}, bytes(4))));
    REQUIRE(client.send(body_of(link_framing::fetch, "a")));
    server->flush();
    const auto sent = link_framing::bodies_of(client.received);
    REQUIRE(sent.size() == 3);
    CHECK(link_framing::kind_of(sent[1]) == link_framing::reply);
    CHECK(link_framing::kind_of(sent[2]) == link_framing::credit);
}

TEST_CASE_FIXTURE(linked_pair, "set: a reader that stalls costs bounded memory, and catches up") {
    for (int i = 0; i < 60; ++i) {
        server.put(std::to_string(i % 3), std::to_string(i), std::string(20'000, 'v'));
        server->flush();
        REQUIRE(line->to_client.size() < window + 21'000);
        REQUIRE(set_access::inside(line->server_end).output().change_bytes() <= window);
    }
    rest(*line);
    for (const char* name : {"0", "1", "2"}) CHECK(phone.state(name) == server.state(name));
}

TEST_CASE("set: a client that asks and never reads gets one window, and is cut off") {
    node server(1);
    const std::string name(200, 'n');
    server.put(name, "body", std::string(60'000, 'v'));
    raw_client client(server);
    std::size_t asked = 0;
    for (; client.send(body_of(link_framing::fetch, name)); asked += name.size()) {
        server->flush();
        REQUIRE(asked < 2 * window);
    }
    CHECK(asked > window / 2);
    CHECK(client.received.size() < window + 61'000);
}

TEST_CASE("set: only a client that reads can give credit (rule S15)") {
    node server(1);
    server.put("a", "body", std::string(60'000, 'v'));
    raw_client client(server), twin(server);
    const auto token_after_fetch = [&](raw_client& asking) {
        REQUIRE(asking.send(body_of(link_framing::fetch, "a")));
        server->flush();
        const bytes last = link_framing::bodies_of(asking.received).back();
        REQUIRE(link_framing::kind_of(last) == link_framing::probe);
        return bytes(last.begin() + 1, last.end());
    };
    const bytes first = token_after_fetch(client);
    REQUIRE(client.send(body_of(link_framing::credit, {}, first)));
    token_after_fetch(client);
    CHECK_FALSE(client.send(body_of(link_framing::credit, {}, first)));
    token_after_fetch(twin);
    CHECK_FALSE(twin.send(body_of(link_framing::credit, {}, first)));
}

TEST_CASE("set: questions about absent documents close no other") {
    node server(1, {.cache_bytes = 0});
    server.put("a", "title");
    raw_client client(server);
    for (int i = 0; i < 40; ++i)
        REQUIRE(client.send(body_of(link_framing::push, std::to_string(i))));
    for (int i = 0; i < 40; ++i)
        REQUIRE(client.send(body_of(link_framing::request, std::to_string(i))));
    CHECK(server.inside().cache().find("a") != nullptr);
}

TEST_CASE("set: a server keeps the documents of running sessions open (rule S2)") {
    const gossip::set_options small{.sync = {.max_message = 8192}, .cache_bytes = 0};
    node server(1, small), phone(2, small), laptop(3, small);
    for (int i = 0; i < 12; ++i)
        for (const char* folder : {"phone/", "laptop/"})
            server.put(folder + std::to_string(i), "body", std::string(5000, 'v'));
    connection one(phone, server, {.rights = {{"phone/", right::read}}}),
        other(laptop, server, {.rights = {{"laptop/", right::read}}});
    std::size_t most_open = 0;
    while (!one.client_end.is_synced() || !other.client_end.is_synced()) {
        one.trip();
        other.trip();
        server->flush();
        most_open = std::max(most_open, server.inside().cache().size());
    }
    CHECK(most_open == 24);
    rest(one, other);
    CHECK(server.inside().cache().size() == 16);
}

TEST_CASE_FIXTURE(linked_pair,
                  "set: keystrokes of one trip are one push, and one write each (rule S14)") {
    node reader(3);
    connection reading(reader, server);
    rest(reading);
    const auto entries_of = [](node& at) {
        int count = 0;
        at.inside().open("a")->store().record().for_each_value([&](const auto&) { ++count; });
        return count;
    };
    const int at_server = entries_of(server);
    for (int i = 0; i < 10; ++i) phone.type("a", "x");
    CHECK(rest(*line, reading) == 1);
    CHECK(entries_of(server) == at_server + 1);

    const int at_reader = entries_of(reader);
    for (int i = 0; i < 10; ++i) server.type("a", "y");
    rest(*line, reading);
    CHECK(entries_of(reader) == at_reader + 1);
    CHECK(reader.state("a") == server.state("a"));
}

TEST_CASE_FIXTURE(linked_pair,
                  "set: a failed write of the server acknowledges nothing (rule S16)") {
    server.disk.faults.write_errors = 1000;
    phone.put("a", "second");
    rest(*line);
    CHECK_FALSE(line->server_end.reason().empty());
    CHECK(phone->status("a") == unsent);
    server.disk.faults = {};
    reconnect();
    CHECK(phone->status("a") == saved);
}

TEST_CASE_FIXTURE(linked_pair, "set: a link that ends within flush tells its peer") {
    set_access::hub_of(*server.set).close_links("for the test");
    CHECK_FALSE(line->client_end.receive(line->to_client));
    CHECK(line->client_end.reason() == "the peer has ended the link");
}

TEST_CASE_FIXTURE(linked_pair, "set: what accept throws ends the link, and stores nothing") {
    permissions granted = everything;
    granted.accept = [](auto&&...) -> bool { throw std::domain_error("no database"); };
    reconnect(granted);
    phone.put("a", "second");
    CHECK_THROWS_AS(line->upward(), std::domain_error);
    CHECK_FALSE(line->server_end.receive({}));
    CHECK(server.keys("a") == strings{"first"});
    reconnect();
    CHECK(server.keys("a") == strings{"first", "second"});
}

TEST_CASE_FIXTURE(linked_pair, "set: what a watch throws ends the link, and keeps the change") {
    auto watch = phone->open("a")->watch(&note::fields, [](const auto& change) {
        if (change.key == "second") throw storage::store_failure("of another store");
    });
    server.put("a", "second");
    server.put("b", "behind it");
    CHECK_THROWS_AS(line->downward(), storage::store_failure);
    CHECK_FALSE(line->client_end.reason().empty());
    CHECK(phone.keys("a") == strings{"first", "second"});
    watch = {};
    reconnect();
    CHECK(phone->names() == strings{"a", "b"});
}

TEST_CASE_FIXTURE(linked_pair, "set: a sender that throws ends only its link") {
    node reader(3);
    auto broken = server->serve(everything, [](auto) { throw std::domain_error("no socket"); });
    connection reading(reader, server);
    CHECK_THROWS_AS(server->flush(), std::domain_error);
    CHECK_FALSE(broken.reason().empty());
    rest(reading);
    CHECK(reader->names() == strings{"a"});
}

TEST_CASE_FIXTURE(linked_pair, "set: a watch may do anything to the set") {
    std::function<void()> act;
    strings expected{"a", "b"};
    SUBCASE("update and flush") {
        act = [&] {
            phone.put("c", "from a watch");
            phone->flush();
        };
        expected.push_back("c");
    }
    SUBCASE("run the connection") {
        act = [&] { rest(*line); };
    }
    SUBCASE("erase the document") {
        act = [&] { phone->erase("a"); };
        expected = {"b"};
    }
    SUBCASE("forget the document") {
        act = [&] { phone->forget("a"); };
    }
    SUBCASE("destroy the link") {
        act = [&] { line->client_end = {}; };
    }
    SUBCASE("destroy the set") {
        act = [&] { phone.set.reset(); };
    }
    int calls = 0;
    auto watch = phone->open("a")->watch(&note::fields, [&](const auto& change) {
        if (change.key == "second" && ++calls == 1) act();
    });
    server.put("a", "second");
    server.put("b", "behind it");
    line->downward();
    CHECK(calls == 1);
    if (!phone.set) phone.start();
    if (!line->is_up()) reconnect();
    rest(*line);
    CHECK(phone->names() == expected);
    CHECK(server->names() == expected);
}

TEST_CASE_FIXTURE(linked_pair, "set: accept may read the set, flush it, or end its own link") {
    permissions granted = everything;
    granted.accept = [&](auto&&...) {
        const bool is_member = server->open("members")->state().fields.contains("anna");
        server->flush();
        if (!is_member) line->server_end = {};
        return is_member;
    };
    reconnect(granted);
    phone.put("a", "second");
    rest(*line);
    CHECK(phone->status("a") == unsent);
    server.put("members", "anna");
    reconnect(granted);
    CHECK(phone->status("a") == saved);
}

TEST_CASE("set: senders may deliver at once, and flush the other set") {
    node phone(1), server(2);
    gossip::set_link near, far;
    const auto to = [](gossip::set_link& end, node& its) {
        return [&](auto stream) {
            CHECK(end.receive(stream));
            its->flush();
        };
    };
    near = phone->connect(to(far, server));
    far = server->serve(everything, to(near, phone));
    phone.put("a", "long", std::string(100'000, 'l'));
    server.put("b", "title");
    phone->flush();
    CHECK(near.is_synced());
    CHECK(phone->names() == strings{"a", "b"});
    CHECK(phone->unsent().empty());
}

TEST_CASE_FIXTURE(linked_pair, "set: links and handles may outlive their set") {
    const note_set::handle document = phone->open("a");
    phone.set.reset();
    CHECK_FALSE(line->client_end.receive({}));
    CHECK(line->client_end.reason() == "the set is closed");
    CHECK(document->state().fields.contains("first"));
    phone.start();
}

} // namespace set_link_test
