// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/gossip/event.hpp>
#include <joinery/gossip/peer.hpp>
#include <joinery/gossip/storage.hpp>
#include <joinery/wire/random_seed.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace sharded {

// What is wrong with a machine. The network's faults apply to what it sends.
struct ailments {
    std::set<std::string> cut_off = {}; // addresses
    unsigned loss = 0;                  // percent; a quarter as many datagrams are duplicated
    unsigned delay_ms = 0;              // each datagram waits up to this long, which reorders them
    unsigned bytes_per_second = 0;      // 0: no limit
    unsigned disk_ms = 0;               // a write waits in memory, where SIGKILL loses it
    unsigned clock_percent = 100;       // the speed of the steady clock
    std::int64_t wall_ms = 0;           // added to the wall clock
};

// A component on a bad machine: it hides the calls by which a host gives it network, disk and time.
template <class Component>
class faulty : public Component {
    using time_point = joinery::gossip::time_point;
    using milliseconds = std::chrono::milliseconds;

public:
    using Component::Component;

    ailments has;
    std::map<std::string_view, std::uint64_t> hits; // datagrams and writes, by fault

    void jump(milliseconds ahead) { own_ += ahead; }

    joinery::gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                                     time_point now) {
        return Component::receive(from, datagram, advance(now));
    }
    void tick(time_point now) { Component::tick(advance(now)); }
    void observe_wall(std::uint64_t ms) {
        Component::observe_wall(ms + static_cast<std::uint64_t>(has.wall_ms));
    }
    time_point next_deadline() const {
        const time_point own = std::clamp(Component::next_deadline(), own_, own_ + longest_queue);
        time_point due = now_ + (own - own_) * 100 / has.clock_percent;
        if (!datagrams_.empty()) due = std::min(due, datagrams_.begin()->first);
        if (!writes_.empty()) due = std::min(due, writes_.front().first);
        return due;
    }

    std::optional<joinery::gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        while (const auto next = Component::poll_outgoing(buffer))
            send(next->to, buffer.first(next->size));
        if (datagrams_.empty() || datagrams_.begin()->first > now_) return std::nullopt;
        auto [to, bytes] = std::move(datagrams_.extract(datagrams_.begin()).mapped());
        std::ranges::copy(bytes, buffer.begin());
        return {{std::move(to), bytes.size()}};
    }
    std::optional<joinery::gossip::store_request> poll_store() {
        while (auto next = Component::poll_store()) {
            hit("slow-disk", has.disk_ms != 0);
            writes_.emplace_back(now_ + milliseconds(has.disk_ms), std::move(*next));
        }
        if (writes_.empty() || writes_.front().first > now_) return std::nullopt;
        auto first = std::move(writes_.front().second);
        writes_.pop_front();
        return first;
    }

private:
    static constexpr milliseconds longest_queue{500}; // of the link with a rate limit

    time_point advance(time_point now) {
        if (now_ != time_point()) own_ += (now - now_) * has.clock_percent / 100;
        now_ = now;
        return own_;
    }
    bool hit(std::string_view fault, bool does) {
        if (does) ++hits[fault];
        return does;
    }
    void send(const std::string& to, std::span<const std::byte> bytes) {
        hit("clock", has.clock_percent != 100 || has.wall_ms != 0);
        if (hit("cut", has.cut_off.contains(to)) || hit("loss", chance_() % 100 < has.loss)) return;
        time_point due = now_;
        if (has.bytes_per_second != 0) {
            if (hit("rate-limit", link_free_ > now_) && link_free_ > now_ + longest_queue) return;
            const std::chrono::microseconds takes(bytes.size() * 1'000'000 / has.bytes_per_second);
            due = link_free_ = std::max(link_free_, now_) + takes;
        }
        hit("delay", has.delay_ms != 0);
        for (int left = hit("duplicate", chance_() % 400 < has.loss) ? 2 : 1; left > 0; --left)
            datagrams_.emplace(due + milliseconds(chance_() % (has.delay_ms + 1)),
                               parcel{to, {bytes.begin(), bytes.end()}});
    }

    using parcel = std::pair<std::string, std::vector<std::byte>>;
    std::multimap<time_point, parcel> datagrams_; // by when they leave
    std::deque<std::pair<time_point, joinery::gossip::store_request>> writes_;
    time_point now_; // by the host's clock
    time_point own_; // by the component's
    time_point link_free_;
    std::mt19937_64 chance_{joinery::wire::random_seed()};
};

} // namespace sharded
