// SPDX-License-Identifier: Apache-2.0
// Every member is replaced while one is away, and the writers never stop.
// Has generated cases.
#include "../support/busy_cluster.hpp"
#include "../support/busy_tally.hpp"
#include "../support/shop_replica.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

namespace busy_schedules_test {

using namespace gossip_test;
using namespace std::chrono_literals;

// Even seeds have a state that joiners fetch by a transfer, which begins at 1,024 entries.
// A third of the seeds have two or three zones.
busy_plan draw_plan(std::uint64_t seed, gossip::random& random) {
    return {.keys = seed % 2 == 0 ? 1200 + random.below(300) : 40 + random.below(300),
            .writes_per_second = 25 + random.below(26),
            .link_rate = 20'000U << random.below(3),
            .relay_bytes = std::size_t{2000} << random.below(6),
            .loss = 25 * static_cast<std::uint32_t>(random.below(3)),
            .zones = seed / 2 % 3 == 1 ? 2 + seed / 6 % 2 : 0};
}

template <class Member>
class schedule {
    using cluster = busy_cluster<Member>;

public:
    schedule(std::uint64_t seed, busy_tally& tally)
        : random_(~seed), plan_(draw_plan(seed, random_)), all_(plan_, seed), tally_(tally) {}

    void run(std::size_t founders = 3) {
        found(founders);
        const std::size_t absent = random_.below(3);
        const std::size_t first = (absent + 1) % 3, second = (absent + 2) % 3;
        send_away(absent);
        change_cold_keys(first);
        if (occurs("two replaced at once", 4)) {
            replace({first, second});
        } else {
            replace({first});
            replace({second});
        }
        bring_back(absent);
        if (occurs("replaced on its return", 3)) replace({absent});
        await_spread("healing", 90s);
        for (const std::size_t i : all_.running()) await_acknowledgement(i);
        await_spread("spread after healing", 30s);
        check_bounds();
        count_faults();
        await_equal_states();
    }
    std::uint64_t items_by_tree() const {
        std::uint64_t sum = 0;
        for (std::size_t i = 0; i < all_.net.size(); ++i) sum += all_[i].statistics().items_by_tree;
        return sum;
    }

private:
    static constexpr std::chrono::seconds longest_wait{60}, spot_check_period{60};

    void log(const std::string& text) const {
        if (std::getenv("JOINERY_VERBOSE") == nullptr ||
            std::getenv("JOINERY_SCHEDULES") != nullptr)
            return;
        std::cout << (all_.net.now() - start_) / 1ms << " ms: " << text << '\n';
    }
    bool occurs(const std::string& fault, std::uint64_t one_in) {
        if (!tally_.count_if(fault, random_.chance(1, one_in))) return false;
        log(fault);
        return true;
    }
    void pass_up_to(std::chrono::milliseconds most) {
        all_.pass(1ms * random_.below(static_cast<std::uint64_t>(most.count())));
    }

    void found(std::size_t founders) {
        for (std::size_t i = 0; i < founders; ++i) all_.add();
        for (const std::size_t i : all_.running()) await_ready(i);
        for (std::uint64_t key = 0; key < plan_.keys; ++key) all_.put(key % 3, key);
        all_.pass(20ms);
        await_spread("first spread", 90s);
    }
    void send_away(std::size_t i) {
        log(cluster::name(i) + " goes away");
        all_.away = i;
        all_.net.partition({{i}});
        if (cluster::is_replica && occurs("down while away", 3))
            all_.stop(i);
        else
            all_.machines[i].writes = occurs("writes while away", 2);
    }
    void bring_back(std::size_t i) {
        pass_up_to(4s);
        log(cluster::name(i) + " returns");
        all_.away.reset();
        all_.net.heal();
        if (!all_.net.running(i)) all_.restart(i);
        all_.machines[i].writes = true;
        // All whom it knew are gone. Without a new seed, it waits until the others find it.
        if (!occurs("returns without a seed", 4))
            all_.net.engine(i).set_seeds({cluster::name(all_.running().back())});
        await_meeting(i);
        await_ready(i);
    }
    // No later write touches these keys, so nothing but catching up takes their old values away.
    void change_cold_keys(std::size_t writer) {
        for (std::uint64_t key = plan_.keys - 20; key < plan_.keys; ++key) {
            if (key % 2 == 0) all_.put(writer, key);
            if (key % 4 != 0) all_.erase(writer, key);
            all_.pass(20ms);
        }
        pass_up_to(4s);
    }

