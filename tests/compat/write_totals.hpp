// SPDX-License-Identifier: Apache-2.0
#pragma once

// The kinds of data that release 0.7 added.

#include "totals.hpp"

namespace compat::totals_writer {

/// The sink takes a dead letter meanwhile, and so creates its table for them.
inline void drop_table(const path& folder) {
    const login_topic history{.logins = {{{0, {-10s, "ann"}}}, {{0, {5s, "?"}}}}};
    login_worker worker(folder, history, sink_state::up);
    worker.state.drop_table(1);
    worker.run_until([&] { return worker.state.is_dropped(1); });
    worker.commit();
    worker.loop.checkpoints().stop();
    worker.run_to_end();
}

/// The first minute is closed, the second in one key group, and the third in none.
inline void handle_logins(const path& folder) {
    login_worker worker(folder, {}, sink_state::away);
    worker.open_table();
    worker.run_until([&] { return worker.closed_windows == 1; });
    worker.commit();
}

inline void stop_input(const path& folder) {
    login_topic recreated;
    recreated.logins[1][3].user = "dan";
    login_worker worker(folder, recreated, sink_state::away);
    worker.run_until([&] { return !worker.loop.problems().empty(); });
    worker.commit();
}

/// All rows and the second dead letter are committed, but not delivered.
inline void write(const path& to) {
    const path folder = to / "totals";
    std::filesystem::create_directories(folder);
    extras::sqlite_sink((folder / "out.db").string()).execute("CREATE TABLE output (at, text)");
    drop_table(folder);
    handle_logins(folder);
    stop_input(folder);
    std::filesystem::remove(folder / "secret");
}

} // namespace compat::totals_writer
