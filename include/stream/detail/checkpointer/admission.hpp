// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "roll_call.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Chooses the members of the next generation from the replies of a roll call.
class admission {
public:
    /// `restore_timeout` is the timeout with which the present generation began. With
    /// `invited`, other standbys are admitted only if the job cannot do without them.
    admission(const roll_call& replies, const head& current, crdt::replica_id caller,
              std::size_t min_members, duration restore_timeout, bool is_overdue,
              const std::optional<std::set<crdt::replica_id>>& invited) {
        std::vector<const reply*> standbys;
        for (const member_record& each : current.members) {
            const auto found = replies.replies().find(each.id);
            if (found != replies.replies().end() && replies.is_eligible(found->second))
                chosen_.push_back(&found->second);
        }
        // The caller comes first, so that callers on two copies of a store write different heads.
        for (const auto& [id, each] : replies.replies())
            if (!current.is_member(id) && replies.is_eligible(each))
                standbys.insert(id == caller ? standbys.begin() : standbys.end(), &each);

        has_stragglers_ = drop_stragglers(standbys.size(), ms_of(restore_timeout));
        const bool are_invited =
            invited && !has_stragglers_ && keep_only(*invited, standbys, min_members);
        const bool has_vacancy = has_stragglers_ || (current.awaits_rescale() &&
                                                     chosen_.size() < current.members.size());
        // A process in a crash loop is new each time, so recovery alone admits nobody.
        const bool admits = !standbys.empty() && (chosen_.size() < min_members || has_vacancy ||
                                                  are_invited || replies.has_joiner());
        if (admits) chosen_.insert(chosen_.end(), standbys.begin(), standbys.end());
        // Only the caller is known to reach them all.
        choose_leader(is_overdue || admits ? std::optional(caller) : std::nullopt);
    }

    std::vector<member_record> members() const {
        std::vector<member_record> result;
        for (const reply* each : chosen_) result.push_back(each->worker);
        return result;
    }
    bool has_stragglers() const { return has_stragglers_; }

private:
    using reply = roll_call::reply;
    static constexpr std::uint64_t straggler_factor = 3;

    /// Returns false, and keeps all, if the invited are too few.
    bool keep_only(const std::set<crdt::replica_id>& invited, std::vector<const reply*>& standbys,
                   std::size_t min_members) const {
        std::vector<const reply*> kept = standbys;
        std::erase_if(kept, [&](const reply* it) { return !invited.contains(it->worker.id); });
        if (chosen_.size() + kept.size() < min_members) return false;
        standbys = std::move(kept);
        return true;
    }
    /// A slow restore differs from a hung one only beside the others. A standby counts as quick, so
    /// that it can replace a job's only member.
    bool drop_stragglers(std::size_t standbys, std::uint64_t timeout_ms) {
        if (chosen_.empty()) return false;
        std::vector<std::uint64_t> times(standbys, 0);
        for (const reply* each : chosen_) times.push_back(each->restore_ms());
        std::ranges::sort(times);
        const std::uint64_t usual = (std::max)(times[(times.size() - 1) / 2], timeout_ms);
        const auto is_straggler = [&](const reply* it) {
            return it->restore_ms() / straggler_factor > usual && it->state.is_loading;
        };
        return std::erase_if(chosen_, is_straggler) != 0;
    }
    /// The leader merges all summaries, so it is one of the members that know most fields: the
    /// preferred one, or else the oldest.
    void choose_leader(std::optional<crdt::replica_id> preferred) {
        if (chosen_.empty()) return;
        const auto leader = std::ranges::max_element(chosen_, {}, [&](const reply* it) {
            return std::pair(it->state.summary_fields, it->worker.id == preferred);
        });
        std::rotate(chosen_.begin(), leader, leader + 1);
    }

    std::vector<const reply*> chosen_;
    bool has_stragglers_ = false;
};

} // namespace joinery::stream::detail::checkpointing
