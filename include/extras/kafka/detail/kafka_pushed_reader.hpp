// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/live_source.hpp"
#include "../../../stream/message.hpp"
#include "kafka_client.hpp"
#include "kafka_entry.hpp"
#include "kafka_user_client.hpp"
#include "kafka_verifier.hpp"
#include "kafka_watch.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// What the readers of one pushed topic share.
struct kafka_pushed_context {
    kafka_pushed_context(kafka_user_client user_client, const std::string& brokers,
                         const kafka_settings& settings, const kafka_configure& configure,
                         std::chrono::milliseconds timeout)
        : user(std::move(user_client)),
          side(brokers, user.topic(), settings, configure),
          watch(side, timeout) {}

    kafka_user_client user; ///< it fetches the records
    kafka_client side;      ///< it asks for bounds, and fetches single records again
    kafka_watch watch;
    bool is_complete = false;
    std::size_t max_batch_bytes = 0;
};

/// Reads one partition from one offset on, out of the messages that the program pushes. It does not
/// wait for a broker.
///
/// State      the next offset; the batch that is being read, and the one that is being pushed. Each
///            is a sequence of packed kafka_entry, with a tag before each message.
/// Invariant  the offset moves only with a message that the program has handed over, never with the
///            client's position. Nothing shows when that client has fetched a message, so each
///            batch waits for a check of the last record that began after the batch was complete.
///            An end and a loss count only once the leader has confirmed them.
class kafka_pushed_reader {
    using clock = std::chrono::steady_clock;

public:
    /// The record at `last` comes first, if the partition still has it. The side client fetches
    /// it, since the program might leave it out.
    kafka_pushed_reader(kafka_pushed_context& context, std::uint32_t partition,
                        std::uint64_t offset, std::optional<std::uint64_t> last,
                        std::vector<kafka_verifier::digest> digests)
        : context_(context),
          partition_(partition),
          next_(offset),
          pushed_until_(offset),
          last_(last),
          verifier_(context.side, context.watch, number(), std::move(digests)) {}
    kafka_pushed_reader(const kafka_pushed_reader&) = delete;
    kafka_pushed_reader& operator=(const kafka_pushed_reader&) = delete;
    ~kafka_pushed_reader() { stop_fetching_last(); }

    /// Takes a record, an error, or the client's notice that it has reached the end.
    void push(const rd_kafka_message_t& message, bool is_left_out) {
        if (!accepts_messages_) return;
        const auto offset = static_cast<std::uint64_t>(message.offset);
        if (message.err == RD_KAFKA_RESP_ERR_NO_ERROR) {
            if (offset < pushed_until_) return;
            pushed_until_ = offset + 1;
        }
        pushed_ += is_left_out ? left_out_tag : kept_tag;
        kafka_entry::pack(message, pushed_);
        if (pushed_.size() > context_.max_batch_bytes) unassign();
    }
    /// Takes the partition from the program's client, and frees the batches. Only a new reader
    /// goes on from there.
    void close() {
        verifier_.hash_records();
        discard_unread();
        batch_.clear();
        batch_.shrink_to_fit();
    }

    /// Throws as kafka_source::poll_message does.
    std::optional<stream::message> poll() {
        if (has_failed()) fail();
        while (!unread_.empty() || refill()) {
            const kafka_entry entry(unread_.substr(1));
            const bool is_end = entry.head.error == RD_KAFKA_RESP_ERR__PARTITION_EOF;
            if (is_end ? entry.head.offset < next_ : entry.head.error != no_error) {
                on_error(entry);
                continue;
            }
            if (!(is_end && entry.head.offset == next_) && !verify()) return std::nullopt;
            if (is_end) {
                on_end(entry);
            } else if (auto record = on_record(entry)) {
                // The program's loop would otherwise wait for its client, while records wait here.
                if (!unread_.empty()) context_.user.interrupt_poll();
                return record;
            }
        }
        return std::nullopt;
    }

