// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/arguments.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace live {

inline constexpr std::string_view usage =
    "usage: live_demo [option...] [LOGS...]\n"
    "  LOGS           a folder, for its files *access*log*, or a pattern such as 'access.log*'\n"
    "                 (default: two generated logs)\n"
    "  --status       serve a page that draws the windows, until Enter is pressed\n"
    "  --port P       the port of that page (default: a free one)\n"
    "  --window S     seconds of a window (default: 2, or what gives your logs up to 40 windows)\n"
    "  --seconds S    how long the logs are written or read (default 24)\n"
    "  --seed S       decides the generated requests and who is killed (default 1)\n"
    "  --keep         keep the database, the disks and the workers' logs\n";

struct options {
    std::vector<std::string> logs;
    bool status = false;
    std::uint16_t port = 0;
    std::int64_t window = 0; // seconds; 0: not chosen
    std::int64_t seconds = 24;
    std::uint64_t seed = 1;
    bool keep = false;
};

// Throws failure for what it does not understand.
inline options parse_options(cluster::arguments words) {
    options read;
    while (words.more()) {
        const std::string word = words.next();
        if (word == "--status")
            read.status = true;
        else if (word == "--port")
            read.port = static_cast<std::uint16_t>(words.number(65535));
        else if (word == "--window")
            read.window = static_cast<std::int64_t>(words.number(366 * 86'400));
        else if (word == "--seconds")
            read.seconds = static_cast<std::int64_t>(words.number(86'400));
        else if (word == "--seed")
            read.seed = words.number();
        else if (word == "--keep")
            read.keep = true;
        else if (word.starts_with("-"))
            throw cluster::failure("unknown option " + word + "; see --help");
        else
            read.logs.push_back(word);
    }
    if (read.seconds == 0) throw cluster::failure("--seconds needs at least 1");
    return read;
}

} // namespace live
