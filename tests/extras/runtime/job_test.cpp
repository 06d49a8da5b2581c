// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <extras/files.hpp>
#include <extras/host.hpp>
#include <stream/worker.hpp>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <unistd.h>

namespace job_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace stream = joinery::stream;
using extras_test::scratch;

namespace {

const std::thread::id main_thread = std::this_thread::get_id();
std::atomic<bool> awaits_helper = false; ///< the main thread is slow until another takes a line

struct line_count {
    using batch = std::map<std::string, std::uint64_t>;
    using totals = crdt::g_map<std::string, crdt::g_counter>;

    static void process(batch& lines, std::string_view line) {
        if (std::this_thread::get_id() != main_thread) awaits_helper = false;
        if (awaits_helper) std::this_thread::sleep_for(std::chrono::microseconds(100));
        if (line == "bad") throw std::invalid_argument("a bad line");
        ++lines[std::string(line)];
    }
    static totals fold(const batch& lines, crdt::replica_id partition, const totals& before) {
        return before.delta_of(lines, [&](crdt::g_counter& count, std::uint64_t number) {
            return count.increment(partition, number);
        });
    }
};
using step = stream::worker<line_count>::step;

/// One process that counts 3,000 lines.
struct job {
    scratch place;
    extras::host_settings settings;
    stream::worker_options options;
    std::map<std::string, std::uint64_t> out; ///< what each step has set
    extras::run_end ended_by = extras::run_end::none;

    job() {
        std::string lines;
        for (int i = 0; i < 1000; ++i) lines += "one\ntwo\nthree\n";
        extras_test::write_file(place.path() / "input" / "lines", lines);
        settings.name = "anna";
        settings.listen = "127.0.0.1:0";
        settings.status = "0";
        settings.data = place.path() / "data";
        options.copies = 1;
        options.cut_every = 500;
    }
    template <class Sink>
    bool run(Sink sink) {
        extras::host host(settings);
        extras::files source(place.path() / "input", {.partitions = 2});
        stream::worker<line_count> worker(host.identity(), options);
        const bool is_whole = host.run(worker, source, [&](const step& next) { sink(host, next); });
        ended_by = host.ended_by();
        return is_whole;
    }
    void take(const step& next) {
        for (const auto& [line, count] : next.changes.entries())
            out[line] = static_cast<std::uint64_t>(count.value());
    }
    bool is_complete() const {
        return out ==
               std::map<std::string, std::uint64_t>{{"one", 1000}, {"two", 1000}, {"three", 1000}};
    }
};

std::string status_of(const extras::host& host, const std::string& path = "/status") {
    const std::string at = host.status_address();
    asio::io_context io;
    asio::ip::tcp::socket client(io);
    client.connect({asio::ip::address_v4::loopback(),
                    static_cast<std::uint16_t>(std::stoul(at.substr(at.rfind(':') + 1)))});
    asio::write(client, asio::buffer(std::string("GET " + path + " HTTP/1.1\r\n\r\n")));
    std::string text;
    asio::error_code ended;
    asio::read(client, asio::dynamic_buffer(text), ended);
    return text;
}

/// Files behind a server that can be away.
struct remote_files : extras::files {
    using files::files;

    void refresh() { has_answered = has_answered || !is_away; }
    std::uint32_t partitions() const { return has_answered ? files::partitions() : 0; }
    bool is_unreachable(std::uint32_t) const { return is_away; }
    static std::optional<std::string> poll_warning(std::uint32_t) { return std::nullopt; }
    static bool ended(std::uint32_t) { return false; }
    static std::uint64_t files_left_out(std::uint32_t) { return 2; }

    std::atomic<bool> is_away = false;
    bool has_answered = false;
};

/// Keeps only the keys.
struct remote_sink {
    void reach() const {
        if (is_away) throw stream::store_failure("no route");
    }
    stream::sink_key read_key(stream::sink_slot slot) {
        reach();
        return keys[slot];
    }
    stream::sink_key commit(const stream::step_head& next, auto) {
        if (read_key(next.slot) == next.from) keys[next.slot] = next.to;
        return keys[next.slot];
    }

