// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"
#include "workload.hpp"

#include <testing/memory_store.hpp>
#include <testing/network.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::bench::checkpoints {

inline const std::string simulated_row = "1,000 simulated: stored to committed, p99";
inline const std::string lossy_row = "1,000 simulated: the longest of 10 with 1 % loss";

/// Members that are 10 ms apart in virtual time, with a store that answers at once.
class simulated_job {
public:
    explicit simulated_job(std::size_t members) : parts_(members) {
        for (std::size_t index = 0; index < members; ++index) {
            gossip::config settings;
            settings.name = settings.address = 'w' + std::to_string(index);
            settings.seeds = {"w0", "w1", "w2"};
            settings.max_peers = 4 * members;
            net_.add(settings.name, checkpointer(settings, index + 1,
                                                 {.job = "bench",
                                                  .key_groups = load.groups,
                                                  .interval = load.interval,
                                                  .min_members = members}));
        }
        net_.observe([this](std::size_t index, checkpointer& it) { serve(it, parts_[index]); });
    }
    simulated_job(const simulated_job&) = delete;
    simulated_job& operator=(const simulated_job&) = delete;

    /// For each of the next epochs, the nanoseconds from its last object to its last `committed`.
    std::vector<std::uint64_t> latencies(std::size_t count, std::uint32_t loss_per_mille) {
        net_.set_faults({loss_per_mille, 0, 10ms, 10ms});
        std::vector<std::uint64_t> all;
        for (std::uint64_t epoch = open_ + 1; all.size() < count; ++epoch) {
            const progress& its = epochs_[epoch];
            require(net_.run_until([&] { return its.told == parts_.size(); }, 2min),
                    "an epoch is not committed");
            require(its.bytes == load.groups * load.group_bytes, "an epoch is not stored");
            all.push_back(static_cast<std::uint64_t>((its.committed - its.stored) / 1ns));
        }
        return all;
    }

private:
    static constexpr workload load{.name = "simulated", .groups = 1024, .epochs = 1000};

    struct progress {
        std::size_t bytes = 0, told = 0;
        gossip::time_point stored, committed;
    };

    void serve(checkpointer& member, checkpointer::restore& part) {
        // Ticks that a call makes due happen here: the network would delay them by a millisecond.
        for (bool is_busy = true; std::exchange(is_busy, false);) {
            for (; auto event = member.poll(); is_busy = true) handle(member, part, *event);
            for (; auto request = member.poll_request(); is_busy = true) {
                perform(*request);
                member.answered(std::move(*request));
            }
            if (is_busy) member.tick(net_.now());
        }
        while (member.poll_event()) {}
    }
    void perform(stream::checkpoint_request& request) {
        request.perform(store_);
        if (request.what != stream::checkpoint_request::kind::put ||
            request.lane != stream::checkpoint_request::purpose::state)
            return;
        epochs_[open_].bytes += request.value->size();
        epochs_[open_].stored = net_.now();
    }
    void handle(checkpointer& member, checkpointer::restore& part, checkpointer::event& event) {
        if (auto* restored = std::get_if<checkpointer::restore>(&event)) {
            require(restored->generation == 1, "the generation was replaced");
            part.groups = std::move(restored->groups);
            member.confirm_restore(1);
        } else if (const auto* next = std::get_if<checkpointer::begin>(&event)) {
            open_ = next->epoch;
            member.submit(1, open_, load.snapshot(part, open_));
        } else if (const auto* done = std::get_if<checkpointer::committed>(&event)) {
            ++epochs_[done->epoch].told;
            epochs_[done->epoch].committed = net_.now();
        }
    }

    testing::memory_store store_;
    testing::network<checkpointer> net_{1};
    std::vector<checkpointer::restore> parts_;
    std::map<std::uint64_t, progress> epochs_;
    std::uint64_t open_ = 0;
};

inline void simulated_rows(rows& table) {
    simulated_job run(1000);
    const auto seconds = [](std::uint64_t ns) { return static_cast<double>(ns) / 1e9; };
    table.figure(simulated_row, "s", seconds(replicas::percentile(run.latencies(20, 0), 99)),
                 {3, 1});
    if (table.wanted(lossy_row))
        table.plain(lossy_row, "s", seconds(std::ranges::max(run.latencies(10, 10))));
}

} // namespace joinery::bench::checkpoints
