// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_step.hpp"

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <vector>

namespace joinery::extras::detail {

template <class Step>
struct sized_step {
    Step step;
    std::size_t bytes = 0; ///< of its rows, as the checkpoint encodes them
};

template <class Step>
struct step_answer {
    Step step;
    stream::sink_key key = {};
    std::exception_ptr failure = {};
};

/// A sink with threads, which puts the steps of several slots into one transaction. No call waits
/// for the server. The destructor waits for the transactions under way.
template <class Step>
class shared_sink {
public:
    /// Any thread may call it.
    using answer_handler = std::function<void(std::vector<step_answer<Step>>)>;

    virtual ~shared_sink() = default;

    /// Names the slots that this worker owns in a generation, and drops the steps that wait.
    virtual void assign(std::uint64_t generation, const std::vector<stream::sink_slot>& owned) = 0;
    virtual void push(std::vector<sized_step<Step>> steps) = 0;
    virtual void drop_waiting() = 0;
};

/// A sink that can share transactions specialises this with a function start(), which returns a
/// shared_sink. A subclass or a wrapper does not match, so its commit() is never bypassed.
template <class Sink>
struct sink_sharing {
    static constexpr bool is_supported = false;
};

} // namespace joinery::extras::detail
