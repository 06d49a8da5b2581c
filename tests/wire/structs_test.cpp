// SPDX-License-Identifier: Apache-2.0
// Structs as programs really write them: with many fields, inside each other, and with none.
#include <wire/detail/shared/schema_hash.hpp>

#include <doctest/doctest.h>

#include <boost/hana/adapt_struct.hpp>
#include <boost/hana/define_struct.hpp>

#include <set>
#include <string>
#include <variant>
#include <vector>

#include "test_types.hpp"

namespace structs_test {

namespace wire = joinery::wire;

template <class T>
void returns_whole(const T& value) {
    const auto sent = wire::encode(value);
    CHECK(wire::decode<T>(sent) == value);
    CHECK(wire::encode(wire::decode<T>(sent)) == sent);
}

/// The hashes of these names have their upper 20 bits in common.
struct shelf {
    BOOST_HANA_DEFINE_STRUCT(shelf, (std::uint32_t, last_price), (std::uint32_t, length_clicks));
    bool operator==(const shelf&) const = default;
};

TEST_CASE("two fields of one type have different ids unless their names have one hash") {
    returns_whole(shelf{5, 7});
}

struct folder {
    BOOST_HANA_DEFINE_STRUCT(folder, (std::string, name), (std::vector<folder>, inside));
    bool operator==(const folder&) const = default;
    bool operator<(const folder& other) const {
        return name < other.name || (name == other.name && inside < other.inside);
    }
};

TEST_CASE("a struct that contains itself may be a key") {
    const folder one{"a", {{"b", {}}, {"", {{"c", {}}}}}};
    returns_whole(one);
    returns_whole(std::set<folder>{one, {"d", {one}}});
}

// All contain each other, as the types of a language's grammar do.
struct a;
struct b;
struct c;
struct d;
struct e;
struct f;
struct g;
struct h;
#define JOINERY_TEST_STRUCT(name)                                                                  \
    struct name {                                                                                  \
        BOOST_HANA_DEFINE_STRUCT(name, (std::vector<a>, as), (std::vector<b>, bs),                 \
                                 (std::vector<c>, cs), (std::vector<d>, ds), (std::vector<e>, es), \
                                 (std::vector<f>, fs), (std::vector<g>, gs),                       \
                                 (std::vector<h>, hs));                                            \
    }
JOINERY_TEST_STRUCT(a);
JOINERY_TEST_STRUCT(b);
JOINERY_TEST_STRUCT(c);
JOINERY_TEST_STRUCT(d);
JOINERY_TEST_STRUCT(e);
JOINERY_TEST_STRUCT(f);
JOINERY_TEST_STRUCT(g);
JOINERY_TEST_STRUCT(h);
#undef JOINERY_TEST_STRUCT

struct declared {
    BOOST_HANA_DEFINE_STRUCT(declared, (folder, first), (shelf, second), (std::int32_t, third));
};
struct reordered {
    BOOST_HANA_DEFINE_STRUCT(reordered, (std::int32_t, third), (shelf, second), (folder, first));
};
struct exchanged {
    BOOST_HANA_DEFINE_STRUCT(exchanged, (shelf, first), (folder, second), (std::int32_t, third));
};
struct widened {
    BOOST_HANA_DEFINE_STRUCT(widened, (folder, first), (shelf, second), (std::int64_t, third));
};
enum class narrow : std::int32_t {};
enum class wide : std::int64_t {};

TEST_CASE("the hash of a schema ends, tells schemas apart and has no regard to the order") {
    static_assert(wire::schema_hash<a> != wire::schema_hash<folder>);
    static_assert(wire::schema_hash<declared> == wire::schema_hash<reordered>);
    static_assert(wire::schema_hash<declared> != wire::schema_hash<exchanged>);
    static_assert(wire::schema_hash<declared> != wire::schema_hash<widened>);
    static_assert(wire::schema_hash<narrow> != wire::schema_hash<wide>);
}

#if defined(__SIZEOF_INT128__)
TEST_CASE("a column of 128-bit integers is none of 64-bit integers") {
    using wire::detail::kind_of;
    __extension__ using wide_t = __int128;
    static_assert(kind_of<wide_t>() == kind_of<std::int64_t>());
    static_assert(kind_of<std::vector<wide_t>>() != kind_of<std::vector<std::int64_t>>());
}
#endif

template <int Default>
struct policy {
    std::int32_t attempts = Default;
    bool operator==(const policy&) const = default;
};

} // namespace structs_test

