// SPDX-License-Identifier: Apache-2.0
#include <array>
#include <cstddef>
#include <cstdint>
#include <format>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

#include <crdt.hpp>
#include <crdt/json.hpp>
#include <crdt/list.hpp>
#include <crdt/text.hpp>

namespace crdt_json_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

const crdt::replica_id a{1}, b{2};

enum class color : std::uint8_t { red, green };
struct price {
    BOOST_HANA_DEFINE_STRUCT(price, (std::int64_t, cents), (color, tag));
    auto operator<=>(const price&) const = default;
};
struct shop {
    BOOST_HANA_DEFINE_STRUCT(shop, (crdt::pn_counter, visits), (crdt::ew_flag, open),
                             (crdt::or_set<std::string>, tags),
                             (crdt::lww_register<std::string>, name),
                             (crdt::mv_register<int>, size),
                             (crdt::lww_map<std::string, price>, prices),
                             (crdt::or_map<int, crdt::or_set<std::string>>, carts),
                             (crdt::g_map<std::pair<int, int>, crdt::g_counter>, places));
    bool operator==(const shop&) const = default;
};

} // namespace

TEST_CASE("a state is JSON that people can read, and comes back of it") {
    shop s;
    s.visits.decrement(a, 7);
    s.open.enable(a);
    s.tags.add(a, "n\"ew\n");
    s.name.assign(a, 5, "corner");
    auto other = s.size;
    s.size.assign(a, 4);
    other.assign(b, 3);
    s.size.merge(other);
    s.prices.put(a, 1, "milk", {120, color::green});
    for (const char* item : {"eggs", "milk"})
        s.carts.update(a, 12, [&](auto& cart, auto self) { return cart.add(self, item); });
    s.places.update(a, {1, 2}, [](auto& n, auto self) { return n.increment(self); });

    const auto text = crdt::to_json(s);
    CHECK(text == R"({"visits":-7,"open":true,"tags":["n\"ew\n"],"name":"corner","size":[3,4],)"
                  R"("prices":{"milk":{"cents":120,"tag":"green"}},"carts":{"12":["eggs","milk"]},)"
                  R"("places":[[[1,2],1]]})");
    const auto back = crdt::from_json<shop>(text);
    CHECK(crdt::to_json(back) == text);
    CHECK(back == crdt::from_json<shop>(text));
    CHECK(wire::decode<shop>(wire::encode(back)) == back);
    crdt::merge(s, back);
    CHECK(s.visits.value() == -14);
    CHECK(crdt::to_json(s.tags) == R"(["n\"ew\n"])");
}

TEST_CASE("a text that two replicas read is there once, and other texts are other writers") {
    using counter = crdt::g_counter;
    auto x = crdt::from_json<counter>("7");
    CHECK(!crdt::merge(x, crdt::from_json<counter>("7")));
    crdt::merge(x, crdt::from_json<counter>("8"));
    CHECK(x.value() == 15);
}

TEST_CASE("text that shows no such state is refused") {
    for (const char* text : {"", "{", "[]", R"({"tags":7})", R"({"open":1})", R"({"visits":"x"})",
                             R"({"visits":99999999999999999999})", R"({"size":4})", R"({"no":1})",
                             R"({"carts":{"x":[]}})", R"({"places":[[1]]})"})
        CHECK_THROWS_AS(crdt::from_json<shop>(text), wire::decode_error);
    CHECK(crdt::from_json<shop>("{}") == shop{});
    CHECK(crdt::from_json<shop>(R"({"tags":[]})") == shop{});
}

TEST_CASE("bytes that are no text do not break the JSON") {
    crdt::g_set<std::string> set;
    set.add(a, "a\xff");
    CHECK(crdt::to_json(set) == "[\"a\xef\xbf\xbd\"]");
}

struct line {
    BOOST_HANA_DEFINE_STRUCT(line, (crdt::ew_flag, done), (crdt::causal_counter, votes));
    bool operator==(const line&) const = default;
};

template <class State>
bool reads_back(const std::string& text) {
    return crdt::to_json(crdt::from_json<State>(text)) == text;
}

TEST_CASE("flags, counters and structs in maps, texts and lists have JSON both ways") {
    CHECK(reads_back<crdt::or_map<std::string, crdt::ew_flag>>(R"({"a":true})"));
    CHECK(reads_back<crdt::or_map<std::string, crdt::dw_flag>>(R"({"a":true})"));
    CHECK(reads_back<crdt::or_map<std::string, crdt::causal_counter>>(R"({"a":-2})"));
    CHECK(reads_back<crdt::g_map<std::string, line>>(R"({"a":{"done":true,"votes":2}})"));
    CHECK(reads_back<crdt::text>(R"("Grüße")"));
    CHECK_THROWS_AS(crdt::from_json<crdt::text>("\"\\udc00\""), joinery::wire::decode_error);
    CHECK(reads_back<crdt::list<std::string>>(R"(["b","a","b"])"));
}

