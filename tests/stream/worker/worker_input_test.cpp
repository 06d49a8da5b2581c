// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/extras/describe.hpp>
#include <joinery/extras/detail/runtime/jobs/fed_worker.hpp>
#include <joinery/extras/detail/runtime/jobs/feed_pool.hpp>
#include <joinery/extras/detail/runtime/jobs/sink_thread.ipp> // without Asio no archive has it
#include <joinery/extras/status.hpp>
#include <joinery/gossip/random.hpp>
#include <joinery/stream/accumulator.hpp>
#include <joinery/stream/worker.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace worker_input_test {

using namespace joinery;

struct count {
    using batch = std::uint64_t;
    using totals = crdt::g_counter;
    void process(batch& n, std::string_view) const { ++n; }
    totals fold(const batch& n, crdt::replica_id p, totals before) const {
        return before.increment(p, n);
    }
};

// Offsets 0 to 19, but for those that are gone and one that cannot be read.
struct damaged_log {
    std::uint64_t gone_first = 0;
    std::uint64_t gone_end = 0;
    std::optional<std::uint64_t> bad = {};
    std::optional<std::string> warning = {};
    std::uint64_t next = 0;

    static std::uint32_t partitions() { return 1; }
    static std::uint64_t generation(std::uint32_t) { return 0; }
    void seek(std::uint32_t, std::uint64_t offset) { next = offset; }
    bool ended(std::uint32_t) const { return next >= 20; }
    static std::optional<std::uint64_t> end_offset(std::uint32_t) { return 20; }
    std::optional<std::string> poll_warning(std::uint32_t) { return std::exchange(warning, {}); }
    std::optional<stream::record> poll(std::uint32_t p) {
        if (gone_first <= next && next < gone_end)
            throw stream::records_lost("gone", std::exchange(next, gone_end), gone_end);
        if (next == bad) throw stream::unreadable_record("too long", next);
        if (ended(p)) return std::nullopt;
        return stream::record{next++, "x"};
    }
};

struct outcome {
    std::uint64_t total = 0;
    std::string log;
    bool says(std::string_view text) const { return log.find(text) != std::string::npos; }
};

outcome run(damaged_log input, stream::worker_options options = {}) {
    options.copies = 1;
    options.cut_every = 5;
    gossip::identity who;
    who.name = "w";
    stream::worker<count> worker(who, options);
    extras::detail::feed_pool pool(1);
    extras::detail::fed_worker fed(worker, input, {}, {}, pool);
    outcome made;
    for (int turn = 1; turn < 200 && !worker.finished(); ++turn) {
        fed.tick(gossip::time_point{} + std::chrono::milliseconds(50) * turn);
        while (const auto write = fed.poll_store()) fed.stored(write->id, 0);
        while (const auto event = fed.poll_event()) made.log += extras::describe(*event) + "\n";
    }
    made.log += extras::to_metrics("w", worker) + extras::to_json("w", worker);
    made.total = static_cast<std::uint64_t>(worker.total().value());
    return made;
}

TEST_CASE("a partition stops at removed records and names them") {
    const auto got = run({5, 12});
    CHECK(got.total == 5);
    CHECK(got.says("stops: offsets 5 to 11 were removed"));
    CHECK_FALSE(got.says("the input is processed\n"));
}

TEST_CASE("a new job starts at the first record that is left, and passes warnings on") {
    const auto got = run({0, 7, {}, "slow broker"});
    CHECK(got.total == 13);
    CHECK(got.says("starts at offset 7"));
    CHECK(got.says("partition 0: slow broker"));
}

// One run of a lone worker on a disk that outlives it.
outcome run_on(std::map<std::string, std::vector<std::byte>>& disk, damaged_log input,
               std::uint64_t started, const stream::worker_options& options) {
    gossip::identity who;
    who.name = "w";
    who.started_ms = started;
    for (const auto& [name, bytes] : disk) who.stored.push_back({name, bytes, 0, true});
    stream::worker<count> worker(who, options);
    extras::detail::feed_pool pool(1);
    extras::detail::fed_worker fed(worker, input, {}, {}, pool);
    outcome made;
    for (int turn = 1; turn < 200 && !worker.finished(); ++turn) {
        fed.tick(gossip::time_point{} + std::chrono::milliseconds(50) * turn);
        while (const auto write = fed.poll_store()) {
            if (write->what == gossip::store_request::kind::erase)
                disk.erase(write->name);
            else
                disk[write->name] = write->bytes;
            fed.stored(write->id, 0);
        }
        while (const auto event = fed.poll_event()) made.log += extras::describe(*event) + "\n";
    }
    made.total = static_cast<std::uint64_t>(worker.total().value());
    return made;
}

