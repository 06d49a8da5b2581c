// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/hex.hpp"
#include "../containers/prometheus_text.hpp"
#include "../wire/text.hpp"
#include "statistics.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip {

namespace detail::prometheus {

template <class Counts>
struct metric_of {
    std::string_view name;
    std::uint64_t Counts::* value;
    std::string_view help;
};
using metric = metric_of<statistics>;
/// One of several samples of a family.
struct part {
    std::string_view name;
    std::uint64_t statistics::* value;
};

inline constexpr std::array<std::string_view, statistics::kinds> kind_names{
    "none",        "digest",        "pull",       "items",       "question", "reply",
    "differences", "ask",           "answer",     "context",     "offer",    "want",
    "piece",       "ping",          "ack",        "carry",       "carried",  "hints",
    "sync",        "page",          "rekeyed",    "fields",      "advert",   "about_me",
    "about_you",   "hello",         "welcome",    "application", "handover", "flow_probe",
    "flow_report", "state_request", "state_chunk"};

using s = statistics;
inline constexpr metric counters[] = {
    {"datagrams_sent_total", &s::datagrams_out, "Datagrams sent."},
    {"datagrams_received_total", &s::datagrams_in, "Datagrams received."},
    {"bytes_sent_total", &s::bytes_out, "Bytes of the datagrams sent."},
    {"bytes_received_total", &s::bytes_in, "Bytes of the datagrams received."},
    {"updates_total", &s::updates, "Updates made by this node."},
    {"items_made_total", &s::items_made, "Items that its updates were cut into."},
    {"items_pushed_total", &s::pushes, "Items sent unasked, once for each receiver."},
    {"items_relayed_total", &s::items_relayed, "Items sent because a member asked for them."},
    {"items_received_total", &s::items_received, "Items received."},
    {"items_duplicate_total", &s::items_duplicate, "Items received that were here already."},
    {"pulls_total", &s::pulls, "Questions for items."},
    {"pull_retries_total", &s::pull_retries, "Questions for items that were repeated."},
    {"pulls_given_up_total", &s::pulls_given_up, "Items that a member was asked for in vain."},
    {"merges_that_grew_total", &s::merges_grew, "Received deltas that changed the state."},
    {"merges_redundant_total", &s::merges_redundant, "Received deltas that brought nothing new."},
    {"repair_sessions_total", &s::repair_sessions, "Repair sessions begun by this node."},
    {"repair_sessions_given_up_total", &s::sessions_given_up, "Repair sessions without an end."},
    {"session_frames_sent_total", &s::session_frames, "Messages sent in repair sessions."},
    {"entries_repaired_total", &s::entries_repaired, "Entries that repair has changed here."},
    {"state_transfers_total", &s::state_transfers, "Whole states received from a member."},
    {"state_transfers_given_up_total", &s::state_transfers_given_up, "Those that ended early."},
    {"sweeps_total", &s::sweeps, "Sweeps that brought all that a member had."},
    {"sweeps_given_up_total", &s::sweeps_given_up, "Sweeps that did not."},
    {"sweep_bytes_sent_total", &s::sweep_bytes_out, "Bytes of sweep messages sent."},
    {"sweep_bytes_received_total", &s::sweep_bytes_in, "Bytes of sweep messages received."},
    {"items_by_tree_total", &s::items_by_tree, "Items that the spanning tree has brought."},
    {"tree_overloads_total", &s::tree_overloads, "Times that this member turned the tree off."},
    {"too_many_zones_total", &s::too_many_zones, "Times that over 16 zones kept the tree off."},
    {"blobs_verified_total", &s::blobs_verified, "Large values received whole."},
    {"blobs_failed_total", &s::blobs_failed, "Large values received with wrong bytes."},
    {"blobs_given_up_total", &s::blobs_given_up, "Large values that nobody has delivered."},
    {"dropped_unproven_total", &s::dropped_unproven, "Answers too long for an unproven address."},
    {"dropped_outgoing_total", &s::dropped_outgoing, "Datagrams dropped because too many waited."},
    {"dropped_superseded_total", &s::superseded_bulk, "Payload dropped after waiting too long."},
    {"dropped_relay_items_total", &s::dropped_relay_items, "Items kept for others and dropped."},
    {"dropped_events_total", &s::dropped_events, "Events dropped because nobody polled them."},
    {"items_too_large_total", &s::items_too_large, "Parts of updates too large to be sent."},
    {"payload_deferred_total", &s::deferred_bulk, "Intervals in which payload had to wait."},
    {"slowdowns_total", &s::slowdowns, "Round trips in which a send window shrank."},
    {"skipped_fields_total", &s::skipped_fields, "Received fields that this version ignores."},
    {"out_of_memory_total", &s::out_of_memory, "Calls that ran out of memory."}};
inline constexpr part refusals[] = {
    {"foreign", &s::refused_foreign},     {"old_secret", &s::refused_old_secret},
    {"malformed", &s::refused_malformed}, {"unsupported", &s::refused_unsupported},
    {"oversized", &s::refused_oversized}, {"own", &s::refused_own},
    {"clock", &s::refused_clock},         {"peers", &s::refused_peers},
    {"stale", &s::refused_stale}};
inline constexpr metric gauges[] = {
    {"health", &s::health, "Health of this node, from 0 (good) to 8 (overloaded or cut off)."},
    {"entries", &s::entries, "Entries of the state."},
    {"relay_bytes", &s::relay_bytes, "Bytes of the items kept for others."},
    {"relay_bytes_max", &s::relay_bytes_max, "The limit of relay_bytes."},
    {"outgoing_datagrams", &s::outgoing, "Datagrams that wait to be sent."},
    {"outgoing_datagrams_max", &s::outgoing_max, "The limit of outgoing_datagrams."},
    {"least_send_window_bytes", &s::least_send_window, "The smallest send window in use."},
    {"pulls_waiting", &s::pulls_waiting, "Items asked for and not yet here."},
    {"pulls_waiting_max", &s::pulls_waiting_max, "The limit of pulls_waiting."}};
inline constexpr part member_gauges[] = {{"alive", &s::members_alive},
                                         {"suspect", &s::members_suspect},
                                         {"dead", &s::members_dead},
                                         {"left", &s::members_left}};
using m = membership_statistics;
inline constexpr metric_of<m> membership_counters[] = {
    {"probes_total", &m::probes, "Members pinged in turn."},
    {"probes_failed_total", &m::probes_failed, "Turns that ended without an answer."},
    {"indirect_probes_total", &m::indirect_probes, "Pings that a helper was asked to pass on."},
    {"late_answers_total", &m::late_answers, "Pings answered too late, beyond usual losses."},
    {"nacks_total", &m::nacks, "Helpers that have said that they pass a ping on."},
    {"suspicions_total", &m::suspicions, "Members suspected."},
    {"denials_total", &m::denials, "Suspected members that have answered."},
    {"deaths_total", &m::deaths, "Members declared dead."},
    {"refutations_total", &m::refutations, "Pings that said that this node is suspected."},
    {"stalls_total", &m::stalls, "Pauses of this process, which the timers ignore."},
    {"replays_total", &m::replays, "Answers to questions that are not open."},
    {"stale_statements_total", &m::stale, "Datagrams that were old, repeated or of nobody known."},
    {"strangers_total", &m::strangers, "Messages that only a member may send."},
    {"refused_members_total", &m::refused_members, "Newcomers for whom there was no room."},
    {"syncs_total", &m::syncs, "Comparisons of member lists."},
    {"pages_total", &m::pages, "Parts of member lists sent after a comparison."},
    {"rumors_told_total", &m::rumors_told, "Hints at members passed on."}};
using r = replica_statistics;
inline constexpr metric_of<r> replica_metrics[] = {
    {"snapshots_total", &r::snapshots, "Snapshots written."},
    {"store_failures_total", &r::store_failures, "Writes that the store has refused."},
    {"caught_up", &r::caught_up, "1 once this replica has caught up with the cluster."},
    {"store_failing", &r::store_failing, "1 while the store refuses writes."},
    {"majority_overdue", &r::majority_overdue, "1 while an update waits long for a majority."},
    {"unstored_entries", &r::unstored_entries, "Log entries that are not durable yet."},
    {"log_bytes", &r::log_bytes, "Bytes of the log since the last snapshot."},
    {"snapshot_bytes", &r::snapshot_bytes, "Bytes of the last snapshot."},
    {"stamps_ahead", &r::stamps_ahead, "1 while the state has a stamp far ahead of the clock."}};
inline constexpr metric_of<id_statistics> id_metrics[] = {
    {"replica_ids", &id_statistics::replica_ids, "Replica ids that have written to the state."},
    {"spare_ids", &id_statistics::spare_ids, "Ids kept here for new members."},
    {"absent_voters", &id_statistics::absent_voters, "Members of the electorate that are down."},
    {"ids_inherited_total", &id_statistics::ids_inherited, "Ids taken over from former members."},
    {"ids_dropped_total", &id_statistics::ids_dropped, "Ids that could not be handed on."}};

/// A label's value: any bytes become text that can be read, and others other text.
inline std::string label(std::string_view of) {
    std::string safe;
    while (!of.empty()) {
        const std::size_t length = wire::character_length(of);
        const std::string_view each = of.substr(0, std::max<std::size_t>(length, 1));
        of.remove_prefix(each.size());
        if (each == "\n") {
            safe += "\\n";
        } else if (each == "\"" || each == "\\") {
            safe += "\\" + std::string(each);
        } else if (length != 0 && !wire::is_control(each)) {
            safe += each;
        } else {
            for (const char byte : each) safe += "\\\\x" + containers::to_hex({&byte, 1});
        }
    }
    return safe;
}

/// The same time in seconds, to the nanosecond.
inline std::string seconds(duration of) {
    const auto all = (std::max)(of, duration(0)).count();
    std::string fraction = std::to_string(all % 1'000'000'000);
    fraction.insert(0, 9 - fraction.size(), '0');
    return std::to_string(all / 1'000'000'000) + "." + fraction;
}

/// The metrics of several nodes.
struct exposition : containers::prometheus_text {
    exposition() : prometheus_text("joinery_gossip_") {}

    void sample(std::string_view node, std::string_view value, std::string_view key = {},
                std::string_view of = {}) {
        std::string labels = "node=\"" + label(node) + "\"";
        if (!key.empty()) labels += "," + std::string(key) + "=\"" + label(of) + "\"";
        prometheus_text::sample(labels, std::string(value));
    }
    void sample(std::string_view node, std::uint64_t value, std::string_view key = {},
                std::string_view of = {}) {
        sample(node, std::to_string(value), key, of);
    }
};

/// The families that only replicas have.
template <class Nodes>
void add_replicas(exposition& text, const Nodes& nodes) {
    const auto is_replica = [](const auto& each) { return each.counts.replica.has_value(); };
    if (std::none_of(nodes.begin(), nodes.end(), is_replica)) return;
    const auto add = [&](const std::string& prefix, const auto& metrics, auto counts_in) {
        for (const auto& each : metrics) {
            text.family(prefix + std::string(each.name),
                        each.name.ends_with("_total") ? "counter" : "gauge", each.help);
            for (const auto& of : nodes)
                if (of.counts.replica)
                    text.sample(of.node, counts_in(*of.counts.replica).*each.value);
        }
    };
    add("replica_", replica_metrics, [](const replica_statistics& all) { return all; });
    add("", id_metrics, [](const replica_statistics& all) { return all.ids; });
}

} // namespace detail::prometheus

/// The Content-Type of this text. Prometheus 3 refuses an answer without it.
inline constexpr std::string_view prometheus_content_type =
    "text/plain; version=0.0.4; charset=utf-8";

/// What a node has counted, under the name that its samples bear.
struct node_report {
    std::string node;
    statistics counts;
    std::vector<lag> lags = {};
};

/// The statistics of several nodes as one answer to Prometheus. They need different names.
inline std::string to_prometheus(std::span<const node_report> nodes) {
    namespace prometheus = detail::prometheus;
    prometheus::exposition text;
    const auto add = [&](std::string_view name, std::string_view type, std::string_view help,
                         auto samples) {
        text.family(name, type, help);
        for (const node_report& each : nodes) samples(each);
    };
    const auto add_all = [&](const auto& metrics, std::string_view type) {
        for (const prometheus::metric& metric : metrics)
            add(metric.name, type, metric.help, [&](const node_report& each) {
                text.sample(each.node, each.counts.*metric.value);
            });
    };
    const auto add_parts = [&](std::string_view name, std::string_view type, std::string_view help,
                               std::string_view key, const auto& parts) {
        add(name, type, help, [&](const node_report& each) {
            for (const prometheus::part& part : parts)
                text.sample(each.node, each.counts.*part.value, key, part.name);
        });
    };
    const auto add_kinds = [&](std::string_view name, std::string_view help, auto bytes) {
        add(name, "counter", help, [&](const node_report& each) {
            for (std::size_t kind = 1; kind < statistics::kinds; ++kind)
                text.sample(each.node, (each.counts.*bytes)[kind], "kind",
                            prometheus::kind_names[kind]);
        });
    };
    const auto add_lags = [&](std::string_view name, std::string_view help, auto value) {
        add(name, "gauge", help, [&](const node_report& each) {
            for (const lag& behind : each.lags)
                text.sample(each.node, value(behind), "peer", behind.name);
        });
    };
    const auto nanoseconds = [](duration time) {
        return static_cast<std::uint64_t>((std::max)(time, duration(0)).count());
    };

    add_all(prometheus::counters, "counter");
    add_parts("refused_total", "counter", "Datagrams refused, by reason.", "reason",
              prometheus::refusals);
    add_kinds("message_bytes_sent_total", "Bytes of messages sent, without headers.",
              &statistics::bytes_out_by_kind);
    add_kinds("message_bytes_received_total", "Bytes of messages received, without headers.",
              &statistics::bytes_in_by_kind);
    for (const auto& metric : prometheus::membership_counters)
        add("membership_" + std::string(metric.name), "counter", metric.help,
            [&](const node_report& each) {
                text.sample(each.node, each.counts.membership.*metric.value);
            });
    add_parts("members", "gauge", "Members that this node knows, by status.", "status",
              prometheus::member_gauges);
    add_all(prometheus::gauges, "gauge");
    prometheus::add_replicas(text, nodes);
    add_lags("lag_deltas", "Items that the peer has advertised and that are not here yet.",
             [](const lag& of) { return of.deltas; });
    add_lags("lag_seconds", "Time since the peer was last heard.",
             [](const lag& of) { return prometheus::seconds(of.heard_ago); });
    add_lags("lag_nanoseconds", "The same as lag_seconds, in nanoseconds.",
             [&](const lag& of) { return nanoseconds(of.heard_ago); });
    add_lags("round_trip_seconds", "Round trip to the peer, smoothed; 0: not measured yet.",
             [](const lag& of) { return prometheus::seconds(of.round_trip); });
    add_lags("round_trip_nanoseconds", "The same as round_trip_seconds, in nanoseconds.",
             [&](const lag& of) { return nanoseconds(of.round_trip); });
    return text.text();
}

/// The statistics of one node; see the function for several.
inline std::string to_prometheus(const statistics& of, std::string_view node,
                                 std::span<const lag> lags = {}) {
    const node_report one{std::string(node), of, {lags.begin(), lags.end()}};
    return to_prometheus(std::span(&one, 1));
}

} // namespace joinery::gossip
