// SPDX-License-Identifier: Apache-2.0
#include "../support/wires.hpp"

#include <crdt/or_set.hpp>
#include <gossip/channels.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace application_test {

using namespace std::chrono_literals;
namespace gossip = joinery::gossip;
using engine = gossip::engine<joinery::crdt::or_set<std::string>>;
using bytes = std::vector<std::byte>;
using kind = gossip::channel_event_kind;
using status = gossip::receipt_status;

// An engine with channels, as a program drives them.
struct node {
    node(const std::string& name, std::size_t max_messages, std::uint64_t seed)
        : it({.name = name,
              .address = name,
              .incarnation = 1,
              .seeds = {"a"},
              .max_messages = max_messages},
             seed),
          channels(seed) {}

    void receive(std::string_view from, std::span<const std::byte> datagram,
                 gossip::time_point now) {
        it.receive(from, datagram, now);
        channels.receive(it, now);
    }
    void tick(gossip::time_point now) {
        it.tick(now);
        channels.tick(it, now);
    }
    gossip::time_point next_deadline() const {
        return std::min(it.next_deadline(), channels.next_deadline());
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        while (auto next = channels.poll()) events.push_back(std::move(*next));
        if (auto next = it.poll_outgoing(buffer)) return next;
        return channels.poll_outgoing(it, buffer);
    }

    engine it;
    gossip::channels channels;
    std::vector<gossip::channel_event> events;
};

// The third takes no messages, as a peer of release 0.2.
struct three {
    three() { net.run_for(3s); }
    node& add(const std::string& name, std::size_t max_messages) {
        return net.nodes.try_emplace(name, name, max_messages, net.nodes.size()).first->second;
    }
    gossip_test::wires<node> net;
    node& a = add("a", 2);
    node& b = add("b", 2);
    node& old = add("old", 0);
};

TEST_CASE_FIXTURE(three, "an application's datagram arrives once, unchanged, and with its sender") {
    bytes buffer(2000);
    const auto sealed = [&](const bytes& message) {
        const auto out = a.it.seal(b.it.self(), message, buffer);
        REQUIRE((out && out->to == "b"));
        return bytes(buffer.data(), buffer.data() + out->size);
    };
    const bytes most(a.it.room(b.it.self()), std::byte{7});
    CHECK(!a.it.seal(b.it.self(), bytes(most.size() + 1), buffer));
    CHECK(!a.it.seal(b.it.self(), most, std::span(buffer).first(1399)));
    bytes datagram = sealed(most);
    CHECK(datagram.size() == 1400);
    CHECK(gossip::is_message(datagram));
    datagram[100] ^= std::byte{1};
    CHECK(b.it.receive("a", datagram, net.now).status == status::malformed);
    datagram[100] ^= std::byte{1};
    CHECK(b.it.receive("a", datagram, net.now).status == status::ok);
    CHECK(b.it.receive("a", datagram, net.now).status == status::stale);
    CHECK(b.it.receive("a", sealed({}), net.now).status == status::ok);
    CHECK(b.it.receive("a", sealed({}), net.now).status == status::oversized); // max_messages
    const auto first = b.it.poll_message();
    CHECK((first && first->from == a.it.self() && std::ranges::equal(first->bytes, most)));
    CHECK(b.it.poll_message().value().bytes.empty());
    CHECK(!b.it.poll_message());
}

TEST_CASE_FIXTURE(three, "a peer that takes no messages is known as such, and is sent none") {
    REQUIRE(a.it.members().size() == 2);
    for (const gossip::peer& each : a.it.members())
        CHECK(each.takes_messages == (each.name == "b"));
    CHECK(a.it.room(old.it.self()) == 0);
    a.channels.send(old.it.self(), bytes(10));
    net.run_for(1s);
    REQUIRE(a.events.size() == 1);
    CHECK(a.events[0].kind == kind::closed);
    CHECK(a.channels.waiting(old.it.self()) == 0);
    CHECK(old.it.statistics().refused_unsupported == 0);
}

TEST_CASE_FIXTURE(three, "each peer gets its own messages, and peers are polled in turn") {
    node& c = add("c", 2);
    net.run_for(3s);
    a.channels.send(b.it.self(), bytes(300'000, std::byte{'b'}));
    a.channels.send(c.it.self(), bytes(300'000, std::byte{'c'}));
    net.run_for(1s);
    CHECK((b.events.at(1).bytes == bytes(300'000, std::byte{'b'})));
    CHECK((c.events.at(1).bytes == bytes(300'000, std::byte{'c'})));
    a.events.clear();
    for (node* each : {&b, &b, &c, &c}) each->channels.send(a.it.self(), bytes(1));
    net.run_for(1s);
    REQUIRE(a.events.size() == 4);
    CHECK(a.events[0].peer != a.events[1].peer);
}

TEST_CASE_FIXTURE(three, "a channel follows a narrow path, a restart and the death of its peer") {
    const auto to = b.it.self();
    const bytes large(200'000, std::byte{3});
    net.passes = [](auto&, auto&, std::size_t size) { return size <= 1100; };
    a.channels.send(to, large);
    net.run_for(15s);
    REQUIRE(b.events.size() == 2);
    CHECK((b.events[1].peer == a.it.self() && b.events[1].bytes == large));

    b = node("b", 2, 77); // under the same id
    net.run_for(10s);
    CHECK(a.events.back().kind == kind::closed);
    a.channels.send(to, bytes(2));
    net.run_for(1s);
    REQUIRE(b.events.size() == 2);
    CHECK(b.events[1].bytes.size() == 2);

    net.nodes.erase("b");
    a.channels.send(to, large);
    net.run_for(1s);
    CHECK(a.channels.unreachable(to));
    net.run_for(30s);
    CHECK(a.events.back().kind == kind::closed);
    CHECK(a.channels.next_deadline() == gossip::time_point::max());
}

TEST_CASE_FIXTURE(three, "a narrow path is found although small messages keep arriving") {
    const auto to = b.it.self();
    net.passes = [](auto&, auto&, std::size_t size) { return size <= 1100; };
    a.channels.send(to, bytes(100'000));
    for (int each = 0; each < 1000; ++each) {
        a.channels.send(to, bytes(1));
        net.run_for(15ms);
    }
    CHECK(std::ranges::any_of(b.events, [](auto& each) { return each.bytes.size() > 1; }));
}

} // namespace application_test
