// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <cstdint>
#include <string>

#include <crdt/or_map.hpp>

#include "../support/laws.hpp"
#include "../support/random_steps_causal.hpp"
#include "../support/text_steps.hpp"

namespace laws_sequences_test {

namespace crdt = joinery::crdt;
using joinery::testing::check_all_laws;

TEST_CASE("text keeps every law") { check_all_laws<crdt::text>(); }

TEST_CASE("list keeps every law") { check_all_laws<crdt::list<std::string>>(); }

TEST_CASE("list of numbers keeps every law") { check_all_laws<crdt::list<std::uint32_t>>(); }

TEST_CASE("or_map of texts keeps every law") {
    check_all_laws<crdt::or_map<std::string, crdt::text>>();
}

} // namespace laws_sequences_test
