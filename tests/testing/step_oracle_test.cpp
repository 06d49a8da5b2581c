// SPDX-License-Identifier: Apache-2.0
#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>
#include <testing/check_steps.hpp>
#include <testing/step_oracle.hpp>

#include <doctest/doctest.h>

#include <string>

namespace step_oracle_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace testing = joinery::testing;

using set = crdt::or_set<std::string>;
const crdt::replica_id anna{1};

// An element is added twice. The context of an add, merged alone, cancels it.
struct overwritten {
    testing::step_oracle<set> oracle;
    set writer;
    set first = oracle.record(writer.add(anna, "key"));
    set second = oracle.record(writer.add(anna, "key"));
};

TEST_CASE_FIXTURE(overwritten, "the oracle objects to a cancellation without its replacement") {
    SUBCASE("at a reader that had the key") { oracle.look("bert", first); }
    SUBCASE("at a reader that never had it") {}
    SUBCASE("although another key was removed") {
        oracle.record(writer.add(anna, "other"));
        oracle.record(writer.remove(anna, "other"));
    }
    SUBCASE("although a concurrent add was removed") {
        set other;
        oracle.record(other.add({2}, "key"));
        oracle.record(other.remove({2}, "key"));
    }
    SUBCASE("although a crash has undone a remove") {
        oracle.retract(oracle.record(writer.remove(anna, "key")));
    }
    REQUIRE(oracle.holds());
    oracle.look("bert", crdt::context(first));
    CHECK(oracle.failure().starts_with("bert"));
    CHECK(oracle.failure().find("updates 1 2") != std::string::npos);
}

TEST_CASE_FIXTURE(overwritten, "the oracle accepts that a key goes once its last add is removed") {
    oracle.record(writer.remove(anna, "key"));
    oracle.record(writer.add(anna, "key"));
    oracle.look("bert", first);
    oracle.look("bert", crdt::context(first));
    CHECK(oracle.holds());
}

TEST_CASE_FIXTURE(overwritten, "the oracle lets a reader restart, and applies further rules") {
    oracle.look("bert", second);
    oracle.look("bert", {});
    CHECK(oracle.holds());
    oracle.require("empty", [](const set& state) { return state.empty(); });
    oracle.look("bert", first);
    CHECK(oracle.failure() == "bert, step 3: \"empty\" does not hold");
}

TEST_CASE("the oracle objects to half an update only on request") {
    for (const bool whole : {false, true}) {
        testing::step_oracle<set> oracle({.whole_updates = whole});
        set writer;
        const set half = writer.add(anna, "one");
        oracle.record(crdt::join(half, writer.add(anna, "two")));
        oracle.look("bert", half);
        CHECK(oracle.holds() == !whole);
    }
}

TEST_CASE_FIXTURE(overwritten,
                  "the oracle sees each merge of an engine, and what a watch reports") {
    gossip::engine<set> bert({.name = "bert", .feed_bytes = 4096}, 1);
    const auto handle = oracle.watch("bert", bert, std::identity());
    for (const set& each : {first, crdt::context(first), second}) bert.merge_local(each);
    REQUIRE(bert.state() == writer);
    SUBCASE("merges") { oracle.follow("bert", bert); }
    SUBCASE("the watch") { bert.poll_event(); }
    CHECK(!oracle.holds());
}

// Its answers cancel the asker's old dots, and leave the new ones to a later message.
struct hasty_set : set {
    hasty_set(set all = {}) : set(std::move(all)) {}
    hasty_set answer(crdt::entry_id path, const crdt::id_set&, const hasty_set& asked) const {
        return set::answer(path, {}, asked);
    }
};

TEST_CASE("check_steps finds a type whose answers cancel without replacing") {
    const auto add = [](set& all, crdt::replica_id self, testing::rng& random) {
        return all.add(self, std::to_string(random.below(3)));
    };
    const testing::law_options options{.cases = 50, .heed_environment = false};
    CHECK(testing::check_steps<set>(options, add).holds());
    CHECK(testing::check_steps<hasty_set>(options, add).broken("no_removal_without_a_remove"));
}

} // namespace step_oracle_test
