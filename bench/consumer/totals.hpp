// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the job adds to its job-wide windows, and the row of a window.

#include "format.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/hyperloglog.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/struct.hpp>
#include <crdt/top.hpp>

#include <boost/hana/define_struct.hpp>

#include <cmath>
#include <cstdint>
#include <string>
#include <string_view>

namespace joinery::bench::consumers {

struct two_fields {
    BOOST_HANA_DEFINE_STRUCT(two_fields, (crdt::g_counter, records),
                             (crdt::hyperloglog<std::string>, keys));
    bool operator==(const two_fields&) const = default;

    void add(crdt::replica_id writer, std::string_view key, std::uint64_t /*amount*/) {
        records.increment(writer);
        keys.insert(key);
    }
};

using small_top = crdt::sized_top<10, 0>; // 100 counters

struct four_fields {
    BOOST_HANA_DEFINE_STRUCT(four_fields, (crdt::g_counter, records),
                             (crdt::hyperloglog<std::string>, keys), (small_top, top_keys),
                             (crdt::quantiles, amounts));
    bool operator==(const four_fields&) const = default;

    void add(crdt::replica_id writer, std::string_view key, std::uint64_t amount) {
        records.increment(writer);
        keys.insert(key);
        top_keys.insert(writer, key);
        amounts.insert(writer, static_cast<double>(amount));
    }
};

/// The value of a window's message: its start, and what each field yields.
inline std::string window_row(std::int64_t start_ms, const two_fields& all) {
    const auto numbers = packed<3>({static_cast<std::uint64_t>(start_ms),
                                    static_cast<std::uint64_t>(all.records.value()),
                                    static_cast<std::uint64_t>(std::llround(all.keys.value()))});
    return {numbers.begin(), numbers.end()};
}
inline std::string window_row(std::int64_t start_ms, const four_fields& all) {
    const crdt::quantile_sketch amounts = all.amounts.total();
    const auto numbers = packed<3>({amounts.count(), static_cast<std::uint64_t>(amounts.at(0.5)),
                                    static_cast<std::uint64_t>(amounts.at(0.99))});
    return window_row(start_ms, two_fields{all.records, all.keys}) +
           std::string(numbers.begin(), numbers.end()) + all.top_keys.total().json_with_error();
}

} // namespace joinery::bench::consumers
