// SPDX-License-Identifier: Apache-2.0
#pragma once

// A shards::status as JSON and as metrics. As templates, they spare a host the headers of shards.

#include "../../system/json_text.hpp"
#include "../../system/metrics_text.hpp"
#include "../component/component_status.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// A number under its key in /status, and its place in /metrics.
struct shard_metric {
    const char* key;
    std::uint64_t value;
    const char* family;
    const char* help = nullptr; ///< of the first in a family
    const char* labels = "";
};

/// Calls f(shard_metric).
template <class Status, class F>
void for_each_metric(const Status& of, F f) {
    const auto& its = of.counters;
    const shard_metric all[] = {
        {"count", of.shards, "configured", "Shards of the cluster."},
        {"replicas", of.replicas, "replicas", "The replication factor."},
        {"owned", of.owned, "owned", "Shards that this member owns."},
        {"current", of.current, "current", "Owned shards that have caught up."},
        {"partial", of.partial, "partial", "Owned shards without their history."},
        {"incoming", of.incoming, "incoming", "Owned shards that are partial or being pulled."},
        {"outgoing", of.outgoing, "outgoing", "Copies that are being handed off."},
        {"spaces", of.spaces, "spaces", "Spaces and tombstones on this member."},
        {"open_calls", of.open_calls, "open_calls", "Calls of this member that have not ended."},
        {"log_bytes", of.log_bytes, "log_bytes", "Bytes of the log on the disk."},
        {"unsynced_bytes", of.unsynced_bytes, "unsynced_bytes", "Bytes that wait for the disk."},
        {"queued_bytes", of.queued_bytes, "queued_bytes", "Bytes that wait for other members."},
        {"writes_done", its.writes_done, "writes_total", "Writes routed, by outcome.",
         ",outcome=\"done\""},
        {"writes_refused", its.writes_refused, "writes_total", {}, ",outcome=\"refused\""},
        {"writes_threw", its.writes_threw, "writes_total", {}, ",outcome=\"threw\""},
        {"writes_unknown", its.writes_unknown, "writes_total", {}, ",outcome=\"unknown\""},
        {"reads_done", its.reads_done, "reads_total", "Reads routed, by outcome.",
         ",outcome=\"done\""},
        {"reads_failed", its.reads_failed, "reads_total", {}, ",outcome=\"failed\""},
        {"scatters", its.scatters, "scatters_total", "Scatters routed."},
        {"scatters_incomplete", its.scatters_incomplete, "scatters_incomplete_total",
         "Scatters with missing or partial shards."},
        {"retries", its.retries, "retries_total", "Requests that were declined or abandoned."},
        {"coordinated", its.coordinated, "coordinated_total", "Writes that ran on this member."},
        {"pushes_skipped", its.pushes_skipped, "pushes_skipped_total", "Pushes left to catch-up."},
        {"pulls", its.pulls, "pulls_total", "Pulls of a shard from another member."},
        {"bytes_pulled", its.bytes_pulled, "pulled_bytes_total", "Bytes of their answers."},
        {"handoffs", its.handoffs, "handoffs_total", "Copies handed off and dropped."},
        {"new_ids", its.new_ids, "new_ids_total", "Replica ids drawn for shards."},
        {"scrub_mismatches", its.scrub_mismatches, "scrub_mismatches_total",
         "Copies that differed from another with the same writes."},
        {"compactions", its.compactions, "compactions_total", "Compactions of the log."},
        {"malformed", its.malformed, "malformed_total", "Messages that could not be read."}};
    for (const shard_metric& each : all) f(each);
}
/// Calls f(name, value, help).
template <class Status, class F>
void for_each_flag(const Status& of, F f) {
    f("founded", of.founded, "1 once the cluster is founded.");
    f("ready", of.ready, "1 once this member has caught up with its shards.");
    f("zones_unequal", of.zones_unequal, "1 if one zone has a fifth more weight than another.");
    f("disk_behind", of.disk_behind, "1 while writes are declined for a full or slow disk.");
}

struct zone_sum {
    std::uint64_t members = 0;
    std::uint64_t weight = 0; ///< without draining members
    std::uint64_t shards = 0;
};
template <class Status>
std::map<std::string, zone_sum> zones_of(const Status& of) {
    std::map<std::string, zone_sum> zones;
    for (const auto& each : of.members) {
        zone_sum& sum = zones[each.zone];
        ++sum.members;
        sum.weight += each.draining ? 0 : each.weight;
        sum.shards += each.shards;
    }
    return zones;
}

