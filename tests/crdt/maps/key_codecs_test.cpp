// SPDX-License-Identifier: Apache-2.0
// A map measures its keys by their codec. That must not fail where 0.8, which did not, succeeded.
#include <compare>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <crdt/lww_map.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>

namespace key_codecs_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

constexpr int keys = 200; // enough for a map to copy some as heads

struct counting_reader : wire::reader {
    using reader::reader;
    int symbols = 0;
};

/// It can only be read by a counting_reader.
struct symbol {
    std::string text;

    void write(wire::writer& out) const { wire::put(out, text); }
    void read(wire::reader& in) {
        wire::get(in, text);
        ++dynamic_cast<counting_reader&>(in).symbols;
    }
    auto operator<=>(const symbol&) const = default;
};

struct retired {};

/// A later version of the program still reads such keys, but does not write them.
struct old_key {
    static constexpr std::string_view schema_name = "old_key";
    static inline bool is_retired = false;
    std::string text;

    void write(wire::writer& out) const {
        if (is_retired) throw retired();
        wire::put(out, text);
    }
    void read(wire::reader& in) { wire::get(in, text); }
    auto operator<=>(const old_key&) const = default;
};

template <class Key>
crdt::lww_map<Key, int> registers() {
    crdt::lww_map<Key, int> all;
    for (int n = 0; n < keys; ++n) all.put({1}, 1, Key{std::to_string(n)}, n);
    return all;
}
template <class Key>
crdt::or_map<Key, crdt::or_set<int>> sets() {
    crdt::or_map<Key, crdt::or_set<int>> all;
    for (int n = 0; n < keys; ++n)
        all.update({1}, Key{std::to_string(n)},
                   [n](auto& set, auto self) { return set.add(self, n); });
    return all;
}

template <class Map>
void check_with_counting_reader(const Map& map) {
    const auto bytes = wire::encode_nested(map);
    counting_reader in(bytes);
    Map read;
    wire::get(in, read);
    CHECK(in.ok());
    CHECK(in.symbols == keys);
    CHECK(read == map);
}

template <class Map>
Map decode_and_retire(const Map& map) {
    old_key::is_retired = false;
    const auto bytes = wire::encode(map);
    old_key::is_retired = true;
    return wire::decode<Map>(bytes);
}

} // namespace

TEST_CASE("a key is read only by the program's own reader") {
    check_with_counting_reader(registers<symbol>());
    check_with_counting_reader(sets<symbol>());
}

TEST_CASE("a key that refuses to be written is still decoded and merged") {
    CHECK(decode_and_retire(registers<old_key>()).size() == keys);
    const auto original = sets<old_key>();
    CHECK_FALSE(decode_and_retire(original).merge(original));
}

} // namespace key_codecs_test
