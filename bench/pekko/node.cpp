// SPDX-License-Identifier: Apache-2.0
// Joinery's process of cluster.hpp: node PORT SEED_PORT FOLDER.
#include "../replica/client.hpp"
#include "updates.hpp"

#include <crdt/g_map.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/struct.hpp>
#include <extras/host.hpp>
#include <gossip/replica.hpp>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace joinery::bench::pekko {

struct data {
    BOOST_HANA_DEFINE_STRUCT(data, (crdt::or_set<std::string>, set),
                             (crdt::g_map<std::string, crdt::pn_counter>, counters),
                             (crdt::lww_map<std::string, std::string>, map));
    static constexpr std::string_view schema_name = "data";
    bool operator==(const data&) const = default;
};

class node {
public:
    explicit node(extras::host& machine) : host_(machine), replica_(machine.identity()) {}

    void run() {
        const std::jthread reader([this] {
            for (std::string line; std::getline(std::cin, line); has_command_.wait(true)) {
                std::istringstream(line) >> verb_ >> type_ >> next_ >> left_;
                has_command_ = true;
                host_.wake();
            }
            std::_Exit(0);
        });
        host_.run(replica_, [this] {
            if (has_command_ && replica_.acknowledged(replica_.latest(), gossip::by::here)) turn();
            return false;
        });
    }

private:
    void turn() {
        if (left_ > 0) {
            for (std::uint64_t i = 0; i < in_flight && left_ > 0; ++i, --left_) update(next_++);
            return;
        }
        std::cout << answer() << '\n' << std::flush;
        has_command_ = false;
        has_command_.notify_one();
    }
    std::uint64_t answer() const {
        if (verb_ == "members") return replica_.live_count() + 1;
        if (verb_ == "sent") return replica_.statistics().bytes_out;
        return verb_ == "checksum" ? checksum(replica_.state()) : 0;
    }
    void update(std::uint64_t write) {
        const std::string key = workload::key(load.key_of(write));
        if (type_ == "set") {
            replica_.update(&data::set, [&](auto& all, auto self) {
                return all.contains(key) ? all.remove(self, key) : all.add(self, key);
            });
        } else if (type_ == "map") {
            const auto stamp = replica_.next_stamp(replicas::ns_of(CLOCK_REALTIME) / 1'000'000);
            replica_.update(&data::map, [&](auto& all, auto self) {
                return all.put(self, stamp, key, workload::value(write));
            });
        } else {
            replica_.update(&data::counters, [&](auto& all, auto self) {
                return all.update(self, key, [](auto& sum, auto me) { return sum.increment(me); });
            });
        }
    }
    std::uint64_t checksum(const data& all) const {
        std::uint64_t sum = 0;
        if (type_ == "set")
            for (const auto& key : all.set) sum += hash(key);
        if (type_ == "map")
            for (const auto& [key, value] : all.map) sum += hash(key + value);
        if (type_ == "counters")
            for (const auto& [key, count] : all.counters)
                sum += hash(key + std::to_string(static_cast<std::int64_t>(count.value())));
        return sum;
    }

    extras::host& host_;
    gossip::replica<data> replica_;
    std::atomic<bool> has_command_ = false; ///< and the loop's thread owns what follows
    std::string verb_, type_;
    std::uint64_t next_ = 0, left_ = 0; ///< of the writes
};

} // namespace joinery::bench::pekko

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv, argv + argc);
    if (words.size() != 4) return 2;
    joinery::extras::host_settings settings;
    settings.name = 'n' + words[1];
    settings.listen = "127.0.0.1:" + words[1];
    settings.seeds = {"127.0.0.1:" + words[2]};
    settings.data = words[3];
    settings.expect = 3;
    settings.takes_signals = false;
    joinery::extras::host host(settings);
    host.on_event([](const joinery::gossip::event&) {});
    joinery::bench::pekko::node(host).run();
}
