// SPDX-License-Identifier: Apache-2.0
#pragma once

// The kinds of data that release 0.4 added.

#include "clusters.hpp"
#include "write_services.hpp"

namespace compat::clusters_writer {

using extras_test::write_file;

/// Dan inherits Cy's id, Eve crashes and is removed as a voter, and Fay leaves a spare id. Rooms 6
/// to 8 are on one disk each: Bob books his after restarts in which he meets nobody.
inline void replicas(const path& folder) {
    hotel_chain chain(folder, noon_ms);
    chain.start("ann");
    chain.join("bob");
    chain.join("cy");
    chain.run_for(3s);
    chain.book("bob", "1");
    chain.book("cy", "2");
    const crdt::replica_id handed_on = chain["cy"].self();
    chain.leave("cy");
    chain.join("dan");
    chain.book("dan", "3");
    ensure(chain["dan"].self() == handed_on, "inherit an id");

    chain.join("eve");
    chain.book("eve", "4");
    chain.kill("eve");
    chain.run_until([&] { return chain["ann"].remove("eve"); }, "remove a voter");
    chain.join("fay");
    chain.book("fay", "5");
    chain.leave("fay");
    chain.run_for(5s);
    ensure(chain.spare_ids() == 1, "keep a spare id");

    chain.is_partitioned = true;
    chain.book("dan", "6");
    for (const char* room : {"7", "8"}) {
        chain.kill("bob");
        chain.start("bob");
        chain.book("bob", room);
    }
    for (const char* gone : {"cy", "eve", "fay"}) std::filesystem::remove_all(folder / gone);
}

inline void record(const path& folder) {
    std::filesystem::create_directories(folder);
    extras::sqlite db((folder / "store.db").string());
    add_cent(db);
    write_file(folder / "id", add_cent(db));
}

/// Stops after the first day, with one log in the second day and one in the third.
inline void zoned_job(const path& folder) {
    std::filesystem::create_directories(folder);
    log_hours(folder, "ann", 0, 60);
    log_hours(folder, "bob", 0, 26);
    extras::host host = in_folder(folder);
    live_run how = by_local_day();
    how.on_window = [&] { host.stop(); };
    run_live_job(host, folder, how);
    run_job_tool("backup", folder);
}

/// Each member adds a cent to cart 1. The token is that of a read.
inline void copysets(const path& folder) {
    auto members = start_members(folder, true);
    for (cart_node& member : members) {
        const auto written = member.write(cart_name(1), buy{1}, {.deadline = 60s, .copies = 2});
        ensure(written.outcome == shards::outcome::done, "write");
    }
    const shards::token token = members[0].read(cart_name(1), {.deadline = 60s}).token;
    services_writer::save(folder / "token", token);
    write_file(folder / "placement", placement(members[0]));
    std::raise(SIGKILL);
}

inline void write(const path& to) {
    run_until_killed(copysets, to / "copysets");
    replicas(to / "replicas");
    record(to / "record");
    zoned_job(to / "zoned");
    for (const char* unused : {"copysets/secret", "zoned/secret", "zoned/archive.db"})
        std::filesystem::remove(to / unused);
}

} // namespace compat::clusters_writer
