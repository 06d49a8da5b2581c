// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "commands.hpp"

#include <extras/host.hpp>
#include <wire/codec.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::bench::replicas {

/// A gossip::replica whose client runs in the condition of host.run, once a turn.
template <class Table = table>
class in_loop {
public:
    in_loop(extras::host& machine, workload load)
        : load_(load), host_(machine), replica_(machine.identity()) {}

    void run() {
        const std::jthread reader([this] {
            for (;;) {
                command next = command::read();
                has_command_.wait(true);
                command_ = std::move(next);
                has_command_ = true;
                host_.wake();
            }
        });
        host_.run(replica_, [this] {
            turn();
            return false;
        });
    }

private:
    void turn() {
        if (has_command_ && command_.verb == "turns") times_turns_ = true;
        if (times_turns_ && turn_began_ != 0)
            longest_turn_ = std::max(longest_turn_, ns_of(CLOCK_THREAD_CPUTIME_ID) - turn_began_);
        if (const auto result = has_command_ ? obey() : std::nullopt) {
            answer(*result);
            has_command_ = false;
            has_command_.notify_one();
        }
        if (times_turns_) turn_began_ = ns_of(CLOCK_THREAD_CPUTIME_ID);
    }
    /// Nothing as long as the command takes more turns.
    std::optional<std::uint64_t> obey() {
        const std::string& verb = command_.verb;
        if (verb == "write") return write(command_.writes);
        if (verb == "live") return replica_.live_count();
        if (verb == "root") return replica_.root().lo;
        if (verb == "checksum") return checksum(replica_.state());
        if (verb == "repairs") return replica_.statistics().repair_sessions;
        if (verb == "snapshots") return replica_.statistics().replica->snapshots;
        if (verb == "turns") return std::exchange(longest_turn_, 0);
        if (verb == "encode") {
            const std::uint64_t began = ns_of(CLOCK_THREAD_CPUTIME_ID);
            const auto bytes = wire::encode(replica_.state());
            return bytes.empty() ? 0 : ns_of(CLOCK_THREAD_CPUTIME_ID) - began;
        }
        // "size N": when the state has so many keys
        if (replica_.state().size() < command_.writes.first) return std::nullopt;
        return ns_of();
    }
    /// As median_batch, which cannot wait here.
    std::optional<std::uint64_t> write(batches& left) {
        if (!tickets_.empty()) {
            const auto is_there = [&](gossip::ticket each) {
                return replica_.acknowledged(each, by_of(left.whom));
            };
            if (!std::ranges::all_of(tickets_, is_there)) return std::nullopt;
            times_.push_back(ns_of() - batch_began_);
            tickets_.clear();
        }
        if (left.count == 0) return percentile(std::exchange(times_, {}), 50);
        batch_began_ = ns_of();
        for (; left.count > 0 && tickets_.size() < left.flight; --left.count, ++left.first) {
            const crdt::stamp_t stamp = replica_.next_stamp(wall_ms());
            tickets_.push_back(replica_.update([&](Table& all, crdt::replica_id self) {
                return all.put(self, stamp, workload::key(load_.key_of(left.first)),
                               workload::value(left.first));
            }));
        }
        replica_.acknowledged(tickets_.front(), by_of(left.whom)); // peers are asked from now on
        return std::nullopt;
    }

    workload load_;
    extras::host& host_;
    gossip::replica<Table> replica_;
    command command_;
    std::atomic<bool> has_command_ = false; ///< and the loop's thread owns it
    std::vector<gossip::ticket> tickets_;
    std::vector<std::uint64_t> times_;
    std::uint64_t batch_began_ = 0;
    bool times_turns_ = false;
    std::uint64_t turn_began_ = 0;
    std::uint64_t longest_turn_ = 0;
};

} // namespace joinery::bench::replicas
