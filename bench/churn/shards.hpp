// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/shards/turnover.hpp"
#include "../rows.hpp"

#include <stdexcept>
#include <string>

namespace joinery::bench {

/// After 1,000 replacements among ten members, with k = 3. The time is quadratic in that number,
/// because each new member fetches the tombstones of all earlier names.
inline shard_tests::turnover::result churned_shard(bool has_crashes) {
    shard_tests::turnover all(10, true, 1);
    gossip::random chance(2);
    for (int i = 0; i < 1000; ++i) all.replace(has_crashes && chance.chance(1, 100));
    const auto found = all.finish();
    if (!found.is_exact) throw std::logic_error("the cart is not exact");
    return found;
}

inline void shards_rows(rows& all) {
    const std::string ids = "ids of a busy shard, 1,000 replacements",
                      cart = "a cart in that shard",
                      crashes = "ids of a busy shard, 1,000 replacements, 1 % crashes";
    all.section({ids, cart}, [&](rows& into) {
        const auto found = churned_shard(false);
        into.figure(ids, "ids", static_cast<double>(found.ids), {5, 5});
        into.figure(cart, "B", static_cast<double>(found.bytes), {150, 150});
    });
    all.section({crashes}, [&](rows& into) {
        const auto found = churned_shard(true);
        into.figure(crashes, "ids", static_cast<double>(found.ids), {15, 15});
    });
}

} // namespace joinery::bench
