// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../progress.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "../worker/cut_shelf.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/shared_progress.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace joinery::stream::detail {

/// The settings that all workers of a line share: the input, and the records per checkpoint.
///
/// State      what this process was given, and what it found the others, or its own disk, to have.
/// Invariant  a worker that joins adopts the number of records, and counts nothing if its input
///            differs. Two inputs that were published at once stop their partition.
template <class = void> // so that only a program with a worker compiles it
class basic_terms {
public:
    explicit basic_terms(const worker_options& options) : cut_every_(options.cut_every) {}

    void expect_input(std::uint32_t p, std::uint64_t generation) {
        if (generation != 0) inputs_[p] = generation;
    }

    /// To be called once others have been heard, and before anything is counted.
    void compare(const cut_shelf& shelf, shared_progress& shared, event_queue& events) {
        const line& own = shared.info().line;
        const auto* said = shared.state().cut_every.find(own);
        const std::uint64_t known = said != nullptr ? *said->value() : in_cuts(shelf, own);
        if (known != 0 && known != cut_every_) {
            events.push(worker_event_kind::cut_every_kept, 0, std::to_string(known));
            cut_every_ = known;
        }
        if (said == nullptr) shared.assign(&progress::cut_every, own, cut_every_);
        for (const auto& [p, generation] : inputs_) {
            const track which{own, p};
            const auto* all = shared.state().inputs.find(which);
            if (all == nullptr) {
                shared.add_input(which, generation);
            } else if (!all->contains(generation)) {
                if (!differs_) events.push(worker_event_kind::input_differs, p);
                differs_ = true;
            } else if (all->size() > 1) {
                shared.stop(which, {stop_reason::input_changed, {0, 0, 0, generation}, {}, {}});
            }
        }
        shared.info().idle = differs_;
    }

    std::uint64_t cut_every() const { return cut_every_; }
    /// Whether this process has another input than the others.
    bool differs() const { return differs_; }

private:
    // Should the progress be lost: only the last cut of a partition may have fewer records.
    static std::uint64_t in_cuts(const cut_shelf& shelf, const line& own) {
        for (const auto& [which, cuts] : shelf.rows())
            if (which.line == own && cuts.size() > 1)
                return cuts.begin()->second.cut.head().records;
        return 0;
    }

    std::uint64_t cut_every_;
    std::map<std::uint32_t, std::uint64_t> inputs_;
    bool differs_ = false;
};
using terms = basic_terms<>;

} // namespace joinery::stream::detail
