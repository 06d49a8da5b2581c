// SPDX-License-Identifier: Apache-2.0
// A cluster of shards::node without I/O.
#include "client.hpp"
#include "lockstep.hpp"
#include "simulated.hpp"

#include <wire/codec.hpp>

#include <algorithm>
#include <deque>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace joinery::bench::sharded {
namespace {

class nodes final : public simulated_shards {
public:
    nodes(std::size_t members, std::size_t copies, workload load)
        : options_{.replicas = copies}, expect_(members), load_(load) {
        while (all_.size() < members) add_member();
        for (int left = 120; !is_settled(); --left) {
            replicas::require(left > 0, "a simulated cluster does not start");
            all_.run_for(std::chrono::seconds(1));
        }
    }

    /// With 768 open calls.
    void write(std::uint64_t count) override {
        const std::size_t members = all_.size();
        for (std::size_t at = 0; at < members; ++at) {
            const std::uint64_t part = (count + at) / members;
            clients_[at].begin({.first = std::exchange(writes_, writes_ + part),
                                .count = part,
                                .open = (768 + at) / members,
                                .partial = all_.split_at != 0});
        }
        for (bool is_done = false; !std::exchange(is_done, true); all_.step())
            for (std::size_t at = 0; at < members; ++at) {
                if (clients_[at].advance()) continue;
                is_done = false;
                all_.wake(at);
            }
        for (const client& each : clients_) replicas::require(each.failed == 0, "a write failed");
    }
    void run_for(std::chrono::milliseconds length) override { all_.run_for(length); }
    std::uint64_t bytes_sent() const override { return all_.bytes_sent; }
    bool is_exact() override {
        std::unordered_map<std::string_view, std::vector<const cart*>> copies;
        for (std::size_t at = 0; at < all_.size(); ++at)
            for_each_cart(all_[at], [&](auto name, auto& its) { copies[name].push_back(&its); });
        std::uint64_t cents = 0;
        for (const auto& [name, all] : copies) {
            const auto differs = [first = all[0]](const cart* each) { return *each != *first; };
            if (all.size() != options_.replicas || std::ranges::any_of(all, differs)) return false;
            cents += cents_of(*all[0]);
        }
        return cents == writes_;
    }

    void add_member() override {
        all_.add(expect_, options_);
        clients_.emplace_back(all_[all_.size() - 1], load_);
    }
    bool is_settled() override {
        for (std::size_t at = 0; at < all_.size(); ++at)
            if (!sharded::is_settled(all_[at], all_.size())) return false;
        return true;
    }
    void split_at(std::size_t member) override { all_.split_at = member; }
    std::uint64_t bytes_held(std::size_t member) override {
        std::uint64_t bytes = 0;
        for_each_cart(all_[member], [&](std::string_view name, const cart& its) {
            bytes += name.size() + wire::encode_nested(its).size();
        });
        return bytes;
    }

private:
    shards::options options_;
    std::size_t expect_;
    workload load_;
    lockstep<cart_node> all_;
    std::deque<client> clients_;
    std::uint64_t writes_ = 0;
};

} // namespace

std::unique_ptr<simulated_shards> simulate_shards(std::size_t members, std::size_t replicas,
                                                  workload load) {
    return std::make_unique<nodes>(members, replicas, load);
}

} // namespace joinery::bench::sharded
