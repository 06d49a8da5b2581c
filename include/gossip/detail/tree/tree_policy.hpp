// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// Decides when the spanning tree pays, and when it fails: because this member cannot afford it,
/// or because the route through its parent stays slower than pulls.
///
/// State      counts of this interval's small items; countdowns that mark the cluster busy, flooded
///            or lossy; scores for late bundles and for poor intervals; the back-off.
/// Invariant  it sends nothing. Each change that the load causes lasts some intervals, and a
///            failure suspends the tree for twice as long as the one before.
class tree_policy {
public:
    /// Beyond this an interval, pulled items fill their datagrams too, and spread the load evenly.
    static constexpr std::size_t max_bytes = std::size_t{32} << 10U;

    /// A small item was made here, or has come for the first time.
    void on_item(std::size_t bytes) {
        if (++items_ >= least_items) busy_ = lasting;
        if ((bytes_ += bytes) > max_bytes) flooded_ = lasting;
    }
    /// A bundle has brought an item that was pulled meanwhile.
    void on_overtaken() { ++overtaken_; }
    void on_loss() { lossy_ = lasting; }
    /// The score rises while more than a third are late, which random loss rarely explains.
    void on_bundles(unsigned in_time, unsigned late) {
        score_ = (std::min)(score_ + 2 * late, max_score);
        score_ -= (std::min)(score_, in_time);
    }
    /// Whether a suspension begins.
    bool begin_interval(bool is_parent_poor) {
        const bool was_poor = pays() && (is_parent_poor || 4 * overtaken_ > items_);
        poor_ = was_poor ? poor_ + 2 : poor_ - (std::min)(poor_, 1U);
        items_ = bytes_ = overtaken_ = 0;
        for (unsigned* left : {&busy_, &flooded_, &lossy_, &suspended_})
            *left -= (std::min)(*left, 1U);
        if (suspended_ == 0 && ++calm_ > max_backoff) backoff_ = first_backoff;
        strained_ = 2 * score_ >= max_score ? strained_ + 1 : 0;
        score_ -= score_ / 4; // also while nothing is sent
        if (strained_ < 2 && poor_ < max_poor) return false;
        suspended_ = backoff_;
        backoff_ = (std::min)(2 * backoff_, max_backoff);
        score_ = strained_ = poor_ = 0;
        calm_ = 0;
        return true;
    }

    bool pays() const { return busy_ != 0 && flooded_ == 0; }
    bool has_losses() const { return lossy_ != 0; }
    bool is_suspended() const { return suspended_ != 0; }

private:
    static constexpr std::size_t least_items = 6; ///< an interval
    static constexpr unsigned max_score = 36;
    static constexpr unsigned max_poor = 100; ///< a dead parent is mostly replaced before
    // In intervals
    static constexpr unsigned lasting = 6, first_backoff = 300, max_backoff = 64 * first_backoff;

    std::size_t items_ = 0, bytes_ = 0, overtaken_ = 0;
    unsigned busy_ = 0, flooded_ = 0, lossy_ = 0, suspended_ = 0;
    unsigned score_ = 0, poor_ = 0;
    unsigned strained_ = 0; ///< intervals in a row
    unsigned backoff_ = first_backoff;
    std::uint64_t calm_ = 0; ///< intervals since the last suspension
};

} // namespace joinery::gossip::detail
