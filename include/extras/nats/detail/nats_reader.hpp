// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/live_source.hpp"
#include "../../../stream/message.hpp"
#include "nats_stream.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <nats/nats.h>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Reads a stream in order from any sequence on, and does not wait for the server.
///
/// State      the next sequence; the last message that was given out; a consumer, which is replaced
///            after an interruption; a visit to the server, under way in a thread.
/// Invariant  the first message of any consumer but the first one is given out only after a visit
///            has found the last message where it was: a server that loses its newest messages
///            gives their sequences out again.
///            Without a filter every gap between sequences is a loss. With one, a message behind a
///            gap is given out only after a visit that began later has said what was removed.
class nats_reader {
    using clock = std::chrono::steady_clock;

public:
    /// It reads about `share` bytes ahead at most.
    nats_reader(nats_stream of, std::size_t share)
        : stream_(std::move(of)),
          window_(std::bit_floor(std::clamp(share, first_window, last_window))) {}

    /// Whether the server answers. Throws a source_failure if it refuses the stream or subject.
    bool check() {
        const auto first = stream_.visit(0, {}, true);
        if (!first.changed.empty()) throw stream::source_failure(first.changed);
        if (first.is_refused)
            throw stream::source_failure("cannot read " + stream_.name() + ": " + first.error);
        learn(first);
        return first.answered;
    }

    bool ended() const { return is_drained() && !missing_before(end_); }
    std::optional<std::string> poll_warning() { return std::exchange(warning_, std::nullopt); }
    std::optional<std::uint64_t> end_offset() const {
        return removed_ ? std::optional(newest_) : std::nullopt;
    }
    /// Only polling renews a failure, so that of a paused partition expires.
    bool is_failing() const { return !failure_.empty() && clock::now() < retry_ + 30 * interval; }
    bool caught_up() const {
        if (!changed_.empty()) return false;
        return ended() || (confirmed_ && clock::now() - *confirmed_ <= 2 * interval && !held_ &&
                           ahead_.empty() && newest_ <= wanted());
    }

    void seek(std::uint64_t offset) {
        if (visit_.valid()) learn(visit_.get());
        sealed_ = false;
        next_ = offset;
        clear_to_ = quiet_to_ = 0;
        last_ = {};
        use(nullptr);
        current_ = {};
        changed_.clear();
        retry_ = {};
        confirmed_.reset();
    }

    std::optional<stream::message> poll_message() {
        const std::optional<stream::record> next = poll();
        if (!next) return std::nullopt;
        const auto time = std::chrono::floor<std::chrono::milliseconds>(
            std::chrono::nanoseconds(current_.time()));
        stream::message found{next->offset, next->bytes, current_.subject(),
                              stream::timestamp(time)};
        if (!current_.read_headers(headers_))
            found.problem = "the headers of the message cannot be read";
        found.headers = headers_;
        return found;
    }

    std::optional<stream::record> poll() {
        if (!is_home() && is_awaited_) return std::nullopt;
        if (!changed_.empty() && has_lost_) throw stream::input_changed(changed_);
        if (!changed_.empty()) throw stream::source_failure(changed_);
        if (is_drained()) {
            report(missing_before(end_));
            return std::nullopt;
        }
        if (consumer_ == nullptr && !held_ && ahead_.empty()) return leave(true);
        while (!held_ || held_.sequence() < first_to_give()) {
            held_ = {};
            if (ahead_.empty() && !receive()) {
                if (!awaits_beginning()) report(missing_before(removed_->before));
                return leave(false);
            }
            held_ = std::move(ahead_.front());
            ahead_.pop_front();
        }
        if ((held_.is_first() && last_.sequence != 0 && !checked_) || is_behind_unknown_gap()) {
            if (gathers_lead()) return std::nullopt;
            look_ = {};
            return leave(false);
        }
        report(missing_before(held_.sequence()));
        checked_ = false;
        current_ = std::exchange(held_, {});
        last_ = {current_.sequence(), current_.time()};
        next_ = current_.sequence() + 1;
        left_ = current_.left();
        newest_ = std::max(newest_, next_ + left_);
        return stream::record{current_.sequence(), current_.bytes()};
    }

private:
    static constexpr auto interval = std::chrono::seconds(1);
    static constexpr std::size_t most_ahead = 4096;
    // Of the server's flow control.
    static constexpr std::size_t first_window = 2U << 20U, last_window = 32U << 20U;

    // The server passes over a message with a wrong checksum, but goes on counting it as left.
    bool is_drained() const {
        return sealed_ && (left_ == 0 || (!stream_.is_filtered() && next_ >= end_));
    }
    // The lowest sequence that may still be a message to give out.
    std::uint64_t wanted() const { return std::max({next_, clear_to_, std::uint64_t{1}}); }
    // The limits of a full stream go on removing while a reader begins. So the missing beginning is
    // reported in one piece: with the first message that is still there, or once none is to come.
    std::uint64_t first_to_give() const {
        return wanted() == 1 && stream_.is_filtered() && !sealed_ ? removed_->before : next_;
    }
    bool awaits_beginning() const {
        return wanted() == 1 &&
               (stream_.is_filtered() ? quiet_to_ < removed_->before : newest_ > removed_->before);
    }
    bool is_behind_unknown_gap() const {
        return stream_.is_filtered() && held_.sequence() > std::max(wanted(), visited_to_);
    }

