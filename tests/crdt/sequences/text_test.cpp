// SPDX-License-Identifier: Apache-2.0
// A text or a list as a part of other things: a struct, an index of entries, an engine.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/json.hpp>
#include <crdt/list.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/print.hpp>
#include <crdt/struct.hpp>
#include <crdt/text.hpp>
#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include "../support/text_steps.hpp"

namespace text_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace testing = joinery::testing;
namespace wire = joinery::wire;
using namespace std::chrono_literals;

namespace {

const crdt::replica_id a{1}, b{2};

struct document {
    BOOST_HANA_DEFINE_STRUCT(document, (crdt::text, body), (crdt::or_set<crdt::anchor>, marks),
                             (crdt::list<std::string>, tasks),
                             (crdt::or_map<std::string, crdt::text>, notes));
    bool operator==(const document&) const = default;
};

document change(document& s, crdt::replica_id self, testing::rng& random) {
    document delta;
    const auto write = [&](crdt::text& note, crdt::replica_id id) {
        return testing::random_step<crdt::text>{}(note, id, random);
    };
    switch (random.below(6)) {
        case 0: delta.marks = s.marks.add(self, s.body.anchor(s.body.size() / 2)); break;
        case 1:
            delta.tasks = testing::random_step<crdt::list<std::string>>{}(s.tasks, self, random);
            break;
        case 2: delta.notes = s.notes.update(self, std::to_string(random.below(3)), write); break;
        default: delta.body = write(s.body, self);
    }
    return delta;
}

} // namespace

TEST_CASE("an index of entries follows what is typed and erased") {
    using index = std::map<crdt::entry_id, wire::digest>;
    std::size_t unknown = 0;
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        INFO("seed ", seed);
        testing::rng random(seed);
        document s;
        index followed;
        const auto set = [&](crdt::entry_id id, const wire::digest& version) {
            if (version.zero())
                followed.erase(id);
            else
                followed[id] = version;
        };
        for (int i = 0; i < 100; ++i) {
            const document delta = change(s, a, random);
            index all;
            crdt::for_each_entry(s, [&](crdt::entry_id id, const wire::digest& v) { all[id] = v; });
            if (crdt::cancelled(s, delta, set))
                crdt::touched(s, delta, set);
            else
                followed = all, ++unknown; // much was taken
            REQUIRE(followed == all);
        }
    }
    CHECK(unknown < 10);
}

TEST_CASE("what a replica has typed since a state can be renamed to another one") {
    const crdt::replica_id next{7};
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        INFO("seed ", seed);
        testing::rng random(seed);
        document before;
        for (auto n = random.below(30); n > 0; --n)
            change(before, random.chance(1, 2) ? a : b, random);
        document mine = before, all, pieces;
        for (auto n = random.below(30); n > 0; --n) {
            const document delta = change(mine, a, random);
            crdt::merge(all, delta);
            crdt::merge(pieces, crdt::renamed(delta, before, a, next));
        }
        const document renamed = crdt::renamed(all, before, a, next);
        const document now = crdt::join(before, renamed);
        CHECK(renamed == pieces);
        CHECK(now.body.value() == mine.body.value());
        CHECK(now.tasks.value() == mine.tasks.value());
        CHECK(crdt::printed(now.notes) == crdt::printed(mine.notes));
        CHECK(wire::decode<document>(wire::encode(now)) == now);
        CHECK(now.body.context().last(a) == before.body.context().last(a));
    }
}

TEST_CASE("engines with texts come in sync, over a network that loses a tenth") {
    using engine = gossip::engine<document>;
    const auto address = [](std::size_t node) { return "node" + std::to_string(node) + ":7000"; };
    testing::network<engine> net(5, testing::faults{100, 50, 1ms, 40ms});
    testing::rng random(5);
    for (std::size_t node = 0; node < 3; ++node) {
        gossip::config settings{.incarnation = 1};
        settings.name = "node" + std::to_string(node);
        for (std::size_t other = 0; other < 3; ++other)
            if (other != node) settings.seeds.push_back(address(other));
        net.add(address(node), engine(settings, 40 + node));
    }
    for (int i = 0; i < 150; ++i) {
        net.engine(static_cast<std::size_t>(random.below(3))).update([&](document& s, auto self) {
            return change(s, self, random);
        });
        net.run_for(20ms);
    }
    const auto equal = [&] {
        return net.engine(0).state() == net.engine(1).state() &&
               net.engine(1).state() == net.engine(2).state();
    };
    CHECK(net.run_until(equal, 60s));
    CHECK(!net.engine(0).state().body.empty());
}