    std::uint64_t next_offset() const { return next_; }
    std::optional<std::uint64_t> end_offset() const {
        const auto status = context_.watch.status_of(partition_);
        if (status.failing_since || !status.said) return std::nullopt;
        return (std::max)(status.said->end, context_.user.high_watermark(partition_));
    }
    bool caught_up() const {
        const auto bounds = context_.watch.status_of(partition_).said;
        return is_at_end() && bounds && bounds->end == next_ &&
               clock::now() - bounds->asked <= kafka_client::max_silence &&
               context_.user.high_watermark(partition_) <= next_;
    }
    bool ended() const {
        if (!context_.is_complete || !is_at_end()) return false;
        const auto bounds =
            context_.watch.confirm(partition_, at_end_since_.value_or(clock::now()));
        return bounds && bounds->end <= next_;
    }
    bool has_failed() const { return !failure_.empty(); }
    /// What the next reader is to check after a failure. It would otherwise take a gap in place of
    /// the last record for compaction.
    std::vector<kafka_verifier::digest> digests_for_retry(std::uint64_t offset) {
        if (!has_failed() || offset == 0) return {};
        return verifier_.digests_until(offset - 1);
    }

private:
    static constexpr auto no_error = RD_KAFKA_RESP_ERR_NO_ERROR;
    static constexpr char kept_tag = 'k';
    static constexpr char left_out_tag = 'l';
    /// Each batch costs a fetch, so a small one waits this long after the one before.
    static constexpr std::chrono::milliseconds batch_period{50};
    static constexpr std::size_t small_batch_bytes = std::size_t{256} << 10U;

    std::int32_t number() const { return static_cast<std::int32_t>(partition_); }
    std::string name() const { return "partition " + std::to_string(partition_); }
    bool is_at_end() const { return at_end_since_ && unread_.empty() && pushed_.empty(); }

    bool refill() {
        verifier_.hash_records();
        if (out_of_range_since_ && !resolve_out_of_range()) return false;
        if (last_ && !fetch_last(*last_)) return false;
        if (!pushed_.empty()) begin_batch();
        if (!is_assigned_ && pushed_.empty()) assign();
        return !unread_.empty();
    }
    void begin_batch() {
        const auto now = clock::now();
        if (now < next_batch_ && pushed_.size() < small_batch_bytes) return;
        next_batch_ = now + batch_period;
        batch_ = std::exchange(pushed_, {});
        unread_ = batch_;
        is_verified_ = false;
    }
    void assign() {
        context_.user.require_no_subscription();
        // A negative offset has another meaning to the client.
        context_.user.assign({{partition_, (std::min)(pushed_until_, ~std::uint64_t{0} / 2)}});
        is_assigned_ = accepts_messages_ = true;
    }
    void unassign() {
        if (std::exchange(is_assigned_, false)) context_.user.unassign({{partition_, {}}});
    }

    // Returns whether the record is in `pushed_` now, or is known to be gone.
    bool fetch_last(std::uint64_t last) {
        rd_kafka_topic_t* const topic = context_.side.checker_topic();
        const auto offset = static_cast<std::int64_t>((std::min)(last, ~std::uint64_t{0} / 2));
        if (!is_fetching_last_) {
            is_fetching_last_ = context_.side.checker().start_fetching(topic, number(), offset);
            return false;
        }
        const kafka_message found(rd_kafka_consume(topic, number(), 0));
        if (!found) return false;
        const bool is_end = found->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
        if (is_end ? found->offset <= offset : found->err != no_error) {
            on_error(found->err, rd_kafka_message_errstr(found.get()));
            return false;
        }
        stop_fetching_last();
        last_.reset();
        if (found->offset == offset) {
            pushed_ = kept_tag;
            kafka_entry::pack(*found, pushed_);
        } else if (context_.watch.keeps_records()) {
            changed("no longer has the record of offset " + std::to_string(last));
        }
        return true;
    }
    void stop_fetching_last() {
        if (std::exchange(is_fetching_last_, false))
            context_.side.checker().stop_fetching(context_.side.checker_topic(), number());
    }

    // Returns whether the next entry may be used. A first record has nothing to be checked against,
    // so the check then comes before the second.
    bool verify() {
        if (is_verified_ || !verifier_.has_records()) return true;
        if (!verifier_.is_checking()) verifier_.start_check();
        const auto [outcome, reason] = verifier_.poll();
        if (outcome == kafka_verifier::outcome::changed) changed(reason);
        if (outcome == kafka_verifier::outcome::failed) stop(name() + ": " + reason);
        is_verified_ = outcome == kafka_verifier::outcome::passed;
        return is_verified_;
    }

