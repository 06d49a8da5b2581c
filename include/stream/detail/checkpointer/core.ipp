// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "coordinator.hpp"
#include "core.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::stream::detail::checkpointing {

inline void require(bool holds, const char* what) {
    if (!holds) throw std::invalid_argument(std::string("checkpointer: ") + what);
}

/// Passes each call to its part. What follows from a call happens in the next turn.
class core_impl final : public core, copy_source {
public:
    core_impl(const gossip::config& settings, std::uint64_t seed, checkpointer_options options,
              summary_codec codec)
        : worker_(settings, seed, std::move(options), std::move(codec)) {}

    std::optional<member::event> poll() override {
        if (worker_.final_event)
            return std::exchange(has_ended_, true) ? std::nullopt : worker_.final_event;
        if (std::exchange(worker_.owes_standby, false)) {
            worker_.restore.reset(); // the processor may drop a restore that is under way
            return checkpoint_standby{current().generation};
        }
        if (!worker_.as_member) return std::nullopt;
        auto next = worker_.as_member->poll();
        if (next && std::holds_alternative<checkpoint_restore<summary_bytes>>(*next))
            worker_.restore.on_polled(current().generation);
        return next;
    }
    bool can_poll() const override {
        if (worker_.final_event) return !has_ended_;
        return worker_.owes_standby || (worker_.as_member && worker_.as_member->can_poll());
    }
    void fetch(std::uint64_t generation, const std::vector<std::uint32_t>& groups) override {
        if (member* own = member_of(generation)) own->journals_to_fetch().add(groups);
    }
    std::optional<checkpoint_part> poll_part(std::uint64_t generation) override {
        if (!is_fetching(generation)) return std::nullopt;
        std::optional<checkpoint_part> part = worker_.as_member->journals().poll();
        is_due_ = is_due_ || part.has_value();
        return part;
    }
    bool is_fetching(std::uint64_t generation) const override {
        return is_member_of(generation) && !worker_.as_member->journals().is_complete();
    }
    void confirm_restore(std::uint64_t generation) override {
        worker_.on_response(generation);
        if (member* own = member_of(generation)) own->confirm_restore();
    }
    bool submit(std::uint64_t generation, std::uint64_t epoch, member::snapshot state) override {
        member* own = member_of(generation);
        return own != nullptr && own->submit(epoch, std::move(state));
    }
    void confirm_commit(std::uint64_t generation, std::uint64_t epoch) override {
        if (member* own = member_of(generation)) own->confirm_commit(epoch);
    }
    void fail(std::uint64_t generation, std::string reason) override {
        worker_.on_response(generation);
        const member* own = member_of(generation);
        if (own != nullptr && !own->has_failed()) worker_.fail(std::move(reason));
    }
    void request_epoch() override {
        if (member* own = member_of(current().generation)) own->request_epoch();
    }
    void add_input(std::string name, std::optional<std::uint32_t> group) override {
        if (group) {
            require(!worker_.shared.options.tied_inputs.empty(),
                    "add_tied_input needs the option tied_inputs");
            require(*group < worker_.shared.options.key_groups, "no such key group");
            require(worker_.shared.inputs.tie(name, *group), "the input has another key group");
        }
        const auto& own = worker_.as_member;
        worker_.shared.inputs.add(std::move(name), current(),
                                  own ? own->submitted() : current().epoch + 1);
        is_due_ = true;
    }
    void forget_input(std::string name) override { worker_.shared.inputs.forget(std::move(name)); }
    void stop() override { is_due_ = worker_.shared.is_stopping = true; }

    copy_source* source_of_copies() override {
        return worker_.shared.options.warm_up_timeout ? this : nullptr;
    }
    std::uint64_t lineage_of(std::uint64_t generation) override {
        return worker_.copies.lineage_of(generation);
    }
    void fetch_from(std::uint64_t generation, const journal_offsets& offsets) override {
        if (member* own = member_of(generation)) own->journals_to_fetch().add_tails(offsets);
    }
    bool can_poll_copy() const override {
        return !worker_.copies.has_polled() || (may_follow() && worker_.copies.can_poll());
    }
    std::optional<copy_event> poll_copy() override {
        std::optional<copy_event> next = worker_.copies.poll(may_follow());
        is_due_ = is_due_ || next.has_value();
        return next;
    }
    void fetch_copies(std::uint64_t generation, const journal_offsets& offsets) override {
        auto& reader = worker_.copies.reader;
        if (reader && generation == current().generation) reader->fetch(offsets);
        is_due_ = true;
    }

