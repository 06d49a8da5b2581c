// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_source.hpp"
#include "../shared/live_key.hpp"
#include "../worker/job_checkpoint.hpp"
#include "partition_state.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A checkpoint that is not stored yet, and the input offset that follows it.
struct pending_checkpoint {
    job_checkpoint bytes;
    std::uint64_t offset = 0;
};

/// Rebuilds a partition's state after a takeover, from its base through the marks of the sink's
/// key.
///
/// Invariant  recreated checkpoints are released only once the state's root matches the key's. Once
///            input was lost, no batch mints a dot: it would differ from the original.
template <class = void> // so that only a program with a worker compiles it
class basic_replay {
public:
    /// As the input of a mark without records: the state behind it lacks lost records, so no replay
    /// reaches it exactly.
    static constexpr std::uint64_t after_loss = 1;

    basic_replay(const live_key& key, std::uint64_t base_offset)
        : begin_(base_offset), is_done_(key.marks.empty()) {}

    bool is_done() const { return is_done_; }

    /// Skips the marks up to the one that made this checkpoint.
    void begin_at(const job_checkpoint& checkpoint, const live_key& key) {
        next_ = key.marks.size() - wire::as_size(key.number - checkpoint.offset());
        checkpoints_.push_back({checkpoint, begin_});
    }

    /// The file ranges that a file source must deliver first.
    std::vector<bookmark> files(const live_key& key) const {
        std::vector<bookmark> all;
        for (std::size_t i = next_; !is_done_ && i < key.marks.size(); ++i) {
            all.insert(all.end(), key.marks[i].read.begin(), key.marks[i].read.end());
            for (const std::uint64_t file : key.marks[i].gone)
                all.push_back({file, resume_point::dropped});
        }
        return all;
    }

    /// Where the batch ends that is being replayed. Precondition: !is_done().
    std::uint64_t batch_end(const live_key& key) const { return key.marks[next_].end; }
    /// The batches that begin before this offset may lack records.
    void accept_loss(std::uint64_t end) { lost_before_ = (std::max)(lost_before_, end); }
    /// The range in which records were missing, if the replay was not exact.
    const std::optional<missing_range>& loss() const { return loss_; }

    /// The input has no further record before `offset`: applies the marks that end by then. Returns
    /// how the result differs from the key, if it does. Throws what the job's fold throws.
    std::optional<partition_failure> replay_until(std::uint64_t offset, const job_port& job,
                                                  const live_key& key, partition_state& state) {
        if (is_done_) return std::nullopt;
        for (; next_ < key.marks.size(); ++next_, next_run_ = 0) {
            const mark& boundary = key.marks[next_];
            state.begin_batch(boundary.clock);
            for (; next_run_ < boundary.logs.size() && boundary.logs[next_run_].first <= offset;
                 ++next_run_)
                state.clocks().select(boundary.logs[next_run_].log);
            if (boundary.end > offset) return std::nullopt;
            if (boundary.input != state.input() || boundary.end < state.at().offset) {
                if (begin_ >= lost_before_ && boundary.input != after_loss)
                    return partition_failure{stop_reason::input_changed, state.at(), {}, {}};
                if (!loss_ || begin_ < boundary.end)
                    loss_ = {loss_ ? loss_->first : begin_, boundary.end};
                state.clocks().forget_previous();
                if (state.drop_batch({begin_, begin_, 0, 0})) offset = lost_before_ = key.at.offset;
            }
            if (boundary.end != state.at().offset) state.skip_to(boundary.end);
            if (auto made = state.end_batch(job, boundary).checkpoint)
                checkpoints_.push_back({std::move(*made), boundary.end});
            begin_ = boundary.end;
        }
        if (!loss_ && state.root() != key.root)
            return partition_failure{stop_reason::two_results, key.at, key.root, state.root()};
        if (loss_) checkpoints_.clear();
        is_done_ = true;
        return std::nullopt;
    }

    /// Precondition: is_done().
    std::vector<pending_checkpoint> take_checkpoints() { return std::exchange(checkpoints_, {}); }

private:
    std::size_t next_ = 0;
    std::size_t next_run_ = 0;
    std::uint64_t begin_; ///< the offset at which the next mark's batch begins
    std::uint64_t lost_before_ = 0;
    std::optional<missing_range> loss_;
    bool is_done_;
    std::vector<pending_checkpoint> checkpoints_;
};
using replay = basic_replay<>;

} // namespace joinery::stream::detail
