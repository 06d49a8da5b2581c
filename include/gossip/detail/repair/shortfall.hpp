// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::gossip::detail {

/// Whether gossip may have missed something. While states change their roots always differ, so
/// this decides whether a repair is worth beginning.
///
/// State      how many members are still to be compared with; the intervals since an item came;
///            the gaps among the items received.
/// Invariant  a member counts once for each shortfall, so none can use up the others' turns.
class shortfall {
public:
    /// The comparisons with one member since the last shortfall.
    struct tally {
        std::uint32_t shortfall = 0;
        unsigned count = 0;
    };

    /// Something is missing here, or this member has something that no item carries. So many
    /// members are to be compared with, each up to `repeats` times.
    void note(unsigned members, unsigned repeats) {
        ++shortfalls_;
        due_ = (std::max)(due_, members);
        repeats_ = repeats;
    }
    bool needs_repair(const tally& with) const {
        return due_ != 0 && (with.shortfall != shortfalls_ || with.count < repeats_);
    }
    /// A repair has begun, or the two states have been found equal.
    void note_compared(tally& with, bool is_equal) {
        if (with.shortfall != shortfalls_) {
            with = {shortfalls_, 0};
            due_ -= due_ == 0 ? 0U : 1U;
        }
        with.count = is_equal ? repeats_ : with.count + 1;
    }
    /// In such an interval, any one member is compared with, for a loss that has left no trace.
    bool is_check_due() const { return intervals_ % period == 0; }

    bool items_arrive() const { return since_item_ < lull; }
    /// Whether items arrive, and none was given up lately. They may then bring what a repair does.
    bool gossip_works() const { return items_arrive() && since_loss_ >= lull; }

    /// Takes the items received and given up so far, and the gaps among them now. True if there is
    /// a new gap that has not closed in time.
    bool begin_interval(std::uint64_t items, std::uint64_t given_up, std::size_t gaps) {
        since_item_ = std::exchange(items_, items) != items ? 0 : since_item_ + 1;
        since_loss_ = std::exchange(given_up_, given_up) != given_up ? 0 : since_loss_ + 1;
        ++intervals_;
        known_gaps_ = (std::min)(known_gaps_, gaps);
        gap_age_ = gaps > known_gaps_ ? gap_age_ + 1 : 0;
        if (gap_age_ < gap_patience) return false;
        known_gaps_ = gaps;
        return true;
    }

private:
    // In intervals
    static constexpr std::uint64_t lull = 3, gap_patience = 8, period = 300;

    std::uint32_t shortfalls_ = 0;
    unsigned due_ = 0, repeats_ = 0;
    std::uint64_t intervals_ = 0;
    std::uint64_t items_ = 0, since_item_ = lull;
    std::uint64_t given_up_ = 0, since_loss_ = lull;
    std::size_t known_gaps_ = 0;
    std::uint64_t gap_age_ = 0;
};

} // namespace joinery::gossip::detail
