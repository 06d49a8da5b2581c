// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/checkpoint_request.hpp"
#include "../../../../stream/checkpointer.hpp"
#include "../../../../stream/checkpointer_options.hpp"
#include "../../../../stream/checkpointer_status.hpp"
#include "../../../host.hpp"
#include "../../system/wakeup.hpp"
#include "processor_problem.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

using stream::detail::checkpointing::copy_source;

/// What the loop calls of a stream::checkpointer, whatever its summary.
class checkpointer_port {
public:
    virtual ~checkpointer_port() = default;
    virtual component_port& component() = 0;
    virtual std::optional<stream::checkpoint_request> poll_request() = 0;
    virtual void answered(stream::checkpoint_request done) = 0;
    virtual std::optional<stream::checkpointer_log_entry> poll_log() = 0;
    virtual stream::checkpointer_status status() = 0;
    virtual bool can_poll() = 0;
    virtual void stop() = 0;
    virtual copy_source* source_of_copies() = 0;
};

/// A checkpointer as /status and /metrics see it. /readyz does not see these further problems.
template <class Checkpointer>
struct with_problems : Checkpointer {
    with_problems(const gossip::identity& who, stream::checkpointer_options options,
                  stream::detail::checkpointing::summary_codec codec)
        : Checkpointer(who, std::move(options), std::move(codec)) {}

    std::vector<processor_problem> processor_problems;

    stream::checkpointer_status status() const {
        stream::checkpointer_status all = Checkpointer::status();
        for (const processor_problem& problem : processor_problems) {
            all.problems.push_back(problem.text);
            all.problem_events.push_back(problem.event);
        }
        return all;
    }
};

template <class Checkpointer>
class checkpointer_ref final : public checkpointer_port {
public:
    explicit checkpointer_ref(with_problems<Checkpointer>& its) : its_(its), component_(its) {}

    component_port& component() override { return component_; }
    std::optional<stream::checkpoint_request> poll_request() override {
        return its_.poll_request();
    }
    void answered(stream::checkpoint_request done) override { its_.answered(std::move(done)); }
    std::optional<stream::checkpointer_log_entry> poll_log() override { return its_.poll_log(); }
    stream::checkpointer_status status() override { return its_.status(); }
    bool can_poll() override { return its_.can_poll(); }
    void stop() override { its_.stop(); }
    copy_source* source_of_copies() override {
        return stream::detail::checkpointing::copy_access::of(its_);
    }

private:
    Checkpointer& its_;
    component_ref<with_problems<Checkpointer>> component_;
};

/// All of shared_checkpointer that does not depend on the summary.
class checkpointer_thread {
public:
    using opener = containers::function_ref<std::shared_ptr<storage::key_value>()>;

    JOINERY_DECL static std::unique_ptr<checkpointer_thread> make(host& machine, bool has_journals,
                                                                  opener open);
    virtual ~checkpointer_thread() = default;

    /// The options within the limits of the store, and with the environment's warm-up timeout.
    virtual stream::checkpointer_options fitted(stream::checkpointer_options options) const = 0;
    /// Starts the loop, which uses the port until close(). While it is suspended, the host serves
    /// its pages, but the worker uses neither the network nor the store. A signal resumes it.
    virtual void run(checkpointer_port& port, bool is_suspended) = 0;
    virtual void resume() = 0;
    virtual void close() = 0;

    /// Queues a call to be made under the checkpointer's lock. What it throws comes out of poll.
    virtual void post(std::function<void()> call) = 0;
    /// Calls take() under that lock whenever there may be an event, until it returns true.
    virtual void poll(std::chrono::duration<double> timeout,
                      containers::function_ref<bool()> take) = 0;
    /// Calls f() under that lock, at once and after each turn of the loop, until it returns true.
    virtual void call_until(std::chrono::duration<double> timeout,
                            containers::function_ref<bool()> f) = 0;
    virtual void on_ready(std::function<void()> f) = 0;
    /// It is notified after each turn of the loop in which poll or poll_copy has something.
    virtual void set_wakeup(std::shared_ptr<wakeup> processor) = 0;
    virtual stream::checkpointer_status job_status() = 0;
    /// The checkpointer's, with each call under that lock.
    virtual copy_source* source_of_copies() = 0;
};

} // namespace joinery::extras::detail

#ifndef JOINERY_COMPILED
#include "checkpointer_thread.ipp"
#endif
