// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/keyed_state.hpp"
#include "../stream/outbox.hpp"
#include "consumer_base.hpp"
#include "detail/runtime/consumer/local_checkpointer.hpp"
#include "log_record.hpp"
#include "test_topic.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <exception>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras {

/// All that outlasts the program of a consumer_driver: its last commit, its topics and its clock.
class test_checkpoint {
    template <class, class>
    friend class consumer_driver;

    detail::local_checkpoint commit_;
    std::vector<detail::test_log> topics_;
    std::map<stream::sink_slot, stream::sink_key> sink_keys_;
    std::optional<stream::timestamp> clock_;
    bool is_clock_set_ = false;
};

/// Runs the handlers of a consumer in a unit test. It has the real loop, tables and outbox, and no
/// thread, socket, file or clock.
///
///     extras::consumer_driver<row> test;
///     auto& clicks = test.topic(4);
///     define_job(test.loop(), test.state(), test.output(), clicks);
///     clicks.push(0, {.key = "anna", .timestamp = noon});
///     test.commit();
///     CHECK(test.rows().size() == 1);
///
/// What a handler throws comes out of the call that ran it. The next call recovers and replays.
///
/// Source     docs/checkpointer/consumer-tests.md
template <class Row, class Totals = std::monostate>
class consumer_driver {
public:
    explicit consumer_driver(const consumer_options& options = {})
        : consumer_driver(test_checkpoint(), options) {}
    /// Continues another driver's job, perhaps with another program. Its topics come back in the
    /// order of the calls of topic(), and its rows do not.
    explicit consumer_driver(test_checkpoint from, const consumer_options& options = {})
        : initial_topics_(std::move(from.topics_)),
          sink_keys_(std::move(from.sink_keys_)),
          clock_(from.clock_),
          is_clock_set_(from.is_clock_set_),
          checkpoints_(std::move(from.commit_)),
          worker_(*this, options) {}
    consumer_driver(const consumer_driver&) = delete;
    consumer_driver& operator=(const consumer_driver&) = delete;

    // The job is defined with these, before the first call that runs it.
    consumer_base<Totals>& loop() { return worker_; }
    stream::keyed_state& state() { return state_; }
    stream::outbox<Row>& output() { return output_; }
    /// Makes a topic. One of a checkpoint keeps its records, and may gain partitions.
    test_topic& topic(std::uint32_t partitions) {
        const auto log = std::make_shared<detail::test_log>();
        if (logs_.size() < initial_topics_.size()) *log = std::move(initial_topics_[logs_.size()]);
        if (partitions < (std::max)(log->partitions.size(), std::size_t{1}))
            throw std::invalid_argument("consumer_driver: a topic has at least one partition, and "
                                        "at least as many as in the checkpoint");
        log->partitions.resize(partitions);
        logs_.push_back(log);
        return topics_.emplace_back(log);
    }

    /// Handles all records, timers and windows that are due. Nothing is committed.
    void run() {
        if (!worker_.inner_loop().has_started()) start();
        if (!is_clock_set_) follow_records();
        worker_.inner_loop().set_test_clock(is_clock_set_);
        try {
            // A turn without work may still have ended a restore.
            for (int idle_turns = 0; idle_turns < 2 && !worker_.inner_loop().has_exited();) {
                const std::uint64_t before = polled();
                const bool has_worked = worker_.run_turn(now()) || polled() != before;
                idle_turns = deliver() || has_worked ? 0 : idle_turns + 1;
                const auto failure = checkpoints_.take_failure();
                if (failure && !worker_.inner_loop().is_undoing())
                    throw std::runtime_error(*failure);
            }
        } catch (const std::exception& failed) {
            fail(failed.what());
            throw;
        } catch (...) {
            fail("an exception");
            throw;
        }
        if (worker_.inner_loop().has_exited()) worker_.close_queries();
    }
    /// Runs, and commits an epoch, and then those that the consumer asks for without delay. Only
    /// then do rows appear, also those of the windows that have closed.
    void commit() {
        for (bool has_more = true; has_more && !worker_.inner_loop().has_exited();) {
            run();
            const std::uint64_t before = polled();
            run_epoch(stream::epoch_kind::regular);
            has_more = checkpoints_.is_epoch_requested() || polled() != before;
        }
    }
    /// Drops all since the last commit, loads the tables from that commit's bytes, and replays.
    /// Variables of the program stay; to lose them too, make a new driver from checkpoint().
    void crash() {
        if (!worker_.inner_loop().has_started()) start();
        state_.begin_restore(detail::consumer_restore());
        checkpoints_.begin_generation(key_groups_);
        run();
    }
    /// Ends all topics, and finishes the job: timers by event time fire, and all windows close.
    /// Throws std::runtime_error if an input cannot end.
    void end() {
        for (const auto& log : logs_) log->is_complete = true;
        commit();
        if (const std::string* input = checkpoints_.open_input())
            throw std::runtime_error("consumer_driver: the input " + *input + " has not ended");
        run_epoch(stream::epoch_kind::end);
    }

