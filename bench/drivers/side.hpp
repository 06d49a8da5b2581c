// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

// Starts the drivers, and reads what they have measured. See README.md.
namespace joinery::bench::drivers {

using words = std::vector<std::string>;
using figures = std::map<std::string, double>;

/// A library's driver, with its arguments.
struct side {
    std::string name;
    words command;

    bool is_built() const { return std::filesystem::exists(command.front()); }
};

inline std::filesystem::path own_folder() {
    return std::filesystem::read_symlink("/proc/self/exe").parent_path();
}

inline side ours(words arguments, const std::string& program = "joinery_bench_driver") {
    const char* chosen = std::getenv("JOINERY_BENCH_DRIVER");
    arguments.insert(arguments.begin(), chosen != nullptr ? chosen : own_folder() / program);
    return {"Joinery", arguments};
}

/// A library that scripts/setup --bench has a driver for.
struct peer {
    std::string name;
    std::string program;

    side with(words arguments) const {
        arguments.insert(arguments.begin(), own_folder() / "../peers/bin" / program);
        return {name, arguments};
    }
};

inline const peer crdts{"crdts", "crdts"};
inline const peer yrs{"yrs", "yrs"};
inline const peer loro{"Loro", "loro"};
inline const peer hash_map{"a hash map", "hash-map"};
inline const peer diamond_types{"diamond-types", "diamond-types"};
inline const peer negentropy{"negentropy", "negentropy"};
inline const peer automerge_repo{"automerge-repo", "automerge-repo.mjs"};

inline std::string line_of(const words& command) {
    std::string line;
    for (const std::string& word : command) line += (line.empty() ? "" : " ") + word;
    return line;
}

inline figures run_in(replicas::processes& started, const words& command) {
    started.start(command);
    started[0].remove_timeout(); // under Callgrind, a slow workload takes minutes
    std::istringstream line;
    try {
        line.str(started[0].line());
    } catch (const std::runtime_error&) {
        throw std::runtime_error("this has failed: " + line_of(command));
    }
    figures measured;
    for (std::string name; line >> name;) line >> measured[name];
    return measured;
}

inline figures run(const side& which) {
    replicas::processes started;
    return run_in(started, which.command);
}

inline bool has_valgrind() { return std::system("command -v valgrind >/dev/null") == 0; }

struct counted_run {
    figures measured;
    std::vector<double> instructions; ///< of each call of the driver's counted_phase()
};

inline counted_run run_under_callgrind(const side& which) {
    replicas::processes started;
    const std::string file = started.folder() / "counts";
    // Callgrind counts `rep movsb` and `rep stosb` once for each byte, so glibc must not use them.
    words command{"env",
                  "GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold=1000000000:"
                  "glibc.cpu.x86_rep_stosb_threshold=1000000000",
                  "LD_BIND_NOW=1", // or a function's first call would count its linking
                  "valgrind",
                  "--quiet",
                  "--tool=callgrind",
                  "--collect-atstart=no",
                  "--toggle-collect=counted_phase",
                  "--dump-after=counted_phase",
                  "--callgrind-out-file=" + file};
    command.insert(command.end(), which.command.begin(), which.command.end());
    counted_run result{run_in(started, command), {}};
    while (std::ifstream counts{file + '.' + std::to_string(result.instructions.size() + 1)}) {
        for (std::string word; counts >> word && word != "summary:";) {}
        counts >> result.instructions.emplace_back();
    }
    replicas::require(!result.instructions.empty(), "callgrind has counted nothing");
    return result;
}

/// Throws unless the figures that begin with "check" are equal.
inline void require_same_value(const figures& own, const side& other, const figures& theirs) {
    for (const auto& [name, value] : own) {
        // A hash map is no CRDT: in a merge it keeps other values.
        if (other.name == hash_map.name && name == "check-merged") continue;
        if (name.starts_with("check") && (!theirs.contains(name) || theirs.at(name) != value))
            throw std::runtime_error(name + " differs from Joinery's: " + line_of(other.command));
    }
}

} // namespace joinery::bench::drivers