    // Precondition: the consumer has no message before `end`.
    std::optional<nats_range> missing_before(std::uint64_t end) const {
        if (wanted() >= end) return std::nullopt;
        const nats_range gap{wanted(), end};
        return stream_.is_filtered() ? removed_->first_in(gap) : gap;
    }
    void report(const std::optional<nats_range>& gone) {
        if (!gone) return;
        // After seek(0) a missing beginning starts at 0, as in any source.
        const std::uint64_t first = gone->first == 1 ? next_ : gone->first;
        next_ = gone->end;
        if (gone->first == 1) clear_to_ = quiet_to_;
        throw stream::records_lost(
            "messages " + std::to_string(gone->first) + " to " + std::to_string(gone->end - 1) +
                " of the stream " + stream_.name() + " were removed" +
                (stream_.is_filtered() ? "; the server does not say which subjects they had" : ""),
            first, gone->end);
    }

    void use(nats_consumer another) {
        consumer_ = std::move(another);
        held_ = {};
        ahead_.clear();
        visited_to_ = delivered_ = taken_ = 0;
        silences_ = 0;
        is_interrupted_ = false;
    }

    void learn(const nats_stream::news& found) {
        if (!found.answered || !found.removed) return;
        created_ = found.created;
        removed_ = found.removed;
        end_ = found.end;
        newest_ = stream_.is_filtered() ? found.end_of_subject : found.end;
    }

