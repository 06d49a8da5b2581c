// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "kafka_client.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace checkpointer_simulation {

/// What threaded_outbox does. The threads run only within advance(), so they freeze and die with
/// their worker, at any point of a transaction.
class kafka_link : public sink_link {
public:
    kafka_link(stage& on, const std::shared_ptr<kafka_model>& kafka)
        : on_(on), kafka_(kafka), client_(on, kafka) {}

    void advance(stream::outbox<outbox_row>& output) final {
        // A worker that wakes goes on for a while before it learns of a newer generation.
        for (int turn = 0; turn < operations_per_step; ++turn) run_threads();
        if (std::exchange(delivering_, output.generation()) != output.generation()) drop_waiting();
        if (const std::uint64_t restored = access::restored_generation(output);
            std::exchange(generation_, restored) != restored) {
            owned_ = access::owned_slots(output);
            for (const stream::sink_slot slot : owned_) kafka_->owners[slot][restored] = this;
            assign();
        }
        for (auto& [step, key, failure] : std::exchange(answers_, {})) {
            if (failure)
                retries_.emplace(on_.now() + 100ms, std::move(step));
            else
                output.answered(step, std::move(key));
        }
        while (!retries_.empty() && retries_.begin()->first <= on_.now()) {
            const outbox_step again = std::move(retries_.extract(retries_.begin()).mapped());
            if (output.awaits(again)) push({again, access::bytes_of(output, again)});
        }
        while (const auto next = output.poll_step()) push({*next, access::bytes_of(output, *next)});
    }

protected:
    using access = stream::detail::outbox_access;
    using kind = kafka_operation::kind;
    using sized_step = extras::detail::sized_step<outbox_step>;
    static constexpr millis backoff = 100ms;

    virtual void run_threads() = 0;
    virtual void drop_waiting() = 0;
    virtual void assign() {}
    virtual void push(sized_step next) = 0;

    stage& on_;
    std::shared_ptr<kafka_model> kafka_;
    kafka_client client_;
    std::uint64_t generation_ = 0; ///< of the last restore
    std::vector<stream::sink_slot> owned_;
    std::vector<extras::detail::step_answer<outbox_step>> answers_;

private:
    static constexpr int operations_per_step = 8;

    std::uint64_t delivering_ = 0;
    std::multimap<millis, outbox_step> retries_;
};

/// Runs the library's planner, and judges what it does.
class sharing_link final : public kafka_link {
public:
    using kafka_link::kafka_link;

private:
    using planner = extras::detail::kafka_planner<outbox_step>;
    static constexpr std::size_t lanes = 3;

    void drop_waiting() override { planner_.drop_waiting(); }
    void assign() override { planner_.assign(generation_, owned_); }
    void push(sized_step next) override { planner_.push(std::move(next), on_.now()); }

    void run_threads() override {
        for (std::size_t lane = 0; lane < lanes; ++lane) run(lane);
        for (auto& each : planner_.take_answers()) answers_.push_back(std::move(each));
    }
    void run(std::size_t lane) {
        const bool was_idle = planner_.steps(lane).empty();
        const std::optional<kafka_operation> next = planner_.next(lane);
        if (!next) return check_idle(lane);
        if (was_idle) began_in_[lane] = generation_;
        std::vector<const outbox_step*> steps;
        for (const sized_step& each : planner_.steps(lane)) steps.push_back(&each.step);
        if (was_idle && next->what == kind::write) check_carrier();
        if (!threads_[lane].key_offsets.empty() && on_.now() > last_run_[lane] + 1s &&
            kafka_->owners.at(steps.front()->slot).rbegin()->second != this)
            ++on_.seen["former owner woke in a transaction"];
        last_run_[lane] = on_.now();

        std::optional<kafka_outcome> outcome = client_.perform(threads_[lane], *next, steps, true);
        if (!outcome) return;
        if (!outcome->failure) check_done(lane, *next);
        planner_.done(lane, std::move(*outcome), on_.now());
    }

    bool owns(stream::sink_slot slot) const { return std::ranges::count(owned_, slot) != 0; }
    void check_idle(std::size_t lane) const {
        expect(!planner_.has_task(lane), "a lane with a task stays idle");
        if (const auto& producer = threads_[lane].producer)
            expect(lane == planner::shared_lane && owns(producer->id), "a producer stays open");
    }
    void check_carrier() {
        const stream::sink_slot id = threads_[planner::shared_lane].producer.value().id;
        expect(owns(id), "a transaction has the id of another worker's slot");
        if (fenced_in_.at(id) < generation_) ++on_.seen["kept carrier"];
    }
    void check_done(std::size_t lane, const kafka_operation& done) {
        const planner::step_list& steps = planner_.steps(lane);
        if (done.what == kind::fence) {
            const auto& carrier = threads_[planner::shared_lane].producer;
            expect(lane == planner::shared_lane || !carrier || carrier->id != done.slot,
                   "a worker fences its own carrier");
            fenced_in_[done.slot] = began_in_[lane];
        } else if (done.what == kind::commit) {
            std::size_t bytes = 0;
            for (const sized_step& each : steps) bytes += each.bytes;
            if (lane == planner::shared_lane)
                expect(bytes <= max_bytes_, "a shared transaction is too large");
            else
                expect(steps.size() == 1 && steps.front().step.slot == done.slot,
                       "a step that goes alone has another id");
            if (lane != planner::shared_lane) ++on_.seen["lone commit"];
            if (steps.size() > 1) ++on_.seen["shared commit"];
        } else if (done.what == kind::read &&
                   steps.front().step.kind != stream::step_kind::commit) {
            check_fenced(done.slot, began_in_[lane]);
        }
    }
    void check_fenced(stream::sink_slot slot, std::uint64_t generation) {
        expect(fenced_in_.contains(slot), "a new slot is not fenced");
        bool was_ours = false;
        for (const auto& [earlier, owner] : kafka_->owners[slot]) {
            if (earlier >= generation) break;
            was_ours = was_ours || owner == this;
            if (owner == this) continue;
            expect(fenced_in_[slot] > earlier, "a regained slot is not fenced");
            if (was_ours) ++on_.seen["regained slot"];
        }
    }

