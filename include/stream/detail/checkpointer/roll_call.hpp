// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "courier.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// Asks workers directly whether they are ready. SWIM also lists those that only others can reach,
/// and knows nothing of their store or processor.
class roll_call {
public:
    struct answer {
        member_record who;
        std::uint64_t standby_ms = 0;
    };

    /// Asks all live workers but these.
    roll_call(context& shared, courier& network, std::span<const member_record> except = {})
        : with_(shared),
          network_(network),
          silent_(network.live),
          number_(++shared.roll_calls),
          end_(shared.now + shared.options.roll_call) {
        for (const member_record& each : except) silent_.erase(each.id);
    }

    std::map<crdt::replica_id, answer> ready;

    bool is_over() const {
        return silent_.empty() || (with_.now >= end_ && rounds_ >= least_rounds);
    }
    bool is_stale() const { return with_.now > end_ + with_.options.roll_call; }
    /// Whether a worker that is no member has stood by for the head's delay.
    bool has_joiner(const head& at) const {
        return std::ranges::any_of(ready, [&](const auto& each) {
            return each.second.standby_ms >= at.delay_ms && at.index_of(each.first) == nobody;
        });
    }

    void advance() {
        if (is_over() || with_.now < next_round_) return;
        next_round_ = with_.now + with_.options.roll_call / 6;
        end_ = (std::max)(end_, rounds_++ < least_rounds ? next_round_ : end_);
        for (const auto& each : silent_) network_.send(each.first, {call::kind::question, number_});
    }
    void take(crdt::replica_id from, const call& said) {
        const auto at = silent_.find(from);
        if (said.number != number_ || at == silent_.end()) return;
        if (said.what == call::kind::ready) ready[from] = {std::move(at->second), said.standby_ms};
        silent_.erase(at);
    }

private:
    static constexpr unsigned least_rounds = 4; ///< so that a pause of the caller excludes nobody

    context& with_;
    courier& network_;
    std::map<crdt::replica_id, member_record> silent_;
    std::uint64_t number_;
    time_point end_, next_round_ = at_once;
    unsigned rounds_ = 0;
};

} // namespace joinery::stream::detail::checkpointing
