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

/// Passes each call to its part. What follows from a call happens in the next turn.
class core_impl final : public core {
public:
    core_impl(const gossip::config& settings, std::uint64_t seed, checkpointer_options options,
              summary_merger merge)
        : all_(settings, seed, std::move(options), merge) {}

    std::optional<member::event> poll() override {
        if (all_.end) return std::exchange(has_ended_, true) ? std::nullopt : all_.end;
        if (std::exchange(all_.owes_standby, false)) {
            all_.unconfirmed = 0; // the processor may drop a restore that is under way
            return checkpoint_standby{current().generation};
        }
        if (!all_.part) return std::nullopt;
        auto next = all_.part->poll();
        if (next && std::holds_alternative<checkpoint_restore<summary_bytes>>(*next))
            all_.unconfirmed = current().generation;
        return next;
    }
    bool can_poll() const override {
        if (all_.end) return !has_ended_;
        return all_.owes_standby || (all_.part && all_.part->can_poll());
    }
    void confirm_restore(std::uint64_t generation) override {
        all_.note_response(generation);
        if (member* own = part_in(generation)) own->confirm_restore();
    }
    bool submit(std::uint64_t generation, std::uint64_t epoch, member::snapshot state) override {
        member* own = part_in(generation);
        return own != nullptr && own->submit(epoch, std::move(state));
    }
    void confirm_commit(std::uint64_t generation, std::uint64_t epoch) override {
        if (member* own = part_in(generation)) own->confirm_commit(epoch);
    }
    void fail(std::uint64_t generation, std::string reason) override {
        all_.note_response(generation);
        const member* own = part_in(generation);
        if (own != nullptr && !own->has_failed()) all_.fail(std::move(reason));
    }
    void request_epoch() override {
        if (member* own = part_in(current().generation)) own->request_epoch();
    }
    void add_input(std::string name) override {
        if (!current().inputs.contains(name)) all_.with.inputs.insert(std::move(name));
        is_due_ = true;
    }
    void stop() override { is_due_ = all_.with.is_stopping = true; }

    std::optional<request> poll_request() override { return take_first(all_.with.requests); }
    void answered(request done) override {
        counted_.requests += done.what == request::kind::erase ? done.keys.size() : 1;
        if (done.result.ok() && done.value)
            (done.what == request::kind::put ? counted_.bytes_written : counted_.bytes_read) +=
                done.value->size();
        if (done.result.outcome > storage::outcome::conflict) ++counted_.failed_requests;
        all_.answers.push_back(std::move(done));
        is_due_ = true;
    }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) override {
        const gossip::receipt made = all_.network.receive(from, datagram, now);
        if (!all_.network.calls.empty() || !all_.network.letters.empty()) all_.turn(now);
        return made;
    }
    void tick(time_point now) override {
        is_due_ = false;
        all_.network.tick(now);
        all_.turn(now);
    }
    time_point next_deadline() const override {
        return is_due_ ? all_.with.now : all_.next_deadline();
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) override {
        return all_.network.poll_outgoing(buffer);
    }
    std::optional<gossip::event> poll_event() override { return take_first(all_.network.events); }
    void observe_wall(std::uint64_t ms) override { all_.with.wall_ms = ms; }
    void leave() override {
        if (!all_.end) all_.end = checkpoint_stopped{};
        all_.network.engine.leave();
    }

    std::optional<checkpointer_log_entry> poll_log() override {
        return take_first(all_.with.entries);
    }
    checkpointer_status status() const override {
        const head& at = current();
        checkpointer_status made = counted_;
        made.job = all_.with.options.job;
        made.generation = at.generation;
        made.cause = at.cause;
        for (const member_record& each : at.members) made.members.push_back(each.name);
        made.key_groups = all_.with.options.key_groups;
        made.epoch = (std::max)(all_.epoch, at.epoch);
        if (all_.part) {
            made.phase = all_.part->phase();
            made.own_groups = static_cast<std::uint32_t>(
                std::ranges::count(at.owners, at.index_of(all_.network.self.id)));
            if (all_.part->known().next) made.open_epoch = made.epoch + 1;
        }
        if (all_.end)
            made.phase =
                at.is_finished ? checkpointer_phase::finished : checkpointer_phase::stopped;
        if (made.epoch == at.epoch)
            made.waiting_for = all_.lead ? all_.lead->waiting_for() : at.waiting_for;
        made.epochs.assign(at.history.begin(), at.history.end());
        for (const kept_checkpoint& each : at.checkpoints)
            for (const std::string& name : each.savepoints)
                made.savepoints[name] = each.about.epoch;
        made.since_commit = all_.with.now - all_.committed;
        made.interval = all_.with.options.interval;
        made.timeout = at.timeout();
        made.delay = at.delay();
        for (const auto& each : all_.with.problems)
            if (!each.second.message.empty()) made.problems.push_back(each.second.message);
        return made;
    }
    std::vector<gossip::peer> members() const override { return all_.network.engine.members(); }
    gossip::statistics statistics() const override { return all_.network.engine.statistics(); }

private:
    const head& current() const { return all_.link.current(); }
    member* part_in(std::uint64_t generation) {
        is_due_ = true;
        return all_.part && !all_.end && generation == current().generation ? &*all_.part : nullptr;
    }

    coordinator all_;
    checkpointer_status counted_;
    bool is_due_ = true;
    bool has_ended_ = false; ///< the processor has polled the final event
};

inline void check_options(const checkpointer_options& given) {
    const auto require = [](bool holds, const char* what) {
        if (!holds) throw std::invalid_argument(std::string("checkpointer: ") + what);
    };
    require(given.key_groups >= 1 && given.key_groups <= checkpointer_options::max_key_groups,
            "key_groups is 1 to 32,768");
    require(given.min_members >= 1 && given.keep >= 1, "min_members and keep are at least 1");
    require(given.object_bytes >= 1 && given.object_bytes <= max_value,
            "object_bytes is 1 byte to 16 MiB");
    require(given.metadata.size() <= 512, "metadata has at most 512 bytes");
    for (const duration each : {given.interval, given.epoch_timeout, given.head_timeout,
                                given.join_delay, given.roll_call})
        require(each >= std::chrono::milliseconds(1) &&
                    each <= std::chrono::milliseconds(max_wait_ms),
                "each time is 1 ms to 24 hours");
}

template <class>
std::unique_ptr<core> core::make(gossip::config settings, std::uint64_t seed,
                                 checkpointer_options options, summary_merger merge) {
    check_options(options);
    const auto metadata = bytes_of(options.metadata);
    settings.metadata.assign(metadata.begin(), metadata.end());
    settings.incarnation = seed; // each run is a new member
    settings.state_name = "checkpointer of " + options.job;
    settings.max_messages = 1;
    settings.dissemination = settings.repair = false;
    return std::make_unique<core_impl>(settings, seed, std::move(options), merge);
}

} // namespace joinery::stream::detail::checkpointing
