// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "features.hpp"
#include "head_link.hpp"
#include "transport.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Tells the operator of the problems that no single request or message shows. It decides nothing.
class diagnostics {
public:
    diagnostics(context& shared, const transport& peers, const head_link& link)
        : context_(shared), transport_(peers), link_(link), head_(link.current()) {
        if (peers.self.address.empty())
            shared.log(true, "no_address",
                       "this worker does not know its own address, so others cannot find it "
                       "through the store: give it --advertise, or give all workers a --seed");
    }

    /// The wait for a commit runs on through outages, new generations and longer timeouts.
    void on_commit() {
        stalled_at_ = never;
        context_.resolve("commit_overdue");
    }
    void expect_commit_after(duration wait) {
        stalled_at_ =
            (std::min)(stalled_at_,
                       context_.now + wait + (std::max)(head_.timeout(), context_.least_timeout()));
    }
    bool is_stalled() const { return context_.now >= stalled_at_; }
    void report_stall(std::uint64_t epoch, const std::vector<std::string>& waiting_for) {
        std::string cause = context_.first_problem(
            {"commit_lost", "commit_lost_elsewhere", "head_unreadable", "head_unwritable",
             "transfer_failed", "store_unwritable", "too_few_workers", "job_differs",
             "message_refused", "object_damaged", "store_slow", "restore_overdue"});
        if (cause.empty() && !waiting_for.empty()) cause = "it waits for " + listed(waiting_for);
        if (cause.empty() && !link_.is_answering()) cause = "the store does not answer";
        if (cause.empty())
            cause = "generation " + std::to_string(head_.generation) + " (" + head_.cause +
                    ") has yet to commit it";
        context_.report("commit_overdue", "the commit after epoch " + std::to_string(epoch) +
                                              " is overdue: " + cause);
    }

    void on_other_store(crdt::replica_id peer) {
        other_store_until_ =
            context_.now + context_.options.head_timeout + 4 * context_.options.roll_call;
        context_.report(
            "store_differs",
            transport_.name_of(peer) +
                " has this job's name and secret but another store, so the two never work "
                "together: stop the one on the wrong store, or give a copy a secret of its own");
    }
    /// Only a change of the head shows that the members are alive.
    void check_peers(bool has_contact) {
        if (context_.now >= other_store_until_) context_.resolve("store_differs");
        const duration timeout = context_.options.head_timeout;
        if (has_contact || head_.members.empty() || link_.unchanged_for() > timeout) {
            last_contact_ = link_.clock();
            return context_.resolve("members_unreachable");
        }
        if (link_.clock() - link_.since_change() <= last_contact_ + timeout) return;
        const member_record& leader = head_.members.front();
        const std::string advice =
            leader.address.empty()
                ? leader.name + " has stored no address: give each worker --advertise"
                : "look for another secret, cluster label or job name, or blocked UDP to " +
                      leader.address;
        context_.report("members_unreachable",
                        "the job " + context_.options.job +
                            " goes on in the store, but no member answers this worker: " + advice);
    }

    void log_generation() {
        context_.log(false, "generation",
                     "generation " + std::to_string(head_.generation) + " (" + head_.cause +
                         ") is at epoch " + std::to_string(head_.epoch) +
                         ", members: " + std::to_string(head_.members.size()) +
                         (head_.is_member(transport_.self.id) ? "" : "; this worker stands by"));
    }
    void log_replay_after(std::uint64_t epoch) {
        context_.log(true, "stopped_uncommitted",
                     "this worker stops without a last commit: the input after epoch " +
                         std::to_string(epoch) + " is replayed");
    }
    void log_unadded_inputs() {
        if (context_.inputs.to_add().empty() || head_.sequence == 0) return;
        context_.log(true, "stopped_uncommitted",
                     "this worker stops before it has added " + new_inputs_text(context_));
    }

    void on_failure(const notice& known, std::string reason) {
        // A read that is under way may have been answered before.
        failure_ = failure{
            {known.generation, known.last_epoch()}, context_.head_reads + 2, std::move(reason)};
    }
    /// Peers close their connections after the last commit, and may hear of it before this worker.
    /// So a failure in a last epoch is logged once that epoch's fate is known. `known` is null
    /// unless this worker is a member.
    void log_failure(const notice* known, bool has_ended) {
        if (!failure_) return;
        const auto [generation, last_epoch] = failure_->last_epoch;
        const bool is_current = known != nullptr && known->generation == generation;
        const bool is_planned = (is_current && known->kind != epoch_kind::regular) ||
                                head_.has_in_history(failure_->last_epoch);
        const bool may_commit = last_epoch != 0 && is_current && !has_ended;
        if (!is_planned && may_commit && context_.head_reads < failure_->after_read) return;
        context_.log(!is_planned, is_planned ? "generation_ended" : "processor_failed",
                     "generation " + std::to_string(generation) +
                         (is_planned ? " has committed its last epoch; the processor then said: "
                                     : " cannot go on: ") +
                         failure_->reason);
        failure_.reset();
    }

private:
    struct failure {
        head::epoch_name last_epoch;
        std::uint64_t after_read;
        std::string reason;
    };

    context& context_;
    const transport& transport_;
    const head_link& link_;
    const head& head_;
    time_point stalled_at_ = never, other_store_until_ = at_once;
    duration last_contact_{0};       ///< by the link's clock
    std::optional<failure> failure_; ///< until it is logged
};

} // namespace joinery::stream::detail::checkpointing
