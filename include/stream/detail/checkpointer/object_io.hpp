// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "context.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// One generation's reads and writes of objects: a few at a time, verified, and retried.
///
/// Invariant  an object counts as lost only if it is missing or damaged again after the head was
///            read: a newer generation may have erased it rightly.
class object_io {
public:
    struct fetched {
        object_name name;
        std::optional<std::string> value; ///< nothing if it is lost
    };

    /// A job whose timeout has grown may have a slow link, which a cut-off transfer would waste.
    object_io(context& shared, const head& at)
        : with_(shared),
          generation_(at.generation),
          patience_(std::clamp<std::int64_t>(at.timeout() / shared.options.epoch_timeout, 1,
                                             max_patience)) {}

    bool has_room() const { return open_.size() < max_open; }
    bool is_idle() const { return open_.empty(); }

    void get(const object_name& name, const object_info& info) { add(name, info, std::nullopt); }
    object_info put(const object_name& name, std::string value) {
        const object_info info = object_info::of(value);
        add(name, info, std::move(value));
        return info;
    }

    void send_due() {
        with_.resolve("store_slow");
        for (auto& [key, each] : open_) {
            if (each.is_sent && with_.now - each.due > storage::default_timeout)
                with_.report("store_slow", "the store is slow: " + key +
                                               " has been in transfer for " +
                                               std::to_string(ms_of(with_.now - each.due)) + " ms");
            if (each.is_sent || with_.now < each.due || with_.head_reads < each.after_read)
                continue;
            each.is_sent = true;
            each.due = with_.now;
            with_.requests.push_back({.what = each.value ? request::kind::put : request::kind::get,
                                      .lane = request::purpose::state,
                                      .key = key,
                                      .value = std::exchange(each.value, std::nullopt),
                                      .timeout = each.patience * timeout_for(each.info.size),
                                      .generation = generation_});
        }
    }

    std::optional<fetched> answered(request done) {
        const auto at = open_.find(done.key);
        if (done.generation != generation_ || at == open_.end()) return std::nullopt;
        transfer& its = at->second;
        const bool is_put = done.what == request::kind::put;
        its.is_sent = false;
        if (with_.now - its.due > done.timeout / 2)
            its.patience = (std::min)(2 * its.patience, max_patience);
        its.due = with_.retry_time();
        if (!done.result.ok() && (is_put || !done.is_corrupt)) {
            its.value = is_put ? std::move(done.value) : std::nullopt;
            with_.report("transfer_failed", done.key + " cannot be " +
                                                (is_put ? "written" : "read") + ": " +
                                                done.result.reason + "; retrying");
            return std::nullopt;
        }
        with_.resolve("transfer_failed");
        if (!is_put && (!done.value || object_info::of(*done.value) != its.info)) {
            // A read that is under way may have been answered before.
            if (std::exchange(its.after_read, with_.head_reads + 2) == 0) return std::nullopt;
            with_.report("object_damaged",
                         done.key + " of the latest checkpoint is " +
                             (done.value || done.is_corrupt ? "damaged" : "missing"));
            done.value.reset();
        }
        const object_name name = its.name;
        open_.erase(at);
        if (is_put) return std::nullopt;
        return fetched{name, std::move(done.value)};
    }

private:
    static constexpr std::size_t max_open = 4;
    static constexpr std::int64_t max_patience = 8;

    struct transfer {
        object_name name;
        object_info info;
        std::optional<std::string> value; ///< to put
        time_point due;                   ///< or when it was sent
        std::int64_t patience;            ///< times the usual timeout
        std::uint64_t after_read = 0;
        bool is_sent = false;
    };
    void add(const object_name& name, const object_info& info, std::optional<std::string> value) {
        open_.emplace(with_.keys.of_object(name),
                      transfer{name, info, std::move(value), with_.now, patience_});
    }

    context& with_;
    std::uint64_t generation_;
    std::int64_t patience_; ///< of a new transfer
    std::map<std::string, transfer> open_;
};

} // namespace joinery::stream::detail::checkpointing
