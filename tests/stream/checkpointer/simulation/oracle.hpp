// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "stage.hpp"

#include <stream/detail/checkpointer/layout.hpp>

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

namespace checkpointer_simulation {

using stream::detail::checkpointing::head;

inline std::uint64_t offset_of(const stream::input_position& at) {
    return at.position.empty() ? 0 : std::stoull(at.position);
}

/// Knows what the processors have submitted and what the store holds. It judges each change of the
/// store, and each event that a processor gets.
class oracle {
public:
    const stream::detail::checkpointing::job_keys keys{"job"};
    std::set<std::string> forgettable; ///< inputs for which forget_input was called

    const head& stored() const { return head_; }
    bool is_committed(const epoch_name& name) const {
        return name.second < committed_.size() && committed_[name.second] == name;
    }

    /// Whether a rollback has taken this commit back.
    bool is_undone(const epoch_name& name) const { return undone_.contains(name); }
    bool has_forgotten_inputs() const { return inputs_.size() != head_.inputs.size(); }

    const epoch_name& commit_of(std::uint64_t epoch) const { return committed_.at(epoch); }
    const epoch_name& restored_by(std::uint64_t generation) const {
        return restored_.at(generation);
    }

    bool is_present(const std::string& key) const { return present_.contains(key); }
    bool has_read(const std::string& input) const { return offsets_.contains(input); }

    // The store
    void on_head(head next) {
        expect(next.generation >= head_.generation, "a generation is taken back");
        expect(next.epoch >= head_.epoch, "a committed epoch is taken back");
        expect(!head_.is_finished, "a finished job goes on");
        for (const auto& each : next.inputs) inputs_.insert(each.first);
        if (next.epoch > head_.epoch) on_commit(next);
        if (next.last_rollback != head_.last_rollback) on_rollback(next.last_rollback.second);
        for (const auto& each : head_.inputs)
            expect(next.inputs.contains(each.first) ||
                       (forgettable.contains(each.first) && ended_.contains(each.first)),
                   "an input has vanished");
        if (next.epoch != 0) {
            const auto& first = next.checkpoints.at(0).about;
            expect(epoch_name(first.generation, first.epoch) == latest_,
                   "the head lacks the last checkpoint");
        }
        bases_.emplace(next.generation, next.epoch);
        restored_.emplace(next.generation, latest_);
        named_.clear();
        for (const auto& kept : next.checkpoints)
            for (const auto& each : kept.content.objects) named_.insert(keys.of_object(each.first));
        expect(std::ranges::includes(present_, named_), "the head names a missing object");
        head_ = std::move(next);
    }
    void on_put(const std::string& key, const std::string& value) {
        const auto [at, is_new] = written_.emplace(key, value);
        expect(at->second == value, "an object has changed");
        if (present_.insert(key).second && !is_new) revived_.insert(key);
    }
    void on_erase(const std::string& key) {
        expect(!named_.contains(key), "an object of a kept checkpoint is erased");
        present_.erase(key);
    }
    /// Nobody can know of an object that a late duplicate of its write has brought back.
    void check_no_garbage() const {
        for (const std::string& key : present_)
            expect(named_.contains(key) || revived_.contains(key), ("garbage: " + key).c_str());
    }

