// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../consumer/consumer_status.hpp"
#include "job_metrics.hpp"

#include <cstddef>
#include <mutex>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// A consumer in /metrics. The names are those of a live job, with the further label `topic`.
/// The consumer's thread updates it, and the host's thread reads it.
class consumer_metrics {
public:
    explicit consumer_metrics(std::string node) : node_(std::move(node)) {}

    void update(consumer_status status) {
        const std::lock_guard held(guard_);
        status_ = std::move(status);
    }
    std::string text() const {
        const std::lock_guard held(guard_);
        metrics_text out("joinery_job_", node_);
        out.family("records_total", "counter", "Records that handlers have got, replays included.");
        for (const input_status& input : status_.inputs)
            out.sample(labels_of(input), std::to_string(input.counts.records));
        out.family("dead_letters_total", "counter", "Dead letters, replays included.");
        for (const input_status& input : status_.inputs) add_dead_letters(out, input);
        out.family("partition_stopped", "gauge", "1 if the partition has stopped.");
        for (const input_status& input : status_.inputs)
            out.sample(labels_of(input), input.is_stopped ? "1" : "0");
        out.family("processed_offset", "gauge", "The offset after the last processed record.");
        for (const input_status& input : status_.inputs)
            out.sample(labels_of(input), std::to_string(input.offset));
        out.family("lag_offsets", "gauge", "Offsets of the input that are not processed yet.");
        for (const input_status& input : status_.inputs)
            if (input.lag) out.sample(labels_of(input), std::to_string(*input.lag));
        out.family("watermark_seconds", "gauge", "The event time up to which timers may fire.");
        for (const input_status& input : status_.inputs)
            if (input.watermark) out.sample(labels_of(input), seconds_value(*input.watermark));
        out.family("undelivered_bytes", "gauge", "Output of this worker that the sink lacks.");
        out.sample("", std::to_string(status_.undelivered_bytes));
        if (const auto& totals = status_.totals) {
            out.family("totals_bytes", "gauge", "The running total or a larger part of a window.");
            out.sample("", std::to_string(totals->bytes));
            out.family("totals_limit_bytes", "gauge", "The size beyond which the job stops.");
            out.sample("", std::to_string(totals->limit));
        }
        return out.text();
    }

private:
    static std::string labels_of(const input_status& input) {
        return label("topic", input.topic) + partition_label(input.partition);
    }
    static void add_dead_letters(metrics_text& out, const input_status& input) {
        for (std::size_t index = 0; index < stream::dead_reasons; ++index) {
            const auto reason = static_cast<stream::dead_reason>(index);
            out.sample(labels_of(input) + label("reason", name_of(reason)),
                       std::to_string(input.counts.dead_letters[index]));
        }
    }

    std::string node_;
    mutable std::mutex guard_;
    consumer_status status_;
};

} // namespace joinery::extras::detail
