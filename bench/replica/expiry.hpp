// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "process.hpp"
#include "workload.hpp"

#include <crdt/expiring_map.hpp>
#include <wire/codec.hpp>

#include <cstddef>
#include <cstdint>
#include <string>

namespace joinery::bench::replicas {

/// The encoding of an expiring_map once all entries have expired, and a copy from before that has
/// been merged into it. Three replicas wrote them, and erased every tenth.
inline std::size_t bytes_after_expiry(std::uint64_t entries) {
    constexpr std::uint64_t lifetime_ms = 3'600'000, start_ms = 1'800'000'000'000;
    crdt::expiring_map<std::string, std::string, lifetime_ms> sessions;
    for (std::uint64_t each = 0; each < entries; ++each) {
        const crdt::replica_id writer{1 + each % 3};
        const crdt::stamp_t stamp = (start_ms + each) << 16U;
        sessions.put(writer, stamp, workload::key(each), workload::value(each));
        if (each % 10 == 0) sessions.erase(writer, stamp + 1, workload::key(each));
    }
    require(sessions.size() == entries - entries / 10, "entries are missing before their end");
    const auto stale = sessions;
    sessions.expire(crdt::replica_id{1}, start_ms + entries + lifetime_ms);
    sessions.merge(stale);
    require(sessions.empty(), "entries are there after their end");
    return wire::encode(sessions).size();
}

} // namespace joinery::bench::replicas
