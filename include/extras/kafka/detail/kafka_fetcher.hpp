// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/system/task_thread.hpp"
#include "../../detail/system/wakeup.hpp"
#include "kafka_client.hpp"
#include "kafka_entry.hpp"
#include "kafka_watch.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <librdkafka/rdkafka.h>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Reads ahead for all partitions, within one budget. librdkafka limits each queue by itself, so
/// all partitions share one, and a thread sorts its messages out. Any thread may use this.
///
/// State      for each partition a buffer: chunks of packed kafka_entry.
/// Invariant  a buffer has all that was fetched from its start on, up to where it was closed. It is
///            closed to make room for others; its reader then starts it again. If the topic may
///            have been replaced between two chunks, the second or an earlier one is suspect.
/// Cost       the budget, and twice what the client's queue holds.
class kafka_fetcher {
public:
    struct chunk {
        std::string entries;
        bool is_suspect = false; ///< it follows an outage or a pause
    };

    kafka_fetcher(const kafka_client& client, kafka_watch& watch, std::size_t budget,
                  bool reads_headers)
        : client_(client),
          watch_(watch),
          budget_(budget),
          reads_headers_(reads_headers),
          queue_(rd_kafka_queue_new(client.handle().get())) {
        thread_.start([this] { run(); });
    }
    ~kafka_fetcher() {
        thread_.request_stop();
        wake();
        thread_.stop();
        for (const std::int32_t p : started_) client_.handle().stop_fetching(client_.topic(), p);
    }

    /// Empties the buffer, and fills it from `offset` on if there is one.
    void reset(std::int32_t p, std::optional<std::int64_t> offset = {}) {
        const auto held = thread_.lock();
        close(buffers_[p], 0);
        buffers_[p].start = offset;
        wake();
    }
    /// The next chunk; an empty one if none has come yet; nothing if none will.
    std::optional<chunk> take(std::int32_t p) {
        const auto held = thread_.lock();
        buffer& from = buffers_[p];
        if (from.chunks.empty()) {
            is_awaited_ = true;
            return from.is_open || from.start ? std::optional(chunk()) : std::nullopt;
        }
        chunk next = std::move(from.chunks.front());
        from.chunks.pop_front();
        from.size -= next.entries.size();
        size_ -= next.entries.size();
        if (size_ <= budget_) thread_.notify();
        return next;
    }
    /// The reader checks the partition now, which covers all chunks that have come so far.
    void clear_suspicion(std::int32_t p) {
        const auto held = thread_.lock();
        for (chunk& each : buffers_[p].chunks) each.is_suspect = false;
    }
    /// It is notified after each round that has brought chunks.
    void set_wakeup(std::shared_ptr<wakeup> readers) {
        const auto held = thread_.lock();
        readers_ = std::move(readers);
    }
    void wake_readers() {
        const auto held = thread_.lock();
        if (readers_) readers_->notify();
    }
    /// Whether a partition may have to wait for its turn.
    bool has_backlog() const { return has_backlog_; }

private:
    static constexpr std::size_t chunk_size = 16U << 10U;
    static constexpr std::chrono::milliseconds pause{100};
    /// The thread wakes this often, so that it can tell when the process was stopped.
    static constexpr std::chrono::milliseconds heartbeat{10};
    static constexpr std::uint64_t messages_per_yield = 64;
    static constexpr std::chrono::microseconds yield_period{500};
    /// A check would take as long as a slow fetch, so a busy machine must not cause one for each.
    static constexpr std::chrono::milliseconds max_pause_if_slow{500};

    /// When a chunk came, and the client's counts then.
    struct arrival {
        std::chrono::steady_clock::time_point time;
        std::uint64_t outages = 0;
        std::uint64_t slow_answers = 0;
    };
    struct buffer {
        std::deque<chunk> chunks;
        std::size_t size = 0;
        std::optional<std::int64_t> start; ///< until the thread has passed it to the client
        bool is_open = false;
        std::optional<arrival> last;
        std::chrono::steady_clock::duration longest_pause{}; ///< since the last chunk or the start
    };

    void wake() {
        thread_.notify();
        rd_kafka_queue_yield(queue_.get());
    }
    void close(buffer& which, std::size_t kept) {
        for (; which.size > kept; which.chunks.pop_back()) {
            which.size -= which.chunks.back().entries.size();
            size_ -= which.chunks.back().entries.size();
        }
        which.is_open = false;
        which.last.reset();
        has_changes_ = true;
    }

