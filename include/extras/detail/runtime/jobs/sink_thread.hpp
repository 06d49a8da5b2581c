// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_step.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace joinery::extras::detail {

/// Performs the steps of a job, one after the other, in a thread of its own.
class sink_thread {
public:
    struct answer {
        stream::sink_slot slot;
        std::optional<stream::sink_key> key; ///< none: a store_failure, and this is its text
        std::string failure;
    };

    /// Waits for the step that is being performed; the others are dropped.
    virtual ~sink_thread() = default;

    virtual void add(stream::sink_slot slot, std::function<stream::sink_key()> perform) = 0;
    /// Throws what a step has thrown, unless that was a store_failure.
    virtual std::vector<answer> take_answers() = 0;
};

/// `on_answer` is called in the thread.
template <class = void>
std::unique_ptr<sink_thread> start_sink_thread(std::function<void()> on_answer);

} // namespace joinery::extras::detail

#ifndef JOINERY_COMPILED
#include "sink_thread.ipp"
#endif
