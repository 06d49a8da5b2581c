// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_cluster.hpp"

#include <gossip/replica.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// Replicas whose writers never stop, and the scenes that tests and benchmarks play with them.
namespace steady_load {

using namespace std::chrono_literals;
namespace gossip = joinery::gossip;
using std::chrono::milliseconds;

struct workload {
    std::size_t keys = 200;
    std::size_t value_bytes = 100;
    std::size_t rate = 0; // overwrites a second, by all ready members together
    milliseconds one_way = 5ms;
    std::uint64_t uplink = 0; // bytes a second, behind a queue of 100 ms; 0: unlimited
    std::size_t bulk_bytes = gossip::config{}.bulk_bytes;
    std::size_t relay_bytes = gossip::config{}.relay_bytes;
    std::uint64_t seed = 1;
};

// Starts with three members. State::values is an or_map of strings to mv_registers of strings.
template <class State>
struct cluster : gossip_test::replica_cluster<gossip::replica<State>> {
    workload load;
    std::optional<std::size_t> reader; // a member that does not write
    std::function<void(std::size_t node, gossip::ticket)> on_write = [](auto, auto) {};
    std::function<void()> on_step = [] {};

    explicit cluster(const workload& given) : cluster::replica_cluster(given.seed), load(given) {
        this->expect = 3;
        this->seeds = {"n0", "n1", "n2", "n3"};
        this->net.set_faults({0, 0, load.one_way, load.one_way});
        this->configure = [this](gossip::config& settings) {
            settings.bulk_bytes = load.bulk_bytes;
            settings.relay_bytes = load.relay_bytes;
        };
        this->add(3);
        this->run(3s);
        for (std::size_t key = 0; key < load.keys; ++key) write(key % 3, std::to_string(key));
        this->run(15s);
        for (std::size_t node = 0; node < 3 && load.uplink != 0; ++node)
            this->net.lines().bandwidth(node, load.uplink, load.uplink / 10);
        this->each_step = [this] { step_writers(); };
    }
    cluster(const cluster&) = delete;
    cluster& operator=(const cluster&) = delete;

    const auto& values(std::size_t node) const { return this->net.engine(node).state().values; }
    bool all_have(const std::string& key) const {
        for (std::size_t node = 0; node < this->net.size(); ++node)
            if (this->net.running(node) && !values(node).contains(key)) return false;
        return true;
    }
    gossip::ticket write(std::size_t node, const std::string& key) {
        return write(node, key, load.value_bytes);
    }
    gossip::ticket write(std::size_t node, const std::string& key, std::size_t bytes) {
        const auto assign = [&](auto& value, auto self) {
            return value.assign(self, std::string(bytes, 'x'));
        };
        return (*this)[node].update(
            &State::values, [&](auto& all, auto self) { return all.update(self, key, assign); });
    }
    gossip::ticket erase(std::size_t node, const std::string& key) {
        return (*this)[node].update(&State::values,
                                    [&](auto& all, auto self) { return all.erase(self, key); });
    }
    double now() const {
        return std::chrono::duration<double>(this->net.now().time_since_epoch()).count();
    }
    double seconds_until(const std::function<bool()>& is_done, milliseconds longest) {
        const double start = now();
        this->run_until(is_done, longest);
        return now() - start;
    }
    void heal_until_met(std::size_t node) {
        this->net.heal();
        this->run_until([&] { return (*this)[node].live_count() != 0; }, 60s);
    }

private:
    void step_writers() {
        std::vector<std::size_t> writers;
        for (std::size_t node = 0; node < this->net.size(); ++node)
            if (this->net.running(node) && node != reader && (*this)[node].caught_up())
                writers.push_back(node);
        for (owed_ += load.rate; owed_ >= 100; owed_ -= 100) { // a step is 10 ms
            const std::size_t node = writers.at(this->chance.below(writers.size()));
            on_write(node, write(node, std::to_string(this->chance.below(load.keys))));
        }
        on_step();
    }

