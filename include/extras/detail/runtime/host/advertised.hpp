// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/addresses.hpp"
#include "../../system/arguments.hpp"
#include "../../system/udp_port.hpp"

#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>

#include <set>
#include <string>

namespace joinery::extras::detail {

/// The one address of a name at which a socket can be reached. Waits for the resolver.
inline asio::ip::address only_address_of(const std::string& name, const asio::ip::address& socket) {
    asio::io_context io;
    asio::error_code failed;
    const auto found = udp_resolver(io).resolve(name, "0", udp_resolver::numeric_service, failed);
    if (failed)
        throw usage_error("--advertise: " + name + " does not resolve: " + failed.message());
    std::set<asio::ip::address> v4;
    std::set<asio::ip::address> v6;
    for (const auto& each : found)
        (each.endpoint().address().is_v4() ? v4 : v6).insert(each.endpoint().address());
    const auto& usable = socket.is_v4() || (socket.is_unspecified() && v6.empty()) ? v4 : v6;
    if (usable.size() != 1)
        throw usage_error("--advertise: " + name + " has " + std::to_string(usable.size()) +
                          " addresses of the family of --listen; it needs exactly one");
    return *usable.begin();
}

/// The address that a process listening at `socket` advertises. If it is empty, peers use the
/// source address of its datagrams. A host name is resolved here, once, because peers never resolve
/// names that they receive. Throws usage_error.
inline std::string advertised(const std::string& option, const asio::ip::udp::endpoint& socket) {
    if (option.empty()) return socket.address().is_unspecified() ? "" : text_of(socket);
    asio::error_code is_name;
    asio::ip::make_address(option, is_name);
    const std::string port = ":" + std::to_string(socket.port());
    auto parts = split_address(is_name ? option : "[" + option + "]" + port);
    if (!parts) parts = split_address(option + port);
    if (!parts || parts->first.empty() || parts->second == 0)
        throw usage_error("--advertise: not a HOST or HOST:PORT: " + redacted(option));
    auto address = asio::ip::make_address(parts->first, is_name);
    if (is_name) address = only_address_of(parts->first, socket.address());
    if (address.is_unspecified() || address.is_multicast())
        throw usage_error("--advertise: not the address of one machine: " + option);
    return text_of(asio::ip::udp::endpoint(address, parts->second));
}

} // namespace joinery::extras::detail
