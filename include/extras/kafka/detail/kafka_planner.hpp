// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/backoff.hpp"
#include "../../../stream/live_step.hpp"
#include "../../../stream/store.hpp"
#include "../../detail/connectors/sink/shared_sink.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// What a lane does next. A lane is a thread that has one producer at most.
struct kafka_operation {
    enum class kind : std::uint8_t {
        read,   ///< report the slot's last committed key
        fence,  ///< replace the lane's producer with one that has the slot's transactional id
        write,  ///< begin a transaction, and send the keys and rows of the lane's steps
        check,  ///< report the slot's last committed key before the one that `write` has sent
        commit, ///< the transaction
        abort,  ///< the transaction
        close   ///< the producer
    };
    kind what = kind::read;
    stream::sink_slot slot = {};
};

struct kafka_outcome {
    std::exception_ptr failure = {};
    /// The slot whose rows the program has failed to write, if that is the failure.
    std::optional<stream::sink_slot> culprit = {};
    stream::sink_key key = {};
    /// After read and check, an open transaction hides the key. After abort, ours may be open.
    bool is_open = false;
};

/// Decides which steps share a transaction of Kafka, and which transactional id carries them. It
/// has no I/O: each lane calls next(), performs the operation, and calls done().
///
/// State      the steps that wait, and what is known of each slot. Lane 0 makes the shared
///            transactions and keeps its producer, the carrier, which has the id of one of the
///            worker's slots. The other lanes fence, read keys, and commit steps that go alone.
/// Invariant  a transaction commits only if, for each of its steps, the last committed key before
///            the step's own in the log is `from`. That alone makes output exactly once. Fencing
///            only ends a former owner's transaction before its timeout.
/// Invariant  a key is sent only after its `from` was read from the log or committed here, so a
///            record between another worker's key and its marker never commits.
/// Invariant  one lane at a time works on a slot, and no lane fences the carrier.
template <class Step>
class kafka_planner {
    using kind = kafka_operation::kind;
    using milliseconds = std::chrono::milliseconds;

public:
    using step_list = std::list<sized_step<Step>>;
    static constexpr std::size_t shared_lane = 0;
    /// A link of 0.5 MB/s carries this within the default timeout.
    static constexpr std::size_t default_max_bytes = std::size_t{4} << 20U;

    /// `lanes` includes the shared one. A step of more than `max_bytes` goes alone.
    kafka_planner(std::size_t lanes, milliseconds backoff,
                  std::size_t max_bytes = default_max_bytes)
        : backoff_(backoff), max_bytes_(max_bytes), lanes_(lanes) {
        assert(lanes >= 2);
    }

    void assign(std::uint64_t generation, const std::vector<stream::sink_slot>& owned) {
        drop_waiting();
        // In a generation that this worker has missed, any slot may have had another owner.
        const bool is_successor = generation == std::exchange(generation_, generation) + 1;
        const std::set<stream::sink_slot> kept(owned.begin(), owned.end());
        for (auto& [slot, state] : states_) {
            state.is_fenced = state.is_fenced && is_successor && kept.contains(slot);
            forgive(state);
        }
    }
    /// Steps under way end too, unless they are written already.
    void drop_waiting() {
        waiting_.clear();
        for (lane& each : lanes_) each.is_outdated = true;
    }
    /// `now` is the time of any steady clock.
    void push(sized_step<Step> next, milliseconds now) {
        const stream::sink_slot slot = next.step.slot;
        const slot_state& state =
            states_.try_emplace(slot, slot_state{{backoff_, 64 * backoff_}}).first->second;
        if (state.backoff_cause && now < state.backoff_end)
            answers_.push_back({std::move(next.step), {}, state.backoff_cause});
        else
            waiting_.push_back(std::move(next));
    }
    std::vector<step_answer<Step>> take_answers() { return std::exchange(answers_, {}); }

    /// Whether next() has an operation for this lane, if it is idle.
    bool has_task(std::size_t index) const {
        if (index == shared_lane && must_close_carrier()) return true;
        return std::ranges::any_of(waiting_, [&](const sized_step<Step>& each) {
            const task need = task_for(each);
            return need != task::none && (need == task::share) == (index == shared_lane);
        });
    }
    std::optional<kafka_operation> next(std::size_t index) {
        lane& worker = lanes_[index];
        if (!worker.operation) index == shared_lane ? begin_shared(worker) : begin_single(worker);
        return worker.operation;
    }
    /// Only done() of the same lane changes them.
    const step_list& steps(std::size_t index) const { return lanes_[index].steps; }

    void done(std::size_t index, kafka_outcome outcome, milliseconds now) {
        lane& worker = lanes_[index];
        assert(worker.operation);
        const kafka_operation last = *std::exchange(worker.operation, std::nullopt);
        switch (last.what) {
            case kind::read: return on_read(worker, last.slot, std::move(outcome));
            case kind::fence: return on_fence(worker, last.slot, outcome);
            case kind::write: return on_write(worker, std::move(outcome));
            case kind::check: return on_check(worker, last.slot, std::move(outcome));
            case kind::commit: return on_commit(worker, std::move(outcome));
            case kind::abort: return on_abort(worker, outcome.is_open, now);
            case kind::close: return worker.producer.reset();
        }
    }

private:
    /// By priority. All fences precede the reads, since a former owner's transaction under one id
    /// hides the keys of many slots.
    enum class task : std::uint8_t { fence, read, go_alone, share, none };

