// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "../rows.hpp"

#include <algorithm>
#include <cstdio>
#include <sstream>
#include <stdexcept>
#include <string>
#include <sys/socket.h>
#include <vector>

namespace joinery::bench::live {

inline const std::string backlog_rate_row = "Kafka backlog: records a second, over bare librdkafka";
inline const std::string backlog_cpu_row = "Kafka backlog: the same, a core-second";
inline const std::string backlog_memory_row = "Kafka backlog: peak memory with 32 partitions";

#ifdef KAFKA_TOOL
struct backlog_run {
    double seconds = 0, cpu_seconds = 0, bytes = 0;

    backlog_run(const char* mode, const std::string& broker) {
        constexpr int records = 4'800'000;
        replicas::processes one;
        one.start({BACKLOG_PROGRAM, mode, broker, "32", std::to_string(records), one.folder()});
        std::istringstream(one[0].line()) >> seconds >> cpu_seconds >> bytes;
        std::printf("  %s: %.2f M records a second, %.2f s of CPU, %.0f MB\n", mode,
                    records / seconds / 1e6, cpu_seconds, bytes / 1e6);
    }
};

inline void backlog_rows(rows& rows) {
    replicas::processes tools;
    tools.start({KAFKA_TOOL, "broker"});
    std::string broker;
    try {
        broker = tools[0].line();
    } catch (const std::runtime_error&) {
        std::puts("  no broker: it needs Java, and Kafka in build/kafka");
        return;
    }
    tools.start({KAFKA_TOOL, "make", broker, "backlog", "32"});
    replicas::await("the topic", [&] { return tools.has_ended(1); });
    const backlog_run filled("fill", broker);
    std::vector<double> rates, costs;
    double peak = 0;
    for (int round = 0; round < 3; ++round) {
        const backlog_run bare("bare", broker), ours("job", broker);
        rates.push_back(bare.seconds / ours.seconds);
        costs.push_back(bare.cpu_seconds / ours.cpu_seconds);
        peak = (std::max)(peak, ours.bytes);
    }
    rows.figure(backlog_rate_row, "x", median(rates), {0.7, 0.9}, better::more, spread(rates));
    rows.plain(backlog_cpu_row, "x", median(costs));
    rows.figure(backlog_memory_row, "MB", peak / 1e6, {200, 150});
    ::shutdown(tools[0].handle(), SHUT_WR); // it then removes its folder
    replicas::await("the broker's end", [&] { return tools.has_ended(0); });
}
#else
inline void backlog_rows(rows&) {}
#endif

} // namespace joinery::bench::live
