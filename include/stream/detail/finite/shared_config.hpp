// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../progress.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "../worker/checkpoint_index.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/shared_progress.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace joinery::stream::detail {

/// The settings that all workers of a line share: the input, and the records per checkpoint.
///
/// State      this worker's settings, reconciled with those in the progress or on its disk.
/// Invariant  a joining worker adopts the checkpoint interval, and stays idle if its input differs.
///            Two inputs that were published concurrently stop their partition.
template <class = void> // so that only a program with a worker compiles it
class basic_shared_config {
public:
    explicit basic_shared_config(const worker_options& options) : cut_every_(options.cut_every) {}

    void expect_input(std::uint32_t p, std::uint64_t generation) {
        if (generation != 0) inputs_[p] = generation;
    }

    /// Call it after discovery, and before any partition starts.
    void reconcile(const checkpoint_index& index, shared_progress& shared, event_queue& events) {
        const line& own = shared.info().line;
        const auto* published = shared.state().cut_every.find(own);
        const std::uint64_t known =
            published != nullptr ? *published->value() : infer_interval(index, own);
        if (known != 0 && known != cut_every_) {
            events.push(worker_event_kind::cut_every_kept, 0, std::to_string(known));
            cut_every_ = known;
        }
        if (published == nullptr) shared.assign(&progress::cut_every, own, cut_every_);
        for (const auto& [p, generation] : inputs_) {
            const track which{own, p};
            const auto* all = shared.state().inputs.find(which);
            if (all == nullptr) {
                shared.add_input(which, generation);
            } else if (!all->contains(generation)) {
                if (!input_differs_) events.push(worker_event_kind::input_differs, p);
                input_differs_ = true;
            } else if (all->size() > 1) {
                shared.stop(which, {stop_reason::input_changed, {0, 0, 0, generation}, {}, {}});
            }
        }
        shared.info().idle = input_differs_;
    }

    std::uint64_t cut_every() const { return cut_every_; }
    /// Whether this worker's input differs from the job's.
    bool input_differs() const { return input_differs_; }

private:
    // For when the progress is lost. Only a partition's last checkpoint may have fewer records.
    static std::uint64_t infer_interval(const checkpoint_index& index, const line& own) {
        for (const auto& [which, checkpoints] : index.tracks())
            if (which.line == own && checkpoints.size() > 1)
                return checkpoints.begin()->second.checkpoint.head().records;
        return 0;
    }

    std::uint64_t cut_every_;
    std::map<std::uint32_t, std::uint64_t> inputs_;
    bool input_differs_ = false;
};
using shared_config = basic_shared_config<>;

} // namespace joinery::stream::detail
