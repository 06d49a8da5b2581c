// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/message.hpp"
#include "kafka_client.hpp"
#include "kafka_watch.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <librdkafka/rdkafka.h>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Reads one partition from one offset on, and does not wait for a broker.
///
/// State      the next offset; the message that was given out last; after a fetch that was out of
///            range, the question where the log starts, under way in a thread.
/// Invariant  the client never moves by itself. A gap between the offsets that it delivers is
///            transaction markers and aborted records, unless the topic is compacted.
class kafka_reader {
    using clock = std::chrono::steady_clock;

public:
    kafka_reader(const kafka_client& client, kafka_watch& watch, std::uint32_t p,
                 std::uint64_t offset, bool complete)
        : client_(client),
          watch_(watch),
          p_(static_cast<std::int32_t>(p)),
          complete_(complete),
          next_(offset) {}
    kafka_reader(const kafka_reader&) = delete;
    kafka_reader& operator=(const kafka_reader&) = delete;
    ~kafka_reader() { stop(); }

    bool ended() const { return complete_ && at_end_; }
    std::optional<std::uint64_t> end_offset() const {
        const std::int64_t high = client_.high_watermark(p_);
        return high < 0 ? std::nullopt : std::optional(static_cast<std::uint64_t>(high));
    }

    bool caught_up() const {
        const bool is_confirmed = watch_.ends_at(static_cast<std::size_t>(p_), next_);
        return is_confirmed && is_waiting_ && changed_.empty() && end_offset() <= next_;
    }

    std::optional<stream::record> poll() { return advance(watch_.is_compacted()); }
    std::optional<stream::message> poll_message() {
        const std::optional<stream::record> next = advance(false);
        if (!next) return std::nullopt;
        stream::message found{next->offset, next->bytes,
                              kafka_bytes(current_->key, current_->key_len)};
        if (const std::int64_t time = rd_kafka_message_timestamp(current_.get(), nullptr);
            time >= 0)
            found.timestamp = stream::timestamp(std::chrono::milliseconds(time));
        if (!read_headers()) found.problem = "the headers of the message cannot be read";
        found.headers = headers_;
        return found;
    }

private:
    std::optional<stream::record> advance(bool gaps_are_lost) {
        if (!changed_.empty()) client_.fail(changed_);
        if (log_start_.valid()) return resolve();
        if (!started_) start();
        if (!held_ && !receive()) return idle();
        const auto offset = static_cast<std::uint64_t>(held_->offset);
        if (offset < next_) too_short();
        if (offset > next_ && gaps_are_lost) lose(offset, "by compaction");
        progress();
        is_first_fetch_ = false;
        kafka_message found = std::move(held_);
        if (found->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) return reach_end(offset);
        at_end_ = is_waiting_ = false;
        next_ = offset + 1;
        current_ = std::move(found);
        return stream::record{offset, kafka_bytes(current_->payload, current_->len)};
    }

    bool read_headers() {
        headers_.clear();
        rd_kafka_headers_t* all = nullptr;
        if (const auto error = rd_kafka_message_headers(current_.get(), &all))
            return error == RD_KAFKA_RESP_ERR__NOENT;
        const char* key = nullptr;
        const void* value = nullptr;
        std::size_t size = 0;
        while (rd_kafka_header_get_all(all, headers_.size(), &key, &value, &size) ==
               RD_KAFKA_RESP_ERR_NO_ERROR)
            headers_.push_back({key, kafka_bytes(value, size)});
        return true;
    }

    std::string name() const { return "partition " + std::to_string(p_); }
    void warn(const std::string& why) {
        watch_.warn(static_cast<std::size_t>(p_), client_.describe(why));
    }

    void start() {
        // The client drops the messages of earlier fetches, but not their errors.
        while (const kafka_message stale{rd_kafka_consume(client_.topic(), p_, 0)}) {}
        if (rd_kafka_consume_start(client_.topic(), p_, static_cast<std::int64_t>(next_)) != 0)
            client_.fail(rd_kafka_err2str(rd_kafka_last_error()));
        started_ = true;
    }
    void stop() {
        if (std::exchange(started_, false)) rd_kafka_consume_stop(client_.topic(), p_);
    }

