// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../../cases.hpp"
#include "live_jobs.hpp"
#include "live_world.hpp"

#include <doctest/doctest.h>

#include <extras/describe.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace live_logs_test {

namespace {

using namespace live_world;
using std::chrono::seconds;
using stream::dead_reason;
using kind = stream::worker_event_kind;
using hits = std::map<std::int64_t, std::uint64_t>; ///< by minute

constexpr timestamp past_day = noon - 36h;

/// Reads all parts of the input as the logs of one partition, one after the other. They are
/// complete if the first has ended.
class log_source {
public:
    explicit log_source(const input& all) : all_(&all) {}

    static std::uint32_t partitions() { return 1; }
    void resume(std::uint32_t /*p*/, const stream::resume_point& point) {
        read_.clear();
        for (const stream::bookmark& each : point.read) read_[each.file] = each.end;
        replay_.assign(point.replay.begin(), point.replay.end());
        offset_ = point.offset;
    }
    std::optional<stream::message> poll_message(std::uint32_t /*p*/) {
        while (!replay_.empty() && read_[replay_.front().file] == replay_.front().end)
            replay_.pop_front();
        last_ = replay_.empty() ? first_unread() : replay_.front().file;
        if (last_ == 0) return std::nullopt;
        if (read_[last_] < all_->at(last_ - 1).first) throw stream::input_changed("it is gone");
        const record& next = all_->at(last_ - 1).records.at(read_[last_]++);
        return stream::message{offset_++, next.bytes, {}, next.time, {}, {}, {last_, read_[last_]}};
    }
    bool ended(std::uint32_t p) { return is_unordered(p) && first_unread() == 0; }
    static bool is_gone(std::uint32_t /*p*/, std::uint64_t /*file*/) { return false; }

    std::uint64_t log_of(std::uint32_t /*p*/) const { return last_; }
    bool is_unordered(std::uint32_t /*p*/) const { return all_->front().has_ended; }
    static void prefer_log(std::uint32_t /*p*/, std::uint64_t /*log*/) {}
    std::vector<stream::log_status> list_logs(std::uint32_t /*p*/) {
        std::vector<stream::log_status> all;
        for (const partition& each : *all_) {
            const std::uint64_t id = all.size() + 1;
            all.push_back({id, "web" + std::to_string(id), read_[id] == each.end(), each.has_ended,
                           past_day});
        }
        return all;
    }

private:
    std::uint64_t first_unread() {
        for (std::uint64_t id = 1; id <= all_->size(); ++id)
            if (!all_->at(id - 1).is_down && read_[id] < all_->at(id - 1).end()) return id;
        return 0;
    }

    const input* all_;
    std::map<std::uint64_t, std::uint64_t> read_;
    std::deque<stream::bookmark> replay_;
    std::uint64_t offset_ = 0;
    std::uint64_t last_ = 0;
};

/// Three workers count the records of two logs by the minute.
class log_job : public cluster<aggregate, log_source> {
public:
    explicit log_job(std::uint64_t seed = 1, seconds idle = 0s)
        : cluster(seed, 3, 2, {.cut_every = 20, .interval = 200ms, .emit_every = 500ms},
                  measured({.size = 1min, .delay = 5s, .idle = idle})) {}

    /// A record every ten seconds.
    void write(std::size_t log, int from, int to) {
        for (; from < to; from += 10) all.input[log].append({past_day + seconds(from)});
    }
    void restart() {
        kill();
        start();
    }

    hits windows() const {
        hits found;
        for (const commit& step : all.sink.log)
            for (const output& each : step.outputs)
                if (step.slot.is_shard())
                    found[(each.start - past_day) / 1min] += each.rows.at(0).hits;
        return found;
    }
    bool emits(const hits& wanted, seconds within = 15s) {
        return run_until([&] { return windows() == wanted; }, within);
    }
    stream::live_key key() const { return stream::live_key::read(all.sink.keys.at({})).value(); }
    std::uint64_t dead(dead_reason why) const {
        return key().dead_letters.at(static_cast<std::size_t>(why));
    }
    bool logs(kind which, const std::string& text) const {
        return std::ranges::any_of(events(which), [&](const event& each) {
            return joinery::extras::describe(each).find(text) != std::string::npos;
        });
    }
};

} // namespace

