// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../shared/live_key.hpp"
#include "event_clock.hpp"
#include "value_codec.hpp"

#include <algorithm>
#include <cstdint>
#include <map>

namespace joinery::stream::detail {

/// The event time of a partition and of each of its logs. A record is checked against its log's
/// clock, or against the partition's if the source names no logs.
///
/// Invariant  no log's watermark is below the partition's. Records of a log move only its own.
/// Cost       an entry for each log that is ahead of the partition.
class log_clocks {
public:
    explicit log_clocks(const window_options& windows) : current_{windows} {}

    /// Of the selected log. Between batches it is the partition's.
    event_clock& current() { return current_; }
    const event_clock& current() const { return current_; }
    /// 0 is the partition itself.
    std::uint64_t selected() const { return selected_; }

    void select(std::uint64_t log) {
        const reading last{current_.watermark, current_.previous};
        if (selected_ == 0 || selected_ == log_run::unordered)
            partition_ = last;
        else
            logs_[selected_] = last;
        selected_ = log;
        const reading next = log == 0 || log == log_run::unordered ? partition_ : saved(log);
        current_.watermark = (std::max)(next.watermark, partition_.watermark);
        current_.previous = next.previous;
        current_.ceiling = log == log_run::unordered ? start_of_time : end_of_time;
    }

    /// Raises the partition's watermark, and drops the logs that are now as good as new ones.
    void end_batch(timestamp floor) {
        select(0);
        current_.watermark = (std::max)(current_.watermark, floor);
        std::erase_if(logs_, [&](const auto& each) {
            const auto [own, previous] = each.second;
            return (std::max)(own, previous - current_.windows.delay) <= current_.watermark;
        });
    }
    /// After a gap in the input, the last record and the next are no neighbours.
    void forget_previous() {
        current_.previous = partition_.previous = start_of_time;
        for (auto& [log, each] : logs_) each.previous = start_of_time;
    }

    timestamp watermark() const {
        return selected_ == 0 ? current_.watermark : partition_.watermark;
    }
    timestamp watermark_of(std::uint64_t log) const {
        return log == selected_ ? current_.watermark
                                : (std::max)(saved(log).watermark, watermark());
    }
    /// The last records of two logs count as neighbours, since each log may have only one.
    timestamp greatest_watermark() const {
        timestamp greatest = current_.watermark;
        timestamp latest = start_of_time;
        for (const auto& [log, each] : logs_) {
            const timestamp reached = (std::min)({each.previous, latest, current_.clock});
            greatest = (std::max)({greatest, each.watermark, reached - current_.windows.delay});
            latest = (std::max)(latest, each.previous);
        }
        return greatest;
    }

    /// The logs, between two batches.
    void write(wire::writer& w) const {
        w.varint(logs_.size());
        for (const auto& [log, each] : logs_) {
            w.fixed64(log);
            put_time(w, each.watermark);
            put_time(w, each.previous);
        }
    }
    void read(wire::reader& r) {
        logs_.clear();
        for (auto left = r.count(10, 64); left != 0; --left) {
            const std::uint64_t log = r.fixed64();
            logs_[log] = {get_time(r), get_time(r)};
        }
    }

private:
    struct reading {
        timestamp watermark = start_of_time;
        timestamp previous = start_of_time;
    };

    reading saved(std::uint64_t log) const {
        const auto found = logs_.find(log);
        return found == logs_.end() ? reading{} : found->second;
    }

    event_clock current_;
    std::uint64_t selected_ = 0;
    reading partition_; ///< while a log is selected
    std::map<std::uint64_t, reading> logs_;
};

} // namespace joinery::stream::detail
