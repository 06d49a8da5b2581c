// SPDX-License-Identifier: Apache-2.0
#include <joinery/crdt/g_counter.hpp>

int main() {
    using namespace joinery;
    crdt::g_counter visits;
    visits.increment(crdt::replica_id::of("left", 1), 3);
    return wire::decode<crdt::g_counter>(wire::encode(visits)) == visits ? 0 : 1;
}
