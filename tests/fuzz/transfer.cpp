// SPDX-License-Identifier: Apache-2.0
// Wrong messages in the middle of a state transfer, and in the handover of a large estate.
#include "../gossip/support/handover_pair.hpp"
#include "engines.hpp"
#include "target.hpp"

#include <crdt/detail/shared/estate.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace transfer_target {

namespace {

using namespace std::chrono_literals;
namespace crdt = joinery::crdt;
namespace detail = joinery::gossip::detail;
using detail::handover_kind;
using gossip_test::handover_pair;
using gossip_test::shop_state;

// Each part is a message of kind 29 to 32, which engine 0 is told in the name of the other.
void disturb_transfers(fuzz::source& in) {
    static const fuzz::pair busy = fuzz::mid_transfer();
    fuzz::pair at = busy;
    fuzz::engine& told = at.both[0];
    for (unsigned n = 0; n < 16 && !in.empty(); ++n) {
        const std::uint8_t how = in.byte();
        const fuzz::view part = in.part();
        if (part.empty()) continue;
        fuzz::bytes message(part.begin(), part.end());
        message[0] = static_cast<std::byte>(29 + (std::to_integer<unsigned>(part[0]) + 3) % 4);
        const auto datagram = fuzz::sealed(at.both[1], message);
        const auto before = told.state();
        fuzz::bounded(datagram.size() + 64 * fuzz::max_datagram, 4, "memory of receive",
                      [&] { told.receive(fuzz::address_of(1), datagram, at.now); });
        fuzz::require(crdt::leq(before, told.state()), "the state shrank");
        at.run_for(50ms * (how % 4), (how & 4U) != 0);
    }
    const auto has_ended = [&] {
        const auto counts = told.statistics();
        return counts.state_transfers + counts.state_transfers_given_up != 0;
    };
    for (const auto end = at.now + 1min; !has_ended() || told.state() != at.both[1].state();
         at.run_for(250ms))
        fuzz::require(at.now < end, "a transfer does not end, or two engines do not agree");
    for (const auto& each : at.said)
        fuzz::require(each.bytes.size() <= fuzz::max_datagram, "a datagram above the limit");
    fuzz::require(told.statistics().out_of_memory == 0, "an exception");
}

void change(handover_pair& at, std::uint8_t how) {
    const std::uint32_t key = how / 4U % 16;
    if (how % 4 == 0) return at.put(key, 10);
    at.it.update(&shop_state::open, [&](auto& open, auto me) {
        return how % 4 == 1 ? open.remove(me, key) : open.add(me, key);
    });
}

// The true sums, of which some are changed; perhaps with a wrong length or id.
void say_sums(handover_pair& at, crdt::replica_id id, fuzz::source& in) {
    const auto sums = at.state.sum_estate(id);
    std::vector<std::uint64_t> words{id.value};
    words.insert(words.end(), sums.begin(), sums.end());
    for (std::size_t left = in.below(4); left > 0; --left)
        words[(in.byte() * std::size_t{3}) % words.size()] ^= in.byte();
    if (in.byte() >= 224) words.resize(in.byte() * std::size_t{3});
    at.say(handover_kind::sums, words);
}

// Updates that the taker gets, and some that it misses; then the steps of a conversation.
void disturb_handover(fuzz::source& in) {
    handover_pair at;
    const crdt::replica_id id = at.it.self();
    at.put(100, 17'000);
    for (const bool arrives : {true, false}) {
        at.takes_updates = arrives;
        for (std::size_t left = in.below(12); left > 0; --left) change(at, in.byte());
        at.run(6, 50ms);
    }
    const shop_state before = at.it.state();
    const std::uint8_t leaves_at = in.byte() % 8;
    bool is_forged = false;
    for (unsigned n = 0; n < 12 && !in.empty(); ++n, at.run(4, 10ms)) {
        if (n == leaves_at) at.it.quiesce();
        const std::size_t what = in.below(5);
        if (what == 0) at.say(handover_kind::offer);
        if (what == 1) at.say(handover_kind::want);
        if (what == 2) at.say(handover_kind::want_sums, {&id.value, 1});
        if (what == 3) say_sums(at, id, in);
        if (what == 4) at.say(in.part());
        is_forged = is_forged || what == 4;
    }
    fuzz::require(crdt::leq(before, at.it.state()), "the state shrank");
    if (is_forged) return;
    std::size_t given = 0;
    for (const auto& each : at.heard) {
        const auto parcel = detail::parcel::decoded(each);
        if (!parcel) continue;
        fuzz::require(++given == 1, "an id is given twice");
        if (parcel->waits_for_guard(at.state)) continue;
        fuzz::require(parcel->merge_into(at.parts(), at.state) &&
                          crdt::leq(crdt::estate(before, id), at.state.local.state().state),
                      "a parcel omits what its taker lacks");
    }
}

} // namespace

// Input: which of the two, and its steps.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    if (in.byte() % 2 == 0)
        disturb_transfers(in);
    else
        disturb_handover(in);
}

const fuzz::target target("transfer", run);

} // namespace transfer_target
