// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "demo_workers.hpp"

#include <joinery/gossip/random.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <set>
#include <string>
#include <utility>

namespace cluster {

// What happens to the workers of a demo, one thing after the other; each is told. `meanwhile` is called
// all the time.
class demo_story {
public:
    using clock = std::chrono::steady_clock;

    demo_story(
        demo_workers& workers, std::size_t partitions, std::uint64_t seed,
        std::chrono::seconds limit, std::function<void()> meanwhile = [] {})
        : workers_(workers),
          partitions_(partitions),
          chance_(seed),
          started_(clock::now()),
          limit_(limit),
          meanwhile_(std::move(meanwhile)) {}

    void start(std::size_t count) {
        workers_.add(count);
        until_settled();
        say("STARTED   " + std::to_string(count) + " workers share out " +
            std::to_string(partitions_) + " partitions");
    }
    void join(std::size_t count) {
        workers_.add(count);
        say("RESCALE   " + std::to_string(count) + " more workers join");
        until_settled();
        say("PLACED    " + std::to_string(workers_.size()) + " workers count now");
    }

    // Waits for a part of the input, in percent, that chance takes between these.
    void until_counted(unsigned least, unsigned most) {
        until_counted(static_cast<double>(least + chance_.below(most - least)));
    }

    // Kills a worker and starts it again, after others have gone on with its partitions or at once.
    void lose_one(bool with_disk, bool stays_away) {
        const std::size_t i = anybody_new();
        workers_.kill(i, with_disk);
        say("KILLED    " + name(i) + " by SIGKILL" + (with_disk ? ", and its disk is lost" : ""));
        if (stays_away) {
            until_settled();
            say("TAKEOVER  others go on with its partitions");
        }
        workers_.restart(i);
        say("RESTART   " + name(i) +
            (with_disk ? " comes back with an empty disk"
                       : " comes back with what is on its disk"));
        until_settled();
        say("RESUMED   " + name(i) + " counts " + std::to_string(workers_.at(i).partitions.size()) +
            " of " + std::to_string(partitions_) + " partitions");
    }
    void cut_one_off() {
        const std::size_t lonely = anybody_new();
        workers_.command(lonely, "cut");
        say("CUT OFF   " + name(lonely) + " lives, but no message reaches it or leaves it");
        until_counted(percent(workers_.counted()) + 15);
        workers_.command(lonely, "heal");
        say("HEALED    " + name(lonely) + " is heard again");
        until_settled();
    }

    // The input may end now: waits until all workers have finished.
    void finish() {
        workers_.command_all("finish");
        until([&] {
            return workers_.all([](const worker_view& each) { return !each.process->running(); });
        });
        say("DONE      everything is counted and stable, and all workers know it");
    }

    // Throws failure if that takes longer than the limit of the demo.
    template <class Condition>
    void until(Condition holds) {
        for (;;) {
            listen();
            if (holds()) return;
            if (clock::now() >= next_line_) tell_progress();
            if (clock::now() - started_ > limit_)
                throw failure("the workers did not come to an end");
        }
    }

    // People can read a line a second: what happens next waits for it.
    void say(const std::string& what) {
        const double seconds = std::chrono::duration<double>(clock::now() - started_).count();
        while (clock::now() < next_line_) listen();
        std::printf("%4.0f s  %s\n", seconds, what.c_str());
        std::fflush(stdout);
        next_line_ = clock::now() + std::chrono::seconds(1);
    }

private:
    // Somebody to whom nothing has happened yet.
    std::size_t anybody_new() {
        for (;;) {
            const std::size_t each = chance_.below(workers_.size());
            if (met_.insert(each).second) return each;
        }
    }
    std::string name(std::size_t i) const { return workers_.at(i).name; }

    double percent(std::uint64_t records) const {
        const std::uint64_t all = workers_.records();
        if (all == 0) return workers_.all_counted(partitions_) ? 100 : 0;
        return 100 * static_cast<double>(std::min(records, all)) / static_cast<double>(all);
    }
    // Or all that may be counted yet.
    void until_counted(double part) {
        until([&] {
            const bool waits = workers_.all_counted(partitions_) &&
                               workers_.all([](const auto& each) { return each.held; });
            return waits || percent(workers_.counted()) >= part;
        });
    }
    // For a second: a worker that has just met the others does not take its partitions at once.
    void until_settled() {
        auto since = clock::now();
        until([&] {
            if (!workers_.settled(partitions_)) since = clock::now();
            return clock::now() - since > std::chrono::seconds(1);
        });
    }

    void listen() {
        workers_.listen();
        meanwhile_();
    }
    void tell_progress() {
        char text[100];
        std::snprintf(text, sizeof text,
                      "%3.0f %% counted, %3.0f %% stable, %zu of %zu workers run",
                      percent(workers_.counted()), percent(workers_.stable()), workers_.running(),
                      workers_.size());
        say(text);
    }

    demo_workers& workers_;
    std::size_t partitions_;
    joinery::gossip::random chance_;
    std::set<std::size_t> met_; // workers to which something has happened
    clock::time_point started_;
    clock::time_point next_line_;
    std::chrono::seconds limit_;
    std::function<void()> meanwhile_;
};

} // namespace cluster
