// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "follower.hpp"
#include "head_link.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

namespace joinery::stream::detail::checkpointing {

/// Tests that this worker can read the latest checkpoint: at its start, and after a read has
/// failed. It reads that object, or else the oldest, which a retired key would have encrypted.
///
/// Invariant  one lost object does not fail the test. A missing one is passed over. One whose reads
///            fail counts only if those of another fail too, or if it stays in the checkpoint
///            although its owners were told, so that their reads must succeed.
/// Cost       one read for a test that passes. One that fails goes on until a read succeeds.
class read_probe {
public:
    read_probe(context& shared, transport& peers, const head_link& link)
        : context_(shared), transport_(peers), link_(link) {}

    bool has_failed() const { return has_failed_; }
    /// Another part has failed to read this key.
    void retest(const std::string& key) {
        if (is_due_) return;
        for (const auto& each : head_.latest().objects) {
            if (context_.keys.of_object(each.first) != key) continue;
            suspect_ = each.first;
            is_due_ = true;
        }
    }

    void advance() {
        const auto& objects = head_.latest().objects;
        if (objects.empty()) return pass();
        // The request of an earlier generation may have been dropped unanswered.
        const bool is_reading = in_flight_ && in_flight_->generation == head_.generation;
        if (!is_due_ || is_reading || !link_.is_readable() || context_.now < next_try_) return;

        const bool tries_another = failures_ >= tries && failures_ < 2 * tries;
        auto next = tries_another ? objects.upper_bound(suspect_) : objects.lower_bound(suspect_);
        if (next == objects.end()) next = objects.begin();
        if (!tries_another) suspect_ = next->first;
        in_flight_ = {next->first, head_.generation};
        const std::int64_t timeout_factor = (std::min)(failures_ + 1, max_timeout_factor);
        context_.requests.push_back({.lane = request::purpose::state,
                                     .key = context_.keys.of_object(next->first),
                                     .timeout = timeout_factor * timeout_for(next->second.size),
                                     .generation = head_.generation});
    }
    bool awaits(const request& done) const {
        return in_flight_ && done.generation == in_flight_->generation &&
               done.key == context_.keys.of_object(in_flight_->name);
    }
    void answered(const request& done) {
        const bool is_suspect = in_flight_.value().name == suspect_;
        in_flight_.reset();
        if (!done.result.ok()) {
            on_failure(done, is_suspect);
        } else if (!is_suspect) {
            failures_ = 2 * tries;
        } else if (done.value) {
            pass();
        } else {
            ++suspect_.part; // the next object takes its place
            next_try_ = context_.retry_time();
        }
    }

private:
    static constexpr std::int64_t tries = 3; ///< of each of two objects, without a pause
    static constexpr std::int64_t max_timeout_factor = 8;
    /// In periods of head reads. An owner takes 16 of them to give an object up.
    static constexpr int repair_periods = 30, call_periods = 10;

    struct read {
        object_name name;
        std::uint64_t generation = 0;
    };

    void pass() {
        is_due_ = has_failed_ = false;
        failures_ = 0;
        context_.resolve("objects_unreadable");
    }
    void on_failure(const request& done, bool is_suspect) {
        if (failures_++ == 0) repaired_by_ = context_.now + repair_periods * context_.read_period();
        if (failures_ < 2 * tries) return;
        next_try_ = context_.retry_time();
        if (context_.now >= next_call_) {
            next_call_ = context_.now + call_periods * context_.read_period();
            tell_owners_of_loss(transport_, head_, suspect_);
        }
        has_failed_ = has_failed_ || !is_suspect || context_.now >= repaired_by_;
        if (has_failed_)
            context_.report("objects_unreadable",
                            "this worker stays out of new generations, since " + done.key +
                                " cannot be read: " + done.result.reason);
    }

    context& context_;
    transport& transport_;
    const head_link& link_;
    const head& head_ = link_.current();
    bool is_due_ = true, has_failed_ = false;
    object_name suspect_;       ///< if the checkpoint lacks it, the next one stands in
    std::int64_t failures_ = 0; ///< since the last test that passed
    std::optional<read> in_flight_;
    time_point next_try_ = at_once, next_call_ = at_once, repaired_by_ = never;
};

} // namespace joinery::stream::detail::checkpointing
