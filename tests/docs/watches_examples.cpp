// SPDX-License-Identifier: Apache-2.0
// The fixture for the examples of docs/core/watches.md.
#include "own_folder.hpp"

#include <cstdint>
#include <string>

#include <crdt/lww_map.hpp>
#include <doctest/doctest.h>
#include <gossip/engine.hpp>

namespace watches_examples {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

struct service {
    crdt::lww_map<std::string, std::string> flags;
};

struct surroundings : docs_test::own_folder {
    surroundings() {
        engine.update(&service::flags, [&](auto& flags, auto self) {
            return flags.put(self, engine.next_stamp(wall_ms), "alpha", "off");
        });
    }

    gossip::engine<service> engine{{.name = "anna"}, 1};
    std::uint64_t wall_ms = 1'700'000'000'000;
};

#if __has_include("watches_examples.inc")
#include "watches_examples.inc"
#endif

} // namespace watches_examples
