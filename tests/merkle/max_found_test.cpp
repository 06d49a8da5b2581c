// SPDX-License-Identifier: Apache-2.0
// options::max_found bounds what one frame reports, and never stops a session.
#include "session.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace max_found_test {

using namespace merkle_test;
using index = merkle::keyed_index;
using state = merkle::reconciler<index>::state;

scenario limited_to(std::size_t max_found) {
    scenario how;
    how.asker.max_found = how.answerer.max_found = max_found;
    how.asker.max_rounds = 2000;
    return how;
}

void check_session(two_sides<index>& sides, std::size_t max_found) {
    CAPTURE(max_found);
    const auto result = reconcile(sides, limited_to(max_found));
    CHECK(result.status == state::done);
    CHECK(result.found_a == sides.only_a());
    CHECK(result.found_b == sides.only_b());
    CHECK(result.most_found <= std::max<std::size_t>(max_found, 48));
}

TEST_CASE("any max_found finds all entries that an empty index lacks") {
    for (const std::size_t max_found : {0U, 1U, 48U, 100U, 1000U}) {
        two_sides<index> download, upload;
        download.fill(0, 0, 3000, 0);
        upload.fill(0, 3000, 0, 0);
        check_session(download, max_found);
        check_session(upload, max_found);
    }
}

TEST_CASE("a frame of lists reports at most max_found differences") {
    two_sides<index> sides;
    sides.fill(1500, 0, 28'500, 0);
    check_session(sides, 4096);
    check_session(sides, 500);
}

TEST_CASE("a frame of cells reports at most max_found differences") {
    two_sides<index> sides;
    sides.fill(10'000, 300, 300, 100);
    check_session(sides, 48);
}

TEST_CASE("a group that outgrows max_found after it was listed is still compared") {
    for (int moment = 1; moment < 12; ++moment) {
        CAPTURE(moment);
        two_sides<index> sides;
        sides.fill(0, 40, 20, 0);
        const auto expected = sides.only_b();
        scenario how = limited_to(48);
        how.between = [&, step = 0]() mutable {
            if (++step != moment) return;
            for (std::uint64_t i = 100; i < 300; ++i) sides.b.set(id_of(i), version_of(i));
        };
        const auto result = reconcile(sides, how);
        CHECK(result.status == state::done);
        CHECK(std::ranges::includes(result.found_b, expected));
    }
}

} // namespace max_found_test
