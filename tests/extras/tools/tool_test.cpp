// SPDX-License-Identifier: Apache-2.0
#include <crdt.hpp>
#include <crdt/event_log.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/list.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/rich_text.hpp>
#include <crdt/struct.hpp>
#include <crdt/text.hpp>
#include <crdt/top.hpp>
#include <crdt/unordered_lww_map.hpp>
#include <extras/tool.hpp>
#include <gossip/detail/durable/replica_image.hpp>
#include <gossip/presence.hpp>
#include <stream/accumulator.hpp>
#include <stream/fields/best.hpp>
#include <stream/fields/count.hpp>
#include <stream/fields/distinct.hpp>
#include <stream/fields/extremes.hpp>
#include <stream/fields/quantiles.hpp>
#include <stream/fields/sum.hpp>
#include <stream/fields/top.hpp>
#include <stream/partitioned.hpp>
#include <stream/windowed.hpp>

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

// Each further state type of the tool costs seconds of compile time.
using directory = joinery::gossip::presence<std::string, int>;
struct board {
    BOOST_HANA_DEFINE_STRUCT(board, (crdt::list<std::string>, lines), (directory, services),
                             (crdt::rich_text, page));
    bool operator==(const board&) const = default;
};

struct row {
    BOOST_HANA_DEFINE_STRUCT(row, (crdt::ew_flag, is_done));
    bool operator==(const row&) const = default;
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

TEST_CASE("a type that no JSON describes is not imported") {
    using log = crdt::event_log<std::string>;
    folder in;
    in.write("a.json", "[]");
    std::ostringstream err;
    CHECK_THROWS_WITH(joinery::extras::detail::imported<log>(in / "a.json", err),
                      "no JSON says all that a value of this type holds");
}

TEST_CASE("the order of a list, any key and the last digit of a counter make a difference") {
    folder in;
    const auto diff = [&]<class State>(const State& a, const State& b) {
        joinery::extras::detail::replace_file(in / "a", joinery::wire::encode(a));
        joinery::extras::detail::replace_file(in / "b", joinery::wire::encode(b));
        return in.call<State>({"diff", in / "a", in / "b"});
    };
    using list = crdt::list<std::string>;
    CHECK(diff(board{crdt::from_json<list>(R"(["a,]","b\""])"), {}, {}},
               board{crdt::from_json<list>(R"(["b\"","a,]"])"), {}, {}}) ==
          "the same values, in another order\n");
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

namespace {

namespace detail = joinery::extras::detail;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
namespace wire = joinery::wire;

bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}
std::string text_of(std::span<const std::byte> bytes) {
    return std::string(joinery::extras::detail::text_view(bytes));
}

// A replica's snapshot without a log.
std::string snapshot_of(const std::string& name, crdt::replica_id id, const cart& state) {
    gossip::detail::replica_image<cart> image{};
    image.name = name;
    image.id = id;
    image.content.state = state;
    return text_of(image.encoded());
}

// The facts of a lattice after one change by anna.
template <class T, class Change>
std::string explained(Change change) {
    T value{};
    change(value, crdt::replica_id{1});
    // Bytes would be one string of digits.
    CHECK_FALSE(has(detail::in_terms(value), wire::to_hex(wire::encode_nested(value))));
    std::string all;
    detail::writer_names names{{{{1}, "anna"}}};
    for (const auto& each : detail::facts_of(value, names)) all += names.line(each) + ";";
    const std::string id = to_string(crdt::replica_id{1});
    while (has(all, id)) all.erase(all.find(id), id.size());
    return all;
}

std::string datagram(const auto& message, std::uint64_t count = 0) {
    gossip::detail::link link;
    link.heard = true;
    link.skip_to(count);
    const gossip::detail::link::end self{std::uint64_t{7} << 32U, ""};
    const auto bytes = gossip::detail::encode_message(message);
    std::vector<std::byte> made(link.size_of(self, bytes));
    link.seal(self, bytes, made);
    return text_of(made);
}
std::string big(std::uint64_t value, int width) {
    std::string bytes;
    while (width-- > 0) bytes += static_cast<char>(value >> (8 * width) & 0xffU);
    return bytes;
}
std::string ip_packet(const std::string& payload, std::uint64_t protocol = 17) {
    return big(0x4500, 2) + big(28 + payload.size(), 2) + big(0, 5) + big(protocol, 1) + big(0, 2) +
           big(0x0a0000010a000002, 8) + big(7001, 2) + big(7002, 2) + big(8 + payload.size(), 2) +
           big(0, 2) + payload;
}

// No secrecy: the tag is the start of the key.
struct toy_cipher {
    using bytes = std::span<const std::byte>;
    static constexpr std::size_t tag_bytes = 16;
    std::vector<std::byte> tag;
    explicit toy_cipher(bytes key) : tag(key.begin(), key.begin() + 16) {}
    void seal(bytes, bytes, bytes text, std::vector<std::byte>& out) const {
        out.insert(out.end(), tag.begin(), tag.end());
        out.insert(out.end(), text.begin(), text.end());
    }
    bool open(bytes, bytes, bytes sealed, std::vector<std::byte>& out) const {
        out.insert(out.end(), sealed.begin() + 16, sealed.end());
        return std::ranges::equal(sealed.first(16), tag);
    }
};

} // namespace

TEST_CASE("snapshots are read, and a type that does not match is named with the expected one") {
    folder in;
    cart one;
    one.visits.increment({1}, 3);
    in.write("engine", text_of(wire::encode(gossip::detail::image<cart>{{1}, 2, one})));
    CHECK(in.call({"show", in / "engine"}) ==
          "# an engine's snapshot, id 0000000000000001\nvisits: 3\n");
    in.write("copy", snapshot_of("anna", {1}, one));
    CHECK(in.call({"why", in / "copy"}) == "visits: +3, by anna\n");
    CHECK(has(in.errors, "only the snapshot was read"));

    in.write("other", text_of(wire::encode(gossip::detail::image<crdt::or_set<std::string>>{})));
    in.call({"show", in / "other"});
    CHECK(has(in.errors, "found an engine's snapshot of or_set<string>"));
    CHECK(has(in.errors, "expected tool_test.cart {visits: g_counter, items: or_set<string>, "));
    in.write("replica", snapshot_of("anna", {1}, one));
    in.call<board>({"show", in / ""});
    CHECK(has(in.errors, "none of the library's usual ones"));
    CHECK(has(in.errors, "expected struct {lines: sequence<string>"));
}

TEST_CASE("of two replicas, the tool says which lacks what, and who wrote it") {
    folder in;
    cart a;
    a.items.add({1}, "tea");
    a.prices.put({1}, 5, "tea", 2);
    cart b = a;
    b.items.add({2}, "milk");
    b.items.remove({2}, "milk");
    in.write("a", snapshot_of("anna", {1}, a));
    in.write("b", snapshot_of("ben\x1b", {2}, b));
    CHECK(in.call({"diff", in / "a", in / "b"}) ==
          "the same values, with another history\n" + (in / "a") +
              " lacks items: the removal of what was written by ben?, dot 0000000000000002:1\n");
    b.prices.put({2}, 6, "tea", 3);
    in.write("b", snapshot_of("ben", {2}, b));
    CHECK(in.call({"why", in / "a", in / "b", "--key", "tea"}) ==
          "both have items.tea: present, by anna, dot 0000000000000001:1\n" + (in / "a") +
              " lacks prices.tea: 3, by ben, stamp 6\n" + (in / "a") +
              " has outdated prices.tea: 2, by anna, stamp 5\n");
    CHECK(in.status == 1);
    in.call({"why", in / "a", in / "b", "--key", "items.tea"});
    CHECK(in.status == 0);
    CHECK(has(in.call({"why", in / "b", in / "b", "--key", "milk"}), "neither has \"milk\""));
    CHECK(in.status == 0);
    in.call({"why", in / "a", "--key", "te"});
    CHECK(has(in.errors, "nothing is recorded under \"te\""));
    CHECK(detail::in_terms(std::string("\x1b\x7f\xc2\x9b")) == R"("\u001B\u007f\u009b")");
}

TEST_CASE("an empty log, an empty file, a lost name and the lack of a checksum are reported") {
    folder in;
    in.write("replica", snapshot_of("anna", {1}, {}));
    in.write(gossip::log_file(0).name(), "");
    CHECK(in.call({"verify", in / ""}) == (in / "") + ": whole\n");
    CHECK(has(in.errors, "a log is empty"));
    CHECK_FALSE(has(in.errors, "checksum"));
    std::filesystem::create_directory(in / "out");
    in.call({"backup", in / "", in / "out/backup"});
    CHECK(in.errors == "");
    in.call({"restore", in / "out/backup", in / "restored"});
    in.call({"verify", in / "out/backup", in / "restored"});
    CHECK(in.errors == "");
    in.write("replica", "damaged");
    CHECK(in.call({"show", in / ""}) == "# a replica whose name cannot be read\nvisits: 0\n");

    for (const auto& bytes : {wire::encode(cart()), wire::encode(gossip::detail::image<cart>{})}) {
        in.write("plain", text_of(bytes));
        CHECK(in.call({"verify", in / "plain"}) == (in / "plain") + ": whole\n");
        CHECK((in.status == 0 && has(in.errors, "has no checksum")));
    }
    in.write("plain", "");
    CHECK(in.call({"verify", in / "plain"}) == (in / "plain") + ": the file is empty\n");
}

TEST_CASE("presence is explained by key and owner, and left out of an import") {
    using content = gossip::detail::slot_content<std::string, int>;
    const auto stored = [](const std::vector<content>& all) {
        gossip::detail::slot_store<std::string, int> store;
        for (std::uint64_t i = 0; i < all.size(); ++i) {
            const gossip::detail::slot_id slot{{7}, i};
            store.put({{7}, i + 1}, {&slot, {&all[i]}});
        }
        board made;
        made.lines.push_back({1}, "a");
        made.services = crdt::detail::causal_access::make<directory>(
            store, gossip::detail::dots_up_to({7}, all.size()));
        return text_of(wire::encode(made));
    };
    const content name = std::string("carl");
    const content cache = gossip::detail::slot_entry<std::string, int>{"cache", {2}};
    folder in;
    in.write("a", stored({name, cache, {}}));
    in.write("b", stored({name}));
    const std::string entry = "services.cache: 2, by carl, dot 0000000000000007:2\n";
    CHECK(in.call<board>({"why", in / "a", "--key", "services"}) ==
          "services: a run of \"carl\", by carl, dot 0000000000000007:1\n" + entry +
              "services: an erased entry, by carl, dot 0000000000000007:3\n");
    CHECK(in.call<board>({"why", in / "a", in / "b", "--key", "services.cache"}) ==
          (in / "b") + " lacks " + entry);

    in.write("json", in.call<board>({"export", in / "a"}));
    in.call<board>({"import", in / "b", in / "json"});
    CHECK((in.status == 0 && has(in.errors, "services is left empty")));
    CHECK(in.call<board>({"export", in / "b"}) ==
          "{\"lines\":[\"a\"],\"services\":[],\"page\":[]}\n");
    in.write("json", "{\"lines\":" + std::string(200'000, '[') + std::string(200'000, ']') + "}");
    in.call<board>({"import", in / "b", in / "json"});
    CHECK(has(in.errors, "is not JSON as"));
}

TEST_CASE("bidirectional controls in values, keys and names are escaped") {
    const std::string turn{'\xe2', '\x80', '\xae'};
    cart one;
    one.items.add({1}, "é" + turn);
    folder in;
    in.write("a", snapshot_of("anna" + turn, {1}, one));
    CHECK(in.call({"show", in / "a"}) ==
          "# a snapshot of the replica anna\\u202e\nvisits: 0\nitems: \"é\\u202e\"\n");
    CHECK(in.call({"why", in / "a", "--key", "é" + turn}) ==
          "items.é\\u202e: present, by anna\\u202e, dot 0000000000000001:1\n");
}

TEST_CASE("every type of crdt/ is explained in its own terms") {
    using namespace crdt;
    using std::string;
    const auto count = [](auto& x, replica_id id) { x.increment(id, 3); };
    CHECK(explained<g_counter>(count) == ": +3, by anna;");
    CHECK(explained<pn_counter>(count) == ": +3 -0, by anna;");
    CHECK(explained<bounded_counter>(count) == ": +3 -0, by anna;");
    CHECK(explained<causal_counter>(count) == ": 3, by anna, dot :1;");
    const auto add = [](auto& x, replica_id id) { x.add(id, "a"); };
    CHECK(explained<g_set<string>>(add) == R"(: "a";)");
    CHECK(explained<two_p_set<string>>(add) == "a: present;");
    CHECK(explained<or_set<string>>(add) == "a: present, by anna, dot :1;");
    CHECK(explained<rw_set<string>>(add) == "a: present, by anna, dot :1;");
    CHECK(explained<hyperloglog<string>>(add).starts_with(": 1."));
    CHECK(explained<top<2>>(add) == R"(: write 1 [["a",1]], by anna;)");
    CHECK(has(explained<quantiles>([](auto& x, auto id) { x.add(id, 1.0); }), ": write 1 [[1."));
    const auto enable = [](auto& x, replica_id id) { x.enable(id); };
    CHECK(explained<ew_flag>(enable) == ": present, by anna, dot :1;");
    CHECK(explained<dw_flag>(enable) == ": present, by anna, dot :1;");
    const auto assign = [](auto& x, replica_id id) { x.assign(id, "é"); };
    CHECK(explained<mv_register<string>>(assign) == R"(: "é", by anna, dot :1;)");
    CHECK(explained<text>(assign) == R"(: "é", by anna, dot :1;)");
    CHECK(explained<max_register<string>>(assign) == R"(: "é";)");
    CHECK(explained<min_register<string>>(assign) == R"(: "é";)");
    CHECK(explained<lww_register<int>>([](auto& x, auto id) { x.assign(id, 5, 2); }) ==
          ": 2, by anna, stamp 5;");
    CHECK(explained<voted_register<int>>([](auto& x, auto id) { x.assign(id, 9, 5, 2); }) ==
          ": 2 with confidence 9, by anna, stamp 5, dot :1;");
    const auto put = [](auto& x, replica_id id) { x.put(id, 5, "k", "v"); };
    CHECK(explained<lww_map<string, string>>(put) == R"(k: "v", by anna, stamp 5;)");
    CHECK(explained<unordered_lww_map>(put) == R"(k: "v", by anna, stamp 5;)");
    CHECK(explained<expiring_map<string, string, 9>>(put) == R"(k: "v", by anna, stamp 5;)");
    const auto nested = [&](auto& x, replica_id id) {
        x.update(id, "k", [](auto& inner, replica_id self) { return inner.increment(self, 3); });
    };
    CHECK(explained<g_map<string, g_counter>>(nested) == "k: +3, by anna;");
    CHECK(explained<or_map<string, causal_counter>>(nested) == "k: 3, by anna, dot :1;");
    CHECK(explained<row_map<string, row>>([](auto& x, auto id) { x.add(id, "k"); }) ==
          "(keys).k: present, by anna, dot :1;");
    CHECK(explained<list<string>>([](auto& x, auto id) { x.push_back(id, "a"); }) ==
          R"(: "a", by anna, dot :1;)");
    CHECK(explained<tree<string>>([](auto& x, auto id) { x.move(id, 5, "a", {}); }) ==
          "a: null, by anna, stamp 5;");
    CHECK(explained<event_log<string>>([](auto& x, auto id) { x.append(id, 5, "a"); }) ==
          R"(: "a", by anna, stamp 5, dot :1;)");
    CHECK(explained<version_vector>([](auto& x, auto id) { x = version_vector::of(id, 4); }) ==
          ": 4, by anna;");
    CHECK(explained<causal_context>([](auto& x, auto id) { x.add(dot{id, 4}); }) ==
          R"(: {"replica":"","first":4,"last":4};)");
    CHECK(detail::in_terms(anchor()).starts_with(R"({"side":)"));
    CHECK(detail::in_terms(lease()).starts_with(R"({"incarnation":)"));
}

TEST_CASE("an ordered tree is named, and each of its dots is explained") {
    using outline = crdt::ordered_tree<std::string>;
    outline tree;
    const auto insert = [&](outline& x, crdt::replica_id id) {
        x.insert(id, "a", x.gap({}));
        x.insert(id, "b", x.gap("a"));
        tree = x;
    };
    CHECK(explained<outline>(insert) ==
          "a: present, by anna, dot :1;"
          "a: at the top, position 805dfc69158102, turn 1, by anna, dot :2;"
          "b: present, by anna, dot :3;"
          "b: below \"a\", position 805dfc69158104, turn 2, by anna, dot :4;");
    CHECK(detail::in_terms(tree) == R"([["a",null],["b","a"]])");
    CHECK(detail::type_of_frame(wire::type_id<outline>(), 0, "") == "ordered_tree<string>");
}

TEST_CASE("a rich text is named, and each of its letters and brackets is explained") {
    const auto edit = [](crdt::rich_text& x, crdt::replica_id id) {
        x.insert(id, 0, "éa");
        x.mark(id, 0, 2, "link", "x", crdt::mark_end::stays);
        x.unmark(id, 0, 1, "link");
    };
    CHECK(explained<crdt::rich_text>(edit) ==
          ": \"é\", by anna, dot :1;"
          ": \"a\", by anna, dot :2;"
          ": mark \"link\" = \"x\", stays, turn 1, by anna, dot :3;"
          ": the end of a range, by anna, dot :4;"
          ": unmark \"link\", stays, turn 2, by anna, dot :5;"
          ": the end of a range, by anna, dot :6;");
    const auto toggle = [](crdt::rich_text& x, crdt::replica_id id) {
        x.insert(id, 0, "a");
        x.mark(id, 0, 1, "bold");
        x.unmark(id, 0, 1, "bold");
    };
    CHECK(has(explained<crdt::rich_text>(toggle), ": a clock, turn 1, by anna, dot :4;"));
    CHECK(detail::type_of_frame(wire::type_id<crdt::rich_text>(), 0, "") == "rich_text");
}

TEST_CASE("a rich text is shown, exported and imported with its marks") {
    board state;
    state.page.insert({1}, 0, "a fox");
    state.page.mark({1}, 2, 3, "link", "x", crdt::mark_end::stays);
    const std::string spans =
        R"([{"text":"a ","marks":{}},{"text":"fox","marks":{"link":"x"},"stays":["link"]}])";
    folder in;
    in.write("a", text_of(wire::encode(state)));
    const std::string shown = in.call<board>({"show", in / "a"});
    for (const char* part : {"page", "\"fox\"", "\"link\""}) CHECK(has(shown, part));

    const std::string json = in.call<board>({"export", in / "a"});
    CHECK(has(json, spans));
    in.write("json", json);
    in.call<board>({"import", in / "b", in / "json"});
    CHECK(in.call<board>({"export", in / "b"}) == json);
}

TEST_CASE("every type of stream/ is shown in its own terms") {
    using namespace stream;
    const auto has_members = []<class... T>(const T&... all) {
        for (const std::string& each : {detail::in_terms(all)...}) {
            CAPTURE(each);
            CHECK(each.front() != '"');
            CHECK_FALSE(has(each, ":\"" + std::string(17, '0')));
        }
    };
    has_members(progress(), frontier(), offset_filter(), member_time(), certificate(), plan(),
                submission(), increment(), group_root(), track(), position(), line(), step_key(),
                stable_cut(), partition_failure(), claim(), worker_word(), claim_key(), place_key(),
                place(), named_base(), partition_report(), shard_key(), run_report(),
                stream::detail::offset_ranges(1, 2), contribution<sum>(), source_keyed<sum>(),
                accumulator<crdt::g_counter>("in"), count(), stream::min(), stream::max(),
                distinct(), best<2>(), stream::quantiles(), stream::top<2>());
    const auto counted = [](crdt::g_counter& x, crdt::replica_id id) { return x.increment(id, 3); };
    CHECK(explained<windowed<crdt::g_counter>>(
              [&](auto& x, auto id) { x.update(id, 60, counted); }) == "60: +3, by anna;");
    CHECK(explained<partitioned<crdt::g_counter>>([&](auto& x, auto id) {
              crdt::g_map<std::string, crdt::g_counter> parts;
              parts.update(id, "in", counted);
              x = detail::recoded<partitioned<crdt::g_counter>>(parts);
          }) == "in: +3, by anna;");
}

TEST_CASE("a checkpoint shows its plans, its epochs, their status and who is missing") {
    stream::checkpoint all;
    stream::plan plan;
    plan.generation = 1;
    plan.members = {"east", "west"};
    all.set_plan(plan);
    stream::submission said;
    for (const auto& [epoch, member] : {std::pair(1U, "east"), {1U, "west"}, {2U, "west"}}) {
        said.epoch = epoch;
        said.member = member;
        all.submit(said);
    }
    all.acknowledge(1, plan.id(), "east");
    const std::string shown = detail::in_terms(all);
    CHECK(has(shown, R"("members":["east","west"],"key_groups":0,"acks":"all")"));
    CHECK(has(shown, R"("status":"complete","missing":[],"acknowledged":["east"])"));
    CHECK(has(shown, R"("status":"pending","missing":["east"],"acknowledged":[])"));
}

TEST_CASE("a checkpointer's head shows who is missing, and the summary") {
    detail::job_head head;
    head.sequence = head.generation = 1;
    head.members = {{{1}, "anna", "10.0.0.1:7", ""}};
    head.owners = {0, 0};
    head.waiting_for = {"anna"};
    folder in;
    in.write("head", stream::detail::checkpointing::encode_head(head));
    const std::string shown = in.call({"show", in / "head"});
    CHECK(has(shown, "# member anna at 10.0.0.1:7: 2 key groups\n"));
    CHECK(has(shown, "# epoch 1: not committed, timeout 0 ms, missing: anna\nvisits: 0\n"));

    head.features = {"has_journals", "tied_inputs"};
    head.inputs["in"] = 0;
    head.ties["in"] = 1;
    head.epoch = 1;
    auto& content = head.checkpoints.emplace_back().content;
    content.objects[{1, 1}] = {9, {}};
    content.groups = {{0, {}}, {1, {}}};
    content.journals = {{0, {}}, {1, {{}, 0, {{{1, 1}, 0, 9}}}}};
    in.write("head", stream::detail::checkpointing::encode_head(head));
    const std::string featured = in.call({"show", in / "head"});
    CHECK(has(featured, "# workers need the option has_journals\n"));
    CHECK(has(featured, "# input in: read by anna with key group 1\n"));
    CHECK(has(featured, "journals have 9 in 1 extents\n"));
}

TEST_CASE("captured datagrams show their senders and deltas, and what was left out") {
    cart delta;
    delta.prices.put({1}, 5, "tea", 2);
    const auto bytes = wire::encode_nested(delta);
    gossip::detail::items_message items;
    items.items.push_back({{crdt::replica_id::of("anna", 3), 9}, bytes});
    struct ping : gossip::detail::probe_message {
        enum : std::uint8_t { of = 13 };
    } named;
    named.flags = ping::says_words;
    named.words = {.version = 1,
                   .incarnation = 3,
                   .schema = wire::schema_hash<cart>,
                   .name = "anna",
                   .zone = {},
                   .metadata = {}};
    std::string pcap = big(0xa1b2c3d4, 4) + std::string(16, 0) + big(101, 4);
    std::string pcapng = big(0x0a0d0d0a00000010, 8) + big(0x1a2b3c4d00000010, 8) +
                         big(0x100000014, 8) + big(101, 2) + big(0, 6) + big(20, 4);
    for (std::string each :
         {ip_packet(datagram(items)), ip_packet(datagram(named)), ip_packet("", 6)}) {
        const std::string sizes = big(each.size(), 4) + big(each.size(), 4);
        pcap.append(8, 0).append(sizes).append(each);
        each.resize((each.size() + 3) / 4 * 4);
        const std::string length = big(32 + each.size(), 4);
        pcapng.append(big(6, 4)).append(length).append(12, 0).append(sizes).append(each).append(
            length);
    }
    folder in;
    for (const std::string& file : {pcap, pcapng}) {
        in.write("capture", file);
        CHECK(in.call({"datagrams", in / "capture"}) ==
              "10.0.0.1:7001 > 10.0.0.2:7002 anna: items\n"
              "  item 9 of anna: prices.tea: 2, by 0000000000000001, stamp 5\n"
              "10.0.0.1:7001 > 10.0.0.2:7002 anna: ping\n# left out 1 packets: not UDP\n");
        in.write("capture", file.substr(0, file.size() - 9));
        CHECK(has(in.call({"datagrams", in / "capture"}), "anna: ping"));
        CHECK(has(in.errors, "cut short or damaged after 2 packets"));
    }
    in.write("one", datagram(items));
    CHECK(has(in.call<board>({"datagrams", in / "one"}), "not of struct {lines: "));
    in.write("one", datagram(items) + datagram(named, 1)); // as segmentation offload joins them
    CHECK(in.call({"datagrams", in / "one"}).ends_with("stamp 5\nanna: ping\n"));
    named.words->schema ^= std::uint64_t{0x5ec2e7} << 32U; // as a secret changes it
    in.write("one", datagram(named));
    CHECK(in.call({"datagrams", in / "one"}) == "anna: ping\n");
    CHECK(has(in.call<board>({"datagrams", in / "one"}), "its state has other fields"));
    for (const char* other : {"text", "\x1f\x8b\x08 and the rest of a gzipped file"}) {
        in.write("one", other);
        in.call({"datagrams", in / "one"});
        CHECK(in.status == 1);
    }
}

TEST_CASE("a capture without datagrams says why it has none") {
    folder in;
    const std::string header = big(0xa1b2c3d4, 4) + std::string(16, 0) + big(101, 4);
    const auto printed = [&](const std::string& packet) {
        in.write("capture",
                 header + std::string(8, 0) + big(packet.size(), 4) + big(32, 4) + packet);
        return in.call({"datagrams", in / "capture"});
    };
    CHECK(has(printed(ip_packet("text").substr(0, 30)), "capture with -s 0"));
    for (const std::uint64_t length : {7U, 13U})
        CHECK(has(printed(ip_packet("text").replace(24, 2, big(length, 2))), "the UDP length"));
    in.write("capture", header);
    CHECK(in.call({"datagrams", in / "capture"}) == "# the capture has no packets\n");
    in.call({"datagrams", in / ""});
    CHECK(has(in.errors, "it is a folder"));
}

TEST_CASE("a secret opens sealed datagrams, and tells the greetings of another cluster") {
    gossip::identity who;
    who.name = "anna";
    who.secret.assign(32, std::byte{'s'});
    const auto hello = gossip::detail::greeting().sealed(
        gossip::detail::keyring("joinery", who.secret, {}, {})[0]);
    const auto cipher = joinery::extras::cipher_of<toy_cipher>;
    const auto sealed = detail::datagram_seal(who, cipher).seal(hello, 1'700'000'000'000);
    const auto printed = [&](detail::datagram_printer<cart> printer) {
        std::ostringstream out;
        printer.out.rdbuf(out.rdbuf());
        printer.print(detail::capture_file(sealed));
        return out.str();
    };
    std::ostream out(nullptr);
    CHECK(has(printed({out}), "this tool has no cipher"));
    CHECK(printed({out, {{{{1}, "anna"}}}, {}, "joinery", cipher}) ==
          "sealed anna: needs --secret\n");
    CHECK(has(printed({out, {}, std::vector<std::byte>(32), "joinery", cipher}),
              "datagram: under another secret"));
    CHECK(has(printed({out, {}, who.secret, "joinery", cipher}),
              "hello, advertises '', secret and label match"));
    CHECK(
        has(printed({out, {}, who.secret, "other", cipher}), "'', under another secret or label"));
}

} // namespace tool_test
