// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plain_value.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail {

/// Empties a batch. One that has clear() may keep its memory.
template <class Batch>
void clear_batch(Batch& batch) {
    if constexpr (requires { batch.clear(); })
        batch.clear();
    else
        batch = {};
}

/// Rolls back the partial effect on a batch of a record whose processing threw.
///
/// State      the batch as it was at the last bad record, and the good records since.
/// Cost       a bad record: one copy of the batch; a good one is processed twice at most. A batch
///            that is not a plain value is rebuilt from all records since the last checkpoint.
template <class Job>
class batch_undo {
public:
    using batch = typename Job::batch;

    void keep(std::string_view good) {
        records_ += good;
        ends_.push_back(records_.size());
    }

    void restore(Job& job, batch& tainted) {
        if constexpr (is_plain_value<batch>()) {
            reprocess(job, clean_);
            records_.clear();
            ends_.clear();
            tainted = batch(clean_);
        } else {
            tainted = {};
            reprocess(job, tainted);
        }
    }

    /// A new batch begins.
    void clear() {
        records_.clear();
        ends_.clear();
        clean_ = {};
    }

private:
    void reprocess(Job& job, batch& into) const {
        std::size_t begin = 0;
        for (const std::size_t end : ends_) {
            job.process(into, std::string_view(records_).substr(begin, end - begin));
            begin = end;
        }
    }

    batch clean_{};
    std::string records_; ///< concatenated
    std::vector<std::size_t> ends_;
};

} // namespace joinery::stream::detail
