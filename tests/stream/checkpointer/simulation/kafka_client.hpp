// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "kafka_model.hpp"

#include <extras/kafka/detail/kafka_planner.hpp>

#include <cstddef>
#include <exception>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

namespace checkpointer_simulation {

using extras::detail::kafka_operation;
using extras::detail::kafka_outcome;

/// A thread of a worker, with its producer.
struct kafka_thread {
    std::optional<kafka_model::producer> producer;
    kafka_model::offsets key_offsets; ///< of its transaction
    millis stalled_until{0};
    std::optional<millis> waits_since; ///< for a marker
};

/// One worker's requests to a kafka_model, with the offset rules of kafka_key_log. Requests and
/// answers get lost, and a thread may stall between any two requests.
class kafka_client {
    using kind = kafka_operation::kind;

public:
    kafka_client(stage& on, std::shared_ptr<kafka_model> kafka)
        : on_(on), kafka_(std::move(kafka)) {}

    /// Without `awaits_marker`, a read takes the marker of this worker's last commit for granted.
    /// Returns nothing while the operation is under way.
    std::optional<kafka_outcome> perform(kafka_thread& thread, const kafka_operation& next,
                                         const std::vector<const outbox_step*>& steps,
                                         bool awaits_marker) {
        if (has_fault(next.what == kind::write ? 15 : 150))
            thread.stalled_until = on_.now() + on_.between(0ms, on_.one_in(4) ? 6s : 1500ms);
        if (on_.now() < thread.stalled_until) return std::nullopt;
        if (next.what == kind::close) {
            thread.producer.reset();
            return kafka_outcome{};
        }
        if (kafka_->is_away() || has_fault(100)) return lose(thread, next);
        switch (next.what) {
            case kind::read: return catch_up(thread, next.slot, awaits_marker);
            case kind::fence: return fence(thread, next.slot);
            case kind::write: return write(thread, steps);
            case kind::check: return read_to(thread, next.slot, thread.key_offsets.at(next.slot));
            case kind::commit: return commit(thread, steps);
            default: kafka_->end(thread.producer.value(), false);
        }
        thread.key_offsets.clear();
        return kafka_outcome{};
    }

private:
    struct key_log {
        stream::sink_key key;
        std::size_t next = 0;
    };

    static kafka_outcome failure(const char* why) {
        return {std::make_exception_ptr(stream::store_failure(why))};
    }
    bool has_fault(std::size_t one_in) { return on_.now() < 40s && on_.one_in(one_in); }

    kafka_outcome lose(kafka_thread& thread, const kafka_operation& next) {
        thread.waits_since.reset();
        if (next.what == kind::commit || next.what == kind::abort) thread.key_offsets.clear();
        if (next.what == kind::abort) return {.is_open = true};
        if (next.what == kind::commit && on_.one_in(2))
            on_.after(on_.between(0ms, 2s),
                      [kafka = kafka_, by = thread.producer.value()] { kafka->end(by, true); });
        return failure("the request is lost");
    }

    std::optional<kafka_outcome> await_markers(kafka_thread& thread, stream::sink_slot slot,
                                               std::size_t end) {
        const bool is_stable = kafka_->is_stable(slot, end);
        if (!thread.waits_since) thread.waits_since = on_.now();
        if (!is_stable && on_.now() < *thread.waits_since + 500ms) return std::nullopt;
        thread.waits_since.reset();
        return kafka_outcome{.key = logs_[slot].key, .is_open = !is_stable};
    }
    std::optional<kafka_outcome> read_to(kafka_thread& thread, stream::sink_slot slot,
                                         std::size_t end) {
        key_log& log = logs_[slot];
        if (end < log.next) return failure("the log ends before keys that were read");
        if (end == log.next) return kafka_outcome{.key = log.key};
        std::optional<kafka_outcome> outcome = await_markers(thread, slot, end);
        if (!outcome || outcome->is_open) return outcome;
        if (auto key = kafka_->last_key(slot, log.next, end)) {
            if (!thread.key_offsets.empty()) ++on_.seen["key of a rival"];
            log.key = std::move(*key);
        }
        log.next = end;
        return kafka_outcome{.key = log.key};
    }
    std::optional<kafka_outcome> catch_up(kafka_thread& thread, stream::sink_slot slot,
                                          bool awaits_marker) {
        const std::size_t end = kafka_->end_of(slot);
        if (end + 1 != logs_[slot].next) return read_to(thread, slot, end);
        return awaits_marker ? await_markers(thread, slot, end) : read_to(thread, slot, end + 1);
    }

    std::optional<kafka_outcome> fence(kafka_thread& thread, stream::sink_slot slot) {
        thread.producer = kafka_->start(slot);
        if (kafka_->is_completing(slot)) return std::nullopt;
        return kafka_outcome{};
    }
    // One key for each call, so that a freeze can fall between two.
    std::optional<kafka_outcome> write(kafka_thread& thread,
                                       const std::vector<const outbox_step*>& steps) {
        if (kafka_->is_completing(thread.producer.value().id)) return std::nullopt;
        const outbox_step& step = *steps.at(thread.key_offsets.size());
        if (has_fault(200)) return kafka_outcome{failure("a row fails").failure, step.slot};
        if (has_fault(200))
            return kafka_outcome{std::make_exception_ptr(std::runtime_error("a row is refused"))};
        const std::optional<std::size_t> offset = kafka_->append(*thread.producer, step);
        if (!offset) return failure("the producer is fenced");
        thread.key_offsets[step.slot] = *offset;
        if (thread.key_offsets.size() < steps.size()) return std::nullopt;
        return kafka_outcome{};
    }
    kafka_outcome commit(kafka_thread& thread, const std::vector<const outbox_step*>& steps) {
        const kafka_model::offsets offsets = std::exchange(thread.key_offsets, {});
        if (!kafka_->end(thread.producer.value(), true)) return failure("the producer is fenced");
        if (has_fault(30)) {
            ++on_.seen["lost answer of a commit"];
            return failure("the answer is lost");
        }
        for (const outbox_step* each : steps)
            logs_[each->slot] = {each->to, offsets.at(each->slot) + 2};
        return {};
    }

    stage& on_;
    std::shared_ptr<kafka_model> kafka_;
    std::map<stream::sink_slot, key_log> logs_;
};

} // namespace checkpointer_simulation
