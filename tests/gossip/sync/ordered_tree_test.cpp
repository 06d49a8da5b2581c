// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// An ordered tree under watches, in engines and through sync.
#include "../../crdt/support/ordered_tree_steps.hpp"
#include "../support/seeds.hpp"
#include "../support/shared_state.hpp"

#include <crdt/row_map.hpp>
#include <gossip/sync.hpp>

#include <doctest/doctest.h>

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace ordered_tree_test {

using namespace gossip_test;

using outline = crdt::ordered_tree<std::string>;
using outlines = crdt::or_map<std::string, outline>;
using node_change = gossip::key_change<outline>;

static_assert(std::same_as<node_change::value_type, std::optional<crdt::tree_place<std::string>>>);

struct board {
    BOOST_HANA_DEFINE_STRUCT(board, (outline, nodes), (outlines, lists));
    bool operator==(const board&) const = default;
};
using board_document = gossip::document<board>;
using board_engine = gossip::engine<board>;

constexpr crdt::replica_id anna{1};
constexpr crdt::replica_id bert{2};

/// The places that a watch has reported.
struct watched_places {
    std::map<std::string, crdt::tree_place<std::string>> all;
    int resyncs = 0;
    gossip::watch_handle handle;

    void watch(auto& source, std::size_t max_backlog = 1'000'000) {
        handle = source.watch(
            &board::nodes, [this](const node_change& change) { apply(change); },
            {.initial = true, .max_backlog = max_backlog, .on_resync = [this] { ++resyncs; }});
    }
    void apply(const node_change& change) {
        const auto known = all.extract(change.key);
        REQUIRE((change.before == (known ? std::optional(known.mapped()) : std::nullopt)));
        REQUIRE((change.before != change.after));
        if (change.after) all.emplace(change.key, *change.after);
    }
    bool equals(const board& state) const { return all == testing::places_in(state.nodes); }
};

/// A document whose watch logs each change as "node: old parent > new parent;".
struct logged_board {
    board_document document;
    std::string log;
    gossip::watch_handle handle = document.watch(&board::nodes, [this](const node_change& change) {
        log += change.key + ": " + parent_in(change.before) + " > " + parent_in(change.after) + ";";
    });

    static std::string parent_in(const node_change::value_type& place) {
        return place ? place->parent.value_or("top") : "absent";
    }
    /// What a merge of the delta logs.
    std::string changes_by(const outline& delta) {
        document.merge({delta, {}});
        return std::exchange(log, {});
    }
};

/// The function of an update that takes a random step.
auto random_edit(testing::rng& random) {
    return [&random](board& state, crdt::replica_id self) {
        board delta;
        if (random.chance(1, 5))
            delta.lists = testing::random_step<outlines>{}(state.lists, self, random);
        else
            delta.nodes = testing::random_step<outline>{}(state.nodes, self, random);
        return delta;
    };
}

TEST_CASE_FIXTURE(logged_board, "a watch reports a moved node, and not those that move with it") {
    outline tree;
    CHECK(changes_by(tree.insert(anna, "a", tree.gap({}))) == "a: absent > top;");
    CHECK(changes_by(tree.insert(anna, "b", tree.gap({}))) == "b: absent > top;");
    CHECK(changes_by(tree.insert(anna, "c", tree.gap("a"))) == "c: absent > a;");
    CHECK(changes_by(tree.move(anna, "a", tree.gap_after("b"))) == "a: top > top;");
    CHECK(changes_by(tree.move(anna, "a", tree.gap("b"))) == "a: top > b;");
    CHECK(changes_by(tree).empty());
    CHECK(changes_by(tree.erase(anna, "a")) == "a: b > absent;c: a > absent;");
}

TEST_CASE_FIXTURE(logged_board, "a watch reports the nodes that a change shows or hides") {
    outline tree;
    const outline parent = tree.insert(anna, "a", tree.gap({}));
    outline other = tree;
    CHECK(changes_by(other.insert(bert, "b", other.gap("a"))).empty());
    CHECK(changes_by(parent) == "a: absent > top;b: absent > a;");
    CHECK(changes_by(tree.erase(anna, "a")) == "a: top > absent;b: a > absent;");
}

TEST_CASE_FIXTURE(logged_board, "a watch reports the top of a ring that closes or opens") {
    outline tree;
    for (const char* node : {"a", "b"}) changes_by(tree.insert(anna, node, tree.gap({})));
    outline other = tree;
    CHECK(changes_by(other.move(bert, "b", other.gap("a"))) == "b: top > a;");
    CHECK(changes_by(tree.move(anna, "a", tree.gap("b"))) == "a: top > b;b: a > top;");
    CHECK(changes_by(tree.move(anna, "a", tree.gap({}))) == "a: b > top;b: top > a;");
}

TEST_CASE("a watch of a map of ordered trees gives the old tree and the new one") {
    board_document document;
    std::string log;
    const auto handle = document.watch(&board::lists, [&](const auto& change) {
        log += change.before ? change.before->children().front() : "none";
        log += " > " + change.after->children().front() + ";";
    });
    for (const char* node : {"a", "b"})
        document.update(anna, &board::lists, [&](outlines& all, auto self) {
            return all.update(self, "key", [&](outline& list, auto id) {
                return list.insert(id, node, list.gap({}, 0));
            });
        });
    CHECK(log == "none > a;a > b;");
}

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (outline, blocks));
    bool operator==(const page&) const = default;
};
struct notebook {
    BOOST_HANA_DEFINE_STRUCT(notebook, (crdt::row_map<std::string, page>, pages));
    bool operator==(const notebook&) const = default;
};

