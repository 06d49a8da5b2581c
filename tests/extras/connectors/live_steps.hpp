// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <stream/live_step.hpp>

#include <cstddef>
#include <string>
#include <vector>

namespace extras_test {

/// The key of a live job after `number` steps.
inline joinery::stream::sink_key live_key(int number) {
    if (number == 0) return {};
    joinery::stream::sink_key key(100, static_cast<std::byte>(number));
    key[0] = std::byte{2};
    return key;
}
/// The step of partition 0 that ends there.
inline joinery::stream::step_head live_step(int number) {
    return {joinery::stream::step_kind::commit, {}, live_key(number - 1), live_key(number), {}};
}

/// Fails for each complaint of a suite.
inline void expect_none(const std::vector<std::string>& broken) {
    for (const std::string& each : broken) FAIL_CHECK(each);
}

} // namespace extras_test
