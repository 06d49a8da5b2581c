// SPDX-License-Identifier: Apache-2.0
// The same values have the same bytes, whatever flags a program is compiled with. CMakeLists.txt
// compiles this with the flags that once changed them; the expected bytes are written by hand.
#include <cmath>
#include <iostream>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/g_set.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/max_register.hpp>
#include <wire.hpp>

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

int failures = 0;

template <class T>
void has_bytes(std::string_view what, const T& value, std::string_view expected) {
    std::string found;
    for (const std::byte each : wire::encode_nested(value)) {
        constexpr std::string_view digits = "0123456789abcdef";
        found += digits[std::to_integer<unsigned>(each) >> 4U];
        found += digits[std::to_integer<unsigned>(each) & 15U];
    }
    const auto back = wire::encode(wire::decode<T>(wire::encode(value)));
    if (found == expected && back == wire::encode(value)) return;
    std::cerr << what << ": " << found << ", not " << expected << '\n';
    ++failures;
}

template <class T>
T register_of(typename std::remove_cvref_t<decltype(*T{}.value())> value) {
    T made;
    made.assign({}, std::move(value));
    return made;
}

void wide_integers() {
#if defined(__SIZEOF_INT128__)
    const auto big = crdt::uint128{1} << 70;
    has_bytes("2^70", big, "8080808080808080808001");
    has_bytes("a register of 2^70", register_of<crdt::max_register<crdt::uint128>>(big),
              "018080808080808080808001");
    has_bytes("a list of 2^70", std::vector<crdt::uint128>{big},
              "0100000000000000004000000000000000");
    has_bytes("a small one", crdt::uint128{300}, "ac02");
#endif
    has_bytes("the same in 64 bits", std::uint64_t{300}, "ac02");
}

void characters() {
    has_bytes("a set of char", std::set<char>{'a', '\x80', '\xff'}, "0380ff61");
    has_bytes("a set of lists of char", std::set<std::vector<char>>{{'a'}, {'\x80', 'b'}, {'b'}},
              "0302806201610162");
    has_bytes("a map", std::map<std::optional<char>, int>{{'a', 1}, {'\xf0', 2}}, "0201f004016102");
    has_bytes("strings compare unsigned", std::set<std::string>{"a", "\x80"}, "0201610180");
}

void characters_in_states() {
    using list = std::vector<char>;
    crdt::g_set<char> set;
    crdt::g_map<list, crdt::max_register<char>> map;
    for (const char each : {'a', '\x80', 'b'}) {
        set.add({}, each);
        map.update({}, list{each}, [&](auto& most, auto self) { return most.assign(self, each); });
        map.update({}, list{'c'}, [&](auto& most, auto self) { return most.assign(self, each); });
    }
    has_bytes("a replicated set of char", set, "03806162");
    has_bytes("a replicated map", map, "0401800180016101610162016201630162");
    if (wire::decode<decltype(map)>(wire::encode(map)).find(list{'\x80'}) == nullptr) ++failures;
}

void floating_point() {
    volatile double zero = 0; // so that the compiler cannot fold it
    has_bytes("-0.0", -zero, "0000000000000000");
    has_bytes("-0.0f", static_cast<float>(-zero), "00000000");
    has_bytes("not a number", std::numeric_limits<double>::quiet_NaN(), "000000000000f87f");
    has_bytes("another one", -std::numeric_limits<float>::quiet_NaN(), "0000c07f");
    crdt::lww_register<std::vector<double>> readings;
    readings.assign({}, 1, {std::numeric_limits<double>::quiet_NaN()});
    has_bytes("a register with one", readings, "0101000000000000000001000000000000f87f");
}

} // namespace

int main() {
    wide_integers();
    characters();
    characters_in_states();
    floating_point();
    return failures == 0 ? 0 : 1;
}
