// SPDX-License-Identifier: Apache-2.0
#pragma once

// The rows that every store has. Times are wall time, since a call waits for its server.

#include "../measure.hpp"
#include "../rows.hpp"

#include <storage/key_value.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::bench::databases {

using namespace std::chrono_literals;

inline constexpr std::size_t key_count = 100;
inline const std::string value(100, 'v');

inline double seconds_of(const std::function<void()>& f) {
    const auto began = std::chrono::steady_clock::now();
    f();
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
}
inline void require(bool holds, const char* otherwise) {
    if (!holds) throw std::runtime_error(otherwise);
}
template <class Result>
Result checked(Result result) {
    if (!result.ok()) throw std::runtime_error("a call has failed: " + result.reason);
    return result;
}
/// Until the store acknowledges a write, with a new attempt every 10 ms.
inline void await_write(storage::key_value& store, const std::string& key = "ready") {
    const auto end = std::chrono::steady_clock::now() + 1min;
    while (!store.put(key, value).ok()) {
        require(std::chrono::steady_clock::now() < end, "the store takes no writes");
        std::this_thread::sleep_for(10ms);
    }
}

/// The two take turns of `calls` calls, so both meet the same load. A round has at least 0.2 s and
/// `turns` turns of each, and counts their median.
template <class A, class B>
std::pair<timing, timing> in_turns(const std::string& a_name, A a, const std::string& b_name, B b,
                                   std::size_t calls, std::size_t turns) {
    std::pair<timing, timing> made{{a_name, {}}, {b_name, {}}};
    const auto turn = [calls](auto& f, std::size_t number) {
        return seconds_of([&] {
            for (std::size_t i = 0; i < calls; ++i) f((number * calls + i) % key_count);
        });
    };
    for (int round = 0; round < round_count; ++round) {
        std::vector<double> of_a, of_b;
        for (double spent = 0; spent < 0.2 || of_a.size() < turns;
             spent += of_a.back() + of_b.back()) {
            of_a.push_back(turn(a, of_a.size()));
            of_b.push_back(turn(b, of_b.size()));
        }
        made.first.rounds.push_back(median(of_a) * 1e9 / static_cast<double>(calls));
        made.second.rounds.push_back(median(of_b) * 1e9 / static_cast<double>(calls));
    }
    return made;
}

/// What a program without the library would send. Each call throws unless it has succeeded.
class bare_client {
public:
    bare_client() = default;
    bare_client(const bare_client&) = delete;
    bare_client& operator=(const bare_client&) = delete;
    virtual ~bare_client() = default;

    virtual std::string get(const std::string& key) = 0;
    virtual void put(const std::string& key, std::int64_t version) = 0;
    /// Writes the key with the next version, if it has this one.
    virtual void compare_and_set(const std::string& key, std::int64_t version) = 0;
};

inline std::string bare_row(const std::string& call, const std::string& engine) {
    return call + " in " + engine + ", over a bare loop";
}
inline std::string batch_row(const std::string& engine) {
    return "a batch of 100 in " + engine + ", over 100 single puts";
}

inline void call_rows(rows& table, const std::string& engine, storage::key_value& store,
                      bare_client& bare) {
    std::vector<storage::write> all;
    for (std::size_t i = 0; i < key_count; ++i)
        all.push_back({"key" + std::to_string(100 + i), value});
    std::vector<storage::version> versions(key_count);
    std::vector<std::int64_t> numbers(key_count); // the bare loop's versions
    const auto put = [&](std::size_t i) {
        versions[i] = checked(store.put(all[i].key, value)).version;
    };
    const auto compare = [&](const std::string& call, auto ours, auto theirs) {
        if (!table.wanted(bare_row(call, engine))) return;
        const auto [adapter, loop] =
            in_turns("the adapter", ours, "bare", theirs, call == "get" ? 5 : 1, 30);
        table.times(bare_row(call, engine), adapter, loop, {1.15, 1.05});
    };
    for (std::size_t i = 0; i < key_count; ++i) {
        put(i);
        bare.put(all[i].key, ++numbers[i]);
    }
    compare(
        "get", [&](std::size_t i) { require(store.get(all[i].key).value == value, "wrong value"); },
        [&](std::size_t i) { require(bare.get(all[i].key) == value, "wrong bare value"); });
    compare("put", put, [&](std::size_t i) { bare.put(all[i].key, ++numbers[i]); });
    compare(
        "compare-and-set",
        [&](std::size_t i) {
            versions[i] = checked(store.put(all[i].key, value, versions[i])).version;
        },
        [&](std::size_t i) { bare.compare_and_set(all[i].key, numbers[i]++); });

    if (store.capabilities().max_batch < key_count || !table.wanted(batch_row(engine))) return;
    const auto singly = [&](std::size_t) {
        for (std::size_t i = 0; i < key_count; ++i) put(i);
    };
    const auto [single, batch] = in_turns(
        "100 puts", singly, "a batch", [&](std::size_t) { checked(store.apply(all)); }, 1, 1);
    table.faster(batch_row(engine), single, batch, {5, 10});
}

/// From fail() until `store` acknowledges a write of `key` again.
inline void failover_row(rows& table, const std::string& name, double bar,
                         storage::key_value& store, const std::string& key,
                         const std::function<void()>& fail) {
    const auto before = store.failovers();
    const double gap = seconds_of([&] {
        fail();
        await_write(store, key);
    });
    require(store.failovers() > before, "the store has not noticed the failover");
    table.figure(name, "s", gap, {bar, bar / 2});
}

} // namespace joinery::bench::databases
