// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/scratch.hpp"

#include <crdt/g_counter.hpp>
#include <extras/detail/runtime/host/option_reader.hpp>
#include <extras/shared_worker.hpp>
#include <stream/step.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <unistd.h>
#include <vector>

namespace shared_worker_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace stream = joinery::stream;
using extras_test::scratch;
using namespace std::chrono_literals;

namespace {

struct letters {
    using batch = std::uint64_t;
    using totals = crdt::g_counter;
    static void process(batch& sum, std::string_view record) { sum += record.size(); }
    static totals fold(batch sum, crdt::replica_id by, totals all) {
        return all.increment(by, sum);
    }
};
using shared_worker = extras::shared_worker<letters>;

constexpr std::uint32_t partitions = 4;
constexpr std::uint64_t records = 2000;
constexpr std::uint64_t letters_each = 3 * records; // by partition

/// A broker and a database, both in memory.
struct world {
    scratch place;
    std::mutex guard;
    std::map<std::uint32_t, stream::step_key> last;
    std::map<std::uint32_t, std::uint64_t> sums;
    int refused = 0;

    /// Two workers that count together. An address of its own keeps others from their ports.
    extras::host_settings settings(const std::string& name) const {
        const auto id = static_cast<unsigned>(::getpid());
        const std::string at =
            "127.98." + std::to_string(id / 250 % 250) + "." + std::to_string(1 + id % 250) + ":71";
        extras::host_settings made;
        made.name = name;
        made.listen = at + (name == "anna" ? "17" : "18");
        made.seeds = {at + (name == "anna" ? "18" : "17")};
        made.data = place.path();
        made.linger = 100ms;
        return made;
    }
    static stream::worker_options options() {
        stream::worker_options made;
        made.partitions = partitions;
        made.cut_every = 50;
        return made;
    }

    void write(const shared_worker::step& next) {
        const std::lock_guard held(guard);
        std::optional<stream::step_key> known;
        if (const auto at = last.find(next.key.partition); at != last.end()) known = at->second;
        const auto verdict = stream::judge(known, next);
        if (verdict == stream::step_verdict::had) return;
        refused += verdict == stream::step_verdict::take ? 0 : 1;
        last[next.key.partition] = next.key;
        sums[next.key.partition] = static_cast<std::uint64_t>(next.changes.value());
    }
    bool complete() {
        const std::lock_guard held(guard);
        for (std::uint32_t p = 0; p < partitions; ++p)
            if (!last.contains(p) || last[p].at.offset != records) return false;
        return true;
    }
};

/// What a consumer does: some records of a partition, or all that are left.
void consume(world& all, shared_worker& worker, std::uint32_t p, std::uint64_t most) {
    const auto begin = static_cast<std::uint64_t>(worker.assign(p));
    for (std::uint64_t i = begin; i < records && i < begin + most; ++i) {
        worker.process(p, i, "abc");
        worker.emit([&](const auto& step) { all.write(step); });
    }
    if (begin + most >= records)
        worker.end(p);
    else
        worker.revoke(p);
}

} // namespace

TEST_CASE("Threads count while partitions move, and each step comes out once") {
    world all;
    shared_worker anna(all.settings("anna"), world::options());
    shared_worker bert(all.settings("bert"), world::options());
    std::vector<std::thread> threads;
    for (std::uint32_t p = 0; p < partitions; ++p)
        threads.emplace_back([&, p] {
            const std::array<shared_worker*, 2> both{&anna, &bert};
            for (std::size_t turn = p; turn < p + 5; ++turn)
                consume(all, *both[turn % 2], p, 300 + 100 * p);
            consume(all, *both[p % 2], p, records);
        });
    for (auto& each : threads) each.join();
    const auto until = std::chrono::steady_clock::now() + 60s;
    while (!all.complete() && std::chrono::steady_clock::now() < until) {
        for (shared_worker* each : {&anna, &bert})
            each->put_out([&](const auto& step) { all.write(step); });
        std::this_thread::sleep_for(5ms);
    }
    CHECK(all.complete());
    CHECK(all.refused == 0);
    for (const auto& [p, sum] : all.sums) CHECK(sum == letters_each);
}

TEST_CASE("A step at which the sink throws comes again") {
    world all;
    auto alone = all.settings("anna");
    alone.seeds.clear();
    auto options = world::options();
    options.copies = 1;
    shared_worker worker(alone, options);
    worker.assign(1);
    for (std::uint64_t i = 0; i < records; ++i) worker.process(1, i, "abc");
    int tries = 0;
    const auto until = std::chrono::steady_clock::now() + 60s;
    while (!all.sums.contains(1) || all.sums[1] != letters_each) {
        REQUIRE(std::chrono::steady_clock::now() < until);
        try {
            worker.put_out([&](const auto& step) {
                if (++tries % 3 == 0) throw std::runtime_error("no room");
                all.write(step);
            });
        } catch (const std::runtime_error&) {
            CHECK(tries % 3 == 0);
        }
    }
    CHECK(tries > 40);
    CHECK(all.refused == 0);
}

TEST_CASE("A partition that cannot go on is told, and does not hold up the program") {
    world all;
    auto alone = all.settings("anna");
    alone.seeds.clear();
    shared_worker worker(alone, world::options());
    CHECK(worker.assign(2) == 0);
    worker.process(2, 0, "abc");
    worker.end(2);
    worker.process(2, 1, "after the end");
    CHECK(worker.assign(2) == 1);
    CHECK(worker.locked([](auto& its) { return its.stopped(2)->why; }) ==
          stream::stop_reason::input_changed);
}

TEST_CASE("Signals are left to the program, and without a name the worker has the machine's") {
    static std::atomic<int> signals = 0;
    const auto before = std::signal(SIGTERM, [](int) { ++signals; });
    world all;
    {
        shared_worker worker(all.settings(""), world::options());
        CHECK(worker.assign(0) == 0);
        std::raise(SIGTERM);
        CHECK(signals == 1);
    }
    std::signal(SIGTERM, before);
    CHECK(std::filesystem::exists(all.place.path() / extras::detail::machine_name()));
}

TEST_CASE("A consumer reports removed and unreadable records, and its lag") {
    const world all;
    auto settings = all.settings("anna");
    settings.seeds.clear();
    auto options = world::options();
    options.copies = 1;
    shared_worker worker(settings, options);
    for (const int p : {0, 1, 2}) {
        worker.assign(p);
        worker.process(p, 0, "abc");
    }
    worker.lost(0, 1, 7);
    worker.unreadable(1, 1, "too long");
    worker.end_offset(2, 10);
    worker.warn(2, "the broker is slow");
    const auto now = worker.locked([](auto& its) { return its.partition_statuses(); });
    CHECK(now[0].stopped.value().missing() == stream::missing_range{1, 7});
    CHECK(now[1].stopped.value().why == stream::stop_reason::bad_record);
    CHECK(now[2].lag == 9);
    CHECK_FALSE(now[2].stopped.has_value());
}

} // namespace shared_worker_test
