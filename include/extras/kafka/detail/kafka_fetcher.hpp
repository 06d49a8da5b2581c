// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/system/task_thread.hpp"
#include "kafka_client.hpp"
#include "kafka_entry.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <librdkafka/rdkafka.h>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Reads ahead for all partitions, within one budget. librdkafka limits each queue by itself, so
/// all partitions share one, and a thread sorts its messages out. Any thread may use this.
///
/// State      for each partition a buffer: chunks of packed kafka_entry.
/// Invariant  a buffer has all that was fetched from its start on, up to where it was closed. It is
///            closed after an outage, or to make room for others; its reader then starts it again.
/// Cost       the budget, and twice what the client's queue holds.
class kafka_fetcher {
public:
    kafka_fetcher(const kafka_client& client, std::size_t budget)
        : client_(client), budget_(budget), queue_(rd_kafka_queue_new(client.handle().get())) {
        thread_.start([this] { run(); });
    }
    ~kafka_fetcher() {
        thread_.request_stop();
        wake();
        thread_.stop();
        for (const std::int32_t p : started_) rd_kafka_consume_stop(client_.topic(), p);
    }

    /// Empties the buffer, and fills it from `offset` on if there is one.
    void reset(std::int32_t p, std::optional<std::int64_t> offset = {}) {
        const auto held = thread_.lock();
        close(buffers_[p], 0);
        buffers_[p].start = offset;
        wake();
    }
    /// The next chunk; an empty one if none has come yet; nothing if none will.
    std::optional<std::string> take(std::int32_t p) {
        const auto held = thread_.lock();
        buffer& from = buffers_[p];
        if (from.chunks.empty()) {
            is_awaited_ = true;
            return from.is_open || from.start ? std::optional(std::string()) : std::nullopt;
        }
        std::string next = std::move(from.chunks.front());
        from.chunks.pop_front();
        from.size -= next.size();
        size_ -= next.size();
        if (size_ <= budget_) thread_.notify();
        return next;
    }
    /// Whether a partition may have to wait for its turn.
    bool has_backlog() const { return has_backlog_; }

private:
    static constexpr std::size_t chunk_size = 16U << 10U;
    static constexpr std::chrono::milliseconds pause{100};

    struct buffer {
        std::deque<std::string> chunks;
        std::size_t size = 0;
        std::optional<std::int64_t> start; ///< until the thread has passed it to the client
        bool is_open = false;
        std::optional<std::uint64_t> outages; ///< the client's count at the first chunk
    };

    void wake() {
        thread_.notify();
        rd_kafka_queue_yield(queue_.get());
    }
    void close(buffer& which, std::size_t kept) {
        for (; which.size > kept; which.chunks.pop_back()) {
            which.size -= which.chunks.back().size();
            size_ -= which.chunks.back().size();
        }
        which.is_open = false;
        which.outages.reset();
        has_changes_ = true;
    }

    void run() {
        const auto on_message = [](rd_kafka_message_t* message, void* self) {
            static_cast<kafka_fetcher*>(self)->add(*message);
        };
        while (wait_for_room()) {
            const bool has_changed = start_and_stop();
            received_ = 0;
            const int count = rd_kafka_consume_callback_queue(queue_.get(), kafka_timeout(pause),
                                                              on_message, this);
            end_chunk();
            has_backlog_ = count > 1000 || received_ > 16 * chunk_size;
            if (has_backlog_ || has_changed) client_.resume_fetching(started_);
        }
    }

    // Partitions that nobody reads, such as paused ones, must not keep the room from the others.
    bool wait_for_room() {
        auto held = thread_.lock();
        while (size_ > budget_ && !thread_.is_stopping()) {
            has_backlog_ = true;
            is_awaited_ = false;
            const std::size_t before = size_;
            thread_.wait_for(held, pause, [this] { return size_ <= budget_; });
            if (size_ != before || !is_awaited_) continue;
            const auto size_of = [](const auto& each) { return each.second.size; };
            while (size_ > budget_ / 2) {
                buffer& largest = std::ranges::max_element(buffers_, {}, size_of)->second;
                close(largest, largest.size / 2);
            }
        }
        return !thread_.is_stopping();
    }

    // Between two rounds of the queue, where the client drops what a stopped partition has left.
    bool start_and_stop() {
        const auto held = thread_.lock();
        if (!std::exchange(has_changes_, false)) return false;
        for (auto& [p, each] : buffers_) {
            if (!each.is_open && std::erase(started_, p) != 0)
                rd_kafka_consume_stop(client_.topic(), p);
            if (const auto offset = std::exchange(each.start, std::nullopt)) {
                each.is_open =
                    rd_kafka_consume_start_queue(client_.topic(), p, *offset, queue_.get()) == 0;
                if (each.is_open) started_.push_back(p);
            }
        }
        return true;
    }

    void add(const rd_kafka_message_t& message) {
        if (message.partition != chunk_of_ || chunk_.size() >= chunk_size) end_chunk();
        chunk_of_ = message.partition;
        kafka_entry::pack(message, chunk_);
    }
    void end_chunk() {
        if (chunk_.empty()) return;
        const auto held = thread_.lock();
        buffer& to = buffers_[chunk_of_];
        const bool is_final = kafka_is_final(kafka_entry(chunk_).head.error); // it comes only once
        const std::uint64_t outages = client_.outages();
        if (to.outages && to.outages != outages && !is_final) close(to, to.size);
        if (to.is_open) {
            to.outages = outages;
            to.chunks.push_back(chunk_);
            to.size += chunk_.size();
            size_ += chunk_.size();
        }
        received_ += chunk_.size();
        chunk_.clear();
    }

    const kafka_client& client_;
    std::size_t budget_;
    kafka_owned<rd_kafka_queue_t, rd_kafka_queue_destroy> queue_;
    std::vector<std::int32_t> started_;
    std::string chunk_;
    std::int32_t chunk_of_ = 0;
    std::size_t received_ = 0; ///< bytes of this round
    std::atomic<bool> has_backlog_ = false;
    // The lock of thread_ guards all that follows.
    std::map<std::int32_t, buffer> buffers_;
    std::size_t size_ = 0;
    bool has_changes_ = false;
    bool is_awaited_ = false; ///< a reader has found its buffer empty
    task_thread thread_;
};

} // namespace joinery::extras::detail
