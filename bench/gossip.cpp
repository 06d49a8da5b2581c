// SPDX-License-Identifier: Apache-2.0
#include "../tests/gossip/support/repair_lag.hpp"
#include "gossip/busy_cluster.hpp"
#include "gossip/catching_up.hpp"
#include "gossip/cost.hpp"
#include "gossip/detection.hpp"
#include "gossip/joining.hpp"
#include "gossip/peers.hpp"
#include "gossip/presence.hpp"
#include "gossip/prices.hpp"
#include "gossip/spreading.hpp"
#include "gossip/steady_writes.hpp"
#include "gossip/throughput.hpp"
#include "gossip/world.hpp"

#ifdef HAS_joinery_asio
#include "gossip/channel.hpp"
#endif
#ifdef NATS_SERVER_PROGRAM
#include "gossip/nats.hpp"
#endif

namespace {

using namespace joinery::bench::gossiping;
namespace bench = joinery::bench;

void of_prices(bench::rows& rows) {
    rows.section(
        {"idle bytes per node and second, N=100", "bytes per node for one 100-byte update, N=100",
         price_over("loss 1 %"), price_over("5 minutes after losses"), price_over("loss 10 %"),
         price_over("loss 30 %"), price_over("50 ms one way"), of("seconds to all, mean", 100, 0),
         of("seconds to all, mean", 100, 10), of("seconds to all, mean", 100, 30)},
        prices);
}

void of_hundred(bench::rows& rows) {
    rows.section(
        {of("rounds to all, mean", 100, 0), of("rounds to all, mean", 100, 10),
         of("rounds to all, mean", 100, 30), of("rounds to all, p99", 100, 0),
         of("rounds to all, p99", 100, 10), of("rounds to all, p99", 100, 30),
         of("payload copies over the floor, one writer", 100, 0),
         of("payload copies over the floor, all writers", 100, 0),
         of("payload copies over the floor, all writers", 100, 10),
         "updates never delivered, loss 50 %", "allocations per message after warm-up"},
        [](bench::rows& into) {
            const network hundred = cluster(100, 1);
            for (const marks& each : {marks{0, {6, 5}}, marks{10, {6, 5}}, marks{30, {10, 8}}})
                one_writer(into, hundred, 100, each);
            for (const std::uint32_t loss : {0U, 10U}) all_writers(into, hundred, loss);
            delivery(into, hundred);
            allocations(into, hundred);
        });
}

void of_thousand(bench::rows& rows) {
    rows.section(
        {of("rounds to all, mean", 1000, 0), of("rounds to all, mean", 1000, 10),
         of("rounds to all, mean", 1000, 30), of("rounds to all, p99", 1000, 0),
         of("rounds to all, p99", 1000, 10), of("rounds to all, p99", 1000, 30),
         "idle bytes per node and second, N=1000",
         "bytes per node for one 100-byte update, alone, N=1000",
         "bytes per node for one 100-byte update, batched, N=1000", "largest packet, N=1000",
         "seconds for N=1000 x 1000 rounds"},
        [](bench::rows& into) {
            const network thousand = cluster(1000, 2);
            traffic(into, thousand);
            simulation(into, thousand);
            for (const marks& each : {marks{0, {7, 6}}, marks{10, {8, 7}}, marks{30, {13, 11}}})
                one_writer(into, thousand, 20, each);
        });
}

void of_members(bench::rows& rows) {
    rows.section({"first suspicion, mean periods, N=1000", "agreed death, worst of 20, N=1000"},
                 [](bench::rows& into) { detection(into, 1000, 20); });
    rows.section({"false deaths in 10^6 node-periods, loss 10 %"}, [](bench::rows& into) {
        false_deaths(into, 10, {0, 0});
    });
    rows.section({"false deaths in 10^6 node-periods, loss 30 %"}, [](bench::rows& into) {
        false_deaths(into, 30, {10, 1});
    });
    rows.section({"contact after a 10-minute partition"}, contact);
}

} // namespace

int main(int argc, char** argv) {
    const auto given = bench::options::of(argc, argv);
    bench::pin();
    bench::rows rows("gossip", given);
    // In a child process, from an almost empty heap: before all others.
    rows.section({"bytes per peer beside metadata", "bytes per peer beside metadata, whole engine"},
                 memory_cost);
    rows.section({"ns per ping"}, ping_cost);
    rows.section({"ns per packet of 50 updates"}, packet_cost);
    rows.section({"ns an element, joining 25,000 elements",
                  "ns an element, joining 200,000 over 25,000 elements"},
                 joining);
    rows.section({"CPU of a 100-byte update, both ends, over passing it by NATS"},
                 []([[maybe_unused]] bench::rows& into) {
#ifdef NATS_SERVER_PROGRAM
                     beside_nats(into, NATS_SERVER_PROGRAM);
#endif
                 });
    rows.section({"throughput of a pair"}, throughput);
#ifdef HAS_joinery_asio
    rows.section({channel_row}, channel_cost);
#endif
    const std::string repair = "repair under 100 updates a second, over repair at rest";
    rows.section({repair}, [&](bench::rows& into) {
        into.figure(repair, "x", joinery::repair_lag::busy_over_still(30), {3, 1.5});
    });
    catching_up(rows);
    bench::steady_writes::all(rows);
    presence::all(rows);
    beside_peers(rows);
    busy_cluster::all(rows);
    of_prices(rows);
    of_hundred(rows);
    of_thousand(rows);
    rows.section({world_row}, around_the_world);
    of_members(rows);
    return rows.finish();
}