TEST_CASE("each log of a partition is judged by its own watermark, through kills") {
    for (std::uint64_t seed = 1; seed <= 1 + joinery_test::share_of(40U); ++seed) {
        CAPTURE(seed);
        log_job job(seed, 1h);
        gossip::random chance(seed);
        job.options.checkpoint_every = 1s;
        job.all.input.resize(3);
        job.start();
        std::vector<int> written(3, 200);
        std::uint64_t stragglers = 0;
        while (std::ranges::min(written) < 1220) {
            const std::size_t log = chance.below(3);
            const int to =
                std::min(1220, written[log] + 20 * static_cast<int>(1 + chance.below(15)));
            job.write(log, std::exchange(written[log], to), to);
            job.run_for(up_to(chance, 1500ms));
            if (chance.chance(1, 3)) job.restart();
            job.write(log, to - 100, to - 99);
            ++stragglers;
        }
        hits wanted{{3, 12}};
        for (std::int64_t minute = 4; minute < 19; ++minute) wanted[minute] = 18;
        CHECK(job.emits(wanted));
        job.run_for(5s);
        CHECK(job.dead(dead_reason::late) == stragglers);
        CHECK(job.key().counted == 306);
    }
}

TEST_CASE("a log holds the windows up until it is idle or has ended") {
    log_job job(1, 10s);
    job.write(0, 0, 150);
    job.write(1, 0, 30);
    job.start();
    job.run_for(8s);
    CHECK(job.windows().empty());
    SUBCASE("idle") { CHECK(job.emits({{0, 9}, {1, 6}}, 5s)); }
    SUBCASE("ended") {
        job.all.input[1].has_ended = true;
        CHECK(job.emits({{0, 9}, {1, 6}}, 1s));
    }
    SUBCASE("one that cannot be read is not idle") {
        job.all.input[1].is_down = true;
        job.write(1, 30, 60);
        job.run_for(15s);
        CHECK(job.windows().empty());
        job.all.input[1].is_down = false;
        CHECK(job.emits({{0, 12}, {1, 6}}));
    }
}

TEST_CASE("without `idle` a silent log holds the others back for a minute") {
    log_job job;
    job.write(0, 0, 90);
    job.start();
    job.run_for(55s);
    CHECK(job.windows().empty());
    CHECK(job.emits({{0, 6}}));
}

TEST_CASE("a log that appears later starts at the partition's watermark, and is named") {
    log_job job;
    for (const std::size_t log : {0U, 1U}) job.write(log, 0, 90);
    job.start();
    REQUIRE(job.emits({{0, 12}}));
    job.all.input.resize(3);
    for (const std::size_t log : {0U, 1U}) job.write(log, 90, 150);
    job.write(2, 50, 150);
    CHECK(job.emits({{0, 12}, {1, 18}}));
    CHECK(job.dead(dead_reason::late) == 1);
    CHECK(job.logs(kind::dead_letters, "the log web3 is behind"));
}

TEST_CASE("a series of new logs without a watermark does not hold the windows up") {
    for (const int records : {1, 6}) {
        log_job job(1, 2s);
        job.start();
        for (int minute = 0; minute < 30; ++minute) {
            job.all.input.resize(job.all.input.size() + 2); // one stays empty
            job.write(job.all.input.size() - 1, 60 * minute, 60 * minute + 10 * records);
            job.run_for(400ms);
        }
        CHECK(job.windows().size() > 15);
        CHECK(job.dead(dead_reason::late) == 0);
    }
}

