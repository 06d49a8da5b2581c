// SPDX-License-Identifier: Apache-2.0
// The functions of docs/core/lease.md, on a simulated disk. A block of docs/core/sync.md calls them
// too, in the same unit.
#pragma once

#include <crdt/g_counter.hpp>
#include <crdt/replica_id.hpp>
#include <gossip/engine.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <random>
#include <utility>
#include <vector>

namespace lease_examples {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;

using cart = crdt::g_counter;
using event_handler = std::function<void(const gossip::event&)>;
inline std::function<void(gossip::engine<cart>&, const event_handler&)> run_loop;

namespace example_1 {}
using namespace example_1;

#if __has_include("lease_examples.inc")
#include "lease_examples.inc"
#else
struct state_file { // for clang-tidy, which does not get the page
    std::vector<std::byte> state;
};
#endif

struct crash {};

struct simulated_disk {
    state_file file;
    std::optional<crdt::lease> lease;
    std::optional<int> writes_until_crash;

    void begin_write() {
        if (writes_until_crash && (*writes_until_crash)-- == 0) throw crash();
    }
};
inline simulated_disk disk;

#if __has_include("lease_examples.inc")
state_file example_1::load_file() { return disk.file; }
std::optional<crdt::lease> example_1::load_lease() { return disk.lease; }
void example_1::store_file(const state_file& file) {
    disk.begin_write();
    disk.file = file;
}
void example_1::store_lease(const crdt::lease& lease) {
    disk.begin_write();
    disk.lease = lease;
}
#endif

} // namespace lease_examples
