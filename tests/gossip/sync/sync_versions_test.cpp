// SPDX-License-Identifier: Apache-2.0
// Syncs between programs with other types, names, hash keys and protocol versions.
#include "../support/sync_pair.hpp"

#include <doctest/doctest.h>

#include <variant>

namespace sync_versions_test {

using namespace sync_pair;
namespace detail = gossip::detail;

struct unnamed {
    BOOST_HANA_DEFINE_STRUCT(unnamed, (crdt::or_set<int>, tags));
    bool operator==(const unnamed&) const = default;
};
struct diary {
    BOOST_HANA_DEFINE_STRUCT(diary, (crdt::or_set<int>, tags));
    static constexpr std::string_view schema_name = "diary";
    bool operator==(const diary&) const = default;
};
struct journal {
    BOOST_HANA_DEFINE_STRUCT(journal, (crdt::or_set<int>, tags));
    static constexpr std::string_view schema_name = "journal";
    static constexpr std::string_view accepted_schema_name = "diary";
    bool operator==(const journal&) const = default;
};

template <class One, class Other>
void check_both_ways(sync_status expected) {
    gossip::document<One> one;
    gossip::document<Other> other;
    CHECK(sync_with(one, other).status == expected);
    CHECK(sync_with(other, one).status == expected);
}

TEST_CASE("states match by their names, and those that are no structs by their types") {
    check_both_ways<diary, notebook>(sync_status::mismatch);
    check_both_ways<journal, notebook>(sync_status::mismatch);
    check_both_ways<diary, journal>(sync_status::done);
    check_both_ways<diary, unnamed>(sync_status::done);
    check_both_ways<crdt::or_set<int>, crdt::or_set<int>>(sync_status::done);
    check_both_ways<crdt::or_set<int>, crdt::or_set<std::string>>(sync_status::mismatch);
    check_both_ways<crdt::or_set<int>, unnamed>(sync_status::mismatch);
}

TEST_CASE("another hash key is a mismatch, also for a live delta (rule Y13)") {
    document client({}, {.hash_key = "one"}), server({}, {.hash_key = "other"});
    const bytes message = client.message(tag(client, phone, 1));
    CHECK(gossip::reply_status(server.answer(message)) == sync_status::mismatch);
    CHECK(sync_with(client, server).reason == "the server has another hash_key or server_id");
    CHECK(server.state() == notebook{});
}

TEST_CASE("an older program syncs the fields that it has (rule Y6)") {
    document newer, other;
    diverge(newer, other, 20, 5);
    notebook expected = newer.state();
    expected.tags.merge(other.state().tags);
    gossip::document<unnamed> older({other.state().tags});
    SUBCASE("as the client") { CHECK(sync_with(older, newer).status == sync_status::partial); }
    SUBCASE("as the server") { CHECK(sync_with(newer, older).status == sync_status::partial); }
    CHECK(newer.state() == expected);
    CHECK(older.state().tags == expected.tags);
}

template <class... Alternative>
using shapes = gossip::document<crdt::or_map<int, crdt::mv_register<std::variant<Alternative...>>>>;

void draw(auto& in, crdt::replica_id self, int key, auto shape) {
    in.update(self, [&](auto& map, crdt::replica_id as) {
        return map.update(as, key, [&](auto& value, auto id) { return value.assign(id, shape); });
    });
}

TEST_CASE("a value that an older program cannot read removes nothing (rule Y6)") {
    shapes<int> older;
    shapes<int, std::string> newer;
    draw(older, phone, 0, 0);
    REQUIRE(sync_with(older, newer).status == sync_status::done);
    draw(newer, laptop, 0, 1);
    draw(newer, laptop, 0, std::string("of the new version"));
    for (int key = 1; key <= 100; ++key) draw(newer, laptop, key, key);
    draw(older, phone, 101, 101);

    SUBCASE("as the client, it gets all other values") {
        const result first = sync_with(older, newer);
        CHECK(first.status == sync_status::partial);
        CHECK(first.round_trips <= 7); // one is for a piece that it cannot read
        CHECK(older.state().size() == 102);
    }
    SUBCASE("as the server") { CHECK(sync_with(newer, older).status == sync_status::partial); }
    CHECK(older.state().contains(0));
    CHECK_FALSE(older.state().context().contains({laptop, 1}));
    CHECK(newer.state().size() == 102);
}

TEST_CASE("unknown capabilities are ignored, and a refusal names the versions (rule Y11)") {
    document client, server;
    detail::sync_request request;
    REQUIRE(detail::decode_sync_message(client.message(tag(client, phone, 1)), request));
    request.capabilities = 0xff00;
    request.version = 2;
    const bytes future = detail::encode_sync_message(request);
    detail::sync_reply reply;
    reply.oldest_version = reply.newest_version = 0;
    REQUIRE(detail::decode_sync_message(server.answer(future), reply));
    CHECK(reply.outcome == detail::sync_outcome::other_version);
    CHECK(reply.request == wire::content_hash64(future));
    CHECK(reply.oldest_version == 1);
    CHECK(reply.newest_version == 1);
    CHECK(server.state() == notebook{});

    request.version = 1;
    server.answer(detail::encode_sync_message(request));
    CHECK(server.state() == client.state());
}

} // namespace sync_versions_test