    struct slot_state {
        containers::backoff<milliseconds> delays;
        milliseconds backoff_end{0};
        std::exception_ptr backoff_cause = {};
        /// As last read, or committed by the carrier. It may be stale, which `check` finds.
        std::optional<stream::sink_key> key = {};
        bool is_fenced = false;  ///< since this worker last gained the slot
        bool has_failed = false; ///< its step goes alone
        bool is_busy = false;    ///< a lane has its step
    };
    struct lane {
        std::optional<kafka_operation> operation;
        std::optional<stream::sink_slot> producer; ///< whose id it has
        task purpose = task::none;
        step_list steps;
        typename step_list::const_iterator unchecked;
        kafka_outcome failed;     ///< why the transaction is being aborted
        bool is_outdated = false; ///< the generation of its steps is over
    };

    static bool is_commit(const Step& step) { return step.kind == stream::step_kind::commit; }
    static bool is_retriable(const std::exception_ptr& failure) try {
        std::rethrow_exception(failure);
    } catch (const stream::store_failure&) {
        return true;
    } catch (...) {
        return false;
    }
    static std::exception_ptr key_failure(stream::sink_slot slot, const std::string& why) {
        return std::make_exception_ptr(stream::store_failure(
            "Kafka cannot read the key of partition " + std::to_string(slot.index()) + ": " + why));
    }
    static void forgive(slot_state& state) {
        state.has_failed = false;
        state.backoff_cause = nullptr;
        state.delays.reset();
    }

    bool goes_alone(const sized_step<Step>& next) const {
        return is_commit(next.step) &&
               (next.bytes > max_bytes_ || states_.at(next.step.slot).has_failed);
    }
    task task_for(const sized_step<Step>& next) const {
        const slot_state& state = states_.at(next.step.slot);
        const bool is_carrier = lanes_[shared_lane].producer == next.step.slot;
        if (state.is_busy) return task::none;
        if (goes_alone(next)) return is_carrier ? task::none : task::go_alone;
        if (is_commit(next.step)) return state.key == next.step.from ? task::share : task::read;
        if (state.is_fenced) return task::read;
        return is_carrier ? task::none : task::fence;
    }
    bool must_close_carrier() const {
        const std::optional<stream::sink_slot>& carrier = lanes_[shared_lane].producer;
        if (!carrier) return false;
        return !states_.at(*carrier).is_fenced ||
               std::ranges::any_of(waiting_, [&](const sized_step<Step>& each) {
                   return each.step.slot == *carrier && goes_alone(each);
               });
    }

    void take(lane& worker, typename step_list::iterator next, task purpose) {
        states_.at(next->step.slot).is_busy = true;
        worker.steps.splice(worker.steps.end(), waiting_, next);
        worker.purpose = purpose;
        worker.is_outdated = false;
    }
    void begin_single(lane& worker) {
        const auto best = std::ranges::min_element(
            waiting_, {}, [this](const sized_step<Step>& each) { return task_for(each); });
        const task purpose = best == waiting_.end() ? task::none : task_for(*best);
        if (purpose >= task::share) return;
        worker.operation = {purpose == task::fence ? kind::fence : kind::read, best->step.slot};
        take(worker, best, purpose);
    }
    void begin_shared(lane& worker) {
        if (must_close_carrier()) return close(worker);
        std::size_t bytes = 0;
        for (auto rest = waiting_.begin(); rest != waiting_.end();) {
            const auto each = rest++;
            if (task_for(*each) != task::share) continue;
            bytes += each->bytes;
            if (bytes > max_bytes_) break;
            take(worker, each, task::share);
        }
        if (worker.steps.empty()) return;
        // Read before fencing: a former owner must find that the slot has moved on.
        worker.operation = {worker.producer ? kind::write : kind::read,
                            worker.steps.front().step.slot};
    }

