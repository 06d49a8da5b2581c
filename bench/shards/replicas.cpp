// SPDX-License-Identifier: Apache-2.0
// What one would use without shards: each member has all carts in one gossip::replica.
#include "../replica/process.hpp"
#include "lockstep.hpp"
#include "simulated.hpp"

#include <crdt/g_map.hpp>
#include <gossip/replica.hpp>

#include <algorithm>
#include <string>

namespace joinery::bench::sharded {
namespace {

using carts = crdt::g_map<std::string, cart>;

class full_replicas final : public simulated {
public:
    full_replicas(std::size_t members, workload load) : load_(load) {
        while (all_.size() < members) all_.add(members);
        all_.run_for(std::chrono::seconds(10));
    }

    /// 256 at a time through each member in turn, acknowledged by its own disk.
    void write(std::uint64_t count) override {
        for (std::size_t at = 0; count > 0; at = (at + 1) % all_.size()) {
            gossip::ticket last;
            for (int left = 256; left > 0 && count > 0; --left, --count) last = add(all_[at]);
            all_.wake(at);
            while (!all_[at].acknowledged(last, gossip::by::here)) all_.step();
        }
        for (int left = 6000; !have_one_root(); --left) {
            replicas::require(left > 0, "the replicas stay different");
            all_.run_for(std::chrono::milliseconds(10));
        }
    }
    void run_for(std::chrono::milliseconds length) override { all_.run_for(length); }
    std::uint64_t bytes_sent() const override { return all_.bytes_sent; }
    bool is_exact() override {
        std::uint64_t cents = 0;
        all_[0].state().for_each([&](const auto&, const cart& each) { cents += cents_of(each); });
        return cents == writes_ && have_one_root();
    }

private:
    gossip::ticket add(gossip::replica<carts>& to) {
        const std::uint64_t number = writes_++;
        return to.update([&](carts& all, crdt::replica_id me) {
            return all.update(me, load_.cart_of(number), [&](cart& its, auto...) {
                return cart{its.items.add(me, load_.item_of(number)), its.cents.increment(me, 1)};
            });
        });
    }
    bool have_one_root() {
        for (std::size_t at = 1; at < all_.size(); ++at)
            if (all_[at].root() != all_[0].root()) return false;
        return true;
    }

    workload load_;
    lockstep<gossip::replica<carts>> all_;
    std::uint64_t writes_ = 0;
};

} // namespace

std::unique_ptr<simulated> simulate_replicas(std::size_t members, workload load) {
    return std::make_unique<full_replicas>(members, load);
}

} // namespace joinery::bench::sharded
