// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/detail/shared/footprint.hpp"

#include <type_traits>

namespace joinery::stream::detail {

template <class Job, class Record, class Batch = typename Job::batch>
concept copies_batch = requires {
    static_cast<void (Job::*)(Batch, Record) const>(&Job::process);
} || requires { static_cast<void (*)(Batch, Record)>(&Job::process); };

/// Makes the compiler warn of a job whose process() takes the batch by value.
template <class Job, class Record>
void check_batch() {
    crdt::detail::warn_if_lost<Job, !std::is_empty_v<typename Job::batch> &&
                                        copies_batch<Job, Record>>();
}

} // namespace joinery::stream::detail