TEST_CASE("a text is printed as text, a list as a list") {
    document s;
    s.body.insert(a, 0, "Grüße");
    s.tasks.insert(a, 0, {"one", "two"});
    s.notes.update(b, "k", [](auto& note, auto self) { return note.insert(self, 0, "note"); });
    CHECK(crdt::printed(s) ==
          R"({body: "Grüße", marks: {}, tasks: ["one", "two"], notes: {"k": "note"}})");
    CHECK(crdt::to_json(s) ==
          R"({"body":"Grüße","marks":[],"tasks":["one","two"],"notes":{"k":"note"}})");
}

TEST_CASE("a mutator that refuses has changed nothing") {
    crdt::text text;
    text.insert(a, 0, "abc");
    crdt::list<int> list;
    list.push_back(a, 1);
    const auto old_text = text;
    const auto old_list = list;
    for (const char* wrong :
         {"\xff", "\xc0\x80", "\xed\xa0\x80", "a\xe4\xb8", "\xf4\x90\x80\x80"}) {
        CHECK_THROWS_AS(text.insert(a, 1, wrong), crdt::invalid_utf8);
        CHECK_THROWS_AS(text.assign(a, wrong), crdt::invalid_utf8);
    }
    CHECK_THROWS_AS(text.insert(a, 4, "x"), crdt::out_of_range);
    CHECK_THROWS_AS(text.erase(a, 2, 2), crdt::out_of_range);
    CHECK_THROWS_AS(text.erase(a, 4, 0), crdt::out_of_range);
    CHECK_THROWS_AS(text.slice(2, 2), crdt::out_of_range);
    CHECK_THROWS_AS(list.erase(a, 1), crdt::out_of_range);
    CHECK_THROWS_AS(list.insert(a, 2, 5), crdt::out_of_range);
    CHECK(text == old_text);
    CHECK(list == old_list);
}

TEST_CASE("a text of several megabytes is written, read, cut and joined") {
    std::string large;
    while (large.size() < 3'000'000) large += "Viele Wörter, 世界, 🌍 und mehr. ";
    crdt::text text;
    text.insert(a, 0, large);
    CHECK(text.value() == large);
    CHECK(text.slice(1'000'000, 10) == text.value().substr(text.offset<crdt::bytes>(1'000'000),
                                                           text.slice(1'000'000, 10).size()));
    crdt::text other = wire::decode<crdt::text>(wire::encode(text));
    for (std::size_t i = 0; i < 200; ++i) {
        text.insert(b, 5 + 9000 * i, "<>");
        other.erase(a, 5 + 9000 * i, 3);
    }
    const auto both = crdt::join(text, other);
    CHECK(both == crdt::join(other, text));
    CHECK(both.size() == text.size() - 3 * 200);
}

