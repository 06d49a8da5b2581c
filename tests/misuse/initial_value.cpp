// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>

struct page {
    joinery::crdt::g_counter visits = joinery::crdt::g_counter().increment({1});
};

int main() { return joinery::crdt::is_bottom(page{}) ? 0 : 1; }