    // Whether no visit is under way. Takes what the last one has brought.
    bool is_home() {
        if (!visit_.valid()) return true;
        if (visit_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return false;
        auto found = visit_.get();
        if (found.reconnects != reconnects_) is_interrupted_ = true;
        reconnects_ = found.reconnects;
        confirmed_ = found.answered ? std::optional(left_at_) : std::nullopt;
        if (found.is_refused && !removed_) {
            changed_ = "cannot read " + stream_.name() + ": " + found.error;
            return true;
        }
        if (!found.answered) {
            if (failure_ != found.error)
                warning_ = "cannot read " + stream_.name() + ": " + found.error + "; retrying";
            failure_ = found.error;
            retry_ = clock::now() + interval;
            return true;
        }
        failure_.clear();
        changed_ = found.changed;
        has_lost_ = found.has_lost;
        if (removed_ && found.removed && found.created != created_) created_anew(found);
        // A quiet subject loses nothing when retention removes what the others had meanwhile.
        if (found.removed && stream_.is_filtered() && found.end_of_subject <= wanted() &&
            !found.removed->first_in({wanted(), end_}))
            clear_to_ = std::min(end_, found.end);
        quiet_to_ = 0;
        if (found.removed && stream_.is_filtered() &&
            found.end_of_subject <= found.removed->before) {
            const auto deleted = found.removed->first_in({found.removed->before, end_});
            quiet_to_ = deleted ? deleted->first : std::min(end_, found.end);
        }
        learn(found);
        visited_to_ = received_to_;
        if (found.consumer != nullptr) {
            use(std::move(found.consumer));
            sealed_ = found.sealed;
            left_ = found.left;
        } else if (found.sealed && !sealed_) {
            use(nullptr); // only a consumer that was made since knows how many messages are left
        }
        checked_ = is_awaited_ && held_;
        replace_silent_consumer();
        return true;
    }
    // A reply queues behind all earlier messages. So a consumer is lost if three replies in a row
    // report a message that it has not delivered.
    void replace_silent_consumer() {
        int pending = 0;
        if (consumer_ != nullptr) natsSubscription_GetPending(consumer_.get(), &pending, nullptr);
        const bool is_silent = pending == 0 && !held_ && ahead_.empty() && newest_ > wanted();
        silences_ = is_silent ? silences_ + 1 : 0;
        if (silences_ > 2) consumer_.reset();
    }

    // A server may name another time of creation for the same stream: the last message decides.
    void created_anew(const nats_stream::news& found) {
        if (!changed_.empty())
            changed_ = "the stream " + stream_.name() + " was made anew";
        else if (last_.sequence != 0 && !found.has_last)
            warning_ = "the stream " + stream_.name() +
                       " has another time of creation, and message " +
                       std::to_string(last_.sequence) + " is gone: it may have been made anew";
        use(nullptr);
        received_to_ = clear_to_ = quiet_to_ = end_ = 0;
        sealed_ = false;
    }

    // Begins a visit if it is time: at once to make a consumer, else now and then.
    std::nullopt_t leave(bool open) {
        const auto now = clock::now();
        if (visit_.valid() || now < retry_ || (!open && now < look_)) return std::nullopt;
        left_at_ = now;
        look_ = now + interval;
        is_awaited_ = open || held_;
        received_to_ = held_ && !open ? read_ahead() : 0;
        auto visit = [this, next = std::max<std::uint64_t>(next_, 1), last = last_, open,
                      known = removed_, retired = std::move(retired_)]() mutable {
            retired.reset();
            const std::uint64_t reconnects = stream_.reconnects();
            auto found = stream_.visit(next, last, open, known);
            found.reconnects = reconnects;
            return found;
        };
        visit_ = std::async(std::launch::async, std::move(visit));
        return std::nullopt;
    }

    // So that one visit serves many gaps. Returns the newest sequence that is here.
    std::uint64_t read_ahead() {
        if (ahead_.empty() && stream_.is_filtered()) fill_ahead();
        return newest_here().sequence();
    }
    // Returns whether there is room for more.
    bool fill_ahead() {
        std::size_t bytes = 0;
        for (const nats_message& each : ahead_) bytes += each.bytes().size();
        const auto has_room = [&] { return ahead_.size() < most_ahead && bytes < window_ / 4; };
        while (has_room() && receive()) bytes += ahead_.back().bytes().size();
        return has_room();
    }
    const nats_message& newest_here() const { return ahead_.empty() ? held_ : ahead_.back(); }
    // A new reader of a full stream begins where the limits are removing. If its first visit served
    // only a few messages, the second would find the next gaps removed, and report them as lost.
    bool gathers_lead() {
        return wanted() == 1 && removed_->before > 1 && clock::now() < left_at_ + interval &&
               fill_ahead() && consumer_ != nullptr && newest_here().left() != 0;
    }

    // The server doubles a consumer's window whenever about that much was taken in all, and has no
    // setting for it. So the consumer ends before that, and the next begins behind what is here.
    bool receive() {
        if (!receive_one()) return false;
        if (window_ == last_window || taken_ < window_ / 4 * 3 - first_window / 2) return true;
        int pending = 0;
        natsSubscription_GetPending(consumer_.get(), &pending, nullptr);
        while (pending > 0 && receive_one()) --pending;
        consumer_.reset();
        return true;
    }
    bool receive_one() {
        if (consumer_ == nullptr) return false;
        natsMsg* received = nullptr;
        const natsStatus status = natsSubscription_NextMsg(&received, consumer_.get(), 0);
        if (status == NATS_OK) return accept(nats_message(nats_stored(received)));
        if (status == NATS_CONNECTION_CLOSED) nats_check(status, "read " + stream_.name());
        if (status == NATS_MISMATCH) { // the newest deliveries are lost, but not those in the queue
            is_interrupted_ = true;
            return receive_one();
        }
        // Whatever became of the consumer, a new one goes on from the same place.
        if (status != NATS_TIMEOUT || is_interrupted_) retire_consumer();
        return false;
    }
    // A gap between deliveries is a loss on the way, which a new consumer makes up for.
    bool accept(nats_message received) {
        if (received.delivery() != ++delivered_) {
            retire_consumer();
            return false;
        }
        silences_ = 0;
        taken_ += ahead_.emplace_back(std::move(received)).size();
        return true;
    }
    // Deleting it takes a round trip, so the next visit does that.
    void retire_consumer() { retired_ = std::move(consumer_); }

    nats_stream stream_;
    std::size_t window_;    ///< bytes that the server may send ahead
    std::size_t taken_ = 0; ///< bytes from this consumer
    int silences_ = 0;      ///< visits since it last brought a message that is due
    std::int64_t created_ = 0;
    std::shared_ptr<const nats_removed> removed_; ///< null until the server has answered
    std::uint64_t end_ = 0;                       ///< of the stream, at the last visit
    std::uint64_t newest_ = 0; ///< behind the newest message that passes the filter
    std::string failure_;      ///< of the last visit
    std::optional<std::string> warning_;

    std::uint64_t next_ = 0;
    std::uint64_t clear_to_ = 0; ///< no message from next_ to before this passes the filter
    std::uint64_t quiet_to_ = 0; ///< nor does any that the stream still has before this
    nats_stream::mark last_;
    std::string changed_;   ///< why reading cannot go on
    bool has_lost_ = false; ///< as in the news
    nats_consumer consumer_, retired_;
    std::uint64_t delivered_ = 0;    ///< messages from this consumer
    std::uint64_t reconnects_ = 0;   ///< as of the last visit
    bool is_interrupted_ = false;    ///< the consumer is replaced once its queue is empty
    bool sealed_ = false;            ///< the stream, when the consumer was made
    std::uint64_t left_ = 0;         ///< messages after next_, if sealed
    nats_message held_;              ///< received, not given out
    std::deque<nats_message> ahead_; ///< received after held_
    nats_message current_;
    std::vector<stream::header> headers_; ///< of current_
    std::uint64_t received_to_ = 0;       ///< when the last visit began
    std::uint64_t visited_to_ = 0;        ///< removed_ is newer than the messages up to this one
    bool checked_ = false;                ///< a visit has looked at last_ since held_ came

    clock::time_point left_at_;                  ///< for the last visit
    std::optional<clock::time_point> confirmed_; ///< the same, if the server answered
    clock::time_point look_;
    clock::time_point retry_;
    bool is_awaited_ = false; ///< the visit decides how reading goes on
    std::future<nats_stream::news> visit_;
};

} // namespace joinery::extras::detail
