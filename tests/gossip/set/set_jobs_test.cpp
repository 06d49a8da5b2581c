// SPDX-License-Identifier: Apache-2.0
// The jobs of a client (rule S13): with trees, folded updates, two servers and two versions.
#include "../../support/disk.hpp"
#include "../support/set_ledger.hpp"

#include <joinery/gossip/document_set.hpp>
#include <joinery/storage/file_backend.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace set_jobs_test {

using namespace joinery;
using enum gossip::document_status;
using gossip::right;
using set_histories::app;
using set_histories::mark;
using set_histories::marks_of;
using set_histories::put;
using set_histories::table;
using marks = std::set<mark>;

struct old_app {
    BOOST_HANA_DEFINE_STRUCT(old_app, (table, marks));
    static constexpr std::string_view schema_name = "app";
    bool operator==(const old_app&) const = default;
};

constexpr std::string_view name = "plan";
/// A document with this value is too large to travel whole.
const std::string padding(5000, 'x');

/// A set with one document.
template <class State = app>
struct peer {
    peer(testing::disk& place, std::uint64_t seed)
        : set(storage::basic_file_backend("/set", 1U << 30U, place.files()), setup(seed),
              {.sync = {.max_message = 8192, .server_id = 7}}) {}
    explicit peer(std::uint64_t seed) : peer(disk, seed) {}

    static gossip::detail::sets::set_setup setup(std::uint64_t seed) {
        gossip::detail::sets::set_setup chosen(gossip::test_seed{seed});
        chosen.documents.min_log = chosen.documents.max_outbox = 1000;
        chosen.documents.outbox_percent = 0;
        return chosen;
    }

    State write(mark key, const std::string& value = "") {
        return document()->update(&State::marks,
                                  [&](table& all, auto id) { return put(all, id, key, value); });
    }
    State add_node(mark node, std::optional<mark> parent = {}) {
        return document()->update(&State::outline, [&](auto& outline, auto id) {
            return outline.move(id, node, node, parent);
        });
    }
    auto document() { return set.open(name); }
    State state() { return document()->state(); }
    gossip::document_status status() const { return set.status(name); }
    bool has_changed() { return set.poll_changed().has_value(); }

    testing::disk disk{1};
    gossip::document_set<State> set;
};

/// A connection between sets of any two versions.
class cable {
    using bytes = std::vector<std::byte>;

    bytes to_server_, to_client_; // before the links, which refer to them

public:
    template <class Client, class Server>
    cable(peer<Client>& client, peer<Server>& server,
          gossip::permissions<Server> granted = {.user = "anna", .everywhere = right::write})
        : client_end(client.set.connect(sender(to_server_))),
          server_end(server.set.serve(std::move(granted), sender(to_client_))),
          flush_([&] {
              client.set.flush();
              server.set.flush();
          }) {}

    /// Carries the waiting bytes both ways; false if there were none.
    bool carry() {
        flush_();
        const bool has_bytes = !to_server_.empty() || !to_client_.empty();
        REQUIRE(server_end.receive(std::exchange(to_server_, {})));
        REQUIRE(client_end.receive(std::exchange(to_client_, {})));
        return has_bytes;
    }
    void rest() {
        for (int round = 0; carry(); ++round) REQUIRE(round < 5000);
        CHECK(client_end.is_synced());
    }
    bool has_problem() const { return client_end.problems().contains(name); }

    gossip::set_link client_end, server_end;

private:
    static gossip::document_set<app>::sender sender(bytes& to) {
        return [&to](std::span<const std::byte> more) {
            to.insert(to.end(), more.begin(), more.end());
        };
    }

    std::function<void()> flush_;
};

/// A server that refuses each node whose parent it lacks, and counts those.
gossip::permissions<app> refusing_orphans(int& orphans) {
    return {.user = "anna",
            .everywhere = right::write,
            .accept = [&](auto, const app& state, const app& news) {
                const auto outline = crdt::join(state.outline, news.outline);
                const int before = orphans;
                news.outline.for_each_written(
                    [&](mark node) { orphans += !outline.contains(node); });
                return orphans == before;
            }};
}

TEST_CASE("set: an update does not overtake the imported node that it needs (rule S13)") {
    peer phone(1), server(2), elsewhere(3);
    int orphans = 0;
    cable line(phone, server, refusing_orphans(orphans));
    SUBCASE("before the hello") {}
    SUBCASE("on a synced link") { line.rest(); }
    phone.document()->merge(elsewhere.add_node(1));
    phone.add_node(2, 1);
    line.rest();
    CHECK(orphans == 0);
    CHECK(phone.status() == saved);
    CHECK(server.state().outline.contains(2));
}

TEST_CASE("set: an update does not overtake a node that only another server has") {
    peer phone(1), first(2), second(3);
    first.write(1, padding);
    first.add_node(1);
    cable(phone, first).rest();
    phone.add_node(2, 1);

    int orphans = 0;
    cable line(phone, second, refusing_orphans(orphans));
    line.rest();
    CHECK(orphans == 0);
    CHECK(phone.status() == saved);
    CHECK(second.state().outline.contains(2));
}

