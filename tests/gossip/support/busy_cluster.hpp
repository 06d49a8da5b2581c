// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dot_oracle.hpp"
#include "replica_store.hpp"
#include "step_states.hpp"

#include <gossip/engine.hpp>
#include <gossip/replica.hpp>
#include <testing/network.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace gossip_test {

namespace gossip = joinery::gossip;
namespace testing = joinery::testing;

struct busy_plan {
    std::uint64_t keys = 0; // that the state begins with
    std::uint64_t writes_per_second = 0;
    std::uint64_t link_rate = 0; // bytes a second that each member can send
    std::size_t relay_bytes = 0;
    std::uint32_t loss = 0; // per mille
    std::size_t zones = 0;  // 0: the members name none
};

// Engines or replicas that write whenever time passes. The oracle sees each merge, and checks a
// replica when it becomes ready, and a member when a leaver names it.
template <class Member>
class busy_cluster {
    using state = step_states::chosen_state;
    using ms = std::chrono::milliseconds;

public:
    static constexpr bool is_replica = requires(Member& member) { member.poll_store(); };

    struct machine {
        simulated_store disk;
        gossip::feed_cursor cursor;
        bool writes = true;
        bool is_ready = false;
        std::vector<state_dots> sources; // what the members in reach had when this one started
        std::optional<state_dots> to_hand_over;
        bool dies_before_goodbye = false;
    };

    testing::network<Member> net;
    dot_oracle oracle;
    std::deque<machine> machines;
    std::optional<std::size_t> away;     // out of everybody's reach
    std::vector<state_dots> handed_over; // what each leaver had when it began to leave

    busy_cluster(const busy_plan& plan, std::uint64_t seed)
        : net(seed, {plan.loss, 10, ms(40), ms(100)}),
          plan_(plan),
          compresses_(seed % 3 == 0),
          random_(seed) {
        net.observe([this](std::size_t i, Member& member) { observe(i, member); });
    }
    busy_cluster(const busy_cluster&) = delete;
    busy_cluster& operator=(const busy_cluster&) = delete;

    static std::string name(std::size_t i) { return "n" + std::to_string(i); }
    const Member& operator[](std::size_t i) const { return net.engine(i); }
    const state_dots& view(std::size_t i) { return oracle.view(name(i)); }
    std::vector<std::size_t> running() const {
        std::vector<std::size_t> result;
        for (std::size_t i = 0; i < net.size(); ++i)
            if (net.running(i)) result.push_back(i);
        return result;
    }

    std::size_t add() {
        const std::size_t i = net.size();
        machines.emplace_back();
        note_sources(i);
        net.add(name(i), start(i));
        limit_link(i, plan_.link_rate);
        return i;
    }
    // Precondition: the member's own writes are stored, since the oracle cannot take them back.
    void restart(std::size_t i) {
        machines[i].disk.crash(random_);
        if (std::exchange(machines[i].is_ready, false)) note_sources(i);
        machines[i].cursor = {};
        net.restart(i, start(i));
        oracle.forget(name(i));
        look(i);
    }
    void stop(std::size_t i) {
        sync(i);
        net.stop(i);
    }
    void leave(std::size_t i, gossip::duration within) {
        look(i);
        machines[i].writes = false;
        machines[i].to_hand_over = view(i);
        net.engine(i).leave(within);
    }
    void limit_link(std::size_t i, std::uint64_t rate) { net.lines().bandwidth(i, rate, rate / 2); }

    // These two return the delta's dots.
    state_dots put(std::size_t i, std::uint64_t key) {
        const std::string text(static_cast<std::size_t>(random_.below(key < hot_keys ? 200 : 20)),
                               '.');
        return update(i, [&](state& all, crdt::replica_id self) {
            state delta{};
            delta.values = step_states::overwrite(all.values, self, std::to_string(key), text);
            return delta;
        });
    }
    state_dots erase(std::size_t i, std::uint64_t key) {
        return update(i, [&](state& all, crdt::replica_id self) {
            state delta{};
            delta.values = all.values.erase(self, std::to_string(key));
            return delta;
        });
    }

