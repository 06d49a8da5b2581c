// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/members.hpp"
#include "../support/open_line.hpp"
#include "../support/puppet.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>
#include <wire/codec.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace trust_test {

using namespace gossip_test;

// The trust model, and what a stranger can draw out of a cluster; rules N of
// docs/internals/invariants.md.
namespace {

namespace crdt = joinery::crdt;
namespace detail = joinery::gossip::detail;
namespace wire = joinery::wire;

using state = crdt::or_set<std::string>;
using engine = gossip::engine<state>;
using network = testing::network<engine>;

gossip::config trusted_config(std::size_t node) {
    gossip::config made;
    made.name = member_name(node);
    made.address = member_address(node);
    made.incarnation = 1;
    made.secret = {std::byte{1}, std::byte{2}, std::byte{3}};
    made.seeds = {member_address(0), member_address(1)};
    return made;
}

network settled(std::size_t nodes, std::uint64_t seed) {
    network net(seed, {0, 0, 1ms, 10ms});
    for (std::size_t node = 0; node < nodes; ++node)
        net.add(member_address(node), engine(trusted_config(node), seed * 100 + node));
    REQUIRE(net.run_until([&] { return all_see(net, up_to(nodes)); }, 60s));
    net.run_for(3s);
    drop_events(net);
    return net;
}

void add(network& net, std::size_t node, const std::string& element) {
    net.engine(node).update([&](state& all, auto self) { return all.add(self, element); });
}

bool all_have(const network& net, std::size_t nodes, const std::string& element) {
    for (std::size_t node = 0; node < nodes; ++node)
        if (!net.engine(node).state().contains(element)) return false;
    return true;
}

} // namespace

TEST_CASE("a member that takes another's name silences nobody") {
    for (const std::uint64_t seed : scenario_seeds(5)) {
        INFO("JOINERY_SEED=" << seed);
        network net = settled(5, seed);
        for (std::size_t victim = 0; victim < 5; ++victim) {
            auto said = trusted_config(victim);
            said.address = "liar:" + std::to_string(victim);
            said.incarnation = ~std::uint64_t{0};
            puppet liar(said, std::as_const(net).engine(0).statistics().kinds);
            for (std::size_t node = 0; node < 5; ++node)
                liar.meet(net.engine(node), member_address(node), net.now());
        }
        net.run_for(60s);
        for (std::size_t node = 0; node < 5; ++node) add(net, node, member_name(node));
        CHECK(net.run_until(
            [&] {
                for (std::size_t node = 0; node < 5; ++node)
                    if (!all_have(net, 5, member_name(node))) return false;
                return true;
            },
            10s));
    }
}

