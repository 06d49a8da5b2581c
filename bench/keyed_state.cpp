// SPDX-License-Identifier: Apache-2.0
// What keyed state costs in bytes, time and memory. keyed_state/README.md has the methods.

#include "keyed_state/counted.hpp"
#include "keyed_state/flink.hpp"
#include "keyed_state/large.hpp"
#include "keyed_state/long_runs.hpp"
#include "keyed_state/pending.hpp"
#include "keyed_state/timed.hpp"
#include "keyed_state/warm_up/rows.hpp"

#include <rocksdb/version.h>

#include <cstdio>
#include <exception>

int main(int argc, char** argv) try {
    using namespace joinery::bench;
    using namespace joinery::bench::keyed;
    rows table("keyed-state", options::of(argc, argv));
    std::printf("  RocksDB %s\n", rocksdb::GetRocksVersionAsString().c_str());
    table.section({peak_row}, peak_rows);
    pending_rows(table);
    table.section({incremental_row, changelog_row, duration_row}, flink_rows);
    table.section({resident_row, kill_row, join_row, whole_resident_row}, large_rows);
    warm_up::folder_rows(table);
    warm_up::s3_rows(table, warm_up::on_s3);
    keep_memory();
    timed_rows(table);
    long_run_rows(table);
    table.section({few_groups_row, few_keys_row}, whole_group_rows);
    counted_rows(table, 10);
    counted_rows(table, 1);
    return table.finish();
} catch (const std::exception& failed) { // the processes have ended by now
    std::fprintf(stderr, "%s\n", failed.what());
    return 1;
}
