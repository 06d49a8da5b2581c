// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "context.hpp"

#include <cstdint>
#include <optional>

namespace joinery::stream::detail::checkpointing {

/// Measures this worker's restore. The time runs on through new generations until the processor
/// responds, so that frequent recoveries hide no hang.
class restore_timer {
public:
    explicit restore_timer(const context& shared) : context_(shared) {}

    /// How long the restore took, or has taken so far.
    duration elapsed() const { return began_ ? context_.now - *began_ : took_; }
    bool is_running() const { return began_.has_value(); }
    /// Whether the processor has polled a restore, and has not confirmed it.
    bool is_loading() const { return polled_generation_ != 0; }
    /// How long a restore has waited to be polled.
    duration ignored_for() const { return offered_ ? context_.now - *offered_ : duration(0); }

    void start() { began_ = began_.value_or(context_.now); }
    void on_downloaded() {
        if (!is_loading()) offered_ = offered_.value_or(context_.now);
    }
    void on_polled(std::uint64_t generation) {
        polled_generation_ = generation;
        offered_.reset();
    }
    /// The processor has confirmed a restore or failed in it. Returns false for any other call.
    bool on_response(std::uint64_t generation) {
        if (!is_loading() || generation != polled_generation_) return false;
        const duration took = elapsed();
        reset();
        took_ = took;
        return true;
    }
    void reset() {
        began_ = offered_ = std::nullopt;
        polled_generation_ = 0;
        took_ = {};
    }

private:
    const context& context_;
    std::optional<time_point> began_, offered_;
    std::uint64_t polled_generation_ = 0;
    duration took_{0};
};

} // namespace joinery::stream::detail::checkpointing
