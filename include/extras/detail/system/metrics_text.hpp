// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/prometheus_text.hpp"
#include "json_text.hpp"
#include "text.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// A label with a leading comma. Apart from control characters, Prometheus escapes as JSON does.
inline std::string label(const std::string& key, std::string_view value) {
    return "," + key + "=" + json_string(printable(value));
}

inline std::uint64_t whole_ms(std::chrono::nanoseconds time) {
    return static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
}

inline std::string seconds_text(std::uint64_t ms) {
    return std::to_string(ms / 1000) + "." + std::to_string(1000 + ms % 1000).substr(1);
}

/// The metrics of one node.
struct metrics_text : containers::prometheus_text {
    metrics_text(const char* prefix, std::string_view node)
        : prometheus_text(prefix, label("node", node).substr(1)) {}
};

} // namespace joinery::extras::detail
