// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Rich texts in engines, through sync, in a stored document and in a set of documents.
#include "../../support/disk.hpp"
#include "../support/rich_boards.hpp"
#include "../support/seeds.hpp"
#include "../support/shared_state.hpp"

#include <gossip/document_set.hpp>
#include <storage/file_backend.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace rich_sync_test {

using namespace rich_boards;
using namespace std::chrono_literals;
using gossip_test::seeds;
using board_engine = gossip::engine<board>;
using stored_board = gossip::stored_document<board>;
using board_set = gossip::document_set<board>;

auto files_on(testing::disk& disk) {
    return joinery::storage::basic_file_backend("/boards", 1U << 30U, disk.files());
}

/// What a new server has after a sync.
board uploaded(stored_board& doc) {
    document server;
    auto session = doc.sync();
    while (const auto request = session.request()) session.receive(server.answer(*request));
    CHECK_FALSE(doc.has_unsent());
    return server.state();
}

TEST_CASE("engines agree on rich texts after loss and a partition, also by repair alone") {
    for (const std::uint64_t seed : seeds(2)) {
        INFO("JOINERY_SEED=", seed);
        testing::rng random(seed);
        testing::network<board_engine> net(seed, {100, 100, 5ms, 80ms});
        for (std::size_t i = 0; i < 3; ++i) {
            auto settings = gossip_test::config_of(i, 3);
            settings.dissemination = seed % 2 == 0;
            net.add(settings.address, board_engine(settings, seed + i));
        }
        editors shown;
        shown.follow(net.engine(0));
        const auto run = [&] {
            net.run_for(100ms);
            while (net.engine(0).poll_event()) {}
            REQUIRE(shown.show(net.engine(0).state()));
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
            CHECK(shown.show(net.engine(i).state()));
        }
        CHECK(shown.show(all));
        CHECK(net.counts().lost > 0);
        CHECK(shown.resyncs() == 0);
    }
}

TEST_CASE("two clients agree on rich texts through a server") {
    for (const std::uint64_t seed : seeds(3)) {
        INFO("JOINERY_SEED=", seed);
        testing::rng random(seed);
        document server;
        std::array<document, 2> clients;
        editors at_server, at_client;
        at_server.follow(server);
        at_client.follow(clients[0]);
        const auto sync = [&](document& client) {
            gossip::sync_session session(client, random.next());
            while (const auto request = session.request()) {
                session.receive(server.answer(*request));
                REQUIRE(at_server.show(server.state()));
                REQUIRE(at_client.show(clients[0].state()));
            }
            REQUIRE(session.status() == gossip::sync_status::done);
        };

        board all;
        for (int step = 0; step < 100; ++step) {
            const auto who = wire::as_size(random.below(clients.size()));
            crdt::merge(all, clients[who].update({who + 1}, random_edit(random)));
            if (random.chance(1, 6)) sync(clients[who]);
        }
        for (const std::size_t who : {0U, 1U, 0U}) sync(clients[who]);
        for (const document& client : clients) {
            CHECK((client.state() == all));
            CHECK(client.fingerprint() == server.fingerprint());
        }
        CHECK(at_client.show(all));
    }
}

TEST_CASE("a stored document has its rich texts after each power failure, and syncs them") {
    testing::disk disk(1);
    testing::rng random(1);
    board all;
    for (std::uint64_t start = 1; start <= 4; ++start) {
        {
            stored_board doc(files_on(disk), gossip::test_seed{start});
            editors shown;
            shown.follow(doc);
            REQUIRE((doc.state() == all));
            for (int step = 0; step < 25; ++step) crdt::merge(all, doc.update(random_edit(random)));
            REQUIRE(shown.show(all));
            disk.stop_after(0);
        }
        disk.cut_power();
    }

    stored_board doc(files_on(disk), gossip::test_seed{5});
    CHECK((uploaded(doc) == all));
}

TEST_CASE("a stored document refuses a mark beyond max_entry, and syncs long ones below it") {
    testing::disk disk(1);
    stored_board doc(files_on(disk), gossip::test_seed{1});
    const auto link = [](std::size_t at, std::size_t length) {
        return on_title([=](rich_text& text, replica_id id) {
            return text.mark(id, at, 1, "link", std::string(length, 'x'));
        });
    };
    doc.update(on_title(typing(0, "a fox")));
    CHECK_THROWS_AS(doc.update(link(0, 300'000)), gossip::value_too_large);
    CHECK(marked_up(doc.state().title) == "a fox");

    // Together, these exceed one entry.
    for (std::size_t at = 0; at != 5; ++at) doc.update(link(at, 100'000));
    doc.update(on_title(typing(5, " jumped")));
    CHECK((uploaded(doc) == doc.state()));
}

/// A device with a set of documents, and its connection to a server.
struct device {
    using bytes = std::vector<std::byte>;

    testing::disk disk;
    board_set set;
    board_set& server;
    bytes upward, downward;
    gossip::set_link near_end, far_end;

    device(std::uint64_t seed, board_set& serving)
        : disk(seed),
          set(files_on(disk), gossip::test_seed{seed}),
          server(serving),
          near_end(set.connect(appending_to(upward))),
          far_end(server.serve({.user = "anna", .everywhere = gossip::right::write},
                               appending_to(downward))) {}

    void sync() {
        for (int trips = 0; trips < 100; ++trips) {
            set.flush();
            server.flush();
            if (upward.empty() && downward.empty()) break;
            REQUIRE(far_end.receive(std::exchange(upward, {})));
            REQUIRE(near_end.receive(std::exchange(downward, {})));
        }
        REQUIRE(near_end.is_synced());
    }
    static board_set::sender appending_to(bytes& buffer) {
        return [&buffer](std::span<const std::byte> more) { buffer.append_range(more); };
    }
};

TEST_CASE("two devices type and format a document of a set at once") {
    testing::disk disk(1);
    board_set server(files_on(disk), gossip::test_seed{1});
    device phone(2, server), laptop(3, server);
    const auto sync_all = [&] {
        for (device* each : {&phone, &laptop, &phone}) each->sync();
    };
    const auto on_phone = phone.set.open("plan"), on_laptop = laptop.set.open("plan");
    editors shown;
    shown.follow(*on_laptop);

    on_phone->update(on_card("7", typing(0, "The fox jumped.")));
    sync_all();
    on_phone->update(on_card("7", marking(0, 7, "bold")));
    on_laptop->update(on_card("7", typing(4, "red ")));
    on_laptop->update(on_card("7", marking(8, 10, "italic")));
    sync_all();
    CHECK(marked_up(description_in(on_phone->state(), "7")) ==
          "[bold:The red ][bold italic:fox][italic: jumped].");

    board all = on_phone->state();
    testing::rng random(1);
    for (int step = 0; step < 60; ++step) {
        crdt::merge(all, (step % 2 == 0 ? on_phone : on_laptop)->update(random_edit(random)));
        if (random.chance(1, 5)) sync_all();
        REQUIRE(shown.show(on_laptop->state()));
    }
    sync_all();
    for (board_set* each : {&server, &phone.set, &laptop.set})
        CHECK((each->open("plan")->state() == all));
    CHECK(shown.show(all));
}

} // namespace rich_sync_test
