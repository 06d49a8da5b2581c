// SPDX-License-Identifier: Apache-2.0
// Classes that threads may share, and whose own tests call them from one thread.
#include <doctest/doctest.h>

#include "../coordination/processes.hpp"
#include "stores/key_value_checks.hpp"
#include "support/scratch.hpp"
#include "support/scripted_http.hpp"
#include "support/whole_files.hpp"

#include <crdt/g_counter.hpp>
#include <extras/csv.hpp>
#include <extras/curl/tracer.hpp>
#include <extras/encoded_store.hpp>
#include <extras/pool.hpp>
#include <extras/records.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/zlib/logs.hpp>
#include <extras/zstd/zstd_compressor.hpp>
#include <stream/directory_store.hpp>
#include <testing/memory_store.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace sharing_test {

namespace extras = joinery::extras;
using namespace extras_test;
using namespace std::chrono_literals;
using joinery::testing::memory_store;

constexpr std::uint32_t threads = 4, rounds = 25, calls = threads * rounds;

/// Calls f(thread) in each thread, `rounds` times.
void in_threads(const std::function<void(std::uint32_t)>& f) {
    std::vector<std::function<void()>> tasks;
    for (std::uint32_t thread = 0; thread < threads; ++thread)
        tasks.emplace_back([&f, thread] {
            for (std::uint32_t round = 0; round < rounds; ++round) f(thread);
        });
    run_together(tasks);
}

TEST_CASE("threads share an encoded store while its keys rotate") {
    const scratch folder;
    const auto file = folder.path() / "keys", next = folder.path() / "next";
    std::string keys = std::string(64, 'a') + '\n' + std::string(64, 'b') + '\n';
    write_file(file, keys);
    extras::pool memory([] { return memory_store(); }, {.size = 1});
    extras::encoded_store db(memory, {.compressor = extras::zstd_compressor(),
                                      .keys = extras::sodium_keys({.file = file, .reload = 1ms})});
    in_threads([&](std::uint32_t thread) {
        if (thread == 0) {
            keys = keys.substr(65) + keys.substr(0, 65);
            write_file(next, keys);
            std::filesystem::rename(next, file);
        }
        const std::string key = std::to_string(thread), value(1000, key[0]);
        CHECK(db.apply({{key, value}}, 60s).ok());
        CHECK(db.get(key, {60s}).value == value);
    });
}

TEST_CASE("threads with copies of a handle on one pool count each update of a record once") {
    const scratch folder;
    extras::pool db([&] { return extras::sqlite(folder.path() / "db"); }, {.size = 3});
    const extras::records<joinery::crdt::g_counter> first(db, "counts/", {.timeout = 120s});
    std::vector copies(threads, first);
    in_threads([&](std::uint32_t thread) {
        copies[thread].update("hits", [](auto& hits, auto me) { return hits.increment(me); });
    });
    CHECK(first.read("hits").value() == calls);
}

TEST_CASE("a tracer exports the spans of all threads") {
    const scripted_http collector([](const std::string&) { return scripted_http::reply(200, ""); });
    extras::tracer tracer({.url = collector.url(), .interval = 1ms, .timeout = 60s});
    extras::pool memory([] { return memory_store(); });
    extras::observed db(memory, tracer.spans("memory", "all"));
    in_threads([&](std::uint32_t) {
        const extras::trace_scope scope("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
        db.get("key");
        CHECK(tracer.statistics().dropped == 0);
    });
    CHECK(coordination_test::wait_for([&] { return tracer.statistics().exported == calls; }));
}

TEST_CASE("threads read different partitions of logs in CSV") {
    const scratch folder;
    std::vector<std::string> files;
    for (std::uint32_t p = 0; p < threads; ++p) {
        std::string text = "partition\n";
        for (std::uint32_t row = 0; row < rounds; ++row) text += std::to_string(p) + '\n';
        write_file(files.emplace_back(folder.path() / std::to_string(p)), text);
    }
    extras::csv source{extras::logs(files)};
    in_threads([&](std::uint32_t p) {
        CHECK(coordination_test::wait_for([&] {
            const auto row = source.poll_message(p);
            return row && row->text("partition") == std::to_string(p);
        }));
    });
}

TEST_CASE("threads put, get and erase objects through copies of a directory store") {
    const scratch folder;
    std::vector copies(threads, joinery::stream::directory_store(folder.path()));
    in_threads([&](std::uint32_t thread) {
        const std::vector bytes(100, static_cast<std::byte>(thread));
        const joinery::wire::digest name{thread, thread};
        copies[thread].put(name, bytes);
        CHECK((copies[thread].get(name) == bytes));
        copies[thread].erase(name);
        CHECK_FALSE(copies[thread].contains(name));
    });
}

} // namespace sharing_test
