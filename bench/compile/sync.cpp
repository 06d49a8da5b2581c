// SPDX-License-Identifier: Apache-2.0
// The state and the updates of examples/08_two_engines.cpp, with a sync in place of the engines.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/or_set.hpp>
#include <joinery/crdt/struct.hpp>
#include <joinery/gossip/sync.hpp>
#include <joinery/wire.hpp>

#include <iostream>
#include <string>

using namespace joinery;

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::or_set<std::string>, items), (crdt::g_counter, visits));
    static constexpr std::string_view schema_name = "cart";
    bool operator==(const cart&) const = default;
};

int main() {
    gossip::document<cart> anna;
    anna.update(&cart::items, [](auto& items, auto me) { return items.add(me, "milk"); });
    gossip::document<cart> bert(wire::decode<cart>(wire::encode(anna.state())));
    bert.update(&cart::items, [](auto& items, auto me) { return items.add(me, "eggs"); });
    anna.update(&cart::items, [](auto& items, auto me) { return items.remove(me, "milk"); });
    anna.update(&cart::items, [](auto& items, auto me) { return items.remove(me, "eggs"); });
    bert.update(&cart::items, [](auto& items, auto me) { return items.add(me, "milk"); });
    anna.update(&cart::visits, [](auto& visits, auto me) { return visits.increment(me, 1); });
    bert.update(&cart::visits, [](auto& visits, auto me) { return visits.increment(me, 2); });

    gossip::sync_session session(anna);
    while (const auto request = session.request()) session.receive(bert.answer(*request));
    for (const std::string& item : anna.state().items.elements()) std::cout << item << '\n';
    return anna.state() == bert.state() ? 0 : 1;
}
