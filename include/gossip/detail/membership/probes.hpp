// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../peer.hpp"
#include "../datagram/member.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace joinery::gossip::detail {

/// The members that are being asked whether they are there: first by this one, then by helpers.
///
/// State      for each what comes next, and when.
/// Invariant  a member is asked once at a time; at most `most` are.
/// Cost       O(members being asked).
/// Source     SWIM, Das et al. 2002.
class probes {
public:
    static constexpr std::size_t most = 1024; ///< so that a whole failed zone is asked at once
    enum class step : std::uint8_t { ping, ask_others, fail };
    struct due {
        member_id whom = nobody;
        step what = step::ping;
        unsigned helpers = 0; ///< that have said that they asked too
    };

    bool asks(member_id whom) const { return find(whom) != nullptr; }
    bool empty() const { return all_.empty(); }
    /// It is to be pinged at a time.
    void begin(member_id whom, time_point at) {
        if (!asks(whom) && all_.size() < most) all_.push_back({whom, step::ping, at, {}, 0});
    }
    /// It was pinged; answers take so long at most.
    void pinged(member_id whom, time_point now, duration patience) {
        probe* at = find(whom);
        if (at == nullptr) return; // too many are asked
        at->next = step::ask_others;
        at->when = now + patience;
        at->deadline = now + patience + patience + patience / 2;
    }
    void helped() {
        for (probe& each : all_) each.helpers += each.next == step::fail ? 1U : 0U;
    }
    void end(member_id whom) {
        all_.erase_if([&](const probe& each) { return each.whom == whom; });
    }
    /// What is to be done next; told once.
    std::optional<due> take(time_point now) {
        const auto at =
            std::min_element(all_.begin(), all_.end(),
                             [](const probe& a, const probe& b) { return a.when < b.when; });
        if (at == all_.end() || at->when > now) return std::nullopt;
        const due made{at->whom, at->next, at->helpers};
        if (at->next == step::fail) {
            all_.erase(at);
        } else {
            at->when = at->next == step::ping ? (time_point::max)() : at->deadline;
            at->next = step::fail;
        }
        return made;
    }
    time_point next_deadline() const {
        time_point next = (time_point::max)();
        for (const probe& each : all_) next = (std::min)(next, each.when);
        return next;
    }

private:
    struct probe {
        member_id whom;
        step next;
        time_point when;
        time_point deadline;
        unsigned helpers;
    };
    template <class Self>
    auto find(this Self& self, member_id whom) -> decltype(self.all_.data()) {
        const auto at = std::find_if(self.all_.begin(), self.all_.end(),
                                     [&](const probe& each) { return each.whom == whom; });
        return at == self.all_.end() ? nullptr : &*at;
    }

    containers::column<probe> all_;
};

} // namespace joinery::gossip::detail
