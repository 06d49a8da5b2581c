// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <coordination/detail/claims.hpp>
#include <coordination/detail/gathering.hpp>
#include <coordination/fence.hpp>

#include <cstddef>
#include <string>

namespace claims_test {

namespace coordination = joinery::coordination;
using coordination::detail::claim;
using coordination::detail::claims;
using coordination::detail::gathering;
using coordination::detail::standing;

namespace {

claim of(std::uint64_t ticket) {
    claim made;
    made.ticket = ticket;
    made.id = ticket + 100;
    made.owner = 7;
    made.beat = ticket - 1;
    made.ttl_ms = 10000;
    made.lock = "report";
    made.who = "anna";
    return made;
}
std::string hex(const std::string& bytes) {
    std::string made;
    for (const char each : bytes)
        for (const int half : {4, 0})
            made += "0123456789abcdef"[static_cast<unsigned char>(each) >> half & 15];
    return made;
}
claims example() {
    claims all;
    all.add(of(3));
    all.add(of(300));
    claim done = of(301);
    done.lock = "task";
    all.add(done);
    CHECK(all.finish(301, 20261224));
    return all;
}

// Whatever is damaged, a value is refused or one that can be written again.
template <class Value>
void check_damaged(const std::string& whole) {
    for (std::size_t at = 0; at < whole.size(); ++at)
        for (int bit = -1; bit < 8; ++bit) {
            std::string damaged = whole;
            if (bit < 0)
                damaged.resize(at);
            else
                damaged[at] = static_cast<char>(damaged[at] ^ 1 << bit);
            Value read, again;
            if (read.decode(damaged)) CHECK(again.decode(read.encode()));
        }
}

} // namespace

TEST_CASE("programs of several versions share a lock: its bytes stay as they are") {
    const auto all = example();
    CHECK(hex(all.encode()) == "0102" // format, claims
                               "03670702904e0100067265706f727404616e6e6100"
                               "ac02900307ab02904e0101067265706f727404616e6e6100"
                               "01047461736be8d2d409"); // tasks
    claims back;
    REQUIRE(back.decode(all.encode()));
    CHECK(back == all);
    gathering some;
    some.add("anna", 3);
    some.give_up();
    some.add("ben", 3);
    CHECK(hex(some.encode()) == "0202010362656e0101");
    gathering same;
    REQUIRE(same.decode(some.encode()));
    CHECK(same == some);
    CHECK_FALSE(back.decode(some.encode())); // the cell of something else
    CHECK_FALSE(same.decode(all.encode()));
}

TEST_CASE("damaged cells are refused or read as something whole") {
    check_damaged<claims>(example().encode());
    gathering some;
    some.add("anna", 3);
    some.give_up();
    check_damaged<gathering>(some.encode());
}

TEST_CASE("a fence is admitted while its claim holds") {
    auto all = example();
    CHECK(all.standing_of(3) == standing::holds);
    CHECK(all.standing_of(300) == standing::next);
    CHECK(coordination::admit(all.encode(), {"locks", 3}) == all.encode());
    CHECK_FALSE(coordination::admit(all.encode(), {"locks", 300}));
    CHECK_FALSE(coordination::admit(all.encode(), {"locks", 4}));
    CHECK_FALSE(coordination::admit("something else", {"locks", 3}));
    CHECK_FALSE(coordination::admit("", {"locks", 0}));
}

} // namespace claims_test