BOOST_HANA_ADAPT_STRUCT(structs_test::policy<3>, attempts);
BOOST_HANA_ADAPT_STRUCT(structs_test::policy<5>, attempts);

namespace structs_test {

struct job {
    BOOST_HANA_DEFINE_STRUCT(job, (std::variant<policy<3>, std::string>, retry));
    bool operator==(const job&) const = default;
};
struct job_of_later {
    BOOST_HANA_DEFINE_STRUCT(job_of_later, (std::variant<policy<5>, std::string>, retry));
};

TEST_CASE("what a variant's first alternative starts with may change (rule V1)") {
    for (const int attempts : {0, 3, 5}) {
        const job sent{policy<3>{attempts}};
        returns_whole(sent);
        job_of_later read;
        REQUIRE(wire::decode_nested(wire::encode_nested(sent), read));
        CHECK(std::get<0>(read.retry).attempts == attempts);
    }
}

namespace v1 {
struct mark {
    BOOST_HANA_DEFINE_STRUCT(mark);
    auto operator<=>(const mark&) const = default;
};
struct item {
    std::string name;
    wire::unknown_members others = {};
    auto operator<=>(const item&) const = default;
};
} // namespace v1
namespace v2 {
struct mark {
    BOOST_HANA_DEFINE_STRUCT(mark, (std::string, note));
    auto operator<=>(const mark&) const = default;
};
struct item {
    std::string colour; // in front: the programs order these differently
    std::string name;
    wire::unknown_members others = {};
    auto operator<=>(const item&) const = default;
};
} // namespace v2

} // namespace structs_test

BOOST_HANA_ADAPT_STRUCT(structs_test::v1::item, name, others);
BOOST_HANA_ADAPT_STRUCT(structs_test::v2::item, colour, name, others);

namespace structs_test {

TEST_CASE("what is unknown of a struct without members is kept too (rule V3)") {
    const auto sent = wire::encode_nested(v2::mark{"here"});
    v1::mark seen;
    wire::unknown_members beside;
    wire::reader r(sent, {}, wire::unknown_fields::skip_in_states);
    wire::get(r, seen, beside);
    REQUIRE(r.ok());
    wire::writer w;
    wire::put(w, seen, beside);
    CHECK(w.take() == sent);
    // and an element is not taken in part
    std::set<v1::mark> set;
    CHECK_FALSE(wire::decode_nested(wire::encode_nested(std::set<v2::mark>{{"here"}}), set, {},
                                    wire::unknown_fields::skip_in_states));
}

template <template <class> class Key>
void passes_through_old() {
    const std::set<Key<v2::item>> all{Key<v2::item>{v2::item{"b", "1"}},
                                      Key<v2::item>{v2::item{"a", "2"}},
                                      Key<v2::item>{v2::item{"", "10"}}};
    const auto sent = wire::encode_nested(all);
    std::set<Key<v1::item>> passed;
    REQUIRE(wire::decode_nested(sent, passed));
    CHECK(wire::encode_nested(passed) == sent);
}
template <class T>
using in_variant = std::variant<T, std::string>;

TEST_CASE("keys with room for unknown members have one order wherever they stand (rule V4)") {
    passes_through_old<std::optional>();
    passes_through_old<in_variant>();
    const std::set<std::set<v2::item>> all{{{"b", "1"}}, {{"a", "2"}}, {{"", "10"}, {"c", "0"}}};
    const auto sent = wire::encode_nested(all);
    std::set<std::set<v1::item>> passed;
    REQUIRE(wire::decode_nested(sent, passed));
    CHECK(wire::encode_nested(passed) == sent);
}

} // namespace structs_test
