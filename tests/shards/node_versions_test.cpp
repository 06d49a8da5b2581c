// SPDX-License-Identifier: Apache-2.0
// Two versions of a program in one cluster.
#include "workload.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace node_versions_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using gossip::event_kind;
using shards::write_result;

/// Has a further field, and a command for it.
struct newer_account {
    BOOST_HANA_DEFINE_STRUCT(newer_account, (crdt::g_counter, count), (crdt::g_counter, visits),
                             (crdt::g_set<std::string>, notes),
                             (crdt::lww_register<std::string>, title));
    static constexpr std::string_view schema_name = "account";
    bool operator==(const newer_account&) const = default;
};
struct visit {
    static constexpr std::string_view schema_name = "visit";
    void operator()(gossip::changes<newer_account>& change) const {
        change(&newer_account::visits, [](auto& visits, auto me) { return visits.increment(me); });
    }
};
/// Changes more than its delta says.
struct careless_visit {
    static constexpr std::string_view schema_name = "careless_visit";
    void operator()(gossip::changes<newer_account>& change) const {
        change(&newer_account::visits, [](auto& visits, auto me) {
            auto first = visits.increment(me);
            visits.increment(me);
            return first;
        });
    }
};
using newer_node = shards::node<newer_account, visit, careless_visit>;

/// The members in zone "new" run the newer program.
struct either {
    using nodes = std::variant<account_node, newer_node>;
    either(const gossip::identity& who, const shards::options& chosen)
        : node(who.zone == "new" ? nodes(newer_node(who, chosen))
                                 : nodes(account_node(who, chosen))) {}
    nodes node;

    account_node& older() { return std::get<0>(node); }
    newer_node& newer() { return std::get<1>(node); }

#define JOINERY_FORWARD(name)                                                                      \
    auto name(auto... arguments) {                                                                 \
        return node.index() == 0 ? older().name(arguments...) : newer().name(arguments...);        \
    }
    JOINERY_FORWARD(receive)
    JOINERY_FORWARD(tick)
    JOINERY_FORWARD(poll_outgoing)
    JOINERY_FORWARD(poll_event)
    JOINERY_FORWARD(poll_store)
    JOINERY_FORWARD(stored)
    JOINERY_FORWARD(failed)
    JOINERY_FORWARD(observe_wall)
    JOINERY_FORWARD(status)
#undef JOINERY_FORWARD
    time_point next_deadline() const {
        return std::visit([](const auto& its) { return its.next_deadline(); }, node);
    }
};

TEST_CASE("an older program declines unknown commands and values, and loses none of them") {
    cluster<either> all(2, {.replicas = 2, .shards = 1}, chosen_seed(), {"old", "new"});
    REQUIRE(all.settle());
    const auto increment_via_older = [&] {
        return ending(all.await<write_result>(
            [&](auto done) { all[0].older().write("bert", increment{}, {1s}, done); }));
    };
    const auto visit_via_newer = [&](std::size_t copies) {
        return all.await<write_result>(
            [&](auto done) { all[1].newer().write("anna", visit{}, {1s, copies}, done); });
    };
    CHECK(increment_via_older() == "done");
    CHECK(ending(all.await<shards::read_result<account>>(
              [&](auto done) { all[0].older().read("bert", {}, done); })) == "done");

    CHECK(ending(visit_via_newer(2)) == "unknown timeout");
    const write_result alone = visit_via_newer(1);
    CHECK(ending(alone) == "done");
    CHECK(ending(all.await<shards::read_result<account>>([&](auto done) {
              all[0].older().read("anna", {.deadline = 3s, .after = alone.token}, done);
          })) == "refused unknown_values");
    CHECK(all.net.engine(0).count(event_kind::newer_values) == 1);
    CHECK(all[0].status().spaces == 1);
    CHECK(all[1].status().members[0].lag.writes >= 2);
    CHECK(increment_via_older() == "done");

    all.zones[0] = "new";
    all.restart(0);
    REQUIRE(all.settle());
    all[0].newer().for_each_space(0, [](std::string_view name, const newer_account* its) {
        CHECK((name == "anna" ? its->visits : its->count).value() == 2);
    });
    CHECK(all[0].status().spaces == 2);
    CHECK_THROWS_AS(account_node(all.identity(0), all.options), joinery::wire::decode_error);

    all.zones.emplace_back("old");
    all.options.weight = 0;
    all.add();
    CHECK(ending(all.await<write_result>([&](auto done) {
              all[2].older().write("bert", increment{}, {}, done);
          })) == "refused unknown_operation");
    CHECK(ending(all.await<shards::scatter_result<std::uint64_t>>([&](auto done) {
              all[2].older().scatter(total{}, {1s}, done);
          })) == "refused unknown_operation");
}

TEST_CASE("what a faulty command has left out of its delta is reported and replicated") {
    cluster<either> all(2, {.shards = 1, .scrub_every = 2s}, chosen_seed(), {"new", "new"});
    CHECK(ending(all.await<write_result>([&](auto done) {
              all[0].newer().write("anna", careless_visit{}, {}, done);
          })) == "done");
    all.net.run_for(6s);
    CHECK(all.count(event_kind::incomplete_delta) == 1);
    CHECK(all.count(event_kind::writes_in_doubt) == 0); // the scrub finds nothing
    for (std::size_t i = 0; i < 2; ++i)
        all[i].newer().for_each_space(
            0, [](std::string_view, const newer_account* its) { CHECK(its->visits.value() == 2); });
}

} // namespace node_versions_test
