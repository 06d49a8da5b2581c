// SPDX-License-Identifier: Apache-2.0
#include "state.hpp"

#include <joinery/crdt/or_set.hpp>
#include <joinery/gossip/engine.hpp>

#include <array>

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

using cart = crdt::or_set<std::string>;

namespace {

gossip::time_point time_of(shared_cart::clock::time_point now) {
    return gossip::time_point(now.time_since_epoch());
}

} // namespace

struct shared_cart::engine : gossip::engine<cart> {
    using gossip::engine<cart>::engine;
};

shared_cart::shared_cart(const std::string& address, const std::vector<std::string>& seeds)
    : engine_(std::make_unique<engine>(
          gossip::config{.name = address, .address = address, .seeds = seeds})) {}
shared_cart::~shared_cart() = default;

void shared_cart::add(const std::string& item) {
    engine_->update([&](cart& all, crdt::replica_id self) { return all.add(self, item); });
}
void shared_cart::remove(const std::string& item) {
    engine_->update([&](cart& all, crdt::replica_id self) { return all.remove(self, item); });
}
std::vector<std::string> shared_cart::items() const { return engine_->state().elements(); }

std::vector<shared_cart::datagram> shared_cart::turn(clock::time_point now, const std::string& from,
                                                     std::span<const std::byte> bytes) {
    if (!bytes.empty()) engine_->receive(from, bytes, time_of(now));
    if (engine_->next_deadline() <= time_of(now)) engine_->tick(time_of(now));
    std::vector<datagram> out;
    std::array<std::byte, 1400> buffer{}; // config::max_datagram
    while (const auto next = engine_->poll_outgoing(buffer))
        out.push_back({next->to, {buffer.begin(), buffer.begin() + next->size}});
    return out;
}
shared_cart::clock::time_point shared_cart::next() const {
    return clock::time_point(engine_->next_deadline().time_since_epoch());
}
