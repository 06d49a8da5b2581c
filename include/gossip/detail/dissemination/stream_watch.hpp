// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::gossip::detail {

/// Whether a stream of items explains why states differ that were equal before. Repair would then
/// find what is in flight, and fetch it a second time.
///
/// State      intervals since many items passed, and since this state last equalled another; the
///            pulls that had been given up by then.
/// Invariant  a stream explains nothing once a pull was given up, nor for the last tenth of every
///            300 intervals: what no advert tells of is repaired under an endless stream, too.
class stream_watch {
public:
    /// `items` were made or received so far, and `retries` of them were pulled again.
    void begin_interval(std::uint64_t items, std::uint64_t retries = 0) {
        since_retry_ = retries != retries_ ? 0 : since_retry_ + 1;
        retries_ = retries;
        since_many_ = items - items_ >= many_items ? 0 : since_many_ + 1;
        since_any_ = items != items_ ? 0 : since_any_ + 1;
        items_ = items;
        ++since_equal_;
    }
    void note_equal(std::uint64_t pulls_given_up) {
        since_equal_ = 0;
        given_up_ = pulls_given_up;
    }
    bool explains(std::uint64_t pulls_given_up) const {
        return since_many_ < lull && pulls_given_up == given_up_ &&
               since_equal_ % period < period - period / 10;
    }
    /// Whether items pass, however few, and none is known to be lost. Retries in a fast stream
    /// mean that a queue overflows; in a slow one they may only mean a slow disk.
    bool may_explain(std::uint64_t pulls_given_up) const {
        const bool overflows = since_many_ < lull && since_retry_ < lull;
        return since_any_ < lull && !overflows && pulls_given_up == given_up_;
    }

private:
    static constexpr std::uint64_t many_items = 64; ///< in one interval
    static constexpr std::uint64_t lull = 3;        ///< intervals that end a stream
    static constexpr std::uint64_t period = 300;

    std::uint64_t items_ = 0;
    std::uint64_t since_many_ = lull;
    std::uint64_t retries_ = 0;
    std::uint64_t since_retry_ = lull;
    std::uint64_t since_any_ = lull;
    std::uint64_t since_equal_ = 0;
    std::uint64_t given_up_ = 0;
};

} // namespace joinery::gossip::detail
