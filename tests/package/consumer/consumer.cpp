// SPDX-License-Identifier: Apache-2.0
// An application that has headers named like Joinery's and declares ordinary names.
#include <crdt.hpp>
#include <stream.hpp>
#include <wire.hpp>

#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/max_register.hpp>
#include <joinery/crdt/replica_id.hpp>

using counts = int;
using value = int;
int other, offset, part, each, id, item, size, now, result, key, from, to, next, all, name, at;

int main() {
    namespace crdt = joinery::crdt;
    crdt::g_counter visits;
    visits.increment(crdt::replica_id::of("left", 1), 3);

    // 128 bits arrive in gnu++23 too.
    crdt::max_register<crdt::uint128> most;
    most.assign(crdt::replica_id::of("left", 1), crdt::uint128{1} << 70U);
    const auto arrived = joinery::wire::decode<decltype(most)>(joinery::wire::encode(most));

    const int own = app::own_crdt + app::own_stream + app::own_wire;
    return visits.value() == static_cast<unsigned>(own) && arrived == most ? 0 : 1;
}
