// SPDX-License-Identifier: Apache-2.0
// Disks that stall, clocks that were wrong, commands that misbehave, and losses to report.
#include "workload.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <compare>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace node_trouble_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using gossip::event_kind;
using shards::outcome;

namespace {

/// Leaves a title in "anna" whose stamp is far ahead. Returns the owners.
auto write_with_wrong_clock(bank& all, duration ahead) {
    auto owners = all.owners(0);
    for (std::size_t i = 0; i < 3; ++i) all.net.engine(i).skew = i == owners[0] ? ahead : 0s;
    all.net.run_for(2s);
    REQUIRE(all.write(owners[0], "anna", set_title{"old"}).outcome == outcome::unknown);
    all.net.engine(owners[0]).skew = 0s;
    all.net.run_for(2s);
    return owners;
}

struct nest {
    BOOST_HANA_DEFINE_STRUCT(nest, (std::vector<nest>, inner));
    bool operator==(const nest& other) const { return inner == other.inner; }
    std::strong_ordering operator<=>(const nest& other) const { return depth() <=> other.depth(); }
    std::size_t depth() const { return inner.empty() ? 0 : 1 + inner[0].depth(); }
};
struct garden {
    BOOST_HANA_DEFINE_STRUCT(garden, (crdt::g_set<nest>, trees));
    bool operator==(const garden&) const = default;
};
struct plant {
    BOOST_HANA_DEFINE_STRUCT(plant, (nest, tree), (bool, throws));
    static constexpr std::string_view schema_name = "plant";
    void operator()(gossip::changes<garden>& change) const {
        change(&garden::trees, [&](auto& trees, auto me) {
            auto delta = trees.add(me, tree);
            if (throws) throw std::runtime_error("checked too late");
            return delta;
        });
    }
};

} // namespace

TEST_CASE("a write is done once the disks that skipped it have it") {
    bank all = settled(3);
    const auto owners = all.owners(0);
    all.disks[owners[1]]->is_full = all.disks[owners[2]]->is_full = true;
    all.write(owners[0], "anna", increment{}, {.copies = 1});
    all.net.run_for(100ms);
    std::optional<outcome> ended;
    all[owners[0]].write("anna", increment{}, {.deadline = 5min},
                         [&](const auto& result) { ended = result.outcome; });
    all.net.run_for(10s);
    all.disks[owners[1]]->is_full = all.disks[owners[2]]->is_full = false;
    all.net.run_for(10s);
    CHECK(ended == outcome::done);
}

TEST_CASE("a repeatable write goes around a full or stalled disk") {
    for (const bool stalls : {false, true})
        for (const std::size_t victim : {0U, 1U}) { // the coordinator, or its only target
            CAPTURE(stalls);
            CAPTURE(victim);
            bank all = settled(4, {.replicas = victim == 0 ? 3U : 2U, .shards = 1});
            const auto owners = all.owners(0);
            disk& its = *all.disks[owners[victim]];
            (stalls ? its.is_stalled : its.is_full) = true;
            CHECK(all.write(all.all_but(owners)[0], "anna", note{"x"}).outcome == outcome::done);
        }
}

TEST_CASE("a corrected clock does not hide later writes") {
    bank all = settled(3);
    const auto owners = write_with_wrong_clock(all, 2min);
    CHECK(all.write(owners[0], "anna", set_title{"new"}).outcome == outcome::unknown);
    CHECK(all.write(owners[0], "bert", set_title{"other"}).outcome == outcome::done);
    all.net.run_for(80s);
    std::vector<std::string> titles;
    all[owners[1]].for_each_space(
        0, [&](auto, const account* its) { titles.push_back(*its->title.value()); });
    CHECK(titles == std::vector<std::string>{"other", "new"});
}

TEST_CASE("a stamp from a wrong clock keeps no member from becoming ready") {
    bank all = settled(3);
    const auto owners = write_with_wrong_clock(all, 24h);
    all.restart(owners[1]);
    all.net.engine(owners[1]).skew = 0s;
    all.net.run_for(15s);
    CHECK(all[owners[1]].caught_up());
}

TEST_CASE("the other owners can take all that a command has done") {
    namespace detail = shards::detail;
    const detail::typed_schema<garden, plant> types;
    std::size_t accepted = 0;
    for (plant command{}; command.tree.depth() < 20; command.tree = nest{{command.tree}}) {
        command.throws = !command.throws;
        const auto space = types.bottom();
        crdt::replica_id id{1};
        joinery::wire::writer delta;
        const auto other_id = [] { return crdt::replica_id{2}; };
        const auto stamp = [] { return crdt::stamp_t{1}; };
        detail::command_frame frame{*space, id, other_id, stamp, delta};
        if (types.run(joinery::wire::type_id<plant>(), joinery::wire::encode_nested(command), frame)
                .declined != shards::reason::none)
            continue;
        ++accepted;
        joinery::wire::error why;
        const auto taken = types.decode(delta.bytes(), detail::received_limits, why);
        REQUIRE(taken);
        CHECK(detail::typed_value<garden>::of(*taken) == detail::typed_value<garden>::of(*space));
    }
    CHECK(accepted > 10);
    CHECK(accepted < 20);
}

