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

    joinery::gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                                     time_point now) {
        return node.receive(from, datagram, now);
    }
    void tick(time_point now) {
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
        int left = 9;
        do {
            ++ticks;
            node.tick(now);
        } while (--left > 0 && node.next_deadline() <= now);
        while (auto write = node.poll_store())
            under_way.emplace_back(now + disk->latency, std::move(*write));
        while (auto event = node.poll_event()) events.push_back(std::move(*event));
    }
    time_point next_deadline() const {
        const time_point own = node.next_deadline();
        if (under_way.empty() || disk->is_stalled) return own;
        return (std::min)(own, under_way.front().first);
    }
    std::optional<joinery::gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return node.poll_outgoing(buffer);
    }

    std::size_t count(joinery::gossip::event_kind kind) const {
        return static_cast<std::size_t>(
            std::ranges::count(events, kind, &joinery::gossip::event::kind));
    }
};

} // namespace shard_tests
