// SPDX-License-Identifier: Apache-2.0
// A repair between two engines into which wrong messages are thrown: they end in sync.
#include "engines.hpp"
#include "target.hpp"

namespace repair_target {

using namespace std::chrono_literals;

// Input: parts, each a message that engine 0 is told in the name of the other. What a member says
// of itself is believed, a goodbye too, so that none of these is about membership.
void run(const std::uint8_t* data, std::size_t size) {
    static const fuzz::pair busy = fuzz::mid_life();
    fuzz::pair at = busy;
    fuzz::source in(std::as_bytes(std::span(data, size)));
    for (unsigned n = 0; n < 8 && !in.empty(); ++n) {
        const std::uint8_t how = in.byte();
        const auto message = in.part();
        if (!message.empty() &&
            !is_membership(static_cast<fuzz::gossip::detail::kind>(message.front())))
            at.both[0].receive(fuzz::address_of(1), fuzz::sealed(at.both[1], message), at.now);
        at.run_for(50ms * (how % 4));
    }
    for (unsigned seconds = 0; seconds < 60; ++seconds) {
        at.run_for(1s);
        if (fuzz::wire::encode(at.both[0].state()) == fuzz::wire::encode(at.both[1].state()))
            return;
    }
    fuzz::require(false, "two engines do not agree after a minute");
}

const fuzz::target target("repair", run);

} // namespace repair_target
