// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Maps of more types, which take long to compile: quick runs leave them out.
#include <cstdint>
#include <string>

#include "../support/laws.hpp"
#include "../support/random_steps_causal.hpp"

namespace laws_nested_test {

namespace crdt = joinery::crdt;
using joinery::testing::check_all_laws;
using string = std::string;

TEST_CASE("or_map of maps of registers keeps every law") {
    check_all_laws<crdt::or_map<string, crdt::or_map<std::uint64_t, crdt::mv_register<string>>>>();
}

TEST_CASE("or_map of counters keeps every law") {
    check_all_laws<crdt::or_map<string, crdt::causal_counter>>();
}

TEST_CASE("or_map of flags keeps every law") {
    check_all_laws<crdt::or_map<std::uint64_t, crdt::ew_flag>>();
    check_all_laws<crdt::or_map<std::uint64_t, crdt::dw_flag>>();
}

TEST_CASE("or_map of sets where removes win keeps every law") {
    check_all_laws<crdt::or_map<string, crdt::rw_set<std::uint64_t>>>();
}

TEST_CASE("or_map three maps deep keeps every law") {
    check_all_laws<crdt::or_map<
        std::uint64_t,
        crdt::or_map<string, crdt::or_map<std::uint64_t, crdt::or_set<std::uint64_t>>>>>();
}

} // namespace laws_nested_test
