// SPDX-License-Identifier: Apache-2.0
// Large entries, large contexts, and peers that misbehave.
#include "../support/sync_pair.hpp"

#include <crdt/text.hpp>
#include <crdt/tree.hpp>
#include <doctest/doctest.h>

#include <chrono>
#include <stdexcept>

namespace sync_limits_test {

using namespace sync_pair;
namespace detail = gossip::detail;

const gossip::sync_options tight{.max_message = 8192, .max_entry = 20'000};

template <class Message>
Message decoded(const bytes& encoded) {
    Message message;
    REQUIRE(detail::decode_sync_message(encoded, message));
    return message;
}
template <class Message>
bytes altered(const bytes& encoded, auto change) {
    auto message = decoded<Message>(encoded);
    change(message);
    return detail::encode_sync_message(message);
}

/// Leaves only a cancelled dot under each of many ids.
void add_writers(document& to, std::uint64_t first, std::uint64_t count) {
    for (std::uint64_t i = first; i < first + count; ++i) {
        tag(to, {wire::mix(i)}, -1);
        untag(to, {wire::mix(i)}, -1);
    }
}

TEST_CASE("messages keep to the smaller max_message of both sides (rule Y7)") {
    for (const bool is_client_tight : {false, true}) {
        document client({}, is_client_tight ? tight : gossip::sync_options{});
        document server({}, is_client_tight ? gossip::sync_options{} : tight);
        diverge(client, server, 500, 500);
        add_writers(client, 10'000, 1500);
        add_writers(server, 20'000, 1500);
        const result all = sync_with(client, server);
        CHECK(all.status == sync_status::done);
        CHECK(all.longest <= 8192);
        CHECK(client.state() == server.state());
    }
}

TEST_CASE("pages of a context lose no dot while its ranges grow and join (rule Y12)") {
    document source, client({}, tight), server;
    std::vector<notebook> gaps;
    for (int i = 0; i < 8000; ++i) {
        tag(source, laptop, 0);
        const notebook removal = untag(source, laptop, 0);
        if (i % 2 == 0)
            server.merge(removal);
        else
            gaps.push_back(removal);
    }
    const notebook at_start = server.state();
    std::size_t filled = 0;
    const result busy = sync_through(client, [&](const bytes& request) {
        for (int i = 0; i < 100 && filled < gaps.size(); ++i) server.merge(gaps[filled++]);
        add_writers(server, filled, 3);
        server = document(server.state()); // without the pages that it has cached
        return server.answer(request);
    });
    CHECK(busy.status == sync_status::done);
    CHECK(crdt::leq(at_start, client.state()));
}

TEST_CASE("an entry may exceed a message, and one above max_entry holds up no other") {
    document client({}, tight), server({}, tight);
    diverge(client, server, 50, 20);
    put(client, phone, "large upload", std::string(19'000, 'x'));
    put(server, laptop, "large download", std::string(19'000, 'x'));
    CHECK(sync_with(client, server).status == sync_status::done);
    CHECK(client.state() == server.state());

    for (document* writer : {&client, &server}) {
        const document& reader = writer == &client ? server : client;
        const crdt::replica_id self = writer == &client ? phone : laptop;
        put(*writer, self, "note 0", std::string(21'000, 'x'));
        for (int i = 0; i < 50; ++i) tag(*writer, self, i);
        const result skipped = sync_with(client, server);
        CHECK(skipped.status == sync_status::too_large);
        CHECK(skipped.reason == "an entry exceeds max_entry, max_nesting or limits");
        CHECK(reader.state().notes.contains("note 0"));
        CHECK(client.state().tags == server.state().tags);

        put(*writer, self, "note 0", "short again");
        CHECK(sync_with(client, server).status == sync_status::done);
        CHECK(client.state() == server.state());
    }
}

/// The server refuses the whole state of the writer, and others can still sync.
void check_refused(const document& writer, document& server) {
    const notebook before = server.state();
    const bytes reply = server.answer(writer.message(writer.state()), [](const notebook&) {
        FAIL_CHECK("accept would store what is refused");
        return true;
    });
    CHECK(gossip::reply_status(reply) == sync_status::too_large);
    CHECK(server.state() == before);
    document other;
    tag(other, {99}, 99);
    CHECK(sync_with(other, server).status == sync_status::done);
}

TEST_CASE("a write that would keep others from syncing is refused whole (rule Y12)") {
    gossip::sync_options options = tight;
    options.max_context = 10'000;
    document writer, server({}, options);
    tag(writer, phone, 1);
    SUBCASE("a long request") {
        for (int i = 0; i < 40; ++i) put(writer, phone, std::to_string(i), std::string(999, 'x'));
    }
    SUBCASE("a new entry above max_entry") { put(writer, phone, "key", std::string(21'000, 'x')); }
    SUBCASE("concurrent values that add up") {
        put(server, laptop, "key", std::string(15'000, 'x'));
        put(writer, phone, "key", std::string(15'000, 'y'));
    }
    SUBCASE("writers that add up") {
        document earlier;
        add_writers(earlier, 1000, 500);
        REQUIRE(sync_with(earlier, server).status == sync_status::done);
        add_writers(writer, 2000, 500);
    }
    SUBCASE("a key that no page of the context can hold") {
        file_under(writer, phone, std::string(2000, 'k'), 1);
    }
    SUBCASE("a key that the index would keep a thousand times") {
        for (int i = 0; i < 1000; ++i) file_under(writer, phone, std::string(900, 'k'), i);
    }
    check_refused(writer, server);
}

TEST_CASE("a key that was accepted fits into a page, however its ranges grow (rule Y12)") {
    document writer, client, server;
    for (std::size_t length = 900; length < 1024; ++length) {
        const std::string key(length, 'k');
        for (int i = 0; i < 131; ++i) {
            const notebook delta = file_under(writer, phone, key, 1);
            if (i < 128) server.answer(writer.message(delta));
            // Stands for ranges that join: their numbers take more bytes than any one had.
            if (i >= 128 && server.state().folders.contains(key)) server.merge(delta);
        }
    }
    CHECK(server.state().folders.contains(std::string(900, 'k')));
    CHECK(sync_with(client, server).status == sync_status::done);
}

TEST_CASE("a long key counts against the memory once for each of its values (rule Y12)") {
    const gossip::sync_options options{.limits = {.max_memory = 2U << 20U}};
    document client({}, options), server({}, options), all;
    sync_status last = sync_status::running;
    for (std::uint64_t id = 1; id <= 300; ++id) {
        document writer;
        const notebook delta = put(writer, {id}, std::string(10'000, 'k'), "value");
        all.merge(delta);
        last = gossip::reply_status(server.answer(writer.message(delta)));
    }
    CHECK(last == sync_status::too_large);
    CHECK(server.state().notes.size() == 1);
    CHECK(sync_with(client, server).status == sync_status::done);

    const notebook before = server.state();
    CHECK(gossip::reply_status(server.answer(all.message(all.state()))) == sync_status::too_large);
    CHECK(server.state() == before);
}

TEST_CASE("a batch keeps to the decoder's memory, and an entry above it holds up no other") {
    const gossip::sync_options options{.limits = {.max_memory = 2U << 20U}};
    for (const bool is_upload : {true, false}) {
        document writer({}, options), reader({}, options);
        const auto add_values = [&](char letter, std::uint64_t count) {
            for (std::uint64_t id = 1; id <= count; ++id) {
                document other;
                const crdt::replica_id self{wire::mix(id, static_cast<std::uint64_t>(letter))};
                writer.merge(put(other, self, std::string(10'000, letter), "value"));
            }
        };
        const auto run = [&] {
            return (is_upload ? sync_with(writer, reader) : sync_with(reader, writer)).status;
        };
        for (const char letter : {'a', 'b', 'c'}) add_values(letter, 150);
        CHECK(run() == sync_status::done);
        CHECK(reader.state() == writer.state());

        add_values('d', 300);
        tag(writer, phone, 1);
        CHECK(run() == sync_status::too_large);
        CHECK(reader.state().tags.contains(1));
    }
}

TEST_CASE("text that is nested beyond max_nesting is refused, and the rest of it syncs") {
    crdt::text nested;
    for (std::size_t i = 0; i < 1200; ++i) nested.insert(phone, i, "()");
    gossip::document<crdt::text> writer(nested), server, client;
    CHECK(gossip::reply_status(server.answer(writer.message(nested))) == sync_status::too_large);
    CHECK(sync_with(writer, server).status == sync_status::too_large);
    CHECK(server.state().size() > 1900);
    CHECK(sync_with(client, server).status == sync_status::done);

    gossip::document<crdt::text> lenient(nested, {.max_nesting = 2000});
    CHECK(sync_with(client, lenient).status == sync_status::too_large);
    client = gossip::document<crdt::text>({}, {.max_nesting = 2000});
    CHECK(sync_with(client, lenient).status == sync_status::done);
}

TEST_CASE("the memory for decoding grows with max_message") {
    notebook large{};
    for (int i = 0; i < 40'000; ++i) large.settings.put(phone, 1, i, i);
    for (const std::size_t max_message : {128U << 10U, 16U << 20U}) {
        const gossip::sync_options options{.max_message = max_message,
                                           .limits = {.max_memory = 2U << 20U}};
        document client(large, options), server({}, options);
        CHECK(sync_with(client, server).status == sync_status::done);
    }
}

TEST_CASE("a node of a tree is fetched without visiting the others") {
    crdt::tree<int> nodes;
    for (int i = 0; i < 1000; ++i) nodes.move(phone, 1, i, std::nullopt);
    const detail::typed_sync_port<crdt::tree<int>> port(nodes, {});
    crdt::entry_id id = 0;
    port.index(0)->for_each({}, [&](crdt::entry_id each, const wire::digest&) { id = each; });
    std::size_t steps = 0;
    CHECK_FALSE(port.entries({&id, 1}, steps)->is_bottom());
    CHECK(steps < 10);
}

TEST_CASE("the pages of a context are cut once, although the server writes") {
    document client({}, tight), server;
    add_writers(server, 1000, 2000);
    const notebook at_start = server.state();
    std::uint64_t next_writer = 5000;
    sync_through(client, [&](const bytes& request) {
        bytes reply = server.answer(request);
        add_writers(server, next_writer += 10, 10);
        return reply;
    });
    CHECK(client.state() == at_start);
}

TEST_CASE("a client gets the entries of a server whose context is too large for it") {
    document client({}, {.max_message = 8192, .max_context = 2000}), server;
    add_writers(server, 1000, 2000);
    tag(server, laptop, 1);
    CHECK(sync_with(client, server).reason == "the causal context exceeds max_context");
    CHECK(client.state().tags.contains(1));
}

TEST_CASE("a message with any damaged or missing byte changes nothing") {
    document client, server;
    const bytes request = client.message(put(client, phone, "key", "value"));
    for (std::size_t at = 0; at < request.size(); ++at) {
        bytes damaged = request;
        damaged[at] ^= std::byte{1};
        CHECK(gossip::reply_status(server.answer(damaged)) == sync_status::failed);
        damaged.resize(at);
        CHECK(gossip::reply_status(server.answer(damaged)) == sync_status::failed);
    }
    const auto spoil_last_blob = [](auto& message) { message.exchange.dots = {bytes(9)}; };
    server.answer(altered<detail::sync_request>(request, spoil_last_blob));
    CHECK(server.state() == notebook{});

    const auto echo = [](const bytes& sent) { return sent; };
    CHECK(sync_through(client, echo).status == sync_status::failed);
    const auto mangle = [&](const bytes&) { return server.answer(bytes(50)); };
    CHECK(sync_through(client, mangle).round_trips == 1);
}

TEST_CASE("one budget covers all frames and all ids of a request") {
    document client({}, tight), server({}, tight);
    for (int i = 0; i < 3000; ++i) put(server, laptop, std::to_string(i), std::string(100, 'x'));
    int trips = 0;
    sync_through(client, [&](const bytes& request) {
        if (++trips > 10) return bytes();
        const bytes greedy = altered<detail::sync_request>(request, [](auto& message) {
            message.sizes = {};
            const auto frames = message.frames;
            const auto ids = message.exchange.ids;
            for (int i = 0; i < 40; ++i) message.frames.append(frames.begin(), frames.end());
            for (int i = 0; i < 10; ++i)
                message.exchange.ids.insert(message.exchange.ids.end(), ids.begin(), ids.end());
            message.exchange.separately = true;
        });
        const bytes reply = server.answer(greedy);
        CHECK(gossip::reply_status(reply) == sync_status::done);
        CHECK(reply.size() <= 8192);
        return server.answer(request);
    });
}

TEST_CASE("a server cannot keep a session going for ever") {
    document client({}, {.max_replies = 50}), server;
    diverge(client, server, 20, 5);
    const auto stall = [&](auto change) {
        return sync_through(client, [&](const bytes& request) {
            return altered<detail::sync_reply>(server.answer(request), change);
        });
    };
    const std::string reason = "the session has not ended within max_replies";
    CHECK(stall([](auto& reply) { ++reply.request; }).reason == reason);
    CHECK(stall([](auto& reply) { reply.compare.frames.clear(); }).reason == reason);
    CHECK(stall([](auto& reply) { reply.hello.cursor = {bytes(8)}; }).reason == reason);
}

TEST_CASE("a reply cannot make the client visit billions of ranges") {
    namespace frames = joinery::merkle::detail;
    document client({}, {.max_replies = 2}), server;
    for (int i = 0; i < 100; ++i) tag(server, laptop, i);
    for (int i = 0; i < 50; ++i) tag(client, phone, -1 - i); // or it would ask for pieces
    frames::open_block wish;
    wish.kind = frames::block::want_lists;
    wish.level = 16;
    wish.add({0, 65'536});
    for (const int blocks : {15, 40'000}) {
        const auto repeat_wish = [&](detail::sync_reply& reply) {
            if (reply.compare.frames.empty()) return;
            detail::sync_frame each = reply.compare.frames[0];
            wire::writer w;
            w.raw(each.frame.bytes);
            for (int i = 0; i < blocks; ++i) wish.write(w);
            each.frame.bytes = w.take();
            for (int i = 0; i < 40'000 / blocks * 9 / 10 + 1; ++i)
                reply.compare.frames.push_back(each);
        };
        const auto start = std::chrono::steady_clock::now();
        const result hostile = sync_through(client, [&](const bytes& request) {
            return altered<detail::sync_reply>(server.answer(request), repeat_wish);
        });
        CHECK(hostile.status == sync_status::failed);
        CHECK(std::chrono::steady_clock::now() - start < std::chrono::seconds(10));
    }
}

/// A lattice of a user's, whose decoder throws.
struct percentage {
    static inline int cuts = 0; ///< calls of fragment()
    std::uint64_t value = 0;

    percentage fragment(crdt::entry_id path, const crdt::id_set& ids) const {
        ++cuts;
        return ids.contains(path) ? *this : percentage{};
    }
    bool merge(const percentage& other) {
        return std::exchange(value, std::max(value, other.value)) < other.value;
    }
    void write(wire::writer& w) const { w.varint(value); }
    void read(wire::reader& r) {
        value = r.varint();
        if (value > 100) throw std::out_of_range("no percentage");
    }
    bool operator==(const percentage&) const = default;
};

TEST_CASE("what a user's decoder throws at received bytes is a failed sync") {
    gossip::document<percentage> low({10}), high({90}), wrong({200});
    CHECK(sync_with(low, high).status == sync_status::done);
    CHECK(sync_with(wrong, low).status == sync_status::failed);
    CHECK(sync_with(low, wrong).status == sync_status::failed);
    CHECK(low.state().value == 90);
}

TEST_CASE("a client that only downloads cuts no entries for an upload") {
    for (const std::uint64_t at_first : {0U, 10U}) {
        gossip::document<percentage> client({at_first}), server({90});
        gossip::sync_session session(client, 7);
        while (const auto request = session.request()) {
            const bytes reply = server.answer(*request);
            percentage::cuts = 0;
            session.receive(reply);
            CHECK(percentage::cuts == 0);
        }
        CHECK(client.state().value == 90);
    }
}

} // namespace sync_limits_test
