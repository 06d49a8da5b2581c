// SPDX-License-Identifier: Apache-2.0
#include <joinery/crdt/g_counter.hpp>
#include <joinery/extras/describe.hpp>
#include <joinery/extras/detail/fed_worker.hpp>
#include <joinery/stream/worker.hpp>

#include <doctest/doctest.h>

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
    extras::detail::fed_worker fed(worker, input, {}, {});
    outcome made;
    for (int turn = 1; turn < 200 && !worker.finished(); ++turn) {
        fed.tick(gossip::time_point{} + std::chrono::milliseconds(50) * turn);
        while (const auto write = fed.poll_store()) fed.stored(write->id, 0);
        while (const auto event = fed.poll_event()) made.log += extras::describe(*event) + "\n";
    }
    made.total = static_cast<std::uint64_t>(worker.total().value());
    return made;
}

TEST_CASE("a partition stops at removed records and names them (fault B1, Q5)") {
    const auto got = run({5, 12});
    CHECK(got.total == 5);
    CHECK(got.says("stops: offsets 5 to 11 were removed"));
    CHECK_FALSE(got.says("everything is counted\n"));
}

TEST_CASE("a new job starts at the first record that is left, and passes warnings on") {
    const auto got = run({0, 7, {}, "slow broker"});
    CHECK(got.total == 13);
    CHECK(got.says("starts at offset 7"));
    CHECK(got.says("partition 0: slow broker"));
}

TEST_CASE("an unreadable record is a bad record of its partition (fault B9)") {
    CHECK(run({0, 0, 7}).says("at offset 7: too long"));
    CHECK(run({0, 0, 7}, {.skip_bad = true}).total == 19);
}

TEST_CASE("a cut above the default limit of decoding is read (fault F1)") {
    stream::detail::cut_head head;
    head.at.offset = 1;
    const std::vector<std::byte> increment(wire::limits{}.max_bytes + 1);
    const auto made = stream::detail::cut::read(stream::detail::cut::encode(head, increment, {}));
    REQUIRE(made.has_value());
    CHECK(made->increment().size() == increment.size());
}

TEST_CASE("accept_loss continues behind removed records and reports them (fault B1, Q5)") {
    const auto got = run({5, 12}, {.accept_loss = true});
    CHECK(got.total == 13);
    CHECK(got.says("continues without offsets 5 to 11"));
}

TEST_CASE("a partition continues if only counted records are gone (fault B2)") {
    stream::partition<count>::beginning from;
    from.at = {10, 9, 0, 0};
    stream::partition<count> counts({}, {}, {}, from);
    counts.lost(9, 10);
    counts.process(10, "x");
    CHECK_FALSE(counts.stopped().has_value());
    CHECK(counts.next() == 11);
}

} // namespace worker_input_test