TEST_CASE("set: updates that are folded during a push or a session arrive") {
    for (int rounds = 0; rounds < 6; ++rounds) {
        CAPTURE(rounds);
        peer phone(1), server(2);
        int orphans = 0;
        cable line(phone, server, refusing_orphans(orphans));
        phone.add_node(1);
        server.write(1, padding);
        for (int round = 0; round < rounds; ++round) line.carry();
        for (mark node = 2; node < 6; ++node) {
            phone.add_node(node, node - 1);
            phone.write(node, padding);
        }
        const auto& store = gossip::detail::sets::set_access::hub_of(phone.set).open(name)->store();
        REQUIRE(store.outbox().has(&gossip::detail::unsent_update::is_folded));
        line.rest();
        CHECK(orphans == 0);
        CHECK(phone.status() == saved);
        CHECK(server.state() == phone.state());
    }
}

TEST_CASE("set: a removed value that another server brings during a session goes again") {
    for (int rounds = 0; rounds < 10; ++rounds) {
        CAPTURE(rounds);
        peer phone(1), ahead(2), behind(3);
        cable other(phone, behind);
        other.rest();
        ahead.write(1, padding);
        const app removed = peer(4).write(2);
        ahead.document()->merge(removed);
        ahead.document()->update(&app::marks, [](table& all, auto id) { return all.erase(id, 2); });

        cable line(phone, ahead);
        for (int round = 0; round < rounds; ++round) line.carry();
        behind.document()->merge(removed);
        other.carry();
        line.rest();
        CHECK(marks_of(phone.state()) == marks{1});
    }
}

TEST_CASE("set: a change from another server that this one does not take is synced") {
    peer phone(1), first(2), second(3);
    int calls = 0;
    const auto all_but_the_first = [&](auto, const app&, const app&) { return ++calls > 1; };
    cable one(phone, first);
    cable two(phone, second,
              {.user = "anna", .everywhere = right::write, .accept = all_but_the_first});
    one.rest();
    two.rest();
    first.write(1);
    one.rest();
    two.rest();
    CHECK(marks_of(second.state()) == marks{1});
}

TEST_CASE("set: poll_changed tells when a server refuses an import, and when one accepts it") {
    peer phone(1), server(2);
    phone.document()->merge(peer(3).write(1));
    for (const right level : {right::read, right::write}) {
        cable line(phone, server, {.user = "anna", .everywhere = level});
        for (auto shown = phone.status(); line.carry(); shown = phone.status())
            CHECK((phone.has_changed() || phone.status() == shown));
        CHECK(phone.status() == (level == right::read ? refused : saved));
    }
}

TEST_CASE("set: an import is not saved by discarding the part that a server has refused") {
    peer phone(1), server(2);
    app large;
    for (mark key = 0; key < 100; ++key) put(large.marks, {9}, key, "");
    phone.document()->merge(large);
    {
        cable line(phone, server, {.user = "anna", .everywhere = right::read});
        while (phone.status() != refused) REQUIRE(line.carry());
    }

    phone.document()->discard_refused();
    REQUIRE_FALSE(phone.state().marks.empty()); // a session gives up after 64 refusals
    CHECK(phone.status() == unsent);
    cable(phone, server).rest();
    CHECK(phone.status() == saved);
    CHECK(server.state() == phone.state());
}

TEST_CASE("set: a refusal is no problem if another server accepts the update meanwhile") {
    for (int rounds = 0; rounds < 10; ++rounds) {
        CAPTURE(rounds);
        peer phone(1), strict(2), lenient(3);
        phone.write(1, padding);
        cable line(phone, strict, {.user = "anna", .everywhere = right::read});
        for (int round = 0; round < rounds; ++round) line.carry();
        cable(phone, lenient).rest();
        strict.document()->merge(lenient.state());
        line.rest();
        CHECK(phone.status() == saved);
        CHECK_FALSE(line.has_problem());
    }
}

TEST_CASE("set: an older client syncs the fields that it has, and takes nothing from the others") {
    peer<old_app> phone(1);
    peer server(2);
    SUBCASE("a small document") { server.write(1); }
    SUBCASE("a large one") { server.write(1, padding); }
    server.add_node(1);
    phone.write(2);
    cable line(phone, server);
    line.rest();
    phone.write(3);
    server.write(4);
    server.add_node(2, 1);
    line.rest();

    CHECK(phone.status() == saved);
    CHECK_FALSE(line.has_problem());
    CHECK(phone.state().marks == server.state().marks);
    CHECK(marks_of(server.state()) == marks{1, 2, 3, 4});
    CHECK(server.state().outline.contains(2));
}

TEST_CASE("set: what an older server cannot read stays unsent until that is upgraded") {
    peer phone(1);
    testing::disk servers_disk(2);
    {
        peer<old_app> server(servers_disk, 2);
        cable line(phone, server);
        phone.write(1);
        line.rest();
        CHECK(phone.status() == saved);

        SUBCASE("an update") { phone.add_node(1); }
        SUBCASE("an import") { phone.document()->merge(peer(3).add_node(1)); }
        phone.write(2);
        line.rest();
        CHECK(phone.status() == unsent);
        CHECK(line.has_problem());
        CHECK(server.state().marks == phone.state().marks);
    }
    peer upgraded(servers_disk, 4);
    cable line(phone, upgraded);
    line.rest();
    CHECK(phone.status() == saved);
    CHECK_FALSE(line.has_problem());
    CHECK(upgraded.state() == phone.state());
}

} // namespace set_jobs_test
