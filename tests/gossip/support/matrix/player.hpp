// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cluster.hpp"

#include <iostream>

namespace gossip_matrix {

/// Plays one scene: the warm-up, the ramp, the measured writes, and the wait for equal states.
/// Invariant  the seed decides the run. When a write is requested, and of which member, does not
///            depend on the release.
class player {
public:
    player(scene script, std::vector<release> releases)
        : scene_(std::move(script)), cluster_(net_, given_, history_, std::move(releases)) {}
    player(const player&) = delete;
    player& operator=(const player&) = delete;

    result play() && {
        warm_up();
        for (const action& each : scene_.actions)
            plan(begin_ + each.at, [this, &each] { cluster_.apply(each); });
        if (given_.rate > 0) request_writes();
        run_until(begin_ - 1ns);

        for (std::size_t node = 0; node < given_.nodes; ++node) net_.engine(node).sent = {};
        const named_numbers before = cluster_.statistics();
        if (given_.trace > 0s) plan(begin_ + given_.trace, [this, before] { trace(before); });
        run_until(end_ + 1ms * static_cast<std::int64_t>(given_.clump));
        while (!has_converged() && now() < end_ + given_.timeout) run_until(now() + 10ms);

        result_.totals["settle"] = in_ms(now() - end_);
        result_.totals["diverged"] = has_converged() ? 0 : 1;
        result_.statistics = statistics_since(before);
        count_traffic();
        std::vector<const view*> views;
        for (const process* each : cluster_.processes()) views.push_back(&each->shown());
        history_.close(views);
        result measured = result_;
        measured.latencies["detect"] = await_detection();
        return measured;
    }

private:
    duration now() const { return net_.now().time_since_epoch(); }

    void plan(duration at, std::function<void()> step) { agenda_.emplace(at, std::move(step)); }

    void run_until(duration limit) {
        const auto advance_to = [&](duration at) { net_.run_for(std::max(at - now(), 0ns)); };
        while (!agenda_.empty() && agenda_.begin()->first <= limit) {
            const auto due = agenda_.extract(agenda_.begin());
            advance_to(due.key());
            due.mapped()();
        }
        advance_to(limit);
    }

    void warm_up() {
        for (std::size_t node = 0; node < given_.nodes; ++node)
            plan(now() + times(fraction(random_), 1s), [this, node] { cluster_.start(node); });
        plan(now() + 2s,
             [this] { net_.engine(0).running()->request_burst(given_.preload, now()); });
        run_until(now() + given_.warmup);
        cluster_.end_warmup();
    }

    /// A Poisson process of clumps.
    void request_writes() {
        if (now() >= end_) return;
        const std::size_t node = random_.below(given_.writers != 0 ? given_.writers : given_.nodes);
        for (std::size_t index = 0; index < given_.clump; ++index)
            plan(now() + 1ms * static_cast<std::int64_t>(index),
                 [this, node] { cluster_.request_write(node); });
        const double mean_gap = static_cast<double>(given_.clump) / given_.rate;
        const duration gap = times(-std::log(1 - fraction(random_)) * mean_gap, 1s);
        plan(now() + std::max(gap, 1ns), [this] { request_writes(); });
    }

    bool has_converged() const {
        std::set<std::uint64_t> digests;
        for (const process* each : cluster_.processes()) {
            if (each->has_work_left()) return false;
            digests.insert(each->node().digest());
        }
        return digests.size() <= 1;
    }

    /// Returns the times until kills were noticed. One that never is counts until the timeout.
    histogram await_detection() {
        const auto is_pending = [&] {
            bool is_any = false;
            history_.for_each_unnoticed_kill([&](duration) { is_any = true; });
            return is_any;
        };
        while (is_pending() && now() < end_ + given_.timeout) run_until(now() + 100ms);
        histogram detect = result_.latencies["detect"];
        history_.for_each_unnoticed_kill([&](duration killed) { detect.add(now() - killed); });
        return detect;
    }

    void count_traffic() {
        const auto writes =
            static_cast<double>(std::max<std::size_t>(history_.measured_writes(), 1));
        const auto receivers = static_cast<double>(given_.nodes - 1);
        named_numbers& totals = result_.totals;
        totals["writes"] = writes;
        for (std::size_t node = 0; node < given_.nodes; ++node) {
            const traffic& sent = cluster_[node].sent;
            totals["datagrams"] += sent.datagrams;
            totals["bytes"] += sent.bytes / writes / receivers;
            totals["cross_zone_bytes"] += sent.cross_zone_bytes / writes;
            totals["busiest_bytes"] = std::max(totals["busiest_bytes"], sent.bytes / writes);
        }
    }

    /// Only those that have changed.
    named_numbers statistics_since(const named_numbers& before) const {
        named_numbers changes = cluster_.statistics();
        for (const auto& [name, count] : before) changes[name] -= count;
        std::erase_if(changes, [](const auto& each) { return each.second == 0; });
        return changes;
    }

    void trace(const named_numbers& before) {
        std::cerr << in_ms(now() - begin_) / 1000 << " s:";
        for (const auto& [name, count] : statistics_since(before))
            std::cerr << ' ' << name << '=' << count;
        std::cerr << '\n';
        plan(now() + given_.trace, [this, sums = cluster_.statistics()] { trace(sums); });
    }

    scene scene_;
    const options& given_ = scene_.given;
    joinery::gossip::random random_{~std::uint64_t{given_.seed}};
    network net_{given_.seed};
    duration begin_ = now() + given_.warmup + given_.ramp;
    duration end_ = begin_ + given_.seconds;
    result result_;
    ledger history_{result_, begin_, given_.member};
    cluster cluster_;
    std::multimap<duration, std::function<void()>> agenda_;
};

/// Plays a line such as "nodes=5 seed=3 1:kill:hub".
inline result play(const std::string& line, std::vector<release> releases) {
    return player(parse_scene(line), std::move(releases)).play();
}

} // namespace gossip_matrix
