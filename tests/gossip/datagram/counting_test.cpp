// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// What counts once, and what counts as received by enough others.
#include "../support/seeds.hpp"

#include <gossip/detail/datagram/greeting.hpp>
#include <gossip/detail/datagram/link.hpp>
#include <gossip/detail/durable/confirmation.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace counting_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using gossip::detail::confirmation;
using gossip::detail::count_window;
using word = gossip::detail::engine_parts::word;

TEST_CASE("a datagram counts once, in any order within 1,024 (rule N1)") {
    for (const std::uint64_t seed : gossip_test::seeds(20)) {
        INFO("seed " << seed);
        gossip::random chance(seed);
        count_window at;
        std::set<std::uint64_t> came;
        std::uint64_t next = 0;
        for (int step = 0; step < 3000; ++step) {
            // Mostly the next ones; some are late, and now and then many are lost.
            const std::uint64_t jump =
                chance.chance(1, 200) ? 700 * chance.below(4) : chance.below(4);
            const std::uint64_t back = chance.chance(1, 3) ? chance.below(1100) : 0;
            const std::uint64_t count = next + jump - std::min(back, next + jump);
            const bool fresh = !came.contains(count) && count + 1024 >= next;
            REQUIRE(at.is_new(count) == fresh);
            // The last 16 bits of a count are enough to know all of it.
            REQUIRE(at.whole(static_cast<std::uint16_t>(count)) == count);
            if (!fresh) continue;
            at.note(count);
            came.insert(count);
            next = std::max(next, count + 1);
            REQUIRE(at.next() == next);
        }
    }
    count_window first;
    CHECK(first.whole(65'535) == 65'535); // none has come: it is no count before 0
    CHECK(first.whole(40'000) == 40'000);
}

TEST_CASE("a greeting is known by the secret it was made with, the newest first") {
    const std::vector<std::byte> fresh{std::byte{1}}, old{std::byte{2}}, former{std::byte{3}};
    const gossip::detail::keyring keys("label", fresh, {old}, {former});
    CHECK(keys.size() == 2);
    const auto made_with = [&](const char* label, const std::vector<std::byte>& secret) {
        gossip::detail::greeting said;
        said.run = 7;
        return keys.of(said.sealed(gossip::detail::keyring(label, secret, {}, {})[0]));
    };
    CHECK(made_with("label", fresh) == 0U);
    CHECK(made_with("label", old) == 1U);
    CHECK(made_with("label", former) == 2U);
    CHECK(keys.lets_in(0));
    CHECK(keys.lets_in(1));
    CHECK(!keys.lets_in(2));
    CHECK(!made_with("label", {}));
    CHECK(!made_with("other", fresh));
}

// What a replica does with a confirmation.
auto question(confirmation& at, crdt::replica_id id, std::uint64_t updates, std::uint64_t last,
              std::uint64_t chance) {
    if (at.is_due()) at.begin(updates, last, chance);
    return at.question(id);
}
void hear(confirmation& at, const word& said, std::size_t needed) {
    at.hear(said, std::to_string(said.from));
    at.settle(needed, [](const std::string&) { return true; });
}

TEST_CASE("an update is confirmed once enough others have all items up to it") {
    constexpr crdt::replica_id id{9};
    confirmation at;
    CHECK(!at.waits());
    CHECK(!at.reached(5, 50));
    CHECK(at.waits());
    const auto asked = question(at, id, 7, 54, 111);
    CHECK(asked.id == id);
    CHECK(asked.nonce == 111);
    CHECK(asked.first == 50);
    CHECK(asked.last == 54);
    CHECK(question(at, id, 9, 60, 222).nonce == 111); // the same until it is answered
    CHECK(question(at, id, 9, 60, 222).last == 54);
    hear(at, {1, 111, 0, 54, false}, 2); // the last has not come there
    hear(at, {2, 110, 0, 55, false}, 2); // of another question
    hear(at, {3, 111, 0, 55, false}, 2);
    hear(at, {3, 111, 0, 55, false}, 2); // one voice
    CHECK(!at.reached(5, 50));
    hear(at, {4, 0, 0, 0, true}, 2); // its whole state is equal
    CHECK(at.reached(5, 50));
    CHECK(at.reached(7, 52));
    CHECK(!at.waits());
    CHECK(!at.reached(8, 55));
    const auto next = question(at, id, 9, 60, 333);
    CHECK(next.first == 55); // behind what they have
    CHECK(next.nonce == 333);
    hear(at, {3, 111, 0, 99, false}, 1); // an old answer
    CHECK(!at.reached(8, 55));
    hear(at, {3, 333, 0, 61, false}, 1);
    CHECK(at.reached(9, 56));
    CHECK(!at.reached(10, 61));
    // An earlier one, of which nobody was asked.
    CHECK(!at.reached(2, 47));
    CHECK(question(at, id, 12, 70, 445).first == 47);
    hear(at, {3, 445, 0, 71, false}, 1);
    CHECK(at.reached(2, 47));
    CHECK(at.reached(12, 70));
}

TEST_CASE("the answer about later updates does not confirm an earlier one") {
    confirmation at;
    CHECK(!at.reached(5, 50));
    question(at, {9}, 7, 54, 111);
    CHECK(!at.reached(2, 47));
    hear(at, {3, 111, 0, 55, false}, 1);
    CHECK(!at.reached(2, 47));
}

} // namespace counting_test
