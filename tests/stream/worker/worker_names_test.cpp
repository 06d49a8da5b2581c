// SPDX-License-Identifier: Apache-2.0
#include "worker_world.hpp"

#include <crdt/struct.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace worker_names_test {

namespace {

using namespace worker_world;
using namespace std::chrono_literals;

struct visits {
    using batch = std::uint64_t;
    struct totals {
        BOOST_HANA_DEFINE_STRUCT(totals, (crdt::g_counter, hits));
        static constexpr std::string_view schema_name = "visits";
        bool operator==(const totals&) const = default;
    };
    static void process(batch& count, std::string_view) { ++count; }
    static totals fold(const batch& count, crdt::replica_id actor, const totals& before) {
        return {crdt::g_counter(before.hits).increment(actor, count)};
    }
};

/// Whether a worker of the job takes a greeting from one whose totals have this name.
template <class Job>
bool welcomes(const char* name) {
    gossip::identity who;
    who.name = who.address = "anna";
    stream::worker<Job> greeted(who, {.partitions = 1});
    gossip::engine<stream::progress> other(
        {.name = "bert", .incarnation = 1, .seeds = {"anna"}, .state_name = name}, 1);
    const time_point now{1h};
    other.tick(now);
    std::array<std::byte, 2048> buffer{};
    const auto hello = std::span(buffer).first(other.poll_outgoing(buffer).value().size);
    return greeted.receive("bert", hello, now).status == gossip::receipt_status::ok;
}

} // namespace

TEST_CASE("workers refuse a job whose totals are a struct of another name") {
    CHECK(welcomes<visits>("visits"));
    CHECK_FALSE(welcomes<visits>("sales"));
    CHECK(welcomes<word_count>("sales"));
}

TEST_CASE("two workers that start from an identity without entropy have different ids") {
    gossip::identity who;
    who.name = "anna";
    const auto start = [&] { return stream::worker<visits>(who, {.partitions = 1}).self(); };
    const crdt::replica_id first = start();
    CHECK((start() != first || start() != first)); // an id has only 22 random bits
}

} // namespace worker_names_test
