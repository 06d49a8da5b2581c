// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "job.hpp"

namespace consumer_simulation {

/// Writes to all partitions until it is stopped. Profiles are sorted by time, and clicks are out of
/// order by the job's delay at most.
class producers {
public:
    producers(stage& on, job& its) : on_(on), job_(its) {}

    millis age{0}; ///< of a record's time when it is written
    /// The profiles' transactions last this long at most, and follow each other without a pause.
    /// 0: there are none.
    millis transaction_time{0};
    bool always_aborts = false;
    bool has_quiet_profiles = false;
    bool has_sound_clicks = true; ///< otherwise every other one is malformed
    /// Nothing is written to these, and a transaction that is open there stays so.
    std::set<input_id> silent;
    /// The records for these are kept back until resume().
    std::map<input_id, std::vector<log_entry>> backlogs;
    /// All records of these inputs have that time.
    std::map<input_id, millis> stuck_clocks;

    void start() {
        write_all();
        if (transaction_time != 0ms) end_transactions();
    }
    void start_rates() {
        if (!is_running_) return;
        write_rates(1);
        on_.after(on_.between(10ms, 300ms), [this] { start_rates(); });
    }
    void write_rates(std::size_t count) {
        for (; count > 0; --count) {
            const std::size_t partition = on_.below(rate_partitions);
            job_.rates.partitions[partition].entries.push_back({.is_record = true,
                                                                .written = on_.now(),
                                                                .key = std::to_string(partition),
                                                                .value = "rate"});
        }
    }
    /// Gives an empty partition sorted records, of a period that ends where write() begins.
    void write_history(input_id input, millis length, std::size_t count) {
        if (silent.contains(input)) return;
        std::vector<millis> ages;
        while (ages.size() < count) ages.push_back(on_.between(0ms, length));
        std::ranges::sort(ages, std::greater());
        for (const millis extra_age : ages) {
            write(input);
            const millis time = start_of_run + on_.now() - age - extra_age;
            job_.log_of(input).entries.back().time = time.count();
        }
    }
    void stop() {
        is_running_ = false;
        stop_transactions();
    }
    void stop_transactions() {
        transaction_time = 0ms;
        for (partition_log& log : job_.topics[profiles].partitions)
            log.end_transaction(true, on_.now());
    }
    void write(input_id input, bool is_in_transaction = false) {
        partition_log& log = job_.log_of(input);
        if (is_in_transaction && !log.open_from) log.open_from = log.end();
        const millis disorder = input.first == clicks ? on_.between(0ms, job_.timing.delay) : 0ms;
        const millis time =
            stuck_clocks.contains(input) ? stuck_clocks[input] : time_now() - disorder;
        const bool is_tombstone = input.first == profiles && on_.one_in(5);
        auto& entries = backlogs.contains(input) ? backlogs[input] : log.entries;
        entries.push_back({.is_record = true,
                           .written = on_.now(),
                           .committed = log.open_from ? forever : on_.now(),
                           .time = time.count(),
                           .key = "user " + std::to_string(on_.below(users)),
                           .value = is_tombstone ? "" : std::to_string(++written_)});
        if (input.first == clicks && !has_sound_clicks && on_.one_in(2))
            entries.back().value = malformed;
    }
    void resume(input_id input) {
        for (log_entry& each : backlogs.at(input)) {
            each.written = each.committed = on_.now();
            job_.log_of(input).entries.push_back(std::move(each));
        }
        backlogs.erase(input);
    }
    /// The event time of a record that is written now, and in order.
    millis time_now() const { return start_of_run + on_.now() - age; }

private:
    void write_all() {
        if (!is_running_) return;
        for (const input_id& input : job_.inputs()) {
            if (silent.contains(input)) continue;
            if (input.first == clicks ? on_.one_in(2) : on_.one_in(6)) {
                const bool is_profile = input.first == profiles;
                if (is_profile && has_quiet_profiles && on_.now() > 2s) continue;
                write(input, is_profile && transaction_time != 0ms);
            }
        }
        on_.after(on_.between(10ms, 300ms), [this] { write_all(); });
    }
    void end_transactions() {
        if (transaction_time == 0ms) return;
        for (std::uint32_t p = 0; p < job_.topics[profiles].partitions.size(); ++p) {
            if (silent.contains({profiles, p})) continue;
            job_.log_of({profiles, p}).end_transaction(!always_aborts && !on_.one_in(4), on_.now());
            if (!has_quiet_profiles) write({profiles, p}, true);
        }
        on_.after(on_.between(transaction_time / 2, transaction_time),
                  [this] { end_transactions(); });
    }

    stage& on_;
    job& job_;
    bool is_running_ = true;
    std::uint64_t written_ = 0;
};

} // namespace consumer_simulation
