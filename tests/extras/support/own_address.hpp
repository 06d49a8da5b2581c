// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <arpa/inet.h>
#include <cstdint>
#include <string>
#include <sys/socket.h>
#include <unistd.h>

namespace extras_test {

/// A loopback address of this process's own, so that nobody else gets a port while its server is
/// down.
inline std::string own_address() {
    const auto id = static_cast<std::uint32_t>(::getpid());
    return "127." + std::to_string(100 + (id >> 16U) % 100) + "." +
           std::to_string((id >> 8U) % 256) + "." + std::to_string(1 + id % 250);
}

inline sockaddr_in socket_address(const std::string& host, int port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    ::inet_pton(AF_INET, host.c_str(), &address.sin_addr);
    return address;
}

inline bool can_bind(const std::string& host, int port) {
    const sockaddr_in at = socket_address(host, port);
    const int probe = ::socket(AF_INET, SOCK_STREAM, 0);
    const bool is_bound = ::bind(probe, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0;
    ::close(probe);
    return is_bound;
}

} // namespace extras_test
