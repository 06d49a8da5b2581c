// SPDX-License-Identifier: Apache-2.0
// Processes that fill one cart: 01_shared_struct --name anna --expect 2, see --help.
#include <joinery/crdt.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/gossip.hpp>

#include <iostream>
#include <string>

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

struct cart {
    crdt::or_set<std::string> items;
    crdt::pn_counter total;
    static constexpr std::string_view schema_name = "cart";
};

int main(int argc, char** argv) {
    joinery::extras::host host(argc, argv, "Puts --item THING into a cart that all share.");
    gossip::replica<cart> replica(host.identity());

    const std::string item = host.argument("item", "milk");
    const auto ticket = replica.update([&](auto& change) {
        change(&cart::items, [&](auto& items, auto me) { return items.add(me, item); });
        change(&cart::total, [](auto& total, auto me) { return total.increment(me, 3); });
    });
    // Once acknowledged, it survives kill -9 and the loss of less than half of the machines.
    host.run(replica, [&] { return replica.acknowledged(ticket, gossip::by::majority_stored); });
    if (!replica.acknowledged(ticket, gossip::by::majority_stored)) return 1; // a signal came first

    for (const auto& each : replica.state().items.elements()) std::cout << each << '\n';
    std::cout << "total " << static_cast<int>(replica.state().total.value()) << '\n';
}
