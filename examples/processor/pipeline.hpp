// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "adoption.hpp"
#include "file_source.hpp"
#include "shuffle.hpp"

#include <joinery/crdt/g_counter.hpp>
#include <joinery/extras/shared_checkpointer.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace processor {

using joinery::crdt::g_counter;

/// Each key group has one, and each commit brings the exact merge of all.
struct summary {
    g_counter words;
    g_counter distinct;
    g_counter rows;
};
using checkpointer = joinery::extras::shared_checkpointer<summary>;

/// What outlives generations.
struct environment {
    file_source::options input;
    std::chrono::milliseconds timer;
    listener port;
    sink output;
    word_counts counts = {};
    poller events = {};
};

/// One worker's tasks in one generation: source -> shuffle -> word counts -> sink.
/// After a transient_error only commit_up_to may be called.
class pipeline {
public:
    /// Commits the transactions that the restored state names, and then aborts its groups' others.
    pipeline(environment& env, const checkpointer::restore& from)
        : env_(env),
          generation_(from.generation),
          owners_(from.owners),
          source_(env.input, from.inputs),
          shuffle_(env.port, from.generation, from.members) {
        for (const auto& [id, whole] : from.groups) {
            groups_[id].sums = from.summaries.at(id);
            if (whole.empty()) continue;
            adopt(env.counts, id, whole);
            next_.groups[id] = {}; // the journal has it from now on
        }
        commit_up_to(from.epoch);
        env_.output.batch([&] {
            for (const auto& each : groups_) env_.output.abort_older(each.first, generation_);
        });
    }

    /// Cuts the input here.
    void inject(const checkpointer::begin& barrier) {
        barrier_ = barrier;
        is_aligning_ = true;
        next_.inputs = source_.positions();
        env_.counts.state.repair(barrier.damaged_groups);
        for (const std::uint32_t id : barrier.damaged_groups)
            next_.summaries[id] = groups_[id].sums;
        shuffle_.send_barrier();
    }

    /// Waits briefly for work, and does some.
    void step(checkpointer& checkpoints) {
        shuffle_.watch(env_.events);
        env_.events.wait(std::chrono::milliseconds(can_read() ? 0 : 50));

        if (can_read()) {
            source_.read([&](std::string_view word) {
                shuffle_.send(owners_[group_of(word, owners_.size())], word);
            });
            if (source_.has_ended()) checkpoints.request_epoch();
        }
        shuffle_.flush();

        const auto now =
            std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
        shuffle_.receive([&](std::string_view word) {
            const std::uint32_t id = group_of(word, owners_.size());
            activity& added = groups_.at(id).added;
            ++added.words;
            if (env_.counts.add(id, word, now + env_.timer)) ++added.new_words;
        });
        fire_timers(now);

        if (env_.counts.state.is_full()) checkpoints.request_epoch();
        if (is_aligning_ && shuffle_.is_aligned())
            checkpoints.submit(generation_, barrier_.epoch, take_snapshot());
    }

    void commit_up_to(std::uint64_t epoch) {
        const auto& prepared = env_.counts.prepared;
        env_.output.batch([&] {
            for (const auto& each : groups_)
                prepared.scan(each.first, {}, {epoch + 1, 0}, [&](transaction_id name, auto) {
                    env_.output.commit(each.first, name);
                    prepared.erase(each.first, name);
                });
        });
        env_.counts.state.commit(epoch);
    }

private:
    /// What has happened since the previous snapshot.
    struct activity {
        std::uint64_t words = 0, new_words = 0;
        std::vector<row> rows = {};
    };
    struct key_group {
        summary sums;
        activity added;
    };

    bool can_read() const {
        return !barrier_.is_last() && source_.is_ready() && !shuffle_.is_congested() &&
               !env_.counts.state.is_full();
    }
    void fire_timers(stream::timestamp now) {
        for (auto& [id, group] : groups_)
            env_.counts.fire_timers(
                id, now, [&to = group.added](row next) { to.rows.push_back(std::move(next)); });
    }
    checkpointer::snapshot take_snapshot() {
        if (barrier_.kind == stream::epoch_kind::end) fire_timers(stream::end_of_time);
        env_.output.batch([&] {
            for (auto& [id, group] : groups_)
                prepare(id, group.sums, std::exchange(group.added, {}));
        });
        next_.journals = env_.counts.state.seal(barrier_.epoch);
        is_aligning_ = false;
        if (!barrier_.is_last())
            shuffle_.resume(); // after the last, peers may close their channels
        return std::exchange(next_, {});
    }
    void prepare(std::uint32_t id, summary& sums, const activity& added) {
        if (added.words == 0 && added.rows.empty()) return;
        const auto writer = checkpointer::id_of(id); // the group counts, whoever owns it
        sums.words.increment(writer, added.words);
        sums.distinct.increment(writer, added.new_words);
        sums.rows.increment(writer, added.rows.size());
        next_.summaries[id] = sums;
        if (added.rows.empty()) return;
        env_.output.prepare(id, {barrier_.epoch, generation_}, added.rows);
        env_.counts.prepared.put(id, {barrier_.epoch, generation_});
    }

    environment& env_;
    std::uint64_t generation_;
    std::vector<std::uint32_t> owners_;

    file_source source_;
    shuffle shuffle_;
    std::map<std::uint32_t, key_group> groups_;

    checkpointer::begin barrier_; ///< the latest
    bool is_aligning_ = false;
    checkpointer::snapshot next_;
};

} // namespace processor
