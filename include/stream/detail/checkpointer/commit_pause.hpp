// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "context.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// Lets an operator change the head although commits follow each other faster than the operator's
/// read and write. The operator puts a sequence of the head under a key, and the leader pauses.
///
/// Cost       one small read in 10 s, and none unless the head has changed often meanwhile.
class commit_pause {
public:
    commit_pause(context& shared, const head& current)
        : context_(shared),
          head_(current),
          next_read_(shared.now + period),
          sequence_(current.sequence) {}

    bool is_active() const { return context_.now < end_; }

    void advance() {
        if (is_reading_ || context_.now < next_read_) return;
        next_read_ = context_.now + period;
        earlier_sequence_ = std::exchange(sequence_, head_.sequence);
        if (sequence_ - earlier_sequence_ < min_writes) return;
        is_reading_ = true;
        context_.requests.push_back({.lane = request::purpose::state,
                                     .key = context_.keys.of_pause(),
                                     .generation = head_.generation});
    }
    void answered(const request& done) {
        is_reading_ = false;
        std::uint64_t asked_at = 0;
        if (done.value)
            std::from_chars(done.value->data(), done.value->data() + done.value->size(), asked_at);
        if (asked_at <= earlier_sequence_ || asked_at > head_.sequence) return;
        sequence_ = head_.sequence;
        const duration shorter_timeout = (std::min)(context_.options.head_timeout, head_.timeout());
        end_ = context_.now + std::min<duration>(shorter_timeout, period) / 3;
    }

private:
    static constexpr auto period = std::chrono::seconds(10);
    static constexpr std::uint64_t min_writes = 6;

    context& context_;
    const head& head_;
    time_point next_read_, end_ = at_once;
    std::uint64_t sequence_, earlier_sequence_ = 0; ///< of the head, at the last two reads
    bool is_reading_ = false;
};

} // namespace joinery::stream::detail::checkpointing
