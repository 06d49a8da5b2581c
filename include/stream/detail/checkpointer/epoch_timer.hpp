// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "head_link.hpp"

#include <algorithm>
#include <cstdint>

namespace joinery::stream::detail::checkpointing {

/// Measures how long the next commit has been due, by the clock that stops in an outage. An epoch
/// counts from its begin, or from when it should have begun. A generation's first epoch counts from
/// the generation's start, so it includes the restore.
class epoch_timer {
public:
    epoch_timer(const context& shared, const head_link& link) : context_(shared), link_(link) {}

    /// This is negative between two epochs.
    duration elapsed() const { return link_.clock() - began_; }
    bool is_overdue() const { return elapsed() > link_.current().timeout(); }

    void on_generation() { began_ = link_.clock(); }
    void on_begin() { began_ = (std::min)(began_, link_.clock()); }
    void on_commit(epoch_kind kind) {
        // The epoch began before now, so the next one is due within the interval.
        began_ = link_.clock();
        if (kind == epoch_kind::regular) began_ += context_.options.interval;
    }

    /// A commit lowers the timeout by an eighth, but not below twice the time that it has taken.
    std::uint64_t timeout_after_commit_ms() const {
        const duration timeout = (std::max)({context_.least_timeout(), 2 * elapsed(),
                                             link_.current().timeout() * 7 / 8});
        return (std::min)(ms_of(timeout), max_wait_ms);
    }
    std::uint64_t timeout_after_expiry_ms() const {
        return (std::min)(2 * link_.current().timeout_ms, max_wait_ms);
    }

private:
    const context& context_;
    const head_link& link_;
    duration began_{0};
};

} // namespace joinery::stream::detail::checkpointing
