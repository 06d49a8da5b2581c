// SPDX-License-Identifier: Apache-2.0
// The fixture for the watch of docs/core/engine.md.
#include "own_folder.hpp"

#include <cstdint>
#include <string>

#include <crdt/lww_map.hpp>
#include <doctest/doctest.h>
#include <gossip/engine.hpp>

namespace watches_examples {

struct service {
    BOOST_HANA_DEFINE_STRUCT(service, (joinery::crdt::lww_map<std::string, std::string>, flags));
    bool operator==(const service&) const = default;
};

struct surroundings : docs_test::own_folder {
    joinery::gossip::engine<service> engine{{.name = "anna"}, 1};
    std::uint64_t wall_ms = 1'700'000'000'000;
};

#if __has_include("watches_examples.inc")
#include "watches_examples.inc"
#endif

} // namespace watches_examples
