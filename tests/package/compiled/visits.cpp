// SPDX-License-Identifier: Apache-2.0
#include "visits.hpp"

#ifndef JOINERY_COMPILED
#error "joinery::compiled_gossip does not define its macro"
#endif

visits three_visits() {
    visits made({.name = "anna"}, 1);
    made.update([](auto& count, auto me) { return count.increment(me, 3); });
    return made;
}
