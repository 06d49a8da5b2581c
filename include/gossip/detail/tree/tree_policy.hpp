// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::gossip::detail {

/// Decides when the spanning tree pays, and when it fails: because this member cannot afford it,
/// or because the route through its parent stays slower than pulls.
///
/// State      counts of recent items; countdowns that mark the cluster busy, crowded, flooded
///            or lossy; scores for late bundles and for poor intervals; the back-off.
/// Invariant  it sends nothing. Each change that the load causes lasts some intervals, and a
///            failure suspends the tree for twice as long as the one before.
class tree_policy {
public:
    static constexpr std::size_t max_small = 400; ///< bytes of an item
    /// Beyond this an interval, pulled items fill their datagrams too, and spread the load evenly.
    static constexpr std::size_t max_bytes = std::size_t{32} << 10U;

    /// An item that fits a bundle was made here, or has come for the first time.
    void on_item(std::size_t bytes, std::size_t receivers, bool counts_large) {
        ++arrivals_;
        all_bytes_.latest += bytes;
        if (counts_large && arrivals_ >= least_items) busy_ = lasting;
        if (bytes > max_small) return;
        if (++items_.latest >= least_items) busy_ = lasting;
        if (items_.estimate() * receivers > max_pushes) crowded_ = lasting;
        if ((bytes_ += bytes) > max_bytes) flooded_ = lasting;
    }
    /// This member writes so often that each of its items joins many updates.
    void on_stream() { busy_ = crowded_ = lasting; }
    /// A bundle has brought an item that was pulled meanwhile.
    void on_overtaken() { ++overtaken_; }
    void on_loss() { lossy_ = lasting; }
    /// The score rises while more than a third are late, which random loss rarely explains.
    void on_bundles(unsigned in_time, unsigned late) {
        score_ = (std::min)(score_ + 2 * late, max_score);
        score_ -= (std::min)(score_, in_time);
    }
    /// Whether a suspension begins.
    bool begin_interval(bool is_route_poor) {
        const bool was_poor = pays() && (is_route_poor || 4 * overtaken_ > arrivals_);
        poor_ = was_poor ? poor_ + 2 : poor_ - (std::min)(poor_, 1U);
        items_.begin_interval();
        all_bytes_.begin_interval();
        arrivals_ = bytes_ = overtaken_ = 0;
        for (unsigned* left : {&busy_, &crowded_, &flooded_, &lossy_, &suspended_})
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
    /// Whether it can also carry items that are not small.
    bool has_room_for_large() const { return all_bytes_.estimate() <= max_bytes; }
    /// Whether a datagram for each item and member would cost too much.
    bool is_crowded() const { return crowded_ != 0; }
    bool has_losses() const { return lossy_ != 0; }
    bool is_suspended() const { return suspended_ != 0; }

private:
    /// A count for each interval. A chance peak hardly moves its estimate; a large one does.
    struct load {
        static constexpr std::size_t memory = 4; ///< intervals

        std::size_t latest = 0;
        std::size_t recent = 0; ///< `memory` times the moving average

        void begin_interval() {
            recent = recent * (memory - 1) / memory + std::exchange(latest, 0);
        }
        std::size_t estimate() const { return (std::max)(recent / memory, latest / 2); }
    };

    static constexpr std::size_t least_items = 6;  ///< an interval
    static constexpr std::size_t max_pushes = 136; ///< datagrams of the cluster in an interval
    static constexpr unsigned max_score = 36;
    static constexpr unsigned max_poor = 100; ///< a dead parent is mostly replaced before
    // In intervals
    static constexpr unsigned lasting = 6, first_backoff = 300, max_backoff = 64 * first_backoff;

    load items_, all_bytes_; ///< of the small items; of all
    std::size_t bytes_ = 0;  ///< of the small ones, in this interval
    std::size_t arrivals_ = 0, overtaken_ = 0;
    unsigned busy_ = 0, crowded_ = 0, flooded_ = 0, lossy_ = 0, suspended_ = 0;
    unsigned score_ = 0, poor_ = 0;
    unsigned strained_ = 0; ///< intervals in a row
    unsigned backoff_ = first_backoff;
    std::uint64_t calm_ = 0; ///< intervals since the last suspension
};

} // namespace joinery::gossip::detail
