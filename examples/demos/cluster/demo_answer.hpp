// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "demo_report.hpp"
#include "demo_workers.hpp"
#include "launching.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

namespace cluster {

// The answer that the workers must find: what `program`, cluster_sequential, counts.
inline counts_by_label right_answer(const std::string& program, const std::string& report,
                                    std::size_t partitions,
                                    const std::vector<std::string>& inputs) {
    std::vector<std::string> command{program, report, std::to_string(partitions)};
    command.insert(command.end(), inputs.begin(), inputs.end());
    run_program(command);
    counts_by_label right = read_report(report);
    // The job has no windows, and names no files.
    std::erase_if(right, [](const auto& each) {
        return each.first.starts_with("window ") || each.first.starts_with("no_text ");
    });
    return right;
}

inline std::string print_restored(const std::vector<std::string>& lines) {
    std::string digest;
    for (const std::string& line : lines) {
        if (line.starts_with("restored ")) {
            digest = field_of(line, "digest");
            std::printf("%-12s %s\n\nThe most frequent words, of letters of any language, digits "
                        "and _:\n",
                        "the disks", digest.c_str());
        }
        if (line.starts_with("top "))
            std::printf("%12s  %s\n", field_of(line, "count").c_str(),
                        field_of(line, "word").c_str());
    }
    return digest;
}

// Prints what the workers know and what is on their disks, and writes all counts of these to `report`.
// Result: the digest of the certificate on the disks.
inline std::string print_answer(const demo_workers& workers, const std::string& program,
                                const std::string& report, const counts_by_label& right) {
    std::printf("\nThe certificate as each of them knows it:\n");
    for (std::size_t i = 0; i < workers.size(); ++i)
        std::printf("%-12s %s\n", workers.at(i).name.c_str(), workers.at(i).digest.c_str());
    std::string digest =
        print_restored(run_program({program, "--restore", workers.store(), "--out", report}));
    if (const std::uint64_t unreadable = right.at("unreadable_files"); unreadable != 0)
        std::printf("%llu %s unreadable in both programs\n",
                    static_cast<unsigned long long>(unreadable),
                    unreadable == 1 ? "file is" : "files are");
    const std::uint64_t given = workers.total(&worker_view::given);
    std::printf("%llu records were counted, and %llu times one again after a loss.\n",
                static_cast<unsigned long long>(workers.records()),
                static_cast<unsigned long long>(given - std::min(given, workers.records())));
    return digest;
}

inline void check_answer(checks& made, const demo_workers& workers, const std::string& digest,
                         const counts_by_label& got, const counts_by_label& right) {
    const comparison counts = compare(got, right);
    bool one = true;
    for (std::size_t i = 0; i < workers.size(); ++i) one = one && workers.at(i).digest == digest;
    made.check(one, "all workers and their disks have one certificate");
    made.check(counts.too_high == 0,
               "counts too high, by records counted twice: " + std::to_string(counts.too_high));
    made.check(counts.equal(), std::to_string(counts.compared) +
                                   " counts compared with the sequential program's, differing: " +
                                   std::to_string(counts.too_low + counts.too_high) +
                                   (counts.first.empty() ? "" : " (" + counts.first + ")"));
}

} // namespace cluster
