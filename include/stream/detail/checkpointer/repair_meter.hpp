// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "manifest.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// Counts the steps of a member's repair, for which the leader extends its wait. A step is a group
/// that is whole again, or appends to the damaged journals of a hundredth of their size.
///
/// Invariant  one repair has a bounded number of steps. Appends of a repair look like any others,
///            and a processor that repairs nothing must not delay a last epoch for ever.
class repair_meter {
public:
    std::uint64_t steps() const { return steps_; }

    /// Takes a valid share, and those of its groups that name a lost object.
    void update(const manifest& share, const std::set<std::uint32_t>& damaged) {
        const auto is_whole = [&](const auto& each) { return !damaged.contains(each.first); };
        const bool has_repaired_group = std::erase_if(journal_ends_, is_whole) != 0;
        for (const std::uint32_t group : damaged) measure(share, group);

        const bool has_appended = appended_ - appended_at_step_ > damaged_bytes_ / steps_per_copy &&
                                  appended_at_step_ < max_copies * damaged_bytes_;
        if (has_repaired_group || has_appended) {
            ++steps_;
            appended_at_step_ = appended_;
        }
        if (!damaged.empty()) return;
        counted_.clear();
        damaged_bytes_ = appended_ = appended_at_step_ = 0;
    }

private:
    static constexpr std::uint64_t steps_per_copy = 100;
    /// A repair appends the state once, beside the changes of the epochs that it takes.
    static constexpr std::uint64_t max_copies = 4;

    void measure(const manifest& share, std::uint32_t group) {
        const auto journal = share.journals.find(group);
        const bool has_journal = journal != share.journals.end();
        const std::uint64_t end = has_journal ? journal->second.end() : 0;
        if (counted_.insert(group).second) {
            journal_ends_[group] = end;
            if (has_journal) damaged_bytes_ += journal->second.size();
        } else if (const auto last = journal_ends_.find(group); last != journal_ends_.end()) {
            appended_ += end - std::exchange(last->second, end);
        }
    }

    std::uint64_t steps_ = 0;
    std::set<std::uint32_t> counted_;                     ///< groups, each once in a repair
    std::map<std::uint32_t, std::uint64_t> journal_ends_; ///< of those that are still damaged
    std::uint64_t damaged_bytes_ = 0; ///< of their journals, when the damage was found
    std::uint64_t appended_ = 0, appended_at_step_ = 0;
};

} // namespace joinery::stream::detail::checkpointing
