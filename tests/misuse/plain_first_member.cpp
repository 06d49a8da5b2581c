// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <gossip/engine.hpp>

struct page {
    int rank;
    joinery::crdt::g_counter visits;
};

int main() { joinery::gossip::engine<page> node({}, 1); }
