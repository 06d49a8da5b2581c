// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "context.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// Objects that are missing or damaged, each with a message that says so.
using lost_objects = std::map<object_name, std::string>;

/// One generation's reads and writes of objects: a few at a time, verified, and retried.
///
/// Invariant  an object counts as lost only if it is missing or damaged again after the head was
///            read: a newer generation may have erased it rightly. So does one whose reads fail
///            while the head can be read, as an archived one does.
class object_io {
public:
    struct fetched {
        object_name name;
        std::optional<std::string> value; ///< nothing if it is lost
        std::string fault = {};           ///< says how it is lost
    };

    /// A job whose timeout has grown may have a slow link, which a cut-off transfer would waste.
    object_io(context& shared, const head& current)
        : context_(shared),
          generation_(current.generation),
          timeout_factor_(std::clamp<std::int64_t>(current.timeout() / shared.least_timeout(), 1,
                                                   max_timeout_factor)) {}

    /// `held` objects that wait elsewhere count as open.
    bool has_room(std::size_t held = 0) const {
        return open_.size() + cancelled_.size() + held <
               (context_.options.has_journals ? 2 * max_open : max_open);
    }
    bool is_idle() const { return open_.empty(); }

    /// How long all transfers have failed.
    duration failing_for() const { return context_.now - failing_since_.value_or(context_.now); }

    bool awaits_head() const {
        return std::ranges::any_of(
            open_, [&](const auto& each) { return context_.head_reads < each.second.after_read; });
    }
    bool awaits(const request& done) const {
        return done.generation == generation_ &&
               (is_sent(done.key) || cancelled_.contains(done.key));
    }

    void get(const object_name& name, const object_info& info) { add(name, info, std::nullopt); }
    /// A read that is under way takes up room until it is answered.
    void cancel(const object_name& name) {
        const std::string key = context_.keys.of_object(name);
        if (is_sent(key)) cancelled_.insert(key);
        open_.erase(key);
    }
    object_info put(const object_name& name, std::string value) {
        const object_info info = object_info::of(value);
        add(name, info, std::move(value));
        return info;
    }

    void send_due() {
        for (auto& [key, each] : open_) {
            if (each.is_sent && context_.now - each.due > storage::default_timeout)
                context_.report("store_slow",
                                "the store is slow: " + key + " has been in transfer for " +
                                    std::to_string(ms_of(context_.now - each.due)) + " ms");
            if (each.is_sent || context_.now < each.due || context_.head_reads < each.after_read)
                continue;
            each.is_sent = true;
            each.due = context_.now;
            context_.requests.push_back(
                {.what = each.value ? request::kind::put : request::kind::get,
                 .lane = request::purpose::state,
                 .key = key,
                 .value = std::exchange(each.value, std::nullopt),
                 .timeout = each.timeout_factor * timeout_for(each.info.size),
                 .generation = generation_});
        }
    }

    std::optional<fetched> answered(request done) {
        const auto found = open_.find(done.key);
        assert(awaits(done));
        if (cancelled_.extract(done.key)) return std::nullopt;
        transfer& entry = found->second;
        const bool is_put = done.what == request::kind::put;
        entry.is_sent = false;
        if (context_.now - entry.due > done.timeout / 2)
            entry.timeout_factor = (std::min)(2 * entry.timeout_factor, max_timeout_factor);
        entry.due = context_.retry_time();
        if (!done.result.ok() && (is_put || !done.is_corrupt)) {
            entry.value = is_put ? std::move(done.value) : std::nullopt;
            context_.report("transfer_failed", done.key + " cannot be " +
                                                   (is_put ? "written" : "read") + ": " +
                                                   done.result.reason + "; retrying");
            failing_since_ = failing_since_.value_or(context_.now);
            if (is_put || !entry.is_unreadable_after(context_.head_reads)) return std::nullopt;
            return finish(found, std::nullopt,
                          done.key +
                              " of the latest checkpoint is unreadable: " + done.result.reason);
        }
        failing_since_.reset();
        context_.resolve("transfer_failed");
        std::string fault;
        if (!is_put && (!done.value || object_info::of(*done.value) != entry.info)) {
            // A read that is under way may have been answered before.
            if (std::exchange(entry.after_read, context_.head_reads + 2) == 0) return std::nullopt;
            fault = done.key + " of the latest checkpoint is " +
                    (done.value || done.is_corrupt ? "damaged" : "missing");
            done.value.reset();
        }
        if (!is_put) return finish(found, std::move(done.value), std::move(fault));
        open_.erase(found);
        return std::nullopt;
    }

private:
    static constexpr std::size_t max_open = 4;
    static constexpr std::int64_t max_timeout_factor = 8;
    static constexpr std::uint64_t max_failures = 16;

    struct transfer {
        object_name name;
        object_info info;
        std::optional<std::string> value; ///< to put
        time_point due;                   ///< or when it was sent
        std::int64_t timeout_factor;      ///< times the usual timeout
        std::uint64_t after_read = 0;
        bool is_sent = false;
        std::uint64_t failures = 0, head_reads_at_failure = 0;

        /// Counts a failed read, unless the store may have been away since the last.
        bool is_unreadable_after(std::uint64_t head_reads) {
            if (std::exchange(head_reads_at_failure, head_reads) != head_reads) ++failures;
            return failures >= max_failures;
        }
    };
    bool is_sent(const std::string& key) const {
        return open_.contains(key) && open_.at(key).is_sent;
    }
    fetched finish(std::map<std::string, transfer>::iterator ended,
                   std::optional<std::string> value, std::string fault) {
        const object_name name = ended->second.name;
        open_.erase(ended);
        return {name, std::move(value), std::move(fault)};
    }
    void add(const object_name& name, const object_info& info, std::optional<std::string> value) {
        open_.emplace(context_.keys.of_object(name),
                      transfer{name, info, std::move(value), context_.now, timeout_factor_});
    }

    context& context_;
    std::uint64_t generation_;
    std::int64_t timeout_factor_; ///< of a new transfer
    std::map<std::string, transfer> open_;
    std::multiset<std::string> cancelled_; ///< keys
    std::optional<time_point> failing_since_;
};

} // namespace joinery::stream::detail::checkpointing
