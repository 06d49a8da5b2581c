// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "stage.hpp"

#include <testing/memory_store.hpp>

#include <memory>

namespace checkpointer_simulation {

/// A worker on a store of its own. It submits at once and reads nothing. The oracle knows none of
/// its snapshots, and so refuses any commit that has one.
struct cloned_worker {
    std::unique_ptr<testing::memory_store> store;
    checkpointer::snapshot state;
    std::uint64_t commits = 0;

    void step(checkpointer& checkpoints) {
        while (auto request = checkpoints.poll_request()) {
            request->perform(*store);
            checkpoints.answered(std::move(*request));
        }
        while (const auto event = checkpoints.poll()) {
            if (const auto* restore = std::get_if<checkpointer::restore>(&*event)) {
                state.inputs = restore->inputs;
                state.journals.clear();
                for (auto [group, journal] : restore->journals)
                    state.journals[group] = journal.append(0, {});
                checkpoints.confirm_restore(restore->generation);
            }
            if (const auto* begin = std::get_if<checkpointer::begin>(&*event))
                checkpoints.submit(begin->generation, begin->epoch, state);
            if (std::holds_alternative<checkpointer::committed>(*event)) ++commits;
        }
    }
};

} // namespace checkpointer_simulation
