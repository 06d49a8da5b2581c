// SPDX-License-Identifier: Apache-2.0
#include "../support/members.hpp"
#include "../support/puppet.hpp"

#include <crdt/or_set.hpp>
#include <gossip/detail/engine_parts.hpp>
#include <gossip/engine.hpp>
#include <wire/codec.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace limits_test {

using namespace gossip_test;

// What a member can cause has an end, whatever it says.
namespace {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
namespace detail = joinery::gossip::detail;

using set = crdt::or_set<std::string>;
using engine = gossip::engine<set>;

constexpr auto start = gossip::time_point{} + 1h;

gossip::config config_of(const std::string& name, bool membership = true) {
    gossip::config made;
    made.name = name;
    made.address = name + ":1";
    made.incarnation = 1;
    made.membership = membership;
    return made;
}

struct sent {
    std::string to;
    std::vector<std::byte> bytes;
};
std::vector<sent> take_outgoing(engine& from) {
    std::vector<sent> all;
    std::vector<std::byte> buffer(65'536);
    while (const auto next = from.poll_outgoing(buffer))
        all.push_back({next->to, {buffer.begin(), buffer.begin() + static_cast<long>(next->size)}});
    return all;
}

void add(engine& to, const std::string& element) {
    to.update([&](set& s, crdt::replica_id self) { return s.add(self, element); });
}

std::vector<std::byte> greeting_of(const std::string& name) {
    puppet member(config_of(name));
    engine nobody(config_of("nobody"), 1);
    member.meet(nobody, "nobody:1", start);
    detail::greeting said;
    said.run = 7;
    const std::string address = name + ":1";
    said.address = address;
    return said.sealed(wire::mac::derived({}, wire::content_hash64(detail::bytes_of("joinery"))),
                       100);
}

// A large state that counts how often somebody goes through it.
class large_state final : public detail::state_port {
public:
    std::size_t walks = 0;
    std::size_t answered = 0; // ids
    mutable std::size_t contexts_cut = 0;

    std::uint64_t schema() const override { return 0; }
    wire::digest root() const override { return {}; }
    wire::digest context_digest(std::uint32_t) const override { return {}; }
    bool has_dots() const override { return false; }
    bool can_expire() const override { return false; }
    std::size_t size() const override { return 200'000; }
    const std::vector<std::uint32_t>& fields() const override { return fields_; }
    const joinery::merkle::keyed_index* index(std::uint32_t) const override { return &index_; }
    bool is_apart(std::uint32_t) const override { return false; }
    std::optional<std::uint64_t> number_of(crdt::replica_id) const override { return {}; }
    void index_under(const wire::keyed_hasher&) override {}
    bool can_repair() const override { return true; }
    void suspend_index() override {}
    void resume_index() override {}
    taken take(detail::bytes_view, const terms&) override { return {}; }
    taken absorb(detail::bytes_view) override { return {}; }
    bool has_updates() const override { return false; }
    seen has_seen(detail::bytes_view) const override { return seen::no; }
    void size_items(sizes) override {}
    std::size_t unsent_bytes() const override { return 0; }
    void cut_updates(pieces) override {}
    void held_by_entry(std::span<const crdt::entry_id>, pieces) const override {}
    void cut_context(std::uint32_t, std::size_t, pieces) const override { ++contexts_cut; }
    void cut_piece(crdt::detail::piece_cursor&, std::size_t, std::size_t,
                   piece_parts) const override {}
    std::vector<std::byte> dots_beyond(detail::bytes_view) const override { return {}; }
    void cut_cancellations(const std::vector<std::vector<std::byte>>&, std::size_t,
                           pieces) const override {}
    std::vector<std::byte> without_dots_of(std::uint32_t, detail::bytes_view) const override {
        return {};
    }
    std::vector<std::byte> held(std::span<const crdt::entry_id>) const override { return {}; }
    asker read_held(detail::bytes_view held) const override {
        return held.empty() ? asker::has_nothing : asker::has_some;
    }
    std::size_t answer(std::span<const question> all, std::size_t, answers) const override {
        auto& counts = const_cast<large_state&>(*this);
        for (const question& each : all) counts.answered += each.ids.size();
        ++counts.walks;
        return size();
    }

private:
    std::vector<std::uint32_t> fields_{0};
    joinery::merkle::keyed_index index_{wire::keyed_hasher({})};
};

// An engine around it.
struct large_engine {
    detail::engine_parts core{config_of("a"), 1};
    large_state state;

    large_engine() { core.peers.members.self.schema = core.key.schema(state); }

    void receive(const std::string& from, std::span<const std::byte> bytes,
                 gossip::time_point now) {
        core.receive(state, from, bytes, now);
    }
    auto poll_outgoing(std::span<std::byte> buffer) { return core.poll(state, buffer); }
};

} // namespace

TEST_CASE("an engine that has received before its first tick is due at once") {
    for (const bool membership : {true, false}) {
        engine at(config_of("a", membership), 1);
        CHECK(at.next_deadline() == gossip::time_point::min());
        const auto now = gossip::time_point{} + 1s; // a machine that has just started
        CHECK(at.receive("b:1", greeting_of("b"), now) == gossip::receipt{});
        CHECK(at.next_deadline() <= now);
    }
}

TEST_CASE("an engine lives through any times that it is told") {
    const auto hello = greeting_of("b");
    for (const bool membership : {true, false}) {
        engine at(config_of("a", membership), 1);
        for (int again = 0; again < 8; ++again)
            for (const auto now : {gossip::time_point::min(), gossip::time_point::max()})
                at.receive("b:1", hello, now);
        for (int again = 0; again < 8; ++again)
            for (const auto now : {gossip::time_point::min(), gossip::time_point::max()}) {
                at.tick(now);
                take_outgoing(at);
                CHECK(at.next_deadline() <= gossip::time_point::max());
            }
    }
}

TEST_CASE("of a burst of deaths each is told or counted as dropped") {
    constexpr std::size_t many = 300;
    for (const std::size_t room : {100U, 1000U}) {
        CAPTURE(room);
        gossip::config settings = config_of("a");
        settings.max_events = room;
        engine at(settings, 1);
        std::deque<puppet> all;
        for (std::size_t each = 0; each < many; ++each) {
            all.emplace_back(config_of("n" + std::to_string(each)));
            REQUIRE(all.back().meet(at, "a:1", start));
            while (at.poll_event()) {}
        }
        const auto dropped = at.statistics().dropped_events;
        REQUIRE(at.live_count() == many);
        std::size_t told = 0;
        for (auto now = start; at.live_count() > 0 && now < start + 2h; now += 100ms) {
            at.tick(now);
            take_outgoing(at);
        }
        REQUIRE(at.live_count() == 0);
        std::size_t events = 0;
        while (const auto each = at.poll_event()) {
            ++events;
            told += each->kind == event_kind::member_down ? 1U : 0U;
        }
        CHECK(events == std::min(room, 2 * many)); // each was suspected first
        CHECK(events + at.statistics().dropped_events - dropped == 2 * many);
        CHECK(told > 0);
    }
}

TEST_CASE("ranges that repeat themselves in a pull cost no more than what they name") {
    engine at(config_of("a"), 1);
    puppet member(config_of("b"));
    REQUIRE(member.meet(at, "a:1", start));
    for (int each = 0; each < 20'000; ++each) {
        add(at, std::to_string(each));
        at.poll_event(); // ends the turn: an item each
    }
    detail::pull_message pull;
    for (int each = 0; each < 4000; ++each) pull.ranges.push_back({at.self(), 1, 20'000});
    const auto before = std::chrono::steady_clock::now();
    for (int again = 0; again < 10; ++again) at.receive("b:1", member.seal_message(pull), start);
    const auto took = std::chrono::steady_clock::now() - before;
    MESSAGE(std::chrono::duration_cast<std::chrono::milliseconds>(took).count() << " ms");
    CHECK(took < 5s);
}

TEST_CASE("questions of many members that wait together have an end") {
    engine at(config_of("a"), 1);
    add(at, "held");
    std::deque<puppet> members;
    for (const char name : std::string("bcdefghi")) {
        members.emplace_back(config_of(std::string(1, name)));
        REQUIRE(members.back().meet(at, "a:1", start));
    }
    detail::ask_message ask;
    for (std::uint64_t id = 1; id < 8000; ++id) ask.ids.push_back(id);
    ask.ids.push_back(ids_of(std::as_const(at).state(), config_of("a")).front());
    const auto nothing = wire::encode_nested(set{});
    ask.held = nothing;
    const auto asks = [&](puppet& each) {
        each.heard.clear();
        at.receive(each.address(), each.seal_message(ask), start);
    };
    const auto is_answered = [&](puppet& each) {
        each.hear(at, start);
        return std::any_of(each.heard.begin(), each.heard.end(), [](const auto& message) {
            return message.front() == static_cast<std::byte>(detail::kind::answer);
        });
    };
    for (int again = 0; again < 19; ++again) // 133 of them have more than 2^20 ids
        for (std::size_t each = 0; each + 1 < members.size(); ++each) asks(members[each]);
    asks(members.back());
    CHECK(!is_answered(members.back()));
    asks(members.back());
    CHECK(is_answered(members.back()));
}

TEST_CASE("at most 256 questions of one member wait") {
    for (const int vain : {255, 256}) {
        engine at(config_of("a"), 1);
        add(at, "held");
        puppet asker(config_of("b"));
        REQUIRE(asker.meet(at, "a:1", start));
        const auto nothing = wire::encode_nested(set{});
        const auto held = ids_of(std::as_const(at).state(), config_of("a")).front();
        for (int each = 0; each <= vain; ++each) {
            const detail::ask_message ask{{each == vain ? held : 1}, nothing};
            at.receive(asker.address(), asker.seal_message(ask), start);
        }
        asker.hear(at, start);
        CHECK(at.statistics().answers == (vain == 255 ? 1 : 0));
    }
}

TEST_CASE("questions for entries of a large state are answered together") {
    for (const std::size_t held : {0U, 20U}) {
        large_engine at;
        puppet member(config_of("b"));
        REQUIRE(member.meet(at, "a:1", start));
        const std::vector<std::byte> dots(held);
        for (auto now = start; now < start + 1s; now += 5ms) {
            at.receive("b:1", member.seal_message(detail::ask_message{{7}, dots}), now);
            member.hear(at, now);
        }
        CHECK(at.core.next_deadline() < start + 1100ms);
        member.hear(at, start + 1100ms);
        at.core.tick(at.state, start + 1100ms);
        member.hear(at, start + 1100ms);
        CHECK(at.state.answered == 200);
        CHECK(at.state.walks <= 12);
    }
}

TEST_CASE("a large context is not told of more than once an interval") {
    large_engine at;
    puppet member(config_of("b"));
    REQUIRE(member.meet(at, "a:1", start));
    const detail::fields_message other_context{5, {{0, joinery::merkle::truncated({}, 5), 1}}};
    for (auto now = start; now < start + 1s; now += 5ms)
        at.receive("b:1", member.seal_message(other_context), now);
    CHECK(at.state.contexts_cut > 0);
    CHECK(at.state.contexts_cut <= 5);
}

TEST_CASE("of what a member says to have no more is kept than is looked at") {
    large_engine at;
    puppet member(config_of("b"));
    REQUIRE(member.meet(at, "a:1", start));
    std::vector<detail::item_range> adverts;
    for (std::uint64_t each = 1; each <= 2000; ++each) adverts.push_back({{each}, 1, 1});
    const auto kept = [&] {
        const auto& live = at.core.peers.roster().live();
        return at.core.peers.record_of(*at.core.peers.find(live.front())).adverts.size();
    };
    at.receive("b:1", member.seal_message(detail::advert_message{adverts}), start);
    CHECK(kept() == 256);
    at.receive("b:1", member.seal_message(detail::digest_message{{}, adverts}), start);
    CHECK(kept() == 256);
}

TEST_CASE("what is said of members fits into the smallest datagrams") {
    member_network net(4);
    for (std::size_t node = 0; node < 20; ++node) {
        auto settings = member_config(node);
        settings.max_datagram = 200;
        net.add(member_address(node), gossip::membership(settings, node));
    }
    CHECK(net.run_until([&] { return all_see(net, up_to(20)); }, 60s));
    CHECK(net.largest_datagram() <= 200);
}

TEST_CASE("a helper hands nothing on to who is no member (rule N5)") {
    engine at(config_of("a"), 1);
    puppet member(config_of("b"));
    REQUIRE(member.meet(at, "a:1", start));
    take_outgoing(at);
    const std::vector<std::byte> noise(100);
    at.receive("b:1", member.seal_message(detail::carry_message{5, "victim:1", noise}), start);
    for (const sent& each : take_outgoing(at)) CHECK(each.to != "victim:1");
}

TEST_CASE("strangers that make room for others leave no question behind") {
    gossip::config settings = config_of("a");
    settings.max_peers = 4;
    engine at(settings, 1);
    puppet member(config_of("b"));
    auto now = start;
    for (int each = 0; each < 100; ++each) {
        REQUIRE(member.meet(at, "a:1", now));
        puppet stranger(config_of("n" + std::to_string(each)));
        stranger.knock(at, "a:1", now);
        for (int part = 0; part < 6; ++part) at.tick(now += 100ms);
    }
    REQUIRE(at.live_count() == 1);
    for (const auto end = now + 60s; now < end; now += 100ms) {
        at.tick(now);
        take_outgoing(at);
    }
    CHECK(at.live_count() == 0); // it is still asked, and does not answer any more
}

TEST_CASE("a host that fills the table with its members keeps nobody out (rule N8)") {
    gossip::config settings = config_of("a");
    settings.max_peers = 8;
    engine at(settings, 1);
    auto now = start;
    std::vector<puppet> many;
    for (int each = 0; each < 8; ++each) {
        gossip::config one = config_of("m" + std::to_string(each));
        one.address = "crowded:" + std::to_string(each + 1);
        many.emplace_back(one);
        REQUIRE(many.back().meet(at, "a:1", now));
    }
    REQUIRE(at.live_count() == 8);
    gossip::config same = config_of("x");
    same.address = "crowded:9";
    puppet next(same), other(config_of("b")), third(config_of("c"));
    CHECK(!next.meet(at, "a:1", now));
    CHECK(!next.meet(at, "a:1", now));
    for (puppet* each : {&other, &third}) {
        each->meet(at, "a:1", now); // makes room
        CHECK(each->meet(at, "a:1", now));
    }
    CHECK(at.live_count() == 8);
}

TEST_CASE("a carried datagram carries no further one") {
    for (const int depth : {1, 2}) {
        engine at(config_of("a"), 1);
        puppet helper(config_of("b"));
        REQUIRE(helper.meet(at, "a:1", start));
        auto datagram = helper.seal_message(detail::carried_message{});
        for (int each = 0; each < depth; ++each)
            datagram = helper.seal_message(detail::carried_message{datagram});
        at.receive("b:1", datagram, start);
        CHECK(at.statistics().membership.nacks == (depth == 1 ? 1 : 0));
    }
}

TEST_CASE("a blob offers no further blob") {
    engine at(config_of("a"), 1);
    puppet member(config_of("b"));
    REQUIRE(member.meet(at, "a:1", start));
    const auto as_blob = [&](const auto& message) {
        const auto bytes = detail::encode_message(message);
        const wire::digest name = wire::content_digest(bytes);
        at.receive("b:1", member.seal_message(detail::offer_message{name, bytes.size()}), start);
        return at.receive("b:1", member.seal_message(detail::piece_message{name, 0, bytes}), start)
            .status;
    };
    CHECK(as_blob(detail::advert_message{}) == gossip::receipt_status::ok);
    CHECK(as_blob(detail::offer_message{{1, 2}, 100}) == gossip::receipt_status::malformed);
    CHECK(at.statistics().blobs_received == 2);
}

TEST_CASE("a message of any kind that ends too early is refused as malformed") {
    engine at(config_of("a"), 1);
    puppet member(config_of("b"));
    REQUIRE(member.meet(at, "a:1", start));
    const auto is_malformed = [&](const std::vector<std::byte>& message) {
        return at.receive("b:1", member.seal(message), start).status ==
               gossip::receipt_status::malformed;
    };
    for (std::size_t kind = 1; kind < detail::kinds; ++kind) {
        const auto what = static_cast<detail::kind>(kind);
        if (what == detail::kind::application || what == detail::kind::handover) continue;
        CHECK_MESSAGE(is_malformed({static_cast<std::byte>(kind)}), kind);
    }
    std::vector<std::byte> ping(detail::probe_message::fixed_bytes + 1); // one byte of a standing
    ping[0] = static_cast<std::byte>(detail::kind::ping);
    CHECK(is_malformed(ping));
    CHECK(is_malformed(detail::encode_message(detail::question_message{0, {}})));
}

} // namespace limits_test