    void replace(const std::vector<std::size_t>& leavers) {
        std::vector<std::size_t> joiners(leavers.size());
        for (std::size_t& i : joiners) {
            i = all_.add();
            log(cluster::name(i) + " joins");
        }
        pass_up_to(2s);
        if (cluster::is_replica && !all_.machines[joiners[0]].is_ready &&
            occurs("joiner crashes", 3))
            all_.restart(joiners[0]);
        disturb();
        for (const std::size_t i : joiners) await_ready(i);
        pass_up_to(2s);
        for (const std::size_t i : leavers) {
            log(cluster::name(i) + " leaves");
            all_.machines[i].dies_before_goodbye = occurs("dies before its goodbye", 2);
            all_.leave(i, longest_wait);
        }
        pass_up_to(500ms);
        disturb();
        for (const std::size_t i : leavers) await_hand_over(i);
        check_bounds();
    }
    // For some seconds, a member may be cut off, or its link may be slower than the writes.
    void disturb() {
        std::vector<std::size_t> members = all_.running();
        std::erase(members, all_.away);
        const std::size_t victim = members[random_.below(members.size())];
        if (occurs("short partition", 4)) {
            for (const std::size_t other : members) {
                all_.net.cut(victim, other);
                all_.net.cut(other, victim);
            }
        } else if (occurs("slow link", 4)) {
            all_.limit_link(victim, 2000);
        } else {
            return;
        }
        pass_up_to(8s);
        log(cluster::name(victim) + " has its link back");
        all_.limit_link(victim, plan_.link_rate);
        all_.net.heal();
        if (all_.away) all_.net.partition({{*all_.away}});
    }

    // A member greets one random silent seed in ten seconds, and most of those have gone.
    void await_meeting(std::size_t i) {
        const std::string newest = cluster::name(all_.running().back());
        tally_.await(all_, "meeting", 5min, [&] {
            for (const gossip::peer& each : all_[i].members())
                if (each.name == newest) return std::string();
            return cluster::name(i);
        });
    }
    void await_ready(std::size_t i) {
        tally_.await(all_, "readiness", longest_wait,
                     [&] { return all_.machines[i].is_ready ? "" : cluster::name(i); });
    }
    void await_hand_over(std::size_t i) {
        tally_.await(all_, "hand-over", longest_wait + 1s,
                     [&] { return all_.machines[i].to_hand_over ? cluster::name(i) : ""; });
        log(cluster::name(i) + " has handed over");
        all_.pass(200ms);
        all_.net.stop(i);
    }
    // Each member must get all that any member has now, or had when it left. So removed dots are
    // nowhere, and the present gaps of all contexts close.
    void await_spread(const std::string& what, std::chrono::seconds limit) {
        log("awaits " + what);
        std::vector<state_dots> sources = all_.handed_over;
        for (const std::size_t i : all_.running()) sources.push_back(all_.view(i));
        await_dots(what, limit, sources, dot_oracle::scope::visible);
        // The cancellation of a dot that a member never held spreads only by spot checks, each with
        // one random member, which may lack it too.
        await_dots(what + " of cancellations", 5 * spot_check_period, sources,
                   dot_oracle::scope::all);
    }
    void await_dots(const std::string& what, std::chrono::seconds limit,
                    std::vector<state_dots> sources, dot_oracle::scope asked) {
        tally_.await(all_, what, limit, [&] {
            for (; !sources.empty(); sources.pop_back())
                for (const std::size_t i : all_.running()) {
                    std::string missing =
                        all_.oracle.missing(cluster::name(i), sources.back(), asked);
                    if (!missing.empty()) return missing;
                }
            return std::string();
        });
    }
    void await_acknowledgement(std::size_t writer) {
        if constexpr (cluster::is_replica) {
            const state_dots delta = all_.put(writer, plan_.keys - 1);
            const gossip::ticket ticket = all_[writer].latest();
            tally_.await(all_, "acknowledgement", 30s, [&] {
                const auto by = gossip::by::majority_stored;
                return all_.net.engine(writer).acknowledged(ticket, by) ? ""
                                                                        : cluster::name(writer);
            });
            const auto has_it = [&](std::size_t i) {
                return all_.oracle.missing(cluster::name(i), delta).empty();
            };
            if (std::ranges::count_if(all_.running(), has_it) < 2)
                throw violation("only " + cluster::name(writer) + " has its acknowledged write");
        }
    }
    // The oracle knows no payloads and no types without dots. Only this last check is at rest.
    void await_equal_states() {
        log("the writers stop");
        const std::vector<std::size_t> members = all_.running();
        for (const std::size_t i : members) all_.machines[i].writes = false;
        tally_.await(all_, "equality at rest", longest_wait, [&] {
            for (const std::size_t i : members)
                if (all_[i].state() != all_[members[0]].state()) return cluster::name(i);
            return std::string();
        });
    }

