// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../basics.hpp"
#include "../workload.hpp"

#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>

namespace joinery::bench::gossiping::scenario {

/// The arguments NAME=NUMBER of the program.
class arguments {
public:
    arguments(char** first, char** last) {
        for (; first != last; ++first) {
            const std::string text = *first;
            const std::size_t sign = text.find('=');
            all_[text.substr(0, sign)] = std::stoull(text.substr(sign + 1));
        }
    }
    bool has(const std::string& name) const { return all_.contains(name); }
    std::uint64_t get(const std::string& name, std::uint64_t otherwise) const {
        return has(name) ? all_.at(name) : otherwise;
    }

private:
    std::map<std::string, std::uint64_t> all_;
};

/// Engines that have started at different moments, and have met.
template <class State>
class simulated_cluster {
public:
    using engine = gossip::engine<State>;

    explicit simulated_cluster(const arguments& given) {
        const std::size_t nodes = given.get("nodes", 10);
        while (net.size() < nodes) {
            add();
            net.run_for(1ms * static_cast<int>(random_.below(200)));
        }
        await([&](const engine& each) { return each.live_count() + 1 == nodes; });
        net.run_for(3s);
    }

    void add() {
        const gossip::config settings = with_compression(config_of(net.size(), 256));
        net.add(settings.name, engine(settings, random_.next()));
    }
    void put(std::size_t node, const key_value& update) {
        engine& writer = net.engine(node);
        const auto elapsed = static_cast<std::uint64_t>(net.now().time_since_epoch() / 1ms);
        const crdt::stamp_t stamp = writer.next_stamp(1'800'000'000'000 + elapsed);
        writer.update([&](State& all, crdt::replica_id self) {
            return all.put(self, stamp, update.key, update.value);
        });
    }
    template <class F>
    bool all_of(F holds) const {
        for (std::size_t node = 0; node < net.size(); ++node)
            if (net.running(node) && !holds(net.engine(node))) return false;
        return true;
    }
    template <class F>
    void await(F holds) {
        if (!net.run_until([&] { return all_of(holds); }, 90s, 5ms))
            throw std::runtime_error("the engines have taken too long");
    }

    testing::network<engine> net{1, {0, 0, 100us, 100us}};

private:
    gossip::random random_{1};
};

} // namespace joinery::bench::gossiping::scenario
