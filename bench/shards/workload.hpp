// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/or_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/struct.hpp>
#include <wire/hash.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace joinery::bench::sharded {

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::or_set<std::string>, items), (crdt::pn_counter, cents));
    static constexpr std::string_view schema_name = "cart";
    bool operator==(const cart&) const = default;
};

/// The numbered writes that all sides get: each cart once, in no order, and then carts at random.
/// A write adds an item and one cent, so the cents of a store count the writes that it has.
struct workload {
    std::uint64_t carts = 100'000;
    std::uint64_t items = 33'333; ///< to choose from

    std::string cart_of(std::uint64_t write) const {
        return name(write < carts ? write * 7919 % carts : wire::mix(write, 1) % carts);
    }
    std::string item_of(std::uint64_t write) const {
        return text("000000000000", wire::mix(write, 2) % items);
    }
    static std::string name(std::uint64_t number) { return text("cart:000000000000", number); }

private:
    static std::string text(std::string zeros, std::uint64_t number) {
        for (auto at = zeros.rbegin(); number != 0; number /= 10)
            *at++ = static_cast<char>('0' + number % 10);
        return zeros;
    }
};

/// What one client is to do: the operations [first, first + count) of a workload.
struct job {
    std::uint64_t first = 0;
    std::uint64_t count = 0;
    std::uint64_t open = 1;   ///< calls at once
    std::uint64_t reads = 0;  ///< percent
    std::uint64_t copies = 0; ///< see shards::write_options
    std::uint64_t rate = 0;   ///< a second; 0: as fast as calls end
    bool partial = false;
};

inline std::uint64_t cents_of(const cart& its) {
    return its.items.empty() ? 0 : static_cast<std::uint64_t>(its.cents.value());
}

} // namespace joinery::bench::sharded
