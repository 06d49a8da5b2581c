// SPDX-License-Identifier: Apache-2.0
// Values that last as long as their link, such as cursors (rule S17).
#include "../support/link_framing.hpp"
#include "../support/linked_sets.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <stdexcept>
#include <string>

namespace set_announcements_test {

using namespace linked_sets;

permissions reader(const std::string& user) { return {.user = user, .everywhere = right::read}; }

strings shown(node& at, std::string_view name) {
    strings all;
    for (const auto& each : at->announcements(name)) all.push_back(each.user + ":" + each.value);
    std::ranges::sort(all);
    return all;
}

bytes forged(std::string_view name, std::uint64_t id, std::string_view value) {
    wire::writer w;
    gossip::detail::putter{w}.fixed(id).text("bert").text(value);
    return link_framing::body_of(link_framing::announce, name, w.bytes());
}

struct room {
    node anna{1}, bert{2}, server{3};
    connection annas{anna, server, reader("anna")}, berts{bert, server, reader("bert")};

    room() {
        server.put("a", "title");
        rest(annas, berts);
        bert.changed();
    }
};

TEST_CASE_FIXTURE(room,
                  "set: an announcement shows under its user until its link ends (rule S17)") {
    anna->announce("a", "1");
    rest(annas, berts);
    CHECK(shown(bert, "a") == strings{"anna:1"});
    CHECK(shown(anna, "a").empty());
    CHECK(bert.changed() == strings{"a"});
    const std::uint64_t id = bert->announcements("a").front().id;

    anna->announce("a", "2");
    rest(annas, berts);
    CHECK(bert->announcements("a") ==
          std::vector<gossip::document_announcement>{{id, "anna", "2"}});

    node carl(4);
    connection carls(carl, server, reader("carl"));
    rest(carls);
    CHECK(shown(carl, "a") == strings{"anna:2"});

    bert.changed();
    SUBCASE("withdrawn") { anna->announce("a", ""); }
    SUBCASE("her link ends") { annas.server_end = {}; }
    SUBCASE("his link ends") { berts.client_end = {}; }
    rest(annas, berts);
    CHECK(shown(bert, "a").empty());
    CHECK(bert.changed() == strings{"a"});
}

TEST_CASE_FIXTURE(room, "set: a slow reader gets only the latest announcements") {
    const std::size_t before = berts.total();
    for (int i = 0; i < 200; ++i) {
        anna->announce("a", std::to_string(i));
        anna->announce("gone" + std::to_string(i), "x");
        annas.upward();
        anna->announce("gone" + std::to_string(i), "");
        annas.upward();
    }
    rest(berts);
    CHECK(shown(bert, "a") == strings{"anna:199"});
    CHECK(berts.total() - before < 40);
    CHECK(server.inside().rows().rows().size() == 1);
    CHECK(server.changed() == strings{"a"});
}

TEST_CASE_FIXTURE(room, "set: poll_changed tells of announcements on a name without a document") {
    for (const char* value : {"here", "away", ""}) {
        anna->announce("lobby", value);
        rest(annas, berts);
        CHECK(bert.changed() == strings{"lobby"});
    }
    anna->announce("lobby", "shown before a poll");
    rest(annas, berts);
    REQUIRE(shown(bert, "lobby").size() == 1);
    anna->announce("lobby", "");
    rest(annas, berts);
    CHECK(bert.changed() == strings{"lobby"});
}

TEST_CASE_FIXTURE(room, "set: announcements have limits") {
    CHECK_THROWS_AS(anna->announce("a", std::string(1025, 'v')), std::length_error);
    CHECK_THROWS_AS(anna->announce("a/", "v"), std::invalid_argument);
    for (int i = 0; i < 64; ++i) anna->announce(std::to_string(i), std::string(1024, 'v'));
    CHECK_THROWS_AS(anna->announce("one more", "v"), std::length_error);
    anna->announce("0", "changed");
    rest(annas, berts);
    for (int i = 0; i < 64; ++i) {
        anna->announce(std::to_string(i), "");
        anna->announce("next" + std::to_string(i), "v");
    }
    rest(annas, berts);
    CHECK(shown(bert, "next63") == strings{"anna:v"});
}

/// Mallory writes her messages by hand.
struct room_with_forger : room {
    link_framing::framer frame;
    gossip::set_link link = server->serve(reader("mallory"), [](auto) {});

    room_with_forger() {
        REQUIRE(send(link_framing::body_of(link_framing::client_hello, {}, bytes{std::byte{1}})));
    }
    bool send(const bytes& body) { return link.receive(frame(body)); }
};

TEST_CASE_FIXTURE(room_with_forger, "set: a device cannot flood the server with announcements") {
    std::uint64_t count = 0;
    while (send(forged("a", count, "v"))) REQUIRE(++count <= 128);
    CHECK(shown(server, "a").empty());
}

TEST_CASE_FIXTURE(room_with_forger,
                  "set: a device cannot speak for another, whatever id it names") {
    const auto unmix = [](std::uint64_t x) {
        x = (x ^ (x >> 31U) ^ (x >> 62U)) * 0x319642b2d24d8ec3U;
        x = (x ^ (x >> 27U) ^ (x >> 54U)) * 0x96de1b173f119089U;
        return x ^ (x >> 30U) ^ (x >> 60U);
    };
    bert->announce("a", "his");
    REQUIRE(send(forged("b", 0, "hers")));
    rest(annas, berts);
    // Her second device has shown her both ids, and the lowest bit of hers is one of two.
    const std::uint64_t his = server->announcements("a").front().id;
    const std::uint64_t hers = server->announcements("b").front().id;
    for (const std::uint64_t guess : {hers, hers - 1})
        REQUIRE(send(forged("a", unmix(his) - unmix(guess), "forged")));
    rest(annas, berts);
    CHECK(shown(anna, "a") == strings{"bert:his", "mallory:forged", "mallory:forged"});
}

TEST_CASE_FIXTURE(room, "set: announcements cross one link between servers, and do not circle") {
    node second(4), third(5), carl(6), dora(7);
    connection one(server, second, as_server{}), two(second, third, as_server{}),
        carls(carl, second, reader("carl")), doras(dora, third, reader("dora"));
    anna->announce("a", "1");
    rest(annas, one, two, carls, doras);
    CHECK(shown(carl, "a") == strings{"anna:1"});
    CHECK(shown(dora, "a").empty());
}

} // namespace set_announcements_test
