// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <type_traits>
#include <utility>

namespace joinery::stream::detail {

template <class Job, class Result, class... Parameter>
concept has_process = requires {
    static_cast<Result (Job::*)(Parameter...) const>(&Job::process);
} || requires { static_cast<Result (*)(Parameter...)>(&Job::process); };

/// Refuses a job whose process() takes the batch by value.
template <class Job, class Record>
void check_batch() {
    using batch = typename Job::batch;
    using result = decltype(std::declval<const Job&>().process(std::declval<batch&>(),
                                                               std::declval<Record&>()));
    constexpr bool takes_copy = has_process<Job, result, batch, Record> ||
                                has_process<Job, result, batch, const Record&> ||
                                has_process<Job, result, batch, Record&>;
    static_assert(std::is_empty_v<batch> || !takes_copy,
                  "a job's process() takes its batch by value, so its changes would be lost: take "
                  "it by reference");
}

} // namespace joinery::stream::detail
