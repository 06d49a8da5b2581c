// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/checkpointer_options.hpp"

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::extras::detail {

/// Tells for which key groups a sink's thread is inside the program's write function. Any thread
/// may use it, and a row takes no lock.
class write_watch {
public:
    /// Lives as long as one call of the function.
    class call {
    public:
        call(write_watch& watch, std::uint32_t group)
            : is_writing_(watch.is_writing_[group % watch.is_writing_.size()]) {
            is_writing_.store(true, std::memory_order_relaxed);
        }
        call(const call&) = delete;
        call& operator=(const call&) = delete;
        ~call() { is_writing_.store(false, std::memory_order_relaxed); }

    private:
        std::atomic<bool>& is_writing_;
    };

    /// The least of them.
    std::optional<std::uint32_t> writing_group() const {
        for (std::uint32_t group = 0; group < is_writing_.size(); ++group)
            if (is_writing_[group].load(std::memory_order_relaxed)) return group;
        return std::nullopt;
    }

private:
    using flags = std::vector<std::atomic<bool>>;

    flags is_writing_ = flags(stream::checkpointer_options::max_key_groups);
};

} // namespace joinery::extras::detail
