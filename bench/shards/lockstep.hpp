// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gossip/identity.hpp>
#include <gossip/peer.hpp>
#include <gossip/random.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

namespace joinery::bench::sharded {

/// Members that take turns, one each millisecond. A datagram arrives at once and a sync takes one
/// turn. Unlike testing::network it keeps and copies nothing, so the CPU time is the members'.
template <class Member>
class lockstep {
public:
    static constexpr std::chrono::milliseconds turn{1};

    std::size_t split_at = 0; ///< the members before this one reach only each other
    std::uint64_t bytes_sent = 0;

    std::size_t size() const { return all_.size(); }
    Member& operator[](std::size_t at) { return all_[at].member; }
    /// The member has been given something to do.
    void wake(std::size_t at) { all_[at].due = now_; }

    template <class... Options>
    void add(std::size_t expect, const Options&... chosen) {
        gossip::identity who;
        who.name = who.address = std::to_string(size());
        if (expect > 1) who.seeds = {size() == 0 ? "1" : "0"};
        who.secret.assign(32, std::byte{7});
        who.expect = expect;
        who.started_ms = 1'800'000'000'000;
        for (std::byte& each : who.entropy) each = static_cast<std::byte>(chance_.below(256));
        all_.push_back({Member(who, chosen...), who.address, now_, {}});
    }

    void step() {
        now_ += turn;
        for (std::size_t at = 0; at < size(); ++at)
            if (all_[at].due <= now_) serve(at);
    }
    void run_for(gossip::duration length) {
        for (const auto end = now_ + length; now_ < end; step()) {
            const auto next = std::ranges::min_element(all_, {}, &machine::due)->due;
            now_ = std::clamp(next, now_ + turn, (std::max)(end, now_ + turn)) - turn;
        }
    }

private:
    struct machine {
        Member member;
        std::string address;
        gossip::time_point due;
        std::vector<std::uint64_t> syncing;
    };

    void serve(std::size_t at) {
        auto& [member, address, due, syncing] = all_[at];
        for (const std::uint64_t id : syncing) member.stored(id);
        syncing.clear();
        member.tick(now_);
        while (const auto write = member.poll_store()) syncing.push_back(write->id);
        while (const auto next = member.poll_outgoing(buffer_)) {
            bytes_sent += next->size;
            std::size_t to = 0;
            std::from_chars(next->to.data(), next->to.data() + next->to.size(), to);
            if ((at < split_at) != (to < split_at)) continue;
            all_[to].member.receive(address, std::span(buffer_).first(next->size), now_);
            wake(to);
        }
        while (member.poll_event()) {}
        due = syncing.empty() ? member.next_deadline() : now_;
    }

    std::deque<machine> all_;
    gossip::random chance_{1};
    gossip::time_point now_{std::chrono::hours(1)};
    std::array<std::byte, 2048> buffer_{};
};

} // namespace joinery::bench::sharded
