// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "file_source.hpp"
#include "key_group.hpp"
#include "shuffle.hpp"
#include "sink.hpp"

#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace processor {

/// What outlives generations.
struct environment {
    file_source::options input;
    std::uint64_t timer_ms;
    listener port;
    sink output;
    poller events = {};
};

/// One worker's tasks in one generation: source -> shuffle -> key groups -> sink.
/// After a transient_error only commit_up_to may be called.
class pipeline {
public:
    struct assignment {
        std::uint64_t generation = 0;
        std::vector<std::uint32_t> owners;     ///< the worker of each key group
        std::map<std::uint32_t, bytes> groups; ///< this worker's
        file_positions files = {};
        std::vector<std::string> addresses = {}; ///< of each worker
    };
    struct barrier {
        std::uint64_t epoch = 0;
        bool is_last = false;  ///< of this generation
        bool ends_job = false; ///< so all timers fire
    };
    struct snapshot {
        std::uint64_t epoch = 0;
        file_positions files;
        std::map<std::uint32_t, key_group::snapshot> groups = {};
    };

    /// Restores: commits the transactions that the groups name, and then aborts their others.
    pipeline(environment& env, const assignment& from)
        : env_(env),
          generation_(from.generation),
          owners_(from.owners),
          source_(env.input, from.files),
          shuffle_(env.port, from.generation, from.addresses),
          groups_(from.groups.begin(), from.groups.end()) {
        env_.output.batch([&] {
            for (auto& [id, group] : groups_) {
                group.commit_up_to(env_.output, infinity);
                env_.output.abort_older(id, generation_);
            }
        });
    }

    /// Cuts the input here. The snapshot has the changed groups, and also those of `resubmit`.
    void inject(barrier next, const std::vector<std::uint32_t>& resubmit) {
        barrier_ = next;
        open_ = snapshot{next.epoch, source_.positions()};
        for (const std::uint32_t id : resubmit) open_->groups.try_emplace(id);
        shuffle_.send_barrier();
    }

    /// Waits briefly for work, and does some. Returns a snapshot when the barriers have aligned.
    std::optional<snapshot> step() {
        shuffle_.watch(env_.events);
        env_.events.wait(std::chrono::milliseconds(can_read() ? 0 : 50));

        if (can_read())
            source_.read([&](std::string_view word) {
                shuffle_.send(owners_[group_of(word, owners_.size())], word);
            });
        shuffle_.flush();

        const std::uint64_t now = unix_ms();
        shuffle_.receive([&](std::string_view word) {
            groups_.at(group_of(word, owners_.size())).add(word, now + env_.timer_ms);
        });
        fire_timers(now);

        if (open_ && shuffle_.is_aligned()) return take_snapshot();
        return std::nullopt;
    }

    void commit_up_to(std::uint64_t epoch) {
        env_.output.batch([&] {
            for (auto& [id, group] : groups_) group.commit_up_to(env_.output, epoch);
        });
    }

    bool has_input() const { return !source_.has_ended(); }

private:
    static constexpr auto infinity = std::numeric_limits<std::uint64_t>::max();

    static std::uint64_t unix_ms() {
        const auto now = std::chrono::system_clock::now().time_since_epoch();
        return static_cast<std::uint64_t>(now / std::chrono::milliseconds(1));
    }
    bool can_read() const {
        return !barrier_.is_last && source_.is_ready() && !shuffle_.is_congested();
    }
    void fire_timers(std::uint64_t now) {
        for (auto& [id, group] : groups_) group.fire_timer_if_due(now);
    }
    snapshot take_snapshot() {
        if (barrier_.ends_job) fire_timers(infinity);
        snapshot taken = *std::exchange(open_, std::nullopt);
        env_.output.batch([&] {
            for (auto& [id, group] : groups_)
                if (group.has_changed() || taken.groups.contains(id))
                    taken.groups[id] =
                        group.take_snapshot(env_.output, {id, generation_, taken.epoch});
        });
        if (!barrier_.is_last) shuffle_.resume(); // after the last, peers may close their channels
        return taken;
    }

    environment& env_;
    std::uint64_t generation_;
    std::vector<std::uint32_t> owners_;

    file_source source_;
    shuffle shuffle_;
    std::unordered_map<std::uint32_t, key_group> groups_;

    barrier barrier_;              ///< the latest
    std::optional<snapshot> open_; ///< from the barrier until alignment
};

} // namespace processor