    void on_read(lane& worker, stream::sink_slot slot, kafka_outcome outcome) {
        slot_state& state = states_.at(slot);
        const Step& step = worker.steps.front().step;
        state.key.reset();
        if (worker.is_outdated) return finish(worker);
        if (outcome.failure) {
            fail(worker, slot, outcome.failure);
        } else if (outcome.is_open && worker.purpose == task::go_alone && !worker.producer) {
            worker.operation = {kind::fence, slot};
            return;
        } else if (outcome.is_open) {
            if (!is_commit(step)) state.is_fenced = false;
            fail(worker, slot, key_failure(slot, "a transaction is open there"));
        } else if (state.key = outcome.key; !is_commit(step) || outcome.key != step.from) {
            answer_first(worker, std::move(outcome.key));
        } else if (worker.purpose != task::read) {
            worker.operation = {worker.producer ? kind::write : kind::fence, slot};
            return;
        }
        finish(worker);
    }
    void on_fence(lane& worker, stream::sink_slot slot, const kafka_outcome& outcome) {
        worker.producer = slot;
        const bool is_wanted = !worker.is_outdated && !worker.steps.empty();
        if (is_wanted && outcome.failure) {
            fail(worker, slot, outcome.failure);
        } else if (is_wanted && worker.purpose == task::fence) {
            states_.at(slot).is_fenced = true;
        } else if (is_wanted) {
            // The fence may have completed a commit.
            worker.operation = {kind::read, slot};
            return;
        }
        release(worker);
        close(worker);
    }
    void on_write(lane& worker, kafka_outcome outcome) {
        if (outcome.failure) return abort(worker, std::move(outcome));
        worker.unchecked = worker.steps.begin();
        worker.operation = {kind::check, worker.unchecked->step.slot};
    }
    void on_check(lane& worker, stream::sink_slot slot, kafka_outcome outcome) {
        if (!outcome.failure && (outcome.is_open || outcome.key != worker.unchecked->step.from))
            outcome.failure = key_failure(slot, "another producer has written there");
        if (outcome.failure) return abort(worker, {outcome.failure, slot});
        if (++worker.unchecked == worker.steps.end())
            worker.operation = {kind::commit, *worker.producer};
        else
            worker.operation = {kind::check, worker.unchecked->step.slot};
    }
    void on_commit(lane& worker, kafka_outcome outcome) {
        if (outcome.failure) return abort(worker, std::move(outcome));
        while (!worker.steps.empty()) {
            const Step& step = worker.steps.front().step;
            slot_state& state = states_.at(step.slot);
            state.key = step.to;
            // Only this producer is sure to write after its marker. For another, a read awaits it.
            if (worker.purpose != task::share) state.key.reset();
            forgive(state);
            answer_first(worker, step.to);
        }
        finish(worker);
    }
    void on_abort(lane& worker, bool is_open, milliseconds now) {
        const kafka_outcome failed = std::exchange(worker.failed, {});
        std::vector<stream::sink_slot> suspects;
        for (const sized_step<Step>& each : worker.steps) {
            states_.at(each.step.slot).key.reset();
            if (!worker.is_outdated && failed.culprit.value_or(each.step.slot) == each.step.slot)
                suspects.push_back(each.step.slot);
        }
        const bool is_shared = worker.purpose == task::share;
        const bool may_pass = is_retriable(failed.failure);
        for (const stream::sink_slot slot : suspects) {
            slot_state& state = states_.at(slot);
            state.has_failed = true;
            // Kafka does not say whose row it has refused. That step will fail again, alone.
            if (is_shared && !may_pass && !failed.culprit) continue;
            fail(worker, slot, failed.failure);
            if (!may_pass) continue;
            // The producer may have been fenced, so leave the slot to its rival for a while.
            state.backoff_cause = failed.failure;
            state.backoff_end = now + state.delays.next();
        }
        release(worker);
        // The carrier's slot may have no step, whose retry would end the transaction.
        if (is_shared && is_open && states_.at(*worker.producer).is_fenced)
            worker.operation = {kind::fence, *worker.producer};
        else
            close(worker);
    }

    void answer_first(lane& worker, stream::sink_key key) {
        slot_state& state = states_.at(worker.steps.front().step.slot);
        state.is_busy = state.has_failed = false;
        answers_.push_back({std::move(worker.steps.front().step), std::move(key)});
        worker.steps.pop_front();
    }
    void fail(lane& worker, stream::sink_slot slot, const std::exception_ptr& failure) {
        const auto found = std::ranges::find(
            worker.steps, slot, [](const sized_step<Step>& each) { return each.step.slot; });
        assert(found != worker.steps.end());
        slot_state& state = states_.at(slot);
        state.is_busy = false;
        state.has_failed = true;
        answers_.push_back({std::move(found->step), {}, failure});
        worker.steps.erase(found);
    }
    /// The steps that have no answer wait again.
    void release(lane& worker) {
        for (const sized_step<Step>& each : worker.steps)
            states_.at(each.step.slot).is_busy = false;
        if (worker.is_outdated) worker.steps.clear();
        waiting_.splice(waiting_.begin(), worker.steps);
    }
    void finish(lane& worker) {
        release(worker);
        if (worker.producer && worker.purpose != task::share) close(worker);
    }
    static void abort(lane& worker, kafka_outcome failed) {
        worker.failed = std::move(failed);
        worker.operation = {kind::abort, *worker.producer};
    }
    static void close(lane& worker) { worker.operation = {kind::close, *worker.producer}; }

    milliseconds backoff_;
    std::size_t max_bytes_;
    std::uint64_t generation_ = 0;
    std::vector<lane> lanes_;
    std::map<stream::sink_slot, slot_state> states_;
    step_list waiting_; ///< the oldest first
    std::vector<step_answer<Step>> answers_;
};

} // namespace joinery::extras::detail