    std::optional<request> poll_request() override { return pop_front(worker_.shared.requests); }
    void answered(request done) override {
        const bool is_check =
            done.what == request::kind::list && done.lane == request::purpose::state;
        if (is_check) ++counted_.requests; // it has tested the store, and then each key
        counted_.requests += is_check || done.what == request::kind::erase ? done.keys.size() : 1;
        if (done.result.ok() && done.value)
            (done.what == request::kind::put ? counted_.bytes_written : counted_.bytes_read) +=
                done.value->size();
        if (done.result.outcome > storage::outcome::conflict) ++counted_.failed_requests;
        worker_.answers.push_back(std::move(done));
        is_due_ = true;
    }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) override {
        const gossip::receipt result = worker_.peers.receive(from, datagram, now);
        if (!worker_.peers.calls.empty() || !worker_.peers.messages.empty()) worker_.turn(now);
        return result;
    }
    void tick(time_point now) override {
        is_due_ = false;
        worker_.peers.tick(now);
        worker_.turn(now);
    }
    time_point next_deadline() const override {
        return is_due_ ? worker_.shared.now : worker_.next_deadline();
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) override {
        return worker_.peers.poll_outgoing(buffer);
    }
    std::optional<gossip::event> poll_event() override { return pop_front(worker_.peers.events); }
    void observe_wall(std::uint64_t ms) override { worker_.shared.wall_ms = ms; }
    void leave() override {
        worker_.stop({});
        worker_.peers.engine.leave();
    }

    std::optional<checkpointer_log_entry> poll_log() override {
        return pop_front(worker_.shared.entries);
    }
    checkpointer_status status() const override {
        const head& stored = current();
        checkpointer_status result = counted_;
        result.job = worker_.shared.options.job;
        result.generation = stored.generation;
        result.cause = stored.cause;
        for (const member_record& each : stored.members) result.members.push_back(each.name);
        result.key_groups = worker_.shared.options.key_groups;
        result.epoch = (std::max)(worker_.epoch, stored.epoch);
        if (worker_.as_member) {
            result.phase = worker_.as_member->phase();
            result.own_groups = static_cast<std::uint32_t>(
                std::ranges::count(stored.owners, stored.index_of(worker_.peers.self.id)));
            if (worker_.as_member->known().next) result.open_epoch = result.epoch + 1;
            result.restore_bytes = worker_.as_member->journals().total_bytes();
            result.restored_bytes = worker_.as_member->journals().polled_bytes();
        }
        if (worker_.final_event)
            result.phase =
                stored.is_finished ? checkpointer_phase::finished : checkpointer_phase::stopped;
        result.waiting_for = worker_.waiting_for();
        result.epochs.assign(stored.history.begin(), stored.history.end());
        for (const kept_checkpoint& each : stored.checkpoints)
            for (const std::string& name : each.savepoints)
                result.savepoints[name] = each.about.epoch;
        result.since_commit = worker_.shared.now - worker_.committed;
        result.interval = worker_.shared.options.interval;
        result.timeout = stored.timeout();
        result.delay = stored.delay();
        for (const auto& [event, problem] : worker_.shared.problems) {
            if (problem.message.empty()) continue;
            result.problems.push_back(problem.message);
            result.problem_events.push_back(event);
        }
        result.stall_cause = worker_.shared.first_problem({"commit_overdue"});
        result.unready_cause = worker_.unready_cause();
        worker_.copies.describe(result);
        return result;
    }
    std::vector<gossip::peer> members() const override { return worker_.peers.engine.members(); }
    gossip::statistics statistics() const override { return worker_.peers.engine.statistics(); }

private:
    const head& current() const { return worker_.link.current(); }
    bool is_member_of(std::uint64_t generation) const {
        return worker_.as_member && !worker_.final_event && generation == current().generation;
    }
    bool may_follow() const {
        if (worker_.final_event || worker_.owes_standby) return false;
        return !worker_.as_member || worker_.as_member->phase() == checkpointer_phase::running;
    }
    member* member_of(std::uint64_t generation) {
        is_due_ = true;
        return is_member_of(generation) ? &*worker_.as_member : nullptr;
    }

    coordinator worker_;
    checkpointer_status counted_;
    bool is_due_ = true;
    bool has_ended_ = false; ///< the processor has polled the final event
};

inline void check_options(const checkpointer_options& given) {
    require(given.key_groups >= 1 && given.key_groups <= checkpointer_options::max_key_groups,
            "key_groups is 1 to 32,768");
    require(given.min_members >= 1 && given.keep >= 1, "min_members and keep are at least 1");
    require(given.object_bytes >= 1 && given.object_bytes <= max_value,
            "object_bytes is 1 byte to 16 MiB");
    require(given.metadata.size() <= 512, "metadata has at most 512 bytes");
    require(given.has_journals || !given.warm_up_timeout, "warm_up_timeout needs has_journals");
    require(given.warm_up_timeout || !given.has_failover_copies,
            "has_failover_copies needs warm_up_timeout");
    for (const auto& each : given.tied_inputs)
        require(each.second < given.key_groups, "an input is tied to a group beyond key_groups");
    for (const duration each :
         {given.interval, epoch_timeout_of(given), given.head_timeout, given.join_delay,
          given.roll_call, given.verify_interval, given.head_read_interval.value_or(given.interval),
          given.warm_up_timeout.value_or(given.interval)})
        require(each >= std::chrono::milliseconds(1) &&
                    each <= std::chrono::milliseconds(max_wait_ms),
                "each time is 1 ms to 24 hours");
}

template <class>
std::unique_ptr<core> core::make(gossip::config settings, std::uint64_t seed,
                                 checkpointer_options options, summary_codec codec) {
    check_options(options);
    const auto metadata = bytes_of(options.metadata);
    settings.metadata.assign(metadata.begin(), metadata.end());
    settings.incarnation = seed; // each run is a new member
    settings.state_name = "checkpointer of " + options.job;
    settings.max_messages = 1;
    settings.dissemination = settings.repair = false;
    return std::make_unique<core_impl>(settings, seed, std::move(options), std::move(codec));
}

} // namespace joinery::stream::detail::checkpointing
