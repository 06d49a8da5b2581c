// SPDX-License-Identifier: Apache-2.0
// The usual delta has one entry, and allocates only what that entry owns.
#include <cstddef>
#include <cstdint>
#include <functional>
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

namespace {

using pages = crdt::or_map<std::uint64_t, crdt::text>;
using books = crdt::or_map<std::uint64_t, pages>;

template <class Edit>
books edit(books& all, crdt::replica_id by, std::uint64_t book, std::uint64_t page, Edit f) {
    return all.update(by, book, [&](pages& some, auto id) { return some.update(id, page, f); });
}
auto inserting(std::size_t at, std::size_t letters) {
    return [at, added = std::string(letters, 'x')](crdt::text& text, crdt::replica_id id) {
        return text.insert(id, at, added);
    };
}
auto erasing(std::size_t at, std::size_t letters) {
    return [=](crdt::text& text, crdt::replica_id id) { return text.erase(id, at, letters); };
}

} // namespace

TEST_CASE("texts in maps are changed wholly or not at all if memory runs out") {
    books before;
    for (std::uint64_t n = 0; n < 6; ++n)
        edit(before, self, n % 2, n % 3, inserting(0, 10 + 30 * n));
    books other = before;
    const crdt::replica_id bert{2};
    const std::vector<books> deltas{edit(other, bert, 0, 0, inserting(3, 200)),
                                    edit(other, bert, 7, 7, inserting(0, 200)),
                                    edit(other, bert, 1, 2, erasing(5, 100)), other.erase(bert, 0)};

    const auto check = [&](const auto& change, bool is_merge) {
        books after = before;
        change(after);
        bool has_failed = true;
        for (std::size_t n = 0; has_failed; ++n) {
            INFO(n, " allocations");
            books state = before; // shares its texts with `before`
            has_failed = runs_out(state, n, change);
            REQUIRE(wire::decode<books>(wire::encode(state)) == state);
            REQUIRE((state == before || state == after || (!is_merge && state.leq(after))));
            state.merge(after);
            REQUIRE(state == after);
            state.clear(self); // finds each dot through the index
            REQUIRE(state.empty());
        }
    };
    for (const books& delta : deltas) check([&](books& state) { state.merge(delta); }, true);
    check([&](books& state) { state.merge(other); }, true);
    const auto paste = inserting(3, 200), begin = inserting(0, 200);
    check([&](books& state) { edit(state, self, 0, 0, std::cref(paste)); }, false);
    check([&](books& state) { edit(state, self, 7, 7, std::cref(begin)); }, false);
    check([&](books& state) { edit(state, self, 1, 2, erasing(5, 100)); }, false);
    check([&](books& state) { state.erase(self, 1); }, false);
}

TEST_CASE("a text in a map is written, copied, decoded and erased by runs, not by letters") {
    constexpr std::size_t letters = 200'000, few = letters / 64;
    books mine, theirs;
    edit(theirs, {2}, 0, 0, inserting(0, 5));
    books delta;
    CHECK(allocations_of([&] { delta = edit(mine, self, 0, 0, inserting(0, letters)); }) < few);
    const auto bytes = wire::encode(delta);
    CHECK(allocations_of([&] { theirs.merge(wire::decode<books>(bytes)); }) < few);
    CHECK(allocations_of([&] { delta = mine.erase(self, 0); }) < few);
    CHECK(allocations_of([&] { theirs.merge(delta); }) < few);
    const crdt::text_content& left = *theirs.find(0)->find(0);
    CHECK(left.size() == 5);

    crdt::text whole;
    whole.insert(self, 0, std::string(letters, 'x'));
    CHECK(allocations_of([&] { return crdt::text(whole).size(); }) == 0);
}

} // namespace allocations_test
