// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gossip/event.hpp>
#include <gossip/peer.hpp>
#include <storage/records.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace shard_tests {

using joinery::gossip::duration;
using joinery::gossip::time_point;

inline std::uint64_t wall_ms(time_point now) {
    return 1'800'000'000'000 +
           static_cast<std::uint64_t>(now.time_since_epoch() / std::chrono::milliseconds(1));
}

/// A command or query adds its CPU time here, and its machine is then busy for so long.
inline duration& cpu_time() {
    static duration spent{0};
    return spent;
}

/// The records of one member. It outlives the member's processes.
struct disk {
    std::map<std::string, joinery::storage::stored_record> records;
    duration latency = std::chrono::milliseconds(1);
    bool is_full = false;
    bool is_stalled = false; ///< no write ends
    std::function<void(const joinery::storage::store_request&)> before_write = {};
    std::uint64_t births = 0;
    std::uint64_t writes = 0;

    /// Returns the record's birth.
    std::uint64_t apply(const joinery::storage::store_request& write) {
        using kind = joinery::storage::store_request::kind;
        ++writes;
        if (write.what != kind::append) records.erase(write.name);
        if (write.what == kind::erase) return 0;
        auto& its = records[write.name];
        if (its.born == 0) its = {write.name, {}, ++births, true};
        its.bytes.insert(its.bytes.end(), write.bytes.begin(), write.bytes.end());
        return its.born;
    }
    /// The next start finds copied files, as each start on a database does.
    void copy_files() {
        for (auto& [name, each] : records) each.born = ++births;
    }
    std::vector<joinery::storage::stored_record> read_all() const {
        std::vector<joinery::storage::stored_record> all;
        all.reserve(records.size());
        for (const auto& [name, each] : records) all.push_back(each);
        return all;
    }
};

/// A node and its disk, as an engine of testing::network. Writes under way are lost with it.
template <class Node>
struct machine {
    Node node;
    std::shared_ptr<shard_tests::disk> disk;
    std::vector<joinery::gossip::event> events = {};
    std::deque<std::pair<time_point, joinery::storage::store_request>> under_way = {};
    std::optional<duration> skew = {}; ///< of its wall clock; without one it has none
    std::uint64_t ticks = 0;
    duration overhead{0}; ///< of each turn of the loop around the node
    duration longest_tick{0};
    std::optional<time_point> busy_until = {};
    bool is_sending = true; ///< what a tick has made leaves at its end
    std::vector<std::pair<std::string, std::vector<std::byte>>> inbox = {};

    joinery::gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                                     time_point now) {
        if (!busy_until) return node.receive(from, datagram, now);
        inbox.emplace_back(from, std::vector(datagram.begin(), datagram.end()));
        return {};
    }
    void tick(time_point now) {
        if (now < busy_until) return;
        if (!std::exchange(is_sending, true)) return void(busy_until = now + duration(1));
        busy_until.reset();
        for (const auto& [from, datagram] : std::exchange(inbox, {}))
            node.receive(from, datagram, now);
        for (; !under_way.empty() && under_way.front().first <= now; under_way.pop_front()) {
            const auto& write = under_way.front().second;
            if (disk->before_write) disk->before_write(write);
            if (disk->is_stalled) break;
            if (disk->is_full && write.what != joinery::storage::store_request::kind::erase)
                node.failed(write.id);
            else
                node.stored(write.id, disk->apply(write));
        }
        if (skew) node.observe_wall(wall_ms(now + *skew));
        run_node(now);
        while (auto write = node.poll_store())
            under_way.emplace_back(now + disk->latency, std::move(*write));
        while (auto event = node.poll_event()) events.push_back(std::move(*event));
    }
    void run_node(time_point now) {
        cpu_time() = overhead;
        int left = 9;
        do {
            ++ticks;
            node.tick(now);
        } while (--left > 0 && cpu_time() == duration() && node.next_deadline() <= now);
        if (cpu_time() == duration()) return;
        longest_tick = (std::max)(longest_tick, cpu_time());
        busy_until = now + cpu_time();
        is_sending = false;
    }
    time_point next_deadline() const {
        if (busy_until) return *busy_until;
        const time_point own = node.next_deadline();
        if (under_way.empty() || disk->is_stalled) return own;
        return (std::min)(own, under_way.front().first);
    }
    std::optional<joinery::gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return is_sending ? node.poll_outgoing(buffer) : std::nullopt;
    }

    std::size_t count(joinery::gossip::event_kind kind) const {
        return static_cast<std::size_t>(
            std::ranges::count(events, kind, &joinery::gossip::event::kind));
    }
};

} // namespace shard_tests
