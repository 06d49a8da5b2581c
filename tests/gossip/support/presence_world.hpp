// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_store.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/struct.hpp>
#include <gossip/presence.hpp>
#include <gossip/replica.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace presence_test {

using namespace std::chrono_literals;
namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

using field = gossip::presence<std::string, std::uint32_t>;
struct chat {
    BOOST_HANA_DEFINE_STRUCT(chat, (crdt::g_counter, visits), (field, online));
    bool operator==(const chat&) const = default;
};
using engine = gossip::engine<chat>;
using replica = gossip::replica<chat>;

constexpr auto timeout = 20s;

// Members n0, n1, ... and a model of what each holds. Each start is a life, whose number is its
// metadata; each put has a new value. After every step of a member, its view is checked against its
// watch, its members and the model.
template <class Member>
class world {
public:
    using values = std::map<std::pair<std::string, crdt::replica_id>, std::uint32_t>;
    struct node {
        std::uint8_t life = 0;
        std::map<std::string, std::uint32_t> holds;
        gossip_test::simulated_store disk;
        values heard;
        std::size_t joins = 0, leaves = 0;
        gossip::watch_handle watch;
    };

    world(std::size_t size, std::uint64_t seed, gossip::duration deletes_after = timeout)
        : net(seed), chance(seed), nodes(size), timeout_(deletes_after) {
        for (std::size_t i = 0; i < size; ++i) {
            net.add(name_of(i), start(i));
            watch(i);
        }
        net.observe([this](std::size_t i, Member& member) { check(i, member); });
    }

    joinery::testing::network<Member> net;
    gossip::random chance;
    std::deque<node> nodes;

    static std::string name_of(std::size_t i) { return "n" + std::to_string(i); }
    Member& operator[](std::size_t i) { return net.engine(i); }
    const auto& view(std::size_t i) { return net.engine(i).present(&chat::online); }

    void put(std::size_t i, const std::string& key) {
        const auto value = static_cast<std::uint32_t>(puts_.size());
        puts_.push_back({nodes[i].life, false});
        put_since_erase_[{nodes[i].life, key}].push_back(value);
        nodes[i].holds[key] = value;
        net.engine(i).put(&chat::online, key, value);
    }
    void erase(std::size_t i, const std::string& key) {
        for (const auto value : std::exchange(put_since_erase_[{nodes[i].life, key}], {}))
            puts_[value].is_erased = true;
        nodes[i].holds.erase(key);
        net.engine(i).erase(&chat::online, key);
    }
    void restart(std::size_t i, bool keeps_disk) {
        nodes[i].disk.crash(chance);
        if (!keeps_disk) nodes[i].disk = {};
        net.restart(i, start(i));
        watch(i);
    }
    void run(gossip::duration length) {
        for (; length > 0s; length -= 100ms) {
            if constexpr (std::same_as<Member, replica>)
                for (std::size_t i = 0; i < nodes.size(); ++i) {
                    nodes[i].disk.clock_ns += 100'000'000;
                    if (net.running(i)) nodes[i].disk.sync(net.engine(i), chance);
                }
            net.run_for(100ms);
        }
    }

    // Whether each running member shows exactly what the running members hold.
    bool is_exact() {
        using shown = std::multiset<std::tuple<std::string, std::string, std::uint32_t>>;
        shown held;
        for (std::size_t i = 0; i < nodes.size(); ++i)
            for (const auto& [key, value] : nodes[i].holds)
                if (net.running(i)) held.emplace(name_of(i), key, value);
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            shown seen;
            for (const auto& each : view(i)) seen.emplace(each.owner.name, each.key, each.value);
            if (net.running(i) && seen != held) return false;
        }
        return true;
    }

private:
    struct put_record {
        std::uint8_t life = 0;
        bool is_erased = false;
    };

    Member start(std::size_t i) {
        node& it = nodes[i];
        it.life = ++lives_;
        it.holds.clear();
        it.heard.clear();
        gossip::identity who;
        who.name = who.address = name_of(i);
        for (std::size_t each = 0; each < nodes.size(); ++each) who.seeds.push_back(name_of(each));
        for (auto& each : who.entropy) each = static_cast<std::byte>(chance.next());
        who.stored = it.disk.records();
        gossip::config settings = gossip::config_of(who);
        settings.metadata = {std::byte{it.life}};
        settings.presence_timeout = timeout_;
        if constexpr (std::same_as<Member, replica>) {
            return replica(who, settings);
        } else {
            settings.incarnation = it.life;
            if (i % 2 == 0) settings.entropy = {}; // its run is drawn at the first tick
            return engine(settings, chance.next());
        }
    }
    void watch(std::size_t i) {
        nodes[i].watch = net.engine(i).watch(
            &chat::online, [this, i](const field::change& change) { hear(i, change); });
    }
    bool is_live_at(std::size_t reader, std::uint32_t value) const {
        const std::uint8_t life = puts_.at(value).life;
        const auto members = net.engine(reader).members();
        return life == nodes[reader].life ||
               std::any_of(members.begin(), members.end(), [&](const gossip::peer& each) {
                   return each.live() && each.metadata.at(0) == std::byte{life};
               });
    }
    void hear(std::size_t i, const field::change& change) {
        node& it = nodes[i];
        const auto old = it.heard.find({change.key, change.owner.run});
        REQUIRE(change.before ==
                (old == it.heard.end() ? std::nullopt : std::optional(old->second)));
        if (change.after) {
            REQUIRE(change.after > change.before); // no value goes back
            if (!change.before) ++it.joins;
            it.heard[{change.key, change.owner.run}] = *change.after;
            return;
        }
        REQUIRE(old != it.heard.end());
        REQUIRE((puts_.at(old->second).is_erased || !is_live_at(i, old->second)));
        ++it.leaves;
        it.heard.erase(old);
    }
    void check(std::size_t i, Member& member) {
        while (member.poll_event()) {}
        values shown;
        std::map<crdt::replica_id, std::uint32_t> one_of_each_run;
        for (const auto& each : member.present(&chat::online)) {
            shown[{each.key, each.owner.run}] = each.value;
            one_of_each_run[each.owner.run] = each.value;
        }
        if (shown != nodes[i].heard)
            FAIL("the watch of " << name_of(i) << " differs from its view");
        for (const auto& [run, value] : one_of_each_run)
            if (!is_live_at(i, value)) FAIL(name_of(i) << " shows a run that is not live");
    }

    gossip::duration timeout_;
    std::uint8_t lives_ = 0;
    std::vector<put_record> puts_; ///< by value
    std::map<std::pair<std::uint8_t, std::string>, std::vector<std::uint32_t>> put_since_erase_;
};

} // namespace presence_test