    std::size_t owed_ = 0;
};

// Writes five new keys a second, and times each until all members have it.
template <class State>
class probes {
public:
    explicit probes(cluster<State>& all) : all_(all) {}

    void step() {
        std::erase_if(open_, [&](std::size_t number) {
            written_[number].delay = all_.now() - written_[number].time;
            return all_.all_have(key(number));
        });
        if (steps_++ % 19 != 0) return; // out of step with the gossip interval
        all_.write(written_.size() % 3, key(written_.size()), 100); // too large to be pushed
        open_.push_back(written_.size());
        written_.push_back({all_.now(), 0});
    }
    double median_delay(double from, double to) const {
        std::vector<double> delays;
        for (const probe& each : written_)
            if (each.time >= from && each.time < to) delays.push_back(each.delay);
        std::sort(delays.begin(), delays.end());
        return delays.at(delays.size() / 2);
    }
    double last_arrival(double written_before) const {
        double last = 0;
        for (const probe& each : written_)
            if (each.time < written_before) last = std::max(last, each.time + each.delay);
        return last;
    }

private:
    struct probe {
        double time, delay;
    };
    static std::string key(std::size_t number) { return "probe" + std::to_string(number); }

    cluster<State>& all_;
    std::vector<probe> written_;
    std::vector<std::size_t> open_;
    std::size_t steps_ = 0;
};

// The times are seconds since the sides have met.
struct recovery {
    double bytes_a_second = 0; // that a member sent before the partition
    double old_delay = 0;
    double delay_restored = 0; // from then on, the median of any 5 s is within twice the old one
    double writes_arrived = 0; // those of the partition
};

// One member is cut off for 20 s, and the cluster is then watched for `watched` seconds.
template <class State>
recovery recover_from_partition(const workload& load, int watched) {
    constexpr int window = 5;
    cluster<State> all(load);
    probes<State> timed(all);
    all.on_step = [&] { timed.step(); };
    all.run(5s);
    const std::uint64_t bytes = all.net.bytes_sent();
    all.run(10s);
    recovery result;
    result.bytes_a_second = static_cast<double>(all.net.bytes_sent() - bytes) / 30;
    result.old_delay = timed.median_delay(all.now() - 10, all.now() - 1);
    all.net.partition({{2}});
    all.run(20s);
    all.heal_until_met(2);
    const double met = all.now();
    all.run(std::chrono::seconds(watched));
    for (int end = window; end <= watched; ++end)
        if (timed.median_delay(met + end - window, met + end) > 2 * result.old_delay)
            result.delay_restored = end;
    result.writes_arrived = timed.last_arrival(met) - met;
    return result;
}

struct acknowledgement {
    double seconds = 0;
    bool is_overdue = false; // five seconds later
};

// One member is cut off, and each of its writers waits up to a minute for a majority. Times a new
// write of that member, two seconds after it has met both others again.
template <class State>
acknowledgement acknowledge_after_partition(const workload& load, milliseconds partition) {
    cluster<State> all(load);
    std::deque<std::pair<gossip::ticket, double>> waiting;
    const auto is_stored = [&](gossip::ticket of) {
        return all[2].acknowledged(of, gossip::by::majority_stored);
    };
    all.on_write = [&](std::size_t node, gossip::ticket ticket) {
        if (node == 2) waiting.emplace_back(ticket, all.now());
    };
    all.on_step = [&] {
        std::erase_if(waiting, [&](const auto& each) {
            return is_stored(each.first) || all.now() > each.second + 60;
        });
    };
    all.run(2s);
    all.net.partition({{2}});
    all.run(partition);
    all.net.heal();
    all.run_until([&] { return all[2].live_count() == 2; }, 60s);
    all.run(2s);
    const gossip::ticket fresh = all.write(2, "fresh");
    const double seconds = all.seconds_until([&] { return is_stored(fresh); }, 90s);
    all.run(5s);
    const auto counts = all[2].statistics().replica;
    return {seconds, counts && counts->majority_overdue != 0};
}

} // namespace steady_load
