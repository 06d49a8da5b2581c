// SPDX-License-Identifier: Apache-2.0
// One process of cluster.hpp: node loop|unordered|threads KEYS FOLDER NAME ADDRESS SEED EXPECT.
// It answers each line of its input with a number.
#include "in_loop.hpp"
#include "in_threads.hpp"

#include <crdt/unordered_lww_map.hpp>

#include <string>
#include <vector>

int main(int argc, char** argv) {
    namespace replicas = joinery::bench::replicas;
    const std::vector<std::string> words(argv, argv + argc);
    if (words.size() != 8) return 2;
    const replicas::workload load{std::stoull(words[2])};
    joinery::extras::host_settings settings;
    settings.data = words[3];
    settings.name = words[4];
    settings.listen = words[5];
    settings.seeds = {words[6]};
    settings.expect = std::stoull(words[7]);
    settings.takes_signals = false;
    joinery::extras::host host(settings);
    host.on_event([](const joinery::gossip::event&) {});
    if (words[1] == "loop")
        replicas::in_loop(host, load).run();
    else if (words[1] == "unordered")
        replicas::in_loop<joinery::crdt::unordered_lww_map>(host, load).run();
    else
        replicas::in_threads(host, load).run();
}
