// SPDX-License-Identifier: Apache-2.0
// Shards beside a bare loop, full replicas, Redis and Valkey. See shards/README.md.
#include "measure.hpp"
#include "rows.hpp"
#include "shards/in_process.hpp"
#include "shards/on_loopback.hpp"

#include <cstdio>
#include <exception>
#include <initializer_list>
#include <string>

int main(int argc, char** argv) {
    namespace bench = joinery::bench;
    using namespace bench::sharded;
    bench::rows table("shards", bench::options::of(argc, argv));
    // A failure is printed, and its rows count as not measured.
    const auto section = [&](std::initializer_list<std::string> names, void (*f)(bench::rows&)) {
        table.section(names, [&](bench::rows& into) {
            try {
                f(into);
            } catch (const std::exception& failed) {
                std::printf("  %s\n", failed.what());
            }
        });
    };
    section({memory_row}, memory); // while the heap is empty
    section({rate_row, redis_row, one_disk_row}, beside_redis);
    section({valkey_row, valkey_wall_row, unrouted_row, pipelined_row}, beside_valkey);
    section({mixed_row, mixed_cpu_row, lag_row, reported_row}, mixed);
    section({read_row, write_row, majority_row, sync_row, routing_row}, latency);
    section({kill_row}, after_kill);
    section({routed_copysets_row, routed_row, copysets_row, members_row}, more_members);
    section({spaces_row}, more_spaces);
    bench::pin(); // no process is started from here on
    bench::keep_memory();
    section({one_row, three_row, replicas_row}, cpu_of_write);
    section({idle_row}, idle_traffic);
    section({join_row}, join);
    section({heal_row}, heal);
    return table.finish();
}
