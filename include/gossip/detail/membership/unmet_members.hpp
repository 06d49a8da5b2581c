// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "this_member.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::gossip::detail {

/// Reports the members that others keep calling alive, and that answer no greeting. Helpers carry
/// probes but not greetings, so two members with a broken link between them never meet.
///
/// State      at most `max_entries` runs that were greeted after a hint.
/// Invariant  a run is reported once, until it has answered or the hints have ceased.
class unmet_members {
public:
    /// The member of this hint has just been greeted. `known` is its entry in the roster, if any.
    void on_greeting(this_member& self, const hint& target, const member* known) {
        if (known != nullptr && known->there) return; // it waits for admit(), or has left
        auto* const found = std::find_if(all_.begin(), all_.end(),
                                         [&](const entry& each) { return each.run == target.run; });
        if (found == all_.end()) {
            if (all_.size() < max_entries) all_.push_back({target.run, self.now(), self.now()});
            return;
        }
        found->last = self.now();
        if (found->is_reported || ++found->greetings < min_greetings) return;
        if (found->last - found->first < report_periods * self.settings.probe_interval) return;
        event warning;
        warning.kind = event_kind::member_unreachable;
        warning.address = target.address;
        if (known != nullptr) warning.name = known->known.name;
        self.events.tell(std::move(warning));
        found->is_reported = true;
    }
    void on_answer(const member& from) {
        all_.erase_if([&](const entry& each) { return each.run == from.run; });
    }
    void expire(const this_member& self) {
        const duration lifetime = expiry_periods * self.settings.probe_interval;
        all_.erase_if([&](const entry& each) { return self.now() - each.last > lifetime; });
    }

private:
    static constexpr std::size_t max_entries = 64;
    static constexpr unsigned min_greetings = 4;
    static constexpr int report_periods = 30;  ///< the hints of a crashed member cease sooner
    static constexpr int expiry_periods = 200; ///< rosters are compared several times in these

    struct entry {
        std::uint64_t run = 0;
        time_point first, last; ///< of the greetings
        unsigned greetings = 1;
        bool is_reported = false;
    };
    containers::column<entry> all_;
};

} // namespace joinery::gossip::detail
