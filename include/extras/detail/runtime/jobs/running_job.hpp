// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/peer.hpp"
#include "../../../../stream/archive_request.hpp"
#include "../../../../stream/live_source.hpp"
#include "../../../live_sink.hpp"
#include "../component/component_ref.hpp"
#include "feed_schedule.hpp"
#include "sink_thread.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// The worker of a live job with its source and its sink, as one component.
///
/// Invariant  a tick reads for some milliseconds at most and never waits for the sink, so that the
///            others get their answers.
template <class Worker, stream::live_source Source, live_sink Sink, class Rows>
class running_job final : public component_ref<Worker> {
public:
    /// `wake` is called in another thread when the sink has answered.
    running_job(Worker& worker, Source& source, Sink& sink, Rows rows, std::function<void()> wake,
                feed_schedule pool)
        : component_ref<Worker>(worker),
          worker_(worker),
          source_(source),
          sink_(sink),
          rows_(std::move(rows)),
          pool_(pool),
          thread_(start_sink_thread(std::move(wake))) {}

    optional_calls calls() override {
        optional_calls all = component_ref<Worker>::calls();
        all.poll_failure = true;
        return all;
    }
    void tick(gossip::time_point now) override {
        worker_.tick(now);
        stream::serve_archive(worker_);
        exchange_steps(now);
        has_more_ = worker_.feed(source_, pool_);
        exchange_steps(now);
    }
    gossip::time_point next_deadline() override {
        return has_more_ ? (gossip::time_point::min)() : worker_.next_deadline();
    }
    /// The sink's latest error, at most once in ten seconds.
    std::optional<std::string> poll_failure() override {
        return std::exchange(failure_, std::nullopt);
    }
    std::uint64_t files_left_out() {
        std::uint64_t count = 0;
        if constexpr (requires { source_.files_left_out(0U); })
            for (std::uint32_t p = 0; p < source_.partitions(); ++p)
                count += source_.files_left_out(p);
        return count;
    }

private:
    void exchange_steps(gossip::time_point now) {
        for (sink_thread::answer& each : thread_->take_answers()) {
            if (each.key) {
                worker_.sink_has(each.slot, *each.key);
                has_more_ = true; // a partition may have paused for it
                continue;
            }
            worker_.sink_failed(each.slot);
            if (now < next_failure_) continue;
            failure_ = std::move(each.failure);
            next_failure_ = now + std::chrono::seconds(10);
        }
        while (const auto step = worker_.poll_step())
            thread_->add(step->slot, [this, step] { return perform(sink_, *step, rows_); });
    }

    Worker& worker_;
    Source& source_;
    Sink& sink_;
    Rows rows_;
    feed_schedule pool_;
    bool has_more_ = false;
    std::optional<std::string> failure_;
    gossip::time_point next_failure_{};
    std::unique_ptr<sink_thread> thread_; ///< the last member: it uses the others
};

} // namespace joinery::extras::detail