struct mark {
    BOOST_HANA_DEFINE_STRUCT(mark, (std::map<std::string, int>, tally), (std::array<int, 2>, span),
                             (crdt::dot, made), (crdt::replica_id, by), (crdt::anchor, at),
                             (double, weight));
    auto operator<=>(const mark&) const = default;
};

TEST_CASE("maps, arrays, ids, dots and anchors have JSON both ways, and rows are a range") {
    crdt::text text;
    text.insert(a, 0, "abc");
    crdt::lww_register<mark> held;
    held.assign(a, 1, {{{"x", 1}}, {2, 3}, {{0xab}, 12}, {0xcd}, text.anchor(1), 0.1});
    CHECK(*crdt::from_json<decltype(held)>(crdt::to_json(held)).value() == *held.value());

    std::string shown;
    using rows = crdt::row_map<std::string, line>;
    for (const auto& [key, row] : crdt::from_json<rows>(R"({"b":{"votes":2},"a":{"votes":1}})"))
        shown += key + std::to_string(static_cast<int>(row.votes.value()));
    CHECK(shown == "a1b2");
}

TEST_CASE("no member of a text is dropped or counted twice, and an error names its member") {
    using counts = crdt::g_map<std::string, crdt::g_counter>;
    CHECK_THROWS_AS(crdt::from_json<counts>(R"({"a":1,"a":2})"), wire::decode_error);
    CHECK_THROWS_AS(crdt::from_json<crdt::g_counter>({"7\0junk", 6}), wire::decode_error);
    CHECK_THROWS_AS(crdt::from_json<shop>(R"({"prices":{"milk":{"cent":1}}})"), wire::decode_error);
    CHECK_THROWS_WITH(crdt::from_json<shop>(R"({"prices":{"milk":{"cents":"x"}}})"),
                      "cents: the bytes are no value of the type at byte 0");
}

TEST_CASE("a key or a value is escaped or mended at each position") {
    using texts = std::map<std::string, std::string>;
    const texts written{{"\"", R"(\")"},          {"\\", R"(\\)"},
                        {"\n", R"(\n)"},          {{'\0'}, R"(\u0000)"},
                        {"\x7f", "\x7f"},         {"ü€", "ü€"},
                        {"\xff", "\xef\xbf\xbd"}, {"\xe2\x82", "\xef\xbf\xbd\xef\xbf\xbd"}};
    for (const auto& [raw, shown] : written)
        for (std::size_t at = 0; at <= 17; ++at) {
            const std::string text = std::string(17, 'x').insert(at, raw);
            const std::string quoted = '"' + std::string(17, 'x').insert(at, shown) + '"';
            CHECK(crdt::to_json(texts{{"", ""}, {text, text}}) ==
                  std::format(R"({{"":"",{0}:{0}}})", quoted));
            CHECK(reads_back<crdt::text>(quoted));
        }
}

TEST_CASE("an error in the characters of a text names its byte, and a byte order mark is none") {
    using counter = crdt::g_counter;
    CHECK(crdt::from_json<counter>("\xef\xbb\xbf 7").value() == 7);
    const auto offset_in = [](std::string_view text) -> std::size_t {
        try {
            crdt::from_json<shop>(text);
        } catch (const wire::decode_error& wrong) {
            return wrong.offset();
        }
        return text.size();
    };
    CHECK(offset_in("{\"name\":\"ü\xff\"}") == 11);
    CHECK(offset_in("{\"name\":\"ü\xff\",,}") == 11);
    CHECK(offset_in("{,\"name\":\"\xff\"}") == 1);
    CHECK(offset_in("\xef\xbb\xbf{,}") == 4);
    CHECK(offset_in({"{}\0\xff", 4}) == 2);
}

TEST_CASE("a key that repeats is refused wherever it stands, and however it is written") {
    for (const char* text :
         {R"({"prices":{"b":{},"a":{},"c":{},"b":{}}})", R"({"prices":{"a":{},"\u0061":{}}})",
          R"({"carts":{"1":[],"2":[],"01":[]}})", R"({"places":[[[1,2],1],[[0,0],1],[[1,2],1]]})"})
        CHECK_THROWS_AS(crdt::from_json<shop>(text), wire::decode_error);
    CHECK(crdt::from_json<shop>(R"({"prices":{"b":{},"a":{},"c":{}}})").prices.size() == 3);
}

} // namespace crdt_json_test
