// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "trial.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace sharded {

// The faults of one run, all decided by the seed. There are six tracks, which overlap; on each,
// one fault ends before the next begins. Times are in milliseconds.
class nemesis {
public:
    // With `may_erase`, one member may lose its disk.
    nemesis(trial& run, std::uint64_t seed, int length, bool may_erase)
        : run_(run), all_(run.all), chance_(seed), may_erase_(may_erase) {
        fill(&nemesis::partition, length);
        fill(&nemesis::stop, length);
        for (const auto track : {&nemesis::congest, &nemesis::skew, &nemesis::slow_disk})
            if (between(0, 1) == 0) fill(track, length);
        // Without its disk, a member cannot cancel its drain before it has the table again.
        if (between(0, 1) == 0 && !times.contains("disk-loss")) fill(&nemesis::drain, length);
    }

    std::map<std::string, std::uint64_t> times; // how often each fault was injected

    // Afterwards all members run, and nothing is wrong with them.
    void play() {
        const std::int64_t start = run_.record.now();
        for (const auto& [time, action] : plan_) {
            run_.until_time(start + time);
            action();
        }
    }

private:
    using group = std::vector<std::size_t>;
    static constexpr int everyone = members::founders;

    // The standard's distributions and shuffle differ between libraries.
    int between(int least, int most) {
        return least + static_cast<int>(chance_() % static_cast<unsigned>(most - least + 1));
    }
    group some(int count) {
        group all{0, 1, 2, 3, 4};
        for (std::size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[chance_() % i]);
        all.resize(static_cast<std::size_t>(count));
        return all;
    }
    void fill(void (nemesis::*track)(int, int), int length) {
        for (int from = between(0, 2000); from + 500 < length;) {
            const int to = std::min(from + between(800, 5000), length);
            (this->*track)(from, to);
            from = to + between(500, 2000);
        }
    }
    void at(int time, std::function<void()> action) { plan_.emplace(time, std::move(action)); }
    void announce(int from, int to, const std::string& fault, const group& hit) {
        std::string line = "fault " + fault + " for " + std::to_string(to - from) + " ms:";
        for (const std::size_t i : hit) line += " " + members::name(i);
        ++times[fault];
        at(from, [this, line] { run_.record.add(line); });
    }
    void afflict(int from, int to, const group& hit, const std::string& verb,
                 const std::string& values, const std::string& healthy) {
        for (const std::size_t i : hit) {
            at(from, [=, this] { all_.afflict(i, verb, values); });
            at(to, [=, this] { all_.afflict(i, verb, healthy); });
        }
    }

    void partition(int from, int to) {
        const group order = some(everyone);
        const int kind = between(0, 2);
        const auto middle = order.begin() + between(1, everyone - 1);
        const group left(order.begin(), middle), right(middle, order.end());
        const std::string fault = kind == 0 ? "partition" : kind == 1 ? "one-way" : "flapping";
        announce(from, to, fault, left);
        for (int begin = from; begin < to;) {
            const int end = kind == 2 ? std::min(begin + between(100, 800), to) : to;
            at(begin, [=, this] {
                for (const std::size_t i : left) all_.cut(i, right);
                for (const std::size_t i : right) all_.cut(i, kind == 1 ? group() : left);
            });
            at(end, [=, this] {
                for (const std::size_t i : order) all_.cut(i, {});
            });
            begin = end + between(100, 600);
        }
        // By then the members have reported what they have dropped.
        at(to + 400, [=, this] { run_.hits[fault] += std::exchange(run_.hits["cut"], 0); });
    }

    void stop(int from, int to) {
        const int kind = between(0, 5);
        if (kind <= 1) return pause(from, to);
        if (kind == 2) return kill(from, to, "blackout", some(everyone), 0);
        if (kind == 3 && std::exchange(may_erase_, false))
            return kill(from, to, "disk-loss", some(1), 0);
        kill(from, to, "cascade", some(between(1, everyone - 1)), (to - from) / 8);
    }
    // Their disks are slow just before, so that they die with calls open and writes not stored.
    void kill(int from, int to, const std::string& fault, const group& hit, int apart) {
        announce(from, to, fault, hit);
        int time = from + 300;
        for (const std::size_t i : hit) {
            const std::string slow = "disk " + std::to_string(between(0, 200));
            at(time - 300, [=, this] { all_.send(i, slow); });
            at(time, [=, this] {
                run_.hits[fault] += run_.calls.open_at(i);
                run_.kill(i);
                if (fault == "disk-loss") all_.erase_disk(i);
            });
            at(between(time, std::max(time, to)), [=, this] { all_.start(i); });
            time += between(0, apart);
        }
    }
    void pause(int from, int to) {
        const group hit = some(between(1, 2));
        announce(from, to, "pause", hit);
        for (const std::size_t i : hit) {
            at(from, [=, this] { all_.pause(i, true); });
            at(to, [=, this] {
                run_.hits["pause"] += run_.calls.open_at(i);
                all_.pause(i, false);
            });
        }
    }

    void congest(int from, int to) {
        const group hit = some(between(1, everyone));
        const int kinds = between(1, 7);
        const auto part = [&](int bit, const char* fault, int least, int most) {
            if ((kinds & bit) == 0) return std::string("0 ");
            announce(from, to, fault, hit);
            return std::to_string(between(least, most)) + " ";
        };
        std::string values = part(1, "loss", 5, 40);
        values += part(2, "delay", 10, 400);
        values += part(4, "rate-limit", 2'000, 20'000);
        afflict(from, to, hit, "congest", values, "0 0 0");
    }
    // Two wall clocks may differ by a little more than the minute that stamps may be ahead.
    void skew(int from, int to) {
        const group hit = some(between(1, 3));
        announce(from, to, "clock", hit);
        for (const std::size_t i : hit) {
            const int percent = between(0, 1) == 0 ? between(30, 100) : between(100, 300);
            const int jump = between(0, 1) == 0 ? 0 : between(100, 60'000);
            const int wall = between(-33'000, 33'000);
            at(from, [=, this] { all_.set_clock(i, percent, jump, wall); });
            at(to, [=, this] { all_.set_clock(i, 100, 0, 0); });
        }
    }
    void slow_disk(int from, int to) {
        const group hit = some(between(1, 3));
        const int ms = between(0, 3) == 0 ? between(500, 2500) : between(10, 200);
        announce(from, to, "slow-disk", hit);
        afflict(from, to, hit, "disk", std::to_string(ms), "0");
    }
    // Makes shards move, there and back.
    void drain(int from, int to) {
        const group hit = some(1);
        const std::string name = members::name(hit[0]);
        announce(from, to, "drain", hit);
        at(from, [=, this] { all_.send(hit[0], "drain " + name); });
        at(to, [=, this] { all_.afflict(hit[0], "undrain", name); });
    }

    trial& run_;
    members& all_;
    std::mt19937_64 chance_;
    bool may_erase_;
    std::multimap<int, std::function<void()>> plan_;
};

} // namespace sharded
