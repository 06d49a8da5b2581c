// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "machine.hpp"

#include <gossip/identity.hpp>
#include <gossip/random.hpp>
#include <shards.hpp>
#include <testing/network.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace shard_tests {

namespace shards = joinery::shards;

/// Members called m0, m1 and so on, on a simulated network that carries bytes.
template <class Node>
class cluster {
public:
    /// Member i is in zones[i], if there is one.
    cluster(std::size_t members, const shards::options& chosen, std::uint64_t seed = 1,
            std::vector<std::string> its_zones = {}, bool hands_on = false)
        : net(seed),
          options(chosen),
          zones(std::move(its_zones)),
          expect(members),
          hand_on_ids(hands_on),
          chance_(seed) {
        while (size() < members) add();
    }

    joinery::testing::network<machine<Node>> net;
    shards::options options; ///< of the next start
    std::vector<std::string> zones;
    std::size_t expect;
    bool hand_on_ids;
    std::map<std::size_t, std::string> renamed; ///< members that are not called by their address
    std::vector<std::shared_ptr<disk>> disks;

    static std::string name(std::size_t i) { return "m" + std::to_string(i); }
    std::size_t size() const { return net.size(); }
    Node& operator[](std::size_t i) { return net.engine(i).node; }

    std::size_t add() {
        disks.push_back(std::make_shared<disk>());
        return net.add(name(size()), start(size()));
    }
    /// From what its disk has; a process that still runs is killed.
    void restart(std::size_t i) { net.restart(i, start(i)); }
    /// As a host stops it. False if it has not become quiet.
    bool shut_down(std::size_t i) {
        (*this)[i].quiesce();
        const bool is_quiet =
            net.run_until([&] { return (*this)[i].is_quiet(); }, std::chrono::seconds(5));
        (*this)[i].leave();
        net.run_for(std::chrono::milliseconds(50));
        net.stop(i);
        return is_quiet;
    }
    /// On an empty disk.
    void wipe(std::size_t i) {
        disks[i]->records.clear();
        restart(i);
    }

    /// By the table of member `by`.
    std::vector<std::size_t> owners(std::uint32_t shard, std::size_t by = 0) {
        std::vector<std::size_t> all;
        for (const std::string& each : (*this)[by].status(shard).owners)
            all.push_back(std::stoul(each.substr(1)));
        return all;
    }
    std::vector<std::size_t> all_but(const std::vector<std::size_t>& some) const {
        std::vector<std::size_t> rest;
        for (std::size_t i = 0; i < size(); ++i)
            if (std::ranges::count(some, i) == 0) rest.push_back(i);
        return rest;
    }
    /// Sums over the latest process of each member.
    std::uint64_t sum(std::uint64_t shards::counters::* counter) {
        std::uint64_t all = 0;
        for (std::size_t i = 0; i < size(); ++i) all += (*this)[i].status().counters.*counter;
        return all;
    }
    std::size_t count(joinery::gossip::event_kind kind) const {
        std::size_t all = 0;
        for (std::size_t i = 0; i < size(); ++i) all += net.engine(i).count(kind);
        return all;
    }

    joinery::gossip::identity identity(std::size_t i) {
        joinery::gossip::identity who;
        who.name = who.address = name(i);
        if (renamed.contains(i)) who.name = renamed[i];
        who.hand_on_ids = hand_on_ids;
        for (std::size_t other = 0; other < std::min<std::size_t>(expect, 3); ++other)
            if (other != i) who.seeds.push_back(name(other));
        who.secret.assign(32, std::byte{7});
        if (i < zones.size()) who.zone = zones[i];
        who.expect = expect;
        for (std::byte& each : who.entropy) each = static_cast<std::byte>(chance_.below(256));
        who.started_ms = wall_ms(net.now());
        who.stored = disks[i]->read_all();
        return who;
    }

    /// Whether each running member has current copies of its shards and no others, and no running
    /// owner lags.
    bool is_settled() {
        for (std::size_t i = 0; i < size(); ++i) {
            if (!net.running(i)) continue;
            const shards::status its = (*this)[i].status();
            const auto lags = [](const shards::member_status& each) {
                return each.reachable && each.lag.writes != 0;
            };
            if (!its.ready || its.current != its.owned || its.outgoing != 0 ||
                std::ranges::any_of(its.members, lags))
                return false;
        }
        return true;
    }
    bool settle(duration longest = std::chrono::seconds(60)) {
        return net.run_until([&] { return is_settled(); }, longest, std::chrono::milliseconds(500));
    }

    /// Makes a call with start(callback), and runs until it has ended.
    template <class Result, class Start>
    Result await(Start begin) {
        const auto ended = std::make_shared<std::optional<Result>>();
        begin([ended](Result result) { *ended = std::move(result); });
        net.run_until([&] { return ended->has_value(); }, std::chrono::minutes(10),
                      std::chrono::milliseconds(1));
        if (auto result = std::move(*ended)) return std::move(*result);
        throw std::logic_error("a call has not ended");
    }
    template <class Command>
    shards::write_result write(std::size_t via, const std::string& space, const Command& command,
                               const shards::write_options& how = {}) {
        return await<shards::write_result>(
            [&](const auto& done) { (*this)[via].write(space, command, how, done); });
    }
    auto read(std::size_t via, const std::string& space, const shards::read_options& how = {}) {
        return await<shards::read_result<typename Node::state_type>>(
            [&](const auto& done) { (*this)[via].read(space, how, done); });
    }
    template <class Query>
    auto scatter(std::size_t via, const Query& query, const shards::read_options& how = {}) {
        return await<shards::scatter_result<typename Query::answer>>(
            [&](const auto& done) { (*this)[via].scatter(query, how, done); });
    }

private:
    machine<Node> start(std::size_t i) { return {Node(identity(i), options), disks[i]}; }

    joinery::gossip::random chance_;
};

} // namespace shard_tests
