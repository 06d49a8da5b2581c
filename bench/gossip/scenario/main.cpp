// SPDX-License-Identifier: Apache-2.0
// Plays one simulated scenario and prints a line of figures. It is built twice: with the headers of
// this checkout, and with those of release 0.9. ../busy_cluster.hpp makes rows of the figures.
// It is also a driver, for the CPU time on sockets.
#include "../../../tests/gossip/support/replica_cluster.hpp"
#include "../driver.hpp"
#include "simulated_cluster.hpp"

#include <crdt/or_set.hpp>

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <iostream>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

/// Callgrind counts the instructions of each call of this.
extern "C" [[gnu::noinline]] void counted_phase(const std::function<void()>& work) {
    work();
    std::cout.flush(); // so that the work is no tail call
}

namespace joinery::bench::gossiping::scenario {
namespace {

constexpr std::size_t bulk_keys = 30'000;

/// Through this the compiler cannot call a clone, which would have another name.
const volatile auto count = counted_phase;

data_kind data_of(const arguments& given) { return data_kinds.at(given.get("data", 0)); }

/// `uplink` is in bytes a second, behind a queue of 100 ms. The member `slow` has a tenth of it.
void limit_uplinks(simulated_cluster<dictionary>& all, const arguments& given) {
    for (std::size_t node = 0; node < all.net.size() && given.has("uplink"); ++node) {
        const bool is_slow = given.has("slow") && node == given.get("slow", 0);
        const std::uint64_t rate = given.get("uplink", 0) / (is_slow ? 10 : 1);
        all.net.lines().bandwidth(node, rate, rate / 10);
    }
}

/// The nodes write new keys in turn, `rate` a second. The slow one neither writes nor is timed.
/// Figures: the p99 of the delay in ms; the node that sent most in the first second.
void steady(const arguments& given) {
    simulated_cluster<dictionary> all(given);
    limit_uplinks(all, given);
    const std::size_t nodes = all.net.size(), rate = given.get("rate", 200);
    const std::size_t updates = rate * given.get("seconds", 10);
    const std::size_t left_out = given.get("slow", nodes);
    std::unordered_map<std::string, std::pair<std::size_t, gossip::time_point>> written;
    std::vector<double> delays;
    std::vector<gossip::watch_handle> watches;
    for (std::size_t node = 0; node < nodes; ++node)
        watches.push_back(
            all.net.engine(node).watch(std::identity(), [&, node](const auto& change) {
                const auto& [writer, time] = written.at(change.key);
                if (node != writer && node != left_out)
                    delays.push_back(1000 * seconds(all.net.now() - time));
            }));

    all.net.observe([](std::size_t, auto& engine) {
        while (engine.poll_event()) {}
    });

    update_source source(data_of(given), nodes, 1'000'000 / rate);
    std::size_t busiest = 0;
    for (std::size_t number = 0, writer = 0; number < updates; ++number) {
        writer = (writer + ((writer + 1) % nodes == left_out ? 2 : 1)) % nodes;
        for (std::size_t node = 0; node < nodes && number == rate; ++node)
            if (all.net.bytes_sent(node) > all.net.bytes_sent(busiest)) busiest = node;
        const key_value update = source.next();
        written[update.key] = {writer, all.net.now()};
        all.put(writer, update);
        all.net.run_for(1'000'000'000ns / static_cast<std::int64_t>(rate));
    }
    const std::size_t deliveries = updates * (nodes - (left_out < nodes ? 2 : 1));
    all.net.run_until([&] { return delays.size() == deliveries; }, 10s, 5ms);
    delays.resize(deliveries, 10'000); // the others have taken at least 10 s
    std::cout << p99(delays) << ' ' << busiest;
}

/// Two phases: the nodes write all keys at once, and then another one joins.
void bulk(const arguments& given) {
    simulated_cluster<dictionary> all(given);
    update_source source(data_of(given), all.net.size(), 3);
    std::vector<key_value> updates(bulk_keys);
    for (key_value& each : updates) each = source.next();
    const auto has_all = [](const auto& each) { return each.state().size() == bulk_keys; };
    count([&] {
        for (std::size_t number = 0; number < bulk_keys; ++number)
            all.put(number % all.net.size(), updates[number]);
        all.await(has_all);
        all.net.run_for(5s);
    });
    count([&] {
        all.add();
        all.await(has_all);
    });
}

struct directory {
    BOOST_HANA_DEFINE_STRUCT(directory, (dictionary, entries), (crdt::or_set<std::string>, tags));
    bool operator==(const directory&) const = default;
};

/// One phase: a replica of a struct joins another, and stores what it gets.
void replica_join(const arguments& given) {
    gossip_test::replica_cluster<gossip::replica<directory>> all;
    all.configure = [](gossip::config& settings) { settings.compression = true; };
    all.add(1);
    update_source source(data_of(given), 1, 3);
    for (std::uint64_t number = 1; number <= bulk_keys; ++number) {
        const key_value update = source.next();
        all[0].update(&directory::entries, [&](dictionary& entries, crdt::replica_id self) {
            return entries.put(self, number, update.key, update.value);
        });
    }
    all.run(30s);
    count([&] {
        all.add(1);
        if (!all.run_until([&] { return all[1].state().entries.size() == bulk_keys; }, 90s))
            throw std::runtime_error("the replica has taken too long");
        all.run(2s);
    });
}

} // namespace
} // namespace joinery::bench::gossiping::scenario

int main(int argc, char** argv) try {
    using namespace joinery::bench::gossiping;
    using namespace scenario;
    if (driver::is_called(argc, argv)) return driver::run(argv);
    const std::unordered_map<std::string_view, void (*)(const arguments&)> scenarios{
        {"steady", steady}, {"bulk", bulk}, {"replica-join", replica_join}};
    if (argc < 2 || !scenarios.contains(argv[1])) throw std::invalid_argument("no such scenario");
    scenarios.at(argv[1])(arguments(argv + 2, argv + argc));
    std::cout << '\n';
    return 0;
} catch (const std::exception& error) {
    std::cerr << "  " << error.what() << '\n';
    return 1;
}
