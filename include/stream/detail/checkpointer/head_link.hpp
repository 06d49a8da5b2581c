// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "context.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// Reads and writes the head, one request at a time.
///
/// State      the newest head that the store has confirmed, and its version; a clock that runs only
///            while the store answers, so that an outage makes nothing overdue.
/// Invariant  a write replaces exactly that head. After any outcome but success, a read follows. A
///            head that is damaged, older or missing counts as unreadable, and is never replaced.
class head_link {
public:
    explicit head_link(context& shared) : with_(shared) {}

    const head& current() const { return head_; }
    bool is_readable() const { return is_readable_; }
    duration clock() const { return clock_; }
    duration unchanged_for() const { return clock_ - changed_; }

    bool can_write() const { return !is_busy_ && is_fresh_ && with_.now >= next_write_; }
    /// Precondition: can_write(), and `next` was made from current().
    void write(head next) {
        ++next.sequence;
        std::string value = encode_head(next);
        size_ = value.size();
        proposed_ = std::move(next);
        send({.what = request::kind::put,
              .key = key(),
              .value = std::move(value),
              .expect = version_});
    }
    void read_if_due() {
        if (with_.now >= next_deadline()) send({.key = key()});
    }
    /// The head may have changed.
    void hurry() { next_read_ = (std::min)(next_read_, sent_ + with_.read_period() / 50); }
    time_point next_deadline() const { return is_busy_ ? never : next_read_; }

    /// Returns the former head if there is a new one.
    std::optional<head> answered(const request& done) {
        is_busy_ = is_fresh_ = false;
        const duration passed = with_.now - std::exchange(answered_, with_.now).value_or(with_.now);
        std::optional<head> found;
        if (!(done.what == request::kind::put ? take_write(done, found) : take_read(done, found)))
            return std::nullopt;
        is_fresh_ = is_readable_ = true;
        ++with_.head_reads;
        with_.resolve("head_unreadable");
        clock_ += (std::min)(passed, 2 * with_.read_period());
        if (!found) return std::nullopt;
        with_.resolve("head_unwritable");
        version_ = done.version;
        changed_ = clock_;
        return std::exchange(head_, std::move(*found));
    }

private:
    std::string key() const { return with_.keys.of_head(); }
    void send(request next) {
        next.timeout = timeout_for(next.what == request::kind::list ? max_value : size_);
        next.generation = head_.generation;
        with_.requests.push_back(std::move(next));
        is_busy_ = true;
        sent_ = with_.now;
        next_read_ = with_.now + with_.read_period();
    }

    bool take_write(const request& done, std::optional<head>& found) {
        if (done.result.ok()) {
            found = std::move(proposed_);
            return true;
        }
        hurry();
        if (done.result.outcome == storage::outcome::conflict) return false;
        next_write_ = with_.retry_time();
        with_.report("head_unwritable", key() + " cannot be written: " + done.result.reason);
        return false;
    }
    bool take_read(const request& done, std::optional<head>& found) {
        if (!done.result.ok()) return refuse("cannot be read: " + done.result.reason);
        if (done.what == request::kind::list) {
            if (!done.keys.empty()) return refuse("is missing, but the job has objects");
            return done.cursor.empty() || look_for_objects(done.cursor);
        }
        if (!done.value) {
            if (head_.sequence != 0) return refuse("has vanished");
            return is_readable_ || look_for_objects({});
        }
        if (done.version == version_) return true;
        size_ = done.value->size();
        try {
            found = decode_head(*done.value);
        } catch (const std::runtime_error& failed) {
            return refuse(failed.what());
        }
        return follows(*found) ||
               refuse("has gone back or was replaced; if that is intended, restart all workers");
    }
    bool follows(const head& next) const {
        if (head_.sequence == 0) return true;
        const bool has_same_plan = next.owners == head_.owners &&
                                   std::ranges::equal(next.members, head_.members, {},
                                                      &member_record::id, &member_record::id);
        return next.job_id == head_.job_id && next.sequence >= head_.sequence &&
               next.epoch >= head_.epoch &&
               (next.generation == head_.generation ? has_same_plan
                                                    : next.generation > head_.generation);
    }
    // A job that has lost its head must not begin anew and emit everything again.
    bool look_for_objects(const std::string& cursor) {
        send({.what = request::kind::list, .key = with_.keys.of_objects(), .cursor = cursor});
        return false;
    }
    bool refuse(const std::string& why) {
        is_readable_ = false;
        with_.report("head_unreadable", key() + ' ' + why);
        return false;
    }

    context& with_;
    head head_, proposed_;
    storage::version version_;
    std::size_t size_ = 0;
    bool is_busy_ = false;
    bool is_fresh_ = false;    ///< the last request has succeeded
    bool is_readable_ = false; ///< the last read has
    time_point sent_ = at_once, next_read_ = at_once, next_write_ = at_once;
    std::optional<time_point> answered_;
    duration clock_{0}, changed_{0};
};

} // namespace joinery::stream::detail::checkpointing
