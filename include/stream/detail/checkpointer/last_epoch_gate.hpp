// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "head_link.hpp"
#include "messages.hpp"
#include "presence_check.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Holds back a last epoch until the members have checked their objects, and repaired the groups
/// that name a lost one. Their memory has the only copy of these, and a last epoch would drop it.
///
/// Invariant  each wait has a deadline on the link's clock, so an outage does not use it up.
class last_epoch_gate {
public:
    last_epoch_gate(context& shared, const head_link& link) : context_(shared), link_(link) {}

    /// The number of the latest check; 0 before the first.
    std::uint64_t check() const { return check_; }
    bool has_damage() const { return !damaged_.empty(); }
    bool is_open() const {
        if (!awaited_.empty()) return false;
        if (has_damage()) return repair_deadline_ && link_.clock() >= *repair_deadline_;
        return !needs_check();
    }
    /// A check is usually over by then, and a regular epoch would only delay the last one.
    time_point hold_until() const { return awaited_.empty() ? at_once : hold_until_; }

    void on_report(std::uint32_t index, bool has_damage, const check_state& state) {
        damaged_.erase(index);
        if (has_damage) damaged_.insert(index);
        if (state.check == check_) awaited_.erase(index);
        const bool has_progress =
            std::exchange(repair_steps_[index], state.repair_steps) < state.repair_steps;
        if (has_progress && repair_deadline_) repair_deadline_ = link_.clock() + timeout();
    }

    /// Returns whether a check has begun. A last epoch is wanted only after all have reported.
    bool advance(bool wants_last_epoch, bool has_open_epoch) {
        if (!awaited_.empty() && link_.clock() >= check_deadline_) abandon_check();
        // No last epoch can begin before the open one commits, so a check stays valid until then.
        if (!has_open_epoch && awaited_.empty() && valid_until_ == never)
            valid_until_ = context_.now + 2 * context_.options.roll_call;
        if (!has_open_epoch && !has_damage() && std::exchange(repair_deadline_, std::nullopt))
            ++repairs_;
        if (!wants_last_epoch) return false;

        // A joiner is out of sight during each roll call. A longer pause ends the planned change.
        if (link_.clock() - std::exchange(last_wanted_, link_.clock()) > max_pause()) {
            repairs_ = 0;
            repair_deadline_.reset();
        }
        const bool begins_check = needs_check() && !repair_deadline_ && link_.is_readable();
        if (begins_check) begin_check();
        if (has_damage() && !repair_deadline_) repair_deadline_ = link_.clock() + timeout();
        return begins_check;
    }

private:
    /// A store that keeps losing objects must not keep workers from stopping.
    static constexpr unsigned max_repairs = 3;

    duration timeout() const { return link_.current().timeout(); }
    /// A member whose listing hangs gives up first, and logs the reason.
    duration check_timeout() const {
        return (std::max)(timeout(), 2 * presence_check::listing_timeout);
    }
    duration max_pause() const { return timeout() + 2 * context_.options.roll_call; }
    bool needs_check() const { return context_.now >= valid_until_ && repairs_ < max_repairs; }

    void begin_check() {
        ++check_;
        for (const auto& each : repair_steps_) awaited_.insert(each.first);
        check_deadline_ = link_.clock() + check_timeout();
        hold_until_ = context_.now + (std::min)(context_.options.roll_call / 2, timeout() / 4);
        valid_until_ = never;
    }
    void abandon_check() {
        std::vector<std::string> names;
        for (const std::uint32_t index : std::exchange(awaited_, {}))
            names.push_back(link_.current().members.at(index).name);
        context_.log(true, "objects_unchecked",
                     "a last epoch may begin although the objects of " + listed(names) +
                         " are not known to exist: the check takes too long");
    }

    context& context_;
    const head_link& link_;
    std::map<std::uint32_t, std::uint64_t> repair_steps_; ///< of each member
    std::set<std::uint32_t> awaited_, damaged_;           ///< members
    std::uint64_t check_ = 0;
    time_point hold_until_ = at_once, valid_until_ = at_once;
    duration check_deadline_{0}, last_wanted_{0};
    std::optional<duration> repair_deadline_;
    unsigned repairs_ = 0; ///< for which this planned change has waited
};

} // namespace joinery::stream::detail::checkpointing
