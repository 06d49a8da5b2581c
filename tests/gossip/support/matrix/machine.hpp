// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "process.hpp"

#include <gossip/peer.hpp>

#include <limits>

namespace gossip_matrix {

/// What a machine has sent, with IP and UDP.
struct traffic {
    double datagrams = 0;
    double bytes = 0;
    double cross_zone_bytes = 0;
};

/// What testing::network takes for an engine: a disk, at most one process, and what that network
/// does not model of a link. Its datagrams have room for the headers of IP and UDP, so that these
/// count against an uplink.
class machine {
public:
    using time_point = joinery::gossip::time_point;

    speed pace;
    double downlink = 0; ///< MB/s; 0: unlimited
    std::size_t mtu = std::numeric_limits<std::size_t>::max();
    bool is_muted = false;
    std::size_t release_index = 0;
    traffic sent;

    machine(std::size_t node, const options& given, ledger& history)
        : pace{given.disk_time, 0ms, 0ms},
          node_(node),
          given_(given),
          history_(history),
          random_(given.seed * 1000 + node),
          last_arrivals_(given.nodes) {}

    /// Null if none runs.
    process* running() { return process_.get(); }
    const process* running() const { return process_.get(); }

    /// Precondition: none runs.
    void start(release make, duration now) {
        view& self = history_.add_view({node_, zone_of(node_), release_index != 0, now});
        const std::size_t seeds = given_.star != 0 ? given_.star : 3;
        member_setup setup;
        setup.options = given_.member;
        setup.name = address_of(node_);
        if (given_.zones > 1 && given_.named_zones) setup.zone = 'z' + std::to_string(self.zone);
        for (std::size_t seed = 0; seed < std::min(seeds, given_.nodes); ++seed)
            setup.seeds.push_back(address_of(seed));
        setup.expect = given_.nodes;
        setup.random_seed = (std::uint64_t{given_.seed} << 20U) + history_.view_count();
        setup.now = now;
        setup.files = files_.get();
        process_ = std::make_unique<process>(make, setup, given_, history_, self);
    }
    void kill(duration now) {
        if (!process_) return;
        process_->mark_killed(now);
        end_process();
    }
    void wipe_disk() { files_->clear(); }

    /// Of all processes that it has run.
    void add_statistics(named_numbers& sums) const {
        for (const auto& [name, count] : ended_statistics_) sums[name] += count;
        if (process_) process_->node().add_statistics(sums);
    }

    void receive(const std::string& from, std::span<const std::byte> packet, time_point now) {
        if (!process_ || packet.size() > mtu) return;
        const auto passed = pass_downlink(packet.size(), now.time_since_epoch());
        if (!passed) return;
        duration arrival = *passed + times(fraction(random_), given_.jitter);
        if (given_.jitter < 1ms) {
            duration& last = last_arrivals_[node_at(from)];
            arrival = last = std::max(arrival, last);
        }
        const auto bytes = packet.subspan(header_bytes);
        process_->deliver(arrival, {from, {bytes.begin(), bytes.end()}});
    }

    time_point next_deadline() const {
        return process_ ? time_point(process_->next_turn()) : time_point::max();
    }

    void tick(time_point now) {
        process_->turn(now.time_since_epoch(), pace, outbox_);
        if (process_->has_exited()) end_process();
    }

    std::optional<outgoing> poll_outgoing(std::span<std::byte> buffer) {
        while (!outbox_.empty()) {
            datagram next = std::move(outbox_.front());
            outbox_.pop_front();
            if (!given_.has_route(node_, node_at(next.peer))) continue;
            const std::size_t size = header_bytes + next.bytes.size();
            sent.datagrams += 1;
            sent.bytes += static_cast<double>(size);
            if (zone_of(node_at(next.peer)) != zone_of(node_))
                sent.cross_zone_bytes += static_cast<double>(size);
            if (size > mtu) continue;
            std::ranges::copy(next.bytes, buffer.subspan(header_bytes).begin());
            return outgoing{std::move(next.peer), size};
        }
        return std::nullopt;
    }

private:
    static constexpr std::size_t header_bytes = 28;

    std::size_t zone_of(std::size_t node) const { return given_.zone_of(node); }

    void end_process() {
        process_->node().add_statistics(ended_statistics_);
        process_->mark_ended();
        process_.reset();
    }

    /// When the packet is through; nothing if the queue is full.
    std::optional<duration> pass_downlink(std::size_t size, duration now) {
        if (downlink == 0) return now;
        if (downlink_free_ > now + given_.queue) return std::nullopt;
        const duration taken = times(static_cast<double>(size) / downlink, 1us);
        downlink_free_ = std::max(downlink_free_, now) + taken;
        return downlink_free_;
    }

    std::size_t node_;
    const options& given_;
    ledger& history_;
    joinery::gossip::random random_;
    std::unique_ptr<disk> files_ = std::make_unique<disk>(); // stays when the machine is moved
    std::unique_ptr<process> process_;
    named_numbers ended_statistics_;
    std::deque<datagram> outbox_;
    std::vector<duration> last_arrivals_; // by sender
    duration downlink_free_{};
};

} // namespace gossip_matrix
