// SPDX-License-Identifier: Apache-2.0
#pragma once

// The kinds of data that release 0.3 added, mostly as killed processes leave them.

#include "killed.hpp"
#include "services.hpp"

#include <csignal>
#include <fstream>
#include <thread>
#include <utility>

namespace compat::services_writer {

using extras_test::write_file;

template <class T>
void save(const path& file, const T& value) {
    const auto bytes = wire::encode(value);
    write_file(file, {reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

/// A state of a kilobyte counts as large, so its snapshot is written in pieces.
struct small_logs : gossip::replica_rules {
    static constexpr std::uint64_t least_log = 256;
};

/// Stores the visits 1 to 60, lets the first ten sessions expire, and dies.
inline void serve(extras::host host, const path& state_file = {}) {
    gossip::replica<site, small_logs> replica(host.identity());
    std::uint64_t n = 1;
    gossip::ticket last = add_visit(replica, n);
    host.run(replica, [&] {
        if (!replica.acknowledged(last, gossip::by::here)) return false;
        // A snapshot begins at an interval, which a fast disk may not wait for.
        const auto disk = *replica.statistics().replica;
        if (n == 50 && disk.log_bytes > disk.snapshot_bytes) return false;
        if (++n <= 60) {
            last = add_visit(replica, n);
        } else if (n == 61) {
            last = replica.update(&site::sessions, [](auto& all, auto me) {
                return all.expire(me, noon_ms + 610'500);
            });
        } else {
            if (!state_file.empty()) save(state_file, replica.state());
            std::raise(SIGKILL);
        }
        return false;
    });
}

inline void service(const path& folder) {
    run_until_killed([](const path& at) { serve(in_folder(at), at / "state"); }, folder);
    run_tool<site>({"backup", folder / "ann", folder / "backup"});
}

inline void encoded(const path& folder) {
    write_file(folder / "keys", "# for this test only\n" + std::string(64, '1') + '\n');
    run_until_killed([](const path& at) { serve(in_encoded_folder(at)); }, folder);
    run_tool<site>({"backup", folder / "ann", folder / "backup"}, codec_of(folder));
}

/// One SQLite file with a replica, a record, an encoded value, a fence and an audit log.
inline void database(const path& folder) {
    write_file(folder / "keys", "# for this test only\n" + std::string(64, '2') + '\n');
    run_until_killed([](const path& at) { serve(in_database(at)); }, folder);
    extras::sqlite db((folder / "store.db").string());
    for (const std::uint64_t cents : {100U, 20U}) // each handle has a replica id of its own
        extras::records<cart>(db, "carts/").update("ann", [&](cart& its, auto me) {
            its.cents.increment(me, cents);
        });
    ensure(extras::encoded_store(db, codec_of(folder)).put("card", std::string(500, '4')).ok(),
           "encode");
    ensure(
        db.apply({{.key = "lasting", .value = "yes", .ttl = 24h * 30'000, .fence = {{"lock", 41}}},
                  {.key = "passing", .value = "no", .ttl = 1ms}})
            .ok(),
        "apply");
    write_file(folder / "version", std::to_string(db.get("lasting").version.token));
    extras::audit_log log(db, {.secret = audit_secret});
    extras::guarded(
        db, "ann", [](auto, auto, auto) { return true; }, std::ref(log))
        .put("seat", "1");
    write_file(folder / "anchor", log.verify().head);
}

/// Request n comes 20 n seconds after noon and takes n ms; every third is bob's.
inline void log_requests(const path& folder, std::uint64_t first, std::uint64_t last) {
    std::ofstream log(folder / "access.csv", std::ios::app);
    for (std::uint64_t n = first; n <= last; ++n)
        log << noon_ms + n * 20'000 << (n % 3 == 0 ? ",bob," : ",ann,") << n << '\n';
}

/// Stops at a checkpoint inside the second window. Its next run commits that window, and dies
/// before it commits the third.
inline void live_job(const path& folder) {
    write_file(folder / "access.csv", "at,user,ms\n");
    log_requests(folder, 0, 4);
    {
        extras::host host = in_folder(folder);
        run_live_job(host, folder, {.on_window = [&] { host.stop(); }});
    }
    log_requests(folder, 5, 7);
    extras::host host = in_folder(folder);
    bool is_third = false;
    const auto on_window = [&] {
        if (std::exchange(is_third, true)) std::raise(SIGKILL);
        log_requests(folder, 8, 11);
    };
    run_live_job(host, folder, {.on_window = on_window});
}

/// Cart n has 100 + n cents from five writes; cart 0 is erased. The token is of the last cart.
inline void shard_members(const path& folder) {
    auto members = start_members(folder);
    const shards::write_options to_both{.deadline = 60s, .copies = 2};
    for (std::uint64_t n = 0; n < cart_count; ++n) {
        for (const std::uint64_t cents : std::vector<std::uint64_t>{10, 20, 30, 40, n}) {
            const auto written = members[cents % 3].write(cart_name(n), buy{cents}, to_both);
            ensure(written.outcome == shards::outcome::done, "write " + cart_name(n));
            save(folder / "token", written.token);
        }
    }
    while (std::filesystem::exists(folder / "m1/shards-log-0000000000000001"))
        std::this_thread::sleep_for(10ms); // until its log is compacted
    ensure(members[0].erase(cart_name(0), to_both).outcome == shards::outcome::done, "erase");
    write_file(folder / "placement", placement(members[0]));
    std::raise(SIGKILL);
}

inline void write(const path& to) {
    service(to / "service");
    encoded(to / "encoded");
    database(to / "database");
    run_until_killed(live_job, to / "live");
    for (const char* each : {"live/out.db", "live/archive.db"}) { // a WAL is many times as large
        sqlite3* db = nullptr;
        sqlite3_open((to / each).c_str(), &db);
        sqlite3_exec(db, "PRAGMA wal_checkpoint", nullptr, nullptr, nullptr);
        sqlite3_close(db);
    }
    run_until_killed(shard_members, to / "shards");
    for (const std::string& name : member_names)
        run_shards_tool({"backup", to / "shards" / name, to / "shards" / (name + ".backup")});
    for (const char* each : {"service", "encoded", "database", "live", "shards"})
        std::filesystem::remove(to / each / "secret"); // made anew by whatever opens the folder
}

} // namespace compat::services_writer
