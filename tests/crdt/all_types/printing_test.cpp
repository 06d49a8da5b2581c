// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <format>
#include <sstream>
#include <string>
#include <unordered_map>
#include <unordered_set>

#include <doctest/doctest.h>

#include <crdt.hpp>
#include <crdt/print.hpp>

namespace printing_test {

namespace crdt = joinery::crdt;

namespace {

const crdt::replica_id a{0xab}, b{2};

struct page {
    crdt::g_counter visits;
    crdt::or_set<std::string> tags;
};
enum class color : std::uint8_t { red, green };
struct price {
    BOOST_HANA_DEFINE_STRUCT(price, (std::int64_t, cents), (color, tag));
    auto operator<=>(const price&) const = default;
};

template <class T>
std::string streamed(const T& value) {
    std::ostringstream out;
    out << value;
    CHECK(std::format("{}", value) == out.str());
    return out.str();
}

} // namespace

TEST_CASE("the value of a counter can be printed") {
    crdt::g_counter up;
    up.increment(a, 7);
    crdt::pn_counter both;
    both.decrement(a, 5);
    std::ostringstream out;
    out << up.value() << ' ' << both.value() << ' ' << 1 << 'c' << "s";
    CHECK(out.str() == "7 -5 1cs");
}

TEST_CASE("std::format prints the value of a counter, and pads a state like a string") {
    crdt::pn_counter counter;
    counter.decrement(a, 5);
    CHECK(std::format("{} [{:>4}]", counter.value(), counter) == "-5 [  -5]");
}

TEST_CASE("ids and dots can be printed, and be keys of a hash table") {
    CHECK(streamed(a) == "00000000000000ab");
    CHECK(streamed(crdt::dot{a, 12}) == "00000000000000ab:12");
    std::unordered_map<crdt::replica_id, int> ids{{a, 1}, {b, 2}};
    CHECK(ids.at(b) == 2);
    std::unordered_set<crdt::dot> dots{{a, 1}, {a, 2}, {b, 1}};
    CHECK((dots.size() == 3 && dots.contains({a, 2})));
}

TEST_CASE("a state is printed as what a user sees of it") {
    page p;
    CHECK(streamed(p) == "{visits: 0, tags: {}}");
    p.visits.increment(a, 7);
    p.tags.add(a, "news");
    p.tags.add(b, "a \"b\"\n\xff");
    CHECK(streamed(p.tags) == R"({"a \"b\"\x0a\xff", "news"})");
    CHECK(streamed(p) == "{visits: 7, tags: " + streamed(p.tags) + "}");

    crdt::lww_map<int, price> prices;
    prices.put(a, 1, 12, {120, color::green});
    CHECK(streamed(prices) == "{12: {cents: 120, tag: green}}");
    crdt::or_map<std::string, crdt::or_set<int>> carts;
    for (const int item : {3, 1})
        carts.update(a, "x", [&](auto& cart, auto self) { return cart.add(self, item); });
    CHECK(streamed(carts) == R"({"x": {1, 3}})");
    CHECK(streamed(*carts.find("x")) == "{1, 3}");
}

TEST_CASE("registers, flags and logs are printed too") {
    crdt::lww_register<std::string> name;
    CHECK(streamed(name) == "none");
    name.assign(a, 1, "x");
    CHECK(streamed(name) == "\"x\"");
    crdt::mv_register<int> many;
    many.assign(a, 4);
    CHECK(streamed(many) == "[4]");
    crdt::max_register<std::int8_t> high;
    high.assign(a, -4);
    CHECK(streamed(high) == "-4");
    crdt::dw_flag flag;
    flag.enable(a);
    CHECK(streamed(flag) == "true");
    crdt::event_log<std::string> log;
    log.append(a, 3, "in");
    log.remove(a, 4, "in");
    CHECK(streamed(log) ==
          R"([{stamp: 3, payload: "in"}, {stamp: 4, payload: "in", removal: true}])");
    crdt::version_vector seen;
    seen.increment(b);
    CHECK(streamed(seen) == "{0000000000000002: 1}");
    CHECK(streamed(crdt::hyperloglog<int>{}) == "0");
    CHECK(streamed(crdt::bounded_counter{}) == "0");
    CHECK(streamed(crdt::voted_register<int>{}) == "none");
}

TEST_CASE("a context takes a dot in braces") {
    crdt::causal_context seen;
    CHECK(seen.add({a, 2}));
    CHECK((seen.size() == 1 && seen.contains({a, 2})));
    CHECK(seen.add({a, 1, 3}));
    CHECK(seen.contains({a, 3}));
}

TEST_CASE("a string is printed the same way at each position") {
    const std::string raw = "ü\"\\\x7f\xc2\x85\xe2\x82", shown = R"(ü\"\\\x7f\xc2\x85\xe2\x82)";
    for (std::string::size_type at = 0; at <= 17; ++at)
        CHECK(crdt::printed(std::string(17, 'x').insert(at, raw)) ==
              '"' + std::string(17, 'x').insert(at, shown) + '"');
}

} // namespace printing_test
