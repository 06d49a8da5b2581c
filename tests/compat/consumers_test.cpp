// SPDX-License-Identifier: Apache-2.0
// Today's headers continue from what write_consumers.hpp stored with each release from 0.6 on.
#include <doctest/doctest.h>

#include "consumers.hpp"
#include "releases.hpp"
#include "write_consumers.hpp"

namespace consumers_test {

using namespace compat;

const releases& stored() {
    static const releases all(consumers_writer::write,
                              {"1-e47f36e", "2-a92114e", "2-5d1d1d3", "2-42f7173a", "2-1e6d69e7"});
    return all;
}

std::string rows(const path& folder) {
    return sinks(folder).run("SELECT line FROM output ORDER BY rowid");
}

const std::string delivered = "ann 1: ann\n"
                              "bob 1: ann bob\n";

TEST_CASE("a consumer delivers its stored row, and keeps its offset, watermark and tables") {
    stored().for_each_copy("consumer", [](const path& folder) {
        CHECK(rows(folder) == delivered);
        log_click(folder, 25, "cy");
        log_click(folder, 40, "bob");
        CHECK(run_consumer(folder, run_end::finished) == 2);
        CHECK(rows(folder) == delivered + "ann 2: ann bob ann\n"
                                          "cy is late\n"
                                          "bob 2: ann bob ann bob\n"
                                          "ann left after 2\n"
                                          "bob left after 2\n"
                                          "remind ann\n"
                                          "remind bob\n");
    });
}

TEST_CASE("a consumer rolls back to a stored savepoint, and replays the record after it") {
    stored().for_each_copy("consumer", [](const path& folder) {
        extras::sqlite store((folder / "store.db").string());
        stream::checkpoint_store(store, "clicks").roll_back("two-clicks");
        CHECK(run_consumer(folder, run_end::finished) == 1);
        CHECK(rows(folder) == delivered + "ann 2: ann bob ann\n"
                                          "bob left after 1\n"
                                          "ann left after 2\n"
                                          "remind ann\n"
                                          "remind bob\n");
    });
}

} // namespace consumers_test
