// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <unistd.h>

namespace extras_test {

/// A loopback address of this process's own, so that nobody else gets a port while its server is
/// down.
inline std::string own_address() {
    const auto id = static_cast<std::uint32_t>(::getpid());
    return "127." + std::to_string(100 + (id >> 16U) % 100) + "." +
           std::to_string((id >> 8U) % 256) + "." + std::to_string(1 + id % 250);
}

} // namespace extras_test
