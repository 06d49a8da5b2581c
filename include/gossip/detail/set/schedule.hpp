// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "job.hpp"
#include "setup.hpp"
#include "unique_queue.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::gossip::detail::sets {

/// Decides which document a client works on next, and on how many at a time (rule S13).
///
/// State      the tasks that wait; the running ones, each with what is to follow it.
/// Invariant  a name has at most one running task and one waiting task.
/// Cost       O(log n) for each call.
class schedule {
public:
    explicit schedule(const set_config& config)
        : min_jobs_(config.setup.sessions),
          window_(config.setup.window),
          max_weight_(config.options.cache_bytes / 2),
          reply_bytes_(window_) {}

    bool is_idle() const {
        return running_.empty() && std::ranges::all_of(waiting_, &queue::empty);
    }
    /// The task that has not begun yet, if there is one.
    std::optional<task> waiting_for(std::string_view name) {
        if (const auto found = running_.find(name); found != running_.end())
            return found->second.next;
        for (queue& each : waiting_)
            if (const task* const found = each.find(name)) return *found;
        return std::nullopt;
    }

    void add(std::string_view name, task wanted, bool is_urgent) {
        if (const auto found = running_.find(name); found != running_.end()) {
            running& its = found->second;
            its.next = (std::max)(its.next.value_or(wanted), wanted);
            its.is_urgent = its.is_urgent || is_urgent;
            return;
        }
        std::size_t place = is_urgent ? urgent : wanted == task::session ? sessions : others;
        for (std::size_t earlier = 0; earlier < waiting_.size(); ++earlier) {
            task* const found = waiting_[earlier].find(name);
            if (found == nullptr) continue;
            wanted = *found = (std::max)(*found, wanted);
            if (earlier <= place) return;
            waiting_[earlier].erase(name);
        }
        waiting_[place].push(std::string(name), wanted);
    }

    /// Takes a task that may begin now. Call finish() when it has ended.
    std::optional<std::pair<std::string, task>> next() {
        for (std::size_t place = 0; place < waiting_.size(); ++place) {
            if (waiting_[place].empty() || !has_room(place)) continue;
            auto begun = waiting_[place].pop();
            const bool is_session = begun.second == task::session;
            running_.emplace(begun.first, running{is_session, place == urgent});
            sessions_ += is_session ? 1 : 0;
            return begun;
        }
        return std::nullopt;
    }
    /// Says how much memory the name's task keeps in use.
    void weigh(std::string_view name, std::size_t bytes) {
        weight_ -= std::exchange(running_.find(name)->second.weight, bytes);
        weight_ += bytes;
    }
    void finish(std::string_view name) {
        const running ended = running_.extract(running_.find(name)).mapped();
        sessions_ -= ended.is_session ? 1 : 0;
        weight_ -= ended.weight;
        if (ended.next) add(name, *ended.next, ended.is_urgent);
    }
    /// Keeps the replies that an urgent question may have to wait for near two windows.
    void on_reply(std::size_t bytes) { reply_bytes_ = (3 * reply_bytes_ + bytes) / 4; }

    void clear() noexcept {
        for (queue& each : waiting_) each.clear();
        running_.clear();
    }

private:
    using queue = unique_queue<std::string, task>;

    /// The queues, in the order of their turns.
    enum : std::size_t { urgent, sessions, others };

    static constexpr std::size_t jobs_for_each_session = 16;

    struct running {
        bool is_session = false;
        bool is_urgent = false;
        std::size_t weight = 0;
        std::optional<task> next = {};
    };

    bool has_room(std::size_t place) const {
        const std::size_t reserve = place == urgent ? min_jobs_ : 0;
        if (place != others && sessions_ >= min_jobs_ + reserve) return false;
        const std::size_t by_replies = weight_ < max_weight_ ? 2 * window_ / (reply_bytes_ + 1) : 0;
        const std::size_t most =
            std::clamp(by_replies, min_jobs_, jobs_for_each_session * min_jobs_);
        return running_.size() < most + reserve;
    }

    std::size_t min_jobs_;
    std::size_t window_;
    std::size_t max_weight_;
    std::array<queue, 3> waiting_;
    name_map<running> running_;
    std::size_t sessions_ = 0;
    std::size_t weight_ = 0;
    std::size_t reply_bytes_; ///< a moving average
};

} // namespace joinery::gossip::detail::sets
