// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "open_epoch.hpp"
#include "roll_call.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// The first member's extra work in one generation: it begins epochs, and collects their shares.
///
/// Invariant  one epoch is open at a time. A notice tells only of commits that the head has.
class leader {
public:
    /// `at` follows the head.
    leader(context& shared, courier& network, const head& at)
        : with_(shared), network_(network), head_(at), open_(at) {}

    void take(crdt::replica_id from, report said) {
        const std::uint32_t index = head_.index_of(from);
        if (index == nobody) return;
        if (said.has_restored) restored_.insert(index);
        if (said.has_confirmed_last) confirmed_.insert(index);
        has_leaver_ = has_leaver_ || said.is_stopping;
        if (said.wanted <= open_.epoch() + 1) wanted_ = (std::max)(wanted_, said.wanted);
        if (said.epoch < open_.epoch() || (said.epoch == open_.epoch() && open_.has(index))) return;
        const std::string& name = head_.members[index].name;
        const auto refuse = [&](const std::string& why) {
            with_.report("message_refused", "the snapshot of epoch " + std::to_string(said.epoch) +
                                                " from " + name + " is refused: " + why);
        };
        if (said.epoch > open_.epoch()) return refuse("that epoch has not begun");
        if (const std::string fault = with_.fault_of(said.share.summary); !fault.empty())
            return with_.report("job_differs", name + " differs: " + fault);
        if (const std::string why = open_.add(head_, index, std::move(said.share)); !why.empty())
            return refuse(why);
        if (!open_.has_all()) return;
        complete_ = open_.joined(with_.merge);
        if (!complete_) refuse("it does not make a checkpoint with the others");
        if (complete_ && kind_) complete_->about.duration_ms = ms_of(with_.now - began_);
    }
    void take(crdt::replica_id from, const call& said) {
        if (standbys_) standbys_->take(from, said);
    }

    void advance() {
        const bool has_committed = head_.epoch >= open_.epoch();
        if (has_committed) {
            open_ = open_epoch(head_);
            with_.resolve("job_differs");
            kind_.reset();
            complete_.reset();
        }
        if (standbys_ && standbys_->is_stale()) standbys_.reset();
        if (!standbys_ && network_.live.size() >= head_.members.size())
            standbys_.emplace(with_, network_, head_.members);
        if (standbys_) standbys_->advance();
        if (begin_if_due() || has_committed) network_.post(head_.members, notice::of(head_, kind_));
    }
    time_point next_deadline() const {
        return may_begin() ? began_ + with_.options.interval : never;
    }

    /// The head that commits the open epoch, once that is complete.
    std::optional<head> commit() const {
        if (!complete_ || !kind_) return std::nullopt;
        head next = head_;
        kept_checkpoint made = *complete_;
        made.about.committed_ms = with_.wall_ms;
        // An input may have grown again since it was reported as ended.
        const bool goes_on = kind_ == epoch_kind::end && made.content.has_open_input();
        commit_epoch(next, std::move(made), goes_on ? epoch_kind::rescale : *kind_,
                     with_.options.keep);
        return next;
    }
    bool may_finish() const {
        return head_.kind == epoch_kind::end && confirmed_.size() == head_.members.size() &&
               !head_.has_new_input();
    }

    std::vector<std::string> waiting_for() const {
        const auto is_awaited = [&](std::uint32_t index) {
            if (restored_.size() < head_.members.size()) return !restored_.contains(index);
            if (head_.kind == epoch_kind::end) return !confirmed_.contains(index);
            return kind_ && !open_.has(index);
        };
        std::vector<std::string> names;
        for (std::uint32_t index = 0; index < head_.members.size(); ++index)
            if (is_awaited(index)) names.push_back(head_.members[index].name);
        return names;
    }

private:
    bool may_begin() const {
        return !kind_ && head_.kind == epoch_kind::regular && restored_.contains(0);
    }
    epoch_kind next_kind() const {
        const manifest& last = head_.latest();
        if (!head_.inputs.empty() && last.inputs.size() == head_.inputs.size() &&
            !last.has_open_input())
            return epoch_kind::end;
        const bool has_joiner = standbys_ && standbys_->has_joiner(head_);
        return has_leaver_ || has_joiner || head_.has_new_input() ? epoch_kind::rescale
                                                                  : epoch_kind::regular;
    }
    bool begin_if_due() {
        if (!may_begin()) return false;
        const epoch_kind kind = next_kind();
        if (kind == epoch_kind::regular && with_.now < next_deadline() && wanted_ < open_.epoch())
            return false;
        kind_ = kind;
        began_ = with_.now;
        return true;
    }

    context& with_;
    courier& network_;
    const head& head_;
    std::set<std::uint32_t> restored_, confirmed_;
    bool has_leaver_ = false;
    std::uint64_t wanted_ = 0;
    std::optional<roll_call> standbys_;

    open_epoch open_;
    std::optional<epoch_kind> kind_; ///< once it has begun
    time_point began_ = at_once;
    std::optional<kept_checkpoint> complete_;
};

} // namespace joinery::stream::detail::checkpointing
