// SPDX-License-Identifier: Apache-2.0
// What the adapters of storage::key_value cost over their clients, and how long a failover takes.
// A store is left out where its client is missing; without its server, its rows are not measured.
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include "databases/cache.hpp"
#include "databases/calls.hpp"
#include "databases/queue.hpp"

#ifdef HAS_joinery_postgres
#include "databases/postgres.hpp"
#endif
#ifdef HAS_joinery_redis
#include "databases/redis.hpp"
#include "databases/redlock.hpp"
#endif
#ifdef HAS_joinery_s3
#include "databases/s3.hpp"
#endif
#ifdef HAS_joinery_sqlite
#include "databases/sqlite.hpp"
#endif
#if defined(HAS_joinery_sodium) && defined(HAS_joinery_sqlite) && defined(HAS_joinery_zstd)
#include "databases/at_rest.hpp"
#endif

#include <cstdio>
#include <exception>

int main(int argc, char** argv) try {
    using namespace joinery::bench::databases;
    doctest::Context context; // what starts the servers checks with it
    context.setAsDefaultForAssertsOutOfTestCases();
    joinery::bench::rows rows("databases", joinery::bench::options::of(argc, argv));
#ifdef HAS_joinery_postgres
    rows.section({swaps_row, transactions_row}, client_rows);
    rows.section({promotion_row}, promotion_rows);
#endif
#ifdef HAS_joinery_redis
    rows.section({sentinel_row}, sentinel_rows);
    rows.section({cluster_row}, cluster_rows);
    rows.section({redlock_row, stopped_redlock_row}, redlock_rows);
#endif
    // The servers inherit it. Else a round trip depends on which core its server happens to be.
    joinery::bench::pin();
    cache_section(rows);
#ifdef HAS_joinery_sqlite
    rows.section({bare_row("get", "SQLite"), bare_row("put", "SQLite"),
                  bare_row("compare-and-set", "SQLite"), batch_row("SQLite")},
                 sqlite_rows);
#endif
#ifdef HAS_joinery_postgres
    rows.section({bare_row("get", "PostgreSQL"), bare_row("put", "PostgreSQL"),
                  bare_row("compare-and-set", "PostgreSQL"), batch_row("PostgreSQL")},
                 postgres_rows);
    rows.section({queue_row("PostgreSQL")}, postgres_queue_rows);
#endif
#ifdef HAS_joinery_redis
    rows.section({bare_row("get", "Redis"), bare_row("put", "Redis"),
                  bare_row("compare-and-set", "Redis"), batch_row("Redis")},
                 redis_rows);
    rows.section({queue_row("Redis")}, redis_queue_rows);
#endif
#ifdef HAS_joinery_s3
    rows.section({bare_row("get", "S3"), bare_row("put", "S3"), bare_row("compare-and-set", "S3")},
                 s3_rows);
#endif
#if defined(HAS_joinery_sodium) && defined(HAS_joinery_sqlite) && defined(HAS_joinery_zstd)
    rows.section({at_rest_row("compression", "SQLite"), at_rest_row("compression", "a folder"),
                  at_rest_row("encryption", "SQLite"), at_rest_row("encryption", "a folder")},
                 at_rest_rows);
#endif
    return rows.finish();
} catch (const std::exception& failed) { // the servers have ended by now
    std::fprintf(stderr, "%s\n", failed.what());
    return 1;
}
