// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "checkpointer_status.hpp"
#include "detail/checkpointer/stored_job.hpp"
#include "detail/checkpointer/transitions.hpp"

#include <algorithm>
#include <cstdint>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

namespace joinery::stream {

/// An operator's access to the checkpoints of a stream::checkpointer's job, which may be running.
/// `which` is a savepoint's name, an epoch in digits, or "latest": the one that a restore takes.
///
/// Calls block. They throw storage::store_unavailable if the store fails, std::invalid_argument
/// for a malformed name, and std::runtime_error for any other refusal.
///
/// Invariant  a change is one compare-and-set of the head, and applies at most once.
class checkpoint_store {
public:
    struct entry : epoch_statistics {
        std::set<std::string> savepoints;
    };

    /// `store` must outlive this object.
    checkpoint_store(storage::key_value& store, const std::string& job) : job_(store, job) {}

    /// The same job, but roll_back and copy keep only the checkpoint's inputs. Otherwise they keep
    /// those that were added since too.
    checkpoint_store dropping_later_inputs() const {
        checkpoint_store result = *this;
        result.drops_later_inputs_ = true;
        return result;
    }

    /// The latest comes first.
    std::vector<entry> list() const {
        std::vector<entry> all;
        const head at = job_.read();
        for (const kept& each : at.checkpoints) all.push_back({each.about, each.savepoints});
        return all;
    }
    /// Reads all of a checkpoint. Returns a message for each object that is missing or damaged.
    std::vector<std::string> verify(const std::string& which = "latest") const {
        head at = job_.read();
        const kept& chosen = *require(at, which);
        std::vector<std::string> faults = job_.faults_of(chosen.content);
        if (!faults.empty()) require_still_kept(chosen);
        return faults;
    }

    /// Keeps a checkpoint until it is unpinned. Returns its epoch.
    std::uint64_t pin(const std::string& name, const std::string& which = "latest") {
        detail::checkpointing::check_name("a savepoint", name);
        if (name == "latest" || name.find_first_not_of("0123456789") == std::string::npos)
            throw std::invalid_argument("a savepoint's name is neither a number nor 'latest'");
        std::uint64_t epoch = 0;
        std::set<std::uint64_t> tried;
        job_.change([&](head& next) {
            const auto pinned = find(next, name);
            const bool is_new = pinned == next.checkpoints.end();
            kept& chosen = *(is_new ? require(next, which) : pinned);
            epoch = chosen.about.epoch;
            if (!is_new && !tried.contains(epoch) && pinned != find(next, which))
                throw std::runtime_error(name + " already pins epoch " + std::to_string(epoch));
            if (is_new && !job_.has_room(next))
                throw std::runtime_error("the job's head is too large for another savepoint");
            tried.insert(epoch);
            return chosen.savepoints.insert(name).second;
        });
        return epoch;
    }
    /// Returns whether the savepoint existed. The job's next commit may drop its checkpoint.
    bool unpin(const std::string& name) {
        std::uint64_t epoch = 0; // a retry spares a newer savepoint of this name
        job_.change([&](head& next) {
            const auto pinned = find(next, name);
            if (pinned == next.checkpoints.end() || pinned->savepoints.erase(name) == 0)
                return false;
            if (epoch == 0) epoch = pinned->about.epoch;
            return epoch == pinned->about.epoch;
        });
        return epoch != 0;
    }

    /// Verifies a checkpoint and restarts the job from it, even if the job has finished. The output
    /// since then is emitted again, under new epochs. Returns the checkpoint's epoch.
    std::uint64_t roll_back(const std::string& which) {
        head before = job_.read();
        const std::uint64_t epoch = require(before, which)->about.epoch;
        const std::string number = std::to_string(epoch);
        require_none(verify(number));
        job_.change([&](head& next) {
            if (next.last_rollback != before.last_rollback) {
                if (next.last_rollback.second == epoch) return false;
                throw std::runtime_error("the job was rolled back to another epoch meanwhile");
            }
            const auto chosen = require(next, number);
            std::rotate(next.checkpoints.begin(), chosen, chosen + 1);
            if (drops_later_inputs_) next.inputs.clear();
            begin_generation(next, {}, "a rollback to epoch " + number);
            next.is_finished = false;
            next.last_rollback = {next.generation, epoch};
            return true;
        });
        return epoch;
    }

    /// Moves generation and epoch ahead to `number`, so that a job whose store was restored from a
    /// backup uses no name twice. Pass the microseconds since 1970: no job counts that fast.
    void renumber(std::uint64_t number) {
        if (number >> 62U != 0) throw std::invalid_argument("the new number must be below 2^62");
        job_.change([&](head& next) {
            if (next.last_rollback.first == number && number != 0) return false;
            if (number <= (std::max)(next.generation, next.epoch))
                throw std::runtime_error("the job's numbers have already passed " +
                                         std::to_string(number) + "; check this machine's clock");
            begin_generation(next, {}, "a restore from a backup");
            next.generation = next.epoch = number;
            next.last_rollback = {number, number};
            return true;
        });
    }

    /// Creates `job` in `store` from a verified copy of a checkpoint. A second call resumes an
    /// interrupted copy, and leaves a complete one alone. Returns the checkpoint's epoch.
    std::uint64_t copy(const std::string& which, storage::key_value& store,
                       const std::string& job) const {
        detail::checkpointing::stored_job target(store, job);
        head made = job_.read();
        const kept chosen = *require(made, which);
        if (drops_later_inputs_) made.inputs.clear();
        begin_copy(made, chosen);
        if (target.exists_as(made)) return chosen.about.epoch;
        for (const auto& [key, name] : target.lacking(chosen.content)) {
            auto [value, fault] = job_.fetch(name, chosen.content);
            if (!fault.empty()) {
                require_still_kept(chosen);
                throw std::runtime_error(fault);
            }
            target.create(key, std::move(value));
        }
        require_none(target.faults_of(chosen.content));
        target.create(made);
        return chosen.about.epoch;
    }

private:
    using head = detail::checkpointing::head;
    using kept = detail::checkpointing::kept_checkpoint;

    static std::vector<kept>::iterator find(head& at, const std::string& which) {
        return std::ranges::find_if(at.checkpoints, [&](const kept& each) {
            return which == "latest" || which == std::to_string(each.about.epoch) ||
                   each.savepoints.contains(which);
        });
    }
    static std::vector<kept>::iterator require(head& at, const std::string& which) {
        if (const auto found = find(at, which); found != at.checkpoints.end()) return found;
        throw std::runtime_error("the job has no checkpoint '" + which + "'");
    }
    void require_still_kept(const kept& chosen) const {
        const std::string number = std::to_string(chosen.about.epoch);
        if (head at = job_.read(); find(at, number) == at.checkpoints.end())
            throw std::runtime_error("the job has dropped epoch " + number +
                                     " meanwhile; pin a checkpoint before you read it");
    }
    static void require_none(const std::vector<std::string>& faults) {
        if (!faults.empty()) throw std::runtime_error(faults.front());
    }

    detail::checkpointing::stored_job job_;
    bool drops_later_inputs_ = false;
};

} // namespace joinery::stream
