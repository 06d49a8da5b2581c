// SPDX-License-Identifier: Apache-2.0
// Hosts with real sockets, folders and stores. tests/stream/worker/job_archive_test.cpp has the
// rest.
#include <doctest/doctest.h>

#include "../postgres/postgres_server.hpp"
#include "../s3/s3_server.hpp"
#include "../support/scratch.hpp"

#include <crdt/g_counter.hpp>
#include <extras/host.hpp>
#include <extras/job_archive.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/s3/s3.hpp>
#include <stream/worker.hpp>
#include <testing/memory_store.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace job_archive_test {

namespace {

using namespace joinery;
using namespace std::chrono_literals;
using extras_test::postgres_server;
using extras_test::s3_server;
using opener = std::function<std::unique_ptr<storage::key_value>()>;

struct count {
    using batch = std::uint64_t;
    using totals = crdt::g_counter;
    static void process(batch& records, std::string_view) { ++records; }
    static totals fold(batch records, crdt::replica_id by, totals before) {
        return before.increment(by, records);
    }
};

/// One partition, of which retention has removed the offsets before `first`.
struct records {
    std::uint64_t first = 0, end = 0;
    bool has_ended = false;
    std::uint64_t next = 0;

    static std::uint32_t partitions() { return 1; }
    static std::uint64_t generation(std::uint32_t) { return 0; }
    void seek(std::uint32_t, std::uint64_t offset) { next = offset; }
    bool ended(std::uint32_t) const { return has_ended && next >= end; }
    std::optional<stream::record> poll(std::uint32_t) {
        if (next < first)
            throw stream::records_lost("retention", std::exchange(next, first), first);
        return next < end ? std::optional(stream::record{next++, "x"}) : std::nullopt;
    }
};

/// Keeps each total that it takes, of a live job or a finite one.
struct shared_sink {
    stream::sink_key read_key(stream::sink_slot) {
        const std::lock_guard held(guard);
        return key;
    }
    stream::sink_key commit(const stream::step_head& step, auto rows) {
        const std::lock_guard held(guard);
        if (key != step.from) return key;
        rows(totals);
        return key = step.to;
    }
    void write(const stream::worker<count>::step& step) {
        const std::lock_guard held(guard);
        if (stream::judge(last, step) != stream::step_verdict::take) return;
        last = step.key;
        totals.push_back(static_cast<std::uint64_t>(step.changes.value()));
    }

