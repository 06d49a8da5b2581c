// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/laws.hpp"
#include "../support/rich_buffer.hpp"
#include "../support/rich_text_steps.hpp"

#include <cstdint>

namespace laws_rich_text_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
namespace wire = joinery::wire;
using testing::check_all_laws;

TEST_CASE("rich_text keeps every law") { check_all_laws<crdt::rich_text>(); }

TEST_CASE("or_map of rich texts keeps every law") { check_all_laws<testing::rich_texts>(); }

TEST_CASE("row_map with a rich text keeps every law") { check_all_laws<testing::rich_cards>(); }

// The laws compare states, and a state's index is no part of that.
TEST_CASE("a rich text that has followed its changes acts as one that is read from its bytes") {
    std::uint64_t steps = 0, steps_with_marks = 0;
    const auto step_both = [&](crdt::rich_text& text, crdt::replica_id self, testing::rng& random) {
        auto decoded = wire::decode<crdt::rich_text>(wire::encode(text));
        const std::string shown = testing::marked_up(text);
        REQUIRE(shown == testing::marked_up(decoded));
        ++steps;
        if (shown != text.value()) ++steps_with_marks;

        testing::rng same_numbers = random;
        const testing::random_step<crdt::rich_text> step;
        crdt::rich_text delta = step(text, self, random);
        REQUIRE((delta == step(decoded, self, same_numbers)));
        return delta;
    };
    for (std::uint64_t seed = 1; seed <= 100 + testing::law_cases() / 10; ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        const testing::random_history<crdt::rich_text> history(step_both, random);
    }
    CHECK(steps_with_marks > steps / 5);
}

} // namespace laws_rich_text_test
