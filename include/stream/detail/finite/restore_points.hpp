// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../progress.hpp"
#include "../../step.hpp"
#include "../worker/checkpoint_index.hpp"
#include "finite_port.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace joinery::stream::detail {

/// Finds the states that a partition can start from. Each is nullopt if a checkpoint is missing.
template <class Index = checkpoint_index>
struct restore_points {
    const Index& index;
    const progress& known;
    track which;
    step_key base; ///< the start of the line

    std::optional<restore_point> line_start() const {
        if (base.at.offset == 0) return restore_point{};
        const auto made = at({base.line, which.partition}, {base.at.offset, base.root});
        return made ? std::optional(restore_point{made->chain}) : std::nullopt;
    }

    /// The newest stable state, provided that all checkpoints still to be emitted are local too.
    std::optional<restore_point> stable() const {
        const stable_cut top = known.stable(which);
        if (top.offset == 0) return line_start();
        const std::uint64_t emitted = (std::max)(known.put(which), base.at.offset);
        if (top.offset > emitted && index.between(which, emitted, top).empty()) return std::nullopt;
        return at(which, top);
    }

    /// The newest checkpoint of this line up to an offset.
    std::optional<restore_point> newest(std::uint64_t up_to) const {
        const job_checkpoint* found = index.newest_restorable(which, up_to);
        return found != nullptr ? at(which, {found->offset(), found->root()}) : std::nullopt;
    }

private:
    std::optional<restore_point> at(const track& of, const stable_cut& top) const {
        const auto chain = index.chain(of, top.offset);
        if (chain.empty() || chain.back()->root() != top.root) return std::nullopt;
        const auto* end = known.ends.find(of);
        return restore_point{chain, false, end != nullptr && *end->value() == top.offset};
    }
};

} // namespace joinery::stream::detail