TEST_CASE("in a run until caught up, a log without a new record is idle, or after `idle`") {
    for (const seconds idle : {0h, 30h, 40h}) {
        log_job job(1, idle);
        job.write(0, 0, 90);
        job.start();
        for (std::size_t i = 0; i < job.size(); ++i) job.worker(i).finish_when_caught_up();
        CHECK(job.emits({{0, 6}}, 6s) == (idle != 40h));
    }
}

TEST_CASE("complete input counts in any order, up to max_open_bytes") {
    log_job job;
    hits wanted;
    for (int minute = 29; minute >= 0; --minute) {
        job.write(0, 60 * minute, 60 * minute + 60);
        wanted[minute] = 6;
    }
    job.all.input[0].has_ended = true;
    job.options.max_open_bytes = 200;
    job.start();
    CHECK_THROWS_WITH_AS(job.run_for(10s), doctest::Contains("in_order"), stream::source_failure);
    CHECK(!stream::worker_options{}.max_open_bytes.has_value());
    job.options.max_open_bytes = 100'000;
    job.restart();
    CHECK(job.emits(wanted));
    job.write(0, 0, 10);
    job.restart();
    CHECK(job.run_until([&] { return job.logs(kind::stopped, "a new sink and new"); }, 15s));
}

TEST_CASE("complete input beyond max_open_bytes ends without a late record, through kills") {
    for (std::uint64_t seed = 1; seed <= 2 + joinery_test::share_of(40U); ++seed) {
        CAPTURE(seed);
        log_job job(seed);
        gossip::random chance(seed);
        hits wanted;
        for (int i = 0; i < 900; ++i) {
            const int second = 20 * i + static_cast<int>(chance.below(240));
            job.write(i < 600 ? 0 : 1, second, second + 1);
            ++wanted[second / 60];
        }
        job.all.input[0].has_ended = true;
        job.options.max_open_bytes = 1500;
        job.options.checkpoint_every = 1s;
        job.start();
        while (job.windows().size() < wanted.size()) {
            const auto goal = job.all.sink.log.size() + 1 + chance.below(40);
            REQUIRE(job.run_until(
                [&] { return job.all.sink.log.size() >= goal || job.windows() == wanted; }, 60s));
            job.restart();
        }
        CHECK(job.windows() == wanted);
        CHECK(job.key().counted == 900);
        CHECK(job.logs(kind::source_warning, "read twice"));
        CHECK(job.events(kind::stopped).empty());
    }
}

TEST_CASE("complete input beyond max_open_bytes ends in windows of processing time") {
    log_job job;
    job.options.cut_every = 1;
    job.options.max_open_bytes = 1;
    job.job = {{.size = 10ms},
               [](const stream::message&, auto& out) { out.add(0, out.clock(), {1, 1, 1, 1}); }};
    job.write(0, 0, 2000);
    job.all.input[0].has_ended = true;
    job.start();
    REQUIRE(job.run_until([&] { return job.worker(0).finished(); }, 120s));
    CHECK(job.key().counted == 200);
}