    std::mutex guard;
    stream::sink_key key;
    std::optional<stream::step_key> last;
    std::vector<std::uint64_t> totals;
};

/// Two hosts with new folders and names, until the input ends or the archive has a base past
/// `until`. Returns whether both have finished.
bool run_on_new_disks(const opener& open, bool is_live, const records& input, shared_sink& sink,
                      std::uint64_t until) {
    const extras_test::scratch folder;
    extras::host_settings settings{.name = "anna" + std::to_string(until),
                                   .listen = "127.0.0.1:0",
                                   .data = folder.path(),
                                   .expect = 2,
                                   .takes_signals = false,
                                   .linger = 200ms};
    extras::host anna(settings);
    settings.name = "ben" + std::to_string(until);
    settings.seeds = {anna.listen_address()};
    extras::host ben(settings);
    const std::string job = is_live ? "live" : "finite";
    const auto run = [&](extras::host* host) {
        const auto store = open();
        records source = input;
        stream::worker<count> worker(host->identity(),
                                     {.cut_every = 10,
                                      .emit_every = is_live ? 100ms : 0ms,
                                      .checkpoint_every = 100ms,
                                      .archive = extras::job_archive(*store, job)});
        if (!is_live) return host->run(worker, source, [&](const auto& step) { sink.write(step); });
        return host->run(worker, source, sink, [](auto& totals, const crdt::g_counter& change) {
            totals.push_back(static_cast<std::uint64_t>(change.value()));
        });
    };
    std::array runs{std::async(std::launch::async, run, &anna),
                    std::async(std::launch::async, run, &ben)};
    const auto store = open();
    const auto has_base = [&] {
        if (is_live) {
            const auto key = stream::live_key::read(sink.read_key({}));
            return key->at.offset == until && key->base.offset >= until / 10;
        }
        const auto page = store->scan("archive/finite/index/0-0-0-" + std::to_string(until) + '-');
        return page.entries.size() == 2;
    };
    const auto end = std::chrono::steady_clock::now() + 100s;
    while (runs[0].wait_for(50ms) != std::future_status::ready ||
           runs[1].wait_for(50ms) != std::future_status::ready) {
        if (std::chrono::steady_clock::now() < end && (input.has_ended || !has_base())) continue;
        anna.stop();
        ben.stop();
    }
    return runs[0].get() && runs[1].get();
}

void notices_damage(storage::key_value& store) {
    using enum stream::archive_request::kind;
    const std::vector bytes(3, std::byte{'a'});
    const stream::archive_object object{0, {}, {1, wire::content_digest(bytes)}};
    const auto archive = extras::job_archive(store, "small")();
    const auto answer_to = [&](stream::archive_request::kind what) {
        archive->send({what, object, bytes});
        for (;; std::this_thread::sleep_for(1ms))
            if (auto answer = archive->poll_answer()) return *answer;
    };
    REQUIRE(answer_to(put).is_done);
    CHECK(answer_to(list).listed == std::vector{std::pair(object, true)});
    const std::string part = store.scan("archive/small/parts/").entries.at(0).key;
    REQUIRE(store.put(part, "bbb").ok());
    CHECK(answer_to(get).is_lost);
    CHECK(answer_to(put).is_lost);
    REQUIRE(store.erase(part).ok());
    CHECK(answer_to(list).listed == std::vector{std::pair(object, false)});
    CHECK(answer_to(put).is_done);
    CHECK(answer_to(get).is_done);
}

void survives_on(const opener& open) {
    for (const bool is_live : {true, false}) { // two jobs in one store
        CAPTURE(is_live);
        shared_sink sink;
        CHECK(!run_on_new_disks(open, is_live, {0, 100}, sink, 100));
        CHECK(run_on_new_disks(open, is_live, {50, 200, true}, sink, 200));
        REQUIRE(!sink.totals.empty());
        CHECK(sink.totals.back() == 200);
        CHECK(std::ranges::adjacent_find(sink.totals, std::greater_equal()) == sink.totals.end());
    }

    const auto store = open();
    const auto archive = extras::job_archive(*store, "large")();
    std::vector<std::byte> bytes(store->capabilities().max_value + 1);
    for (std::size_t at = 0; at < bytes.size(); at += 1009) bytes[at] = static_cast<std::byte>(at);
    const stream::archive_object object{0, {}, {1, wire::content_digest(bytes)}};
    using enum stream::archive_request::kind;
    for (const auto what : {put, get, erase}) {
        std::optional<stream::archive_request> answer;
        for (int tries = 0; tries < 5 && !(answer && answer->is_done); ++tries) {
            archive->send({what, object, what == put ? bytes : decltype(bytes)()});
            while (!(answer = archive->poll_answer())) std::this_thread::sleep_for(10ms);
        }
        CHECK(answer->problem == "");
        CHECK((what != get || answer->bytes == bytes));
    }
    CHECK(store->scan("archive/large/").entries.empty());
    notices_damage(*store);
}

} // namespace

TEST_CASE("workers with copies of one worker_options get their own answers from the archive") {
    testing::memory_store store(1, {.max_key = 200, .max_value = 30, .keeps_acknowledged = true});
    const stream::worker_options options{.archive = extras::job_archive(store, "job")};
    gossip::identity who;
    who.name = who.address = "anna";
    const std::array workers{stream::worker<count>(who, options),
                             stream::worker<count>(who, options)};
    const std::vector bytes(3000, std::byte{'a'});
    for (const std::uint32_t p : {0U, 1U})
        workers.at(p).archive()->send({stream::archive_request::kind::put, {p}, bytes});
    for (const std::uint32_t p : {1U, 0U}) {
        std::optional<stream::archive_request> answer;
        while (!(answer = workers.at(p).archive()->poll_answer())) std::this_thread::sleep_for(1ms);
        CHECK(answer->is_done);
        CHECK(answer->object.partition == p);
    }
}

TEST_CASE("jobs lose all disks and go on from PostgreSQL") {
    if (!extras_test::has_postgres()) return;
    const postgres_server server;
    survives_on([&] { return std::make_unique<extras::postgres>(server.where()); });
}

TEST_CASE("jobs lose all disks and go on from S3") {
    if (!extras_test::has_s3()) return;
    const s3_server server;
    const extras::s3_options options{.credentials = {s3_server::access_key, s3_server::secret_key}};
    survives_on([&] { return std::make_unique<extras::s3>(server.url(), options); });
}

} // namespace job_archive_test