/// For each shard its owners, by position in `of.members`, and a letter for this member's copy.
template <class Status, class Shard>
void add_shard_map(json_object& to, const Status& of,
                   containers::function_ref<Shard(std::uint32_t)> shard_at) {
    std::map<std::string_view, std::string> positions;
    for (const auto& each : of.members)
        positions.emplace(each.name, std::to_string(positions.size()));
    const auto position_of = [&](const std::string& name) { return positions[name]; };
    std::string owners, copies;
    for (std::uint32_t shard = 0; shard < of.shards; ++shard) {
        const auto its = shard_at(shard);
        using grade = decltype(its.grade);
        owners += shard == 0 ? "" : ",";
        owners += json_array(its.owners, position_of, ",");
        if (!its.owned)
            copies += its.held ? 'o' : '.';
        else if (its.grade == grade::partial)
            copies += 'p';
        else
            copies += its.incoming || its.grade != grade::current ? 'b' : 'c';
    }
    to.string("copies", copies).raw("owners", "[" + owners + "]");
}

template <class Status, class Shard>
std::string shards_json(const Status& of, containers::function_ref<Shard(std::uint32_t)> shard_at) {
    const auto member_json = [](const auto& each) {
        json_object out;
        out.string("name", each.name).string("zone", each.zone).number("weight", each.weight);
        out.flag("draining", each.draining).flag("reachable", each.reachable);
        out.number("shards", each.shards).number("lag_writes", each.lag.writes);
        return out.number("lag_ms", whole_ms(each.lag.age)).text();
    };
    const auto zone_json = [](const auto& each) {
        json_object out;
        out.string("name", each.first).number("members", each.second.members);
        return out.number("weight", each.second.weight).number("shards", each.second.shards).text();
    };
    const auto shard_json = [](std::uint32_t shard) { return std::to_string(shard); };
    json_object all;
    all.raw("members", json_array(of.members, member_json, ","));
    all.raw("zones", json_array(zones_of(of), zone_json, ","));
    for_each_flag(of, [&](const char* key, bool is, const char*) { all.flag(key, is); });
    for_each_metric(of, [&](const shard_metric& it) { all.number(it.key, it.value); });
    all.raw("unavailable", json_array(of.unavailable, shard_json, ","));
    add_shard_map(all, of, shard_at);
    return json_object().raw("shards", all.text()).members();
}

template <class Status>
std::string shard_metrics(std::string_view node, const Status& of) {
    metrics_text out("joinery_shards_", node);
    const auto gauge = [&](const char* name, std::uint64_t value, const char* help) {
        out.family(name, "gauge", help);
        out.sample("", std::to_string(value));
    };
    for_each_flag(of, gauge);
    gauge("unavailable", of.unavailable.size(), "Shards without a live owner or a complete copy.");
    for_each_metric(of, [&](const shard_metric& it) {
        const bool counts = std::string_view(it.family).ends_with("_total");
        if (it.help != nullptr) out.family(it.family, counts ? "counter" : "gauge", it.help);
        out.sample(it.labels, std::to_string(it.value));
    });

    using getter = containers::function_ref<std::string(decltype(*of.members.begin()))>;
    const auto by_member = [&](const char* name, const char* help, getter value_of) {
        out.family(name, "gauge", help);
        for (const auto& each : of.members)
            out.sample(label("member", each.name) + label("zone", each.zone), value_of(each));
    };
    by_member("member_owned", "Shards that the member owns.",
              [](const auto& each) { return std::to_string(each.shards); });
    by_member("member_reachable", "1 if this member reaches it.",
              [](const auto& each) { return each.reachable ? "1" : "0"; });
    by_member("member_draining", "1 while it hands off its shards.",
              [](const auto& each) { return each.draining ? "1" : "0"; });
    by_member("lag_writes", "Writes on this member that the owner has not confirmed.",
              [](const auto& each) { return std::to_string(each.lag.writes); });
    by_member("lag_seconds", "The age of the oldest of them.",
              [](const auto& each) { return seconds_text(whole_ms(each.lag.age)); });

    const auto zones = zones_of(of);
    const auto by_zone = [&](const char* name, const char* help, std::uint64_t zone_sum::* value) {
        out.family(name, "gauge", help);
        for (const auto& [zone, sum] : zones)
            out.sample(label("zone", zone), std::to_string(sum.*value));
    };
    by_zone("zone_owned", "Copies that the members of the zone own.", &zone_sum::shards);
    by_zone("zone_weight", "The weight of its members that are not draining.", &zone_sum::weight);
    return out.text();
}

} // namespace joinery::extras::detail
