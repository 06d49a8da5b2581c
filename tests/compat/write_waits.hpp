// SPDX-License-Identifier: Apache-2.0
#pragma once

// The kinds of data that release 0.8 added.

#include "waits.hpp"

namespace compat::waits_writer {

/// Partition 1 begins to wait for the time that partition 0 has reached, which is 70 s.
inline void count_with_wider_totals(const path& folder) {
    waiting_worker<wider_totals> worker(folder, quiet_topic({10s, 70s, 80s}), 1h);
    worker.start(1min);
    worker.run_until_committed(3);
    const std::uint64_t epoch = worker.loop.committed_total().epoch;
    worker.run_until([&] { return worker.loop.committed_total().epoch > epoch + 2; });
}

/// This program lacks a field. It crashes right after the commit of its records, since only that
/// epoch's summary has their progress, and the second minute.
inline void count_in_longer_windows(const path& folder) {
    waiting_worker<login_totals> worker(folder, quiet_topic({10s, 70s, 80s, 130s, 250s}), 1h);
    worker.start(2min);
    worker.run_until_committed(5);
}

/// No window has come yet, since partition 1 still waits.
inline void write(const path& to) {
    const path folder = to / "waits";
    std::filesystem::create_directories(folder);
    extras::sqlite_sink((folder / "out.db").string()).execute("CREATE TABLE output (at, text)");
    count_with_wider_totals(folder);
    count_in_longer_windows(folder);
    std::filesystem::remove(folder / "secret");
}

} // namespace compat::waits_writer
