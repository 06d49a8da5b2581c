// SPDX-License-Identifier: Apache-2.0
// A struct of CRDTs without Hana's macro and without operator==.
#include <cstdint>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <containers/hex.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <wire.hpp>
#include <wire/detail/shared/schema_hash.hpp>

namespace plain_struct_test {
/// Its cereal function stands in cereal's namespace, as is usual for a type of another library.
struct foreign {
    joinery::crdt::g_counter counter;
};
struct first_of_two {
    joinery::crdt::g_counter first, second;
};
} // namespace plain_struct_test

template <>
struct std::tuple_size<plain_struct_test::first_of_two> : std::integral_constant<std::size_t, 1> {};
static_assert(!joinery::wire::reflected<plain_struct_test::first_of_two>);

namespace cereal {
void save(auto& archive, const plain_struct_test::foreign& value) { archive(2, value.counter); }
} // namespace cereal

namespace plain_struct_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

const crdt::replica_id anna{1}, bert{2};

struct price {
    BOOST_HANA_DEFINE_STRUCT(price, (std::int64_t, cents), (std::string, currency));
    auto operator<=>(const price&) const = default;
};

namespace with_macro {
struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::or_set<std::string>, items), (crdt::g_counter, visits));
    bool operator==(const cart&) const = default;
};
template <class T>
struct shop {
    BOOST_HANA_DEFINE_STRUCT(shop, (cart, basket), (crdt::lww_register<T>, größe),
                             (crdt::g_map<std::string, cart>, carts));
    static constexpr std::string_view schema_name = "shop";
    bool operator==(const shop&) const = default;
};
} // namespace with_macro

struct cart {
    crdt::or_set<std::string> items;
    crdt::g_counter visits;
};
template <class T>
struct shop {
    cart basket;
    crdt::lww_register<T> größe;
    crdt::g_map<std::string, cart> carts;
    static constexpr std::string_view schema_name = "shop";
};

template <class Shop>
Shop sample() {
    Shop state;
    state.basket.items.add(anna, "milk");
    state.größe.assign(anna, 5, price{199, "EUR"});
    state.carts.update(bert, "web", [](auto& its, crdt::replica_id self) {
        decltype(state.basket) delta;
        delta.visits = its.visits.increment(self, 3);
        return delta;
    });
    return state;
}
/// What release 0.9 wrote for sample<with_macro::shop<price>>().
constexpr std::string_view stored =
    "4a4e02a9e047a8030a92a5442401e432793a1e01010000000000000001000001010000000000000001000101046d69"
    "6c6bd1001a82150103776562011819d3120a0102000000000000000310ff38cd1b010501000000000000000222ae90"
    "c4028e030f8ff2dd0403455552";

// Structs of CRDTs that say themselves how they are encoded, merged or taken apart.
struct member_cereal {
    crdt::g_counter counter;
    void serialize(auto& archive) { archive(2, counter); }
};
struct versioned_cereal {
    crdt::g_counter counter;
    void serialize(auto& archive, std::uint32_t) { archive(counter); }
};
struct free_cereal {
    crdt::g_counter counter;
};
template <class Archive>
    requires Archive::is_saving::value
void save(Archive& archive, const free_cereal& value) {
    archive(2, value.counter);
}
struct only_written {
    crdt::g_counter counter;
};
void save(wire::writer& archive, const only_written& value) { archive(2, value.counter); }
struct own_merge {
    crdt::g_counter counter;
    void merge(const own_merge&) {}
};
struct local_member {
    crdt::g_counter shared, local;
    static constexpr bool has_local_members = true;
};
static_assert(local_member::has_local_members && !wire::reflected<local_member>);

// A struct with a plain value, whose cereal functions follow its first use.
struct late_cereal {
    crdt::g_counter counter;
    int number = 2;
};
static_assert(!wire::reflected<late_cereal>);
void save(auto& archive, const late_cereal& value) { archive(value.number, value.counter); }

// The argument brings the library's own cereal functions into view.
template <class Tag>
struct tagged {
    crdt::g_counter counter;
};
static_assert(crdt::crdt_struct<tagged<wire::limits>>);

struct same_fields : cart {};
static_assert(crdt::replicated<same_fields>);

std::string hex_of(const auto& value) {
    return joinery::containers::to_hex(wire::encode_nested(value));
}

} // namespace

TEST_CASE("a plain struct reads what the macro's form has stored, and writes the same bytes") {
    const auto bytes = wire::encode(sample<with_macro::shop<price>>());
    REQUIRE(joinery::containers::to_hex(bytes) == stored);

    const auto read = wire::decode<shop<price>>(bytes);
    CHECK(read.basket.items.contains("milk"));
    CHECK(*read.größe.value() == price{199, "EUR"});
    CHECK(crdt::equal(read, sample<shop<price>>()));
    CHECK(wire::encode(read) == bytes);
}

TEST_CASE("both forms of a struct have the same schema, entry ids and versions") {
    static_assert(wire::schema_hash<shop<price>> == wire::schema_hash<with_macro::shop<price>>);
    const auto entries_of = [](const auto& state) {
        std::string all;
        crdt::for_each_entry(state, [&](crdt::entry_id id, const wire::digest& version) {
            all += hex_of(id) + hex_of(version);
        });
        return all;
    };
    CHECK(!entries_of(sample<shop<price>>()).empty());
    CHECK(entries_of(sample<shop<price>>()) == entries_of(sample<with_macro::shop<price>>()));
}

TEST_CASE("plain structs are merged and compared field by field, also as values of a map") {
    const auto whole = sample<shop<price>>();
    shop<price> part{.basket = whole.basket, .größe = whole.größe, .carts = {}};
    CHECK(crdt::is_bottom(shop<price>{}));
    CHECK(!crdt::is_bottom(part));
    CHECK(!crdt::equal(part, whole));
    CHECK(crdt::merge(part, whole));
    CHECK(crdt::equal(part, whole));

    part.carts.update(anna, "web", [](cart& its, crdt::replica_id self) {
        return cart{.items = {}, .visits = its.visits.increment(self)};
    });
    CHECK(part.carts != whole.carts);
}

TEST_CASE("a struct may be local to a function") {
    struct local {
        crdt::or_set<std::string> items;
        crdt::g_counter visits;
    };
    const cart basket = sample<shop<price>>().basket;
    CHECK(hex_of(local{basket.items, basket.visits}) == hex_of(basket));
}

TEST_CASE("an aggregate keeps its own encoding or merge") {
    static_assert(!wire::reflected<own_merge> && !wire::reflected<versioned_cereal>);
    CHECK(hex_of(member_cereal{}) == "0400");
    CHECK(hex_of(free_cereal{}) == "0400");
    CHECK(hex_of(only_written{}) == "0400");
    CHECK(hex_of(foreign{}) == "0400");
    CHECK(hex_of(late_cereal{}) == "0400");
}

} // namespace plain_struct_test
