// SPDX-License-Identifier: Apache-2.0
#include <crdt/ew_flag.hpp>
#include <crdt/expiring_map.hpp>
#include <crdt/list.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/rw_set.hpp>
#include <storage/detail/shared/crdt_record.hpp>
#include <stream/accumulator.hpp>
#include <wire/codec.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <string>
#include <vector>

#include "memory.hpp"

namespace key_copies_test {

// A key stands once in the bytes, and a decoder may copy it many times.

namespace {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using std::string;
using flag = crdt::ew_flag;

const crdt::replica_id ada{1};

// An empty string is one byte on the wire, and an object in memory.
using words = std::vector<string>;
words many_words(int number, std::size_t count = 2000) {
    words all(count);
    all[0] = std::to_string(1000 + number);
    return all;
}
string long_word(int number) { return std::to_string(1000 + number) + string(20'000, 'k'); }

struct own_key {
    words parts;

    auto operator<=>(const own_key&) const = default;
    template <class Archive>
    void serialize(Archive& archive) {
        archive(parts);
    }
};

const auto enable = [](flag& f, crdt::replica_id self) { return f.enable(self); };
auto below(auto key, auto change) {
    return [=](auto& map, crdt::replica_id self) { return map.update(self, key, change); };
}
template <class Value>
crdt::or_map<int, Value> under_each(int keys, auto change) {
    crdt::or_map<int, Value> all;
    for (int key = 0; key < keys; ++key) all.update(ada, key, change);
    return all;
}

// Searches for the least limit that accepts a value. No attempt may exceed its bound, and that
// limit must be near what the value takes.
template <class T>
void check_bound(const T& value) {
    const auto bytes = wire::encode(value);
    const std::size_t free = 4 * bytes.size() + (std::size_t{64} << 10U);
    const std::size_t needed = memory::peak_of([&] { REQUIRE(wire::decode<T>(bytes) == value); });
    REQUIRE(needed > free);
    const auto fits = [&](std::size_t limit) {
        wire::error why;
        bool is_accepted = false;
        const std::size_t peak = memory::peak_of([&] {
            is_accepted = wire::try_decode<T>(bytes, {.max_memory = limit}, why).has_value();
        });
        REQUIRE(peak <= free + limit);
        REQUIRE((is_accepted || why.code == wire::errc::too_large));
        return is_accepted;
    };
    for (std::size_t eighths = 1; eighths < 8; ++eighths) fits(needed / 8 * eighths);
    std::size_t refused = 0, accepted = 2 * needed;
    while (accepted - refused > needed / 64) {
        const std::size_t limit = (refused + accepted) / 2;
        (fits(limit) ? accepted : refused) = limit;
    }
    CHECK(accepted < needed + needed / 4);
}

} // namespace

TEST_CASE("a key counts against the memory once for each map that has it") {
    using flags = crdt::or_map<string, flag>;
    using maps = crdt::or_map<string, flags>;
    check_bound(under_each<maps>(100, below(long_word(0), below("a", enable))));
    check_bound(under_each<crdt::or_map<string, maps>>(
        100, below("a", below(long_word(0), below("b", enable)))));
    check_bound(under_each<crdt::rw_set<string>>(
        100, [](auto& set, auto self) { return set.add(self, long_word(0)); }));
    check_bound(under_each<crdt::ordered_tree<string>>(
        100, [](auto& tree, auto self) { return tree.insert(self, long_word(0), tree.gap({})); }));
}

TEST_CASE("a key that is no string counts with what it owns") {
    check_bound(under_each<crdt::rw_set<words>>(
        50, [](auto& set, auto self) { return set.add(self, many_words(0)); }));
    check_bound(under_each<crdt::rw_set<own_key>>(
        50, [](auto& set, auto self) { return set.add(self, {many_words(0, 300)}); }));
    // To measure such a key is to read it again, which must keep to the limit too.
    check_bound(under_each<crdt::rw_set<own_key>>(
        2, [](auto& set, auto self) { return set.add(self, {many_words(0, 20'000)}); }));
}

TEST_CASE("a key counts once however many dots lie below it") {
    crdt::or_map<int, crdt::or_map<string, crdt::or_set<int>>> all;
    for (int n = 0; n < 500; ++n) {
        const auto add = [n](auto& set, auto self) { return set.add(self, n); };
        all.update(ada, n % 2, below(long_word(n % 4) + string(200'000, 'k'), add));
    }
    CHECK(wire::decode<decltype(all)>(wire::encode(all), {.max_memory = 0}) == all);
}

TEST_CASE("so do the keys that a large map copies to search by") {
    using set = crdt::rw_set<words>;
    for (const int long_one : {0, 8, 16}) {
        crdt::or_map<int, set> nested;
        crdt::or_map<words, crdt::mv_register<int>> flat;
        for (int n = 0; n < 17; ++n) {
            const words key = many_words(n, n == long_one ? 5000 : 1);
            for (int outer = 0; outer < 4; ++outer)
                nested.update(ada, outer, [&](set& in, auto self) { return in.add(self, key); });
            flat.update(ada, key, [](auto& cell, auto self) { return cell.assign(self, 1); });
        }
        check_bound(nested);
        check_bound(flat);
    }
    crdt::rw_set<words> tall; // the long one begins the second twig of chunks
    for (int n = 0; n < 1100; ++n) tall.add(ada, many_words(n, n == 63 * 16 ? 60'000 : 1));
    check_bound(tall);

    crdt::lww_map<words, int> written;
    crdt::expiring_map<words, int, 9> timed;
    for (int n = 0; n < 200; ++n) {
        written.put(ada, 1, many_words(n, n == 0 ? 20'000 : 1), 1);
        timed.put(ada, 1, many_words(n, n == 0 ? 20'000 : 1), 1, 5);
    }
    check_bound(written);
    check_bound(timed);
}

TEST_CASE("so do the keys in a large expiring_map's index by stamp") {
    crdt::expiring_map<words, int, 9> timed;
    for (int n = 0; n < 2100; ++n)
        timed.put(ada, static_cast<crdt::stamp_t>(n * 37 % 500), many_words(n, 40), 1);
    check_bound(timed);
}

TEST_CASE("so do the copies of values, elements and keys that stand once for each dot") {
    const auto assign = [](auto& cell, auto self) { return cell.assign(self, many_words(0)); };
    check_bound(under_each<crdt::mv_register<words>>(10, assign));
    check_bound(under_each<crdt::or_map<words, flag>>(10, below(many_words(0), enable)));
    for (const int count : {1, 16, 17}) {
        crdt::or_map<int, crdt::or_set<words>> sets;
        for (int n = 0; n < count; ++n)
            sets.update(ada, 0, [n](auto& set, auto self) { return set.add(self, many_words(n)); });
        check_bound(sets);
    }
    const auto insert = [](auto& list, auto self) { return list.insert(self, 0, many_words(0)); };
    crdt::list<words> list;
    insert(list, ada);
    check_bound(list);
    check_bound(under_each<crdt::list<words>>(1, insert));
}

TEST_CASE("a stored value opens under a limit that its copies of a key exceed") {
    using state = crdt::or_map<int, crdt::rw_set<string>>;
    const state all = under_each<crdt::rw_set<string>>(
        100, [](auto& set, auto self) { return set.add(self, long_word(0)); });
    const wire::limits allowed{.max_memory = 500'000};
    CHECK_THROWS_AS(wire::decode<state>(wire::encode(all), allowed), wire::decode_error);

    using record = joinery::storage::crdt_record<state>;
    CHECK(record::decode("key", record{.state = all}.encode("key", {}), allowed).state == all);

    using accumulator = joinery::stream::accumulator<state>;
    accumulator empty("partition"), full = empty;
    full.process(0, [&](state& into, crdt::replica_id) { return into.merge(all), all; });
    wire::error why;
    CHECK(accumulator::resume(full.checkpoint_bytes(), why, allowed).has_value());
    CHECK(empty.advance(full.increment_bytes(empty), why, allowed));
}

} // namespace key_copies_test
