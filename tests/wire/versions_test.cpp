// SPDX-License-Identifier: Apache-2.0
// What programs of several versions make of each other's values: the same struct as it was and as
// it became, in namespaces of their own.
#include <doctest/doctest.h>

#include <boost/hana/adapt_struct.hpp>
#include <boost/hana/define_struct.hpp>

#include <variant>

#include "test_types.hpp"

namespace versions_test {

namespace wire = joinery::wire;
using wire_test::bytes;

struct retry {
    BOOST_HANA_DEFINE_STRUCT(retry, (int, attempts), (bool, verify));
    retry() : attempts(3), verify(true) {}
    retry(int a, bool v) : attempts(a), verify(v) {}
    bool operator==(const retry&) const = default;
};
struct job {
    BOOST_HANA_DEFINE_STRUCT(job, (std::string, name), (retry, policy));
    bool operator==(const job&) const = default;
};

namespace v1 {
struct customer {
    BOOST_HANA_DEFINE_STRUCT(customer, (std::string, name));
    auto operator<=>(const customer&) const = default;
};
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (std::string, number), (customer, buyer),
                             (std::int32_t, amount));
    auto operator<=>(const order&) const = default;
};
struct open_order {
    std::string number;
    wire::unknown_members others = {};
    auto operator<=>(const open_order&) const = default;
};
using method = std::variant<std::monostate, std::string>;
} // namespace v1

namespace v2 {
struct customer {
    BOOST_HANA_DEFINE_STRUCT(customer, (std::string, mail), (std::string, name));
    auto operator<=>(const customer&) const = default;
};
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (std::string, number), (customer, buyer),
                             (std::int64_t, amount), (std::string, note));
    auto operator<=>(const order&) const = default;
};
struct open_order {
    std::string note; // in front: the programs order these differently
    std::string number;
    wire::unknown_members others = {};
    auto operator<=>(const open_order&) const = default;
};
using method = std::variant<std::monostate, std::string, std::uint64_t>;
} // namespace v2

namespace retyped {
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (std::string, number), (std::uint32_t, amount));
    bool operator==(const order&) const = default;
};
} // namespace retyped

} // namespace versions_test

BOOST_HANA_ADAPT_STRUCT(versions_test::v1::open_order, number, others);
BOOST_HANA_ADAPT_STRUCT(versions_test::v2::open_order, note, number, others);

