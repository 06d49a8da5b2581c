// SPDX-License-Identifier: Apache-2.0
#pragma once

// What an extras::consumer needs to run as a pod of deployment.hpp.

#include "../checkpointer/journal.hpp"
#include "pod_status.hpp"

#include <extras/host.hpp>
#include <stream/checkpointer_options.hpp>
#include <stream/checkpointer_status.hpp>
#include <stream/keyed_state.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <vector>

namespace joinery::bench::deployments {

inline extras::host_settings for_pod(extras::host_settings settings) {
    settings.status = "127.0.0.1:0";
    settings.takes_signals = true;
    settings.log_format = extras::log_format::json;
    return settings;
}

inline stream::checkpointer_options with_warm_up(stream::checkpointer_options options) {
    options.warm_up_timeout = std::chrono::minutes(5);
    options.has_failover_copies = true;
    return options;
}

/// Whether /readyz answers 200.
inline bool is_ready(const extras::host& host) {
    const std::string address = host.status_address();
    const int port = std::stoi(address.substr(address.rfind(':') + 1));
    const sockaddr_in server = replicas::loopback(static_cast<std::uint16_t>(port));
    replicas::line_socket http(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (::connect(http.handle(), reinterpret_cast<const sockaddr*>(&server), sizeof server) != 0)
        return false;
    http.send("GET /readyz HTTP/1.1\r\nHost: " + address + "\r\n\r\n");
    return http.line().find(" 200 ") != std::string::npos;
}

inline std::uint64_t median_upload(std::vector<stream::epoch_statistics> epochs) {
    std::ranges::sort(epochs, {}, &stream::epoch_statistics::uploaded_bytes);
    return epochs.empty() ? 0 : epochs[epochs.size() / 2].uploaded_bytes;
}

inline pod_status status_of(const extras::host& host, const stream::checkpointer_status& job) {
    const std::uint64_t epoch_bytes = median_upload(job.epochs);
    return {.is_ready = is_ready(host),
            .is_leader = !job.members.empty() && job.members.front() == host.identity().name,
            .is_caught_up = job.planned_members.empty() && job.copy_lag_bytes <= 3 * epoch_bytes,
            .own_groups = job.phase == stream::checkpointer_phase::running ? job.own_groups : 0,
            .copied_groups = job.copied_groups,
            .epoch_bytes = epoch_bytes};
}

/// Steps until the worker has stopped, and logs the bytes that each restore has fetched.
void run_pod(const extras::host& host, const stream::keyed_state& state, auto& loop) {
    // No question comes after SIGTERM, so the thread may outlive the loop.
    std::thread([&host, &loop] {
        for (std::string question; std::getline(std::cin, question);)
            std::cout << status_of(host, loop.checkpoints().status()) << std::endl;
    }).detach();

    std::uint64_t generation = 0;
    while (loop.step(std::chrono::milliseconds(100))) {
        if (!state.is_restored() || state.generation() == generation) continue;
        generation = state.generation();
        const stream::checkpointer_status status = loop.checkpoints().status();
        checkpoints::entry{"restored", generation, status.epoch, status.restore_bytes}.print();
    }
}

} // namespace joinery::bench::deployments
