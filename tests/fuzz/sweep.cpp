// SPDX-License-Identifier: Apache-2.0
// Wrong records and messages for either side of a sweep.
#include "engines.hpp"
#include "target.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>

namespace sweep_target {

using namespace std::chrono_literals;
namespace detail = joinery::gossip::detail;

// Input: whether engine 0 is the client. Then steps: a byte, and a record or a whole message.
void run(const std::uint8_t* data, std::size_t size) {
    static const fuzz::pair busy = fuzz::mid_sweep();
    fuzz::source in(std::as_bytes(std::span(data, size)));
    fuzz::pair engines = busy;
    fuzz::engine& target = engines.both[0];
    const std::uint32_t nonce = 2 + in.byte() % 2U;
    std::uint64_t number = 0;
    for (unsigned step = 0; step < 32 && !in.empty(); ++step) {
        const std::uint8_t how = in.byte();
        const fuzz::view part = in.part();
        if (part.empty()) continue;
        fuzz::bytes message(part.begin(), part.end());
        if (how >= 224) {
            message[0] =
                static_cast<std::byte>(static_cast<unsigned>(detail::kind::sweep_chunk) + how % 3U);
        } else {
            message =
                detail::encode_message(detail::sweep_chunk{{nonce, number, number, 0, 1, part}});
            ++number;
        }
        const auto datagram = fuzz::sealed(engines.both[1], message);
        const auto before = target.state();
        fuzz::bounded(size + 64 * fuzz::max_datagram, 4, "memory of receive",
                      [&] { target.receive(fuzz::address_of(1), datagram, engines.now); });
        fuzz::require(joinery::crdt::leq(before, target.state()), "the state shrank");
        engines.run_for(50ms * (1 + how % 2), true);
    }
    for (const auto end = engines.now + 1min; target.state() != engines.both[1].state();
         engines.run_for(250ms))
        fuzz::require(engines.now < end, "two engines do not agree");
    for (const auto& each : engines.said)
        fuzz::require(each.bytes.size() <= fuzz::max_datagram, "a datagram above the limit");
    fuzz::require(target.statistics().out_of_memory == 0, "an exception");
}

const fuzz::target target("sweep", run);

} // namespace sweep_target
