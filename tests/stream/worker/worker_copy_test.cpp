// SPDX-License-Identifier: Apache-2.0
#include "../live/live_jobs.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace worker_copy_test {

namespace {

using namespace live_world;

/// One partition whose records each add 2 to key 1.
struct twos {
    std::uint64_t end = 0;
    std::uint64_t next = 0;

    static std::uint32_t partitions() { return 1; }
    static bool ended(std::uint32_t) { return false; }
    void seek(std::uint32_t, std::uint64_t offset) { next = offset; }
    std::optional<stream::message> poll_message(std::uint32_t) {
        return next < end ? std::optional(stream::message{next++, "1 2"}) : std::nullopt;
    }
};

/// A single worker with its source, and with a disk and a sink that answer at once.
template <class Job>
class single {
public:
    explicit single(gossip::duration emit_every)
        : worker_(identity(),
                  {.partitions = 1, .copies = 1, .cut_every = 10, .emit_every = emit_every}) {}

    /// Returns the sum that the sink has after so many more records.
    std::int64_t add(std::uint64_t records) {
        input_.end += records;
        for (int i = 0; i < 20; ++i) {
            worker_.tick(now_ += 50ms);
            worker_.is_live() ? run_live() : run_finite();
            while (const auto next = worker_.poll_store()) worker_.stored(next->id);
        }
        return sum_;
    }

private:
    static gossip::identity identity() {
        gossip::identity who;
        who.name = who.address = "anna";
        who.entropy.fill(std::byte{1});
        return who;
    }
    void run_live() {
        worker_.feed(input_);
        while (const auto step = worker_.poll_step()) {
            if (step->kind == stream::step_kind::commit) key_ = step->to;
            for (const auto& each : step->outputs) sum_ = plain(each).rows.at(1).sum;
            worker_.sink_has(step->slot, key_);
        }
    }
    void run_finite() {
        if (!worker_.ready(0)) return;
        while (const auto next = input_.poll_message(0))
            worker_.at(0).process(next->offset, next->bytes);
        for (const auto& step : worker_.poll_stable()) sum_ = plain(step.changes).rows.at(1).sum;
    }

    stream::worker<Job> worker_;
    twos input_;
    time_point now_{1h};
    stream::sink_key key_;
    std::int64_t sum_ = 0;
};

struct move_only : tally {
    /// std::is_copy_constructible holds for it, and yet a copy does not compile.
    struct batch : tally::batch {
        std::vector<std::unique_ptr<int>> owned;
    };
};

} // namespace

TEST_CASE("a copy of a worker continues the open batch on its own") {
    for (const auto emit_every : {0h, 1h}) {
        CAPTURE(emit_every.count());
        auto original = std::make_unique<single<tally>>(emit_every);
        REQUIRE(original->add(15) == 20);
        single<tally> copy = *original, assigned(1h - emit_every);
        assigned = *original;
        CHECK(original->add(25) == 80);
        single<tally> moved = std::move(*original);
        original.reset();
        CHECK(copy.add(5) == 40);
        CHECK(assigned.add(15) == 60);
        CHECK(moved.add(10) == 100);
    }
}

TEST_CASE("a worker runs a job whose batch cannot be copied") {
    for (const auto emit_every : {0h, 1h}) CHECK(single<move_only>(emit_every).add(20) == 40);
}

} // namespace worker_copy_test
