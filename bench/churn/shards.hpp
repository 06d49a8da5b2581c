// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/shards/turnover.hpp"
#include "../rows.hpp"

#include <stdexcept>
#include <string>

namespace joinery::bench {

/// Of ten members, with k = 3.
inline shard_tests::turnover::result shard_after(int replacements, bool has_crashes) {
    shard_tests::turnover all(10, true, 1);
    gossip::random chance(2);
    for (int i = 0; i < replacements; ++i) all.replace(has_crashes && chance.chance(1, 100));
    const auto found = all.finish();
    if (!found.is_exact) throw std::logic_error("the cart is not exact");
    return found;
}

inline void shards_rows(rows& all, int replacements = 10'000) {
    const std::string ids = "ids of a busy shard", cart = "a cart in that shard",
                      crashes = "ids of a busy shard, 1 % of the members crash";
    all.section({ids, cart}, [&](rows& into) {
        const auto found = shard_after(replacements, false);
        into.figure(ids, "ids", static_cast<double>(found.ids), {5, 5});
        into.figure(cart, "B", static_cast<double>(found.bytes), {150, 150});
    });
    all.section({crashes}, [&](rows& into) {
        const auto found = shard_after(replacements, true);
        into.figure(crashes, "ids", static_cast<double>(found.ids), {100, 100});
    });
}

} // namespace joinery::bench
