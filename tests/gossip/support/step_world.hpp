// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_store.hpp"
#include "step_states.hpp"

#include <gossip/detail/shared/stored_replica.hpp>
#include <gossip/engine.hpp>
#include <gossip/replica.hpp>
#include <testing/network.hpp>
#include <testing/step_oracle.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace gossip_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace testing = joinery::testing;

struct step_plan {
    std::vector<std::size_t> sizes = {0, 100}; // of the overwritten values
    std::size_t max_blob = std::size_t{1} << 20U;
    std::uint32_t loss = 150;
    bool dissemination = true;
    bool repair = true; // without it, the members need not converge
    bool whole_updates = false;
    bool hands_on_ids = false;
    bool forgets_deltas = false; // some deltas lack a field, which the member has to find
    bool is_crowded = false;     // six members who hardly pause, so the spanning tree is used
};

// Engines or replicas that write in bursts, die at a random datagram and are replaced.
// Replicas also restart and leave. The oracle sees each merge, two watches, and torn logs.
template <class Member>
class step_world {
    using state = std::remove_cvref_t<decltype(std::declval<Member>().state())>;
    using ms = std::chrono::milliseconds;
    static constexpr bool is_replica = requires(Member& it) { it.poll_store(); };

public:
    testing::step_oracle<state> oracle;
    std::size_t deaths = 0;

    step_world(const step_plan& plan, std::uint64_t seed)
        : oracle({.whole_updates = plan.whole_updates}),
          plan_(plan),
          compresses_(seed % 3 == 0),
          chance_(seed),
          net_(seed, {plan.loss, 50, ms(1), ms(40)}) {
        net_.observe([this](std::size_t i, Member& member) {
            oracle.follow(name(i), member);
            while (member.poll_event()) {}
        });
        for (int i = 0; i < (plan.is_crowded ? 6 : 3); ++i) serving_.push_back(add());
        pass(ms(1500));
    }

    void run(int rounds) {
        for (int round = 1; round <= rounds && oracle.holds(); ++round) {
            std::size_t& at = serving_[chance_.below(serving_.size())];
            for (auto burst = 1 + chance_.below(5); burst > 0; --burst) write(at);
            for (int left = plan_.is_crowded ? 20 : 0; left > 0; --left) {
                write(serving_[chance_.below(serving_.size())]);
                pass(ms(20));
            }
            if (round % 6 == 0) upset(at);
            pass(ms(chance_.below(chance_.chance(1, 3) ? 3000 : 100)));
        }
    }
    // One member writes, nobody dies, and the network keeps order and loses nothing.
    void run_calmly(int rounds) {
        net_.set_faults({0, 0, ms(5), ms(5)});
        pass(ms(5000));
        for (; rounds > 0; --rounds) {
            for (auto burst = 1 + chance_.below(5); burst > 0; --burst) write(0);
            pass(ms(chance_.below(200)));
        }
    }
    bool converges() {
        net_.set_faults({});
        const auto agrees = [&](std::size_t i) {
            return net_.engine(i).state() == net_.engine(serving_[0]).state();
        };
        for (const std::size_t i : serving_) shrink_oversized(i);
        for (int i = 0; i < 120 && !std::ranges::all_of(serving_, agrees); ++i) pass(ms(1000));
        return std::ranges::all_of(serving_, agrees);
    }
    std::uint64_t inherited_ids() const {
        std::uint64_t all = 0;
        for (std::size_t i = 0; i < net_.size(); ++i)
            if (const auto its = net_.engine(i).statistics().replica) all += its->ids.ids_inherited;
        return all;
    }
    std::uint64_t items_by_tree() const {
        std::uint64_t all = 0;
        for (std::size_t i = 0; i < net_.size(); ++i)
            all += net_.engine(i).statistics().items_by_tree;
        return all;
    }

private:
    struct machine {
        simulated_store disk;
        std::vector<state> written; // by the running process
        gossip::watch_handle values, jobs;
    };

    static std::string name(std::size_t i) { return "n" + std::to_string(i); }

