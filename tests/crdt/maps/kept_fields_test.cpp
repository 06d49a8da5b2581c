// SPDX-License-Identifier: Apache-2.0
// What stays beside a stored state: fields that only other versions of a program know.
#include <doctest/doctest.h>

#include <boost/hana/define_struct.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <crdt.hpp>

namespace kept_fields_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using bytes = std::vector<std::byte>;

const auto ann = crdt::replica_id::of("ann", 1);

struct old_shop {
    BOOST_HANA_DEFINE_STRUCT(old_shop, (crdt::g_counter, visits));
    bool operator==(const old_shop&) const = default;
};
struct new_shop {
    BOOST_HANA_DEFINE_STRUCT(new_shop, (crdt::g_counter, visits), (crdt::g_counter, returns),
                             (crdt::g_set<std::string>, names));
    bool operator==(const new_shop&) const = default;
};

template <class State>
struct stored {
    State state{};
    crdt::kept_fields kept{};

    void write(wire::writer& w) const { kept.write_state(w, state); }
    void read(wire::reader& r) { kept.read_state(r, state); }
    bool operator==(const stored&) const = default;
};

template <class State>
bytes file_of(const State& state) {
    return wire::encode_nested(stored<State>{state, {}});
}
template <class State>
stored<State> opened(const bytes& file) {
    stored<State> read;
    REQUIRE(wire::decode_nested(file, read));
    return read;
}
template <class State>
bool opens(const bytes& file) {
    stored<State> read;
    return wire::decode_nested(file, read);
}

new_shop shop(const std::string& name) {
    new_shop made;
    made.visits.increment(ann);
    made.returns.increment(ann, name.size());
    made.names.add(ann, name);
    return made;
}

TEST_CASE("kept fields are a set: merged in any order they are equal and have equal bytes") {
    const auto a = opened<old_shop>(file_of(shop("a"))), b = opened<old_shop>(file_of(shop("bcd")));
    auto ab = a, ba = b;
    ab.kept.merge(b.kept);
    ba.kept.merge(a.kept);
    CHECK(ab == ba);
    CHECK(wire::encode_nested(ab) == wire::encode_nested(ba));
    CHECK(opened<old_shop>(wire::encode_nested(ab)) == ab);
    CHECK(ab.kept.difference(a.kept).difference(b.kept).empty());
    const auto all = opened<new_shop>(wire::encode_nested(ab));
    CHECK(all.state == crdt::join(shop("a"), shop("bcd")));
    CHECK(all.kept.empty());
}

TEST_CASE("kept fields have one spelling") {
    auto file = wire::encode_nested(opened<old_shop>(file_of(shop("a"))));
    const auto plain = wire::encode_nested(old_shop{shop("a").visits});
    REQUIRE(file.size() > plain.size());
    REQUIRE(file[plain.size()] == std::byte{2}); // fields
    auto twice = file;
    twice[plain.size()] = std::byte{4};
    twice.insert(twice.end(), file.begin() + static_cast<std::ptrdiff_t>(plain.size()) + 1,
                 file.end());
    CHECK_FALSE(opens<old_shop>(twice));
    auto none = plain;
    none.push_back(std::byte{0});
    CHECK(opens<old_shop>(plain));
    CHECK_FALSE(opens<old_shop>(none));
}

TEST_CASE("a kept field that is damaged is refused by the program that knows it") {
    new_shop state;
    state.returns.increment(ann, 3);
    auto file = wire::encode_nested(opened<old_shop>(file_of(state)));
    REQUIRE(opens<new_shop>(file));
    file.back() = std::byte{0}; // a count of 0 is no count
    CHECK(opens<old_shop>(file));
    CHECK_FALSE(opens<new_shop>(file));
}

TEST_CASE("a snapshot of very many unknown fields is read in the time of its bytes") {
    wire::writer w;
    const std::uint32_t n = 100'000;
    w.varint(n);
    for (std::uint32_t id = 0; id < n; ++id) {
        w.fixed32(id);
        w.varint(1);
        w.u8(1);
    }
    const auto file = w.take();
    CHECK(opens<old_shop>(file));
}

} // namespace kept_fields_test