    // Whether held_ now has a message, or the end of what can be read.
    bool receive() {
        while (kafka_message found{rd_kafka_consume(client_.topic(), p_, 0)}) {
            const rd_kafka_resp_err_t error = found->err;
            if (error == RD_KAFKA_RESP_ERR_NO_ERROR || error == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
                held_ = std::move(found);
                return true;
            }
            at_end_ = false;
            if (error == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET ||
                error == RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE) {
                is_waiting_ = false;
                ask_log_start();
                return false;
            }
            const std::string why = name() + ": " + rd_kafka_message_errstr(found.get());
            if (kafka_is_final(error)) client_.fail(changed_ = why);
            if (std::exchange(last_error_, error) != error) warn(why + "; retrying");
        }
        return false;
    }

    void progress() {
        last_error_ = RD_KAFKA_RESP_ERR_NO_ERROR;
        idle_since_.reset();
    }
    // The client retries some errors for ever and does not pass them on.
    std::nullopt_t idle() {
        if (is_waiting_ && end_offset() <= next_) return std::nullopt;
        if (last_error_ != RD_KAFKA_RESP_ERR_NO_ERROR) return std::nullopt;
        const auto now = clock::now();
        if (!idle_since_) idle_since_ = now;
        if (now - *idle_since_ < watch_.patience()) return std::nullopt;
        last_error_ = RD_KAFKA_RESP_ERR__TIMED_OUT;
        warn(name() + " makes no progress at offset " + std::to_string(next_) +
             (is_waiting_ ? ": a transaction is open there" : ": fetches fail; retrying"));
        return std::nullopt;
    }

    // The client says so at the last stable offset, which an open transaction holds back.
    std::nullopt_t reach_end(std::uint64_t offset) {
        next_ = offset;
        is_waiting_ = true;
        at_end_ = end_offset() <= offset;
        return std::nullopt;
    }

    void ask_log_start() {
        log_start_ = std::async(std::launch::async, [this] {
            const auto until = clock::now() + std::chrono::milliseconds(100);
            const std::int64_t found = client_.ask_log_start(p_, std::chrono::seconds(2));
            if (found < 0) std::this_thread::sleep_until(until);
            return found;
        });
    }
    // The next offset is out of range: below the log, or above it.
    std::nullopt_t resolve() {
        if (log_start_.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
            return idle();
        const std::int64_t first = log_start_.get();
        if (first < 0) {
            ask_log_start();
            return idle();
        }
        stop();
        if (static_cast<std::uint64_t>(first) <= next_) {
            if (!std::exchange(is_first_fetch_, false)) too_short();
            return std::nullopt; // the error may be that of a fetch from before the start
        }
        progress();
        is_first_fetch_ = true;
        lose(static_cast<std::uint64_t>(first), "by retention or deletion");
    }

    [[noreturn]] void too_short() {
        client_.fail(changed_ = name() + " ends before offset " + std::to_string(next_) +
                                ": it has lost messages, or was made anew");
    }
    [[noreturn]] void lose(std::uint64_t end, const std::string& how) {
        at_end_ = false;
        const std::uint64_t first = std::exchange(next_, end);
        throw stream::records_lost("offsets " + std::to_string(first) + " to " +
                                       std::to_string(end - 1) + " of " + name() +
                                       " of the topic " + client_.name() + " were removed " + how,
                                   first, end);
    }

    const kafka_client& client_;
    kafka_watch& watch_;
    std::int32_t p_;
    bool complete_;
    std::uint64_t next_;
    bool started_ = false;
    bool is_first_fetch_ = true;                                  ///< at this offset
    bool is_waiting_ = false;                                     ///< at the last stable offset
    bool at_end_ = false;                                         ///< at the high watermark
    std::string changed_;                                         ///< why reading cannot go on
    rd_kafka_resp_err_t last_error_ = RD_KAFKA_RESP_ERR_NO_ERROR; ///< that was warned of
    std::optional<clock::time_point> idle_since_;
    kafka_message held_; ///< received, not given out
    kafka_message current_;
    std::vector<stream::header> headers_; ///< of current_
    std::future<std::int64_t> log_start_;
};

} // namespace joinery::extras::detail