    std::size_t max_bytes_ = on_.one_in(3) ? 300 : 100'000;
    planner planner_{lanes, backoff, max_bytes_};
    std::array<kafka_thread, lanes> threads_;
    std::array<std::uint64_t, lanes> began_in_{}; ///< the generation of each lane's task
    std::array<millis, lanes> last_run_{};
    std::map<stream::sink_slot, std::uint64_t> fenced_in_; ///< the generation
};

/// What kafka_sink::acquire and kafka_sink::commit do: each slot keeps a producer.
class per_group_link final : public kafka_link {
public:
    using kafka_link::kafka_link;

private:
    struct slot_state {
        kafka_thread thread;
        std::optional<outbox_step> waiting, current;
        kind next = kind::read;
        bool has_fenced = false;  ///< for the current step
        stream::sink_key own_key; ///< the last that the producer has found or written
        millis backoff_end{0};
    };

    void drop_waiting() override {
        for (auto& each : slots_) each.second.waiting.reset();
    }
    void push(sized_step next) override { slots_[next.step.slot].waiting = std::move(next.step); }
    void run_threads() override {
        for (auto& [slot, state] : slots_) {
            if (!state.current && state.waiting && on_.now() >= state.backoff_end) {
                state.current = std::exchange(state.waiting, std::nullopt);
                state.next = is_commit(state) ? kind::read : kind::fence;
                state.has_fenced = false;
            }
            if (!state.current) continue;
            const auto outcome =
                client_.perform(state.thread, {state.next, slot}, {&*state.current}, false);
            if (outcome) proceed(state, *outcome);
        }
    }

    static bool is_commit(const slot_state& state) {
        return state.current->kind == stream::step_kind::commit;
    }
    void proceed(slot_state& state, const kafka_outcome& outcome) {
        if (state.next == kind::read) return on_read(state, outcome);
        if (state.next == kind::abort || (state.next == kind::fence && outcome.failure))
            return fail(state);
        const bool is_overtaken =
            state.next == kind::check && (outcome.is_open || outcome.key != state.current->from);
        if (outcome.failure || is_overtaken) {
            state.next = kind::abort;
        } else if (state.next == kind::fence) {
            state.has_fenced = true;
            state.next = kind::read;
        } else if (state.next == kind::commit) {
            ++on_.seen["commit by a producer for each group"];
            answer(state, state.own_key = state.current->to);
        } else {
            state.next = state.next == kind::write ? kind::check : kind::commit;
        }
    }
    void on_read(slot_state& state, const kafka_outcome& outcome) {
        if (outcome.failure || (outcome.is_open && state.has_fenced)) return fail(state);
        if (state.has_fenced) state.own_key = outcome.key;
        if (outcome.is_open || outcome.key != state.own_key) state.thread.producer.reset();
        if (!outcome.is_open && (!is_commit(state) || outcome.key != state.current->from))
            return answer(state, outcome.key);
        state.next = state.thread.producer ? kind::write : kind::fence;
    }
    void answer(slot_state& state, const stream::sink_key& key) {
        answers_.push_back({*std::exchange(state.current, std::nullopt), key});
    }
    void fail(slot_state& state) {
        state.thread.producer.reset();
        state.backoff_end = on_.now() + backoff;
        answer(state, {});
        answers_.back().failure = std::make_exception_ptr(stream::store_failure("failed"));
    }

    std::map<stream::sink_slot, slot_state> slots_;
};

/// In a mixed job, about half of the workers have a producer for each group.
inline std::unique_ptr<sink_link> link_to(stage& on, const std::shared_ptr<kafka_model>& kafka,
                                          bool is_mixed) {
    if (is_mixed && on.one_in(2)) return std::make_unique<per_group_link>(on, kafka);
    return std::make_unique<sharing_link>(on, kafka);
}

inline std::shared_ptr<slotted_sink> attach_kafka(world& w, bool is_mixed) {
    auto sink = std::make_shared<slotted_sink>(w.around.judge);
    w.around.attach = [&w, is_mixed, kafka = std::make_shared<kafka_model>(w, sink)] {
        return std::make_unique<outbox_rows>(w, link_to(w, kafka, is_mixed));
    };
    return sink;
}

} // namespace checkpointer_simulation
