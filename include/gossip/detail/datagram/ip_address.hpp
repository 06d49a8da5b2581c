// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string_view>
#include <system_error>

// Addresses are text that only the transport interprets. These functions recognise the usual
// spellings of an IP address, with or without a scheme and a port.
namespace joinery::gossip::detail {

inline bool begins_with_ipv4(std::string_view text) {
    const char* next = text.data();
    const char* const end = next + text.size();
    for (int part = 0; part < 4; ++part) {
        if (part != 0 && (next == end || *next++ != '.')) return false;
        std::uint8_t number = 0;
        const auto parsed = std::from_chars(next, end, number);
        if (parsed.ec != std::errc{}) return false;
        next = parsed.ptr;
    }
    return true;
}

/// A MAC address has the same characters, but fewer groups and none of them empty.
inline bool is_ipv6(std::string_view text) {
    return text.find_first_not_of("0123456789abcdefABCDEF:.") == std::string_view::npos &&
           (text.contains("::") || std::ranges::count(text, ':') >= 7);
}

/// Whether the address is an IP address, and not one of the loopback. False for a host's name.
inline bool is_remote_ip(std::string_view address) {
    if (const auto scheme = address.find("://"); scheme != std::string_view::npos)
        address.remove_prefix(scheme + 3);
    if (address.starts_with('/')) address.remove_prefix(1); // as Java prints it
    if (address.starts_with('[')) address.remove_prefix(1);
    if (address.starts_with("::ffff:")) {
        address.remove_prefix(7);
        return !address.starts_with("127.");
    }
    if (begins_with_ipv4(address)) return !address.starts_with("127.");

    const std::string_view host = address.substr(0, address.find_first_of("]%/#"));
    const auto is_loopback = [host](std::string_view spelling) {
        return host.starts_with(spelling) &&
               (host.size() == spelling.size() || host[spelling.size()] == ':');
    };
    return is_ipv6(host) && !is_loopback("::1") && !is_loopback("0:0:0:0:0:0:0:1");
}

} // namespace joinery::gossip::detail
