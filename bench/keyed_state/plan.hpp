// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "workload.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>

namespace joinery::bench::keyed {

/// What each epoch of a job of real processes changes. So the state is a function of the epoch.
struct plan {
    key_space space;
    std::uint32_t per_mille;
    std::uint32_t filling_epochs;     ///< the first ones, which put the keys in their order
    std::uint32_t warming_epochs = 0; ///< the next ones; uniform changes follow

    std::uint64_t last_warming_epoch() const { return filling_epochs + warming_epochs; }
    key_ids changes(std::uint64_t epoch) const {
        if (epoch > last_warming_epoch()) return space.changes({per_mille}, epoch);
        if (epoch > filling_epochs) return space.changes({per_mille, pattern::in_order}, epoch);
        key_ids added(space.keys / filling_epochs);
        std::iota(added.begin(), added.end(), static_cast<key_id>((epoch - 1) * added.size()));
        return added;
    }
};

/// It warms up for two full sweeps.
inline constexpr plan beside_flink{
    .space = {}, .per_mille = 10, .filling_epochs = 10, .warming_epochs = 240};

using large_value = std::array<std::uint64_t, 123>; ///< with its key 1,000 bytes
inline constexpr plan six_gigabytes{
    .space = {.keys = 6'000'000}, .per_mille = 1, .filling_epochs = 100};

} // namespace joinery::bench::keyed