    Member start(std::size_t i) {
        gossip::identity who;
        who.name = who.address = name(i);
        for (const std::size_t each : serving_)
            if (each != i && net_.running(each)) who.seeds.push_back(name(each));
        for (auto& each : who.entropy) each = static_cast<std::byte>(chance_.next());
        who.stored = machines_[i].disk.records();
        who.hand_on_ids = plan_.hands_on_ids;
        gossip::config settings = gossip::config_of(who);
        settings.feed_bytes = std::size_t{1} << 20U;
        settings.max_blob = plan_.max_blob;
        settings.dissemination = plan_.dissemination;
        settings.repair = plan_.repair;
        settings.compression = compresses_ && i != 1;
        if (!plan_.whole_updates && chance_.chance(1, 2)) settings.max_datagram = 512;
        if (plan_.loss != 0 && chance_.chance(1, 3))
            settings.relay_bytes = std::size_t{500} << chance_.below(6);
        if constexpr (is_replica)
            return Member(who, settings);
        else
            return Member(settings, chance_.next());
    }
    void watch(std::size_t i) {
        machines_[i].values = oracle.watch(name(i), net_.engine(i), &state::values);
        machines_[i].jobs = oracle.watch(name(i), net_.engine(i), &state::jobs);
    }
    std::size_t add() {
        const std::size_t i = net_.size();
        machines_.emplace_back();
        watch(net_.add(name(i), start(i)));
        return i;
    }

    void update(std::size_t i, const std::function<state(state&, crdt::replica_id)>& change) {
        std::vector<state>& written = machines_[i].written;
        try {
            net_.engine(i).update([&](state& all, crdt::replica_id self) {
                state delta = written.emplace_back(oracle.record(change(all, self)));
                if (plan_.forgets_deltas && chance_.chance(1, 3)) delta.values = {};
                return delta;
            });
        } catch (const gossip::value_too_large&) {
            if (!is_replica) return; // an engine keeps the update
            oracle.retract(written.back());
            written.pop_back();
        }
    }
    void write(std::size_t i) {
        update(i, [&](state& all, crdt::replica_id self) {
            state delta{};
            for (auto changes = 1 + chance_.below(2); changes > 0; --changes)
                crdt::extend(delta, step_states::random_change(all, self, chance_, plan_.sizes));
            return delta;
        });
    }
    void shrink_oversized(std::size_t i) {
        const auto is_oversized = [&](const auto& text) { return text.size() > plan_.max_blob; };
        update(i, [&](state& all, crdt::replica_id self) {
            state delta{};
            for (const std::string& key : all.values.keys())
                if (std::ranges::any_of(all.values.find(key)->value(), is_oversized))
                    delta.values.merge(step_states::overwrite(all.values, self, key, "small"));
            return delta;
        });
    }

    void upset(std::size_t& at) {
        ++deaths;
        if constexpr (is_replica) {
            if (plan_.hands_on_ids) return hand_on(at);
        }
        net_.stop_after(at, chance_.below(12));
        while (net_.running(at)) pass(ms(20));
        if (is_replica && chance_.chance(1, 2)) return restart(at);
        at = add();
    }
    // One member overwrites a value of the leaver, and the other keeps the id without that write.
    void hand_on(std::size_t& leaver) {
        std::vector<std::size_t> others = serving_;
        std::erase(others, leaver);
        const auto overwrite = [&](state& all, crdt::replica_id self) {
            state delta{};
            delta.values =
                step_states::overwrite(all.values, self, name(leaver), std::string(9000, '.'));
            return delta;
        };
        update(leaver, overwrite);
        pass(ms(2000));
        net_.partition({{others[1]}});
        update(others[0], overwrite);
        pass(ms(600));
        net_.partition({{others[0]}});
        net_.engine(leaver).quiesce();
        while (!net_.engine(leaver).is_quiet() &&
               net_.engine(others[1]).statistics().replica->ids.spare_ids == 0)
            pass(ms(20));
        net_.stop(leaver);
        leaver = add();
        pass(ms(3000));
        net_.heal();
        pass(ms(2000)); // a member that has written inherits no id
    }
    void restart(std::size_t i) {
        machines_[i].disk.crash(chance_);
        net_.restart(i, start(i));
        for (const state& delta : std::exchange(machines_[i].written, {}))
            if (!crdt::leq(delta, net_.engine(i).state())) oracle.retract(delta);
        watch(i);
    }

    void pass(ms length) {
        for (; length > ms(0); length -= ms(20)) {
            if constexpr (is_replica)
                for (const std::size_t i : serving_)
                    if (net_.running(i) && chance_.chance(1, 2)) sync(i);
            net_.run_for(ms(20));
        }
    }
    void sync(std::size_t i) {
        simulated_store& disk = machines_[i].disk;
        disk.clock_ns += 10'000'000;
        disk.take(net_.engine(i));
        if (disk.waiting() != 0 && chance_.chance(1, 3)) {
            simulated_store torn = disk;
            torn.crash(chance_);
            oracle.look("disk of " + name(i),
                        gossip::stored_replica<state>(torn.records()).state());
        }
        disk.sync(net_.engine(i), chance_, 2);
    }

    step_plan plan_;
    bool compresses_; ///< all members but one
    gossip::random chance_;
    testing::network<Member> net_;
    std::deque<machine> machines_;
    std::vector<std::size_t> serving_;
};

} // namespace gossip_test
