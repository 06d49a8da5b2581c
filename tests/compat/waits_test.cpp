// SPDX-License-Identifier: Apache-2.0
// Today's headers continue from what write_waits.hpp stored with each release from 0.8 on.
#include <doctest/doctest.h>

#include "releases.hpp"
#include "waits.hpp"
#include "write_waits.hpp"

namespace waits_test {

using namespace compat;

const releases& stored() {
    static const releases all(waits_writer::write,
                              {"1-e47f36e", "2-a92114e", "2-5d1d1d3", "2-42f7173a", "2-1e6d69e7",
                               "2-c20d7678", "2-439bc3f9"});
    return all;
}

/// Releases 0.8 and 0.9 wrote their data with the option watermark_needs_two_records.
bool awaits_second_record(const path& release) {
    return release.filename() == "2-b3e22f32" || release.filename() == "2-419aaa98";
}

TEST_CASE("a consumer keeps its periods, its inputs' times, its drop, and windows of two sizes") {
    stored().for_each([](const path& release) {
        const extras_test::scratch place;
        const path folder = copy_of(release / "waits", place);
        waiting_worker<wider_totals> worker(folder, quiet_topic({10s, 70s, 80s, 130s, 250s}), 10ms);
        int calls_of_new_timer = 0;
        worker.loop.every(worker.period, [&](std::uint32_t) { ++calls_of_new_timer; });
        worker.start(2min);

        // The drop is not repeated, and the total has the field that the last worker lacked.
        worker.run_until([&] { return worker.loop.committed_total().is_here; });
        const wider_totals total = worker.loop.committed_total().value.value();
        REQUIRE(total.logins.value() == 5U);
        CHECK(total.letters.value() == 9U);

        // Only the stored timer owes a call for the outage.
        CHECK(worker.periodic_calls > calls_of_new_timer);

        // Without a new record, partition 1 follows the stored progress. That is 130 s if the last
        // record, at 250 s, awaits a second one.
        const int expected_windows = awaits_second_record(release) ? 2 : 3;
        worker.run_until([&] { return worker.closed_windows >= expected_windows; });
        CHECK(worker.closed_windows == expected_windows);

        worker.topic.logins[0][5] = {260s, "bob"};
        worker.run_until([&] { return worker.closed_windows == 3; });

        // Partition 1 still skips what lies before its start.
        worker.topic.logins[1] = {{0, {-10s, "cy"}}, {1, {270s, "cy"}}};
        worker.topic.is_complete = true;
        worker.run_until([] { return false; });
        CHECK(worker.loop.committed_total().value.value().logins.value() == 7U);
        CHECK(sinks(folder).run("SELECT at || ': ' || text || '\n' FROM output ORDER BY at") ==
              "0: 1 logins\n"
              "60: 2 logins\n"
              "120: 1 logins\n"
              "240: 3 logins\n");
    });
}

} // namespace waits_test
