// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/detail/shared/partition_status.hpp"
#include "../../../../stream/live_status.hpp"
#include "../../system/metrics_text.hpp"
#include "../component/component_status.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

inline std::string partition_label(std::size_t partition) {
    return label("partition", std::to_string(partition));
}

/// Seconds since 1970, as the value of a sample.
inline std::string seconds_value(stream::timestamp time) {
    if (time >= stream::end_of_time) return "+Inf";
    if (time <= stream::start_of_time) return "-Inf";
    const auto ms = time.time_since_epoch().count();
    return (ms < 0 ? "-" : "") + seconds_text(static_cast<std::uint64_t>(std::abs(ms)));
}

template <class>
std::string job_metrics(std::string_view node, std::span<const stream::partition_status> of) {
    using status = stream::partition_status;
    using getter = containers::function_ref<std::optional<std::uint64_t>(const status&)>;
    metrics_text out("joinery_job_", node);
    const auto add = [&](const char* name, const char* type, const char* help, getter value_of) {
        out.family(name, type, help);
        for (const status& each : of)
            if (const std::optional<std::uint64_t> value = value_of(each))
                out.sample(partition_label(each.partition), std::to_string(*value));
    };
    add("partition_stopped", "gauge", "1 if the partition has stopped.",
        [](const status& each) { return each.stopped ? 1U : 0U; });
    add("processed_offset", "gauge", "The offset after the last processed record.",
        [](const status& each) { return each.counted; });
    add("stable_offset", "gauge", "The offset up to which enough disks have the state.",
        [](const status& each) { return each.stable; });
    add("emitted_offset", "gauge", "The offset up to which the sink has the output.",
        [](const status& each) { return each.put_out; });
    add("lag_offsets", "gauge", "Offsets of the input that are not processed yet.",
        [](const status& each) { return each.lag; });
    add("skipped_records_total", "counter", "Bad records that skip_bad has left out.",
        [](const status& each) { return each.skipped; });
    add("lost_records_total", "counter", "Offsets that were removed before they were processed.",
        [](const status& each) { return each.lost; });
    return out.text();
}

template <class>
std::string live_metrics(std::string_view node, const stream::live_status& of) {
    metrics_text out("joinery_job_", node);
    out.family("waits", "gauge", "How many waits of this reason the worker has.");
    for (std::size_t why = 0; why < stream::wait_reasons; ++why) {
        const auto reason = static_cast<stream::wait_reason>(why);
        out.sample(label("reason", name_of(reason)),
                   std::to_string(std::ranges::count(of.waits, reason, &stream::job_wait::reason)));
    }
    if (of.partitions.empty()) return out.text();
    out.family("dead_letters_total", "counter", "Dead letters in the sink.");
    for (std::size_t p = 0; p < of.partitions.size(); ++p)
        for (std::size_t why = 0; why < stream::dead_reasons; ++why) {
            const std::string reason(name_of(static_cast<stream::dead_reason>(why)));
            out.sample(partition_label(p) + label("reason", reason),
                       std::to_string(of.partitions[p].dead_letters[why]));
        }
    if (!of.has_windows) return out.text();

    out.family("watermark_seconds", "gauge", "The event time up to which panes are sealed.");
    for (std::size_t p = 0; p < of.partitions.size(); ++p)
        if (const auto watermark = of.partitions[p].watermark)
            out.sample(partition_label(p), seconds_value(*watermark));
    out.family("holds_window", "gauge", "1 if the next window waits for the partition.");
    for (std::size_t p = 0; p < of.partitions.size(); ++p)
        out.sample(partition_label(p), of.partitions[p].holds_window ? "1" : "0");
    out.family("windows_emitted_seconds", "gauge", "Windows that end by then are in the sink.");
    if (of.emitted) out.sample("", seconds_value(*of.emitted));
    return out.text();
}

} // namespace joinery::extras::detail
