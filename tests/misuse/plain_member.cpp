// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (joinery::crdt::g_counter, visits), (int, rank));
    bool operator==(const page&) const = default;
};

joinery::crdt::g_map<int, page> pages;
