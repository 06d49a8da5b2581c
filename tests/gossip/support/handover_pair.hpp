// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_store.hpp"
#include "shop_replica.hpp"

#include <gossip/channels.hpp>
#include <gossip/detail/durable/parcel.hpp>
#include <gossip/detail/engine_core.ipp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace gossip_test {

// A replica that hands on ids, and a member that says on their channel what a test wants.
class handover_pair {
public:
    using bytes = std::vector<std::byte>;
    using handover_kind = joinery::gossip::detail::handover_kind;

    shop_replica it{identity_of("it")};
    joinery::gossip::detail::replica_state<shop_state> state{config_of(identity_of("other"))};
    std::vector<bytes> heard; // by the other, on the channel
    bool takes_updates = true;

    handover_pair()
        : core_(joinery::gossip::detail::engine_core::make(config_of(identity_of("other")), 1,
                                                           state)) {
        parts().peers.members.self.handover = joinery::gossip::detail::handover_flags::keeps_spares;
        run(20, std::chrono::milliseconds(50));
    }

    joinery::gossip::detail::engine_parts& parts() {
        return static_cast<joinery::gossip::detail::engine_core_impl<>&>(*core_).parts;
    }
    void put(std::uint32_t key, std::size_t length) {
        const auto stamp = it.next_stamp(1'700'000'000'000);
        it.update(&shop_state::names, [&](auto& names, auto me) {
            return names.put(me, stamp, key, std::string(length, 'v'));
        });
    }
    void say(std::span<const std::byte> message) {
        const auto& roster = parts().peers.roster();
        for (const auto each : roster.live()) channels_.send(roster.find(each)->known.id, message);
    }
    void say(handover_kind what, std::span<const std::uint64_t> words = {}) {
        joinery::wire::writer w;
        w.u8(static_cast<std::uint8_t>(what));
        for (const std::uint64_t each : words) w.fixed64(each);
        say(w.bytes());
    }

    void run(int steps, std::chrono::milliseconds step) {
        for (; steps > 0; --steps) {
            now_ += step;
            disk_.clock_ns += 10'000'000;
            it.tick(now_);
            disk_.sync(it, chance_);
            core_->tick(state, now_);
            channels_.tick(over_, now_);
            exchange();
        }
    }

private:
    struct transport {
        handover_pair& of;

        auto poll_message() const { return of.parts().handovers.poll(); }
        std::size_t room(joinery::crdt::replica_id to) const {
            return of.parts().handovers.room(of.parts().peers, to);
        }
        static void search_path(joinery::crdt::replica_id) {}
        auto seal(joinery::crdt::replica_id to, std::span<const std::byte> packet,
                  std::span<std::byte> buffer) const {
            return of.parts().handovers.seal(of.parts().peers, to, packet, buffer);
        }
    };

    static joinery::gossip::identity identity_of(const std::string& name) {
        joinery::gossip::identity who;
        who.name = who.address = name;
        who.seeds = {"it"};
        who.entropy.fill(static_cast<std::byte>(name.size()));
        who.hand_on_ids = true;
        return who;
    }
    void exchange() {
        const std::span buffer(buffer_);
        while (const auto out = core_->poll_outgoing(state, buffer))
            it.receive("other", buffer.first(out->size), now_);
        while (const auto out = channels_.poll_outgoing(over_, buffer))
            it.receive("other", buffer.first(out->size), now_);
        while (const auto out = it.poll_outgoing(buffer)) {
            const auto what = static_cast<joinery::gossip::detail::kind>(buffer[0]);
            if (takes_updates || !bears_state(what))
                core_->receive(state, "it", buffer.first(out->size), now_);
            channels_.receive(over_, now_);
        }
        while (auto event = channels_.poll())
            if (!event->bytes.empty()) heard.push_back(std::move(event->bytes));
    }

    std::unique_ptr<joinery::gossip::detail::engine_core> core_;
    joinery::gossip::channels channels_{1};
    transport over_{*this};
    simulated_store disk_;
    joinery::gossip::random chance_{1};
    joinery::gossip::time_point now_;
    bytes buffer_ = bytes(2000);
};

} // namespace gossip_test
