// SPDX-License-Identifier: Apache-2.0
// What a server refuses or cannot read, and what then happens while the link lasts.
#include "../support/linked_sets.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <variant>

namespace set_refusals_test {

using namespace linked_sets;
using enum document_status;

const permissions reading{.user = "bert", .everywhere = right::read};

TEST_CASE("set: a refused update is retried once a later one has removed something") {
    node phone(1), server(2);
    permissions limited = everything;
    limited.accept = [](auto, const note& state, const note& news) {
        return crdt::join(state.body, news.body).size() <= 10;
    };
    connection line(phone, server, limited);
    phone.type("a", "much too long");
    rest(line);
    REQUIRE(phone->status("a") == refused);
    phone->open("a")->update(&note::body, [](auto& body, auto id) { return body.erase(id, 0, 9); });
    rest(line);
    CHECK(phone->status("a") == saved);
    CHECK(server.state("a").body.value() == "long");
}

TEST_CASE("set: a reader on a server that lags is saved again when that has caught up") {
    const gossip::set_options same{.sync = {.server_id = 5}};
    node ahead(1, same), behind(2, same), reader(3);
    ahead.put("a", "title");
    {
        connection first(reader, ahead, reading);
        rest(first);
    }
    connection line(reader, behind, reading);
    rest(line);
    REQUIRE(reader->status("a") == refused);
    reader.changed();
    connection between(ahead, behind, as_server{});
    rest(between, line);
    CHECK(reader->status("a") == saved);
    CHECK(reader.changed() == strings{"a"});
}

TEST_CASE("set: the allowed part of an import arrives behind any number of refusals") {
    node phone(1), server(2), elsewhere(3);
    for (int i = 0; i < 320; ++i)
        elsewhere.put("a", (i % 16 == 0 ? "ok" : "no") + std::to_string(i));
    phone->open("a")->merge(elsewhere.state("a"));
    permissions picky = everything;
    picky.accept = [](auto, const note&, const note& news) {
        return std::ranges::all_of(news.fields.keys(), [](auto& key) { return key[0] == 'o'; });
    };
    connection line(phone, server, picky);
    rest(line);
    CHECK(server.keys("a").size() == 20);
    phone->open("a")->discard_refused();
    CHECK(phone.state("a").fields.keys() == server.keys("a"));
    CHECK(phone->status("a") == saved);
}

TEST_CASE("set: a device passes its erasure on to peers only when the server has confirmed it") {
    node server(1), laptop(2), phone(3);
    permissions granted = everything;
    SUBCASE("confirmed") {}
    SUBCASE("denied") { granted.everywhere = right::write; }
    server.put("a", "title");
    connection remote(laptop, server, granted);
    rest(remote);
    connection local(phone, laptop, granted);
    rest(remote, local);
    laptop->erase("a");
    rest(local);
    rest(remote, local);
    CHECK(phone->status("a") == (granted.everywhere == right::erase ? erased : saved));
    CHECK(local.client_end.problems().empty());
}

TEST_CASE("set: a device cannot grant an erasure, since its server may deny that") {
    node server(1), laptop(2), phone(3);
    server.put("a", "title");
    connection remote(laptop, server, {.user = "anna", .everywhere = right::write});
    rest(remote);
    connection local(phone, laptop);
    rest(remote, local);
    phone->erase("a");
    rest(remote, local);
    CHECK(laptop->status("a") == saved);
    CHECK(phone->status("a") == saved);
    CHECK(local.client_end.problems().contains("a"));
}

/// A set of a program that knows these kinds of values.
template <class... Kinds>
struct program {
    using state = crdt::or_map<int, crdt::mv_register<std::variant<Kinds...>>>;

    testing::disk disk{1};
    gossip::document_set<state> set;

    explicit program(std::uint64_t seed)
        : set(storage::basic_file_backend("/set", 1U << 30U, disk.files()),
              gossip::test_seed{seed}) {}

    state put(int key, auto value) {
        return set.open("a")->update([&](state& all, auto id) {
            return all.update(id, key, [&](auto& cell, auto me) { return cell.assign(me, value); });
        });
    }
};
using older = program<int>;
using newer = program<int, std::string>;

/// Delivers at once.
struct direct_line {
    gossip::set_link client_end, server_end;

    direct_line(auto& client, auto& server) {
        client_end = client.set.connect([&](auto stream) {
            REQUIRE(server_end.receive(stream));
            server.set.flush();
        });
        server_end = server.set.serve({.everywhere = right::write}, [&](auto stream) {
            REQUIRE(client_end.receive(stream));
            client.set.flush();
        });
        client.set.flush();
    }
};

TEST_CASE("set: an older client gets the values that it can read, and learns of the others") {
    newer server(1);
    older phone(2);
    const direct_line line(phone, server);
    newer elsewhere(3);
    elsewhere.put(1, 1);
    elsewhere.put(2, std::string("new"));
    server.set.open("a")->merge(elsewhere.set.open("a")->state());
    server.set.flush();
    CHECK(phone.set.open("a")->state().keys() == std::vector{1});
    CHECK(line.client_end.problems().contains("a"));
}

TEST_CASE("set: an import with a value that the server cannot read stays unsent") {
    older server(1);
    newer phone(2);
    phone.set.open("a")->merge(newer(3).put(1, std::string("new")));
    const direct_line line(phone, server);
    CHECK(line.client_end.is_synced());
    CHECK(phone.set.status("a") == unsent);
    CHECK(line.client_end.problems().contains("a"));
}

} // namespace set_refusals_test