    void run() {
        const auto on_message = [](rd_kafka_message_t* message, void* self) {
            static_cast<kafka_fetcher*>(self)->add(*message);
        };
        while (wait_for_room()) {
            const bool has_changed = start_and_stop();
            received_ = 0;
            const int timeout = kafka_timeout(client_.fetches_by_id() ? pause : heartbeat);
            const int count =
                rd_kafka_consume_callback_queue(queue_.get(), timeout, on_message, this);
            end_chunk();
            if (received_ == 0)
                measure_pause();
            else
                wake_readers();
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
                client_.handle().stop_fetching(client_.topic(), p);
            if (const auto offset = std::exchange(each.start, std::nullopt)) {
                each.is_open =
                    client_.handle().start_fetching(client_.topic(), p, *offset, queue_.get());
                each.longest_pause = {};
                if (each.is_open) started_.push_back(p);
            }
        }
        return true;
    }

    // Call it once a round, after the queue was emptied. If the last round is long ago, the process
    // was stopped or the queue may have been full, and no fetch was there to see a deletion.
    void measure_pause() {
        const auto now = std::chrono::steady_clock::now();
        const auto gap = now - std::exchange(last_round_, now);
        if (gap <= kafka_client::max_pause || client_.fetches_by_id()) return;
        const auto held = thread_.lock();
        for (auto& [p, each] : buffers_) each.longest_pause = (std::max)(each.longest_pause, gap);
    }

    static bool is_error(rd_kafka_resp_err_t code) {
        return code != RD_KAFKA_RESP_ERR_NO_ERROR && code != RD_KAFKA_RESP_ERR__PARTITION_EOF;
    }
    // An error is a chunk of its own, which is never suspect.
    void add(const rd_kafka_message_t& message) {
        if (is_error(message.err) || message.partition != chunk_of_ || chunk_.size() >= chunk_size)
            end_chunk();
        chunk_of_ = message.partition;
        kafka_entry::pack(message, chunk_, reads_headers_);
        if (is_error(message.err)) end_chunk();
        if (++messages_ % messages_per_yield == 0) yield_to_parser();
    }
    // The client's thread allocates each message, and this one frees it. If they do so at the same
    // time, contention in glibc's allocator doubles the CPU time of both.
    void yield_to_parser() const {
        while (client_.is_parsing()) std::this_thread::sleep_for(yield_period);
    }
    void end_chunk() {
        if (chunk_.empty()) return;
        if (received_ == 0) measure_pause();
        const auto held = thread_.lock();
        buffer& to = buffers_[chunk_of_];
        if (to.is_open) {
            const bool is_suspect = !is_error(kafka_entry(chunk_).head.error) && note_arrival(to);
            to.chunks.push_back({chunk_, is_suspect});
            to.size += chunk_.size();
            size_ += chunk_.size();
        }
        received_ += chunk_.size();
        chunk_.clear();
    }
    // Returns whether the chunk is suspect.
    bool note_arrival(buffer& to) {
        const arrival now{std::chrono::steady_clock::now(), client_.outages(),
                          client_.slow_answers()};
        const std::optional<arrival> last = std::exchange(to.last, now);
        const auto tolerated = client_.is_slow() ? max_pause_if_slow : kafka_client::max_pause;
        return std::exchange(to.longest_pause, {}) > tolerated || (last && has_outage(*last, now));
    }
    bool has_outage(const arrival& from, const arrival& to) const {
        if (from.outages != to.outages) return true;
        return from.slow_answers != to.slow_answers &&
               !watch_.has_watched(static_cast<std::size_t>(chunk_of_), from.time);
    }

    const kafka_client& client_;
    kafka_watch& watch_;
    std::size_t budget_;
    bool reads_headers_;
    kafka_owned<rd_kafka_queue_t, rd_kafka_queue_destroy> queue_;
    std::vector<std::int32_t> started_;
    std::string chunk_;
    std::int32_t chunk_of_ = 0;
    std::size_t received_ = 0; ///< bytes of this round
    std::uint64_t messages_ = 0;
    std::chrono::steady_clock::time_point last_round_ = std::chrono::steady_clock::now();
    std::atomic<bool> has_backlog_ = false;
    // The lock of thread_ guards all that follows.
    std::map<std::int32_t, buffer> buffers_;
    std::size_t size_ = 0;
    std::shared_ptr<wakeup> readers_;
    bool has_changes_ = false;
    bool is_awaited_ = false; ///< a reader has found its buffer empty
    task_thread thread_;
};

} // namespace joinery::extras::detail
