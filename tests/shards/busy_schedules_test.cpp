// SPDX-License-Identifier: Apache-2.0
// Every member is replaced while one is away, and the writers never stop.
// Has generated cases.
#include "../gossip/support/busy_tally.hpp"
#include "busy_cluster.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace busy_schedules_test {

using namespace std::chrono_literals;
namespace shards = joinery::shards;
using gossip_test::busy_tally;
using gossip_test::violation;
using shard_tests::board_cluster;
using shard_tests::busy_cluster;
using snapshots = std::vector<busy_cluster::snapshot>;

class schedule {
public:
    // Even seeds have spaces that take the bulk lane, and up to a second to send.
    schedule(std::uint64_t seed, busy_tally& tally)
        : random_(~seed),
          all_(seed, seed % 2 == 0 ? 70'000 : 100, random_.chance(1, 3)),
          tally_(tally) {}

    void run() {
        found();
        const auto absent = static_cast<std::size_t>(random_.below(4));
        send_away(absent);
        for (const std::size_t i : nodes_.all_but({absent})) replace(i);
        bring_back(absent);
        if (occurs("replaced on its return", 3)) replace(absent);
        await_spread();
        await_health();
        count_faults();
    }

private:
    static constexpr std::chrono::seconds longest_wait{60};

    static std::string name(std::size_t i) { return board_cluster::name(i); }
    bool occurs(const std::string& fault, std::uint64_t one_in) {
        return tally_.count_if(fault, random_.chance(1, one_in));
    }
    void pass_up_to(std::chrono::milliseconds most) {
        all_.pass(1ms * random_.below(static_cast<std::uint64_t>(most.count())));
    }
    std::vector<std::size_t> present() const {
        std::vector<std::size_t> members = all_.running();
        std::erase(members, away_);
        return members;
    }
    void limit_link(std::size_t i, std::uint64_t rate) {
        nodes_.net.lines().bandwidth(i, rate, rate / 4);
    }
    void connect(std::size_t i) {
        std::vector<std::string> seeds;
        for (const std::size_t other : all_.running())
            if (other != i) seeds.push_back(name(other));
        nodes_[i].set_seeds(seeds);
        limit_link(i, link_rate_);
    }

    void found() {
        REQUIRE(nodes_.settle());
        all_.pass(2s);
        all_.copies = 1 + static_cast<std::size_t>(random_.below(3));
        nodes_.net.set_faults({10 * static_cast<std::uint32_t>(random_.below(3)), 10, 1ms, 20ms});
        for (const std::size_t i : all_.running()) connect(i);
    }
    // A handoff needs all owners, so the absent member is unlisted.
    void send_away(std::size_t i) {
        away_ = i;
        if (occurs("down while away", 2)) shut_down(i);
        nodes_.net.partition({{i}});
        pass_up_to(3s);
        nodes_[present().front()].remove(name(i));
    }
    void bring_back(std::size_t i) {
        away_.reset();
        nodes_.net.heal();
        if (!nodes_.net.running(i)) nodes_.restart(i);
        connect(i);
        tally_.await(all_, "relisting", longest_wait, [&] {
            for (const std::size_t each : all_.running()) {
                const auto listed = nodes_[each].status().members;
                if (std::ranges::count(listed, true, &shards::member_status::reachable) != 4)
                    return name(each);
            }
            return nodes_[i].caught_up() ? "" : name(i);
        });
    }
    void shut_down(std::size_t i) {
        nodes_[i].quiesce();
        tally_.await(all_, "quiet", 10s, [&] { return nodes_[i].is_quiet() ? "" : name(i); });
        nodes_[i].leave();
        all_.pass(80ms);
        nodes_.net.stop(i);
    }

    void replace(std::size_t leaver) {
        const snapshots sources = all_.snapshots(present());
        const std::size_t joiner = nodes_.add();
        connect(joiner);
        disturb();
        tally_.await(all_, "readiness", longest_wait,
                     [&] { return nodes_[joiner].caught_up() ? "" : name(joiner); });
        check_ready(joiner, sources);

        const snapshots held = all_.snapshots({leaver});
        nodes_[leaver].drain();
        disturb();
        tally_.await(all_, "drain", longest_wait,
                     [&] { return nodes_[leaver].drained() ? "" : name(leaver); });
        check_handed_off(held);
        if (occurs("dies before its goodbye", 2))
            nodes_.net.stop(leaver);
        else
            shut_down(leaver);
        nodes_[joiner].remove(name(leaver));
        check_bounds();
    }
    // For some seconds, a member may be cut off, or its link may be slower than the writes.
    void disturb() {
        pass_up_to(1s);
        const std::vector<std::size_t> members = present();
        const std::size_t victim = members[random_.below(members.size())];
        if (occurs("short partition", 5))
            nodes_.net.partition({{victim}, {away_.value_or(victim)}});
        else if (occurs("slow link", 5))
            limit_link(victim, 4000);
        else
            return;
        pass_up_to(6s);
        limit_link(victim, link_rate_);
        nodes_.net.heal();
        if (away_) nodes_.net.partition({{*away_}});
    }

    // Each complete copy has all that some other copy had when the member started.
    void check_ready(std::size_t joiner, const snapshots& sources) {
        std::map<std::string, bool> has_a_source;
        for (const auto& source : sources) {
            const std::uint32_t shard = nodes_[joiner].shard_of(source.space);
            if (nodes_[joiner].status(shard).grade == shards::grade::partial) continue;
            has_a_source[source.space] |= all_.missing(joiner, source).empty();
        }
        for (const auto& [space, has_one] : has_a_source)
            if (!has_one) throw violation(name(joiner) + " is ready, but lags in " + space);
    }
    void check_handed_off(const snapshots& held) {
        for (const auto& source : held) {
            const auto has_it = [&](std::size_t i) { return all_.missing(i, source).empty(); };
            if (std::ranges::count_if(present(), has_it) < 3)
                throw violation("a drain has left too few copies of " + source.space);
            handed_off_.push_back(source);
        }
    }
    // Each owner must get all that any member has now, or had when it left.
    void await_spread() {
        snapshots sources = all_.snapshots(all_.running());
        sources.insert(sources.end(), handed_off_.begin(), handed_off_.end());
        const std::size_t asked = all_.running().back();
        tally_.await(all_, "healing", longest_wait, [&] {
            for (; !sources.empty(); sources.pop_back()) {
                const std::uint32_t shard = nodes_[asked].shard_of(sources.back().space);
                for (const std::size_t owner : nodes_.owners(shard, asked)) {
                    std::string missing = all_.missing(owner, sources.back());
                    if (!missing.empty()) return missing;
                }
            }
            return std::string();
        });
    }
    // All copies are in place and current, and for three seconds pushes alone keep them so.
    // On a saturated link the coordinator can change often, and each change costs whole spaces.
    void await_health() {
        std::uint64_t mishaps = 0;
        auto last_mishap = nodes_.net.now();
        tally_.await(all_, "health", 2 * longest_wait, [&]() -> std::string {
            for (const std::size_t i : all_.running()) {
                const shards::status status = nodes_[i].status();
                if (status.current != status.owned) return name(i) + " has a stale copy";
                if (status.outgoing != 0) return name(i) + " has not handed off";
                if (status.queued_bytes > link_rate_) return name(i) + " has a backlog";
            }
            const std::uint64_t sum = all_.failed_writes + nodes_.sum(&shards::counters::pulls);
            if (std::exchange(mishaps, sum) != sum) last_mishap = nodes_.net.now();
            return nodes_.net.now() < last_mishap + 3s ? "writes fail, or need pulls" : "";
        });
    }

    void check_bounds() {
        for (const std::size_t i : all_.running())
            tally_.bound("queued bytes", nodes_[i].status().queued_bytes, 30 * link_rate_);
        // Copies take writes in causal order.
        for (const auto& copy : all_.snapshots(all_.running()))
            for (const auto& [path, field] : copy.dots)
                for (const auto& run : field.seen.intervals())
                    if (run.first != 1) throw violation("the context of " + path + " has a gap");
    }
    void count_faults() {
        tally_.count("lost datagrams", nodes_.net.counts().lost);
        tally_.count("datagrams beyond a link's rate", nodes_.net.counts().congested);
        tally_.count("skipped pushes", nodes_.sum(&shards::counters::pushes_skipped));
        tally_.count("failed writes", all_.failed_writes);
        tally_.count("pulls", nodes_.sum(&shards::counters::pulls));
        tally_.count("handoffs", nodes_.sum(&shards::counters::handoffs));
        tally_.count("compactions", nodes_.sum(&shards::counters::compactions));
    }

    joinery::gossip::random random_;
    busy_cluster all_;
    board_cluster& nodes_ = all_.nodes;
    busy_tally& tally_;
    std::uint64_t link_rate_ = 75'000U << random_.below(3); // bytes a second
    std::optional<std::size_t> away_;
    snapshots handed_off_;
};

TEST_CASE("owners that are replaced under steady writes lose no key and no removal") {
    busy_tally tally;
    tally.play(16, [&](std::uint64_t seed) { schedule(seed, tally).run(); });
}

TEST_CASE("stand-ins that take turns do not fill a queue with copies of one space") {
    if (joinery_test::share_of(100U) < 100) return; // it takes a minute under the sanitizers
    busy_tally tally;
    CHECK_NOTHROW(schedule(256, tally).run());
}

} // namespace busy_schedules_test