    std::atomic<bool> is_away = false;
    std::map<stream::sink_slot, stream::sink_key> keys;
};
constexpr auto no_rows = [](auto&, const auto&) {};

bool comes_to_say(const extras::host& host, const std::string& path, const std::string& text) {
    for (int tries = 0; tries < 3000; ++tries) {
        if (status_of(host, path).find(text) != std::string::npos) return true;
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return false;
}

} // namespace

TEST_CASE("The host answers while the output is being written") {
    job one;
    int answers = 0;
    int counts = 0;
    CHECK(one.run([&](const extras::host& host, const step& next) {
        const std::string status = status_of(host);
        answers += status.find("\"name\": \"anna\"") != std::string::npos ? 1 : 0;
        counts += status.find("\"by\": \"anna\"") != std::string::npos ? 1 : 0;
        one.take(next);
    }));
    CHECK(answers == 6);
    CHECK(counts == 6);
    CHECK(one.is_complete());
}

TEST_CASE("A job gives the same steps on one thread and on several") {
    const auto keys_with = [](std::size_t threads) {
        job one;
        one.settings.threads = threads;
        for (const std::string name : {"a", "b", "c", "d"}) {
            std::string lines;
            for (int i = 0; i < 2000; ++i) lines += name + std::to_string(i % 50) + '\n';
            extras_test::write_file(one.place.path() / "input" / name, lines);
        }
        std::set<stream::step_key> keys;
        CHECK(one.run([&](const extras::host&, const step& next) { keys.insert(next.key); }));
        return keys;
    };
    const auto alone = keys_with(1);
    CHECK(alone.size() == 22);
    CHECK(std::ranges::any_of(alone, [](const auto& key) { return key.partition == 0; }));
    CHECK(std::ranges::any_of(alone, [](const auto& key) { return key.partition == 1; }));
    awaits_helper = true;
    // Whether a helper comes in time is up to the scheduler.
    for (int tries = 0; tries < 10 && awaits_helper; ++tries) CHECK(keys_with(3) == alone);
    CHECK_FALSE(awaits_helper.exchange(false));
}

TEST_CASE("A step that the store did not take comes again, and then the next one") {
    job one;
    int failures = 0;
    std::uint64_t last = 0;
    CHECK(one.run([&](const extras::host&, const step& next) {
        if (failures++ == 2) throw stream::store_failure("no room");
        CHECK(next.key.at.offset > last);
        last = next.key.at.offset;
        one.take(next);
    }));
    CHECK(failures == 7);
    CHECK(one.is_complete());
}

TEST_CASE("What else the output throws ends the run, and the next one goes on from there") {
    job one;
    int steps = 0;
    const auto until_fourth = [&](const extras::host&, const step& next) {
        if (++steps == 4) throw std::runtime_error("not like this");
        one.take(next);
    };
    CHECK_THROWS_WITH(one.run(until_fourth), "not like this");
    CHECK_FALSE(one.is_complete());
    CHECK(one.run(until_fourth));
    CHECK(one.is_complete());
}

TEST_CASE("A finished job whose input has changed since says so, and runs as before without that") {
    job one;
    const auto take = [&](const extras::host&, const step& next) { one.take(next); };
    CHECK(one.run(take));
    CHECK(one.run(take));
    const auto input = one.place.path() / "input";
    extras_test::write_file(input / "more", "four\n");
    CHECK_FALSE(one.run(take));
    CHECK(one.ended_by == extras::run_end::failure);
    CHECK(one.is_complete()); // nothing of it was counted
    std::filesystem::remove(input / "more");
    CHECK(one.run(take));
}

TEST_CASE("A job that SIGTERM ends has stored its progress") {
    struct endless : extras::files {
        using files::files;
        static bool ended(std::uint32_t) { return false; }
    };
    job one;
    std::uint64_t stable = 0;
    {
        extras::host host(one.settings);
        endless source(one.place.path() / "input", {.partitions = 1});
        stream::worker<line_count> worker(host.identity(), one.options);
        CHECK_FALSE(host.run(worker, source, [&](const step& next) {
            one.take(next);
            if (one.is_complete()) ::kill(::getpid(), SIGTERM);
        }));
        CHECK(host.ended_by() == extras::run_end::signal);
        stable = worker.state().stable({}).offset;
    }
    const extras::host host(one.settings);
    const stream::worker<line_count> again(host.identity(), one.options);
    CHECK(stable != 0);
    CHECK(again.state().stable({}).offset == stable);
}

TEST_CASE("A line above max_line stops its partition, or is skipped") {
    job one;
    SUBCASE("without skip_bad") {}
    SUBCASE("with skip_bad") { one.options.skip_bad = true; }
    extras_test::write_file(one.place.path() / "input" / "a", std::string(1'200'000, 'y') + "\n");
    const bool is_whole = one.run([&](const extras::host&, const step& next) { one.take(next); });
    CHECK(is_whole == one.options.skip_bad);
    CHECK(one.ended_by == (is_whole ? extras::run_end::finished : extras::run_end::failure));
    if (is_whole) CHECK(one.is_complete());
}

TEST_CASE("A job whose source or sink is away starts, is not ready, and says what it waits for") {
    job one;
    one.options.patience = std::chrono::milliseconds(50);
    SUBCASE("finite") {}
    SUBCASE("live") { one.options.emit_every = std::chrono::milliseconds(50); }
    extras::host host(one.settings);
    remote_files source(one.place.path() / "input", {.partitions = 1});
    remote_sink sink;
    source.is_away = sink.is_away = true;
    stream::worker<line_count> worker(host.identity(), one.options);
    const auto check_wait = [&](const std::string& reason, const std::string& text) {
        CHECK(comes_to_say(host, "/readyz", text));
        CHECK(comes_to_say(host, "/readyz", " 503 "));
        CHECK(comes_to_say(host, "/status", "{\"reason\": \"" + reason));
        CHECK(
            comes_to_say(host, "/metrics", "job_waits{node=\"anna\",reason=\"" + reason + "\"} 1"));
    };
    std::thread running([&] {
        if (worker.is_live())
            host.run(worker, source, sink, no_rows);
        else
            host.run(worker, source, [&](const step&) { sink.reach(); });
    });
    check_wait("source", "this worker waits for its source");
    source.is_away = false;
    check_wait("sink", "this worker waits for the sink");
    sink.is_away = false;
    CHECK(comes_to_say(host, "/readyz", " 200 "));
    source.is_away = true;
    check_wait("source", "partition 0 waits for its source");
    CHECK(status_of(host).find("\"lag\"") == std::string::npos);
    host.stop();
    running.join();
}

TEST_CASE("The last line of a live job has its numbers, also in a run that reads nothing") {
    job one;
    one.settings.until_caught_up = true;
    one.options.skip_bad = true;
    one.options.emit_every = std::chrono::milliseconds(50);
    extras_test::write_file(one.place.path() / "input" / "lines", "one\nbad\ntwo\nthree\n");
    remote_sink sink;
    for (int run = 0; run < 2; ++run) {
        std::string last;
        extras::host_parts parts;
        parts.logger = [&](const extras::log_record& entry) { last = entry.message; };
        extras::host host(one.settings, std::move(parts));
        remote_files source(one.place.path() / "input", {.partitions = 1});
        stream::worker<line_count> worker(host.identity(), one.options);
        CHECK(host.run(worker, source, sink, no_rows));
        CHECK(last == "records counted: 3; dead letters: 1 bad; files left out: 2");
    }
}

} // namespace job_test
