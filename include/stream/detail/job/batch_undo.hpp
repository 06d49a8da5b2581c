// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plain_value.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail {

/// Takes what a record that threw has left in a batch out of it again.
///
/// State      the batch as it was at the last bad record, and the good records since.
/// Cost       a bad record: one copy of the batch; a good one is processed twice at most. A batch
///            that is no plain value is built anew from all records since the last cut.
template <class Job>
class batch_undo {
public:
    using batch = typename Job::batch;

    void keep(std::string_view good) { since_.emplace_back(good); }

    void restore(Job& job, batch& spoilt) {
        if constexpr (is_plain_value<batch>()) {
            for (const std::string& each : since_) job.process(clean_, each);
            since_.clear();
            spoilt = batch(clean_);
        } else {
            spoilt = {};
            for (const std::string& each : since_) job.process(spoilt, each);
        }
    }

    /// A new batch begins.
    void clear() {
        since_.clear();
        clean_ = {};
    }

private:
    batch clean_{};
    std::vector<std::string> since_;
};

} // namespace joinery::stream::detail
