// SPDX-License-Identifier: Apache-2.0
#include "hostile/newcomer.hpp"
#include "hostile/outsider.hpp"
#include "rows.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

// What outsiders and a lying member can do, in simulated time: no row depends on the machine.
namespace {

namespace bench = joinery::bench;
using namespace joinery::bench::hostile;

void of_outsiders(bench::rows& rows) {
    rows.section(
        {"states changed by an outsider that has all datagrams", "members displaced by it",
         "bytes to a silent address over those that named it"},
        [](bench::rows& into) {
            std::size_t changed = 0, displaced = 0;
            double drawn = 0;
            for (std::uint64_t seed = 1; seed <= 10; ++seed) {
                captured_line all(seed);
                changed += all.changed();
                displaced += all.displaced();
                drawn = std::max({drawn, all.drawn(), drawn_by_hints(seed)});
            }
            into.figure("states changed by an outsider that has all datagrams", "",
                        static_cast<double>(changed), {0, 0});
            into.figure("members displaced by it", "", static_cast<double>(displaced), {0, 0});
            into.figure("bytes to a silent address over those that named it", "x", drawn, {3, 3});
        });
}

void of_newcomers(bench::rows& rows) {
    rows.section({"time to join beside a member that stalls, over without it",
                  "time to join beside a member that floods, over without it"},
                 [](bench::rows& into) {
                     const double alone = mean_time_to_join(beside::nobody);
                     into.plain("time to join", "s", alone);
                     into.figure("time to join beside a member that stalls, over without it", "x",
                                 mean_time_to_join(beside::one_that_stalls) / alone, {2, 1.2});
                     into.figure("time to join beside a member that floods, over without it", "x",
                                 mean_time_to_join(beside::one_that_floods) / alone, {2, 1.2});
                 });
}

} // namespace

int main(int argc, char** argv) {
    bench::rows rows("hostile", bench::options::of(argc, argv));
    of_outsiders(rows);
    of_newcomers(rows);
    return rows.finish();
}