TEST_CASE("an outsider with all captured datagrams changes nothing and draws little") {
    for (const std::uint64_t seed : scenario_seeds(5)) {
        INFO("JOINERY_SEED=" << seed);
        network net(seed, {20, 20, 1ms, 10ms});
        net.capture(20'000);
        for (std::size_t node = 0; node < 4; ++node)
            net.add(member_address(node), engine(trusted_config(node), seed * 100 + node));
        for (int each = 0; each < 20; ++each) {
            add(net, static_cast<std::size_t>(each) % 4, "x" + std::to_string(each));
            net.run_for(500ms);
        }
        net.set_faults({});
        net.run_for(20s);
        const auto captured = net.captures();
        net.capture(0);
        drop_events(net);
        const auto before = wire::encode(std::as_const(net).engine(0).state());
        // From where they came, and from an address that has never spoken.
        std::map<std::string, std::size_t> sent, drawn;
        std::vector<std::byte> buffer(2000);
        for (const std::string& from : {std::string(), std::string("victim:1")}) {
            for (const auto& each : captured) {
                engine& at = net.engine(each.to);
                const std::string source = from.empty() ? member_address(each.from) : from;
                sent[source] += each.bytes.size();
                at.receive(source, each.bytes, net.now());
                while (const auto next = at.poll_outgoing(buffer)) drawn[next->to] += next->size;
            }
        }
        CHECK(drawn["victim:1"] == 0); // who has greeted is told, wherever it came from
        for (const auto& [to, bytes] : drawn) CHECK(bytes <= 3 * sent[to]);
        CHECK(wire::encode(std::as_const(net).engine(0).state()) == before);
        net.run_for(30s);
        for (std::size_t node = 0; node < 4; ++node) {
            CHECK(std::as_const(net).engine(node).live_count() == 3);
            CHECK(count_of(take_events(net.engine(node)), event_kind::member_down) == 0);
        }
    }
}

TEST_CASE("who is said to be there is asked once, and passed on to nobody") {
    network net = settled(4, 3);
    puppet liar(trusted_config(9));
    REQUIRE(liar.meet(net.engine(0), member_address(0), net.now()));
    detail::hints_message hints;
    std::vector<std::string> names;
    for (std::uint64_t each = 0; each < 24; ++each)
        names.push_back("victim" + std::to_string(each) + ":1");
    for (std::uint64_t each = 0; each < 24; ++each)
        hints.hints.push_back({each + 1, detail::hint::state::there, names[each]});
    const auto datagram = liar.seal_message(hints);
    std::size_t drawn = 0;
    std::vector<std::byte> buffer(2000);
    net.engine(0).receive(liar.address(), datagram, net.now());
    for (std::size_t node = 0; node < 4; ++node)
        for (auto now = net.now(); now < net.now() + 60s; now += 100ms) {
            net.engine(node).tick(now);
            while (const auto next = net.engine(node).poll_outgoing(buffer))
                if (next->to.starts_with("victim")) drawn += next->size;
        }
    CHECK(drawn > 0);
    CHECK(drawn <= 3 * datagram.size());
}

TEST_CASE("a hint draws three times its bytes at most, whoever hears it (rule N6)") {
    const std::string victim = "1.1.1.1:1";
    for (const std::string self : {"a:1", "worker-7.jobs.default.svc.cluster.local:7117"}) {
        auto settings = trusted_config(0);
        settings.address = self;
        settings.accepted_secrets = {{std::byte{4}}, {std::byte{5}}};
        engine at(settings, 1);
        puppet liar(trusted_config(9));
        REQUIRE(liar.meet(at, self, gossip::time_point{1h}));
        detail::hints_message hints;
        hints.hints.push_back({7, detail::hint::state::there, victim});
        at.receive(liar.address(), liar.seal_message(hints), gossip::time_point{1h});
        std::size_t drawn = 0;
        std::vector<std::byte> buffer(2000);
        while (const auto next = at.poll_outgoing(buffer))
            if (next->to == victim) drawn += next->size;
        CHECK(drawn > 0);
        CHECK(drawn <= 3 * detail::encode_message(hints).size());
    }
}

TEST_CASE("who does not know its address is no member of itself (rule N4)") {
    open_line<engine> on(1);
    for (std::size_t node = 0; node < 2; ++node) {
        auto settings = trusted_config(node); // the seeds are these two
        settings.address.clear();
        on.engines.emplace(member_address(node), engine(settings, node));
    }
    on.run_for(30s);
    for (const auto& [address, each] : on.engines) CHECK(each.live_count() == 1);
}

TEST_CASE("who is said to be gone is asked, and stays if it answers (rule N5)") {
    network net = settled(4, 4);
    puppet liar(trusted_config(9));
    REQUIRE(liar.meet(net.engine(0), member_address(0), net.now()));
    const auto run_of = [&](std::size_t node) {
        // The first half of it stands in each of its datagrams.
        std::uint64_t run = 0;
        net.capture(100);
        net.run_for(3s);
        for (const auto& each : net.captures())
            if (each.from == node) run = std::uint64_t{detail::link::sender_in(each.bytes)} << 32U;
        return run;
    };
    const std::uint64_t run = run_of(2);
    for (int again = 0; again < 100; ++again) {
        const std::string address = member_address(2);
        detail::hints_message hints;
        for (std::uint64_t end = 0; end < 10; ++end)
            hints.hints.push_back({run | end, detail::hint::state::dead, address});
        net.engine(0).receive(liar.address(), liar.seal_message(hints), net.now());
        net.run_for(200ms);
    }
    CHECK(seen(net, 0, 2) == member_status::alive);
    CHECK(count_of(take_events(net.engine(0)), event_kind::member_down, member_name(2)) == 0);
}

TEST_CASE("a pair that one side has forgotten is mended by the next ping (rule N2)") {
    network net = settled(2, 5);
    net.restart(1, engine(trusted_config(1), 77)); // knows nobody
    add(net, 0, "after the restart");
    CHECK(net.run_until([&] { return all_have(net, 2, "after the restart"); }, 5s));
    CHECK(seen(net, 0, 1) == member_status::alive);
}

TEST_CASE("the secret is changed without a pause (rule N3)") {
    const std::vector<std::byte> old{std::byte{1}}, fresh{std::byte{2}};
    network net(6, {0, 0, 1ms, 10ms});
    const auto with = [&](std::size_t node, std::vector<std::vector<std::byte>> secrets) {
        auto made = trusted_config(node);
        made.secret = secrets.front();
        made.accepted_secrets = {secrets.begin() + 1, secrets.end()};
        return engine(made,
                      600 + node + 10 * secrets.size() + (secrets.front() == fresh ? 100 : 0));
    };
    for (std::size_t node = 0; node < 4; ++node) net.add(member_address(node), with(node, {old}));
    REQUIRE(net.run_until([&] { return all_see(net, up_to(4)); }, 60s));
    int written = 0;
    const auto deploy = [&](const std::vector<std::vector<std::byte>>& secrets) {
        for (std::size_t node = 0; node < 4; ++node) {
            engine next = with(node, secrets);
            next.merge_local(std::as_const(net).engine(node).state());
            net.restart(node, std::move(next));
            net.run_for(2s);
            const std::string text = "x" + std::to_string(written++);
            add(net, node, text);
            CHECK(net.run_until([&] { return all_have(net, 4, text); }, 5s));
        }
        for (std::size_t node = 0; node < 4; ++node) // no repair was tried in vain
            CHECK(net.engine(node).statistics().sessions_given_up == 0);
    };
    deploy({fresh, old});
    deploy({fresh});
    CHECK(all_see(net, up_to(4)));
}

TEST_CASE("a member that advertises everything and delivers nothing delays no newcomer") {
    const auto time_to_join = [](std::uint64_t seed, bool stalls) {
        network net(seed, {0, 0, 20ms, 40ms});
        for (std::size_t node = 0; node < 3; ++node) {
            auto settings = trusted_config(node);
            settings.relay_bytes = 100; // so that only repair brings them
            net.add(settings.address, engine(settings, 100 * seed + node));
        }
        net.run_for(5s);
        for (int each = 0; each < 300; ++each) {
            add(net, 0, "entry" + std::to_string(each));
            net.run_for(10ms);
        }
        net.run_for(5s);
        const auto ids = ids_of(std::as_const(net).engine(0).state(), trusted_config(0));
        auto late = trusted_config(3);
        const std::size_t joiner = net.add(late.address, engine(late, seed));
        puppet liar(trusted_config(9));
        REQUIRE(liar.meet(net.engine(joiner), late.address, net.now()));
        const auto start = net.now();
        const auto turn = [&] {
            if (!stalls) return;
            for (std::size_t from = 0; from < ids.size(); from += 100) {
                detail::differences_message said{0, 1, {}};
                for (std::size_t at = from; at < std::min(from + 100, ids.size()); ++at)
                    said.entries.push_back({ids[at], 7});
                net.engine(joiner).receive(liar.address(), liar.seal_message(said), net.now());
            }
            for (std::uint64_t each = 1; each <= 4; ++each) {
                const detail::offer_message offer{
                    {each, static_cast<std::uint64_t>(net.now().time_since_epoch().count())},
                    std::uint64_t{1} << 20U};
                net.engine(joiner).receive(liar.address(), liar.seal_message(offer), net.now());
            }
            detail::advert_message news; // of items that nobody has
            for (std::uint64_t each = 1; each <= 40; ++each)
                news.adverts.push_back({{1000 * seed + each}, 1, 100});
            net.engine(joiner).receive(liar.address(), liar.seal_message(news), net.now());
        };
        add(net, 1, std::string(5000, 'x'));
        while (std::as_const(net).engine(joiner).state().size() < 301 && net.now() < start + 120s) {
            turn();
            net.run_for(100ms);
        }
        return net.now() - start;
    };
    gossip::duration alone{0}, beside{0};
    for (std::uint64_t seed = 1; seed <= 64; ++seed) {
        alone += time_to_join(seed, false);
        beside += time_to_join(seed, true);
    }
    MESSAGE("without it " << alone / 64ms << " ms, with it " << beside / 64ms);
    CHECK(beside <= alone * 5 / 4);
}

TEST_CASE("numbers that prove an address do not follow from others (rule N4)") {
    auto settings = trusted_config(5);
    settings.entropy.fill(std::byte{9});
    engine at(settings, 1);
    std::vector<std::uint64_t> numbers;
    std::vector<std::byte> buffer(2000);
    for (auto now = gossip::time_point{1h}; now < gossip::time_point{1h} + 30s; now += 100ms) {
        at.tick(now);
        while (const auto next = at.poll_outgoing(buffer))
            numbers.push_back(detail::greeting::read(std::span(buffer).first(next->size))->nonce);
    }
    REQUIRE(numbers.size() > 5);
    // gossip::random can be turned back: what it gives tells all that comes later.
    const auto unshift = [](std::uint64_t y, unsigned by) {
        std::uint64_t x = y;
        for (int again = 0; again < 3; ++again) x = y ^ (x >> by);
        return x;
    };
    const auto inverse = [](std::uint64_t of) {
        std::uint64_t made = of;
        for (int again = 0; again < 6; ++again) made *= 2 - of * made;
        return made;
    };
    constexpr std::uint64_t top = std::uint64_t{1} << 63U;
    for (const std::uint64_t first : {numbers[0], numbers[0] ^ top}) {
        std::uint64_t state = unshift(first, 31) * inverse(0x94d049bb133111ebU);
        state = unshift(state, 27) * inverse(0xbf58476d1ce4e5b9U);
        gossip::random guess(unshift(state, 30));
        for (int each = 0; each < 1000; ++each)
            CHECK(std::count(numbers.begin() + 1, numbers.end(), guess.next() | top) == 0);
    }
}

TEST_CASE("a short hello draws no welcome of more than three times its bytes") {
    auto settings = trusted_config(0);
    settings.address = std::string(200, 'a');
    const detail::keyring keys(settings.cluster, settings.secret, {}, {});
    for (const std::size_t bytes : {81U, 82U}) {
        engine at(settings, 1);
        at.receive("victim:1", detail::greeting().sealed(keys[0], bytes), gossip::time_point{1h});
        std::vector<std::byte> buffer(2000);
        CHECK(at.poll_outgoing(buffer).has_value() == (bytes == 82)); // it has 245
    }
}

TEST_CASE("a greeting is answered if the two sides share a version of the protocol") {
    const auto settings = trusted_config(0);
    const detail::keyring keys(settings.cluster, settings.secret, {}, {});
    for (const int later : {-2, -1, 0, 1}) {
        detail::greeting said;
        said.least = static_cast<std::uint8_t>(detail::greatest_version + later);
        said.greatest = static_cast<std::uint8_t>(said.least + 1);
        const auto made = engine(settings, 1).receive("b:1", said.sealed(keys[0], 100), {});
        const bool shared = later == -1 || later == 0;
        CHECK(made.status ==
              (shared ? gossip::receipt_status::ok : gossip::receipt_status::unsupported));
    }
}

} // namespace trust_test
