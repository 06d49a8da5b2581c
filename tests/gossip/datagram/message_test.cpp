// SPDX-License-Identifier: Apache-2.0
// What is written of each message is read again, member by member; tests/golden has the bytes.
#include <gossip/detail/datagram/greeting.hpp>
#include <gossip/detail/datagram/message.hpp>
#include <gossip/detail/membership/member_message.hpp>

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace message_test {

namespace detail = joinery::gossip::detail;
namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using detail::bytes_view;

namespace {

const std::vector<std::byte> some{std::byte{1}, std::byte{2}, std::byte{255}};
const std::vector<std::byte> more(300, std::byte{7});
constexpr crdt::replica_id one{11}, two{~std::uint64_t{0}};
constexpr std::uint64_t great = ~std::uint64_t{0} - 5;

bool same(bytes_view a, bytes_view b) { return std::equal(a.begin(), a.end(), b.begin(), b.end()); }

std::vector<std::uint64_t> numbers(const std::vector<detail::item_range>& all) {
    std::vector<std::uint64_t> made;
    for (const auto& each : all) made.insert(made.end(), {each.origin.value, each.lo, each.hi});
    return made;
}
std::vector<std::uint64_t> numbers(const joinery::containers::column<detail::byte_range>& all) {
    std::vector<std::uint64_t> made;
    for (const auto& each : all) made.insert(made.end(), {each.offset, each.length});
    return made;
}
const std::vector<detail::item_range> ranges{{one, 3, 9}, {two, 1, 1}, {one, 5, great}};

// The message as its receiver has it. Its bytes stay, since views lead there.
template <class Message>
Message sent(const Message& message) {
    static std::vector<std::byte> bytes;
    bytes = detail::encode_message(message);
    REQUIRE(static_cast<detail::kind>(bytes.front()) == Message::of);
    const bytes_view body = bytes_view(bytes).subspan(1);
    Message made;
    REQUIRE(detail::decode_body(body, wire::limits{}, made));
    Message other;
    CHECK(!detail::decode_body(body.first(body.size() - 1), wire::limits{}, other));
    auto longer = bytes;
    longer.push_back(std::byte{0});
    CHECK(!detail::decode_body(bytes_view(longer).subspan(1), wire::limits{}, other));
    return made;
}
std::size_t size_of(const auto& message) {
    wire::writer w;
    detail::putter{w}.part(message);
    return w.size();
}

} // namespace

TEST_CASE("messages about items arrive whole") {
    const auto digest = sent(detail::digest_message{{3, great, 8}, ranges});
    CHECK(digest.stand.flags == 3);
    CHECK(digest.stand.root == great);
    CHECK(digest.stand.context == 8);
    CHECK(numbers(digest.adverts) == numbers(ranges));
    CHECK(numbers(sent(detail::advert_message{ranges}).adverts) == numbers(ranges));
    const auto pull = sent(detail::pull_message{200, ranges});
    CHECK(pull.tries == 200);
    CHECK(numbers(pull.ranges) == numbers(ranges));
    const auto items = sent(detail::items_message{{{{one, great}, some}, {{two, 2}, {}}}}).items;
    REQUIRE(items.size() == 2);
    CHECK(items[0].key == detail::item_key{one, great});
    CHECK(same(items[0].bytes, some));
    CHECK(items[1].key == detail::item_key{two, 2});
    CHECK(items[1].bytes.empty());
}

TEST_CASE("messages of a repair arrive whole") {
    const auto question = sent(detail::question_message{~0U, some});
    CHECK(question.field == ~0U);
    CHECK(same(question.frame, some));
    CHECK(same(sent(detail::reply_message{5, more}).frame, more));
    const auto differences = sent(detail::differences_message{6, great, {{great, ~0U}, {1, 0}}});
    CHECK(differences.field == 6);
    CHECK(differences.salt == great);
    REQUIRE(differences.entries.size() == 2);
    CHECK(differences.entries[0].id == great);
    CHECK(differences.entries[0].version == ~0U);
    const auto ask = sent(detail::ask_message{{1, great}, some});
    CHECK(ask.ids == std::vector<crdt::entry_id>{1, great});
    CHECK(same(ask.held, some));
    CHECK(same(sent(detail::answer_message{more}).part, more));
    const auto context = sent(detail::context_message{7, {great, 3}, some});
    CHECK(context.field == 7);
    CHECK(context.root == wire::digest{great, 3});
    CHECK(same(context.part, some));
    const auto fields = sent(detail::fields_message{great, {{~0U, great, 4}, {1, 2, 3}}});
    CHECK(fields.salt == great);
    REQUIRE(fields.fields.size() == 2);
    CHECK(fields.fields[0].id == ~0U);
    CHECK(fields.fields[0].root == great);
    CHECK(fields.fields[0].context == 4);
}

TEST_CASE("messages of replicas and about large ones arrive whole") {
    const auto asked = sent(detail::about_me_message{great, one, 3, great - 1});
    CHECK(asked.nonce == great);
    CHECK(asked.id == one);
    CHECK(asked.first == 3);
    CHECK(asked.last == great - 1);
    const auto told = sent(detail::about_you_message{great, great - 1, 300});
    CHECK(told.nonce == great);
    CHECK(told.number == great - 1);
    CHECK(told.missing == 300);
    const auto offer = sent(detail::offer_message{{great, 3}, great});
    CHECK(offer.digest == wire::digest{great, 3});
    CHECK(offer.length == great);
    const joinery::containers::column<detail::byte_range> parts{{0, 1}, {great, 300}};
    const auto want = sent(detail::want_message{{4, great}, parts});
    CHECK(want.digest == wire::digest{4, great});
    CHECK(numbers(want.ranges) == numbers(parts));
    const auto piece = sent(detail::piece_message{{4, great}, great, some});
    CHECK(piece.digest == wire::digest{4, great});
    CHECK(piece.offset == great);
    CHECK(same(piece.bytes, some));
}

TEST_CASE("messages of membership arrive whole") {
    const std::string long_one(255, 'x');
    const auto carry = sent(detail::carry_message{great, long_one, more});
    CHECK(carry.run == great);
    CHECK(carry.address == long_one);
    CHECK(same(carry.datagram, more));
    CHECK(same(sent(detail::carried_message{some}).datagram, some));
    using state = detail::hint::state;
    const std::vector<detail::hint> hints{
        {great, state::there, "a:1"}, {2, state::silent, long_one}, {3, state::dead, ""}};
    const auto check = [&](const std::vector<detail::hint>& heard) {
        REQUIRE(heard.size() == hints.size());
        for (std::size_t at = 0; at < hints.size(); ++at) {
            CHECK(heard[at].run == hints[at].run);
            CHECK(heard[at].is == hints[at].is);
            CHECK(heard[at].address == hints[at].address);
            CHECK(size_of(hints[at]) <= hints[at].bytes());
        }
    };
    check(sent(detail::hints_message{hints}).hints);
    detail::sync_message asked{31, great, {}};
    for (std::uint32_t at = 0; at < detail::buckets; ++at) asked.sums[at] = ~at;
    const auto sync = sent(asked);
    CHECK(sync.from == 31);
    CHECK(sync.after == great);
    CHECK(sync.sums == asked.sums);
    const auto page = sent(detail::page_message{32, great, hints});
    CHECK(page.next == 32);
    CHECK(page.after == great);
    check(page.hints);
}

TEST_CASE("a ping bears its sender's words, and what others add stands behind them") {
    const std::string name(255, 'n'), zone(255, 'z');
    const std::vector<std::byte> metadata(detail::max_metadata, std::byte{9});
    for (const bool left : {false, true}) {
        detail::probe_message said;
        said.flags = detail::probe_message::says_words | detail::probe_message::doubts;
        said.nonce = ~4U;
        said.has = 0xfedc;
        said.roster = ~9U;
        said.words = detail::own_words{~7U, left, !left, great, great - 1, name, zone, metadata};
        CHECK(size_of(*said.words) <= said.words->bytes());
        wire::writer w;
        said.write(w);
        const std::size_t end = w.size();
        w.raw(some);
        const auto bytes = w.take();
        detail::probe_message heard;
        bytes_view rest;
        REQUIRE(detail::decode_front(bytes, heard, rest));
        CHECK(same(rest, some));
        CHECK(heard.flags == said.flags);
        CHECK(heard.nonce == ~4U);
        CHECK(heard.has == 0xfedc);
        CHECK(heard.roster == ~9U);
        REQUIRE(heard.words);
        CHECK(heard.words->version == ~7U);
        CHECK(heard.words->left == left);
        CHECK(heard.words->waits == !left);
        CHECK(heard.words->incarnation == great);
        CHECK(heard.words->schema == great - 1);
        CHECK(heard.words->name == name);
        CHECK(heard.words->zone == zone);
        CHECK(same(heard.words->metadata, metadata));
        CHECK(!detail::decode_front(bytes_view(bytes).first(end - 1), heard, rest));
        CHECK(rest.empty());
    }
    detail::probe_message plain, heard;
    wire::writer w;
    plain.write(w);
    CHECK(w.size() + 1 == detail::probe_message::fixed_bytes);
    bytes_view rest;
    CHECK(detail::decode_front(w.bytes(), heard, rest));
    CHECK(!heard.words);
}

TEST_CASE("words without a name or a version, or with too much, are refused") {
    const std::string name(256, 'n');
    const std::vector<std::byte> metadata(detail::max_metadata + 1);
    const auto taken = [](const detail::own_words& said) {
        wire::writer w;
        said.write(w);
        wire::reader r(w.bytes());
        detail::own_words heard;
        heard.read(r);
        return r.ok();
    };
    const detail::own_words good{1, false, false, 0, 0, "n", "", {}};
    CHECK(taken(good));
    auto bad = good;
    bad.version = 0;
    CHECK(!taken(bad));
    bad = good;
    bad.name = "";
    CHECK(!taken(bad));
    bad.name = name;
    CHECK(!taken(bad));
    bad = good;
    bad.metadata = metadata;
    CHECK(!taken(bad));
}

TEST_CASE("capabilities end the member info, unless there are none") {
    detail::own_words info{5, false, false, 0, 0, "n", "z", some};
    wire::writer older, newer;
    info.write(older);
    info.capabilities = detail::capability::sweeps;
    info.write(newer);
    auto expected = older.take();
    wire::reader without(expected), with(newer.bytes());
    info.read(without);
    CHECK(info.capabilities == 0);
    info.read(with);
    CHECK(info.capabilities == detail::capability::sweeps);
    expected.front() = static_cast<std::byte>(expected.size());
    expected.push_back(std::byte{1});
    CHECK(newer.take() == expected);
}

TEST_CASE("words of a later version, which says more, are understood") {
    const detail::own_words said{5, false, false, 0, 0, "n", "z", some};
    wire::writer w;
    said.write(w);
    auto bytes = w.take();
    REQUIRE(bytes.front() == static_cast<std::byte>(bytes.size() - 1)); // their length
    bytes.front() = static_cast<std::byte>(bytes.size() + 1);
    bytes.insert(bytes.end(), {std::byte{8}, std::byte{8}, std::byte{99}});
    wire::reader r(bytes);
    detail::own_words heard;
    heard.read(r);
    CHECK(r.ok());
    CHECK(same(heard.metadata, some));
    CHECK(r.left() == 1);
}

TEST_CASE("greetings arrive whole, and only a welcome has a cookie") {
    const wire::mac key{1, 2};
    for (const auto what : {detail::kind::hello, detail::kind::welcome, detail::kind::rekeyed}) {
        detail::greeting said;
        said.what = what;
        said.least = 3;
        said.greatest = 9;
        said.run = great;
        said.nonce = great - 1;
        said.cookie = great - 2;
        said.next = great - 3;
        said.address = "here:1";
        const auto datagram = said.sealed(key, 100);
        CHECK(datagram.size() == 100);
        CHECK(said.sealed(key).size() < 60);
        const auto heard = detail::greeting::read(datagram);
        REQUIRE(heard);
        CHECK(heard->what == what);
        CHECK(heard->least == 3);
        CHECK(heard->greatest == 9);
        CHECK(heard->run == great);
        CHECK(heard->nonce == great - 1);
        const bool welcomes = what == detail::kind::welcome;
        CHECK(heard->cookie == (welcomes ? great - 2 : 0));
        CHECK(heard->next == (welcomes ? great - 3 : 0));
        CHECK(heard->address == "here:1");
        CHECK(!detail::greeting::read(bytes_view(datagram).first(20)));
    }
}

} // namespace message_test