TEST_CASE("sorted complete logs pass through the repeated hour twice, also in a replay") {
    const auto zone = stream::time_zone(2h).add(past_day + 1h, 1h);
    bool is_previewed = false;
    SUBCASE("within max_open_bytes") {}
    SUBCASE("beyond it") { is_previewed = true; }
    for (const auto checkpoint_every : {0h, 1h}) {
        log_job job;
        job.options.cut_every = 1;
        if (is_previewed) job.options.max_open_bytes = 1;
        job.options.checkpoint_every = checkpoint_every;
        job.job = {{.size = 1h, .zone = &zone}, [](const stream::message& r, auto& out) {
                       out.add(0, r.parse_time(r.bytes, stream::time_options{}), {1, 1, 1, 1});
                   }};
        const auto write = [&](std::size_t log, int minute) {
            const auto local = zone.to_local(past_day + 1min * minute);
            const std::time_t at = local.time_since_epoch() / 1s;
            std::string text(20, ' ');
            text.resize(std::strftime(text.data(), text.size(), "%F %T", std::gmtime(&at)));
            job.all.input[log].append({});
            job.all.input[log].records.back().bytes = text;
        };
        for (int minute = 0; minute <= 120; minute += 10) {
            write(0, minute);
            write(1, 120 - minute);
        }
        job.all.input[0].has_ended = true;
        job.all.sink.refuses_shards = true;
        job.start();
        job.run_for(5s);
        job.restart();
        job.all.sink.refuses_shards = false;
        CHECK(job.emits({{0, 12}, {60, 12}, {120, 2}}));
        CHECK(job.logs(kind::source_warning, "in_order"));
        CHECK(job.events(kind::stopped).empty());
    }
}

TEST_CASE("a job that cannot continue names the true cause and its remedy") {
    const stream::time_zone first(1h);
    const stream::time_zone second(2h);
    log_job job;
    job.options.checkpoint_every = 1s;
    job.job = measured({.size = 1min, .zone = &first});
    job.write(0, 0, 30);
    job.start();
    job.run_for(8s);
    job.kill();
    SUBCASE("another zone") {
        job.job = measured({.size = 1min, .zone = &second});
        job.start();
        CHECK(job.run_until([&] { return job.logs(kind::stopped, "stops: this worker's"); }, 15s));
    }
    SUBCASE("lost folders") {
        for (machine& each : job.all.machines) each.disk = {};
        job.start();
        CHECK(job.run_until([&] { return job.logs(kind::state_lost, "job_tool"); }, 15s));
        job.options.job_version = 1;
        job.options.accept_loss = true;
        job.restart();
        CHECK(job.run_until([&] { return job.logs(kind::records_lost, "state"); }, 30s));
    }
}

TEST_CASE("a job keeps the rules that it began with, and says what they cost") {
    log_job job;
    job.options.rules = stream::job_rules::v0_3;
    job.start();
    job.run_for(4s);
    job.options.rules = stream::job_rules::v0_4;
    SUBCASE("in the same version") {}
    SUBCASE("in a new one") {
        for (std::size_t i = 0; i < job.size(); ++i) job.worker(i).drain();
        job.run_for(2s);
        job.options.job_version = 1;
    }
    job.restart();
    for (const std::size_t log : {0U, 1U}) job.write(log, 0, 90);
    CHECK(job.emits({{0, 6}}));
    CHECK(job.key().rules == stream::job_rules::v0_3);
    CHECK(job.logs(kind::dead_letters, "began with release 0.3"));
}

TEST_CASE("with accept_loss a replay loses only the batches that it cannot read again") {
    log_job job;
    job.options.checkpoint_every = 1min;
    job.start();
    job.run_for(3s);
    for (const int from : {0, 20, 40}) {
        job.write(from == 20 ? 1 : 0, from, from + 20);
        job.run_for(1s);
    }
    job.all.input[1].first = 2;
    job.restart();
    job.run_for(5s);
    CHECK(job.logs(kind::stopped, "set accept_loss"));

    job.options.accept_loss = true;
    std::uint64_t reports = 1;
    SUBCASE("once") {}
    SUBCASE("again, if the owner dies before its checkpoint is stable") {
        for (machine& each : job.all.machines) each.disk.is_full = true;
        job.restart();
        job.run_for(5s);
        for (machine& each : job.all.machines) each.disk.is_full = false;
        reports = 2;
    }
    job.restart();
    job.run_for(5s);
    job.options.accept_loss = false;
    job.restart();
    for (const std::size_t log : {0U, 1U}) job.write(log, 60, 90);
    CHECK(job.emits({{0, 4}}));
    CHECK(job.dead(dead_reason::lost) == reports);
}

} // namespace live_logs_test
