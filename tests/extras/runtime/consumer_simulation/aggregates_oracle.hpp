// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "job.hpp"

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace consumer_simulation {

/// What queries may see of a commit.
struct visible_state {
    plain_totals total;
    std::uint64_t canary_calls = 0;
    std::map<std::uint32_t, std::map<std::string, std::uint64_t>> clicks; ///< by group and user
};

/// A sequential program that gets the committed calls of all key groups. It checks the windows, the
/// timers by the clock, and the rates that handlers have seen. It uses no CRDT and no watermark.
class aggregates_oracle {
public:
    aggregates_oracle(stage& on, job& its) : on_(&on), job_(&its) {}

    void on_call(std::uint32_t id, const call& row) {
        if (row.source == clicks) visible_.clicks[id][row.key] = row.count;
        if (row.source == timer) visible_.clicks[id].erase(row.key);
        if (row.source == window) return on_window(row);
        if (!row.aggregated) return;

        group& its = groups_[id];
        check_rates(its, *row.aggregated);
        if (row.source == reminder) return on_reminder(its, row);
        if (row.source == tick) return on_tick(its, row);
        if (row.aggregated->reminder) its.reminders.emplace(*row.aggregated->reminder, row.key);
        check_period(its, row);
        on_addition(id, row);
    }

    const visible_state& visible() const { return visible_; }
    /// The end of the first window that has accepted something, and is yet to come.
    std::optional<std::int64_t> next_window_end() const {
        if (windows_.empty()) return std::nullopt;
        return windows_.begin()->first + job_->window_size.count();
    }
    millis last_window_at() const { return last_window_at_; }
    /// The time by the clock at which the group's next reminder or tick is due.
    std::optional<std::int64_t> next_by_clock(std::uint32_t id) const {
        const auto found = groups_.find(id);
        if (found == groups_.end()) return std::nullopt;
        const group& its = found->second;
        const std::int64_t next_tick = its.last_tick + tick_period.count();
        return its.reminders.empty() ? next_tick
                                     : std::min(next_tick, its.reminders.begin()->first);
    }

private:
    struct group {
        std::set<std::pair<std::int64_t, std::string>> reminders;
        rate_offsets rates = {};
        std::int64_t last_tick = 0;     ///< the start of its period
        std::int64_t last_reminder = 0; ///< by the clock
    };

    void on_addition(std::uint32_t id, const call& row) {
        visible_.total.add(id, row);
        if (row.aggregated->is_by_canary) {
            ++visible_.canary_calls;
            ++on_->seen["call of a canary with a new field"];
        }
        const std::int64_t start = row.time - row.time % job_->window_size.count();
        const bool has_stream = id < job_->topics[clicks].partitions.size() || !job_->has_table;
        if (!row.aggregated->is_in_window) {
            expect(may_be_refused(id, row, start + job_->window_size.count()),
                   "a record within the delay is refused its window");
            ++on_->seen[id < job_->first_partitions ? "closed window"
                                                    : "closed window in a new key group"];
            return;
        }
        expect(start > last_window_, "a window accepts a record after it has come");
        windows_[start].add(id, row);
        if (!has_stream) ++on_->seen["window's part from a group without a stream"];
    }
    /// A new key group cannot reopen what the others have closed, and a table holds up no window.
    bool may_be_refused(std::uint32_t id, const call& row, std::int64_t end) const {
        const auto has_passed = [&](std::uint32_t partition) {
            return job_->may_have_passed({clicks, partition}, end, on_->now());
        };
        const bool is_table = job_->is_table(static_cast<origin>(row.source));
        if (is_table && id < job_->topics[clicks].partitions.size() && has_passed(id)) return true;
        if (id < job_->first_partitions) return false;
        // The group's own watermark may have come from the stream that has grown first.
        if (row.is_late || (!job_->has_table && (row.source == timer || is_table))) return true;
        for (std::uint32_t partition = 0; partition < job_->first_partitions; ++partition)
            if (!has_passed(partition)) return false;
        return true;
    }
    void on_window(const call& row) {
        expect(row.time > last_window_, "a window repeats, or is out of order");
        expect(!windows_.empty() && windows_.begin()->first == row.time,
               "a window is skipped, or has no records");
        expect(row.totals == windows_.begin()->second, "a window differs from its records");
        windows_.erase(windows_.begin());
        last_window_ = row.time;
        last_window_at_ = on_->now();
        ++on_->seen["window"];
    }

    void on_reminder(group& its, const call& row) const {
        expect(!its.reminders.empty() && *its.reminders.begin() == std::pair(row.time, row.key),
               "a timer by the clock repeats, or is not the earliest");
        expect(row.clock >= row.time, "a timer by the clock has fired early");
        its.reminders.erase(its.reminders.begin());
        its.last_reminder = row.clock;
        ++on_->seen["timer by the clock"];
    }
    void on_tick(group& its, const call& row) const {
        const std::int64_t period = row.clock - row.clock % tick_period.count();
        expect(period > its.last_tick, "a period comes twice");
        its.last_tick = period;
        ++on_->seen["period"];
    }
    /// A period's call comes before its records, unless they take turns with overdue reminders.
    static void check_period(const group& its, const call& row) {
        expect(its.last_tick == 0 || row.clock < its.last_tick + tick_period.count() ||
                   row.clock == its.last_reminder,
               "a period has no call");
    }
    static void check_rates(group& its, const aggregated_call& call) {
        for (std::size_t partition = 0; partition < rate_partitions; ++partition)
            expect(call.rates[partition] >= its.rates[partition], "a key group sees older rates");
        its.rates = call.rates;
    }

    // Pointers, so that a rollback can assign an earlier copy.
    stage* on_;
    job* job_;
    visible_state visible_ = {};
    std::map<std::uint32_t, group> groups_;
    std::map<std::int64_t, plain_totals> windows_; ///< those yet to come, by their start
    std::int64_t last_window_ = std::numeric_limits<std::int64_t>::min();
    millis last_window_at_{0};
};

} // namespace consumer_simulation
