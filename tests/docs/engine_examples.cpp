// SPDX-License-Identifier: Apache-2.0
// The fixture for the examples of docs/core/engine.md.
#include "own_folder.hpp"

#include <string>

#include <crdt/g_counter.hpp>
#include <crdt/or_set.hpp>
#include <doctest/doctest.h>
#include <gossip/engine.hpp>

namespace engine_examples {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

struct cart {
    crdt::or_set<std::string> items;
    crdt::g_counter visits;
};

struct surroundings : docs_test::own_folder {
    surroundings() {
        engine.update(&cart::items, [](auto& items, auto self) { return items.add(self, "tea"); });
    }

    gossip::engine<cart> engine{{.name = "bert"}};
};

#if __has_include("engine_examples.inc")
#include "engine_examples.inc"
#endif

} // namespace engine_examples
