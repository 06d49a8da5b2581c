// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "arguments.hpp"

#include <asio/ip/address.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// "name:7000", "10.0.0.1:7000" and "[::1]:7000" as host and port; nothing if it is none of these.
inline std::optional<std::pair<std::string, std::uint16_t>> split_address(std::string_view text) {
    const auto colon = text.rfind(':');
    if (colon == std::string_view::npos || colon == 0) return std::nullopt;
    std::string_view host = text.substr(0, colon);
    if (host.front() == '[' && host.back() == ']')
        host = host.substr(1, host.size() - 2);
    else if (host.find(':') != std::string_view::npos)
        return std::nullopt;
    const std::string_view digits = text.substr(colon + 1);
    std::uint32_t port = 0;
    for (const char each : digits) {
        if (each < '0' || each > '9' || port > 65'535) return std::nullopt;
        port = port * 10 + static_cast<std::uint32_t>(each - '0');
    }
    if (digits.empty() || port > 65'535) return std::nullopt;
    return std::pair(std::string(host), static_cast<std::uint16_t>(port));
}

/// The same without a name to look up.
template <class Endpoint>
std::optional<Endpoint> endpoint_of(std::string_view text) {
    const auto parts = split_address(text);
    if (!parts) return std::nullopt;
    asio::error_code failed;
    const auto address = asio::ip::make_address(parts->first, failed);
    if (failed) return std::nullopt;
    return Endpoint(address, parts->second);
}

template <class Endpoint>
std::string text_of(const Endpoint& at) {
    const std::string address = at.address().to_string();
    const std::string port = ":" + std::to_string(at.port());
    return at.address().is_v6() ? "[" + address + "]" + port : address + port;
}

/// Unlike Asio's function, this knows ::ffff:127.0.0.1.
inline bool is_loopback(const asio::ip::address& address) {
    if (address.is_v6() && address.to_v6().is_v4_mapped())
        return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).is_loopback();
    return address.is_loopback();
}

/// Parses the value of an option as a listen address.
template <class Endpoint>
Endpoint listening_at(const std::string& text, const std::string& option) {
    const auto at = endpoint_of<Endpoint>(text);
    if (!at) throw usage_error(option + ": not an ADDRESS:PORT: " + redacted(text));
    return *at;
}

} // namespace joinery::extras::detail
