// SPDX-License-Identifier: Apache-2.0
#include "churn/records.hpp"
#include "churn/replica.hpp"
#include "churn/shards.hpp"
#include "churn/watch.hpp"
#include "rows.hpp"

// What the replacement of members adds to a state, and what a watch adds to an update.
int main(int argc, char** argv) {
    namespace bench = joinery::bench;
    bench::rows rows("churn", bench::options::of(argc, argv));
    bench::records_rows(rows);
    bench::replica_rows(rows);
    bench::shards_rows(rows);
    bench::watch_rows(rows);
    return rows.finish();
}
