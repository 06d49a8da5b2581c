// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../gossip/peer.hpp"
#include "../../stream/archive_request.hpp"
#include "../../stream/live_source.hpp"
#include "../live_sink.hpp"
#include "feed_pool.hpp"
#include "sink_thread.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// The worker of a live job with its source and its sink, as one component.
///
/// Invariant  a tick reads for some milliseconds at most and never waits for the sink, so that the
///            others get their answers.
template <class Worker, stream::live_source Source, live_sink Sink, class Rows>
class running_job {
public:
    /// `wake` is called in another thread when the sink has answered.
    running_job(Worker& worker, Source& source, Sink& sink, Rows rows, std::function<void()> wake,
                std::size_t threads)
        : worker_(worker),
          source_(source),
          sink_(sink),
          rows_(std::move(rows)),
          pool_(threads),
          thread_(std::move(wake)) {}

    void tick(gossip::time_point now) {
        worker_.tick(now);
        stream::serve_archive(worker_);
        exchange_steps(now);
        has_more_ = worker_.feed(source_, pool_);
        exchange_steps(now);
    }
    gossip::time_point next_deadline() const {
        return has_more_ ? (gossip::time_point::min)() : worker_.next_deadline();
    }
    /// Why the sink does not answer, at most once in ten seconds.
    std::optional<std::string> poll_failure() { return std::exchange(failure_, std::nullopt); }

    auto receive(std::string_view from, std::span<const std::byte> datagram,
                 gossip::time_point now) {
        return worker_.receive(from, datagram, now);
    }
    void observe_wall(std::uint64_t ms) { worker_.observe_wall(ms); }
    auto poll_outgoing(std::span<std::byte> buffer) { return worker_.poll_outgoing(buffer); }
    auto poll_store() { return worker_.poll_store(); }
    void stored(std::uint64_t id, std::uint64_t born) { worker_.stored(id, born); }
    void failed(std::uint64_t id) { worker_.failed(id); }
    auto poll_event() { return worker_.poll_event(); }
    void set_address(const std::string& address) { worker_.set_address(address); }
    void drain() { worker_.drain(); }
    bool is_drained() const { return worker_.is_drained(); }
    void leave() { worker_.leave(); }
    auto members() const { return worker_.members(); }
    auto statistics() const { return worker_.statistics(); }
    auto partition_statuses() const { return worker_.partition_statuses(); }
    auto live_status() const { return worker_.live_status(); }
    auto self() const { return worker_.self(); }

private:
    void exchange_steps(gossip::time_point now) {
        for (sink_thread::answer& each : thread_.take_answers()) {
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
            thread_.add(step->slot, [this, step] { return perform(sink_, *step, rows_); });
    }

    Worker& worker_;
    Source& source_;
    Sink& sink_;
    Rows rows_;
    feed_pool pool_;
    bool has_more_ = false;
    std::optional<std::string> failure_;
    gossip::time_point next_failure_{};
    sink_thread thread_; ///< the last member: it uses the others
};

} // namespace joinery::extras::detail
