// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "file_source.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace processor {

inline constexpr const char* usage =
    R"(One worker of a job that counts words into SQLite, exactly once.
`processor checkpoints STORE JOB help` lists the commands for its checkpoints and savepoints.

  --input FOLDER        the files to read
  --output FILE         the sink; one for each job (counts.db)
  --store URL           sqlite:FILE, postgresql://... or https://S3_HOST/BUCKET (sqlite:store.db)
  --job NAME            (words)
  --shuffle IPV4:PORT   where the other workers connect (127.0.0.1:0, any free port)
  --rate BYTES          read by this worker each second (0, unlimited)
  --timer-ms N          from a word's arrival to its row, at most (2000)
  --interval-ms N       between checkpoints (1000)
  --min-members N       the job waits for this many workers (1)
  --head-timeout-ms N   before new workers take over from dead ones (10000)
  --join-delay-ms N     before a new worker is admitted (2000)
  --warm-up-ms N        for the next owners to load their groups before a rescale
                        (0: JOINERY_CHECKPOINTER_WARM_UP_SECONDS, or else no warm-up)
  --failover-copies 1   with warm-up, keeps one copy of what a crash would move here (0))";

struct settings {
    file_source::options input;
    std::string output, store, job, shuffle;
    std::size_t min_members;
    std::chrono::milliseconds timer, interval, head_timeout, join_delay;
    std::optional<std::chrono::milliseconds> warm_up_timeout;
    bool has_failover_copies;
};

settings read_settings(auto& flags) {
    using std::chrono::milliseconds;
    const milliseconds warm_up(flags.number("warm-up-ms", 0));
    return {.input = {flags.argument("input"), flags.number("rate", 0)},
            .output = flags.argument("output", "counts.db"),
            .store = flags.argument("store", "sqlite:store.db"),
            .job = flags.argument("job", "words"),
            .shuffle = flags.argument("shuffle", "127.0.0.1:0"),
            .min_members = flags.number("min-members", 1),
            .timer = milliseconds(flags.number("timer-ms", 2000)),
            .interval = milliseconds(flags.number("interval-ms", 1000)),
            .head_timeout = milliseconds(flags.number("head-timeout-ms", 10'000)),
            .join_delay = milliseconds(flags.number("join-delay-ms", 2000)),
            .warm_up_timeout = warm_up.count() != 0 ? std::optional(warm_up) : std::nullopt,
            .has_failover_copies = flags.number("failover-copies", 0) != 0};
}

} // namespace processor
