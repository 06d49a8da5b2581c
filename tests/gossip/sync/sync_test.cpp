// SPDX-License-Identifier: Apache-2.0
// What a user of document and sync_session relies on.
#include "../support/sync_pair.hpp"

#include <crdt/hybrid_clock.hpp>
#include <crdt/rewind_stamps.hpp>
#include <doctest/doctest.h>

#include <array>
#include <compare>
#include <random>
#include <sstream>
#include <stdexcept>

namespace sync_test {

using namespace sync_pair;

bool refuse(const notebook&) { return false; }
bool fail_to_store(const notebook&) { throw std::runtime_error("the disk is full"); }

TEST_CASE("a few changes take four round trips, and equal documents one") {
    document client, server;
    diverge(client, server, 1000, 1);
    const notebook both = crdt::join(client.state(), server.state());
    const result first = sync_with(client, server);
    CHECK(first.status == sync_status::done);
    CHECK(first.reason.empty());
    CHECK(first.round_trips == 4);
    CHECK(first.traffic <= 2000);
    CHECK(client.state() == both);
    CHECK(server.state() == both);

    const result second = sync_with(client, server);
    CHECK(second.status == sync_status::done);
    CHECK(second.round_trips == 1);
    CHECK(second.traffic <= 64);
}

/// Its order ignores case.
struct letter {
    BOOST_HANA_DEFINE_STRUCT(letter, (char, value));
    auto operator<=>(const letter& other) const { return (value | ' ') <=> (other.value | ' '); }
    bool operator==(const letter& other) const { return std::is_eq(*this <=> other); }
};

TEST_CASE("documents converge although equal keys have other bytes") {
    using letters = crdt::or_map<letter, crdt::or_set<letter>>;
    for (unsigned seed = 0; seed < 100; ++seed) {
        CAPTURE(seed);
        std::mt19937 chance(seed);
        const auto any_letter = [&] { return letter{"aAbB"[chance() % 4]}; };
        const auto change = [&](auto& set, auto id) {
            return chance() % 3 == 0 ? set.remove(id, any_letter()) : set.add(id, any_letter());
        };
        std::array<gossip::document<letters>, 2> devices;
        gossip::document<letters> server;
        for (int step = 0; step < 20; ++step) {
            const std::size_t who = chance() % 2;
            devices[who].update(who == 0 ? phone : laptop, [&](letters& all, auto id) {
                return all.update(id, any_letter(), change);
            });
            if (chance() % 3 == 0) sync_with(devices[who], server);
        }
        // A merge can give an entry a third id, under which only the next sync finds it.
        for (const std::size_t who : {0U, 0U, 1U, 1U, 0U})
            CHECK(sync_with(devices[who], server).status == sync_status::done);
        CHECK(devices[0].state() == devices[1].state());
    }
}

TEST_CASE("a new process may answer each request (rule Y1)") {
    document client({}, {.max_message = 8192}), server;
    diverge(client, server, 100, 100);
    const notebook both = crdt::join(client.state(), server.state());
    notebook stored = server.state();
    const auto store = [&](const notebook& news) { return crdt::merge(stored, news); };
    const auto post = [&](const bytes& request) { return document(stored).answer(request, store); };
    CHECK(sync_through(client, post).status == sync_status::done);
    CHECK(client.state() == both);
    CHECK(stored == both);
}

TEST_CASE("a request stays the same until its reply, and other replies are ignored (rule Y10)") {
    document client, server;
    diverge(client, server, 20, 5);
    std::vector<bytes> earlier{server.answer(*gossip::sync_session(client, 1).request())};
    gossip::sync_session session(client, 2);
    while (const auto request = session.request()) {
        tag(client, phone, 100);
        for (const bytes& reply : earlier) CHECK_FALSE(session.receive(reply));
        CHECK(session.request() == request);
        earlier.push_back(server.answer(*request));
        CHECK(session.receive(server.answer(*request)));
    }
    CHECK_FALSE(session.receive(earlier.back()));
    CHECK(session.status() == sync_status::done);
}

TEST_CASE("a session ends although both sides write between any two messages") {
    for (const int entries : {10, 30, 500}) {
        CAPTURE(entries);
        document client({}, {.max_replies = 30}), server;
        for (int i = 0; i < entries; ++i) {
            tag(client, phone, 2 * i);
            tag(server, laptop, 2 * i + 1);
        }
        const auto toggle = [](document& side, crdt::replica_id self, int number) {
            (side.state().tags.contains(number) ? untag : tag)(side, self, number);
        };
        const result busy = sync_through(client, [&](const bytes& request) {
            toggle(client, phone, -1);
            toggle(server, laptop, -2);
            return server.answer(request);
        });
        CHECK(busy.status == sync_status::done);
        CHECK(busy.round_trips <= 12);
        for (int i = 0; i < 2 * entries; ++i)
            REQUIRE((client.state().tags.contains(i) && server.state().tags.contains(i)));
    }
}

TEST_CASE("sessions that are all given up early still make progress") {
    document client({}, {.max_message = 12'000}), server;
    diverge(client, server, 2000, 500);
    for (std::uint64_t seed = 0; client.fingerprint() != server.fingerprint(); ++seed) {
        REQUIRE(seed < 40);
        gossip::sync_session session(client, seed);
        for (int trip = 0; trip < 25 && session.request(); ++trip)
            session.receive(server.answer(*session.request()));
    }
}

TEST_CASE("accept sees only news, once for a message, before the merge") {
    document client, server;
    diverge(client, server, 20, 5);
    notebook stored = server.state();
    sync_through(client, [&](const bytes& request) {
        int calls = 0;
        return server.answer(request, [&](const notebook& news) {
            CHECK(++calls == 1);
            CHECK(server.state() == stored);
            CHECK(crdt::difference(news, stored) == news);
            CHECK(crdt::merge(stored, news));
            return true;
        });
    });
    CHECK(stored == client.state());
}

TEST_CASE("a client whose writes are refused still downloads") {
    document client({}, {.max_message = 8192}), server;
    diverge(client, server, 100, 200);
    const notebook before = server.state();
    const auto post = [&](const bytes& request) { return server.answer(request, refuse); };
    CHECK(sync_through(client, post).status == sync_status::rejected);
    CHECK(server.state() == before);
    CHECK(crdt::leq(before, client.state()));
}

TEST_CASE("a client whose clock was ahead syncs again after it has rewound its stamps") {
    constexpr std::uint64_t now_ms = 1'000'000;
    document client, server;
    const auto is_timely = [&](const notebook& news) {
        return crdt::hybrid_clock().observe(crdt::max_stamp(news), now_ms);
    };
    const auto post = [&](const bytes& request) { return server.answer(request, is_timely); };
    client.update(phone, &notebook::settings, [&](auto& settings, auto self) {
        return settings.put(self, crdt::hybrid_clock().tick(2 * now_ms), 1, 1);
    });
    std::ostringstream status;
    status << sync_through(client, post).status;
    CHECK(status.str() == "rejected");

    notebook rewound = client.state();
    crdt::rewind_stamps(rewound, now_ms);
    client = document(rewound);
    CHECK(sync_through(client, post).status == sync_status::done);
    CHECK(server.state().settings.contains(1));
}

TEST_CASE("a client's accept ends the session if it refuses or throws") {
    document client, server;
    tag(server, laptop, 1);
    gossip::sync_session session(client, 1);
    const auto run = [&](auto accept) {
        while (const auto request = session.request())
            session.receive(server.answer(*request), accept);
    };
    run(refuse);
    CHECK(session.status() == sync_status::rejected);
    session = gossip::sync_session(client, 2);
    CHECK_THROWS_WITH(run(fail_to_store), "the disk is full");
    CHECK(session.status() == sync_status::failed);
    CHECK(client.state() == notebook{});
}

TEST_CASE("a live delta is merged, refused or not stored, and the reply says which") {
    document client, server;
    const bytes message = client.message(tag(client, phone, 1));
    CHECK(gossip::reply_status(server.answer(message, refuse)) == sync_status::rejected);
    CHECK_THROWS_WITH(server.answer(message, fail_to_store), "the disk is full");
    CHECK(server.state() == notebook{});
    CHECK(gossip::reply_status(server.answer(message)) == sync_status::done);
    CHECK(server.fingerprint() == client.fingerprint());
    CHECK(gossip::reply_status(message) == sync_status::failed);
}

TEST_CASE("watches are called before the call that changed the document returns") {
    document client, server;
    tag(client, phone, 1);
    std::vector<int> seen;
    const auto note = [&](const auto& change) { seen.push_back(change.key); };
    const auto watch = client.watch(&notebook::tags, note, {.initial = true});
    CHECK(seen.size() == 1);
    tag(client, phone, 2);
    CHECK(seen.size() == 2);
    client.answer(server.message(tag(server, laptop, 3)));
    CHECK(seen.size() == 3);
    client.merge(tag(server, laptop, 4));
    CHECK(seen.size() == 4);
    tag(server, laptop, 5);
    sync_with(client, server);
    CHECK(seen == std::vector{1, 2, 3, 4, 5});
}

TEST_CASE("an update has several changes, and those before an exception stand") {
    document local;
    const auto add_two = [](gossip::changes<notebook>& change) {
        change(&notebook::tags, [](auto& tags, auto self) { return tags.add(self, 1); });
        change(&notebook::settings, [](auto& all, auto self) { return all.put(self, 1, 1, 1); });
    };
    const notebook delta = local.update(phone, add_two);
    CHECK(delta == local.state());
    const wire::digest before = local.fingerprint();
    CHECK_THROWS(local.update(laptop, [&](gossip::changes<notebook>& change) {
        add_two(change);
        throw std::runtime_error("after both");
    }));
    CHECK(local.fingerprint() != before);
    CHECK(local.fingerprint() == document(local.state()).fingerprint());
}

/// A delta that cancels each dot that the id can ever have in the tags.
notebook claim_of_all_tags(crdt::replica_id id) {
    crdt::causal_context all_dots;
    all_dots.add(crdt::causal_context::interval{id, 1, crdt::max_count});
    bytes forged = wire::encode_nested(all_dots);
    forged.push_back(std::byte{0}); // no live dots
    notebook claim{};
    REQUIRE(wire::decode_nested(forged, claim.tags));
    return claim;
}

TEST_CASE("a client whose id another has exhausted goes on under a new one (rule Y14)") {
    document client, server;
    tag(client, phone, 1);
    server.answer(document().message(claim_of_all_tags(phone)));

    CHECK(sync_with(client, server).status == sync_status::done);
    CHECK(client.state().tags.empty());
    CHECK_THROWS_AS(tag(client, phone, 2), crdt::counter_exhausted);
    tag(client, crdt::replica_id::of("phone", 2), 2);
    CHECK(sync_with(client, server).status == sync_status::done);
    CHECK(server.state().tags.contains(2));
}

/// Adds a tag under the id that the document has drawn, and returns that id.
crdt::replica_id drawn_tag(document& in, int number) {
    crdt::replica_id used;
    in.update(&notebook::tags,
              [&](auto& tags, auto self) { return tags.add(used = self, number); });
    return used;
}

TEST_CASE("copies of a document and its saved state write under ids of their own (rule Y8)") {
    document first, server;
    const crdt::replica_id id = drawn_tag(first, 0);
    const document backup = first;
    document copy = first, loaded(first.state());
    CHECK(drawn_tag(first, 1) == id);
    drawn_tag(copy, 2);
    drawn_tag(loaded, 3);
    document moved = std::move(first);
    CHECK(drawn_tag(moved, 4) == id);
    first = std::move(moved);
    CHECK(drawn_tag(first, 5) == id);
    sync_with(first, server);

    first = backup;
    drawn_tag(first, 6);
    for (document* each : {&first, &copy, &loaded}) {
        gossip::sync_session session(*each);
        while (const auto request = session.request()) session.receive(server.answer(*request));
    }
    CHECK(server.state().tags.size() == 7);
}

TEST_CASE("a document replaces a drawn id that a peer has used up (rule Y14)") {
    document local;
    const crdt::replica_id id = drawn_tag(local, 1);
    local.merge(claim_of_all_tags(id));
    const crdt::replica_id next = drawn_tag(local, 2);
    CHECK(next != id);
    CHECK(drawn_tag(local, 3) == next);
    CHECK(local.state().tags.size() == 2);
    CHECK(local.fingerprint() == document(local.state()).fingerprint());
}

} // namespace sync_test
