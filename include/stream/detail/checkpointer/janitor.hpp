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

/// Erases what no checkpoint needs, one request at a time. The first member runs it.
///
/// Invariant  it erases only what a head calls garbage or abandoned. No later head names that, so
///            a janitor with an outdated head does no harm.
/// Cost       a scan downloads values, so it covers only abandoned epochs.
class janitor {
public:
    explicit janitor(context& shared) : with_(shared) {}

    void sweep_soon() { next_sweep_ = at_once; }
    /// False also while the store refuses, so that a job can finish without cleanup.
    bool is_busy() const { return is_busy_; }

    void advance(const head& at) {
        if (is_busy_ || with_.now < next_try_) return;
        // A member that was frozen may store its objects long after its generation.
        if (unswept_.empty() && with_.now >= next_sweep_) {
            unswept_ = at.abandoned;
            next_sweep_ = with_.now + std::chrono::minutes(5);
        }
        request next{.what = request::kind::erase,
                     .lane = request::purpose::cleanup,
                     .timeout = std::chrono::minutes(1)};
        if (!orphans_.empty()) {
            next.keys = std::exchange(orphans_, {});
        } else if (!unswept_.empty()) {
            next.what = request::kind::list;
            next.key = with_.keys.of_epoch(unswept_.front());
            next.cursor = cursor_;
            next.timeout = timeout_for(max_value);
        } else {
            next.keys = next_batch(at);
            if (next.keys.empty()) return;
        }
        with_.requests.push_back(std::move(next));
        is_busy_ = true;
    }
    void answered(request done) {
        is_busy_ = false;
        if (done.result.ok()) {
            erased_.insert(batch_.begin(), batch_.end());
            with_.resolve("cleanup_failed");
        } else {
            next_try_ = with_.now + 2 * with_.read_period();
            if (batch_.empty()) next_sweep_ = with_.now + std::chrono::seconds(30);
            with_.report("cleanup_failed", "old objects cannot be erased: " + done.result.reason);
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
            with_.log(true, "object_left",
                      "cleanup is too far behind: " + with_.keys.of_object(*next.garbage.begin()) +
                          " stays in the store");
    }

private:
    static constexpr std::size_t max_batch = 128;
    static constexpr std::size_t max_garbage = 100'000; ///< so that the head stays small

    std::vector<std::string> next_batch(const head& at) {
        std::vector<std::string> keys;
        if (at.sequence == clean_) return keys; // each member's report makes a turn
        for (const object_name& each : at.garbage) {
            if (erased_.contains(each)) continue;
            batch_.push_back(each);
            keys.push_back(with_.keys.of_object(each));
            if (keys.size() == max_batch) break;
        }
        if (keys.empty()) clean_ = at.sequence;
        return keys;
    }

    context& with_;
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
