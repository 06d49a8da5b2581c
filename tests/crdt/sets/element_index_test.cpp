// SPDX-License-Identifier: Apache-2.0
#include <crdt/detail/set/element_index.hpp>
#include <crdt/entries.hpp>
#include <crdt/or_set.hpp>
#include <wire/codec.hpp>
#include <wire/hash.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <vector>

namespace element_index_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

// Repair delivers elements in the order of their ids, which is often that of their hashes.
TEST_CASE("elements that come in the order of their hashes stay near their places") {
    std::vector<std::uint64_t> hashes;
    for (std::uint64_t i = 0; i < 20'000; ++i) hashes.push_back(wire::mix(i));
    std::sort(hashes.begin(), hashes.end());
    for (const bool falling : {false, true}) {
        CAPTURE(falling);
        if (falling) std::reverse(hashes.begin(), hashes.end());
        std::size_t looks = 0; // at an element: where a hash is found, and for those too far away
        const auto at = [&](crdt::detail::element_place place) -> const std::uint64_t& {
            ++looks;
            return hashes[place];
        };
        crdt::detail::element_index<std::uint64_t> index;
        for (std::size_t i = 0; i < hashes.size(); ++i) index.insert(hashes[i], hashes[i], i, at);
        CHECK(looks == 0);
        std::size_t found = 0;
        for (const auto hash : hashes) found += index.contains(hash, hash, at);
        CHECK(found == hashes.size());
        CHECK(looks == hashes.size());
    }
}

namespace {

// A text that counts how often it is compared. All have one hash: a block that begins as the
// published secret adds nothing to it, whatever follows.
struct counted {
    static inline std::size_t comparisons = 0;
    std::array<std::byte, 32> text{};

    counted() = default;
    explicit counted(std::uint64_t i) {
        std::memcpy(text.data(), wire::detail::content_secret.data(), 8);
        std::memcpy(text.data() + 8, &i, 8);
    }
    bool operator==(const counted& other) const {
        ++comparisons;
        return text == other.text;
    }
    auto operator<=>(const counted&) const = default;

    void write(wire::writer& w) const { w.raw(text); }
    void read(wire::reader& r) {
        for (auto& each : text) each = static_cast<std::byte>(r.u8());
    }
};

} // namespace

TEST_CASE("who walks through a set looks only for the elements that have several dots") {
    constexpr std::uint64_t n = 1000; // more than find room where they belong
    crdt::or_set<counted> s;
    for (std::uint64_t i = 0; i < n; ++i) s.add({1}, counted(i));
    counted::comparisons = 0;
    CHECK(crdt::fragment(s, crdt::id_set({1})).empty());
    CHECK(counted::comparisons == 0);
    for (const std::uint64_t i : {1U, 999U})
        s.merge(crdt::or_set<counted>().add({2 + i}, counted(i)));
    REQUIRE(s.dots_of(counted(1)).size() == 2);
    counted::comparisons = 0;
    CHECK(crdt::fragment(s, crdt::id_set({1})).empty());
    CHECK(counted::comparisons <= 2 * (n + 2)); // two look-ups, for the spelling of the first dot
    std::size_t entries = 0;
    crdt::for_each_entry(s, [&](crdt::entry_id, const wire::digest&) { ++entries; });
    CHECK(entries == n);
}

} // namespace element_index_test
