// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plain_value.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail {

/// Makes a batch fresh; one that has clear() may keep its memory.
template <class Batch>
void clear_batch(Batch& batch) {
    if constexpr (requires { batch.clear(); })
        batch.clear();
    else
        batch = {};
}

/// Takes what a record that threw has left in a batch out of it again.
///
/// State      the batch as it was at the last bad record, and the good records since.
/// Cost       a bad record: one copy of the batch; a good one is processed twice at most. A batch
///            that is no plain value is built anew from all records since the last cut.
template <class Job>
class batch_undo {
public:
    using batch = typename Job::batch;

    void keep(std::string_view good) {
        since_ += good;
        ends_.push_back(since_.size());
    }

    void restore(Job& job, batch& spoilt) {
        if constexpr (is_plain_value<batch>()) {
            process_again(job, clean_);
            since_.clear();
            ends_.clear();
            spoilt = batch(clean_);
        } else {
            spoilt = {};
            process_again(job, spoilt);
        }
    }

    /// A new batch begins.
    void clear() {
        since_.clear();
        ends_.clear();
        clean_ = {};
    }

private:
    void process_again(Job& job, batch& into) const {
        std::size_t begin = 0;
        for (const std::size_t end : ends_) {
            job.process(into, std::string_view(since_).substr(begin, end - begin));
            begin = end;
        }
    }

    batch clean_{};
    std::string since_; ///< the records, one behind the other
    std::vector<std::size_t> ends_;
};

} // namespace joinery::stream::detail
