// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/time_zone.hpp"
#include "detail/reading_of_0_4.hpp"
#include "detail/tzif.hpp"

#include <cctz/time_zone.h>
#include <cctz/zone_info_source.h>

#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <fstream>
#include <map>
#include <mutex>
#include <stdexcept>
#include <string>

namespace joinery::extras {

namespace detail {

/// The file of a zone, from where cctz would take it: the program's own source, or TZDIR. Empty if
/// there is none.
inline std::string file_of_zone(const std::string& name) {
    constexpr std::size_t max_size = std::size_t{1} << 20U; // real ones have 4 KiB
    std::string bytes(max_size, '\0');
    std::size_t size = 0;
    const auto own = cctz_extension::zone_info_source_factory(name, [&](std::string path) {
        const char* folder = std::getenv("TZDIR");
        if (folder == nullptr || *folder == '\0') folder = "/usr/share/zoneinfo";
        if (path.starts_with("file:")) path.erase(0, path.find(':') + 1);
        std::ifstream file(path.starts_with('/') ? path : folder + ('/' + path), std::ios::binary);
        size = static_cast<std::size_t>(file.read(bytes.data(), max_size).gcount());
        return nullptr;
    });
    bytes.resize(own ? own->Read(bytes.data(), max_size) : size);
    return bytes;
}

inline stream::time_zone rules_of_zone(const std::string& name) {
    // These need no file, and so are the same with and without tzdata.
    const bool is_fixed = name == "UTC" || name == "UTC0" || name.starts_with("Fixed/UTC");
    if (cctz::time_zone fixed; is_fixed && cctz::load_time_zone(name, &fixed)) {
        const auto always = fixed.lookup(std::chrono::sys_seconds());
        return stream::time_zone(std::chrono::seconds(always.offset)).abbreviate(always.abbr);
    }
    const std::string file = file_of_zone(name);
    if (file.empty())
        throw std::invalid_argument("give a name such as Europe/Berlin, and install tzdata");
    stream::time_zone rules = read_tzif(file);
    stream::detail::zone_of_0_4::set(rules, [name] { return reading_of_0_4(name); });
    return rules;
}

} // namespace detail

/// The zone of an IANA name such as "Europe/Berlin", or of the absolute path of a TZif file. It is
/// read once, and lives as long as the process. Throws std::invalid_argument if there is none.
/// Thread-safe.
inline const stream::time_zone* locate_zone(const std::string& name) {
    static std::mutex guard;
    static auto& zones = *new std::map<std::string, stream::time_zone>; // a job may outlive main
    const std::lock_guard lock(guard);
    if (const auto known = zones.find(name); known != zones.end()) return &known->second;
    try {
        return &zones.emplace(name, detail::rules_of_zone(name)).first->second;
    } catch (const std::invalid_argument& why) {
        throw std::invalid_argument("cannot load the time zone \"" + name + "\": " + why.what());
    }
}

} // namespace joinery::extras
