// SPDX-License-Identifier: Apache-2.0
// Today's headers continue from what write_totals.hpp stored with each release from 0.7 on.
#include <doctest/doctest.h>

#include "releases.hpp"
#include "totals.hpp"
#include "write_totals.hpp"

namespace totals_test {

using namespace compat;

const releases& stored() {
    static const releases all(totals_writer::write, {"1-e47f36e", "2-a92114e", "2-5d1d1d3",
                                                     "2-42f7173a", "2-1e6d69e7", "2-c20d7678"});
    return all;
}

/// Finishes the job with one more login, and checks all of its output.
void check_output(const path& folder) {
    login_topic topic{.is_complete = true};
    topic.logins[1][4] = {140s, "cy"};
    login_worker worker(folder, topic, sink_state::up);
    worker.open_table();
    worker.run_to_end();
    CHECK(worker.loop.committed_total().value.value().logins.value() == 6U);
    CHECK(sinks(folder).run("SELECT at || ': ' || text || '\n' FROM output ORDER BY at") ==
          "0: 2 logins\n"
          "10: ann after 0\n"
          "20: cy after 0\n"
          "60: 2 logins\n"
          "70: bob after 0\n"
          "80: cy after 20\n"
          "120: 2 logins\n"
          "130: ann after 10\n"
          "140: cy after 80\n");
}

TEST_CASE("a consumer keeps its windows, its total, and the details of a dead letter") {
    stored().for_each_copy("totals", [](const path& folder) {
        check_output(folder);
        // The earlier letter has no details if a release before 1.0 has delivered it.
        CHECK(sinks(folder).run(
                  "SELECT record_key || ' ' || time(record_time) || ' ' || "
                  "record_headers FROM joinery_dead_letters ORDER BY record_time DESC LIMIT 1") ==
              R"(? 12:00:30 [["trace", "3432"]])");
    });
}

TEST_CASE("a stored drop spares the table that has reused its id") {
    stored().for_each_copy("totals", [](const path& folder) {
        {
            login_worker worker(folder, {}, sink_state::up);
            worker.state.drop_table(1);
            worker.commit();
        }
        check_output(folder);
    });
}

struct finer_login {
    BOOST_HANA_DEFINE_STRUCT(finer_login, (std::chrono::milliseconds, at));
};

TEST_CASE("a stored table refuses another unit of time") {
    stored().for_each_copy("totals", [](const path& folder) {
        login_worker worker(folder, {}, sink_state::up);
        worker.state.table<std::string, finer_login>(1);
        CHECK_THROWS_AS(worker.commit(), stream::keyed_state_error);
    });
}

TEST_CASE("an input that was found recreated stays stopped, although it now looks compacted") {
    stored().for_each_copy("totals", [](const path& folder) {
        login_topic topic;
        topic.logins[1] = {{4, {140s, "dan"}}};
        login_worker worker(folder, topic, sink_state::up);
        worker.open_table();
        worker.commit();
        CHECK(worker.loop.problems().size() == 1);
    });
}

} // namespace totals_test
