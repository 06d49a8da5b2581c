// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

extern "C" char** environ; // NOLINT(readability-redundant-declaration): no header of POSIX has it

namespace joinery::extras::detail {

inline constexpr std::string_view variable_prefix = "JOINERY_HOST_";

/// JOINERY_HOST_LOG_FORMAT for "log-format".
inline std::string variable_of(std::string_view option) {
    std::string name(variable_prefix);
    for (const char each : option) name += each == '-' ? '_' : static_cast<char>(each - 'a' + 'A');
    return name;
}

/// Whether Kubernetes or Docker sets such a variable for a service whose name is, or begins with,
/// joinery-host: X_SERVICE_HOST, X_SERVICE_PORT..., X_PORT=udp://..., X_PORT_7117_UDP....
inline bool is_service_link(std::string_view name, std::string_view value) {
    const auto has = [](std::string_view text, std::string_view part) {
        return text.find(part) != std::string_view::npos;
    };
    if (name.ends_with("_SERVICE_HOST") || has(name, "_SERVICE_PORT")) return true;
    if (name.ends_with("_PORT")) return has(value, "://");
    return has(name, "_PORT_") && (has(name, "_TCP") || has(name, "_UDP") || has(name, "_SCTP"));
}

/// The variables JOINERY_HOST_* of this process that are not empty and no service links.
inline std::map<std::string, std::string> host_variables() {
    std::map<std::string, std::string> found;
    for (char** each = environ; each != nullptr && *each != nullptr; ++each) {
        const std::string_view both = *each;
        const auto equals = both.find('=');
        if (!both.starts_with(variable_prefix) || equals == std::string_view::npos) continue;
        const auto name = both.substr(0, equals);
        const auto value = both.substr(equals + 1);
        if (!value.empty() && !is_service_link(name, value)) found.emplace(name, value);
    }
    return found;
}

/// The items of a list with commas or white space between them.
inline std::vector<std::string> items_of(std::string_view list) {
    std::vector<std::string> items;
    while (!list.empty()) {
        const auto end = (std::min)(list.find_first_of(", \t\r\n"), list.size());
        if (end != 0) items.emplace_back(list.substr(0, end));
        list.remove_prefix((std::min)(end + 1, list.size()));
    }
    return items;
}

} // namespace joinery::extras::detail
