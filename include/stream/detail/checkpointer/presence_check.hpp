// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "scrubber.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Asks the store whether a member's objects exist, and tells the scrubber of those that are lost.
///
/// Invariant  only a read shows that an object is lost. One listing is under way at most, so a
///            listing that hangs leaves a connection for uploads.
/// Cost       one listing for each 128 objects, and a read of each object that a listing omits.
class presence_check {
public:
    /// A listing may wait for a connection as long as it may then take.
    static constexpr duration listing_timeout = 2 * storage::default_timeout;

    presence_check(context& shared, const head& current, scrubber& findings)
        : context_(shared),
          scrubber_(findings),
          io_(shared, current),
          generation_(current.generation) {}

    bool is_done() const { return unlisted_.empty() && omitted_.empty() && io_.is_idle(); }
    bool awaits_head() const { return io_.awaits_head(); }

    void start() {
        unlisted_.clear();
        for (const auto& each : scrubber_.objects()) unlisted_.insert(each.first);
        failures_ = 0;
        deadline_ = context_.now + listing_timeout;
    }
    void advance() {
        if (!unlisted_.empty() && context_.now >= deadline_) give_up("the store does not answer");
        if (!unlisted_.empty() && batch_.empty() && context_.now >= next_try_) send_listing();
        for (; !omitted_.empty() && io_.has_room(); omitted_.pop_front()) {
            const auto found = scrubber_.objects().find(omitted_.front());
            if (found != scrubber_.objects().end() && !scrubber_.lost().contains(found->first))
                io_.get(found->first, found->second);
        }
        io_.send_due();
    }

    bool awaits(const request& done) const {
        if (done.what != request::kind::list) return io_.awaits(done);
        return done.generation == generation_ && !batch_.empty();
    }
    void answered(request done) {
        if (done.what == request::kind::list) return on_listing(done);
        if (const auto object = io_.answered(std::move(done))) scrubber_.on_object(*object);
    }

private:
    /// A store that tests keys one by one gets through so many within a request's timeout.
    static constexpr std::size_t max_batch = 128;
    /// A brief failure must not skip the check, and a lasting one must not hold up the change.
    static constexpr unsigned max_failures = 12;
    static constexpr duration retry_delay = std::chrono::milliseconds(250);

    /// An answer that keeps this key comes from a program that has scanned instead.
    std::string absent_key() const { return context_.keys.of_objects() + "absent"; }
    void send_listing() {
        request listing{.what = request::kind::list,
                        .lane = request::purpose::state,
                        .key = context_.keys.of_objects(),
                        .generation = generation_};
        for (const object_name& name : unlisted_) {
            batch_.push_back(name);
            listing.keys.push_back(context_.keys.of_object(name));
            if (batch_.size() == max_batch) break;
        }
        listing.keys.push_back(absent_key());
        context_.requests.push_back(std::move(listing));
    }
    void on_listing(const request& done) {
        const std::vector<object_name> batch = std::exchange(batch_, {});
        if (unlisted_.empty()) return;
        // One damaged object fails the whole listing, and only reads tell which it is.
        if (!done.result.ok() && !done.is_corrupt) {
            if (done.is_unsupported || ++failures_ == max_failures) give_up(done.result.reason);
            next_try_ = context_.now + retry_delay;
            return;
        }
        failures_ = 0;
        deadline_ = context_.now + listing_timeout;
        const std::set<std::string> found(done.keys.begin(), done.keys.end());
        if (!done.is_corrupt && (found.contains(absent_key()) || !done.cursor.empty()))
            return give_up("this program answers requests without checkpoint_request::perform");
        for (const object_name& name : batch) {
            unlisted_.erase(name);
            if (done.is_corrupt || !found.contains(context_.keys.of_object(name)))
                omitted_.push_back(name);
        }
    }
    void give_up(const std::string& reason) {
        context_.log(true, "objects_unchecked",
                     "a last epoch may begin although " + std::to_string(unlisted_.size()) +
                         " objects are not known to exist: " + reason);
        unlisted_.clear();
    }

    context& context_;
    scrubber& scrubber_;
    object_io io_;
    std::uint64_t generation_;
    std::set<object_name> unlisted_;  ///< including the batch
    std::vector<object_name> batch_;  ///< of the listing that is under way
    std::deque<object_name> omitted_; ///< by a listing, and yet to be read
    unsigned failures_ = 0;           ///< since the last listing that succeeded
    time_point deadline_ = never, next_try_ = at_once;
};

} // namespace joinery::stream::detail::checkpointing
