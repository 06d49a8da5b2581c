// SPDX-License-Identifier: Apache-2.0
#pragma once

// A checkpointer in /status, /metrics and /readyz.

#include "../../../../stream/checkpointer_status.hpp"
#include "../../system/json_text.hpp"
#include "../../system/metrics_text.hpp"
#include "../component/component_status.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

template <class Status>
std::string checkpointer_json(const Status& of) {
    const auto epoch_json = [](const stream::epoch_statistics& each) {
        json_object out;
        out.number("epoch", each.epoch).number("generation", each.generation);
        out.number("state_bytes", each.state_bytes).number("uploaded_bytes", each.uploaded_bytes);
        out.number("duration_ms", each.duration_ms).number("committed_ms", each.committed_ms);
        return out.text();
    };
    json_object out, savepoints, warming_up;
    for (const auto& [name, epoch] : of.savepoints) savepoints.number(name, epoch);
    for (const auto& [name, percent] : of.warming_up) warming_up.number(name, percent);
    out.string("job", of.job).string("phase", name_of(of.phase));
    out.number("generation", of.generation).string("cause", of.cause);
    out.raw("members", json_array(of.members, json_string));
    out.number("key_groups", of.key_groups).number("own_groups", of.own_groups);
    out.number("epoch", of.epoch).number("open_epoch", of.open_epoch);
    out.raw("waiting_for", json_array(of.waiting_for, json_string));
    out.raw("epochs", json_array(of.epochs, epoch_json)).raw("savepoints", savepoints.text());
    out.number("since_commit_ms", whole_ms(of.since_commit));
    out.number("interval_ms", whole_ms(of.interval)).number("timeout_ms", whole_ms(of.timeout));
    out.number("delay_ms", whole_ms(of.delay));
    out.raw("problems", json_array(of.problems, json_string));
    out.raw("problem_events", json_array(of.problem_events, json_string));
    out.string("stall_cause", of.stall_cause).string("unready_cause", of.unready_cause);
    out.number("restore_bytes", of.restore_bytes).number("restored_bytes", of.restored_bytes);
    out.raw("planned_members", json_array(of.planned_members, json_string));
    out.raw("warming_up", warming_up.text()).number("copied_groups", of.copied_groups);
    out.number("copy_lag_bytes", of.copy_lag_bytes);
    return json_object().raw("checkpointer", out.text()).members();
}

/// When the job last made progress. A processor that fails at one record still commits the first
/// epoch of each generation, so of several such commits in a row only the oldest counts.
inline std::uint64_t progress_ms(const std::vector<stream::epoch_statistics>& newest_first) {
    if (newest_first.empty()) return 0;
    const auto later_epoch =
        std::ranges::adjacent_find(newest_first, {}, &stream::epoch_statistics::generation);
    const bool is_newest = later_epoch == newest_first.begin();
    return (is_newest ? later_epoch : std::prev(later_epoch))->committed_ms;
}

template <class Status>
std::string checkpointer_metrics(std::string_view node, const Status& of) {
    metrics_text out("joinery_checkpointer_", node);
    const auto add = [&](std::string_view name, std::uint64_t value, const char* help) {
        out.family(name, name.ends_with("_total") ? "counter" : "gauge", help);
        out.sample("", name.ends_with("_seconds") ? seconds_text(value) : std::to_string(value));
    };
    out.family("phase", "gauge", "1 for the phase that this worker is in.");
    out.sample(label("phase", name_of(of.phase)), "1");
    add("generation", of.generation, "Rises with each recovery and rescale.");
    add("members", of.members.size(), "Members of the generation.");
    add("own_groups", of.own_groups, "Key groups of this worker.");
    add("epoch", of.epoch, "The last committed epoch.");
    add("problems", of.problems.size(), "Problems that /status lists.");
    out.family("problem", "gauge", "1 for the log event of each of these.");
    for (const std::string& each : of.problem_events) out.sample(label("event", each), "1");
    add("interval_seconds", whole_ms(of.interval), "The time between epochs.");
    add("timeout_seconds", whole_ms(of.timeout), "From an epoch's begin until it is overdue.");

    const auto last = of.epochs.empty() ? stream::epoch_statistics() : of.epochs.front();
    add("commit_timestamp_seconds", last.committed_ms, "Unix time of the last commit, or 0.");
    add("progress_timestamp_seconds", progress_ms(of.epochs),
        "The same without repeated first epochs.");
    add("epoch_duration_seconds", last.duration_ms, "From its begin until all had stored it.");
    add("state_bytes", last.state_bytes, "Of all key groups in the last checkpoint.");
    add("uploaded_bytes", last.uploaded_bytes, "What all members wrote for the last checkpoint.");

    add("restore_remaining_bytes", of.restore_bytes - of.restored_bytes,
        "Of the journals that this worker has yet to load.");
    add("copied_groups", of.copied_groups, "Key groups that it follows without owning them.");
    add("copy_lag_bytes", of.copy_lag_bytes, "Of their journals, which it has yet to load.");

    add("requests_total", of.requests, "Requests of this worker to the store.");
    add("failed_requests_total", of.failed_requests, "Those that failed; conflicts do not count.");
    add("written_bytes_total", of.bytes_written, "Bytes that this worker wrote to the store.");
    add("read_bytes_total", of.bytes_read, "Bytes that this worker read from the store.");
    return out.text();
}

template <class Status>
std::string checkpointer_phase_text(const Status& of) {
    std::string text(name_of(of.phase));
    if (of.restored_bytes < of.restore_bytes)
        text += ": " + std::to_string(100 * of.restored_bytes / of.restore_bytes) + " % of " +
                std::to_string(of.restore_bytes / 1'000'000) + " MB";
    return text;
}

/// A worker that stands by is ready, since a rollout may have to go on before it is admitted.
template <class Status>
std::vector<stream::job_wait> checkpointer_waits(const Status& of) {
    using enum stream::checkpointer_phase;
    constexpr auto fails = stream::wait_reason::checkpoint, informs = stream::wait_reason::archive;
    if (of.phase == finished) return {};
    std::vector<stream::job_wait> all;
    if (of.generation == 0)
        all.push_back({fails, {}, "no generation is known"});
    else if (of.phase != running)
        all.push_back({of.phase == standby ? informs : fails, {}, checkpointer_phase_text(of)});
    if (of.generation != 0 && of.since_commit > of.interval + of.timeout)
        all.push_back(
            {fails, {}, "no commit for " + seconds_text(whole_ms(of.since_commit)) + " s"});
    if (!of.unready_cause.empty()) all.push_back({fails, {}, of.unready_cause});
    for (const std::string& each : of.problems)
        if (each != of.unready_cause) all.push_back({informs, {}, each});
    return all;
}

} // namespace joinery::extras::detail
