// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../datagram/member.hpp"

#include <bit>
#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// A thousand times the logarithm to base 10, good to about 3 %; 0 for n < 2.
inline std::uint64_t log10_milli(std::uint64_t n) {
    if (n < 2) return 0;
    const auto whole = static_cast<unsigned>(std::bit_width(n)) - 1;
    const std::uint64_t base = std::uint64_t{1} << whole;
    return 301 * whole + 301 * (n - base) / base;
}

/// The members of whom others are to hear that they are there, or that they do not answer.
///
/// State      their numbers, and how often each was told.
/// Invariant  at most `most`: what was told most gives way, and comparing rosters finds it.
/// Cost       O(most) a message.
/// Source     SWIM, Das et al. 2002.
class hint_queue {
public:
    static constexpr std::size_t most = 256;

    void start(member_id of) {
        stop(of);
        if (all_.size() >= most) all_.pop_back();
        all_.insert(all_.begin(), {of, 0});
    }
    void stop(member_id of) {
        all_.erase_if([&](const entry& each) { return each.whom == of; });
    }
    bool empty() const { return all_.empty(); }

    /// Calls f(member_id), the least told first, which says whether there was room for it.
    template <class F>
    void tell(std::size_t members, F&& f) {
        const auto limit = static_cast<unsigned>(4 * (log10_milli(members + 1) + 999) / 1000 + 2);
        for (entry& each : all_) {
            if (!f(each.whom)) break;
            ++each.times;
        }
        all_.erase_if([&](const entry& each) { return each.times >= limit; });
        // Only those just told are out of order, and by one.
        for (std::size_t next = 1; next < all_.size(); ++next)
            for (std::size_t at = next; at > 0 && all_[at].times < all_[at - 1].times; --at)
                std::swap(all_[at], all_[at - 1]);
    }

private:
    struct entry {
        member_id whom;
        unsigned times;
    };
    containers::column<entry> all_;
};

} // namespace joinery::gossip::detail
