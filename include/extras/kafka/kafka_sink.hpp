// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/backoff.hpp"
#include "../../stream/live_step.hpp"
#include "../../stream/store.hpp"
#include "../detail/connectors/sink/shared_sink.hpp"
#include "../live_sink.hpp"
#include "../sink_error.hpp"
#include "detail/kafka_handle.hpp"
#include "detail/kafka_key_log.hpp"
#include "detail/kafka_lane.hpp"
#include "detail/kafka_shared_sink.hpp"
#include "detail/kafka_topics.hpp"
#include "detail/kafka_writer.hpp"
#include "kafka_transaction.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

// Needs librdkafka, 2.0 or newer (Debian: librdkafka-dev), and the library rdkafka.

namespace joinery::extras {

struct kafka_sink_options {
    /// Of each request, and of a transaction unless `settings` has transaction.timeout.ms. A
    /// large transaction that runs out of time is given four times as long at its next try.
    std::chrono::milliseconds timeout{10'000};
    /// How long an owner that was fenced leaves the slot to its rival. It doubles each time until
    /// the owner commits again.
    std::chrono::milliseconds backoff{1000};
    /// Settings of librdkafka by name, such as {"security.protocol", "ssl"}.
    std::vector<std::pair<std::string, std::string>> settings = {};
    /// Sets what is not text, such as a callback for tokens. Called for each client of the sink.
    std::function<void(rd_kafka_conf_t*)> configure = {};
};

/// Topics of Kafka as the output of a live job. Their readers need isolation.level=read_committed.
///
/// State      for each slot what it knows of its key and, while it owns the slot, a producer with
///            the transactional.id NAME.partition-P or NAME.shard-S.
/// Value      the keys are in partition P of the compacted topic NAME.partition-keys and partition
///            S of NAME.shard-keys; the dead letters in NAME.dead-letters.
/// Invariant  a transaction commits only if the last committed key before its own, in the log, is
///            the step's `from`.
/// Invariant  no transaction begins before the last one's key has its marker. A marker decides all
///            open rows of its producer, so an abort would discard a commit whose markers are lost.
/// Cost       a step is one transaction, and read_key one request. A producer has a few threads
///            and connections; it is closed when its slot has not been used for a minute.
class kafka_sink {
    using clock = std::chrono::steady_clock;

public:
    /// `name` is the job's, the same in all its workers. Throws std::invalid_argument for a wrong
    /// name or setting, and a store_failure for a refused login. If no broker answers within the
    /// timeout, the first call that reaches one completes the start.
    kafka_sink(std::string brokers, std::string name, kafka_sink_options options = {})
        : brokers_(std::move(brokers)), name_(std::move(name)), options_(std::move(options)) {
        detail::kafka_topics::check_name(name_);
        detail::kafka_topics::check_name(name_ + ".partition-keys");
        // Exceptions have the causes, and the host's log may be JSON.
        options_.settings = detail::kafka_joined({{"log_level", "0"}}, options_.settings);
        topics_ = std::make_unique<detail::kafka_topics>(brokers_, options_.settings,
                                                         options_.configure, options_.timeout);
        reader_ = std::make_unique<detail::kafka_handle>(
            brokers_,
            detail::kafka_joined(options_.settings, {{"isolation.level", "read_committed"},
                                                     {"fetch.wait.max.ms", "1"}}),
            options_.configure);
        try {
            topics_->provide(name_ + ".dead-letters");
            has_started_ = true;
        } catch (const stream::store_failure&) {
            if (!topics_->refusal().empty()) throw;
        }
    }
    kafka_sink(kafka_sink&&) = default;
    kafka_sink& operator=(kafka_sink&&) = delete;

    /// Fences nobody. Throws a store_failure while a transaction with a key of this slot is open.
    stream::sink_key read_key(stream::sink_slot slot) {
        slot_state& state = find(slot);
        if (!state.log.catch_up()) state.log.fail("a transaction is open there");
        return state.log.key();
    }

    /// Fences the previous owner. Throws a store_failure during the backoff.
    stream::sink_key acquire(stream::sink_slot slot) {
        slot_state& state = find(slot);
        fence(state);
        return state.log.key();
    }

    /// Calls rows(kafka_transaction&). Throws a sink_error for what Kafka will never take. Fences
    /// only if this sink has no producer for the slot and the step may still be the next one.
    template <class Rows>
    stream::sink_key commit(const stream::step_head& step, Rows&& rows) {
        slot_state& state = find(step.slot);
        if (!prepare(state, step.from)) return state.log.key();
        try {
            state.writer->begin();
            kafka_transaction transaction(*topics_, *state.writer, state.name);
            rows(transaction);
            transaction.rethrow();
            for (const stream::dead_letter& each : step.dead_letters)
                transaction.send(name_ + ".dead-letters", each);
            finish(state, step);
        } catch (const stream::store_failure& failure) {
            state.time_needed = state.writer->time_for_retry();
            state.writer->abort();
            topics_->forget();
            // Kafka reports fencing by several errors, some of them ambiguous.
            back_off(state, std::string("its transaction failed: ") + failure.what());
            throw;
        } catch (...) {
            state.writer->abort();
            state.writer.reset(); // after a refused row its sequence numbers are in doubt
            throw;
        }
        return state.log.key();
    }

private:
    friend detail::sink_sharing<kafka_sink>;

