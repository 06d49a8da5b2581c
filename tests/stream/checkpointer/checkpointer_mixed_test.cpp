// SPDX-License-Identifier: Apache-2.0
// Two different programs under one job's name.
#include <crdt/g_counter.hpp>
#include <stream/checkpointer.hpp>
#include <testing/memory_store.hpp>

#include <doctest/doctest.h>

namespace checkpointer_mixed_test {

using namespace joinery;
using namespace std::chrono_literals;

template <class Summary>
struct worker {
    using checkpointer = stream::checkpointer<Summary>;

    std::string name;
    Summary summary;
    checkpointer own{settings(), name.size(), {.job = "job", .key_groups = 2, .join_delay = 200ms}};
    typename checkpointer::snapshot state{};

    gossip::config settings() const {
        gossip::config made;
        made.name = made.address = name;
        made.seeds = {"plain"};
        return made;
    }
    void step(gossip::time_point now, storage::key_value& store, auto& peer) {
        own.tick(now);
        std::vector<std::byte> buffer(settings().max_datagram);
        while (const auto sent = own.poll_outgoing(buffer))
            if (now > gossip::time_point(500ms)) // the first member is alone until then
                peer.own.receive(name, std::span(buffer).first(sent->size), now);
        while (auto request = own.poll_request()) {
            request->perform(store);
            own.answered(std::move(*request));
        }
        while (const auto event = own.poll()) {
            if (const auto* told = std::get_if<typename checkpointer::restore>(&*event)) {
                state.summaries = told->summaries;
                for (auto& each : state.summaries) each.second = summary;
                own.confirm_restore(told->generation);
            }
            if (const auto* told = std::get_if<stream::checkpoint_begin>(&*event))
                own.submit(told->generation, told->epoch, state);
        }
    }
};

TEST_CASE("the first member names a member whose summary it cannot decode") {
    testing::memory_store store;
    worker<std::monostate> plain{"plain", {}};
    worker<crdt::g_counter> counting{"counting", {}};
    counting.summary.increment(stream::checkpointer<>::id_of(0));
    for (auto now = 0ms; now < 4s; now += 20ms) {
        plain.step(gossip::time_point(now), store, counting);
        if (now > 500ms) counting.step(gossip::time_point(now), store, plain);
    }
    const auto problems = plain.own.status().problems;
    REQUIRE(problems.size() == 1);
    CHECK(problems[0].starts_with("counting differs: the summary has another type"));
}

} // namespace checkpointer_mixed_test
