// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/message.hpp"
#include "detail/runtime/consumer/owned_message.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

namespace detail {
class source_port;
struct pushed_access;
} // namespace detail

/// The offset of each partition's next record; nothing for its beginning.
using partition_offsets = std::map<std::uint32_t, std::optional<std::uint64_t>>;

/// How an extras::consumer steers a client of your own. Only consumer::start and step call these.
struct pushed_source_callbacks {
    /// From now on push exactly these partitions, from these offsets. There may be none.
    std::function<void(const partition_offsets&)> seek;
    /// The offset of the client's next record. It lets the checkpoint pass what you do not push.
    std::function<std::optional<std::uint64_t>(std::uint32_t partition)> position = {};
    /// Without it, consumer::step waits while the queues are full.
    std::function<void(std::uint32_t partition, bool is_paused)> pause = {};
    /// The topic's present number, asked once a second.
    std::function<std::uint32_t()> partitions = {};
    /// Whether the topic has no record behind those that were pushed. Without it, a partition is
    /// never idle. With it and `pause`, the merge of a group's inputs waits for this one.
    std::function<bool(std::uint32_t partition)> caught_up = {};
};

/// One topic of a client of your own, such as a librdkafka consumer, as a source of an
/// extras::consumer. Push each record before the next call of consumer::step.
class pushed_source {
public:
    /// Partitions beyond the number are never read. Throws std::invalid_argument without `seek`.
    pushed_source(std::uint32_t partitions, pushed_source_callbacks callbacks)
        : partitions_(partitions), client_(std::move(callbacks)) {
        if (!client_.seek)
            throw std::invalid_argument("pushed_source: the callback seek is missing");
    }

    /// Copies the record. One that is behind the partition's offset, or of a partition that was not
    /// sought, is left to the worker that reads it in this generation.
    void push(std::uint32_t partition, const stream::message& record) {
        const auto found = queues_.find(partition);
        if (found == queues_.end() && !queues_.empty()) stray_ = partition;
        if (found == queues_.end() || record.offset < found->second.next) return;
        queue& own = found->second;
        own.next = record.offset + 1;
        const std::size_t size = own.records.emplace_back(record).memory();
        own.bytes += size;
        bytes_ += size;
        if (client_.pause && own.bytes > max_partition_bytes && !std::exchange(own.is_paused, true))
            client_.pause(partition, true);
    }

    // For the consumer.
    std::uint32_t partitions() const { return partitions_; }
    void refresh() {
        if (client_.partitions) partitions_ = (std::max)(partitions_, client_.partitions());
    }
    void assign(const partition_offsets& offsets) {
        for (const auto& [partition, each] : queues_)
            if (each.is_paused) client_.pause(partition, false);
        queues_.clear();
        bytes_ = 0;
        for (const auto& [partition, offset] : offsets)
            queues_[partition].next = offset.value_or(0);
        client_.seek(offsets);
    }
    std::optional<stream::message> poll_message(std::uint32_t partition) {
        queue& own = queues_.at(partition);
        if (std::exchange(own.is_first_polled, false)) {
            own.bytes -= own.records.front().memory();
            bytes_ -= own.records.front().memory();
            own.records.pop_front();
        }
        if (own.bytes <= max_partition_bytes / 2 && std::exchange(own.is_paused, false))
            client_.pause(partition, false);
        own.is_first_polled = !own.records.empty();
        return own.is_first_polled ? std::optional(own.records.front().get()) : std::nullopt;
    }
    /// Once at most.
    std::optional<std::string> poll_warning(std::uint32_t) {
        if (!stray_ || std::exchange(has_warned_, true)) return std::nullopt;
        return "a record of partition " + std::to_string(*stray_) +
               " was pushed, which was not sought: the client must read exactly what seek names";
    }
    bool ended(std::uint32_t) const { return false; }
    bool caught_up(std::uint32_t partition) const {
        return queues_.at(partition).records.empty() && client_.caught_up &&
               client_.caught_up(partition);
    }
    /// Whether to wait for this partition, although others fill up meanwhile.
    bool is_awaited(std::uint32_t partition) const {
        return client_.pause && client_.caught_up && !caught_up(partition);
    }
    bool is_congested() const { return !client_.pause && bytes_ > max_bytes; }
    /// Where reading would continue; nothing while records wait.
    std::optional<std::uint64_t> position(std::uint32_t partition) const {
        if (!client_.position || !queues_.at(partition).records.empty()) return std::nullopt;
        return client_.position(partition);
    }

protected:
    using port_factory = std::function<std::unique_ptr<detail::source_port>()>;

    /// For a source that keeps the records itself. A consumer reads through the port.
    pushed_source(port_factory make_port, std::uint32_t partitions)
        : partitions_(partitions), port_factory_(std::move(make_port)) {}

private:
    friend detail::pushed_access;

    static constexpr std::size_t max_partition_bytes = std::size_t{1} << 20U;
    static constexpr std::size_t max_bytes = std::size_t{16} << 20U;

    struct queue {
        std::deque<detail::owned_message> records;
        std::uint64_t next = 0; ///< the least offset that it takes
        std::size_t bytes = 0;
        bool is_first_polled = false, is_paused = false;
    };

    std::uint32_t partitions_;
    pushed_source_callbacks client_;
    std::map<std::uint32_t, queue> queues_;
    std::size_t bytes_ = 0;
    std::optional<std::uint32_t> stray_; ///< a partition
    bool has_warned_ = false;
    port_factory port_factory_;
};

} // namespace joinery::extras
