// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <crdt/struct.hpp>

struct counted {
    joinery::crdt::g_counter visits;
    friend bool operator==(const counted&, const counted&) = default;
};
struct page : counted {
    BOOST_HANA_DEFINE_STRUCT(page, (joinery::crdt::g_counter, likes));
    friend bool operator==(const page&, const page&) = default;
};

int main() { return static_cast<int>(joinery::wire::encode(page{}).size()); }
