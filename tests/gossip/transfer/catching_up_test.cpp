// SPDX-License-Identifier: Apache-2.0
// Members that lack much: on slow, lossy and busy links, and while others write.
// Has generated cases.
#include "../support/circle.hpp"
#include "../support/seeds.hpp"

#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace catching_up_test {

using namespace circle_test;
using circle_test::engine;

namespace {

using std::chrono::milliseconds;

std::string element(std::size_t number, std::size_t bytes = 100) {
    std::string text = std::to_string(number);
    text.resize(bytes, '.');
    return text;
}

std::vector<std::byte> snapshot_of(std::size_t elements, std::size_t bytes) {
    state all;
    for (std::size_t each = 0; each < elements; ++each) all.add(writer, element(each, bytes));
    engine saved(settings_of("saved"), 1);
    saved.merge_local(all);
    return std::as_const(saved).snapshot();
}

struct cluster {
    joinery::testing::network<engine> net;
    gossip::random chance;
    gossip::config settings = settings_of("");

    explicit cluster(std::uint64_t seed, milliseconds one_way = 5ms)
        : net(seed, {0, 0, one_way, one_way}), chance(seed) {}

    std::size_t add() {
        settings.name = settings.address = std::to_string(net.size());
        settings.seeds = {"0", "1"};
        return net.add(settings.address, engine(settings, chance.next()));
    }
    // Members that have started from one snapshot.
    void start(std::size_t members, std::size_t elements, std::size_t bytes = 100) {
        const auto snapshot = snapshot_of(elements, bytes);
        while (net.size() < members) net.engine(add()).restore(snapshot, 1);
        net.run_for(5s);
    }
    const engine& operator[](std::size_t node) const { return net.engine(node); }
    void write(std::size_t node, const std::string& text) {
        net.engine(node).update([&](state& all, auto self) { return all.add(self, text); });
    }
    // Calls each_step() every 10 ms meanwhile.
    double seconds_until(auto is_done, auto each_step) {
        const auto start = net.now();
        for (; !is_done() && net.now() < start + 120s; net.run_for(10ms)) each_step();
        return std::chrono::duration<double>(net.now() - start).count();
    }
    double seconds_until(auto is_done) {
        return seconds_until(is_done, [] {});
    }
    double seconds_to_fill(std::size_t node) {
        return seconds_until([&] { return (*this)[node].state() == (*this)[0].state(); });
    }
    bool agrees() const {
        for (std::size_t node = 1; node < net.size(); ++node)
            if ((*this)[node].root() != (*this)[0].root()) return false;
        return true;
    }
};

} // namespace

TEST_CASE("a new member gets the state once, whatever is written meanwhile") {
    constexpr std::size_t elements = 6000;
    cluster before(1);
    before.settings.relay_bytes = 200'000;
    before.start(3, 0);
    for (std::size_t each = 0; each < elements; ++each) {
        before.write(each % 3, element(each));
        if (each % 100 == 0) before.net.run_for(20ms);
    }
    before.net.run_for(5s);
    const auto join = [&](std::size_t writes_a_step) {
        cluster all = before;
        const std::size_t joiner = all.add();
        const double took =
            all.seconds_until([&] { return all[joiner].state().size() == elements; },
                              [&] {
                                  for (std::size_t each = 0; each < writes_a_step; ++each)
                                      all.write(each % 3, element(all.chance.below(elements)));
                              });
        all.net.run_for(3s);
        CHECK(all[joiner].state() == all[0].state());
        CHECK(all[joiner].statistics().state_transfers == 1);
        return std::pair(took, all[joiner].statistics().bytes_in);
    };
    const auto [idle, bytes] = join(0);
    CHECK(bytes < wire::encode(before[0].state()).size() * 12 / 10);
    CHECK(join(1).first < 2 * idle);
    CHECK(join(20).first < 2 * idle);
}

