// SPDX-License-Identifier: Apache-2.0
// What the processes of the service share, and the functions that read and change it.
#pragma once

#include <joinery/crdt/expiring_map.hpp>
#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/lww_map.hpp>
#include <joinery/crdt/struct.hpp>
#include <joinery/extras/cache.hpp>

#include <chrono>
#include <cstdint>
#include <string>

// A lifetime is part of a map's type, so it is chosen when the program is built.
#ifndef SERVICE_SESSION_SECONDS
#define SERVICE_SESSION_SECONDS 1800
#endif

namespace service {

namespace crdt = joinery::crdt;

inline constexpr std::uint64_t session_seconds = SERVICE_SESSION_SECONDS;
inline constexpr std::uint64_t window_ms = 10'000; ///< of the rate limit

/// token -> user
using session_map = crdt::expiring_map<std::string, std::string, session_seconds * 1000>;
/// "user/window/process" -> requests. Each key has one writer, so no count overwrites another.
using request_map = crdt::expiring_map<std::string, std::uint64_t, window_ms>;
/// name -> on or off
using flag_map = crdt::lww_map<std::string, bool>;

struct state {
    session_map sessions;
    request_map requests;
    flag_map flags;
    joinery::extras::cache_invalidations invalidations;
    crdt::g_counter visits;
};

inline std::uint64_t now_ms() {
    using namespace std::chrono;
    const auto since = duration_cast<milliseconds>(system_clock::now().time_since_epoch());
    return static_cast<std::uint64_t>(since.count());
}

inline bool is_on(const flag_map& flags, const std::string& name) {
    const bool* value = flags.find(name);
    return value != nullptr && *value;
}

/// The requests that all processes have counted under a prefix, as far as this one knows.
inline std::uint64_t total(const request_map& requests, const std::string& prefix) {
    std::uint64_t sum = 0;
    for (auto each = requests.lower_bound(prefix); each != requests.end(); ++each) {
        const auto& [key, count] = *each;
        if (!key.starts_with(prefix)) break;
        sum += count;
    }
    return sum;
}

} // namespace service