TEST_CASE("a job that began behind offset 0 starts there again while no cut is stable") {
    std::map<std::string, std::vector<std::byte>> disk;
    stream::worker_options options;
    options.copies = 2; // the second worker has not come yet
    options.cut_every = 5;
    CHECK(run_on(disk, {0, 7}, 1000, options).says("starts at offset 7"));
    const auto again = run_on(disk, {0, 7}, 2000, options);
    CAPTURE(again.log);
    CHECK_FALSE(again.says("stops"));
}

TEST_CASE("records that were read and are in no stable cut yet are missed after a restart") {
    std::map<std::string, std::vector<std::byte>> disk;
    stream::worker_options options;
    options.copies = 2; // nothing becomes stable
    CHECK_FALSE(run_on(disk, {0, 3}, 1000, options).says("stops"));
    const auto again = run_on(disk, {0, 12}, 2000, options);
    CAPTURE(again.log);
    CHECK(again.says("offsets 3 to 11"));

    disk.clear();
    CHECK_FALSE(run_on(disk, {0, 0}, 1000, options).says("stops"));
    CHECK(run_on(disk, {0, 12}, 2000, options).says("offsets 0 to 11"));
}

TEST_CASE("an unreadable record is a bad record of its partition") {
    CHECK(run({0, 0, 7}).says("at offset 7: too long"));
    CHECK(run({0, 0, 7}, {.skip_bad = true}).total == 19);
}

TEST_CASE("a cut above the default limit of decoding is read") {
    stream::detail::checkpoint_header head;
    head.at.offset = 1;
    const std::vector<std::byte> increment(wire::limits{}.max_bytes + 1);
    const auto made = stream::detail::job_checkpoint::read(
        stream::detail::job_checkpoint::encode(head, increment, {}));
    REQUIRE(made.has_value());
    CHECK(made->increment().size() == increment.size());
}

TEST_CASE("the metrics show stopped partitions, lag, skipped and lost records") {
    const std::string labels = R"({node="w",partition="0"} )";
    const auto stopped = run({5, 12});
    CHECK(stopped.says("joinery_job_partition_stopped" + labels + "1\n"));
    CHECK(stopped.says("joinery_job_lag_offsets" + labels + "15\n"));
    CHECK(stopped.says("joinery_job_emitted_offset" + labels + "5\n"));
    const auto lenient = run({5, 12, 14}, {.skip_bad = true, .accept_loss = true});
    CHECK(lenient.says("joinery_job_partition_stopped" + labels + "0\n"));
    CHECK(lenient.says("joinery_job_skipped_records_total" + labels + "1\n"));
    CHECK(lenient.says("joinery_job_lost_records_total" + labels + "7\n"));
    CHECK(lenient.says(R"("lag": 0, "skipped": 1, "lost": 7)"));
}

TEST_CASE("accept_loss continues behind removed records and reports them") {
    const auto got = run({5, 12}, {.accept_loss = true});
    CHECK(got.total == 13);
    CHECK(got.says("continues without offsets 5 to 11"));
}

TEST_CASE("a partition continues if only counted records are gone") {
    stream::partition<count>::beginning from;
    from.at = {10, 9, 0, 0};
    const auto stops = [&](std::uint64_t gone_end, std::uint64_t next) {
        stream::partition<count> counts({}, {}, {}, from);
        counts.lost(9, gone_end);
        if (counts.takes(next)) counts.process(next, "x");
        return counts.stopped().has_value() && counts.next() == 10;
    };
    CHECK_FALSE(stops(10, 10));
    CHECK_FALSE(stops(10, 12)); // a gap that the input always had
    CHECK_FALSE(stops(0, 10));  // a loop that does not call lost()
    CHECK(stops(11, 11));
    CHECK(stops(0, 11));
}