TEST_CASE("a watch of rows reports a change of a row's ordered tree") {
    gossip::document<notebook> document;
    std::string log;
    const auto handle = document.watch(&notebook::pages, [&](const auto& change) {
        log += change.key + ": " + change.after->blocks.children().front() + ";";
    });
    for (const char* node : {"a", "b"})
        document.update(anna, &notebook::pages, [&](auto& pages, auto self) {
            return pages.update(self, "key", &page::blocks, [&](outline& blocks, auto id) {
                return blocks.insert(id, node, blocks.gap({}, 0));
            });
        });
    CHECK(log == "key: a;key: b;");
}

TEST_CASE("a watch equals its ordered tree, whatever deltas are lost, repeated or reordered") {
    for (const std::uint64_t seed : seeds(400)) {
        INFO("JOINERY_SEED=", seed);
        testing::rng random(seed);
        std::array<board_document, 3> copies;
        std::array<board, 8> deltas;
        watched_places seen;
        const bool lags = seed % 2 == 0;
        for (int step = 0; step < 300; ++step) {
            if (step == 30) seen.watch(copies[0], lags ? 40 : 1'000'000);
            const auto who = wire::as_size(random.below(copies.size()));
            board& delta = deltas[wire::as_size(random.below(deltas.size()))];
            if (random.chance(1, 3))
                delta = copies[who].update({who + 1}, random_edit(random));
            else
                copies[who].merge(random.chance(1, 5) ? copies[(who + 1) % 3].state() : delta);
            if (step >= 30) REQUIRE(seen.equals(copies[0].state()));
        }
        CHECK((seen.resyncs != 0) == lags);
    }
}

TEST_CASE("engines agree on an ordered tree after loss and a partition, also by repair alone") {
    for (const std::uint64_t seed : seeds(20)) {
        INFO("JOINERY_SEED=", seed);
        testing::rng random(seed);
        testing::network<board_engine> net(seed, {100, 100, 5ms, 80ms});
        for (std::size_t i = 0; i < 3; ++i) {
            auto settings = config_of(i, 3);
            settings.dissemination = seed % 2 == 0;
            net.add(settings.address, board_engine(settings, seed + i));
        }
        watched_places seen;
        seen.watch(net.engine(0));
        const auto run = [&] {
            net.run_for(100ms);
            while (net.engine(0).poll_event()) {}
            REQUIRE(seen.equals(net.engine(0).state()));
        };

        board all;
        for (int step = 0; step < 100; ++step) {
            if (step == 30) net.partition({{0}, {1, 2}});
            if (step == 70) net.heal();
            board_engine& writer = net.engine(wire::as_size(random.below(3)));
            writer.update(random_edit(random));
            crdt::merge(all, writer.state());
            run();
        }
        for (std::size_t i = 0; i < 3; ++i) {
            for (int waited = 0; net.engine(i).state() != all; ++waited) {
                REQUIRE(waited < 2000);
                run();
            }
            CHECK(net.engine(i).state().nodes.value() == all.nodes.value());
        }
        CHECK(net.counts().lost > 0);
        CHECK(seen.resyncs == 0);
    }
}

TEST_CASE("two clients agree on an ordered tree through a server") {
    for (const std::uint64_t seed : seeds(100)) {
        INFO("JOINERY_SEED=", seed);
        testing::rng random(seed);
        board_document server;
        std::array<board_document, 2> clients;
        watched_places at_server, at_client;
        at_server.watch(server);
        at_client.watch(clients[0]);
        const auto sync = [&](board_document& client) {
            gossip::sync_session session(client, random.next());
            while (const auto request = session.request()) {
                session.receive(server.answer(*request));
                REQUIRE(at_server.equals(server.state()));
                REQUIRE(at_client.equals(clients[0].state()));
            }
            REQUIRE(session.status() == gossip::sync_status::done);
            REQUIRE(client.state().nodes.value() == server.state().nodes.value());
        };

        board all;
        for (int step = 0; step < 100; ++step) {
            const auto who = wire::as_size(random.below(clients.size()));
            crdt::merge(all, clients[who].update({who + 1}, random_edit(random)));
            if (random.chance(1, 6)) sync(clients[who]);
        }
        for (const std::size_t who : {0U, 1U, 0U}) sync(clients[who]);
        for (const board_document& client : clients) {
            CHECK((client.state() == all));
            CHECK(client.fingerprint() == server.fingerprint());
        }
    }
}

} // namespace ordered_tree_test
