// SPDX-License-Identifier: Apache-2.0
#pragma once

// The partitions of a job in /status.

#include "../../../../stream/detail/shared/partition_status.hpp"
#include "../../../../stream/live_status.hpp"
#include "../../../describe.hpp"
#include "../../system/json_text.hpp"
#include "../component/component_status.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// Adds milliseconds since 1970, "end" for the end of time, or nothing.
inline void add_time(json_object& to, std::string_view key, std::optional<stream::timestamp> time) {
    if (!time || *time <= stream::start_of_time) return;
    if (*time >= stream::end_of_time)
        to.string(key, "end");
    else
        to.number(key, time->time_since_epoch().count());
}

/// The members that a live job adds to a partition.
inline void add_live(json_object& to, const stream::live_status::partition& of, bool has_windows) {
    if (has_windows) add_time(to, "watermark", of.watermark);
    if (of.holds_window) to.flag("holds_window", true);
    json_object counts;
    for (std::size_t why = 0; why < stream::dead_reasons; ++why)
        counts.number(name_of(static_cast<stream::dead_reason>(why)), of.dead_letters[why]);
    to.raw("dead_letters", counts.text());
}

inline std::string wait_json(const stream::job_wait& of) {
    json_object out;
    out.string("reason", name_of(of.reason));
    if (of.partition) out.number("partition", *of.partition);
    return out.number("ms", of.lasted.count()).string("text", of.text).text();
}

template <class>
std::string
job_json(std::string_view node, crdt::replica_id self, std::span<const gossip::peer> members,
         std::span<const stream::partition_status> partitions, const stream::live_status& live) {
    const auto owner_of = [&](const auto& run) -> std::optional<std::string_view> {
        if (run == self) return node;
        for (const gossip::peer& each : members)
            if (run == each.id) return each.name;
        return std::nullopt;
    };
    const auto partition_json = [&](const stream::partition_status& each) {
        json_object out;
        out.number("partition", each.partition).number("counted", each.counted);
        out.number("stable", each.stable).number("put_out", each.put_out);
        if (each.end) out.number("end", *each.end);
        if (const auto owner = owner_of(each.run)) out.string("by", *owner);
        if (each.stopped) out.string("stopped", describe(*each.stopped));
        if (each.lag) out.number("lag", *each.lag);
        if (each.skipped != 0) out.number("skipped", each.skipped);
        if (each.lost != 0) out.number("lost", each.lost);
        if (each.partition < live.partitions.size())
            add_live(out, live.partitions[each.partition], live.has_windows);
        return out.text();
    };
    json_object job, windows;
    job.raw("partitions", json_array(partitions, partition_json));
    add_time(windows, "emitted", live.emitted);
    if (live.has_windows) job.raw("windows", windows.text());
    if (!live.waits.empty()) job.raw("waits", json_array(live.waits, wait_json));
    return job.members();
}

} // namespace joinery::extras::detail
