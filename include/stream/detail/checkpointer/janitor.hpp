// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "context.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Erases what no checkpoint needs, one request at a time. The leader runs it.
///
/// Invariant  it erases only what a head calls garbage or abandoned. No later head names that, so
///            a janitor with an outdated head does no harm.
/// Cost       a scan downloads values, so it covers only abandoned epochs.
class janitor {
public:
    explicit janitor(context& shared) : context_(shared) {}

    void sweep_soon() { next_sweep_ = at_once; }
    /// False also while the store refuses, so that a job can finish without cleanup.
    bool is_busy() const { return is_busy_; }

    void advance(const head& current) {
        if (is_busy_ || context_.now < next_try_) return;
        // A member that was frozen may store its objects long after its generation.
        if (unswept_.empty() && context_.now >= next_sweep_) {
            unswept_ = current.abandoned;
            next_sweep_ = context_.now + std::chrono::minutes(5);
        }
        request next{.what = request::kind::erase,
                     .lane = request::purpose::cleanup,
                     .timeout = std::chrono::minutes(1)};
        if (!orphans_.empty()) {
            next.keys = std::exchange(orphans_, {});
        } else if (!unswept_.empty()) {
            next.what = request::kind::list;
            next.key = context_.keys.of_epoch(unswept_.front());
            next.cursor = cursor_;
            next.timeout = timeout_for(max_value);
        } else {
            next.keys = next_batch(current);
            if (next.keys.empty()) return;
        }
        context_.requests.push_back(std::move(next));
        is_busy_ = true;
    }
    void answered(request done) {
        is_busy_ = false;
        if (done.result.ok()) {
            erased_.insert(batch_.begin(), batch_.end());
            context_.resolve("cleanup_failed");
        } else {
            next_try_ = context_.now + 2 * context_.read_period();
            if (batch_.empty()) next_sweep_ = context_.now + std::chrono::seconds(30);
            context_.report("cleanup_failed",
                            "old objects cannot be erased: " + done.result.reason);
        }
        batch_.clear();
        if (done.what != request::kind::list || unswept_.empty()) return;
        orphans_ = std::move(done.keys);
        cursor_ = done.result.ok() ? std::move(done.cursor) : std::string();
        if (cursor_.empty()) unswept_.erase(unswept_.begin());
    }

    /// Takes what is erased out of a head that is about to be written.
    void prune(head& next) {
        std::erase_if(erased_,
                      [&](const object_name& each) { return next.garbage.erase(each) == 0; });
        for (; next.garbage.size() > max_garbage; next.garbage.erase(next.garbage.begin()))
            context_.log(
                true, "object_left",
                "cleanup is too far behind: " + context_.keys.of_object(*next.garbage.begin()) +
                    " stays in the store");
    }

private:
    static constexpr std::size_t max_batch = 128;
    static constexpr std::size_t max_garbage = 100'000; ///< so that the head stays small

    std::vector<std::string> next_batch(const head& current) {
        std::vector<std::string> keys;
        if (current.sequence == clean_) return keys; // each member's report makes a turn
        for (const object_name& each : current.garbage) {
            if (erased_.contains(each)) continue;
            batch_.push_back(each);
            keys.push_back(context_.keys.of_object(each));
            if (keys.size() == max_batch) break;
        }
        if (keys.empty()) clean_ = current.sequence;
        return keys;
    }

    context& context_;
    bool is_busy_ = false;
    time_point next_try_ = at_once, next_sweep_ = at_once;
    std::vector<object_name> batch_; ///< under way
    std::set<object_name> erased_;   ///< and still in the head
    std::uint64_t clean_ = 0;        ///< the sequence of a head whose garbage is all erased
    std::vector<head::epoch_name> unswept_;
    std::string cursor_; ///< within the first of them
    std::vector<std::string> orphans_;
};

} // namespace joinery::stream::detail::checkpointing
