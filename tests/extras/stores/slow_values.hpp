// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../support/eventually.hpp"
#include "../support/slow_proxy.hpp"

#include <storage/key_value.hpp>

#include <chrono>
#include <cstddef>
#include <string>

namespace extras_test {

inline constexpr std::size_t slow_rate = 400'000;

/// Writes and reads a value that takes twice the timeout. Then the link stalls in mid-transfer.
inline void check_slow_values(joinery::storage::key_value& db, slow_proxy& link) {
    using namespace std::chrono_literals;
    const std::string value(2 * slow_rate, 'v');
    REQUIRE(eventually([&] { return db.put("small", "value").ok(); }));
    CHECK(link.is_filled_by("put", value.size(),
                            [&] { return db.apply({{"large", value}}, 1s).ok(); }));
    CHECK(link.is_filled_by("get", value.size(),
                            [&] { return db.get("large", {.timeout = 1s}).value == value; }));
    link.stall_after(100'000);
    CHECK(db.apply({{"large", value}}, 500ms).outcome == joinery::storage::outcome::unknown);
}

} // namespace extras_test
