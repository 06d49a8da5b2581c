// SPDX-License-Identifier: Apache-2.0
// Count and sum by key as docs/extras/finite-jobs.md teaches it. inside_job.cpp exports it.
#pragma once

#include "sales.hpp"

#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/g_map.hpp>
#include <joinery/crdt/struct.hpp>

#include <string>
#include <string_view>

namespace sales {

namespace crdt = joinery::crdt;

struct account {
    BOOST_HANA_DEFINE_STRUCT(account, (crdt::g_counter, count), (crdt::g_counter, cents));
    static constexpr std::string_view schema_name = "account";
    bool operator==(const account&) const = default;
};

template <class Batch>
struct job_with {
    using batch = Batch;
    using totals = crdt::g_map<std::string, account>;

    void process(batch& sold, std::string_view line) const { add(sold, line); }
    totals fold(const batch& sold, crdt::replica_id partition, const totals& before) const {
        return before.delta_of(sold, [&](account& so_far, const total& more) {
            account delta;
            delta.count = so_far.count.increment(partition, more.count);
            delta.cents = so_far.cents.increment(partition, more.cents);
            return delta;
        });
    }
};

} // namespace sales
