// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "worker.hpp"

#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace consumer_simulation {

/// The job with all that a consumer offers. Each record and session timer also goes into its window
/// and the running total, some clicks set a timer by the clock, and each worker reads the rates.
/// Between its turns it queries its own state, and compares the answers with the ledger.
template <class Totals>
class aggregating_program final : public program<newer_row, Totals> {
    using base = program<newer_row, Totals>;
    using base::busy_, base::consumer_, base::job_, base::link_, base::on_, base::sessions_;
    using base::call_at, base::emit, base::handicap, base::ms_of, base::owns, base::state_;
    static constexpr bool is_canary = std::same_as<Totals, canary_totals>;

public:
    aggregating_program(stage& on, job& its, sink_link& link, bool reads_audit)
        : base(on, its, link, reads_audit) {
        consumer_.read_everywhere("rates", rates_source_,
                                  std::bind_front(&aggregating_program::on_rate, this));
        consumer_.on_window(its.window_size,
                            std::bind_front(&aggregating_program::on_window, this));
        consumer_.on_clock(reminders_, std::bind_front(&aggregating_program::on_reminder, this));
        consumer_.every(tick_period, [this](std::uint32_t group) {
            emit(group, call_at(tick, consumer_.now()));
        });
    }

private:
    static constexpr millis query_period = 300ms;

    void on_rate(const stream::message& rate) {
        std::uint64_t& next = rates_.at(std::stoul(std::string(rate.key)));
        expect(rate.offset == next++, "a rate is skipped or repeated");
        busy_ += handicap.call_time;
    }
    void on_window(std::uint32_t group, stream::timestamp start, const Totals& all) {
        call result = call_at(window, start);
        result.totals = plain(all);
        emit(group, result);
    }
    void on_reminder(std::uint32_t group, stream::timestamp time, const std::string& key) {
        emit(group, call_at(reminder, time, key));
    }

    void aggregate(std::uint32_t group, call& row) override {
        // The last windows of a job do not wait for the rates.
        const millis restored = link_.commits.generation_starts.at(state_.generation());
        expect(row.source == window || has_rates_before(restored),
               "a handler runs before the rates have caught up");
        if (row.source == clicks)
            expect(has_rates_before(job_.log_of({clicks, group}).entries.at(row.offset).written),
                   "a click misses a rate that was written before it");
        aggregated_call& result = row.aggregated.emplace();
        result.rates = rates_;
        if (row.source > timer) return;

        Totals* const part = consumer_.window(group, stream::timestamp(millis(row.time)));
        if (part != nullptr) add_call(*part, consumer_.id_of(group), group, row);
        result.is_in_window = part != nullptr;
        add_call(consumer_.total(group), consumer_.id_of(group), group, row);
        result.is_by_canary = is_canary;

        if (row.source != clicks || !on_.one_in(4)) return;
        // The distant ones must not delay the end of the job.
        const millis wait = on_.one_in(10) ? 1h : on_.between(0ms, 3s);
        reminders_.set(group, consumer_.now() + wait, row.key);
        result.reminder = ms_of(consumer_.now() + wait);
    }

    bool has_rates_before(millis time) const {
        for (std::size_t partition = 0; partition < rate_partitions; ++partition) {
            const partition_log& log = job_.rates.partitions[partition];
            if (rates_[partition] < log.stable_end() &&
                log.entries[rates_[partition]].written < time)
                return false;
        }
        return true;
    }
    void on_join() override {
        expect(has_rates_before(started_), "a worker may join before it has read the rates");
    }
    void before_turns() override {
        rates_source_.fetch_limit = handicap.fetch_limit;
        rates_source_.is_cut_off = handicap.is_cut_off;
    }
    void after_turns() override {
        if (on_.now() < next_query_) return;
        next_query_ = on_.now() + on_.between(0ms, query_period);
        for (std::uint32_t p = 0; p < job_.topics[profiles].partitions.size(); ++p)
            on_.one_in(2) ? query_user(p) : query_all_users(p);
        query_total();
    }

    void query_user(std::uint32_t partition) {
        const std::string user = "user " + std::to_string(on_.below(users));
        const auto answer = consumer_.query(sessions_, partition, user).get();
        check_answer(partition, answer, [&](visible_state& committed) {
            const auto& counts = committed.clicks[partition];
            const auto found = counts.find(user);
            if (found == counts.end()) return !answer.value;
            return answer.value && answer.value->first == found->second;
        });
    }
    void query_all_users(std::uint32_t partition) {
        const auto answer = consumer_.query_range(sessions_, partition, {}, {}, users).get();
        check_answer(partition, answer, [&](visible_state& committed) {
            std::map<std::string, std::uint64_t> counts;
            for (const auto& [user, session] : answer.value.value()) counts[user] = session.first;
            return counts == committed.clicks[partition];
        });
    }
    void check_answer(std::uint32_t partition, const auto& answer, auto matches) {
        if (!answer.is_here) {
            ++on_.seen[answer.owner ? "query for another worker" : "query without an owner"];
            return;
        }
        expect(owns(partition), "a query is answered from a copy");
        expect(link_.commits.has_state(answer.epoch, matches),
               "a query's answer is not the committed state of its epoch");
        link_.commits.last_answer[partition] = on_.now();
        ++on_.seen["query"];
    }
    void query_total() {
        const extras::query_answer<Totals> answer = consumer_.committed_total();
        if (!answer.is_here) return;
        const Totals& total = answer.value.value();
        const auto matches = [&](const visible_state& committed) {
            if constexpr (is_canary)
                if (total.canary_calls.value() != committed.canary_calls) return false;
            return committed.total == plain(total);
        };
        expect(link_.commits.has_state(answer.epoch, matches),
               "the running total is not that of its epoch");
        link_.commits.last_total = on_.now();
        ++on_.seen["running total"];
    }

    topic_source rates_source_{on_, job_.rates};
    stream::timer_table<std::string> reminders_ = state_.template timers<std::string>(4);
    rate_offsets rates_ = {};
    millis started_ = on_.now();
    millis next_query_{0};
};

} // namespace consumer_simulation
