// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <gossip/engine.hpp>

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (joinery::crdt::g_counter, visits));
};

int main() { joinery::gossip::engine<page> node({}, 1); }
