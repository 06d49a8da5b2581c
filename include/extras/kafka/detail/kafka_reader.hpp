// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/live_source.hpp"
#include "../../../stream/message.hpp"
#include "kafka_client.hpp"
#include "kafka_entry.hpp"
#include "kafka_fetcher.hpp"
#include "kafka_verifier.hpp"
#include "kafka_watch.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Reads one partition from one offset on, and does not wait for a broker.
///
/// State      the next offset; the chunk that is being read; digests of the last records.
/// Invariant  the client never moves by itself. A gap between the offsets that it delivers is
///            transaction markers and aborted records, unless the topic is compacted. A suspect
///            chunk, and the first after fetching has resumed, waits for a check of the last
///            record that began after its arrival. An end and a loss count only once the leader
///            has confirmed them.
class kafka_reader {
    using clock = std::chrono::steady_clock;

public:
    kafka_reader(const kafka_client& client, kafka_watch& watch, kafka_fetcher& fetcher,
                 std::uint32_t p, std::uint64_t offset, bool complete,
                 std::vector<kafka_verifier::digest> digests)
        : client_(client),
          watch_(watch),
          fetcher_(fetcher),
          p_(p),
          complete_(complete),
          next_(offset),
          topic_id_(watch.topic_id()),
          verifier_(client, watch, number(), std::move(digests)) {
        fetcher_.reset(number());
    }
    kafka_reader(const kafka_reader&) = delete;
    kafka_reader& operator=(const kafka_reader&) = delete;

    /// What the next reader is to check, if it starts at this offset. A retry after a failure comes
    /// back for the last record, and would take a gap in its place for compaction.
    std::vector<kafka_verifier::digest> digests_for_retry(std::uint64_t offset) {
        if (failure_.empty() || watch_.keeps_records() || offset == 0) return {};
        auto digests = verifier_.digests_until(offset);
        if (!digests.empty() && digests.back().offset != offset) digests.clear();
        return digests;
    }

    bool ended() const { return has_ended_; }
    std::uint64_t next_offset() const { return next_; }
    bool is_stalled() const { return stall_ == stall::fetches; }
    std::optional<std::uint64_t> end_offset() const {
        const auto now = watch_.status_of(p_);
        if (now.failing_since || (!now.said && client_.high_watermark(number()) < 0))
            return std::nullopt;
        return (std::max)(fetched_end(), now.said ? now.said->end : 0);
    }
    bool caught_up() const {
        const auto said = watch_.status_of(p_).said;
        return said && said->end == next_ && clock::now() - said->asked <= freshness &&
               waits_since_ && failure_.empty() && fetched_end() <= next_;
    }

    std::optional<stream::message> poll(bool gaps_are_lost) {
        if (!failure_.empty()) fail();
        while (!unread_.empty() || refill()) {
            const kafka_entry next(unread_);
            const auto error = next.head.error;
            const std::uint64_t offset = next.head.offset;
            const bool is_end = error == RD_KAFKA_RESP_ERR__PARTITION_EOF;
            if (is_end ? offset < next_ : error != RD_KAFKA_RESP_ERR_NO_ERROR) {
                take_error(next);
                continue;
            }
            if (is_suspect_ && !verify()) break;
            if (offset < next_) changed("has a new record at offset " + std::to_string(offset));
            if (offset > next_ && gaps_are_lost) lose(offset, "by compaction");
            progress();
            next_ = is_end ? offset : offset + 1;
            if (!is_end) return take_record(next);
            // The client says so at the last stable offset, which an open transaction holds back.
            waits_since_ = clock::now();
            unread_.remove_prefix(next.size());
        }
        idle();
        return std::nullopt;
    }

private:
    static constexpr std::chrono::seconds freshness{2};

    enum class stall : std::uint8_t { none, transaction, fetches };

    std::int32_t number() const { return static_cast<std::int32_t>(p_); }
    std::string name() const { return "partition " + std::to_string(p_); }
    void warn(const std::string& why) { watch_.warn(p_, client_.describe(why)); }
    std::uint64_t fetched_end() const {
        return static_cast<std::uint64_t>(
            (std::max)(client_.high_watermark(number()), std::int64_t{0}));
    }

    bool refill() {
        verifier_.hash_records();
        const std::uint64_t known = std::exchange(topic_id_, watch_.topic_id());
        if (known != 0 && known != topic_id_) changed("is of a topic with another id");
        if (out_of_range_since_ && !resolve()) return false;
        chunk_.reset();
        chunk_ = fetcher_.take(number());
        if (chunk_) {
            unread_ = chunk_->entries;
            is_suspect_ = is_suspect_ || chunk_->is_suspect;
        } else {
            is_suspect_ = verifier_.has_records();
            waits_since_.reset();
            fetcher_.reset(number(),
                           static_cast<std::int64_t>((std::min)(next_, ~std::uint64_t{0} / 2)));
        }
        return !unread_.empty();
    }