    struct slot_state {
        std::string name;
        detail::kafka_key_log log;
        containers::backoff<std::chrono::milliseconds> delays; ///< reset by a commit
        std::unique_ptr<detail::kafka_writer> writer = {};
        stream::sink_key own_key = {}; ///< the last that the writer has found or written
        clock::time_point backoff_end = {};
        std::string backoff_cause = {};
        clock::time_point used = {};
        std::chrono::milliseconds time_needed{0}; ///< by a transaction, as of the last failure
    };

    slot_state& find(stream::sink_slot slot) {
        if (!has_started_) topics_->provide_first(name_ + ".dead-letters");
        has_started_ = true;
        const auto now = clock::now();
        auto found = states_.find(slot);
        if (found == states_.end()) {
            detail::kafka_topics::check_partition(slot.index());
            const std::string kind = slot.is_shard() ? "shard" : "partition";
            slot_state made{kind + '-' + std::to_string(slot.index()),
                            {*topics_, *reader_, name_ + '.' + kind + "-keys",
                             static_cast<std::int32_t>(slot.index()), options_.timeout},
                            {options_.backoff, 64 * options_.backoff}};
            found = states_.emplace(slot, std::move(made)).first;
        }
        found->second.used = now;
        for (auto& [_, each] : states_)
            if (now - each.used > std::chrono::minutes(1)) each.writer.reset();
        return found->second;
    }

    void fence(slot_state& state) {
        const std::string id = name_ + '.' + state.name;
        if (clock::now() < state.backoff_end)
            throw stream::store_failure("the producer " + id +
                                        " backs off: " + state.backoff_cause);
        state.writer.reset();
        const auto timeout = (std::max)(options_.timeout, state.time_needed);
        auto writer = std::make_unique<detail::kafka_writer>(
            *topics_, brokers_,
            detail::kafka_joined(detail::kafka_writer::default_settings(timeout),
                                 options_.settings),
            options_.configure, id, state.log.topic(), options_.timeout);
        if (!state.log.catch_up()) state.log.fail("a transaction is open there");
        state.own_key = state.log.key();
        state.writer = std::move(writer);
    }

    // The pauses grow until one of two rivals has the time to replay and commit.
    void back_off(slot_state& state, std::string cause) const {
        state.backoff_cause = std::move(cause);
        state.writer.reset();
        state.backoff_end = clock::now() + state.delays.next();
    }

    // Whether the slot's key is `from`. If so, the slot has a writer.
    bool prepare(slot_state& state, const stream::sink_key& from) {
        const bool is_settled = state.log.catch_up();
        if (state.writer && !is_settled) back_off(state, "a transaction is open among its keys");
        if (state.writer && state.log.key() != state.own_key) back_off(state, "it was fenced");
        if (is_settled && state.log.key() != from) return false;
        if (!state.writer) fence(state);
        return state.log.key() == from;
    }

    // The key goes last, so that its partition is held up for the shortest time.
    static void finish(slot_state& state, const stream::step_head& step) {
        state.writer->send({.topic = state.log.topic(),
                            .key = state.name,
                            .value = detail::kafka_bytes(step.to.data(), step.to.size()),
                            .partition = state.log.partition(),
                            .is_step_key = true});
        state.writer->flush();
        // A deposed leader may have answered prepare(). The offset cannot be stale.
        const std::int64_t offset = state.writer->key_offset(state.log.partition());
        if (!state.log.read_to(offset) || state.log.key() != step.from)
            state.log.fail("another producer has written there");
        state.writer->commit();
        state.log.committed(step.to, offset);
        state.own_key = step.to;
        state.delays.reset();
    }

    std::string brokers_;
    std::string name_;
    kafka_sink_options options_;
    std::unique_ptr<detail::kafka_topics> topics_;
    std::unique_ptr<detail::kafka_handle> reader_;
    std::map<stream::sink_slot, slot_state> states_;
    bool has_started_ = false; ///< a broker has answered
};

template <>
struct detail::sink_sharing<kafka_sink> {
    static constexpr bool is_supported = true;

    /// Takes over the sink's settings and its two clients.
    template <class Step, class Write>
    static std::unique_ptr<shared_sink<Step>>
    start(kafka_sink sink, std::size_t connections, const Write& write,
          typename shared_sink<Step>::answer_handler on_answers) {
        sink.states_.clear();
        std::unique_ptr<kafka_lane_context> context(new kafka_lane_context{
            sink.brokers_, sink.name_, sink.options_.settings, sink.options_.configure,
            sink.options_.timeout, std::move(sink.topics_), std::move(sink.reader_),
            sink.has_started_});
        return std::make_unique<kafka_shared_sink<Step>>(
            std::move(context), connections, sink.options_.backoff, write, std::move(on_answers));
    }
};

static_assert(live_sink<kafka_sink>);

} // namespace joinery::extras