    void pass(ms length) {
        for (; length > ms(0); length -= step) {
            std::vector<std::size_t> writers = running();
            for (const std::size_t i : writers)
                if (random_.chance(1, 2)) sync(i);
            std::erase_if(writers, [&](std::size_t i) {
                return !machines[i].writes || !machines[i].is_ready;
            });
            if (!writers.empty() && random_.chance(plan_.writes_per_second, ms(1000) / step))
                write(writers[random_.below(writers.size())]);
            net.run_for(step);
        }
    }
    // Compares the member's state with the merges that it has reported.
    void look(std::size_t i) { oracle.look(name(i), dots_of((*this)[i].state())); }

private:
    static constexpr ms step{20};
    static constexpr std::uint64_t hot_keys = 4;

    Member start(std::size_t i) {
        gossip::identity who;
        who.name = who.address = name(i);
        who.expect = 3;
        if (plan_.zones != 0) who.zone = "z" + std::to_string(i % plan_.zones);
        for (const std::size_t other : running())
            if (other != i) who.seeds.push_back(name(other));
        for (auto& each : who.entropy) each = static_cast<std::byte>(random_.next());
        who.stored = machines[i].disk.records();
        gossip::config settings = gossip::config_of(who);
        settings.feed_bytes = std::size_t{1} << 20U;
        settings.relay_bytes = plan_.relay_bytes;
        settings.compression = compresses_ && i != 1;
        if (random_.chance(1, 4)) settings.max_datagram = 512;
        if constexpr (is_replica)
            return Member(who, settings);
        else
            return Member(settings, random_.next());
    }
    void note_sources(std::size_t i) {
        machines[i].sources.clear();
        for (const std::size_t other : running())
            if (other != i && other != away && machines[other].is_ready)
                machines[i].sources.push_back(view(other));
    }
    void sync(std::size_t i) {
        if constexpr (is_replica) {
            machines[i].disk.clock_ns += 10'000'000;
            machines[i].disk.sync(net.engine(i), random_);
        }
    }

    state_dots update(std::size_t i, const std::function<state(state&, crdt::replica_id)>& change) {
        state_dots dots;
        net.engine(i).update([&](state& all, crdt::replica_id self) {
            state delta = change(all, self);
            dots = dots_of(delta);
            return delta;
        });
        oracle.record(dots);
        return dots;
    }
    // The upper half of the keys is left to the schedule. Of the others, three in four are never
    // removed, so that nothing excuses their loss.
    void write(std::size_t i) {
        const std::uint64_t key = random_.below(random_.chance(1, 2) ? hot_keys : plan_.keys / 2);
        if (random_.chance(1, 3))
            update(i, [&](state& all, crdt::replica_id self) {
                return step_states::random_step_of_field(all, self, random_, 1);
            });
        else if (key % 4 == 3 && random_.chance(1, 3))
            erase(i, key);
        else
            put(i, key);
    }

    void observe(std::size_t i, Member& member) {
        const auto merge = [&](const state& delta) { oracle.merge(name(i), dots_of(delta)); };
        if (!member.for_each_change(machines[i].cursor, merge)) look(i);
        if constexpr (is_replica) {
            if (member.caught_up() && !std::exchange(machines[i].is_ready, true)) check_ready(i);
        } else {
            machines[i].is_ready = true;
        }
        while (const auto event = member.poll_event())
            if (event->kind == gossip::event_kind::handed_over) check_hand_over(i, event->name);
    }
    // A joiner knows only what its source knew, whatever the other members have.
    void check_ready(std::size_t i) {
        look(i);
        std::string missing;
        for (const state_dots& source : machines[i].sources) {
            missing = oracle.missing(name(i), source);
            if (missing.empty()) break;
        }
        if (!missing.empty()) throw violation("although it is ready, " + missing);
    }
    void check_hand_over(std::size_t i, const std::string& heir) {
        if (heir.empty()) throw violation(name(i) + " has not handed over in time");
        const std::string missing = oracle.missing(heir, machines[i].to_hand_over.value());
        if (!missing.empty()) throw violation(name(i) + " has handed over, but " + missing);
        handed_over.push_back(*std::exchange(machines[i].to_hand_over, {}));
        if (machines[i].dies_before_goodbye) net.stop_after(i, 0);
    }

    busy_plan plan_;
    bool compresses_; ///< all members but one
    gossip::random random_;
};

} // namespace gossip_test
