// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/partition_status.hpp"
#include "text.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// The partitions of a job in the exposition format of Prometheus.
inline std::string job_metrics(std::string_view node,
                               std::span<const stream::partition_status> of) {
    using status = stream::partition_status;
    // Without control characters a string of JSON is a label's value, too.
    const std::string labels = "{node=" + json_string(printable(node)) + ",partition=\"";
    std::string text;
    const auto add = [&](const char* name, const char* type, const char* help, auto value_of) {
        const std::string family = std::string("joinery_job_") + name;
        text += "# HELP " + family + " " + help + "\n# TYPE " + family + " " + type + "\n";
        for (const status& each : of)
            if (const std::optional<std::uint64_t> value = value_of(each))
                text += family + labels + std::to_string(each.partition) + "\"} " +
                        std::to_string(*value) + "\n";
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
    return text;
}

} // namespace joinery::extras::detail