TEST_CASE("a transfer fills a slow link, and hardly overflows its queue") {
    for (const std::uint64_t rate : {40'000U, 400'000U}) {
        CAPTURE(rate);
        cluster all(1, 50ms);
        all.start(1, rate / 200 + 2000, rate == 40'000 ? 200 : 1000);
        all.net.lines().bandwidth(0, rate, 30'000);
        const auto bytes = static_cast<double>(wire::encode(all[0].state()).size());
        CHECK(bytes / all.seconds_to_fill(all.add()) > 0.7 * static_cast<double>(rate));
        CHECK(all.net.counts().congested < all.net.datagrams_sent(0) / 10);
        all.net.run_for(1s);
        CHECK(all[1].statistics().state_transfers == 1);
    }
}

TEST_CASE("a transfer ends over a network that loses, repeats and reorders") {
    for (const std::uint64_t seed : seeds(20)) {
        INFO("JOINERY_SEED=" << seed);
        cluster all(seed);
        all.start(2, 2100);
        all.net.set_faults({static_cast<std::uint32_t>(all.chance.below(300)), 100, 1ms, 30ms});
        const std::size_t joiner = all.add();
        CHECK(all.seconds_to_fill(joiner) < 20);
        CHECK(all[joiner].statistics().bytes_in < 2 * wire::encode(all[0].state()).size());
    }
}

TEST_CASE("a member that joins never loses a key that is only overwritten, whoever dies") {
    constexpr std::size_t elements = 1100, hot = 60;
    for (const std::uint64_t seed : seeds(40)) {
        INFO("JOINERY_SEED=" << seed);
        cluster all(seed);
        all.start(2, elements, 20);
        const auto overwrite = [&] {
            for (std::size_t node = 0; node < 2; ++node)
                if (all.net.running(node)) all.write(node, element(all.chance.below(hot), 20));
        };
        for (int each = 0; each < 40; ++each, all.net.run_for(10ms)) overwrite();
        // The joiner starts with the first values of the keys that are overwritten.
        const std::size_t joiner = all.add();
        all.net.engine(joiner).restore(snapshot_of(hot, 20), 1);
        all.net.set_faults({100, 0, 1ms, 20ms});
        all.net.lines().bandwidth(0, 100'000, 20'000);
        all.net.lines().bandwidth(1, 100'000, 20'000);
        const std::size_t dies = all.chance.below(3);
        if (dies < 2) all.net.stop_after(dies, all.chance.below(120));
        std::size_t most = 0;
        all.net.observe([&](std::size_t node, const engine& it) {
            if (node != joiner) return;
            REQUIRE(it.state().size() >= most);
            most = it.state().size();
        });
        all.seconds_until([&] { return most == elements; }, overwrite);
        const std::size_t alive = dies == 0 ? 1 : 0;
        CHECK(all.seconds_until([&] { return all[joiner].state() == all[alive].state(); }) < 60);
    }
}

TEST_CASE("the cancellations of a transfer arrive although the writes never pause") {
    cluster all(1);
    all.start(2, 2100, 20);
    const auto overwrite = [&] {
        all.write(all.chance.below(2), element(all.chance.below(2100), 20));
    };
    for (int each = 0; each < 1000; ++each) overwrite();
    all.net.run_for(1s);
    const std::size_t joiner = all.add();
    const auto gaps = [&] { return all[joiner].state().context().intervals().size(); };
    CHECK(all.seconds_until([&] { return all[joiner].state().size() == 2100 && gaps() < 20; },
                            overwrite) < 2);
}

TEST_CASE("a member that was not heard for long catches up as soon as it is") {
    for (const std::uint32_t loss : {0U, 300U}) {
        CAPTURE(loss);
        cluster all(1, 1ms);
        all.start(3, 0);
        for (const std::size_t other : {0U, 1U}) all.net.cut(2, other);
        for (std::size_t each = 0; each < 1000; ++each, all.net.run_for(20ms))
            all.write(each % 2 * 2, element(each));
        all.net.run_for(10s);
        all.net.heal();
        all.net.set_faults({loss, 0, 1ms, 1ms});
        all.seconds_until([&] { return all[0].live_count() + all[1].live_count() > 2; });
        CHECK(all.seconds_until([&] { return all.agrees(); }) < (loss == 0 ? 1 : 10));
    }
}

TEST_CASE("a repair is no slower for a trickle of writes") {
    const auto repair = [](bool is_busy) {
        cluster all(1);
        all.settings.relay_bytes = 5000;
        all.start(2, 6000, 20);
        all.net.partition({{0}});
        for (std::size_t each = 6000; each < 11'000; ++each) all.write(0, element(each, 20));
        all.net.run_for(20s);
        all.net.heal();
        all.seconds_until([&] { return all[1].live_count() == 1; });
        std::size_t step = 0;
        return all.seconds_until([&] { return all[1].state().size() >= 11'001; },
                                 [&] {
                                     if (step++ == 0 || is_busy) all.write(0, element(20'000));
                                 });
    };
    CHECK(repair(true) < repair(false) + 0.5);
}

TEST_CASE("repair ends what a lost source has begun, although the writes never pause") {
    constexpr std::size_t elements = 120'000;
    cluster all(1);
    all.start(2, elements, 8);
    for (const std::size_t node : {0U, 1U}) all.net.lines().bandwidth(node, 5'000'000, 100'000);
    const std::size_t joiner = all.add();
    all.seconds_until([&] { return all[joiner].state().size() > elements * 51 / 100; });
    const std::size_t source = all.net.datagrams_sent(0) > all.net.datagrams_sent(1) ? 0 : 1;
    all.net.stop(source);
    std::size_t written = 0;
    const double took =
        all.seconds_until([&] { return all[joiner].state().size() + 100 > elements + written; },
                          [&] { all.write(1 - source, element(elements + written++, 8)); });
    CHECK(all[joiner].statistics().state_transfers == 0);
    CHECK(took < 30);
}

TEST_CASE("items that a transfer has covered count as no lag") {
    cluster all(1);
    all.start(2, 3000);
    for (std::size_t each = 0; each < 200; ++each, all.net.run_for(20ms))
        all.write(0, element(each));
    const std::size_t joiner = all.add();
    all.seconds_to_fill(joiner);
    all.net.run_for(2s);
    for (const auto& each : all.net.engine(joiner).lags()) CHECK(each.deltas == 0);
}

TEST_CASE("the repairs that a join sets off die out, also where gossip is slow") {
    cluster all(1, 120ms);
    all.start(12, 0);
    all.net.run_for(10s);
    const auto sessions_in = [&](milliseconds length) {
        const auto sessions = [&] {
            std::uint64_t sum = 0;
            for (std::size_t node = 0; node < all.net.size(); ++node)
                sum += all[node].statistics().repair_sessions;
            return sum;
        };
        const std::uint64_t before = sessions();
        for (; length > 0ms; length -= 25ms, all.net.run_for(25ms))
            all.write(all.chance.below(12), element(all.chance.below(100)));
        return sessions() - before;
    };
    CHECK(sessions_in(2s) == 0);
    all.add();
    CHECK(sessions_in(20s) > 0);
    CHECK(sessions_in(5s) == 0);
}

TEST_CASE("a value that takes long to arrive does not end a transfer") {
    cluster all(1);
    all.start(1, 1100, 20);
    all.write(0, element(5000, 400'000));
    all.net.lines().bandwidth(0, 50'000, 30'000);
    all.seconds_to_fill(all.add());
    CHECK(all[1].statistics().state_transfers_given_up == 0);
}

TEST_CASE("a member that pauses in a burst is not sent its items twice") {
    cluster all(1, 1ms);
    all.start(2, 0);
    for (std::size_t each = 0; each < 400; ++each) all.write(0, element(each, 1200));
    all.seconds_until([&] { return all.agrees(); },
                      [&, step = 0]() mutable {
                          if (step++ % 10 == 0) all.net.pause(0, 90ms);
                      });
    CHECK(all[1].statistics().items_received == 400);
    CHECK(all[1].statistics().items_duplicate < 20);
}

} // namespace catching_up_test
