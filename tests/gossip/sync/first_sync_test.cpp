// SPDX-License-Identifier: Apache-2.0
// Syncs in which one side has far less than the other, and gets pieces in the state's own order.
#include "../support/sync_pair.hpp"

#include <crdt/g_set.hpp>
#include <doctest/doctest.h>

#include <cstdint>
#include <string>

namespace first_sync_test {

using namespace sync_pair;
namespace detail = gossip::detail;

namespace {

gossip::sync_options tight() { return {.max_message = 8192, .max_entry = 20'000}; }
std::string key_of(int number) { return "note " + std::to_string(number); }

/// Writes to each field under three ids, and overwrites or removes a part of that.
void fill(document& doc, int count) {
    for (int i = 0; i < count; ++i) {
        const crdt::replica_id self{static_cast<std::uint64_t>(10 + (i % 3))};
        put(doc, self, key_of(i), std::string(40, 'x'));
        tag(doc, self, i);
        file_under(doc, self, std::to_string(i % 2), i);
        doc.update(self, &notebook::settings,
                   [&](auto& settings, auto id) { return settings.put(id, 1, i, i); });
        if (i % 7 != 6) continue;
        put(doc, laptop, key_of(i - 3), "overwritten");
        untag(doc, laptop, i - 1);
        file_under(doc, laptop, std::to_string(i % 2), i);
    }
}

template <class Message>
Message decoded(const bytes& encoded) {
    Message message;
    REQUIRE(detail::decode_sync_message(encoded, message));
    return message;
}
detail::sync_step step_of(const bytes& request) {
    return decoded<detail::sync_request>(request).step;
}

/// Drops the session after so many round trips.
result sync_briefly(document& client, document& server, std::size_t round_trips) {
    result all;
    gossip::sync_session session(client, 7);
    for (; all.round_trips < round_trips; ++all.round_trips) {
        const auto request = session.request();
        if (!request) break;
        const bytes reply = server.answer(*request);
        session.receive(reply);
        all.traffic += request->size() + reply.size();
    }
    all.status = session.status();
    return all;
}

struct photo {
    static inline std::size_t copied_bytes = 0;
    std::string pixels;

    photo() = default;
    explicit photo(std::size_t size) : pixels(size, 'x') {}
    photo(const photo& other) : pixels(other.pixels) { copied_bytes += pixels.size(); }
    photo(photo&&) = default;
    photo& operator=(const photo&) = default;
    photo& operator=(photo&&) = default;
    ~photo() = default;

    auto operator<=>(const photo&) const = default;
    void serialize(auto& archive) { archive(pixels); }
};

} // namespace

TEST_CASE("a first sync moves about the state's bytes, and cancels last (rule Y18)") {
    document full({}, tight());
    fill(full, 600);
    for (const bool is_upload : {false, true}) {
        document empty({}, tight());
        document& server = is_upload ? empty : full;
        const result all = sync_through(is_upload ? full : empty, [&](const bytes& request) {
            if (crdt::removes(empty.state())) CHECK(empty.state().notes.size() == 600);
            CHECK(crdt::leq(empty.state(), full.state()));
            server = document(server.state(), tight()); // Y1
            return server.answer(request);
        });
        CHECK(all.status == sync_status::done);
        CHECK(empty.state() == full.state());
        CHECK(empty.fingerprint() == document(full.state()).fingerprint());
        CHECK(all.longest <= 8192);
        CHECK(all.traffic < wire::encoded_size(full.state()) / 10 * 12);
    }
}

TEST_CASE("a piece of a map of sets cancels no dot (rule Y18)") {
    document client({}, tight());
    document server;
    for (int i = 0; i < 4000; ++i) file_under(server, laptop, "inbox", i % 3000);
    sync_briefly(client, server, 2);
    CHECK_FALSE(client.state().folders.empty());
    CHECK_FALSE(crdt::removes(client.state()));
}

TEST_CASE("each session goes on where a first download was cut short (rule Y20)") {
    document server;
    fill(server, 600);
    document client({}, tight());
    std::size_t traffic = 0;
    for (int i = 0; i < 40 && client.state().settings.size() < 600 - 64; ++i) {
        client = document(client.state(), tight()); // a restart
        traffic += sync_briefly(client, server, 2).traffic;
    }
    CHECK(client.state().notes.size() == 600);
    CHECK(client.state().settings.size() >= 600 - 64);
    traffic += sync_with(client, server).traffic;
    CHECK(client.state() == server.state());
    CHECK(traffic < wire::encoded_size(server.state()) / 10 * 15);
}

TEST_CASE("the cursor at a set's last element can be written and read (rule Y20)") {
    using crdt::detail::piece_cursor;
    crdt::g_set<int> all;
    CHECK_FALSE(piece_cursor::at_last_key(all).has_value());
    for (int i = 0; i < 10; ++i) all.add(phone, i);
    const bytes written =
        wire::encode_nested(piece_cursor::at_last_key(all).value_or(piece_cursor{}));
    all.add(phone, 10);
    piece_cursor at;
    REQUIRE(wire::decode_nested(written, at));
    CHECK(crdt::detail::next_piece(all, at, 100).size() == 2);
}

TEST_CASE("a new device's own first writes do not keep pieces away") {
    document client({}, tight());
    document server;
    fill(server, 300);
    put(client, {UINT64_MAX}, "zzz", "last");
    client.update(phone, &notebook::settings,
                  [](auto& settings, auto id) { return settings.put(id, 2, 9999, 0); });
    const auto post = [&](const bytes& request) {
        if (step_of(request) == detail::sync_step::compare)
            CHECK(client.state().notes.size() + client.state().settings.size() == 602);
        return server.answer(request);
    };
    CHECK(sync_through(client, post).status == sync_status::done);
    CHECK(client.state() == server.state());
}

TEST_CASE("no piece shows a value beside the one that it has replaced (rule Y19)") {
    for (const bool is_upload : {false, true}) {
        document writer({}, tight());
        document reader({}, tight());
        reader.merge(put(writer, laptop, "title", "old"));
        put(writer, laptop, "title", "new");
        fill(writer, 200);
        document& server = is_upload ? reader : writer;
        sync_through(is_upload ? writer : reader, [&](const bytes& request) {
            CHECK(reader.state().notes.find("title")->value().size() == 1);
            return server.answer(request);
        });
        CHECK(reader.state() == writer.state());
    }
}

TEST_CASE("a first sync ends in agreement although both sides write meanwhile") {
    for (const bool is_upload : {false, true}) {
        document full({}, tight());
        document empty({}, tight());
        fill(full, 300);
        document& client = is_upload ? full : empty;
        document& server = is_upload ? empty : full;
        int turn = 0;
        const result all = sync_through(client, [&](const bytes& request) {
            if (++turn > 1 && turn < 6) {
                put(full, laptop, key_of(turn * 50), "meanwhile");
                untag(full, laptop, turn * 50);
                put(empty, phone, key_of(turn * 40), "concurrent");
            }
            return server.answer(request);
        });
        CHECK(all.status == sync_status::done);
        CHECK(client.state() == server.state());
    }
}

TEST_CASE("accept sees each piece before it is merged, and may refuse it") {
    document full({}, tight());
    document empty({}, tight());
    fill(full, 300);
    notebook accepted{};
    int calls = 0;
    const auto accept = [&](const notebook& news) {
        CHECK(empty.state() == accepted);
        if (++calls > 2) return false;
        return crdt::merge(accepted, news);
    };
    SUBCASE("on the client") {
        gossip::sync_session session(empty, 7);
        while (const auto request = session.request())
            session.receive(full.answer(*request), accept);
        CHECK(session.status() == sync_status::rejected);
    }
    SUBCASE("on the server") {
        const auto post = [&](const bytes& request) { return empty.answer(request, accept); };
        CHECK(sync_through(full, post).status == sync_status::rejected);
    }
    CHECK_FALSE(accepted.notes.empty());
    CHECK(empty.state() == accepted);
}

TEST_CASE("a large entry is a piece of its own, and one above max_entry is left out") {
    for (const bool is_upload : {false, true}) {
        document full({}, tight());
        document empty({}, tight());
        fill(full, 70);
        put(full, {11}, "large", std::string(19'000, 'x'));
        put(full, {11}, "too large", std::string(21'000, 'x'));
        const result all = is_upload ? sync_with(full, empty) : sync_with(empty, full);
        CHECK(all.status == sync_status::too_large);
        CHECK(empty.state().notes.size() == 71);
        CHECK_FALSE(empty.state().notes.contains("too large"));
    }
}

TEST_CASE("small entries fill their pieces although large ones follow") {
    for (const bool is_upload : {false, true}) {
        document full({}, tight());
        document empty({}, tight());
        for (int i = 0; i < 60; ++i) put(full, laptop, std::to_string(i), "");
        for (int i = 0; i < 10; ++i) put(full, laptop, key_of(i), std::string(19'000, 'x'));
        const result all = is_upload ? sync_with(full, empty) : sync_with(empty, full);
        CHECK(empty.state() == full.state());
        CHECK(all.round_trips <= 18);
    }
}

TEST_CASE("a piece of small entries copies few of the large ones that follow") {
    using album = crdt::or_map<int, crdt::mv_register<photo>>;
    album all;
    for (int i = 0; i < 300; ++i)
        all.update(laptop, i, [&](auto& value, auto id) {
            return value.assign(id, photo(i < 100 ? 0 : 100'000));
        });
    gossip::document<album> server(std::move(all));
    gossip::document<album> client({}, {.max_message = 8192});
    gossip::sync_session session(client, 7);
    photo::copied_bytes = 0;
    for (int i = 0; i < 2; ++i) session.receive(server.answer(*session.request()));
    CHECK(client.state().size() >= 75);
    CHECK(photo::copied_bytes < 1'000'000);
}

TEST_CASE("a server whose pieces do not advance is compared") {
    document client({}, {.max_message = 8192, .max_replies = 100});
    document server;
    fill(server, 100);
    detail::sync_blob cursor;
    SUBCASE("without a cursor") {}
    SUBCASE("with the same cursor") { cursor.bytes.resize(1); }
    const result all = sync_through(client, [&](const bytes& request) {
        auto reply = decoded<detail::sync_reply>(server.answer(request));
        if (step_of(request) == detail::sync_step::pieces) {
            reply.outcome = detail::sync_outcome::ok;
            reply.step = detail::sync_step::pieces;
            reply.pieces = {0, {}, cursor};
        }
        return encode_sync_message(reply);
    });
    CHECK(all.status == sync_status::done);
    CHECK(client.state() == server.state());
}

TEST_CASE("pieces pass over any number of cancelled dots") {
    crdt::causal_context cancelled;
    cancelled.add(crdt::causal_context::interval{phone, 1, std::uint64_t{1} << 60U});
    notebook state{};
    state.tags = crdt::detail::causal_access::make<crdt::or_set<int>>({}, cancelled);
    document server(state);
    for (int i = 0; i < 100; ++i) tag(server, phone, i);
    document client;
    sync_briefly(client, server, 2);
    CHECK(client.state().tags.size() == 100);
}

TEST_CASE("a peer without the capability gets no pieces, and one that fails them is compared") {
    document client;
    document server;
    fill(server, 100);
    int asked = 0;
    bool knows_pieces = false;
    SUBCASE("an older server") {}
    SUBCASE("an older server behind the same address") { knows_pieces = true; }
    const result all = sync_through(client, [&](const bytes& request) {
        auto changed = decoded<detail::sync_request>(request);
        if (!knows_pieces) changed.capabilities &= ~detail::sync_capability::pieces;
        if (changed.step == detail::sync_step::pieces) {
            changed.step = detail::sync_step::none;
            ++asked;
        }
        auto reply = decoded<detail::sync_reply>(server.answer(encode_sync_message(changed)));
        reply.request = 0;
        return encode_sync_message(reply);
    });
    CHECK(asked == (knows_pieces ? 1 : 0));
    CHECK(all.status == sync_status::done);
    CHECK(client.state() == server.state());
}

TEST_CASE("any cursor gives a bounded part of the state, or a refusal") {
    document server({}, tight());
    document client({}, tight());
    fill(server, 600);
    sync_through(client, [&](const bytes& request) {
        const auto real = decoded<detail::sync_request>(request);
        const std::size_t size = real.places.empty() ? 0 : real.places[0].cursor.size();
        for (std::size_t at = 0; at < size; ++at) {
            detail::sync_request forged = real;
            forged.places[0].cursor.bytes[at] ^= std::byte{3};
            const bytes reply = server.answer(encode_sync_message(forged));
            CHECK(reply.size() <= 8192);
            const bytes entries = decoded<detail::sync_reply>(reply).pieces.entries.bytes;
            notebook piece{};
            CHECK((entries.empty() || wire::decode_nested(entries, piece)));
            CHECK(crdt::leq(piece, server.state()));
        }
        return server.answer(request);
    });
    CHECK(client.state() == server.state());
}

} // namespace first_sync_test