TEST_CASE("a careless command reaches all owners whole, and its mistakes are reported") {
    bank all = settled(3);
    all.write(0, "anna", set_title{"kept"});
    for (int each = 0; each < 2; ++each) all.write(0, "anna", careless{});
    all.net.run_for(2s);
    std::size_t incomplete = 0;
    std::size_t misstamped = 0;
    for (std::size_t i = 0; i < 3; ++i) {
        all[i].for_each_space(0, [](auto, const account* its) {
            CHECK(its->count.value() == 2);
            CHECK(its->items.size() == 2);
        });
        incomplete += all.net.engine(i).count(event_kind::incomplete_delta);
        misstamped += all.net.engine(i).count(event_kind::stamp_not_hybrid);
    }
    CHECK(incomplete == 2);
    CHECK(misstamped == 2);
}

TEST_CASE("name() stays valid while members join") {
    bank all(5, {.shards = 1});
    const std::string* before = &all[0].name();
    REQUIRE(all.settle());
    CHECK(before == &all[0].name());
}

TEST_CASE("no fold outlives its deadline, and the greatest least_log never compacts") {
    bank all = settled(1, {.replicas = 1, .shards = 1, .least_log = ~std::size_t{0}});
    for (int i = 0; i < 3000; ++i)
        all[0].write(std::to_string(i), increment{}, {}, [](const auto&) {});
    for (int i = 0; i < 3000; ++i) {
        if (i % 1000 == 0) all.net.run_for(2s);
        all[0].write(std::to_string(i), increment{}, {}, [](const auto&) {});
    }
    all.net.run_for(2s);
    CHECK(all[0].status().counters.compactions == 0);
    CHECK(all.scatter(0, total{}, {.deadline = 0s}).reason == shards::reason::timeout);
    for (int i = 0; i < 5; ++i) all[0].scatter(total{}, {.deadline = 1s}, [](const auto&) {});
    all[0].tick(all.net.now());
    all[0].tick(all.net.now() + 2s);
    CHECK(all[0].is_quiet());
}

TEST_CASE("shards whose owners all come back empty are reported") {
    bank all = settled(5, {.replicas = 2, .shards = 1});
    const auto owners = all.owners(0);
    for (const std::size_t each : owners) all.wipe(each);
    all.net.run_for(30s);
    CHECK(all[owners[0]].status().unavailable == std::vector<std::uint32_t>{0});
    CHECK(all.net.engine(owners[0]).count(event_kind::shard_unavailable) == 1);
    all[0].accept_loss(0, [](const auto&) {});
    all.net.run_for(3s);
    CHECK(all[owners[1]].status().unavailable.empty());
}

TEST_CASE("a cluster that is not founded is reported, but not a slow reunion") {
    bank all = settled(3, {.replicas = 1, .shards = 8});
    all.net.partition({{0}});
    all.restart(0);
    all.net.run_for(4s);
    all.net.heal();
    all.net.run_for(20s);
    CHECK(all.net.engine(0).count(event_kind::shard_unavailable) == 0);
    CHECK(all.net.engine(0).count(event_kind::not_founded) == 0);
    all.net.partition({{0}});
    all.wipe(0);
    all.net.run_for(20s);
    CHECK(all.net.engine(0).count(event_kind::not_founded) == 1);
}

TEST_CASE("once a damaged segment is deleted, the log is whole") {
    bank all = settled(3);
    for (int i = 0; i < 20; ++i) all.write(0, "anna", increment{}, {.copies = 3});
    const std::string name = "shards-log-0000000000000001";
    all.disks[1]->records.at(name).bytes.at(200) ^= std::byte{1};
    all.restart(1);
    all.net.run_for(5s);
    CHECK(all.net.engine(1).count(event_kind::store_damaged) == 1);
    CHECK(all.disks[1]->records.erase(name) == 1);
    all.restart(1);
    REQUIRE(all.settle());
    CHECK(all.net.engine(1).count(event_kind::store_damaged) == 0);
    all[1].for_each_space(0, [](auto, const account* its) { CHECK(its->count.value() == 20); });
}

} // namespace node_trouble_test
