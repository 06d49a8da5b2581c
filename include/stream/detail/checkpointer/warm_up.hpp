// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "announced_plan.hpp"
#include "failover_copies.hpp"
#include "follower.hpp"
#include "head_link.hpp"
#include "lineage.hpp"
#include "transitions.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Chooses the groups that this worker follows, and tells when it is warm. These are the groups
/// that the leader's plan would give it, and with has_failover_copies those that it would get if
/// any one member were lost.
///
/// Invariant  a wrong choice costs a longer restore, and nothing else.
class warm_up {
public:
    warm_up(context& shared, transport& peers, const head_link& link)
        : context_(shared), transport_(peers), link_(link), lineage_(peers.self.id) {}

    std::optional<follower> reader; ///< with the option, once the head has journals

    std::uint64_t lineage_of(std::uint64_t generation) const { return lineage_.of(generation); }
    /// A program that has never polled would never get warm, so nobody waits for it.
    bool has_polled() const { return has_polled_; }
    const rescale_plan* next_plan() const { return plan_.get(); }
    bool is_kept_by_plan() const {
        return reader && planned_members_.size() >= context_.options.min_members &&
               std::ranges::count(planned_members_, transport_.self.id) != 0;
    }
    /// While this holds, a rollout must not stop an old worker for this one.
    bool awaits_admission() const { return context_.now < admission_deadline_; }
    /// Whether the head must be read at the usual rate.
    bool needs_heads() const {
        return !planned_groups_.empty() || (reader && reader->awaits_head());
    }
    /// Whether the leader must tell all workers of the head that it has written.
    bool should_announce(const head& former) const {
        if (!reader || head_.epoch == former.epoch) return false;
        return !former.has_committed() || head_.epoch % lineage::announced_epochs == 0;
    }
    void describe(checkpointer_status& into) const {
        plan_.describe(into);
        if (!reader) return;
        into.copied_groups = static_cast<std::uint32_t>(followed_groups_.size());
        for (const std::uint32_t group : followed_groups_)
            into.copy_lag_bytes += reader->lag_of(group);
    }

    void on_head(const head& former, std::uint64_t known_epoch) {
        if (!context_.options.warm_up_timeout || !head_.has_journals()) return reader.reset();
        const bool is_new = !reader || head_.generation != former.generation;
        if (!reader) admission_deadline_ = context_.now + *context_.options.warm_up_timeout;
        if (head_.is_member(transport_.self.id)) admission_deadline_ = at_once;
        if (is_new) enter_generation(former, known_epoch);
        if (is_new || (head_.has_ties() && head_.inputs != former.inputs)) predict();
        if (reader) reader->on_head();
        failover_.on_head();
        is_due_ = true;
    }
    void on_plan(crdt::replica_id from, const call& received) {
        if (!plan_.on_call(from, received)) return;
        adopt_plan();
        if (!planned_groups_.empty()) is_due_ = true;
        transport_.send(from, {call::kind::progress, received.plan.name_in(head_), percent()});
    }
    void advance(std::size_t reserved_connections) {
        if (!reader) return;
        if (plan_.get() == nullptr) adopt_plan();
        reader->advance(reserved_connections);
    }

    // The processor. It follows only outside of restores.
    bool can_poll() const {
        if (!reader) return false;
        if (reader->is_fetching()) return reader->has_part();
        return began_ || needs_catch_up();
    }
    std::optional<copy_event> poll(bool may_follow) {
        has_polled_ = true;
        if (!may_follow || !reader) return std::nullopt;
        if (reader->is_fetching()) return reader->poll();
        if (const auto began = std::exchange(began_, std::nullopt))
            finish_catch_up(*reader, context_.now - *began);
        if (!needs_catch_up()) return std::nullopt;
        is_due_ = false;
        began_ = context_.now;
        followed_groups_ = failover_.add_to(planned_groups_, !awaits_move());
        return reader->begin(followed_groups_, lineage_.of(head_.generation));
    }

private:
    /// A restore that follows a catch-up takes about as long as that did.
    static constexpr std::chrono::seconds quick_catch_up{1};
    /// So that the leader finds all warm at once, although single catch-ups are slow.
    static constexpr std::chrono::seconds stays_warm{5};

    void enter_generation(const head& former, std::uint64_t known_epoch) {
        failover_.on_generation(former, lineage_.on_generation(former, known_epoch, head_));
        reader.emplace(context_, transport_, head_);
        planned_members_.clear();
        followed_groups_.clear();
        began_.reset();
    }
    void adopt_plan() {
        const std::vector<crdt::replica_id> members = plan_.members();
        if (std::exchange(planned_members_, members) == members || !reader) return;
        predict();
        if (planned_groups_.empty()) return;
        // A first load of other groups must not hold the plan up.
        group_set postponed;
        for (const std::uint32_t group : followed_groups_)
            if (!planned_groups_.contains(group) && !failover_.holds(group))
                postponed.insert(group);
        for (const std::uint32_t group : postponed) followed_groups_.erase(group);
        reader->skip(postponed);
    }
    void predict() {
        planned_groups_ = groups_gained(head_, planned_members_, transport_.self.id);
        warm_until_ = planned_groups_.empty() ? never : at_once;
        is_due_ = true;
        failover_.predict();
    }

    /// A worker on standby keeps what it has until a plan says what it needs.
    bool needs_catch_up() const {
        return is_due_ && (head_.is_member(transport_.self.id) || !planned_groups_.empty());
    }
    /// Whether a plan changes the members, or this worker's groups. One for new inputs may not.
    bool awaits_move() const {
        const rescale_plan* next = plan_.get();
        if (next == nullptr) return false;
        return !next->leavers.empty() || !next->joiners.empty() || !planned_groups_.empty();
    }
    void finish_catch_up(const follower& done, duration time) {
        failover_.on_catch_up(followed_groups_, done);
        const auto is_current = [&](std::uint32_t group) { return done.is_current(group); };
        if (time < quick_catch_up + 2 * link_.latency() &&
            std::ranges::all_of(planned_groups_, is_current))
            warm_until_ = (std::max)(warm_until_, context_.now + stays_warm);
    }
    /// Reading a byte and playing it count alike. Only a warm worker has 100.
    std::uint32_t percent() const {
        if (context_.is_stopping) return 0; // the leader has yet to plan without it
        if (context_.now < warm_until_ || !has_polled_ || !reader) return rescale_plan::warm;
        double total = 1, lag = 0;
        for (const auto& [group, journal] : head_.latest().journals) {
            if (!planned_groups_.contains(group)) continue;
            total += static_cast<double>(journal.size());
            lag += static_cast<double>(reader->lag_of(group)) -
                   static_cast<double>(reader->staged_bytes_of(group)) / 2;
        }
        return static_cast<std::uint32_t>((rescale_plan::warm - 1) * (1 - lag / total));
    }

    context& context_;
    transport& transport_;
    const head_link& link_;
    const head& head_ = link_.current();
    lineage lineage_;
    announced_plan plan_{context_, transport_, head_};
    failover_copies failover_{context_, head_, transport_.self.id};
    time_point admission_deadline_ = at_once;
    bool has_polled_ = false;

    // The present generation
    time_point warm_until_ = never;
    std::vector<crdt::replica_id> planned_members_;
    group_set planned_groups_, followed_groups_;
    std::optional<time_point> began_; ///< of the open catch-up
    bool is_due_ = false;
};

} // namespace joinery::stream::detail::checkpointing
