// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/members.hpp"
#include "../support/seeds.hpp"

#include "../../support/nemesis.hpp"
#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>
#include <wire/codec.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

namespace nemesis_runs_test {

using namespace gossip_test;

namespace {

using names = joinery::crdt::or_set<std::string>;
using engine = gossip::engine<names>;
using network = testing::network<engine>;
using testing::fault_kind;

constexpr std::size_t nodes = 4;

// Engines that live through a schedule, while somebody on the line sends again what he has heard.
class run {
public:
    explicit run(std::uint64_t seed) : net_(seed, calm), chance_(seed), older_(nodes) {
        net_.capture(64);
        for (std::size_t node = 0; node < nodes; ++node)
            net_.add(member_address(node), fresh(node));
    }

    // What is wrong in the end; empty if nothing is.
    std::string play(const testing::schedule& of) {
        testing::nemesis<network> nemesis(net_, calm);
        nemesis.play(
            of, [&](network&, const testing::operation& each) { operate(each); },
            [&](network&, std::size_t node, fault_kind kind) { restart(node, kind); });
        // A host whose clock was set back sleeps that much longer, unless something arrives.
        for (std::size_t node = 0; node < nodes; ++node) net_.inject("stranger:1", node, {});
        if (!net_.run_until([&] { return are_equal(); }, 60s)) return "states differ";
        for (std::size_t node = 0; node < nodes; ++node)
            net_.engine(node).update(
                [&](auto& all, auto self) { return all.add(self, last_of(node)); });
        if (!net_.run_until([&] { return have_last(); }, 30s)) return "not all can write";
        return net_.run_until([&] { return are_equal(); }, 30s) ? ""
                                                                : "states differ after writing";
    }

private:
    static constexpr testing::faults calm{10, 10, 1ms, 20ms};
    static std::string last_of(std::size_t node) { return "the last of " + member_name(node); }

    engine fresh(std::size_t node) {
        gossip::config made;
        made.name = member_name(node);
        made.address = member_address(node);
        made.incarnation = ++lives_;
        made.seeds = {member_address(0), member_address(1)};
        made.secret = std::vector<std::byte>(16, std::byte{7});
        for (auto& each : made.entropy) each = static_cast<std::byte>(chance_.next());
        return engine(made, chance_.next());
    }
    void restart(std::size_t node, fault_kind kind) {
        engine next = fresh(node);
        if (kind == fault_kind::restart_kept)
            next.merge_local(std::as_const(net_).engine(node).state());
        if (kind == fault_kind::restart_stale) next.merge_local(older_[node]);
        net_.restart(node, std::move(next));
    }
    void operate(const testing::operation& each) {
        engine& at = net_.engine(each.node);
        const std::string name = std::to_string(each.what % 20);
        at.update([&](auto& all, auto self) {
            return each.what % 3 == 0 ? all.remove(self, name) : all.add(self, name);
        });
        if (each.what % 7 == 0) older_[each.node] = at.state();
        for (std::size_t heard = each.what % 8; heard < net_.captures().size(); heard += 8) {
            const auto bytes = net_.captures()[heard].bytes;
            const auto to = chance_.below(nodes);
            net_.inject(member_address(chance_.below(nodes)), to, bytes);
        }
    }
    bool are_equal() const {
        for (std::size_t node = 1; node < nodes; ++node)
            if (net_.engine(node).root() != net_.engine(0).root()) return false;
        const auto first = joinery::wire::encode(net_.engine(0).state());
        for (std::size_t node = 1; node < nodes; ++node)
            if (joinery::wire::encode(net_.engine(node).state()) != first) return false;
        return true;
    }
    bool have_last() const {
        for (std::size_t node = 0; node < nodes; ++node)
            for (std::size_t by = 0; by < nodes; ++by)
                if (!net_.engine(node).state().contains(last_of(by))) return false;
        return true;
    }

    network net_;
    gossip::random chance_;
    std::vector<names> older_;
    std::uint64_t lives_ = 0;
};

testing::nemesis_options options_of(std::uint64_t seed) {
    testing::nemesis_options made;
    made.nodes = nodes;
    made.faults = 2 + seed % 5;
    made.operations = 20;
    made.length = 8s;
    made.cascade = seed % 11 == 0;
    return made;
}

} // namespace

TEST_CASE("whatever befalls them, engines end equal and each can write") {
    // JOINERY_LONG=n runs n times as many, from JOINERY_SEED on.
    const auto usual = seeds(200);
    const char* times = std::getenv("JOINERY_LONG");
    const auto count = usual.size() * (times != nullptr ? std::strtoull(times, nullptr, 10) : 1);
    for (std::uint64_t seed = usual.front(); seed < usual.front() + count; ++seed) {
        const auto schedule = testing::draw_schedule(seed, options_of(seed));
        INFO("JOINERY_SEED=" << seed << " " << testing::to_string(schedule));
        CHECK(run(seed).play(schedule) == "");
    }
}

} // namespace nemesis_runs_test
