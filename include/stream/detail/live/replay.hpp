// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_key.hpp"
#include "../../live_source.hpp"
#include "../job/cut.hpp"
#include "marked_state.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A checkpoint that an owner has made, and where the input continues behind it.
struct made_checkpoint {
    cut bytes;
    std::uint64_t offset = 0;
};

/// Takes a partition from its base through the marks of the sink's key.
///
/// Invariant  the checkpoints that it makes again are handed out only once the root is the key's.
template <class = void> // so that only a program with a worker compiles it
class basic_replay {
public:
    explicit basic_replay(const live_key& key) : is_done_(key.marks.empty()) {}

    bool is_done() const { return is_done_; }

    /// What a source of files is to hand out first.
    std::vector<bookmark> files(const live_key& key) const {
        std::vector<bookmark> all;
        for (std::size_t i = next_; !is_done_ && i < key.marks.size(); ++i) {
            all.insert(all.end(), key.marks[i].read.begin(), key.marks[i].read.end());
            for (const std::uint64_t file : key.marks[i].gone)
                all.push_back({file, resume_point::dropped});
        }
        return all;
    }

    /// The input has no further record before `offset`: applies the marks that end by then. Returns
    /// how the result differs from the key, if it does. Throws what the job's fold throws.
    std::optional<contradiction> reach(std::uint64_t offset, const job_port& job,
                                       const live_key& key, marked_state& state) {
        if (is_done_) return std::nullopt;
        for (; next_ < key.marks.size(); ++next_) {
            const mark& with = key.marks[next_];
            state.begin_batch(with.clock);
            if (with.end > offset) return std::nullopt;
            if (with.input != state.input() || with.end < state.at().offset)
                return contradiction{stop_reason::input_changed, state.at(), {}, {}};
            if (with.end != state.at().offset) state.skip_to(with.end);
            if (auto made = state.end_batch(job, with).checkpoint)
                made_.push_back({std::move(*made), with.end});
        }
        if (state.root() != key.root)
            return contradiction{stop_reason::two_results, key.at, key.root, state.root()};
        is_done_ = true;
        return std::nullopt;
    }

    /// Precondition: is_done().
    std::vector<made_checkpoint> take_checkpoints() { return std::exchange(made_, {}); }

private:
    std::size_t next_ = 0;
    bool is_done_;
    std::vector<made_checkpoint> made_;
};
using replay = basic_replay<>;

} // namespace joinery::stream::detail
