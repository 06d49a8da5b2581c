// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/g_counter.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <crdt/text.hpp>
#include <gossip/replica.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace gossip_test {

// A map, a causal type, and a counter whose entries change with every write.
struct shop_state {
    BOOST_HANA_DEFINE_STRUCT(shop_state,
                             (joinery::crdt::lww_map<std::uint32_t, std::string>, names),
                             (joinery::crdt::or_set<std::uint32_t>, open),
                             (joinery::crdt::g_counter, orders));
    static constexpr std::string_view schema_name = "shop";
    bool operator==(const shop_state&) const = default;
};

// Another version, which has dropped two fields and added one.
struct newer_shop {
    BOOST_HANA_DEFINE_STRUCT(newer_shop,
                             (joinery::crdt::lww_map<std::uint32_t, std::string>, names),
                             (joinery::crdt::text, notes));
    static constexpr std::string_view schema_name = "shop";
    bool operator==(const newer_shop&) const = default;
};

// A state of some kilobytes counts as large.
struct short_logs : joinery::gossip::replica_rules {
    static constexpr std::uint64_t least_log = 512;
};
using shop_replica = joinery::gossip::replica<shop_state, short_logs>;

// Opens order n, and closes an earlier one now and then.
inline joinery::gossip::ticket order(shop_replica& at, std::uint32_t n) {
    const auto stamp = at.next_stamp(1'700'000'000'000);
    return at.update([&](auto& change) {
        change(&shop_state::names, [&](auto& names, auto me) {
            return names.put(me, stamp, n, "order " + std::to_string(n));
        });
        change(&shop_state::open, [&](auto& open, auto me) { return open.add(me, n); });
        if (n % 3 == 0)
            change(&shop_state::open, [&](auto& open, auto me) { return open.remove(me, n / 2); });
        change(&shop_state::orders, [](auto& orders, auto me) { return orders.increment(me); });
    });
}

} // namespace gossip_test
