// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the job aggregates: as CRDTs for the consumer, and as plain values for the oracle.

#include <crdt/g_counter.hpp>
#include <crdt/g_set.hpp>
#include <wire/hash.hpp>

#include <boost/hana/define_struct.hpp>

#include <cstdint>
#include <set>
#include <string>

namespace consumer_simulation {

/// Differs between calls, so that the sum tells which of them a window has.
std::uint64_t checksum_of(std::uint32_t group, const auto& call) {
    const std::uint64_t place = joinery::wire::mix(group * 256U + call.source, call.offset);
    return joinery::wire::mix(place, static_cast<std::uint64_t>(call.time)) % 1'000'000;
}

struct plain_totals {
    BOOST_HANA_DEFINE_STRUCT(plain_totals, (std::uint64_t, calls), (std::uint64_t, checksum),
                             (std::set<std::string>, users));
    friend bool operator==(const plain_totals&, const plain_totals&) = default;

    void add(std::uint32_t group, const auto& call) {
        ++calls;
        checksum += checksum_of(group, call);
        users.insert(call.key);
    }
};

struct totals {
    BOOST_HANA_DEFINE_STRUCT(totals, (joinery::crdt::g_counter, calls),
                             (joinery::crdt::g_counter, checksum),
                             (joinery::crdt::g_set<std::string>, users));
    friend bool operator==(const totals&, const totals&) = default;
};
/// The new field counts the calls of this program.
struct canary_totals {
    BOOST_HANA_DEFINE_STRUCT(canary_totals, (joinery::crdt::g_counter, calls),
                             (joinery::crdt::g_counter, checksum),
                             (joinery::crdt::g_set<std::string>, users),
                             (joinery::crdt::g_counter, canary_calls));
    friend bool operator==(const canary_totals&, const canary_totals&) = default;
};

void add_call(auto& to, joinery::crdt::replica_id self, std::uint32_t group, const auto& call) {
    to.calls.increment(self);
    to.checksum.increment(self, checksum_of(group, call));
    to.users.add(self, call.key);
    if constexpr (requires { to.canary_calls; }) to.canary_calls.increment(self);
}
plain_totals plain(const auto& all) {
    return {static_cast<std::uint64_t>(all.calls.value()),
            static_cast<std::uint64_t>(all.checksum.value()),
            {all.users.begin(), all.users.end()}};
}

} // namespace consumer_simulation