    void check_bounds() {
        for (const std::size_t i : all_.running()) {
            all_.look(i);
            std::size_t gaps = 0;
            for (const auto& [path, field] : all_.view(i))
                for (const auto& run : field.seen.intervals()) gaps += run.first > 1 ? 1 : 0;
            const gossip::statistics stats = all_[i].statistics();
            tally_.bound("gaps for 100 entries", 100 * gaps / (stats.entries + 100), 250);
            tally_.bound("waiting datagrams", stats.outgoing, 500);
            tally_.bound("waiting pulls", stats.pulls_waiting, 500);
            tally_.bound("bytes in a relay buffer", stats.relay_bytes, plan_.relay_bytes);
        }
    }
    void count_faults() {
        tally_.count("lost datagrams", all_.net.counts().lost);
        tally_.count("datagrams beyond a link's rate", all_.net.counts().congested);
        for (std::size_t i = 0; i < all_.net.size(); ++i) {
            const gossip::statistics stats = all_[i].statistics();
            tally_.count("items dropped from a relay buffer", stats.dropped_relay_items);
            tally_.count("transfers", stats.state_transfers);
            tally_.count_if("joins without a transfer", i >= 3 && stats.state_transfers == 0);
            tally_.count("sweeps", stats.sweeps);
            tally_.count("sweeps given up", stats.sweeps_given_up);
        }
    }

    gossip::random random_;
    busy_plan plan_;
    cluster all_;
    busy_tally& tally_;
    gossip::time_point start_ = all_.net.now();
};

template <class Member>
void play_schedules() {
    busy_tally tally;
    tally.play(16, [&](std::uint64_t seed) { schedule<Member>(seed, tally).run(); });
}

TEST_CASE("engines that are replaced under steady writes lose no key and no removal") {
    play_schedules<gossip::engine<step_states::chosen_state>>();
}

TEST_CASE("replicas that are replaced under steady writes lose no key and no removal") {
    play_schedules<gossip::replica<step_states::chosen_state, short_logs>>();
}

TEST_CASE_TEMPLATE("members of a spanning tree are replaced, and lose no key and no removal",
                   Member, gossip::engine<step_states::chosen_state>,
                   gossip::replica<step_states::chosen_state, short_logs>) {
    busy_tally tally;
    for (const std::uint64_t seed : seed_range(3)) {
        INFO("JOINERY_SEED=" << seed);
        schedule<Member> crowded(seed, tally);
        CHECK_NOTHROW(crowded.run(6));
        // The default seeds must use the tree. Some others hardly do.
        if (std::getenv("JOINERY_SEED") == nullptr) CHECK(crowded.items_by_tree() > 100);
    }
}

} // namespace busy_schedules_test
