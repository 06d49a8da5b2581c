// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../job_rules.hpp"
#include "../../progress.hpp"
#include "../../window_options.hpp"

#include <cstdint>
#include <span>

// What the keys in the sink say of a job's windows and zones. The key of shard 0 decides the zone
// rules of each job_version, also in a job without windows; no other slot begins with others.
namespace joinery::stream::detail {

inline constexpr const char* other_windows =
    "other size, slide or shards need a new sink and new folders, as do windows that gain or lose "
    "their zone";
inline constexpr const char* other_zone_rules =
    "this worker's time zone rules are not the job's; give all workers the same zones and tzdata, "
    "and raise job_version if these are new";

/// The upper half stays the same for as long as a job has one sink. The lower half also covers the
/// rules of its zones, and stays the same within a job_version. Those include the abbreviations of
/// the input's zone if the job reads them.
inline std::uint64_t digest_of(const window_options& windows, job_rules of_job = job_rules::v0_4) {
    const auto number = [](window_options::duration of) {
        return static_cast<std::uint64_t>(of.count());
    };
    std::uint64_t rules = 0;
    for (const time_zone* zone : {windows.zone, windows.zone_of_input()}) {
        if (zone == nullptr) continue;
        for (const auto& [at, before, after] : zone->transitions())
            rules = wire::mix(wire::mix(rules, number(at.time_since_epoch())), number(after));
    }
    if (of_job >= job_rules::v0_5 && windows.has_zone()) {
        rules = wire::mix(rules, 5); // also without names, for rules_of_new_job
        for (const auto& [from, offset, name] : windows.zone_of_input()->abbreviations())
            rules = wire::mix(wire::mix(rules + number(offset), number(from.time_since_epoch())),
                              wire::content_hash64(std::as_bytes(std::span(name))));
    }
    if (!windows.has_windows()) return rules >> 32U;
    const std::uint64_t shape =
        wire::mix(wire::mix(number(windows.size), number(windows.pane())), windows.shards);
    return (windows.zone != nullptr ? ~shape : shape) ^ (rules >> 32U);
}

constexpr bool has_same_shape(std::uint64_t a, std::uint64_t b) { return a >> 32U == b >> 32U; }

/// Whether a stored digest is of these windows. A job of 0.4 may have that of misread zone files:
/// it keeps the digest, and goes on with the right rules.
inline bool is_digest_of(std::uint64_t stored, window_options windows, job_rules of_job) {
    if (stored == digest_of(windows, of_job)) return true;
    if (of_job >= job_rules::v0_5 || !has_same_shape(stored, digest_of(windows))) return false;
    windows.zone = zone_of_0_4::find(windows.zone);
    windows.input_zone = zone_of_0_4::find(windows.input_zone);
    return stored == digest_of(windows, of_job);
}

/// The rules of a job whose partitions have no keys yet. With a zone, it has begun once shard 0 has
/// a key, and maybe under other rules than this worker's options say.
inline job_rules rules_of_new_job(const shard_key& first, const window_options& windows,
                                  job_rules wanted) {
    if (!windows.has_zone() || first.partitions == 0) return wanted;
    if (first.windows == digest_of(windows, wanted)) return wanted;
    const job_rules other = wanted >= job_rules::v0_5 ? job_rules::v0_4 : job_rules::v0_5;
    return is_digest_of(first.windows, windows, other) ? other : wanted;
}

/// Whether the key of shard 0 has the zone rules of this version.
inline bool decides_zones(const shard_key& first, std::uint32_t job_version) {
    return first.partitions != 0 && first.job_version == job_version;
}

} // namespace joinery::stream::detail
