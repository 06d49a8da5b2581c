// SPDX-License-Identifier: Apache-2.0
// One process of cluster.hpp: member CARTS ITEMS FOLDER NAME ADDRESS SEED EXPECT WEIGHT COPYSETS.
// Its client runs in the condition of host.run. It answers each line of its input with numbers.
#include "client.hpp"

#include <extras/host.hpp>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <set>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::bench::sharded {
namespace {

class member {
public:
    member(extras::host& machine, workload load, const shards::options& chosen)
        : host_(machine), load_(load), node_(machine.identity(), chosen), client_(node_, load) {}

    void run() {
        const std::jthread reader([this] { read_commands(); });
        host_.run(node_, [this] {
            if (has_command_ && obey()) {
                std::cout << '\n' << std::flush;
                has_command_ = false;
                has_command_.notify_one();
            }
            return false;
        });
    }

private:
    void read_commands() {
        for (std::string line; std::getline(std::cin, line);) {
            has_command_.wait(true);
            std::istringstream(line) >> verb_ >> job_.first >> job_.count >> job_.open >>
                job_.reads >> job_.copies >> job_.rate;
            const bool is_paced = verb_ == "run" && job_.rate != 0;
            has_command_ = true;
            for (host_.wake(); is_paced && has_command_; host_.wake())
                std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
        std::_Exit(0);
    }

    /// False as long as the command takes more turns.
    bool obey() {
        if (verb_ == "run") return work();
        if (verb_ == "settled") std::cout << is_settled(node_, host_.settings().expect);
        if (verb_ == "skipped") std::cout << node_.status().counters.pushes_skipped;
        if (verb_ == "only") choose_carts('n' + std::to_string(job_.first));
        if (verb_ == "cents") {
            std::uint64_t cents = 0;
            for_each_cart(node_, [&](auto, const cart& its) { cents += cents_of(its); });
            std::cout << cents;
        }
        return true;
    }
    bool work() {
        if (!std::exchange(is_working_, true)) client_.begin(job_);
        if (job_.rate != 0 && replicas::ns_of() >= sample_at_) {
            sample_at_ = replicas::ns_of() + 230'000'000; // out of step with the reports
            for (const shards::lag& each : node_.lags())
                ages_.push_back(static_cast<std::uint64_t>(each.age.count()));
        }
        if (!client_.advance()) return false;
        is_working_ = false;
        std::cout << client_.written << ' ' << client_.failed << ' '
                  << replicas::percentile(client_.times, 50) << ' '
                  << replicas::percentile(client_.times, 99) << ' '
                  << replicas::percentile(std::exchange(ages_, {}), 99);
        return true;
    }
    /// One for each shard that is routed to this member first.
    void choose_carts(const std::string& owner) {
        client_.only.clear();
        std::set<std::uint32_t> seen;
        for (std::uint64_t number = 0; number < load_.carts; ++number) {
            const std::uint32_t shard = node_.shard_of(workload::name(number));
            if (seen.insert(shard).second && node_.status(shard).owners.at(0) == owner)
                client_.only.push_back(workload::name(number));
        }
        std::cout << client_.only.size();
    }

    extras::host& host_;
    workload load_;
    cart_node node_;
    client client_;
    std::string verb_;
    job job_;
    std::atomic<bool> has_command_ = false; ///< and the loop's thread owns it
    bool is_working_ = false;
    std::uint64_t sample_at_ = 0;
    std::vector<std::uint64_t> ages_; ///< that lags() has given
};

} // namespace
} // namespace joinery::bench::sharded

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv, argv + argc);
    if (words.size() != 10) return 2;
    joinery::extras::host_settings settings;
    settings.data = words[3];
    settings.name = words[4];
    settings.listen = words[5];
    settings.seeds = {words[6]};
    settings.expect = std::stoull(words[7]);
    settings.takes_signals = false;
    const joinery::shards::options chosen{.weight = words[8] == "0" ? 0U : 1U,
                                          .copysets = words[9] == "1"};
    joinery::extras::host host(settings);
    host.on_event([](const joinery::gossip::event&) {});
    joinery::bench::sharded::member(host, {std::stoull(words[1]), std::stoull(words[2])}, chosen)
        .run();
}
