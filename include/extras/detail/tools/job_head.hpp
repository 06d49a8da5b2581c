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
using featured_job_head = stream::detail::checkpointing::featured_head<>;

/// Milliseconds since 1970; empty unless they lie between 2001 and 2248.
inline std::string date_of(std::uint64_t ms) {
    if (ms < 1'000'000'000'000U || ms >> 43U != 0) return {};
    return timestamp(std::chrono::system_clock::time_point(std::chrono::milliseconds(ms)));
}

inline std::string journals_text(const stream::detail::checkpointing::manifest& content) {
    if (content.journals.empty()) return {};
    std::uint64_t bytes = 0, extents = 0;
    for (const auto& each : content.journals) {
        bytes += each.second.size();
        extents += each.second.extents.size();
    }
    return ", of which journals have " + std::to_string(bytes) + " in " + std::to_string(extents) +
           " extents";
}

/// Where a checkpointer's job stands, in lines for a terminal.
inline std::vector<std::string> lines_of_head(const job_head& at) {
    using std::to_string;
    std::vector<std::string> lines;
    const auto add = [&](const std::string& line) { lines.push_back(safe_line(line)); };
    add("generation " + to_string(at.generation) + ", cause: " + at.cause);
    for (const std::string& each : at.features) add("workers need the option " + each);
    std::vector<std::size_t> groups(at.members.size());
    for (const std::uint32_t owner : at.owners)
        if (owner < groups.size()) ++groups[owner];
    for (std::size_t i = 0; i < groups.size(); ++i)
        add("member " + at.members[i].name + " at " + at.members[i].address + ": " +
            to_string(groups[i]) + " key groups");
    for (const auto& [input, owner] : at.inputs) {
        std::string line = "input " + input + ": read by ";
        line += owner < groups.size() ? at.members[owner].name : "nobody";
        if (at.ties.contains(input)) line += " with key group " + to_string(at.ties.at(input));
        if (const auto read = at.latest().inputs.find(input); read != at.latest().inputs.end())
            line += ", position '" + read->second.first + (read->second.second ? "', ended" : "'");
        add(line);
    }
    for (const auto& each : at.checkpoints)
        add("epoch " + to_string(each.about.epoch) + ": committed " +
            date_of(each.about.committed_ms) + " in generation " +
            to_string(each.about.generation) + ", " + to_string(each.about.state_bytes) + " bytes" +
            journals_text(each.content));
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
