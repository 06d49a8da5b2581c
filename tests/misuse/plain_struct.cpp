// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <gossip/engine.hpp>

struct page {
    joinery::crdt::g_counter visits;
    friend bool operator==(const page&, const page&) = default;
};

int main() { joinery::gossip::engine<page> node({}, 1); }
