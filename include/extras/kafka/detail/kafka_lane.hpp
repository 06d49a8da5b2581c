// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/live_step.hpp"
#include "../../sink_error.hpp"
#include "../kafka_transaction.hpp"
#include "kafka_handle.hpp"
#include "kafka_key_log.hpp"
#include "kafka_planner.hpp"
#include "kafka_topics.hpp"
#include "kafka_writer.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// The parts of a kafka_sink that all lanes use.
struct kafka_lane_context {
    struct slot_state {
        std::optional<kafka_key_log> log;
        std::chrono::milliseconds time_needed{0}; ///< by a step alone, as of its last failure
    };

    std::string brokers;
    std::string job;
    kafka_settings settings;
    kafka_configure configure;
    std::chrono::milliseconds timeout;
    std::unique_ptr<kafka_topics> topics;
    std::unique_ptr<kafka_handle> reader;
    std::atomic<bool> has_started; ///< a broker has answered
    /// The key topic grows to this partition at once, and not by one partition for each slot.
    std::atomic<std::uint32_t> last_partition = 0;
    /// Guards the map. An entry belongs to the lane that has the slot's step.
    std::mutex states_guard = {};
    std::map<stream::sink_slot, slot_state> states = {};
};

/// Performs the operations of one lane of a kafka_planner. All slots are partitions.
class kafka_lane {
    using kind = kafka_operation::kind;

public:
    kafka_lane(kafka_lane_context& context, bool is_shared)
        : context_(context), is_shared_(is_shared), key_topic_(context.job + ".partition-keys") {}

    /// Calls write(slot, kafka_transaction&, row) for the rows of the steps.
    template <class Steps, class Write>
    kafka_outcome perform(const kafka_operation& next, const Steps& steps, Write& write) {
        kafka_outcome outcome;
        try {
            switch (next.what) {
                case kind::read: return read(next.slot);
                case kind::fence: fence(next.slot); break;
                case kind::write: write_steps(steps, write, outcome.culprit); break;
                case kind::check: return check(next.slot);
                case kind::commit: commit(steps); break;
                case kind::abort: outcome.is_open = !abort(next.slot); break;
                case kind::close: writer_.reset(); break;
            }
        } catch (...) {
            outcome.failure = std::current_exception();
        }
        return outcome;
    }

private:
    static std::string name_of(stream::sink_slot slot) {
        return "partition-" + std::to_string(slot.index());
    }
    static std::int32_t partition_of(stream::sink_slot slot) {
        return static_cast<std::int32_t>(slot.index());
    }

    kafka_lane_context::slot_state& state_of(stream::sink_slot slot) {
        const std::lock_guard held(context_.states_guard);
        return context_.states[slot];
    }
    void provide_topics() {
        if (!context_.has_started) context_.topics->provide_first(context_.job + ".dead-letters");
        context_.has_started = true;
        const std::uint32_t last = context_.last_partition;
        kafka_topics::check_partition(last);
        context_.topics->provide_compacted(key_topic_, static_cast<std::int32_t>(last));
    }
    kafka_key_log& log_of(stream::sink_slot slot) {
        std::optional<kafka_key_log>& log = state_of(slot).log;
        if (!log)
            log.emplace(*context_.topics, *context_.reader, key_topic_, partition_of(slot),
                        context_.timeout);
        return *log;
    }

    kafka_outcome read(stream::sink_slot slot) {
        kafka_key_log& log = log_of(slot);
        const bool is_settled = log.catch_up();
        return {.key = log.key(), .is_open = !is_settled};
    }
    kafka_outcome check(stream::sink_slot slot) {
        kafka_key_log& log = log_of(slot);
        const bool is_settled = log.read_to(writer_->key_offset(log.partition()));
        return {.key = log.key(), .is_open = !is_settled};
    }

    void fence(stream::sink_slot slot) {
        writer_.reset();
        provide_topics();
        // A slot's next owner cannot abort a shared transaction, so that one gets no extra time.
        const auto timeout = is_shared_ ? context_.timeout
                                        : (std::max)(context_.timeout, state_of(slot).time_needed);
        // A flush ends the lingering, so each partition gets one batch. Each batch is a request of
        // its own, which must not wait for TCP's acknowledgement of the one before.
        const kafka_settings defaults =
            kafka_joined(kafka_writer::default_settings(timeout),
                         {{"linger.ms", "50"}, {"socket.nagle.disable", "true"}});
        writer_ = std::make_unique<kafka_writer>(
            *context_.topics, context_.brokers, kafka_joined(defaults, context_.settings),
            context_.configure, context_.job + '.' + name_of(slot), key_topic_, context_.timeout);
        known_partitions_ = 0;
    }

    // The client registers new partitions with the coordinator 1 ms after the first. To need one
    // such request, all keys and the first row of each step go before the other rows.
    template <class Steps, class Write>
    void write_steps(const Steps& steps, Write& write, std::optional<stream::sink_slot>& culprit) {
        for (const auto& each : steps)
            if (each.step.slot.index() >= known_partitions_)
                known_partitions_ = writer_->await_partition(key_topic_, each.step.slot.index());
        // The planner does not read the keys that this producer has committed.
        context_.topics->await_markers(key_topic_, writer_->key_offsets());
        writer_->begin();
        for (const auto& each : steps) send_key(each.step);
        const auto send_rows = [&](const auto& step, std::size_t first, std::size_t end) {
            const std::string name = name_of(step.slot);
            kafka_transaction transaction(*context_.topics, *writer_, name);
            try {
                for (std::size_t i = first; i < (std::min)(end, step.outputs.size()); ++i) {
                    const auto& row = step.outputs[i];
                    write(step.slot, transaction, row);
                }
            } catch (...) {
                // An error of the producer may be about an earlier step's row.
                if (!transaction.failure_) culprit = step.slot;
                throw;
            }
            transaction.rethrow();
        };
        for (const auto& each : steps) send_rows(each.step, 0, 1);
        for (const auto& each : steps) {
            send_rows(each.step, 1, SIZE_MAX);
            send_dead_letters(each.step);
        }
        writer_->flush();
    }
    void send_key(const stream::step_head& step) {
        writer_->send({.topic = key_topic_,
                       .key = name_of(step.slot),
                       .value = kafka_bytes(step.to.data(), step.to.size()),
                       .partition = partition_of(step.slot),
                       .is_step_key = true});
    }
    void send_dead_letters(const stream::step_head& step) {
        const std::string name = name_of(step.slot);
        kafka_transaction transaction(*context_.topics, *writer_, name);
        for (const stream::dead_letter& each : step.dead_letters)
            transaction.send(context_.job + ".dead-letters", each);
    }

    template <class Steps>
    void commit(const Steps& steps) {
        writer_->commit();
        for (const auto& each : steps) {
            kafka_key_log& log = log_of(each.step.slot);
            log.committed(each.step.to, writer_->key_offset(log.partition()));
        }
    }
    bool abort(stream::sink_slot slot) {
        if (!is_shared_) state_of(slot).time_needed = writer_->time_for_retry();
        context_.topics->forget();
        return writer_->abort();
    }

    kafka_lane_context& context_;
    bool is_shared_;
    std::string key_topic_;
    std::unique_ptr<kafka_writer> writer_;
    std::size_t known_partitions_ = 0; ///< of the key topic, to the writer
};

} // namespace joinery::extras::detail
