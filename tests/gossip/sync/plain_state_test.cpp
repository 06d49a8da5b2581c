// SPDX-License-Identifier: Apache-2.0
// A program that has dropped the macro from its state, beside one that has not.
#include "../support/memory_backend.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>
#include <gossip/stored_document.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

namespace plain_state_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using namespace std::chrono_literals;

struct counts {
    crdt::g_counter visits;
};
struct cart {
    crdt::or_set<std::string> items;
    crdt::g_map<std::string, counts> pages;
};

struct macro_counts {
    BOOST_HANA_DEFINE_STRUCT(macro_counts, (crdt::g_counter, visits));
    bool operator==(const macro_counts&) const = default;
};
struct macro_cart {
    BOOST_HANA_DEFINE_STRUCT(macro_cart, (crdt::or_set<std::string>, items),
                             (crdt::g_map<std::string, macro_counts>, pages));
    bool operator==(const macro_cart&) const = default;
};

auto adding(const std::string& item) {
    return [=](auto& items, crdt::replica_id self) { return items.add(self, item); };
}
const auto visiting = [](auto& pages, crdt::replica_id self) {
    return pages.update(self, "home", []<class Counts>(Counts& page, crdt::replica_id id) {
        return Counts{page.visits.increment(id)};
    });
};

TEST_CASE("a plain state opens the document of the macro's form, and syncs with that form") {
    gossip_test::memory_place place;
    gossip::stored_document<macro_cart> before(gossip_test::memory_backend{&place},
                                               gossip::test_seed{1});
    before.update(&macro_cart::items, adding("milk"));
    before.update(&macro_cart::pages, visiting);

    gossip::stored_document<cart> after(gossip_test::memory_backend{&place}, gossip::test_seed{2});
    CHECK(after.fingerprint() == before.fingerprint());
    int changes = 0;
    const auto watch = after.watch(&cart::pages, [&](const auto&) { ++changes; });
    changes = 0;
    after.update(&cart::pages, visiting);
    CHECK(changes == 1);

    gossip::document<macro_cart> server;
    auto session = after.sync();
    while (const auto request = session.request()) session.receive(server.answer(*request));
    CHECK(server.fingerprint() == after.fingerprint());
    CHECK(server.state().items.contains("milk"));
    CHECK(server.state().pages.find("home")->visits.value() == 2);
}

TEST_CASE("engines with either form of a state form one cluster") {
    gossip::engine<cart> anna({.name = "anna", .incarnation = 1, .seeds = {"bert"}}, 1);
    gossip::engine<macro_cart> bert({.name = "bert", .incarnation = 1, .seeds = {"anna"}}, 2);
    anna.update(&cart::items, adding("milk"));
    bert.update(&macro_cart::pages, visiting);

    std::vector<std::byte> buffer(1400);
    for (gossip::time_point now; now < gossip::time_point() + 5s; now += 10ms) {
        const auto carry = [&](auto& from, const char* name, auto& to) {
            from.tick(now);
            while (const auto out = from.poll_outgoing(buffer))
                to.receive(name, {buffer.data(), out->size}, now);
        };
        carry(anna, "anna", bert);
        carry(bert, "bert", anna);
    }
    CHECK(anna.state().pages.contains("home"));
    CHECK(bert.state().items.contains("milk"));
    CHECK(anna.root() == bert.root());
}

} // namespace plain_state_test
