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
        max_steps_ = SIZE_MAX;
        // In a generation that this worker has missed, any slot may have had another owner.
        const bool is_successor = generation == std::exchange(generation_, generation) + 1;
        const std::set<stream::sink_slot> kept(owned.begin(), owned.end());
        for (auto& [slot, state] : states_) {
            state.is_fenced = state.is_fenced && is_successor && kept.contains(slot);
            clear_failure(state);
        }
    }
    /// Steps under way end too, unless they are written already.
    void drop_waiting() {
        waiting_.clear();
        for (lane_state& each : lanes_) each.is_outdated = true;
    }
    /// `now` is the time of any steady clock.
    void push(sized_step<Step> next, milliseconds now) {
        if (now >= max_steps_end_) max_steps_ = SIZE_MAX;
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
        lane_state& lane = lanes_[index];
        if (!lane.operation) index == shared_lane ? begin_shared(lane) : begin_single(lane);
        return lane.operation;
    }
    /// Only done() of the same lane changes them.
    const step_list& steps(std::size_t index) const { return lanes_[index].steps; }

    void done(std::size_t index, kafka_outcome outcome, milliseconds now) {
        lane_state& lane = lanes_[index];
        assert(lane.operation);
        const kafka_operation last = *std::exchange(lane.operation, std::nullopt);
        switch (last.what) {
            case kind::read: return on_read(lane, last.slot, std::move(outcome));
            case kind::fence: return on_fence(lane, last.slot, outcome);
            case kind::write: return on_write(lane, outcome);
            case kind::check: return on_check(lane, last.slot, std::move(outcome));
            case kind::commit: return on_commit(lane, outcome);
            case kind::abort: return on_abort(lane, outcome.is_open, now);
            case kind::close: return lane.producer.reset();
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
    struct lane_state {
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
    static void clear_failure(slot_state& state) {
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

    void take(lane_state& lane, typename step_list::iterator next, task purpose) {
        states_.at(next->step.slot).is_busy = true;
        lane.steps.splice(lane.steps.end(), waiting_, next);
        lane.purpose = purpose;
        lane.is_outdated = false;
    }
    void begin_single(lane_state& lane) {
        const auto best = std::ranges::min_element(
            waiting_, {}, [this](const sized_step<Step>& each) { return task_for(each); });
        const task purpose = best == waiting_.end() ? task::none : task_for(*best);
        if (purpose >= task::share) return;
        lane.operation = {purpose == task::fence ? kind::fence : kind::read, best->step.slot};
        take(lane, best, purpose);
    }
    void begin_shared(lane_state& lane) {
        if (must_close_carrier()) return close(lane);
        std::size_t bytes = 0;
        for (auto rest = waiting_.begin(); rest != waiting_.end();) {
            const auto each = rest++;
            if (task_for(*each) != task::share) continue;
            bytes += each->bytes;
            if (bytes > max_bytes_ || lane.steps.size() == max_steps_) break;
            take(lane, each, task::share);
        }
        if (lane.steps.empty()) return;
        // Read before fencing: a former owner must find that the slot has moved on.
        lane.operation = {lane.producer ? kind::write : kind::read, lane.steps.front().step.slot};
    }

    void on_read(lane_state& lane, stream::sink_slot slot, kafka_outcome outcome) {
        slot_state& state = states_.at(slot);
        const Step& step = lane.steps.front().step;
        state.key.reset();
        if (!outcome.failure && !outcome.is_open) state.key = outcome.key;
        if (lane.is_outdated) return finish(lane);
        if (outcome.failure) {
            fail(lane, slot, outcome.failure);
        } else if (outcome.is_open && lane.purpose == task::go_alone && !lane.producer) {
            lane.operation = {kind::fence, slot};
            return;
        } else if (outcome.is_open) {
            if (!is_commit(step)) state.is_fenced = false;
            fail(lane, slot, key_failure(slot, "a transaction is open there"));
        } else if (!is_commit(step) || outcome.key != step.from) {
            answer_first(lane, std::move(outcome.key));
        } else if (lane.purpose != task::read) {
            lane.operation = {lane.producer ? kind::write : kind::fence, slot};
            return;
        }
        finish(lane);
    }
    void on_fence(lane_state& lane, stream::sink_slot slot, const kafka_outcome& outcome) {
        lane.producer = slot;
        const bool is_wanted = !lane.is_outdated && !lane.steps.empty();
        if (is_wanted && outcome.failure) {
            fail(lane, slot, outcome.failure);
        } else if (is_wanted && lane.purpose == task::fence) {
            states_.at(slot).is_fenced = true;
        } else if (is_wanted) {
            // The fence may have completed a commit.
            lane.operation = {kind::read, slot};
            return;
        }
        release(lane);
        close(lane);
    }
    void on_write(lane_state& lane, const kafka_outcome& outcome) {
        if (outcome.failure) return abort(lane, outcome);
        lane.unchecked = lane.steps.begin();
        lane.operation = {kind::check, lane.unchecked->step.slot};
    }
    void on_check(lane_state& lane, stream::sink_slot slot, kafka_outcome outcome) {
        if (!outcome.failure && (outcome.is_open || outcome.key != lane.unchecked->step.from))
            outcome.failure = key_failure(slot, "another producer has written there");
        if (outcome.failure) return abort(lane, {outcome.failure, slot});
        if (++lane.unchecked == lane.steps.end())
            lane.operation = {kind::commit, *lane.producer};
        else
            lane.operation = {kind::check, lane.unchecked->step.slot};
    }
    void on_commit(lane_state& lane, const kafka_outcome& outcome) {
        if (outcome.failure) return abort(lane, outcome);
        while (!lane.steps.empty()) {
            const Step& step = lane.steps.front().step;
            slot_state& state = states_.at(step.slot);
            state.key = step.to;
            // This producer awaits its marker before it writes. For another, a read awaits it.
            if (lane.purpose != task::share) state.key.reset();
            clear_failure(state);
            answer_first(lane, step.to);
        }
        finish(lane);
    }
    void on_abort(lane_state& lane, bool is_open, milliseconds now) {
        const kafka_outcome failed = std::exchange(lane.failed, {});
        std::vector<stream::sink_slot> suspects;
        for (const sized_step<Step>& each : lane.steps) {
            states_.at(each.step.slot).key.reset();
            if (!lane.is_outdated && failed.culprit.value_or(each.step.slot) == each.step.slot)
                suspects.push_back(each.step.slot);
        }
        const bool is_shared = lane.purpose == task::share;
        const bool may_retry = is_retriable(failed.failure);
        if (is_shared && may_retry && suspects.size() > 1) { // together they may be too slow
            max_steps_ = suspects.size() / 2;
            max_steps_end_ = now + std::chrono::minutes(10);
        }
        for (const stream::sink_slot slot : suspects) {
            slot_state& state = states_.at(slot);
            state.has_failed = true;
            // Kafka does not say whose row it has refused. That step will fail again, alone.
            if (is_shared && !may_retry && !failed.culprit) continue;
            fail(lane, slot, failed.failure);
            if (!may_retry) continue;
            // The producer may have been fenced, so leave the slot to its rival for a while.
            state.backoff_cause = failed.failure;
            state.backoff_end = now + state.delays.next();
        }
        release(lane);
        // The carrier's slot may have no step, whose retry would end the transaction.
        if (is_shared && is_open && states_.at(*lane.producer).is_fenced)
            lane.operation = {kind::fence, *lane.producer};
        else
            close(lane);
    }

    void answer_first(lane_state& lane, stream::sink_key key) {
        slot_state& state = states_.at(lane.steps.front().step.slot);
        state.is_busy = state.has_failed = false;
        answers_.push_back({std::move(lane.steps.front().step), std::move(key)});
        lane.steps.pop_front();
    }
    void fail(lane_state& lane, stream::sink_slot slot, const std::exception_ptr& failure) {
        const auto found = std::ranges::find(
            lane.steps, slot, [](const sized_step<Step>& each) { return each.step.slot; });
        assert(found != lane.steps.end());
        slot_state& state = states_.at(slot);
        state.is_busy = false;
        state.has_failed = true;
        answers_.push_back({std::move(found->step), {}, failure});
        lane.steps.erase(found);
    }
    /// The steps that have no answer wait again.
    void release(lane_state& lane) {
        for (const sized_step<Step>& each : lane.steps) states_.at(each.step.slot).is_busy = false;
        if (lane.is_outdated) lane.steps.clear();
        waiting_.splice(waiting_.begin(), lane.steps);
    }
    void finish(lane_state& lane) {
        release(lane);
        if (lane.producer && lane.purpose != task::share) close(lane);
    }
    static void abort(lane_state& lane, const kafka_outcome& failed) {
        lane.failed = failed;
        lane.operation = {kind::abort, *lane.producer};
    }
    static void close(lane_state& lane) { lane.operation = {kind::close, *lane.producer}; }

    milliseconds backoff_;
    std::size_t max_bytes_;
    std::size_t max_steps_ = SIZE_MAX; ///< of a shared transaction; lower after a failure
    milliseconds max_steps_end_{0};
    std::uint64_t generation_ = 0;
    std::vector<lane_state> lanes_;
    std::map<stream::sink_slot, slot_state> states_;
    step_list waiting_; ///< the oldest first
    std::vector<step_answer<Step>> answers_;
};

} // namespace joinery::extras::detail
