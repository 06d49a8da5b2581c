// SPDX-License-Identifier: Apache-2.0
// Two or three sets find what differs, and then pass on each change.
#include "../support/linked_sets.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <string>

namespace set_sync_test {

using namespace linked_sets;
using enum document_status;

std::string name_of(int number) { return "team/document-" + std::to_string(10'000'000 + number); }
void fill(node& at, int count) {
    for (int i = 0; i < count; ++i) at.put(name_of(i), "title", std::string(250, 't'));
}

TEST_CASE("set: a link syncs what either side has written before (rule S11)") {
    node phone(1), server(2);
    phone.put("a", "from phone");
    phone.put("both", "from phone");
    server.put("b", "from server");
    server.put("both", "from server");
    connection line(phone, server);
    CHECK_FALSE(line.client_end.is_synced());
    rest(line);

    CHECK(line.client_end.is_synced());
    CHECK(line.client_end.problems().empty());
    CHECK(phone->names() == strings{"a", "b", "both"});
    CHECK(phone->unsent().empty());
    CHECK(phone.keys("both") == strings{"from phone", "from server"});
    for (const std::string& name : phone->names()) CHECK(phone.state(name) == server.state(name));
}

TEST_CASE("set: an update is saved only when the server's reply has arrived") {
    node phone(1), server(2);
    connection line(phone, server);
    rest(line);
    phone.put("a", "milk");
    CHECK(line.to_server.empty());
    CHECK(phone->status("a") == unsent);
    CHECK_FALSE(line.client_end.is_synced());

    line.upward();
    CHECK(server.keys("a") == strings{"milk"});
    CHECK(phone->status("a") == unsent);
    phone.changed();
    line.downward();
    CHECK(phone->status("a") == saved);
    CHECK(phone.changed() == strings{"a"});
    phone.crash();
    phone.start();
    CHECK(phone->status("a") == saved);
}

TEST_CASE("set: a merge is unsent until a server has it, also through a crash") {
    node phone(1), server(2), elsewhere(3);
    std::string value;
    SUBCASE("it travels whole") { value = "small"; }
    SUBCASE("it needs a session") { value = std::string(100'000, 'l'); }
    phone->open("a")->merge(elsewhere.put("a", "imported", value));
    phone.crash();
    phone.start();
    CHECK(phone->status("a") == unsent);
    CHECK(phone->unsent() == strings{"a"});

    connection line(phone, server);
    while (line.trip())
        if (phone->status("a") == saved) CHECK(server.keys("a") == strings{"imported"});
    CHECK(phone->status("a") == saved);
}

TEST_CASE("set: a keystroke takes under 100 bytes for the writer and for a reader") {
    node writer(1), reader(2), server(3);
    connection writing(writer, server), reading(reader, server);
    writer.type(name_of(0), std::string(200, 'a'));
    rest(writing, reading);
    const std::size_t written = writing.total();
    const std::size_t read = reading.total();
    writer.type(name_of(0), "x");
    CHECK(rest(writing, reading) == 1);
    CHECK(reader.state(name_of(0)) == writer.state(name_of(0)));
    CHECK(writing.total() - written < 100);
    CHECK(reading.total() - read < 100);
}

TEST_CASE("set: a reconnect of equal sets takes 50 bytes, and opens no document") {
    node phone(1), server(2);
    fill(server, 100);
    {
        connection first(phone, server);
        rest(first);
    }
    phone.restart();
    server.restart();
    connection line(phone, server);
    CHECK(rest(line) == 1);
    CHECK(line.client_end.is_synced());
    CHECK(line.total() <= 50);
    CHECK(phone.inside().cache().size() == 0);
    CHECK(server.inside().cache().size() == 0);
}

TEST_CASE("set: small documents travel whole, hundreds in a trip") {
    node phone(1), server(2);
    bool is_download = false;
    SUBCASE("to the client") { is_download = true; }
    SUBCASE("to the server") { is_download = false; }
    fill(is_download ? server : phone, 400);
    connection line(phone, server);
    CHECK(rest(line) <= (is_download ? 8 : 12));
    CHECK(phone->names().size() == 400);
    CHECK(server->names() == phone->names());
    CHECK(phone->unsent().empty());
}

TEST_CASE("set: an update above max_message arrives everywhere") {
    node writer(1), reader(2), server(3);
    connection writing(writer, server), reading(reader, server);
    rest(writing, reading);
    std::string letters;
    for (int i = 0; letters.size() < 700'000; ++i) letters += std::to_string(i);
    writer.type("a", letters);
    rest(writing, reading);
    CHECK(writer->status("a") == saved);
    CHECK(reader.state("a").body.value() == letters);
}

TEST_CASE("set: a ring of servers passes a change on, and falls silent (rule S12)") {
    node first(1), second(2), third(3);
    connection one(first, second, as_server{}), two(second, third, as_server{}),
        three(third, first, as_server{});
    for (node* each : {&first, &second, &third}) each->put("a", std::to_string(each->seed));
    rest(one, two, three);
    REQUIRE((one.is_up() && two.is_up() && three.is_up()));
    CHECK(first.keys("a").size() == 3);
    CHECK(second.state("a") == first.state("a"));
    CHECK(third.state("a") == first.state("a"));
}

TEST_CASE("set: an erasure reaches all, and a denied one is undone (rules S8, S9)") {
    node phone(1), laptop(2), server(3);
    right level = right::none;
    SUBCASE("with the right") { level = right::erase; }
    SUBCASE("without it") { level = right::write; }
    connection erasing(phone, server, {.everywhere = level}), other(laptop, server);
    phone.put("a", "milk");
    rest(erasing, other);
    phone->erase("a");
    CHECK(phone->unsent() == strings{"a"});
    rest(erasing, other);
    for (node* each : {&phone, &laptop, &server})
        CHECK((*each)->status("a") == (level == right::erase ? erased : saved));
    CHECK(phone->unsent().empty());
    CHECK((server.inside().current("a").record == 0) == (level == right::erase));
    CHECK(erasing.client_end.problems().contains("a") == (level == right::write));
}

} // namespace set_sync_test
