// SPDX-License-Identifier: Apache-2.0
// What the checkpointer's epochs cost, and how soon it recovers. See checkpointer/README.md.

#include "checkpointer/epochs.hpp"
#include "checkpointer/example.hpp"
#include "checkpointer/recovery.hpp"
#include "checkpointer/simulated.hpp"

#include <cstdio>
#include <exception>
#include <string>

int main(int argc, char** argv) try {
    using namespace joinery::bench;
    using namespace joinery::bench::checkpoints;
    rows table("checkpointer", options::of(argc, argv));
    recovery_rows(table, by_swim);
    recovery_rows(table, by_shuffle);
    for (const std::string kind : {"SQLite", "PostgreSQL"}) {
        const auto on_store = [&](void (*measure)(rows&, const std::string&)) {
            return [&kind, measure](rows& into) {
                if (database::is_installed(kind)) measure(into, kind);
            };
        };
        table.section({kind + latency_row, kind + whole_latency_row}, on_store(latency_rows));
        table.section({kind + overhead_row, kind + records_row}, on_store(example_rows));
        table.section({kind + submit_row, kind + wall_submit_row}, on_store(submit_rows));
        table.section({kind + requests_row}, on_store(request_rows));
        table.section({kind + written_row}, on_store(written_rows));
        table.section({kind + kept_row}, on_store(kept_rows));
        table.section({kind + restore_time_row, kind + restore_row, kind + dropping_row},
                      on_store(restore_rows));
    }
    table.section({simulated_row, lossy_row}, simulated_rows);
    return table.finish();
} catch (const std::exception& failed) { // the processes have ended by now
    std::fprintf(stderr, "%s\n", failed.what());
    return 1;
}