    // Returns nothing for a record that the program has left out.
    std::optional<stream::message> on_record(const kafka_entry& entry) {
        const bool is_kept = unread_.front() == kept_tag;
        verifier_.on_record(unread_.substr(1));
        consume(entry);
        stream::message record = entry.take_message(unread_, headers_);
        next_ = (std::max)(next_, entry.head.offset + 1);
        at_end_since_.reset();
        last_error_ = no_error;
        if (!is_kept) return std::nullopt;
        return record;
    }
    // The client reports the last stable offset, which lies after markers and aborted records.
    void on_end(const kafka_entry& entry) {
        consume(entry);
        next_ = entry.head.offset;
        pushed_until_ = (std::max)(pushed_until_, next_);
        at_end_since_ = clock::now();
        last_error_ = no_error;
    }
    void on_error(const kafka_entry& entry) {
        consume(entry);
        on_error(entry.head.error, entry.value);
    }
    void on_error(rd_kafka_resp_err_t error, std::string_view text) {
        const std::string cause = name() + ": " + std::string(text);
        if (kafka_is_final(error)) stop(cause);
        if (kafka_is_out_of_range(error)) {
            discard_unread();
            out_of_range_since_ = clock::now();
        } else if (std::exchange(last_error_, error) != error) {
            context_.watch.warn(partition_, context_.side.describe(cause + "; retrying"));
        }
    }
    void consume(const kafka_entry& entry) { unread_.remove_prefix(1 + entry.size()); }
    void discard_unread() {
        accepts_messages_ = false;
        unread_ = {};
        pushed_.clear();
        pushed_.shrink_to_fit();
        pushed_until_ = next_;
        at_end_since_.reset();
        stop_fetching_last();
        unassign();
    }

    // Returns whether to fetch again. A lagging replica also calls an offset out of range.
    bool resolve_out_of_range() {
        const auto bounds =
            context_.watch.confirm(partition_, out_of_range_since_.value_or(clock::now()));
        if (!bounds) return false;
        out_of_range_since_.reset();
        if (bounds->end < next_) changed("ends before offset " + std::to_string(next_));
        const std::uint64_t wanted = last_.value_or(next_);
        if (wanted >= bounds->first) return true;

        last_.reset();
        pushed_until_ = next_ = (std::max)(next_, bounds->first);
        throw stream::records_lost("offsets " + std::to_string(wanted) + " to " +
                                       std::to_string(bounds->first - 1) + " of " + name() +
                                       " of the topic " + context_.user.topic() +
                                       " were removed by retention or deletion",
                                   wanted, bounds->first);
    }

    [[noreturn]] void changed(const std::string& how) {
        has_changed_ = true;
        stop(name() + ' ' + how + ": it has lost messages, or was made anew");
    }
    [[noreturn]] void stop(std::string cause) {
        failure_ = std::move(cause);
        discard_unread();
        fail();
    }
    [[noreturn]] void fail() const {
        if (has_changed_) throw stream::input_changed(context_.side.describe(failure_));
        context_.side.fail(failure_);
    }

    kafka_pushed_context& context_;
    std::uint32_t partition_;
    std::uint64_t next_;
    std::uint64_t pushed_until_;        ///< where the program's client is to continue
    std::optional<std::uint64_t> last_; ///< until it is fetched
    kafka_verifier verifier_;
    bool is_fetching_last_ = false;
    bool is_assigned_ = false;
    /// It stays true while a full batch keeps the partition unassigned, since the program may have
    /// polled further messages by then.
    bool accepts_messages_ = false;

    std::string pushed_;
    std::string batch_;
    std::string_view unread_; ///< of batch_
    bool is_verified_ = false;
    clock::time_point next_batch_;
    std::vector<stream::header> headers_; ///< of the last record

    std::optional<clock::time_point> at_end_since_;
    std::optional<clock::time_point> out_of_range_since_;
    rd_kafka_resp_err_t last_error_ = no_error; ///< that was warned of
    std::string failure_;                       ///< why reading cannot go on
    bool has_changed_ = false;
};

} // namespace joinery::extras::detail
