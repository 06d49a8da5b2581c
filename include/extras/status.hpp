// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/replica_id.hpp"
#include "../gossip/peer.hpp"
#include "../gossip/prometheus.hpp"
#include "../gossip/statistics.hpp"
#include "../stream/live_status.hpp"
#include "describe.hpp"
#include "detail/job_metrics.hpp"
#include "detail/shard_status.hpp"
#include "detail/text.hpp"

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

inline std::string_view word_of(gossip::member_status status) {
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
    std::string text;
    for (const auto& [name, member] : shown)
        text += (text.empty() ? "{\"" : ", \"") + std::string(name) +
                "\": " + std::to_string(of.*member);
    return text + "}";
}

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

/// How far a job is; `names` are those of its runs.
template <class Statuses>
std::string partitions_json(const Statuses& of,
                            const std::map<crdt::replica_id, std::string>& names,
                            const stream::live_status& live) {
    std::string text;
    for (const auto& each : of) {
        text += (text.empty() ? "{\"partition\": " : ", {\"partition\": ") +
                std::to_string(each.partition) + ", \"counted\": " + std::to_string(each.counted) +
                ", \"stable\": " + std::to_string(each.stable) +
                ", \"put_out\": " + std::to_string(each.put_out);
        if (each.end) text += ", \"end\": " + std::to_string(*each.end);
        if (const auto by = each.run ? names.find(*each.run) : names.end(); by != names.end())
            text += ", \"by\": " + json_string(by->second);
        if (each.stopped) text += ", \"stopped\": " + json_string(describe(*each.stopped));
        if constexpr (requires { each.lost; }) {
            if (each.lag) text += ", \"lag\": " + std::to_string(*each.lag);
            if (each.skipped != 0) text += ", \"skipped\": " + std::to_string(each.skipped);
            if (each.lost != 0) text += ", \"lost\": " + std::to_string(each.lost);
        }
        if (each.partition < live.partitions.size())
            text += live_json(live.partitions[each.partition], live.has_windows);
        text += "}";
    }
    return "[" + text + "]";
}

/// It has no partitions unless the component is a live job.
template <class Component>
stream::live_status live_status_of([[maybe_unused]] Component& of) {
    if constexpr (requires { stream::live_status(of.live_status()); })
        return of.live_status();
    else
        return {};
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
/// Times are milliseconds since 1970, or "end" once the input has ended. A shards::node has its
/// shards::status as "shards"; see docs/extras.md. Parts that the component lacks are left out.
template <class Component>
std::string to_json(std::string_view name, Component& of) {
    std::string text = "{\"name\": " + detail::json_string(name);
    if constexpr (requires { of.members(); }) {
        const std::vector<gossip::peer> members = of.members();
        std::map<std::string, std::uint64_t> behind;
        if constexpr (requires { of.lags().begin()->deltas; })
            for (const gossip::lag& each : of.lags()) behind[each.name] = each.deltas;
        text += ", \"members\": [";
        bool is_first = true;
        for (const gossip::peer& each : members) {
            const auto micros =
                std::chrono::duration_cast<std::chrono::microseconds>(each.round_trip).count();
            std::string fraction = std::to_string(micros % 1000);
            fraction.insert(0, 3 - fraction.size(), '0');
            text += std::string(std::exchange(is_first, false) ? "" : ", ") +
                    "{\"name\": " + detail::json_string(each.name) + ", \"state\": \"" +
                    std::string(detail::word_of(each.status)) +
                    "\", \"address\": " + detail::json_string(each.address) +
                    ", \"round_trip_ms\": " + std::to_string(micros / 1000) + "." + fraction;
            if (const auto at = behind.find(each.name); at != behind.end())
                text += ", \"behind\": " + std::to_string(at->second);
            text += "}";
        }
        text += "]";
        if constexpr (requires { of.partition_statuses(); }) {
            std::map<crdt::replica_id, std::string> names{{of.self(), std::string(name)}};
            for (const gossip::peer& each : members) names.emplace(each.id, each.name);
            const stream::live_status live = detail::live_status_of(of);
            text += ", \"partitions\": " +
                    detail::partitions_json(of.partition_statuses(), names, live);
            if (live.has_windows)
                text += ", \"windows\": {" +
                        detail::time_json("emitted", live.emitted).erase(0, 2) + "}";
        }
    }
    if constexpr (detail::sharded<Component>) text += ", \"shards\": " + detail::shards_json(of);
    if constexpr (requires { of.statistics(); })
        text += ", \"statistics\": " + detail::statistics_json(of.statistics());
    return text + "}\n";
}

/// The same as Prometheus text; see gossip::to_prometheus.
template <class Component>
std::string to_metrics(std::string_view name, Component& of) {
    std::string text;
    if constexpr (requires { of.statistics(); }) {
        std::vector<gossip::lag> lags;
        if constexpr (requires { of.lags().begin()->deltas; }) lags = of.lags();
        text = gossip::to_prometheus(of.statistics(), name, lags);
    }
    if constexpr (requires { detail::job_metrics(name, of.partition_statuses()); })
        text += detail::job_metrics(name, of.partition_statuses());
    if constexpr (detail::sharded<Component>) text += detail::shard_metrics(name, of.status());
    return text + detail::live_metrics(name, detail::live_status_of(of));
}

} // namespace joinery::extras
