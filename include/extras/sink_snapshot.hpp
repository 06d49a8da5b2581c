// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/live_step.hpp"

#include <filesystem>
#include <map>

namespace joinery::extras {

/// The sink of a live job at one moment, for job_tool. Both functions throw if they fail.
class sink_snapshot {
public:
    using keys = std::map<stream::sink_slot, stream::sink_key>;

    virtual ~sink_snapshot() = default;
    /// Takes a new snapshot, and returns its keys. It must be quick: their checkpoints expire.
    virtual keys take() = 0;
    /// Writes the last snapshot, keys and output, durably to a new file or folder. It may be slow.
    virtual void save(const std::filesystem::path& to) = 0;
};

} // namespace joinery::extras
