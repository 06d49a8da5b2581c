// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/expiring_steps.hpp"
#include "../support/laws.hpp"

namespace laws_expiring_test {

namespace crdt = joinery::crdt;
using joinery::testing::check_all_laws;

TEST_CASE("expiring_map keeps every law") {
    check_all_laws<crdt::expiring_map<std::string, int, 3>>();
}

TEST_CASE("g_map of expiring_maps keeps every law") {
    check_all_laws<crdt::g_map<std::string, crdt::expiring_map<std::string, int, 3>>>();
}

} // namespace laws_expiring_test
