// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <gossip/engine.hpp>

#include <array>
#include <string>

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (crdt::g_counter, visits), (crdt::or_set<std::string>, tags),
                             (crdt::lww_register<std::string>, title));
    bool operator==(const page&) const = default;
};

int main() {
    gossip::config settings;
    settings.name = "paris";
    gossip::engine<page> engine(settings, 1);
    engine.update(&page::tags, [](auto& tags, auto self) { return tags.add(self, "news"); });
    std::array<std::byte, 1400> buffer{};
    engine.tick({});
    while (engine.poll_outgoing(buffer)) engine.receive("tokyo", buffer, engine.next_deadline());
    while (engine.poll_event()) {}
}
