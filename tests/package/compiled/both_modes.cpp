// SPDX-License-Identifier: Apache-2.0
#include "visits.hpp"

#ifdef JOINERY_COMPILED
#error "a private link to the compiled library has reached this unit"
#endif

int main() {
    const visits original = three_visits();
    visits copy = original;
    copy.update([](auto& count, auto me) { return count.increment(me, 1); });
    const bool are_apart = original.statistics().updates == 1 && copy.statistics().updates == 2;
    return are_apart && original.state().value() == 3 && copy.state().value() == 4 ? 0 : 1;
}