    /// The clock. Until set_clock() it follows the timestamps that are pushed, as if each record
    /// came without delay, and before the first one it shows 1970.
    stream::timestamp now() const { return clock_.value_or(stream::timestamp()); }
    /// From now on only the test moves the clock. It then limits the watermarks, and the option
    /// `ahead` applies.
    void set_clock(stream::timestamp time) {
        is_clock_set_ = true;
        move_clock(time);
    }
    /// Runs, moves the clock, and runs again.
    void advance_clock(std::chrono::milliseconds time) {
        run();
        clock_ = now(); // the first move from an unset clock lets no time pass
        move_clock(now() + time);
        run();
    }

    // What the sink and the log have got. A test may clear them.
    std::vector<Row>& rows() { return rows_; }
    std::vector<stream::dead_letter>& dead_letters() { return dead_letters_; }
    std::vector<log_record>& log() { return log_; }

    /// For another driver. The topics also have the records since the last commit.
    test_checkpoint checkpoint() const {
        test_checkpoint result;
        result.commit_ = checkpoints_.stored();
        for (const auto& log : logs_) result.topics_.push_back(*log);
        result.sink_keys_ = sink_keys_;
        result.clock_ = clock_;
        result.is_clock_set_ = is_clock_set_;
        return result;
    }

private:
    using steady_time = std::chrono::steady_clock::time_point;

    class worker : public consumer_base<Totals> {
        friend consumer_driver;

        worker(consumer_driver& driver, const consumer_options& options)
            : consumer_base<Totals>(
                  driver.state_, driver.output_, options,
                  [&driver](log_level level, const char* event, std::string text) {
                      driver.log_.push_back(
                          {driver.now(), level, "driver", event, std::move(text)});
                  },
                  [&driver] { return driver.steady_now_; }) {}
    };

    void start() {
        const stream::checkpointer_options options = worker_.inner_loop().fit({.job = "test"});
        key_groups_ = options.key_groups;
        for (const auto& [name, group] : options.tied_inputs)
            checkpoints_.add_tied_input(name, group);
        checkpoints_.drop_summaries(worker_.totals_drop());
        checkpoints_.begin_generation(key_groups_);
        worker_.attach(checkpoints_);
    }
    void run_epoch(stream::epoch_kind kind) {
        run();
        if (worker_.inner_loop().has_exited()) return;
        checkpoints_.begin_epoch(kind);
        run();
    }
    void fail(std::string reason) {
        worker_.inner_loop().fail(std::move(reason));
        checkpoints_.take_failure();
    }
    /// Reading counts as work, even if it has only found bad records.
    std::uint64_t polled() const {
        std::uint64_t sum = 0;
        for (const auto& log : logs_) sum += log->polled;
        return sum;
    }
    void follow_records() {
        for (const auto& log : logs_)
            if (log->latest > clock_) move_clock(*log->latest);
    }
    void move_clock(stream::timestamp time) {
        // A steady clock neither falls nor lasts for centuries.
        const std::chrono::milliseconds none{0}, year = std::chrono::years(1);
        if (clock_) steady_now_ += std::clamp(time - *clock_, none, year);
        clock_ = time;
    }
    /// Acts as the sink. Returns whether there was a step.
    bool deliver() {
        bool has_step = false;
        while (auto step = output_.poll_step()) {
            has_step = true;
            stream::sink_key& key = sink_keys_[step->slot];
            if (step->kind == stream::step_kind::commit && key == step->from) {
                key = step->to;
                rows_.insert(rows_.end(), step->outputs.begin(), step->outputs.end());
                dead_letters_.insert(dead_letters_.end(), step->dead_letters.begin(),
                                     step->dead_letters.end());
            }
            output_.answered(*step, key);
        }
        return has_step;
    }

    std::vector<detail::test_log> initial_topics_;
    std::vector<std::shared_ptr<detail::test_log>> logs_;
    std::deque<test_topic> topics_;
    std::map<stream::sink_slot, stream::sink_key> sink_keys_;
    std::vector<Row> rows_;
    std::vector<stream::dead_letter> dead_letters_;
    std::vector<log_record> log_;

    std::optional<stream::timestamp> clock_;
    bool is_clock_set_;
    steady_time steady_now_;

    std::uint32_t key_groups_ = 0;
    stream::keyed_state state_;
    stream::outbox<Row> output_{state_};
    detail::local_checkpointer<typename detail::job_aggregates<Totals>::summary> checkpoints_;
    worker worker_;
};

} // namespace joinery::extras
