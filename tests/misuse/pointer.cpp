// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_set.hpp>

int main() { joinery::crdt::g_set<std::shared_ptr<int>> numbers; }
