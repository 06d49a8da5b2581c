// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/checkpoint_store.hpp"
#include "../../log_record.hpp"
#include "terminal.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace joinery::extras::detail {

using job_head = stream::detail::checkpointing::head;

/// Milliseconds since 1970; empty unless they lie between 2001 and 2248.
inline std::string date_of(std::uint64_t ms) {
    if (ms < 1'000'000'000'000U || ms >> 43U != 0) return {};
    return timestamp(std::chrono::system_clock::time_point(std::chrono::milliseconds(ms)));
}

/// Where a checkpointer's job stands, in lines for a terminal.
inline std::vector<std::string> lines_of_head(const job_head& at) {
    using std::to_string;
    std::vector<std::string> lines;
    const auto add = [&](const std::string& line) { lines.push_back(safe_line(line)); };
    add("generation " + to_string(at.generation) + ", cause: " + at.cause);
    std::vector<std::size_t> groups(at.members.size());
    for (const std::uint32_t owner : at.owners)
        if (owner < groups.size()) ++groups[owner];
    for (std::size_t i = 0; i < groups.size(); ++i)
        add("member " + at.members[i].name + " at " + at.members[i].address + ": " +
            to_string(groups[i]) + " key groups");
    for (const auto& [input, owner] : at.inputs) {
        std::string line = "input " + input + ": read by ";
        line += owner < groups.size() ? at.members[owner].name : "nobody";
        if (const auto read = at.latest().inputs.find(input); read != at.latest().inputs.end())
            line += ", position '" + read->second.first + (read->second.second ? "', ended" : "'");
        add(line);
    }
    for (const auto& each : at.checkpoints)
        add("epoch " + to_string(each.about.epoch) + ": committed " +
            date_of(each.about.committed_ms) + " in generation " +
            to_string(each.about.generation) + ", " + to_string(each.about.state_bytes) + " bytes");
    std::string missing;
    for (const std::string& name : at.waiting_for) missing += (missing.empty() ? "" : ", ") + name;
    if (at.is_finished)
        add("the job has finished");
    else
        add("epoch " + to_string(at.epoch + 1) + ": not committed, timeout " +
            to_string(at.timeout_ms) + " ms, " +
            (missing.empty() ? "nobody is recorded as missing" : "missing: " + missing));
    return lines;
}

} // namespace joinery::extras::detail
