// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <unistd.h>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// For each key, the replica ids that no call is using. The copies of a `records` share it.
class idle_writers {
public:
    struct writer {
        crdt::replica_id id = {};
        std::uint64_t updates = 0;
        std::pair<::pid_t, std::uint64_t> era = {}; ///< the process and the store's failovers
    };

    explicit idle_writers(std::size_t max_keys) : max_keys_(max_keys) {}

    std::optional<writer> take(const std::string& key) {
        const auto held = lock();
        if (!held) return {};
        const auto found = idle_.find(std::hash<std::string>()(key));
        if (found == idle_.end() || found->second.empty()) return {};
        const writer last = found->second.back();
        found->second.pop_back();
        return last;
    }
    void give_back(const std::string& key, const writer& used) {
        const auto held = lock();
        if (!held) return;
        idle_[std::hash<std::string>()(key)].push_back(used);
        if (idle_.size() <= max_keys_) return;
        // Round robin by hash: LRU would miss every time in a loop over one key too many.
        auto victim = idle_.upper_bound(last_evicted_);
        if (victim == idle_.end()) victim = idle_.begin();
        last_evicted_ = victim->first;
        idle_.erase(victim);
    }

private:
    /// A forked process may have inherited the mutex locked, so it waits only once it has had it.
    std::unique_lock<std::mutex> lock() {
        if (process_ == ::getpid()) return std::unique_lock(mutex_);
        std::unique_lock held(mutex_, std::try_to_lock);
        if (held) process_ = ::getpid();
        return held;
    }

    std::mutex mutex_;
    std::atomic<::pid_t> process_ = ::getpid();
    std::map<std::size_t, std::vector<writer>> idle_; ///< by hash: a collision only costs an id
    std::size_t max_keys_, last_evicted_ = 0;
};

} // namespace joinery::extras::detail