// Spoils its batch before it throws, and whether it throws depends on the batch.
template <class Batch>
struct balance {
    using batch = Batch;
    using totals = crdt::g_counter;
    std::uint64_t* calls = nullptr;
    void process(batch& account, std::string_view amount) const {
        ++*calls;
        account.sum += std::stoi(std::string(amount));
        if (account.sum < 0) throw std::runtime_error("overdrawn");
    }
    totals fold(const batch& account, crdt::replica_id p, totals before) const {
        return before.increment(p, static_cast<std::uint64_t>(account.sum));
    }
};
struct copied {
    int sum = 0;
    std::map<std::string, std::vector<int>> more;
};
struct replayed {
    int sum = 0;
    std::vector<std::unique_ptr<int>> more;
};

TEST_CASE("skip_bad processes a record twice at most, and makes the same cuts") {
    constexpr std::uint64_t seed = 12;
    constexpr std::uint64_t records = 3000;
    CAPTURE(seed);
    const auto count_with = [&](auto job) {
        std::uint64_t calls = 0;
        job.calls = &calls;
        stream::partition<decltype(job)> counts(job, {}, {1000, true}, {});
        gossip::random chance(seed);
        for (std::uint64_t n = 0; n < records; ++n)
            counts.process(n, std::to_string(static_cast<int>(chance.below(20)) - 11));
        CHECK(counts.skipped() > records / 10);
        return std::pair(calls, counts.take_cuts().back().root());
    };
    const auto [calls, root] = count_with(balance<copied>{});
    CHECK(calls <= 2 * records);
    CHECK(root == count_with(balance<replayed>{}).second);
}

// Remembers where it counted last.
struct count_runs {
    struct batch {
        std::map<std::string, std::uint64_t> counts;
        std::pair<const std::string, std::uint64_t>* last = nullptr;
    };
    using totals = crdt::g_counter;
    void process(batch& seen, std::string_view word) const {
        if (word == "bad") throw std::runtime_error("no word");
        if (seen.last == nullptr || seen.last->first != word)
            seen.last = &*seen.counts.try_emplace(std::string(word)).first;
        ++seen.last->second;
    }
    totals fold(const batch& seen, crdt::replica_id p, totals before) const {
        return before.increment(p, seen.counts.at("a"));
    }
};

TEST_CASE("skip_bad does not copy a batch that points into itself") {
    stream::partition<count_runs> counts({}, {}, {1000, true}, {});
    std::uint64_t offset = 0;
    for (const char* word : {"a", "bad", "a", "a", "a"}) counts.process(offset++, word);
    counts.end();
    CHECK(counts.state().value() == 4);
}

struct nested {
    std::optional<int> number;
    std::array<std::string, 100> names;
    std::map<int, copied> parts;
    crdt::g_counter counter;
};
struct hidden {
    std::optional<int> number;
    replayed part;
};
struct tree {
    std::vector<tree> children;
};
static_assert(stream::detail::is_plain_value<nested>());
static_assert(!stream::detail::is_plain_value<hidden>());
static_assert(!stream::detail::is_plain_value<tree>());
static_assert(!stream::detail::is_plain_value<std::map<std::string_view, int>>());
static_assert(!stream::detail::is_plain_value<std::map<int, int>::iterator>());
static_assert(stream::detail::is_plain_value<std::pair<std::chrono::seconds, double>>());
static_assert(!stream::detail::is_plain_value<std::map<int, std::shared_ptr<int>>>());

TEST_CASE("an accumulator resumes from more than the default limit of decoding") {
    using accumulator = stream::accumulator<crdt::g_counter>;
    const accumulator large(std::string(wire::limits{}.max_bytes, 'p'));
    const auto bytes = large.checkpoint_bytes();
    wire::error why;
    auto resumed = accumulator::resume(bytes, why);
    REQUIRE(resumed.has_value());
    CHECK(resumed->advance(bytes, why));
    CHECK_FALSE(accumulator::resume(bytes, why, wire::limits{}).has_value());
}

TEST_CASE("a worker that is not live answers all that a host asks of a component") {
    gossip::identity who;
    who.name = "anna";
    stream::worker<count> worker(who);
    worker.observe_wall(1);
    CHECK(extras::to_json("anna", worker).find("dead_letters") == std::string::npos);
    CHECK(extras::to_metrics("anna", worker).find("dead_letters") == std::string::npos);
    worker.drain();
    CHECK(worker.is_drained());
}

} // namespace worker_input_test