TEST_CASE("a whole state tells an editor its news in the time of their difference") {
    crdt::text text;
    text.insert(a, 0, std::string(100'000, 'p'));
    crdt::text copy = text;
    text.insert(a, 5, "!");
    text.erase(a, 90'000, 3);
    std::string shown = copy.value();
    const auto follow = [&](const crdt::splice& s) {
        shown.replace(s.offset, s.erased, s.inserted);
    };
    const auto shortest = [](auto f) {
        auto best = std::chrono::steady_clock::duration::max();
        for (int n = 0; n < 3; ++n) {
            const auto began = std::chrono::steady_clock::now();
            f();
            best = std::min(best, std::chrono::steady_clock::now() - began);
        }
        return best;
    };
    CHECK(copy.merge<crdt::code_points>(text, follow));
    CHECK(shown == text.value());
    CHECK(copy == text);
    std::size_t sum = 0;
    const auto one_difference = shortest([&] { sum += crdt::difference(text, copy).size(); });
    const auto merged =
        shortest([&] { sum += copy.merge<crdt::code_points>(text, follow) ? 1U : 0U; });
    CHECK(sum == 0);
    CHECK(merged < 20 * one_difference + 1ms);
    CHECK(shown == text.value());
}

TEST_CASE("a list has no element behind its end") {
    crdt::list<std::string> list;
    list.push_back(a, "one");
    CHECK(list[0] == "one");
    CHECK_THROWS_AS(list[1], crdt::out_of_range);
}

TEST_CASE("an erasure in a map names its dots, so that the map looks at no other text") {
    crdt::or_map<std::string, crdt::text> all;
    all.update(a, "key", [](auto& text, auto self) { return text.insert(self, 0, "abc"); });
    all.update(a, "key", [](auto& text, auto self) {
        auto delta = text.erase(self, 0, 1);
        CHECK(delta.context().leq(text.context()));
        return delta;
    });
}

TEST_CASE("an index follows the assignment of a whole text without a pass over it") {
    crdt::text text;
    text.insert(a, 0, "one two three");
    const auto delta = text.assign(a, "ten two tree");
    CHECK(crdt::cancelled(text, delta, [](crdt::entry_id, const joinery::wire::digest&) {}));
}

TEST_CASE("a part of a text can be inserted into that text, or be assigned to it") {
    for (const std::size_t size : {2U, 10U, 3000U}) {
        std::string letters;
        for (std::size_t i = 0; i < size; ++i) letters += static_cast<char>('a' + i % 26);
        crdt::text text, peer;
        text.merge(peer.insert(b, 0, letters));
        const auto part = text.parts()[0].substr(1);
        const std::string doubled = std::string(part) + letters;
        peer.merge(text.insert(a, 0, part));
        CHECK(text.value() == doubled);
        const std::string first(text.parts()[0].substr(1));
        peer.merge(text.assign(a, text.parts()[0].substr(1)));
        CHECK(text.value() == first);
        CHECK(peer == text);
    }
}

template <class T>
concept has_parts = requires { std::declval<T>().parts(); };
static_assert(has_parts<crdt::text&> && !has_parts<crdt::text>);

TEST_CASE("the parts of a text with long paths take a small multiple of its bytes") {
    crdt::text text, joined;
    for (int each = 0; each < 600; ++each) text.insert(a, text.size() / 2, "()");
    std::size_t bytes = 0;
    crdt::split(text, 1300, [&](const crdt::text& part) {
        bytes += wire::encoded_size(part);
        joined.merge(part);
    });
    CHECK(joined == text);
    CHECK(bytes < 4 * wire::encoded_size(text));
}

TEST_CASE("the splices of a list's merge make the new list of the old one") {
    using words = crdt::list<std::string>;
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        words sides[2];
        for (int step = 0; step < 60; ++step) {
            const auto from = static_cast<std::size_t>(random.below(2));
            const words delta = testing::random_step<words>{}(sides[from], {from + 1}, random);
            if (random.chance(1, 2)) continue;
            words& to = sides[1 - from];
            std::vector<std::string> shown;
            to.for_each([&](const std::string& each) { shown.push_back(each); });
            to.merge(random.chance(1, 2) ? delta : sides[from], [&](const auto& splice) {
                const auto at = shown.begin() + static_cast<std::ptrdiff_t>(splice.offset);
                shown.insert(shown.erase(at, at + static_cast<std::ptrdiff_t>(splice.erased)),
                             splice.inserted.begin(), splice.inserted.end());
            });
            REQUIRE(shown == to.value());
        }
    }
}

TEST_CASE("lines that two large saves leave alone are there once") {
    std::string body;
    for (int i = 0; i < 200; ++i) body += "Line " + std::to_string(i) + " of the handbook.\n";
    crdt::text x;
    x.assign(a, body);
    crdt::text y = x;
    const crdt::anchor comment = x.anchor(body.find("Line 100 "));
    const std::string top = std::string(1100, '#') + "\n", end = std::string(1100, '=') + "\n";
    x.assign(a, top + body + "END\n");
    y.assign(b, "TOP\n" + body + end);
    x.merge(y);
    CHECK(x.size() == body.size() + top.size() + end.size() + 8);
    CHECK(x.find(body).has_value());
    CHECK(x.offset(comment) == x.find("Line 100 "));
}

TEST_CASE("an assigned word or line stays whole beside a concurrent erase") {
    const auto merged = [](const char* saved) {
        crdt::text x;
        x.assign(a, "milk\neggs\n");
        crdt::text y = x;
        x.assign(a, saved);
        y.erase(b, 5, 5);
        return crdt::join(x, y).value();
    };
    CHECK(merged("buy:\nmilk\neggs\nbread rolls\n") == "buy:\nmilk\nbread rolls\n");
    CHECK(merged("milk\ngreen pegs\n") == "milk\ngreen pegs\n");
}

TEST_CASE("the edits of an assignment make the new text, however far apart both are") {
    const std::vector<std::string> items{"a", "bc", " ", " ", "\n", "é", "世", ".", "\n"};
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        const auto some = [&] {
            std::string made;
            for (auto n = random.below(seed % 60 == 0 ? 12'000 : 12); n > 0; --n)
                made += items[static_cast<std::size_t>(random.below(items.size()))];
            return made;
        };
        crdt::text text, peer;
        for (int i = 0; i < 3; ++i) {
            const std::string wanted = some();
            peer.merge(text.assign(a, wanted));
            REQUIRE(text.value() == wanted);
            REQUIRE(peer == text);
        }
    }
}

} // namespace text_test
