// SPDX-License-Identifier: Apache-2.0
// The usual delta has one entry, and allocates only what that entry owns.
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/text.hpp>

#include "../support/scarce_memory.hpp"

namespace allocations_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::testing::allocations_left;
using joinery::testing::runs_out;
using joinery::testing::unlimited;

namespace {

using cells = crdt::or_map<std::uint64_t, crdt::mv_register<std::uint64_t>>;

const crdt::replica_id self{1};

template <class F>
std::size_t allocations_of(F f) {
    constexpr std::size_t plenty = 1'000'000;
    allocations_left = plenty;
    f();
    return plenty - std::exchange(allocations_left, unlimited);
}

cells assign(cells& map, std::uint64_t key, std::uint64_t value) {
    return map.update(self, key, [&](auto& its, auto id) { return its.assign(id, value); });
}

/// Lets each allocation of a load fail in turn.
template <class S>
void check_load(const S& saved) {
    const auto bytes = wire::encode_nested(saved);
    for (std::size_t n = 0;; ++n) {
        INFO(n, " allocations");
        S loaded;
        allocations_left = n;
        const bool is_loaded = wire::decode_nested(bytes, loaded);
        allocations_left = unlimited;
        CHECK(loaded == (is_loaded ? saved : S{}));
        if (is_loaded) return;
    }
}

} // namespace

TEST_CASE("an overwrite in an or_map allocates no index, names or columns") {
    cells writer;
    for (std::uint64_t key = 0; key < 20; ++key) assign(writer, key, 0);
    cells reader = writer;
    reader.merge(assign(writer, 4, 1)); // its context gets room to spare
    cells delta;
    std::vector<std::byte> bytes;
    CHECK(allocations_of([&] { delta = assign(writer, 5, 1); }) == 4);
    CHECK(allocations_of([&] { bytes = wire::encode_nested(delta); }) == 1);
    CHECK(allocations_of([&] { wire::decode_nested(bytes, delta); }) == 2);
    CHECK(allocations_of([&] { reader.merge(delta); }) == 1);
    CHECK(reader == writer);
}

TEST_CASE("an overwrite in an lww_map of numbers allocates only its bytes") {
    crdt::lww_map<std::uint64_t, std::uint64_t> writer, delta;
    for (std::uint64_t key = 0; key < 200; ++key) writer.put(self, 1, key, 0);
    auto reader = writer;
    CHECK(allocations_of([&] {
              wire::decode_nested(wire::encode_nested(writer.put(self, 2, 5, 1)), delta);
              reader.merge(delta);
          }) == 1);
    CHECK(reader == writer);
}

TEST_CASE("a writer allocates for a short message only in take, and keeps it if that fails") {
    wire::writer w;
    CHECK(allocations_of([&] { w.fixed64(7); }) == 0);
    CHECK(runs_out(w, 0, [](wire::writer& its) { its.take(); }));
    CHECK(w.take().size() == 8);
}

TEST_CASE("without memory a load is refused, and changes nothing") {
    cells map;
    check_load(assign(map, 0, 0));
    for (std::uint64_t key = 0; key < 300; ++key) assign(map, key * 7 % 300, key);
    check_load(map);
    crdt::text typed;
    for (std::size_t i = 0; i < 200; ++i) typed.insert(self, i * 7 % (i + 1), "x");
    check_load(typed);
}

TEST_CASE("a register that runs out of memory while it is read keeps no stamp") {
    crdt::lww_register<std::string> written, read;
    written.assign(self, 99, std::string(100, 'x'));
    const auto bytes = wire::encode_nested(written);
    wire::reader r(bytes);
    CHECK(runs_out(read, 0, [&](auto& its) { its.read(r); }));
    CHECK(read.value() == nullptr);
}

TEST_CASE("a map stays sound if memory runs out while a text's dot gets another character") {
    using texts = crdt::or_map<std::uint64_t, crdt::text>;
    const auto typed = [](const char* word) {
        texts map;
        map.update(self, 1, [&](auto& its, auto id) { return its.insert(id, 0, word); });
        return map;
    };
    const texts theirs = typed("axcxe");
    bool has_failed = true;
    for (std::size_t n = 0; has_failed; ++n) {
        INFO(n, " allocations");
        texts mine = typed("abcde");
        has_failed = runs_out(mine, n, [&](texts& its) { its.merge(theirs); });
        const auto& live = crdt::detail::causal_access::live(mine);
        REQUIRE(live.dot_count() == mine.find(1)->dot_count());
    }
}

TEST_CASE("a map stays sound if memory runs out while a merge splits a run of a text") {
    using texts = crdt::or_map<std::uint64_t, crdt::text>;
    const auto typed = [](std::uint64_t key) {
        texts map;
        map.update(self, key, [](auto& its, auto id) { return its.insert(id, 0, "abcde"); });
        return map;
    };
    const auto check = [](const texts& before, const texts& theirs) {
        texts expected = before;
        expected.merge(theirs);
        bool has_failed = true;
        for (std::size_t n = 0; has_failed; ++n) {
            INFO(n, " allocations");
            texts mine = before; // a copy has no spare room
            has_failed = runs_out(mine, n, [&](texts& its) { its.merge(theirs); });
            std::size_t characters = 0;
            for (const auto& [key, value] : mine) characters += value.dot_count();
            REQUIRE(crdt::detail::causal_access::live(mine).dot_count() == characters);
            mine.merge(theirs);
            CHECK(mine == expected);
        }
    };
    const auto erase_middle = [](auto& its, auto id) { return its.erase(id, 2, 1); };
    check(typed(1), typed(1).update(self, 1, erase_middle));

    // A dot that was used twice moves to the greater key.
    texts other;
    other.update(self, 2, [](auto& its, auto id) { return its.insert(id, 0, "ab"); });
    check(typed(1),
          other.update(self, 2, [](auto& its, auto id) { return its.insert(id, 2, "c"); }));
}

} // namespace allocations_test
