// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "job.hpp"

#include <extras/detail/runtime/consumer/job_aggregates.hpp>
#include <stream/checkpointer.hpp>

#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <variant>

namespace consumer_simulation {

/// A worker's checkpointer, with or without a summary, so that one network can have both. Like a
/// consumer's thread, it neither ticks nor receives before join().
class network_node {
    auto visit(auto f) { return std::visit(f, checkpoints_); }
    auto visit(auto f) const { return std::visit(f, checkpoints_); }

public:
    template <class Summary>
    explicit network_node(stream::checkpointer<Summary> checkpoints)
        : checkpoints_(std::move(checkpoints)) {}

    template <class Summary>
    stream::checkpointer<Summary>& checkpoints() {
        return std::get<stream::checkpointer<Summary>>(checkpoints_);
    }
    bool has_joined() const { return has_joined_; }
    void join() { has_joined_ = true; }

    void receive(std::string_view from, std::span<const std::byte> bytes, gossip::time_point now) {
        if (has_joined_) visit([&](auto& it) { it.receive(from, bytes, now); });
    }
    void tick(gossip::time_point now) {
        visit([&](auto& it) { it.tick(now); });
    }
    gossip::time_point next_deadline() const {
        if (!has_joined_) return gossip::time_point::max();
        return visit([](const auto& it) { return it.next_deadline(); });
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (!has_joined_) return std::nullopt;
        return visit([&](auto& it) { return it.poll_outgoing(buffer); });
    }
    std::optional<stream::checkpoint_request> poll_request() {
        if (!has_joined_) return std::nullopt;
        return visit([](auto& it) { return it.poll_request(); });
    }
    void answered(const stream::checkpoint_request& done) {
        visit([&](auto& it) { it.answered(done); });
    }
    std::optional<stream::checkpointer_log_entry> poll_log() {
        return visit([](auto& it) { return it.poll_log(); });
    }
    stream::checkpointer_status status() const {
        return visit([](const auto& it) { return it.status(); });
    }
    void stop() {
        visit([](auto& it) { it.stop(); });
    }
    void leave() {
        visit([](auto& it) { it.leave(); });
    }

private:
    template <class Totals>
    using with_totals = stream::checkpointer<extras::detail::job_summary<Totals>>;

    std::variant<stream::checkpointer<>, with_totals<totals>, with_totals<canary_totals>>
        checkpoints_;
    bool has_joined_ = false;
};

} // namespace consumer_simulation
