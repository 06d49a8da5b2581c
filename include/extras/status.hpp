// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/replica_id.hpp"
#include "../gossip/peer.hpp"
#include "../gossip/prometheus.hpp"
#include "../gossip/statistics.hpp"
#include "../stream/live_status.hpp"
#include "describe.hpp"
#include "detail/runtime/component/component_ref.hpp"
#include "detail/runtime/status/checkpointer_status.hpp"
#include "detail/runtime/status/job_json.hpp"
#include "detail/runtime/status/job_metrics.hpp"
#include "detail/runtime/status/shard_status.hpp"
#include "detail/system/json_text.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

namespace detail {

inline std::string_view status_name(gossip::member_status status) {
    switch (status) {
        case gossip::member_status::alive: return "alive";
        case gossip::member_status::suspect: return "suspect";
        case gossip::member_status::dead: return "dead";
        case gossip::member_status::left: return "left";
    }
    return "unknown";
}

inline std::string statistics_json(const gossip::statistics& of) {
    using s = gossip::statistics;
    constexpr std::array<std::pair<std::string_view, std::uint64_t s::*>, 18> shown{{
        {"health", &s::health},
        {"entries", &s::entries},
        {"updates", &s::updates},
        {"merges_that_grew", &s::merges_grew},
        {"datagrams_sent", &s::datagrams_out},
        {"datagrams_received", &s::datagrams_in},
        {"bytes_sent", &s::bytes_out},
        {"bytes_received", &s::bytes_in},
        {"repair_sessions", &s::repair_sessions},
        {"entries_repaired", &s::entries_repaired},
        {"refused_foreign", &s::refused_foreign},
        {"refused_malformed", &s::refused_malformed},
        {"refused_clock", &s::refused_clock},
        {"dropped_outgoing", &s::dropped_outgoing},
        {"dropped_events", &s::dropped_events},
        {"items_too_large", &s::items_too_large},
        {"out_of_memory", &s::out_of_memory},
        {"outgoing", &s::outgoing},
    }};
    json_object out;
    for (const auto& [name, member] : shown) out.number(name, of.*member);
    return out.text();
}

inline std::string members_json(const std::vector<gossip::peer>& members,
                                const std::vector<gossip::lag>& lags) {
    std::map<std::string, std::uint64_t> behind;
    for (const gossip::lag& each : lags) behind[each.name] = each.deltas;
    return json_array(members, [&](const gossip::peer& each) {
        const auto micros =
            std::chrono::duration_cast<std::chrono::microseconds>(each.round_trip).count();
        std::string fraction = std::to_string(micros % 1000);
        fraction.insert(0, 3 - fraction.size(), '0');
        json_object out;
        out.string("name", each.name).string("state", status_name(each.status));
        out.string("address", each.address);
        out.raw("round_trip_ms", std::to_string(micros / 1000) + "." + fraction);
        if (behind.contains(each.name)) out.number("behind", behind[each.name]);
        return out.text();
    });
}

inline std::string status_json(std::string_view name, const component_status& of) {
    json_object out;
    out.string("name", name);
    if (of.members) out.raw("members", members_json(*of.members, of.lags));
    out.append(of.details);
    if (of.statistics) out.raw("statistics", statistics_json(*of.statistics));
    return out.text() + "\n";
}

inline std::string status_metrics(std::string_view name, const component_status& of) {
    return (of.statistics ? gossip::to_prometheus(*of.statistics, name, of.lags) : "") + of.details;
}

} // namespace detail

/// What a component knows of itself and the others, for people and programs that watch it:
///
///     {"name": "anna", "members": [{"name": "bert", "state": "alive", "address": "10.0.0.2:7117",
///      "round_trip_ms": 0.412, "behind": 0}], "statistics": {"health": 0, ...}}
///
/// `behind` counts what the member has advertised and this one does not have yet. A job also has
///
///     "partitions": [{"partition": 0, "counted": 900, "stable": 600, "put_out": 600, "end": 900,
///      "by": "bert", "stopped": "stops: ..."}]
///
/// where `end`, `by`, `stopped` and `lag` are there if they are known, `skipped` and `lost` unless
/// they are 0; see stream::partition_status. A live job adds to each partition
///
///     "watermark": 1767268807000, "holds_window": true,
///     "dead_letters": {"bad": 0, "late": 2, "future": 0, "lost": 0}
///
/// and with windows "windows": {"emitted": 1767268800000}; see stream::live_status.
/// A worker that waits has "waits": [{"reason": "sink", "ms": 2500, "text": "..."}].
/// Times are milliseconds since 1970, or "end" once the input has ended. A shards::node has its
/// shards::status as "shards", a stream::checkpointer its status as "checkpointer"; see
/// docs/extras/host.md. Parts that the component lacks are left out.
template <class Component>
std::string to_json(std::string_view name, Component& of) {
    return detail::status_json(name, detail::status_for_json(name, of));
}

/// The same as Prometheus text; see gossip::to_prometheus.
template <class Component>
std::string to_metrics(std::string_view name, Component& of) {
    return detail::status_metrics(name, detail::status_for_metrics(name, of));
}

} // namespace joinery::extras