    stream::message take_record(const kafka_entry& record) {
        verifier_.on_record(unread_);
        unread_.remove_prefix(record.size());
        return record.take_message(unread_, headers_);
    }
    // Whether the next entry may be used. A first record has nothing to be checked against, so the
    // check then comes before the second.
    bool verify() {
        if (!verifier_.has_records()) return true;
        if (!verifier_.is_checking()) {
            fetcher_.clear_suspicion(number());
            verifier_.start_check();
            waits_since_.reset();
        }
        const auto [outcome, reason] = verifier_.poll();
        if (outcome == kafka_verifier::outcome::changed) changed(reason);
        if (outcome == kafka_verifier::outcome::failed)
            client_.fail(failure_ = name() + ": " + reason);
        is_suspect_ = outcome == kafka_verifier::outcome::pending;
        if (is_suspect_) fetcher_.wake_readers(); // the verifier must be polled
        return !is_suspect_;
    }
    void take_error(const kafka_entry& entry) {
        unread_.remove_prefix(entry.size());
        const auto error = entry.head.error;
        const std::string why = name() + ": " + std::string(entry.value);
        if (kafka_is_final(error)) client_.fail(failure_ = why);
        if (kafka_is_out_of_range(error)) {
            fetcher_.reset(number());
            unread_ = {};
            waits_since_.reset();
            out_of_range_since_ = clock::now();
        } else if (std::exchange(last_error_, error) != error) {
            warn(why + "; retrying");
        }
    }
    // Whether to fetch again. The error may be that of an earlier fetch, or of a lagging replica.
    bool resolve() {
        const auto said = watch_.confirm(p_, *out_of_range_since_);
        if (!said) return false;
        out_of_range_since_.reset();
        if (said->end < next_) changed("ends before offset " + std::to_string(next_));
        if (next_ < said->first) lose(said->first, "by retention or deletion");
        return true;
    }

    void progress() {
        last_error_ = RD_KAFKA_RESP_ERR_NO_ERROR;
        idle_since_ = waits_since_ = std::nullopt;
        has_ended_ = false;
        stall_ = stall::none;
    }
    // The client retries some errors for ever and does not pass them on.
    void idle() {
        if (complete_ && waits_since_ && !has_ended_) {
            const auto said = watch_.confirm(p_, *waits_since_);
            has_ended_ = said && said->end <= next_;
        }
        const auto now = clock::now();
        const bool is_held = waits_since_ && fetched_end() > next_;
        const bool has_reason = (waits_since_ && end_offset() <= next_) || fetcher_.has_backlog();
        if (!idle_since_ || has_reason) idle_since_ = now;
        if (now - *idle_since_ <= watch_.patience()) return;
        const stall cause = is_held ? stall::transaction : stall::fetches;
        if (std::exchange(stall_, cause) == cause) return;
        warn(name() + " makes no progress at offset " + std::to_string(next_) +
             (is_held ? ": a transaction is open there" : ": fetches fail or are slow; retrying"));
    }

    [[noreturn]] void fail() const {
        if (has_changed_) throw stream::input_changed(client_.describe(failure_));
        client_.fail(failure_);
    }
    [[noreturn]] void changed(const std::string& how) {
        progress();
        has_changed_ = true;
        failure_ = name() + ' ' + how + ": it has lost messages, or was made anew";
        fail();
    }
    [[noreturn]] void lose(std::uint64_t end, const std::string& how) {
        progress();
        const std::uint64_t first = std::exchange(next_, end);
        throw stream::records_lost("offsets " + std::to_string(first) + " to " +
                                       std::to_string(end - 1) + " of " + name() +
                                       " of the topic " + client_.name() + " were removed " + how,
                                   first, end);
    }

    const kafka_client& client_;
    kafka_watch& watch_;
    kafka_fetcher& fetcher_;
    std::uint32_t p_;
    bool complete_;
    std::uint64_t next_;
    std::uint64_t topic_id_;
    kafka_verifier verifier_;
    std::optional<kafka_fetcher::chunk> chunk_;
    std::string_view unread_;             ///< of chunk_
    std::vector<stream::header> headers_; ///< of the last record
    bool is_suspect_ = false;             ///< the next entry may be of another topic
    bool has_ended_ = false;
    bool has_changed_ = false;
    std::string failure_; ///< why reading cannot go on
    stall stall_ = stall::none;
    rd_kafka_resp_err_t last_error_ = RD_KAFKA_RESP_ERR_NO_ERROR; ///< that was warned of
    std::optional<clock::time_point> waits_since_;                ///< at the last stable offset
    std::optional<clock::time_point> idle_since_;
    std::optional<clock::time_point> out_of_range_since_;
};

} // namespace joinery::extras::detail
