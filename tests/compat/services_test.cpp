// SPDX-License-Identifier: Apache-2.0
// Today's headers continue from what write_services.hpp stored with each release from 0.3 on.
#include <doctest/doctest.h>

#include "releases.hpp"
#include "services.hpp"
#include "write_services.hpp"

#include <algorithm>
#include <span>

namespace services_test {

using namespace compat;
using extras_test::read_file;

void for_each_copy(const char* name, const releases::check& check) {
    static const releases all(services_writer::write, {"1-e47f36e", "2-a92114e"});
    all.for_each_copy(name, check);
}

template <class T>
T load(const path& file) {
    const std::string content = read_file(file);
    return wire::decode<T>(std::as_bytes(std::span(content)));
}

/// Precondition: `visits` is 60 or 61.
void check_site(const site& state, std::uint64_t visits) {
    CHECK(state.sessions.size() == visits - 10);
    for (std::uint64_t n = 11; n <= visits; ++n) {
        const std::string session = "session " + std::to_string(n);
        REQUIRE(state.sessions.contains(session));
        CHECK(*state.sessions.find(session) == "user " + std::to_string(n));
        CHECK(state.sessions.expires_at(session) == noon_ms + n * 1000 + 600'001);
    }
    CHECK(state.ms.count() == visits);
    CHECK(state.ms.at(0.5) == doctest::Approx(30.5).epsilon(0.03));
    CHECK(state.pages.json() == R"([["/",)" + std::to_string(visits - 15) + R"(],["/cart",15]])");
}

/// The replica has every visit, and after a restart also one that it takes now.
void check_replica(extras::host (*open)(const path&), const path& folder) {
    for (const std::uint64_t visits : {60U, 61U}) {
        extras::host host = open(folder);
        gossip::replica<site> replica(host.identity());
        check_site(replica.state(), visits);
        const gossip::ticket last = add_visit(replica, visits + 1);
        CHECK(host.run(replica, [&] { return replica.acknowledged(last, gossip::by::here); }));
    }
}

/// The job finishes from its checkpoint, and the sink has each window once.
void check_live_job(const path& folder, bool has_archive) {
    const auto windows = [&] {
        return sinks(folder).run("SELECT line FROM traffic ORDER BY rowid");
    };
    const std::string committed = "shop 3 3 2 1 [[\"ann\",2]] 0 2 ann\n"
                                  "shop 3 12 2 4 [[\"ann\",2]] 3 5 ann\n";
    CHECK(windows() == committed);
    std::int64_t first = 100;
    const auto note = [&](std::int64_t request) { first = (std::min)(first, request); };
    extras::host host = in_folder(folder);
    CHECK(run_live_job(host, folder,
                       {.is_complete = true, .has_archive = has_archive, .on_record = note}));
    CHECK(first >= 5);
    CHECK(windows() == committed + "shop 3 21 2 7 [[\"ann\",2]] 6 8 ann\n"
                                   "shop 3 30 2 10 [[\"ann\",2]] 9 11 ann\n");
}

void check_members(const path& folder) {
    run_shards_tool({"verify", folder / "m1", folder / "m2", folder / "m3", "--complete"});
    auto members = start_members(folder);
    const auto cents = [](cart_node& member, std::uint64_t n, const shards::token& after) {
        const auto found = member.read(cart_name(n), {.deadline = 60s, .after = after});
        REQUIRE(found.outcome == shards::outcome::done);
        return static_cast<std::uint64_t>(found.value->cents.value());
    };
    const auto token = load<shards::token>(folder / "token");
    for (cart_node& member : members) {
        CHECK(member.read(cart_name(0), {.deadline = 60s}).reason == shards::reason::erased);
        for (std::uint64_t n = 1; n < cart_count; ++n) CHECK(cents(member, n, token) == 100 + n);
    }
    CHECK(placement(members[0]) == read_file(folder / "placement"));
    const auto written = members[0].write(cart_name(1), buy{7}, {.deadline = 60s});
    REQUIRE(written.outcome == shards::outcome::done);
    CHECK(cents(members[2], 1, written.token) == 108);
}

TEST_CASE("stored sketches and sessions have their values, and expired sessions stay away") {
    for_each_copy("service", [](const path& folder) {
        auto state = load<site>(folder / "state");
        check_site(state, 60);
        site late;
        late.sessions.put(crdt::replica_id::of("bob", 1), crdt::hybrid_clock().tick(noon_ms + 1000),
                          "session 1", "user 1");
        crdt::merge(state, late);
        check_site(state, 60);
    });
}

TEST_CASE("a snapshot in pieces and its log have every update") {
    for_each_copy("service", [](const path& folder) {
        CHECK(read_file(folder / "ann/replica").find("user") == std::string::npos); // in pieces
        check_replica(in_folder, folder);
    });
}

TEST_CASE("the backup of a replica restores every update") {
    for_each_copy("service", [](const path& folder) {
        std::filesystem::remove_all(folder / "ann");
        run_tool<site>({"restore", folder / "backup", folder / "ann"});
        check_replica(in_folder, folder);
    });
}

TEST_CASE("an encoded folder and its backup open with their key") {
    for_each_copy("encoded", [](const path& folder) {
        check_replica(in_encoded_folder, folder);
        std::filesystem::remove_all(folder / "ann");
        run_tool<site>({"restore", folder / "backup", folder / "ann"}, codec_of(folder));
        check_replica(in_encoded_folder, folder);
    });
}

TEST_CASE("a replica in a database has every update") {
    for_each_copy("database", [](const path& folder) { check_replica(in_database, folder); });
}

TEST_CASE("a database keeps its records, encoded values, versions, fences and audit log") {
    for_each_copy("database", [](const path& folder) {
        extras::sqlite db((folder / "store.db").string());
        extras::records<cart> carts(db, "carts/");
        carts.update("ann", [](cart& its, auto me) { its.cents.increment(me, 3); });
        CHECK(carts.read("ann").cents.value() == 123);
        CHECK(extras::encoded_store(db, codec_of(folder)).get("card").value ==
              std::string(500, '4'));
        CHECK(!db.get("passing").value);
        CHECK(db.get("lasting").value == "yes");
        CHECK(db.apply({{.key = "lasting", .fence = {{"lock", 40}}}}).outcome ==
              storage::outcome::conflict);
        CHECK(
            db.put("lasting", "still", storage::version{std::stoull(read_file(folder / "version"))})
                .ok());

        extras::audit_log log(db, {.secret = audit_secret});
        extras::guarded(
            db, "bob", [](auto, auto, auto) { return true; }, std::ref(log))
            .get("seat");
        const auto found = log.search({.key = "seat", .anchor = read_file(folder / "anchor")});
        CHECK(found.ok());
        REQUIRE(found.entries.size() == 2);
        CHECK(found.entries[0].principal == "ann");
    });
}

TEST_CASE("a killed live job continues from its folder, and writes each window once") {
    for_each_copy("live", [](const path& folder) { check_live_job(folder, false); });
}

TEST_CASE("a killed live job continues from its archive alone") {
    for_each_copy("live", [](const path& folder) {
        std::filesystem::remove_all(folder / "ann");
        check_live_job(folder, true);
    });
}

TEST_CASE("the folders of killed shard members serve each write, erasure and token") {
    for_each_copy("shards", check_members);
}

TEST_CASE("the backups of shard members serve each write, erasure and token") {
    for_each_copy("shards", [](const path& folder) {
        for (const std::string& name : member_names) {
            std::filesystem::remove_all(folder / name);
            run_shards_tool({"restore", folder / (name + ".backup"), folder / name});
        }
        check_members(folder);
    });
}

} // namespace services_test
