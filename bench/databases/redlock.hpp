// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/extras/redis/redis_server.hpp"
#include "calls.hpp"

#include <extras/redis/redlock.hpp>

#include <array>
#include <string>
#include <vector>

namespace joinery::bench::databases {

inline const std::string redlock_row = "Redlock of three servers";
inline const std::string stopped_redlock_row = "Redlock of three servers, one stopped";

inline void redlock_rows(rows& table) {
    if (extras_test::redis_server::program().empty()) return;
    const std::array<extras_test::redis_server, 3> servers;
    extras::redlock locks(
        {.servers = {servers[0].address(), servers[1].address(), servers[2].address()}},
        {.max_ttl = 1s});
    const auto lock_and_release = [&] {
        extras::unfenced_lease lease = checked(locks.acquire("report", 1s, 10s));
        checked(locks.release(lease));
    };
    const auto measure = [&](const std::string& name) {
        constexpr int count = 1000;
        std::vector<double> rates;
        for (int round = 0; round < round_count; ++round)
            rates.push_back(count / seconds_of([&] {
                                for (int i = 0; i < count; ++i) lock_and_release();
                            }));
        table.figure(name, "locks/s", median(rates), {1000, 2000}, better::more);
    };
    std::this_thread::sleep_for(2s); // the quarantine
    measure(redlock_row);
    servers[0].signal(SIGSTOP);
    measure(stopped_redlock_row);
}

} // namespace joinery::bench::databases
