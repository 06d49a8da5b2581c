// SPDX-License-Identifier: Apache-2.0
#pragma once

// The partitions of a job in /status.

#include "../../../../stream/live_status.hpp"
#include "../../../../stream/partition_status.hpp"
#include "../../../describe.hpp"
#include "../../system/text.hpp"
#include "../component/component_status.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// A member that follows others: milliseconds since 1970, "end" for the end of time, or none.
inline std::string time_json(const std::string& name, std::optional<stream::timestamp> time) {
    if (!time || *time <= stream::start_of_time) return {};
    return ", \"" + name + "\": " +
           (*time >= stream::end_of_time ? "\"end\""
                                         : std::to_string(time->time_since_epoch().count()));
}

/// The members that a live job adds to a partition.
inline std::string live_json(const stream::live_status::partition& of, bool has_windows) {
    std::string text = has_windows ? time_json("watermark", of.watermark) : "";
    if (of.holds_window) text += ", \"holds_window\": true";
    for (std::size_t why = 0; why < stream::dead_reasons; ++why)
        text += (why == 0 ? ", \"dead_letters\": {" : ", ") +
                json_string(name_of(static_cast<stream::dead_reason>(why))) + ": " +
                std::to_string(of.dead_letters[why]);
    return text + "}";
}

inline std::string waits_json(std::span<const stream::job_wait> all) {
    std::string text;
    for (const stream::job_wait& each : all)
        text += (text.empty() ? "{\"reason\": " : ", {\"reason\": ") +
                json_string(name_of(each.reason)) +
                (each.partition ? json_number("partition", *each.partition) : "") +
                ", \"ms\": " + std::to_string(each.lasted.count()) +
                ", \"text\": " + json_string(each.text) + "}";
    return text.empty() ? "" : ", \"waits\": [" + text + "]";
}

template <class>
std::string
job_json(std::string_view node, crdt::replica_id self, std::span<const gossip::peer> members,
         std::span<const stream::partition_status> partitions, const stream::live_status& live) {
    const auto by = [&](crdt::replica_id run) -> std::string {
        if (run == self) return ", \"by\": " + json_string(node);
        for (const gossip::peer& each : members)
            if (each.id == run) return ", \"by\": " + json_string(each.name);
        return {};
    };
    std::string text;
    for (const stream::partition_status& each : partitions) {
        text += (text.empty() ? "{\"partition\": " : ", {\"partition\": ") +
                std::to_string(each.partition) + json_number("counted", each.counted) +
                json_number("stable", each.stable) + json_number("put_out", each.put_out);
        if (each.end) text += json_number("end", *each.end);
        if (each.run) text += by(*each.run);
        if (each.stopped) text += ", \"stopped\": " + json_string(describe(*each.stopped));
        if (each.lag) text += json_number("lag", *each.lag);
        if (each.skipped != 0) text += json_number("skipped", each.skipped);
        if (each.lost != 0) text += json_number("lost", each.lost);
        if (each.partition < live.partitions.size())
            text += live_json(live.partitions[each.partition], live.has_windows);
        text += "}";
    }
    text = ", \"partitions\": [" + text + "]";
    if (live.has_windows)
        text += ", \"windows\": {" + time_json("emitted", live.emitted).erase(0, 2) + "}";
    return text + waits_json(live.waits);
}

} // namespace joinery::extras::detail
