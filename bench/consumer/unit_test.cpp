// SPDX-License-Identifier: Apache-2.0
#include "unit_test.hpp"

#include "totals.hpp"

#include <extras/consumer_driver.hpp>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

namespace joinery::bench::consumers {

void run_unit_test() {
    extras::consumer_driver<std::string, two_fields> test;
    extras::consumer_base<two_fields>& loop = test.loop();
    extras::test_topic& clicks = test.topic(4);
    const auto counts = test.state().table<std::string, std::uint64_t>(1);
    loop.read("clicks", clicks, [&](const extras::consumer_record& click) {
        if (++counts.update(click.group, click.key) == 3)
            test.output().emit(click.group, std::string(click.key));
        if (two_fields* part = loop.window(click.group, click.event_time))
            part->add(loop.id_of(click.group), click.key, 0);
    });
    loop.on_window(std::chrono::minutes(1),
                   [&](std::uint32_t group, stream::timestamp, const two_fields& all) {
                       test.output().emit(group, crdt::to_string(all.records.value()) + " by " +
                                                     std::to_string(std::lround(all.keys.value())));
                   });

    // The last four records close the first minute.
    for (std::uint32_t n = 0; n < 10; ++n)
        clicks.push(n % 4, {.key = "user" + std::to_string(n % 4),
                            .timestamp = stream::timestamp(std::chrono::seconds(10 * n))});
    test.commit();
    std::ranges::sort(test.rows());
    if (test.rows() != std::vector<std::string>{"6 by 4", "user0", "user1"})
        throw std::runtime_error("the test on the driver has other rows");
}

} // namespace joinery::bench::consumers
