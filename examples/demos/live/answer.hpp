// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/demo_report.hpp"
#include "../cluster/launching.hpp"
#include "database.hpp"

#include <cstdint>
#include <fstream>
#include <set>
#include <string>
#include <vector>

namespace live {

// What live_sequential prints.
struct answer {
    std::vector<std::uint64_t> lines; // of each log
    std::set<std::int64_t> starts;    // of the windows
    cluster::counts_by_label counts;
};

// Of the windows that begin before the second `end`, without the requests in the file `except`.
inline answer sequential_answer(const std::vector<std::string>& patterns, std::int64_t window,
                                std::int64_t end, const std::string& except = "/dev/null") {
    std::vector<std::string> command{cluster::built_program("live_sequential"),
                                     std::to_string(window), except};
    command.insert(command.end(), patterns.begin(), patterns.end());
    answer read;
    for (const std::string& line : cluster::run_program(command)) {
        const std::size_t blank = line.rfind(' ');
        const auto count = static_cast<std::uint64_t>(std::stoll(line.substr(blank)));
        if (line.starts_with("lines ")) {
            read.lines.push_back(count);
        } else if (std::stoll(line) < end) {
            read.starts.insert(std::stoll(line));
            read.counts[line.substr(0, blank)] = count;
        }
    }
    return read;
}

// The same counts from the sink. A window that is there twice counts twice.
inline cluster::counts_by_label counts_in(const database& sink, std::int64_t end) {
    cluster::counts_by_label read;
    for (const auto& each : sink.query("SELECT start || ' ' || status, hits, bytes FROM statuses "
                                       "WHERE start < CAST(?1 AS INTEGER)",
                                       std::to_string(end))) {
        read[each[0] + " requests"] += std::stoull(each[1]);
        read[each[0] + " bytes"] += std::stoull(each[2]);
    }
    return read;
}

// Writes the records of the sink's dead letters into a file, and counts them by reason.
inline cluster::counts_by_label dead_letters_in(const database& sink, const std::string& file) {
    cluster::counts_by_label read;
    std::ofstream out(file);
    for (const auto& each : sink.query("SELECT reason, record FROM joinery_dead_letters")) {
        ++read[each[0]];
        out << each[1] << '\n';
    }
    if (!out.flush()) throw cluster::failure("cannot write " + file);
    return read;
}

} // namespace live
