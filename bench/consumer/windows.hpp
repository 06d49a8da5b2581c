// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "totals.hpp"

#include <extras/consumer_base.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::bench::consumers {

/// The job-wide windows that a sequential program makes of records with rising times.
class expected_windows {
public:
    struct window {
        std::string two_field_row, four_field_row;
        std::uint64_t closing_serial = 0; ///< of the record that closes it in its last partition
    };

    expected_windows(std::int32_t partitions, std::int64_t size_ms)
        : size_ms_(size_ms), present_(static_cast<std::size_t>(partitions)) {}

    /// The windows that all partitions have closed. The first starts at `size_ms`; none is empty.
    const std::vector<window>& closed() const { return closed_; }

    void add(std::uint64_t serial, std::int64_t time_ms, std::int32_t partition,
             std::string_view key, std::uint64_t amount) {
        const auto group = static_cast<std::uint32_t>(partition);
        const auto index = static_cast<std::size_t>(time_ms / size_ms_ - 1);
        if (index == closed_.size() + open_.size()) open_.emplace_back();
        open_.at(index - closed_.size())
            .add(extras::consumer_base<four_fields>::id_of(group), key, amount);
        if (present_[group] == index) return;
        present_[group] = index;
        while (closed_.size() < std::ranges::min(present_)) close_first(serial);
    }

private:
    void close_first(std::uint64_t serial) {
        const std::int64_t start_ms = (std::ssize(closed_) + 1) * size_ms_;
        const four_fields& all = open_.front();
        closed_.push_back({window_row(start_ms, two_fields{all.records, all.keys}),
                           window_row(start_ms, all), serial});
        open_.pop_front();
    }

    std::int64_t size_ms_;
    std::vector<std::size_t> present_; ///< for each partition, the window of its last record
    std::deque<four_fields> open_;
    std::vector<window> closed_;
};

} // namespace joinery::bench::consumers
