// SPDX-License-Identifier: Apache-2.0
#include <crdt/event_log.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/list.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <extras/tool.hpp>
#include <gossip/detail/durable/replica_image.hpp>

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <unistd.h>
#include <vector>

namespace tool_test {

namespace crdt = joinery::crdt;

namespace {

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::g_counter, visits), (crdt::or_set<std::string>, items),
                             (crdt::lww_map<std::string, int>, prices));
    static constexpr std::string_view schema_name = "tool_test.cart";
    bool operator==(const cart&) const = default;
};

// A folder of its own, in which the tool is called like a program.
class folder {
public:
    folder() { std::filesystem::create_directories(path_); }
    ~folder() { std::filesystem::remove_all(path_); }
    folder(const folder&) = delete;
    folder& operator=(const folder&) = delete;

    std::string operator/(const std::string& name) const { return path_ / name; }
    void write(const std::string& name, const std::string& text) const {
        std::ofstream(path_ / name, std::ios::binary) << text;
    }
    template <class State = cart>
    std::string call(const std::vector<std::string>& words) {
        std::vector<const char*> args{"tool"};
        for (const std::string& each : words) args.push_back(each.c_str());
        std::ostringstream out, err;
        status = joinery::tool<State>(static_cast<int>(args.size()), args.data(), out, err);
        errors = err.str();
        return out.str();
    }
    int status = 0;
    std::string errors;

private:
    std::filesystem::path path_ =
        std::filesystem::temp_directory_path() / ("joinery-tool-" + std::to_string(::getpid()));
};

} // namespace

TEST_CASE("states go to JSON and back, are compared and joined") {
    folder in;
    in.write("a.json", R"({"visits": 3, "items": ["milk", "eggs"], "prices": {"milk": 2}})");
    in.write("b.json", R"({"visits": 4, "items": ["bread"], "prices": {"milk": 2}})");
    in.call({"import", in / "a", in / "a.json"});
    CHECK(in.status == 0);
    in.call({"import", in / "b", in / "b.json"});
    CHECK(in.call({"export", in / "a"}) ==
          "{\"visits\":3,\"items\":[\"eggs\",\"milk\"],\"prices\":{\"milk\":2}}\n");
    CHECK(in.call({"show", in / "a"}) ==
          "visits: 3\nitems: \"eggs\"\nitems: \"milk\"\nprices.milk: 2\n");
    CHECK(in.call({"diff", in / "a", in / "b"}) ==
          "- items: \"eggs\"\n- items: \"milk\"\n- visits: 3\n+ items: \"bread\"\n+ visits: 4\n");
    CHECK(in.status == 1);
    CHECK(in.call({"diff", in / "a", in / "a"}) == "");
    CHECK(in.status == 0);
    in.call({"merge", in / "all", in / "a", in / "b"});
    CHECK(in.call({"export", in / "all"}) ==
          "{\"visits\":7,\"items\":[\"bread\",\"eggs\",\"milk\"],\"prices\":{\"milk\":2}}\n");
}

TEST_CASE("what is wrong with a file is said, and no file is lost for it") {
    folder in;
    in.write("a.json", R"({"visits": 3})");
    in.call({"import", in / "a", in / "a.json"});
    in.write("torn", "JN");
    CHECK(in.call({"verify", in / "a", in / "torn", in / "none"}) ==
          (in / "a") + ": whole\n" + (in / "torn") + ": " +
              "the bytes end inside a value at byte 2\ncannot read " + (in / "none") + "\n");
    CHECK(in.status == 1);
    in.call({"merge", in / "a", in / "a", in / "torn"});
    CHECK(in.status == 1);
    CHECK(in.errors != "");
    CHECK(in.call({"export", in / "a"}) == "{\"visits\":3,\"items\":[],\"prices\":{}}\n");
    in.write("b.json", R"({"visitors": 3})");
    in.call({"import", in / "a", in / "b.json"});
    CHECK(in.status == 1);
    CHECK(in.errors.starts_with(in / "b.json is not JSON as"));
    CHECK(in.call({"verify", in / "a"}) == (in / "a") + ": whole\n");
}

TEST_CASE("arguments that mean nothing are answered with what there is") {
    folder in;
    for (const auto& words : std::vector<std::vector<std::string>>{
             {}, {"show"}, {"show", "a", "b"}, {"diff", "a"}, {"remove", "a"}, {"merge", "a"}}) {
        in.call(words);
        CHECK(in.status == 2);
    }
    CHECK(in.call({"--help"}).find("merge OUT A B") != std::string::npos);
    CHECK(in.status == 0);
}

TEST_CASE("a type that no JSON describes can be shown, not imported") {
    using log = crdt::event_log<std::string>;
    folder in;
    in.write("a.json", "[]");
    in.call<log>({"import", in / "a", in / "a.json"});
    CHECK(in.status == 1);
    CHECK(in.errors == "no JSON says all that a value of this type holds\n");
}

TEST_CASE("the order of a list, any key and the last digit of a counter make a difference") {
    folder in;
    const auto diff = [&]<class State>(const State& a, const State& b) {
        joinery::extras::detail::replace_file(in / "a", joinery::wire::encode(a));
        joinery::extras::detail::replace_file(in / "b", joinery::wire::encode(b));
        return in.call<State>({"diff", in / "a", in / "b"});
    };
    using list = crdt::list<std::string>;
    CHECK(diff(crdt::from_json<list>(R"(["a,]","b\""])"),
               crdt::from_json<list>(R"(["b\"","a,]"])")) == "the same values, in another order\n");
    CHECK(diff(crdt::from_json<cart>(R"({"prices":{"a\u0000b":1}})"),
               crdt::from_json<cart>(R"({"prices":{"a\u0000c":1}})")) ==
          "- prices.a\\u0000b: 1\n+ prices.a\\u0000c: 1\n");
    cart less;
    for (const std::uint64_t id : {1U, 2U, 3U}) less.visits.increment({id}, crdt::max_count);
    cart more = less;
    more.visits.increment({4});
    CHECK(diff(less, more) == "- visits: 27670116110564327421\n+ visits: 27670116110564327422\n");
}

TEST_CASE("a file above the limit of a message can be read") {
    folder in;
    cart large;
    large.items.add({1}, std::string(joinery::wire::limits().max_bytes, 'x'));
    joinery::extras::detail::replace_file(in / "a", joinery::wire::encode(large));
    CHECK(in.call({"verify", in / "a"}) == (in / "a") + ": whole\n");
}

TEST_CASE("a rewound backup has its values, and no stamp in the future") {
    namespace detail = joinery::extras::detail;
    constexpr crdt::stamp_t past = 1'000'000'000'000U << 16U, future = 10 * past;
    joinery::gossip::detail::replica_image<cart> image{};
    image.name = "anna";
    image.content.state.prices.put({1}, past, "eggs", 3);
    image.content.state.prices.put({1}, future, "milk", 2);
    folder in;
    detail::replace_file(in / "a",
                         detail::backup_file::encode({{"replica", image.encoded()},
                                                      {joinery::gossip::log_file(0).name(), {}}}));
    in.call({"rewind", in / "a", in / "b"});
    REQUIRE(in.errors == "");
    CHECK(in.call({"export", in / "b"}) == in.call({"export", in / "a"}));
    const auto prices = detail::tool_input<cart>(in / "b", {}).state.prices;
    CHECK(prices.stamp("eggs") == past);
    CHECK((prices.stamp("milk") > past && prices.stamp("milk") < future));
}

} // namespace tool_test
