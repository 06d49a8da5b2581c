// SPDX-License-Identifier: Apache-2.0
#pragma once

// Clusters in one thread and simulated time. Each kind has a translation unit of its own.

#include "workload.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

namespace joinery::bench::sharded {

struct simulated {
    simulated() = default;
    simulated(const simulated&) = delete;
    simulated& operator=(const simulated&) = delete;
    virtual ~simulated() = default;

    /// The next writes of the workload, through all members, until they are acknowledged.
    virtual void write(std::uint64_t count) = 0;
    virtual void run_for(std::chrono::milliseconds length) = 0;
    virtual std::uint64_t bytes_sent() const = 0;
    /// Whether each cart is on as many members as it should be, equal, and with all writes.
    virtual bool is_exact() = 0;
};

struct simulated_shards : simulated {
    virtual void add_member() = 0;
    /// Whether all members have current copies of their shards, and no others.
    virtual bool is_settled() = 0;
    /// The members before this one reach only each other, and writes are `partial`. 0 heals.
    virtual void split_at(std::size_t member) = 0;
    /// The names and encoded carts of one member.
    virtual std::uint64_t bytes_held(std::size_t member) = 0;
};

/// Replicas of one g_map of all carts.
std::unique_ptr<simulated> simulate_replicas(std::size_t members, workload load);
std::unique_ptr<simulated_shards> simulate_shards(std::size_t members, std::size_t replicas,
                                                  workload load);

} // namespace joinery::bench::sharded
