// SPDX-License-Identifier: Apache-2.0
#pragma once

// The replicas, the record and the job whose data write_clusters.hpp stores and clusters_test.cpp
// opens. Types and names never change, since stored data has them.

#include "services.hpp"

#include <crdt/unordered_lww_map.hpp>
#include <extras/job_tool.hpp>
#include <extras/sqlite/sqlite_snapshot.hpp>
#include <storage/file_backend.hpp>

#include <array>
#include <fstream>
#include <map>
#include <optional>
#include <random>
#include <span>

namespace compat {

struct hotel {
    BOOST_HANA_DEFINE_STRUCT(hotel, (crdt::unordered_lww_map, rooms), (crdt::g_counter, nights),
                             (crdt::sized_top<2, 40>, hosts));
    static constexpr std::string_view schema_name = "hotel";
    friend bool operator==(const hotel&, const hotel&) = default;
};

/// Replicas that hand their ids on, in real folders and simulated time.
class hotel_chain {
public:
    bool is_partitioned = false;
    /// Git keeps no birth times. Unless this is set, all files get one, as if they had never moved.
    bool is_copy = false;

    hotel_chain(path folder, std::uint64_t wall_ms)
        : folder_(std::move(folder)), wall_ms_(wall_ms), random_(wall_ms) {}

    gossip::replica<hotel>& operator[](const std::string& name) {
        return *members_.at(name).replica;
    }
    void start(const std::string& name) {
        member& added = members_.try_emplace(name, folder_ / name).first->second;
        gossip::identity who{.name = name,
                             .address = name,
                             .seeds = {name == "ann" ? "bob" : "ann"},
                             .secret = std::vector<std::byte>(32, std::byte{'s'}),
                             .zone = {},
                             .started_ms = ++wall_ms_,
                             .stored = with_births(added.disk.read_all()),
                             .hand_on_ids = true};
        for (std::byte& each : who.entropy) each = static_cast<std::byte>(random_());
        added.replica.emplace(who);
    }
    void join(const std::string& name) {
        start(name);
        run_until([&] { return (*this)[name].caught_up(); }, "join " + name);
    }
    void leave(const std::string& name) {
        (*this)[name].quiesce();
        run_until([&] { return (*this)[name].is_quiet(); }, "quiesce " + name);
        (*this)[name].leave();
        run_for(1s);
        kill(name);
    }
    void kill(const std::string& name) { members_.erase(name); }

    /// That member books the room for one night, in its own name.
    void book(const std::string& name, const std::string& room) {
        auto& replica = (*this)[name];
        const crdt::stamp_t stamp = replica.next_stamp(wall_ms_);
        replica.update(&hotel::rooms,
                       [&](auto& all, auto me) { return all.put(me, stamp, room, name); });
        replica.update(&hotel::nights, [](auto& count, auto me) { return count.increment(me); });
        replica.update(&hotel::hosts, [&](auto& all, auto me) { return all.add(me, name); });
        run_for(1s);
    }
    std::uint64_t spare_ids() const {
        std::uint64_t count = 0;
        for (const auto& [name, each] : members_)
            count += each.replica->statistics().replica->ids.spare_ids;
        return count;
    }

    void run_for(std::chrono::milliseconds time) {
        for (const auto end = now_ + time; now_ < end;) turn();
    }
    void run_until(const std::function<bool()>& holds, const std::string& what) {
        for (const auto end = now_ + 100s; !holds(); turn()) ensure(now_ < end, what);
    }

private:
    struct member {
        explicit member(const path& folder) : disk(folder) {}
        storage::file_backend disk;
        std::optional<gossip::replica<hotel>> replica;
    };

    template <class Files>
    Files with_births(Files files) const {
        if (!is_copy)
            for (auto& each : files) each.born = 1000;
        return files;
    }
    void turn() {
        std::array<std::byte, 65'536> buffer;
        now_ += 10ms;
        wall_ms_ += 10;
        for (auto& [name, each] : members_) {
            auto& replica = *each.replica;
            replica.observe_wall(wall_ms_);
            replica.tick(now_);
            while (const auto write = replica.poll_store())
                storage::tell(replica, with_births(each.disk.perform({&*write, 1})).at(0));
            while (const auto sent = replica.poll_outgoing(buffer))
                if (!is_partitioned && members_.contains(sent->to))
                    (*this)[sent->to].receive(name, std::span(buffer).first(sent->size), now_);
            while (replica.poll_event()) {}
        }
    }

    path folder_;
    std::uint64_t wall_ms_;
    std::mt19937_64 random_;
    gossip::time_point now_{1s};
    std::map<std::string, member> members_;
};

/// Adds a cent through a new handle with `only_store`, and returns the id that it has used.
inline std::string add_cent(extras::sqlite& db) {
    std::string id;
    extras::records<cart>(db, "carts/", {.only_store = true})
        .update("ann", [&](cart& its, crdt::replica_id me) {
            id = crdt::to_string(me);
            its.cents.increment(me, 1);
        });
    return id;
}

inline constexpr std::chrono::milliseconds local_midnight =
    std::chrono::milliseconds(noon_ms) + 11h;

/// A job over all logs, by the local day. The second day has 25 hours.
inline live_run by_local_day() {
    static const stream::time_zone zone =
        stream::time_zone(1h).add(stream::timestamp(local_midnight + 26h), 0h);
    return {.has_archive = false,
            .logs = "*.csv",
            .windows = {.size = 24h, .delay = 0s, .zone = &zone}};
}

/// The user's log gets one request in each of these hours. All logs begin with the same record.
inline void log_hours(const path& folder, const std::string& user, int first, int last) {
    std::ofstream log(folder / (user + ".csv"), std::ios::app);
    if (first == 0) log << "at,user,ms\n";
    for (int hour = first; hour <= last; ++hour)
        log << (local_midnight + hour * 1h).count() << ',' << (hour == 0 ? "ann" : user) << ",1\n";
}

inline void run_job_tool(const char* command, const path& folder) {
    const path backup = folder / "backup";
    const path worker = folder / "ann";
    const std::array argv{"tool", command, backup.c_str(), worker.c_str()};
    ensure(extras::job_tool(4, argv.data(), extras::sqlite_snapshot(folder / "out.db")) == 0,
           command);
}

} // namespace compat
