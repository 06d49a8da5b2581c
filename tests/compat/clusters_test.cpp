// SPDX-License-Identifier: Apache-2.0
// Today's headers continue from what write_clusters.hpp stored with each release from 0.4 on.
#include <doctest/doctest.h>

#include "clusters.hpp"
#include "releases.hpp"
#include "write_clusters.hpp"

namespace clusters_test {

using namespace compat;
using extras_test::read_file;

void for_each_copy(const char* name, const releases::check& check) {
    static const releases all(clusters_writer::write, {"1-e47f36e", "2-a92114e", "2-5d1d1d3"});
    all.for_each_copy(name, check);
}

void check_replicas(const path& folder, bool is_copy) {
    const auto names = {"ann", "bob", "dan"};
    hotel_chain chain(folder, noon_ms + 3'600'000);
    chain.is_copy = is_copy;
    for (const char* name : names) chain.start(name);
    CHECK(chain["ann"].state().nights.value() == 5);
    CHECK(chain["bob"].state().nights.value() == 7);
    CHECK(chain["dan"].state().nights.value() == 6);
    chain.run_for(20s);
    for (const char* name : names) chain.book(name, std::string("of ") + name);
    chain.run_for(5s);
    for (const char* name : names) {
        const hotel& state = chain[name].state();
        CHECK(state.nights.value() == 11);
        CHECK(state.hosts.json() == R"([["bob",4],["dan",3]])");
        std::string hosts;
        for (const auto& [room, host] : state.rooms.entries()) hosts += host + ' ';
        CHECK(hosts == "bob cy dan eve fay dan bob bob ann bob dan ");
        CHECK(chain[name].absent_voters().empty());
    }
}

void check_zoned_job(const path& folder) {
    const auto days = [&] {
        return sinks(folder).run("SELECT substr(line, 6, 3) FROM traffic ORDER BY rowid");
    };
    CHECK(days() == "48 ");
    log_hours(folder, "ann", 61, 72);
    log_hours(folder, "bob", 27, 72);
    extras::host host = in_folder(folder);
    live_run how = by_local_day();
    how.is_complete = true;
    CHECK(run_live_job(host, folder, how));
    CHECK(days() == "48 50 48 ");
}

TEST_CASE("replicas that handed ids on count each update once, in place and as copies") {
    for (const bool is_copy : {false, true})
        for_each_copy("replicas", [&](const path& folder) { check_replicas(folder, is_copy); });
}

TEST_CASE("an only_store record keeps its value and its shared id") {
    for_each_copy("record", [](const path& folder) {
        extras::sqlite db((folder / "store.db").string());
        CHECK(add_cent(db) == read_file(folder / "id"));
        CHECK(extras::records<cart>(db, "carts/").read("ann").cents.value() == 3);
    });
}

TEST_CASE("a job with a time zone and two logs continues from its folder") {
    for_each_copy("zoned", check_zoned_job);
}

TEST_CASE("a job with a time zone and two logs continues from its backup") {
    for_each_copy("zoned", [](const path& folder) {
        for (const char* lost : {"ann", "out.db", "out.db-wal", "out.db-shm"})
            std::filesystem::remove_all(folder / lost);
        std::filesystem::copy(folder / "backup/sink", folder / "out.db");
        run_job_tool("restore", folder);
        check_zoned_job(folder);
    });
}

TEST_CASE("shards keep their copysets, and serve the token of a read") {
    for_each_copy("copysets", [](const path& folder) {
        const std::string bytes = read_file(folder / "token");
        const auto token = wire::decode<shards::token>(std::as_bytes(std::span(bytes)));
        auto members = start_members(folder, true);
        for (cart_node& member : members) {
            const auto found = member.read(cart_name(1), {.deadline = 60s, .after = token});
            REQUIRE(found.outcome == shards::outcome::done);
            CHECK(found.value->cents.value() == 3);
        }
        CHECK(placement(members[0]) == read_file(folder / "placement"));
    });
}

} // namespace clusters_test