    // The processors
    /// `whole` also has the groups that have not changed.
    void on_submit(const epoch_name& name, const checkpointer::snapshot& whole) {
        cut& its = cuts_[name];
        for (const auto& each : whole.groups)
            expect(its.state.groups.insert(each).second, "a key group has two owners");
        for (const auto& [group, summary] : whole.summaries) {
            its.state.summaries[group] = summary;
            crdt::merge(its.summary, summary);
        }
        bool is_reading = false;
        for (const auto& each : whole.inputs) {
            expect(its.state.inputs.insert(each).second, "an input has two owners");
            is_reading = is_reading || !each.second.has_ended;
        }
        if (is_reading || whole.watermark) its.watermarks.insert(whole.watermark);
        if (!its.watermarks.empty()) its.state.watermark = *its.watermarks.begin();
        ++its.members;
    }
    void on_added(const epoch_name& name, const std::vector<std::string>& inputs) {
        cuts_[name].added_inputs.insert(inputs.begin(), inputs.end());
    }
    void check(const checkpointer::restore& told) {
        expect(bases_.contains(told.generation), "a restore of a generation that was never stored");
        expect(bases_.at(told.generation) == told.epoch, "a generation restores two epochs");
        cut& its = cuts_[restored_by(told.generation)];
        for (std::uint32_t group = 0; group < told.owners.size(); ++group) {
            expect(told.groups.contains(group) == (told.owners[group] == told.self),
                   "a restore has other groups than the member owns");
            if (told.owners[group] != told.self) continue;
            expect(told.groups.at(group) == its.state.groups[group], "a restored group differs");
            expect(told.summaries.at(group) == its.state.summaries[group],
                   "a restored summary differs");
        }
        for (const auto& [name, at] : told.inputs)
            expect(at == its.state.inputs[name], "a restored position differs");
        for (const auto& [name, group] : told.input_groups)
            expect(told.owners.at(group) == told.self, "an input is read apart from its key group");
        check_totals(told, its);
    }
    void check(const checkpointer::committed& told) const {
        expect(is_committed({told.generation, told.epoch}), "`committed` without a commit");
        check_totals(told, cuts_.at(committed_[told.epoch]));
    }
    void check(const checkpointer::finished& told) const {
        expect(head_.is_finished && told.epoch == head_.epoch, "`finished` without such a head");
        expect(told.summary == cuts_.at(committed_.back()).summary, "the last summary is inexact");
    }

private:
    /// The whole job at one barrier.
    struct cut {
        checkpointer::snapshot state;
        crdt::g_counter summary;
        std::set<std::optional<std::int64_t>> watermarks;
        std::set<std::string> added_inputs; ///< before the submissions
        std::size_t members = 0;
    };

    void on_commit(const head& next) {
        expect(next.generation == head_.generation && next.epoch == head_.epoch + 1,
               "a commit does not follow the head");
        expect(head_.kind == stream::epoch_kind::regular, "a commit follows the last epoch");
        latest_ = committed_.emplace_back(next.generation, next.epoch);
        const cut& its = cuts_[latest_];
        expect(its.members == next.members.size(), "an incomplete epoch is committed");
        expect(std::ranges::includes(inputs_, its.added_inputs), "a commit lacks an added input");
        for (const auto& [name, position] : its.state.inputs) {
            offsets_[name] = offset_of(position);
            if (position.has_ended) ended_.insert(name);
        }
        std::uint64_t records = 0;
        for (const auto& each : offsets_) records += each.second;
        expect(its.summary.value() == records, "the state differs from the input that was read");
    }
    void on_rollback(std::uint64_t epoch) {
        latest_ = committed_.at(epoch);
        for (const epoch_name& each : committed_)
            if (each.second > epoch) undone_.insert(each);
    }
    static void check_totals(const auto& told, const cut& its) {
        expect(told.summary == its.summary, "a summary is inexact");
        expect(told.watermark == its.state.watermark, "a watermark is not the least");
    }

    head head_;
    std::map<epoch_name, cut> cuts_;
    std::vector<epoch_name> committed_{epoch_name{}}; ///< by epoch
    std::map<std::uint64_t, std::uint64_t> bases_;    ///< the epoch that each generation restores
    counters offsets_;                                ///< as committed, also of forgotten inputs
    epoch_name latest_;                            ///< the last commit, or the target of a rollback
    std::map<std::uint64_t, epoch_name> restored_; ///< by generation
    std::set<epoch_name> undone_;
    std::set<std::string> inputs_, ended_;
    std::map<std::string, std::string> written_;
    std::set<std::string> present_, named_, revived_;
};

} // namespace checkpointer_simulation
