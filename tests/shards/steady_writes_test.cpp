// SPDX-License-Identifier: Apache-2.0
// What has to end although the writes go on.
#include "cluster.hpp"
#include "rig.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace steady_writes_test {

using namespace ledgers;
using namespace std::chrono_literals;

// Three owners of one shard. The first coordinates, and some write is always in flight.
struct busy_shard {
    shard_tests::cluster<ledger_node> all{3, {.shards = 1, .scrub_every = 5s}};
    std::vector<std::size_t> owners;

    busy_shard() {
        REQUIRE(all.settle());
        owners = all.owners(0);
        all.net.set_faults({0, 0, 60ms, 60ms});
        write_for(1s);
    }
    detail::node_core_impl& core(std::size_t rank) { return core_of(all[owners[rank]]); }
    void write_for(std::chrono::milliseconds length) {
        for (; length > 0ms; length -= 20ms) {
            all[owners[0]].write("a", post{0, 1, true}, {}, [](const shards::write_result&) {});
            all.net.run_for(20ms);
        }
    }
};

TEST_CASE_FIXTURE(busy_shard, "an owner that leaves becomes quiet under steady writes") {
    all[owners[2]].quiesce();
    SUBCASE("all get its goodbye") {}
    SUBCASE("the coordinator restarts, and misses the goodbye") { all.restart(owners[0]); }
    write_for(5s);
    int busy_moments = 0;
    for (int i = 0; i < 20; ++i) {
        write_for(60ms);
        busy_moments += all[owners[2]].is_quiet() ? 0 : 1;
    }
    CHECK(busy_moments == 0);
}

TEST_CASE_FIXTURE(busy_shard, "the scrub reconciles copies under steady writes") {
    SUBCASE("pushes take the urgent lane") {}
    SUBCASE("pushes take the bulk lane, where they are held up") {
        core(0).store[0].bulk_until = core(0).env.now + 1s;
        all.disks[owners[0]]->latency = 100ms;
    }
    wire::error error;
    core(2).store[0].merge("a", core(2).env.schema->decode(state_with(7), {}, error));
    write_for(9s);
    CHECK(has(core(0).store[0], "a", 7));
    CHECK(has(core(1).store[0], "a", 7));
}

TEST_CASE("a space is not sent again to an owner that is still receiving it") {
    disk files;
    rig one(files, {.replicas = 2, .shards = 1}, {0, 1});
    one.found();
    const auto pushes = [&] {
        one.turn();
        return one.sent<detail::push>(1);
    };
    const auto refuse_write = [&](std::uint32_t note) {
        one.request(2, note, 2);
        one.give(1, detail::ack{pushes().at(0).tag, detail::verdict::lacks_dots});
    };
    refuse_write(1);
    const std::uint64_t whole = pushes().at(0).tag;
    SUBCASE("its write still waits") {}
    SUBCASE("its write has expired") { one.pass(61s); }
    refuse_write(2);
    CHECK(pushes().empty());
    one.give(1, detail::ack{whole, detail::verdict::stored});
    CHECK(pushes().size() == 1);
}

// m1 has pushed its first write to the space "a", and reported six.
struct late_pushes {
    disk files;
    rig one{files, {.replicas = 2, .shards = 2}, {0, 1}};
    std::uint32_t shard = one.node.shard_of("a");

    late_pushes() {
        one.found(shard);
        one.give(1, detail::report{shard, founded()});
        one.push(1, 1);
        one.give(1, detail::report{shard, founded({1, 2, 3, 4, 5, 6})});
    }
    std::size_t pulls_after(gossip::duration length) {
        one.sync();
        one.pass(length);
        return one.sent<detail::pull>(1).size();
    }
};

TEST_CASE_FIXTURE(late_pushes, "writes are not pulled while their pushes keep arriving") {
    for (std::uint32_t number = 2; number < 6; ++number) {
        CHECK(pulls_after(600ms) == 0);
        one.push(1, number);
    }
    CHECK(pulls_after(1s) == 1);
}

TEST_CASE_FIXTURE(late_pushes, "newer pushes do not put off the pull of a lost write") {
    CHECK(pulls_after(600ms) == 0);
    one.push(1, 6);
    CHECK(pulls_after(600ms) == 1);
}

TEST_CASE_FIXTURE(late_pushes, "writes are not pulled while their pushes wait behind an answer") {
    one.give(1, detail::report{1 - shard, founded()});
    REQUIRE(pulls_after(0s) == 1);
    CHECK(pulls_after(3s) == 0);
    one.give(1, detail::answer{1 - shard, {}, founded()});
    CHECK(pulls_after(1s) == 1);
}

} // namespace steady_writes_test