namespace versions_test {

template <class T>
bool newer(const bytes& from, wire::unknown_fields unknown = wire::unknown_fields::refuse) {
    wire::reader r(from, {}, unknown);
    T value{};
    wire::get(r, value);
    return r.newer();
}

/// What a program with `Old` hands on of a value that it keeps with what it does not know.
template <class Old, class New>
New through(const New& value, auto change) {
    Old seen{};
    wire::unknown_members beside;
    const auto sent = wire::encode_nested(value);
    wire::reader r(sent);
    wire::get(r, seen, beside);
    REQUIRE(r.ok());
    change(seen);
    wire::writer w;
    wire::put(w, seen, beside);
    New back{};
    REQUIRE(wire::decode_nested(w.bytes(), back));
    CHECK(wire::encode_nested(back) == bytes(w.bytes().begin(), w.bytes().end()));
    return back;
}
constexpr auto nothing = [](auto&) {};

TEST_CASE("what is zero arrives as zero, whatever the initialisers say (rule V1)") {
    for (const retry& each : {retry{0, false}, retry{3, true}, retry{0, true}, retry{7, false}}) {
        CHECK(wire::decode<retry>(wire::encode(each)) == each);
        const job whole{"nightly", each};
        CHECK(wire::decode<job>(wire::encode(whole)) == whole);
        const std::vector<job> list{whole, {}, {"", each}};
        CHECK(wire::decode<std::vector<job>>(wire::encode(list)) == list);
    }
    CHECK(wire::encode_nested(retry{0, false}) == wire_test::bytes_of({0}));
}

TEST_CASE("a value that does not use a new member has the same bytes in old and new programs") {
    const v1::order old{"17", {"ann"}, -3};
    const v2::order now{"17", {"", "ann"}, -3, ""};
    CHECK(wire::encode_nested(old) == wire::encode_nested(now));
}

TEST_CASE("a member with another type is another member (rule V2)") {
    const auto sent = wire::encode_nested(v1::order{"17", {}, -3});
    retyped::order read;
    CHECK_FALSE(wire::decode_nested(sent, read));
    CHECK(wire::decode_nested(sent, read, {}, wire::unknown_fields::skip));
    CHECK(read == retyped::order{"17", 0});
}

TEST_CASE("a container keeps the members that a program does not know (rule V3)") {
    const v2::order full{"17", {"ann@example.org", "ann"}, 5, "ring twice"};
    CHECK(through<v1::order>(full, nothing) == full);
    const auto changed = through<v1::order>(full, [](v1::order& seen) {
        CHECK(seen == v1::order{"17", {"ann"}, 5});
        seen.buyer.name = "";
        seen.amount = 0;
    });
    CHECK(changed == v2::order{"17", {"ann@example.org", ""}, 0, "ring twice"});
    CHECK(through<std::optional<v1::order>>(std::optional(full), nothing) == full);
}

TEST_CASE("an identity is taken whole or not at all (rule V4)") {
    using enum wire::unknown_fields;
    CHECK(newer<v1::order>(wire::encode_nested(v2::order{"17", {}, 5, "ring"}), skip_in_states));
    CHECK_FALSE(newer<v1::order>(wire::encode_nested(v2::order{"17", {}, 5, ""}), skip_in_states));
    CHECK(newer<v1::order>(wire::encode_nested(v2::order{"17", {}, std::int64_t{1} << 40, ""})));
    CHECK(newer<v1::method>(wire::encode_nested(v2::method(std::uint64_t{5}))));
    CHECK_FALSE(newer<v1::method>(wire::encode_nested(v2::method("cash"))));
    CHECK_FALSE(newer<v1::order>(wire_test::bytes_of({1, 2})));
}

TEST_CASE("a struct with room for unknown members is taken everywhere (rule V4)") {
    const v2::open_order full{"ring twice", "17"};
    const auto sent = wire::encode_nested(full);
    v1::open_order seen;
    REQUIRE(wire::decode_nested(sent, seen));
    CHECK(seen.number == "17");
    CHECK_FALSE(seen.others.empty());
    CHECK(wire::encode_nested(seen) == sent);
    const std::set<v2::open_order> all{{"b", "1"}, {"a", "2"}, {"", "2"}, {"", "10"}};
    std::set<v1::open_order> passed;
    REQUIRE(wire::decode_nested(wire::encode_nested(all), passed));
    CHECK(wire::encode_nested(passed) == wire::encode_nested(all));
}

TEST_CASE("variants have the bytes that cereal gives them") {
    CHECK(wire::encode_nested(v2::method{}) == wire_test::bytes_of({0}));
    CHECK(wire::encode_nested(v2::method("a")) == wire_test::bytes_of({2, 1, 'a'}));
    for (const v2::method& each : {v2::method{}, v2::method("cash"), v2::method(std::uint64_t{9})})
        CHECK(wire::decode<v2::method>(wire::encode(each)) == each);
}

TEST_CASE("bytes of format 1 are read as they were meant") {
    // A job of format 1 whose policy equals that of a new one: the policy is left out.
    wire::writer w;
    w.varint(1);
    w.fixed32(wire::fnv1a("name"));
    w.varint(1 + 2);
    wire::put(w, std::string("ab"));
    const auto nested = w.take();
    bytes framed = wire::encode(job{});
    framed.resize(7);
    framed[2] = std::byte{1};
    framed.insert(framed.end(), nested.begin(), nested.end());
    CHECK(wire::decode<job>(framed) == job{"ab", retry{3, true}});
    job read;
    CHECK(wire::decode_nested(nested, read));
    CHECK(read == job{"ab", retry{3, true}});
    CHECK(wire::encode_as(job{"ab", retry{3, true}}, 1) == framed);
    framed[2] = std::byte{2};
    CHECK_THROWS_AS(wire::decode<job>(framed), wire::decode_error);
}

} // namespace versions_test
