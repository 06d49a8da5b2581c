// SPDX-License-Identifier: Apache-2.0
#pragma once

// Clients that read and compare-and-set one key, and whether what they saw is linearizable.

#include "key_value_checks.hpp"

#include <gossip/random.hpp>
#include <storage/key_value.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace extras_test {

struct register_call {
    std::uint64_t begin = 0; ///< by a counter that all clients share
    std::uint64_t end = 0;
    joinery::storage::outcome outcome = joinery::storage::outcome::ok;
    std::string value = {}; ///< read or written; empty: absent
    bool is_write = false;
    std::string expected = {}; ///< a value that the client had seen before
};
using register_history = std::vector<register_call>;

/// Why the history is not linearizable, or nothing. Its last call is a read after all others.
///
/// No value is written twice and each write names its predecessor, so the writes that applied form
/// one chain, and no search is needed: write n has the rank 2n, a read of it 2n + 1, a conflict
/// with it at least 2n + 3, and ranks must not fall in real time. An `unknown` write has applied if
/// its value was seen, at any time after it began.
inline std::string linearizability_violation(register_history calls) {
    using joinery::storage::outcome;
    std::map<std::string, const register_call*> writes;
    for (const register_call& each : calls)
        if (each.is_write) writes[each.value] = &each;
    std::vector<std::string> chain{calls.back().value};
    while (!chain.back().empty()) {
        const auto found = writes.find(chain.back());
        if (found == writes.end()) return "nobody wrote " + chain.back();
        if (found->second->outcome != outcome::ok && found->second->outcome != outcome::unknown)
            return "a refused write has applied: " + chain.back();
        chain.push_back(found->second->expected);
    }
    std::map<std::string, std::size_t> ranks;
    for (std::size_t i = 0; i < chain.size(); ++i) ranks[chain[i]] = 2 * (chain.size() - 1 - i);

    std::ranges::sort(calls, {}, &register_call::begin);
    std::multimap<std::uint64_t, std::size_t> running; // from end to rank
    std::size_t reached = 0;
    for (const register_call& each : calls) {
        for (; !running.empty() && running.begin()->first < each.begin;
             running.erase(running.begin()))
            reached = std::max(reached, running.begin()->second);
        const bool is_conflict = each.outcome == outcome::conflict;
        const auto found = ranks.find(is_conflict ? each.expected : each.value);
        if (each.outcome == outcome::unavailable) continue;
        if (each.outcome == outcome::unknown && found == ranks.end()) continue;
        if (found == ranks.end()) return "a value was lost: " + each.value;
        const std::size_t rank = found->second + (is_conflict ? 3 : each.is_write ? 0 : 1);
        if (rank >= 2 * chain.size()) return "a conflict without a cause: " + each.value;
        if (rank < reached && !is_conflict)
            return (each.is_write ? "seen before it was written: " : "a stale read: ") + each.value;
        if (each.outcome != outcome::unknown) running.emplace(each.end, rank);
    }
    return {};
}

struct register_options {
    std::string key = "register"; ///< absent at first
    std::size_t calls = 100;      ///< of each client, at least
    std::chrono::milliseconds timeout{5000};
    /// Runs in a thread of its own and causes the faults. Clients go on until it returns; the store
    /// must then work again.
    std::function<void()> disturb = [] {};
    std::uint64_t seed = 1;
};

/// Eight clients, each with a thread and a connection. Rethrows what a call has thrown.
inline register_history record_register(const joinery::testing::key_value_suite::opener& open,
                                        const register_options& with = {}) {
    using namespace joinery;
    constexpr std::size_t clients = 8;
    std::atomic<std::uint64_t> clock = 0;
    std::atomic<bool> is_over = false;
    std::vector<register_history> seen(clients);
    const auto run = [&](std::size_t me, storage::key_value& store) {
        gossip::random chance(with.seed * clients + me);
        storage::entry last;
        for (std::size_t n = 0; n < with.calls || !is_over; ++n) {
            register_call call{.begin = ++clock, .is_write = chance.chance(1, 2)};
            storage::version version;
            if (call.is_write) {
                call.value = std::to_string(me) + "." + std::to_string(n);
                call.expected = last.value;
                const auto made = store.apply({{with.key, call.value, last.version}}, with.timeout);
                call.outcome = made.outcome;
                version = made.version;
            } else {
                const auto found = store.get(with.key, {.timeout = with.timeout});
                call.outcome = found.outcome;
                call.value = found.value.value_or("");
                version = found.version;
            }
            call.end = ++clock;
            if (call.outcome == storage::outcome::ok) last = {{}, call.value, version};
            seen[me].push_back(call);
            std::this_thread::sleep_for(std::chrono::microseconds(chance.below(2000)));
        }
    };
    std::vector<std::exception_ptr> thrown(clients + 1);
    std::vector<std::function<void()>> tasks;
    for (std::size_t i = 0; i <= clients; ++i)
        tasks.emplace_back([&, i, store = i < clients ? open() : nullptr] {
            try {
                store ? run(i, *store) : with.disturb();
            } catch (...) {
                thrown[i] = std::current_exception();
            }
            if (!store) is_over = true;
        });
    run_together(tasks);
    for (const auto& each : thrown)
        if (each) std::rethrow_exception(each);

    register_history all;
    for (const auto& each : seen) all.insert(all.end(), each.begin(), each.end());
    const auto last = open()->get(with.key, {.timeout = std::chrono::seconds(60)});
    REQUIRE_MESSAGE(last.ok(), last.reason);
    all.push_back({clock + 1, clock + 2, last.outcome, last.value.value_or("")});
    return all;
}

/// Scenario 3. Result: how many writes had each outcome, which it prints too.
inline std::map<joinery::storage::outcome, std::size_t>
check_register(const joinery::testing::key_value_suite::opener& open,
               const register_options& with = {}) {
    using joinery::storage::outcome;
    const register_history calls = record_register(open, with);
    std::map<outcome, std::size_t> writes;
    for (const register_call& each : calls)
        if (each.is_write) ++writes[each.outcome];
    MESSAGE("seed " << with.seed << ", " << calls.size()
                    << " calls; writes: " << writes[outcome::ok] << " ok, "
                    << writes[outcome::conflict] << " conflict, " << writes[outcome::unavailable]
                    << " unavailable, " << writes[outcome::unknown] << " unknown");
    CHECK(linearizability_violation(calls) == "");
    CHECK(writes[outcome::ok] > 0);
    return writes;
}

} // namespace extras_test
