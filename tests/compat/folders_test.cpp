// SPDX-License-Identifier: Apache-2.0
// Today's headers continue from what write_folders.hpp stored with each release from 0.2 on.
#include <doctest/doctest.h>

#include "../extras/connectors/live_steps.hpp"
#include "../extras/support/whole_files.hpp"
#include "folders.hpp"
#include "releases.hpp"
#include "write_folders.hpp"

#ifdef JOINERY_HAS_CODEC
#include <extras/encoded_backend.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/zstd/zstd_compressor.hpp>
#endif

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <optional>
#include <vector>

namespace folders_test {

using namespace compat;
using namespace std::chrono_literals;

void for_each_copy(const char* name, const releases::check& check) {
    static const releases all(folders_writer::write, {"1-e47f36e"});
    all.for_each_copy(name, check);
}

/// Remembers the first offset that was read.
struct watched : extras::files {
    using files::files;
    std::optional<stream::record> poll(std::uint32_t p) {
        const auto next = files::poll(p);
        if (next) least = (std::min)(least, next->offset);
        return next;
    }
    std::uint64_t least = input_bytes;
};

TEST_CASE("the folder of a killed replica has every update, and takes more") {
    for_each_copy("replica", [](const path& folder) {
        for (const unsigned visits : {2U, 3U}) {
            extras::host host(alone_in(folder));
            gossip::replica<desk> replica(host.identity());
            CHECK(replica.state().notes.value() == "dustsweep");
            CHECK(replica.state().tasks.value() == std::vector<std::string>{"dust", "sweep"});
            CHECK(replica.state().visits.value() == visits);
            const auto ticket =
                replica.update(&desk::visits, [](auto& n, auto me) { return n.increment(me); });
            CHECK(
                host.run(replica, [&] { return replica.acknowledged(ticket, gossip::by::here); }));
        }
    });
}

TEST_CASE("a job that was killed between its sinks continues, and writes each step once") {
    for_each_copy("job", [](const path& folder) {
        watched input(folder / "input", {.partitions = 1});
        sinks out(folder);
        CHECK(out.files.last(0).value().at.offset > out.rows.last(0).value().at.offset);
        extras::host host(alone_in(folder / "data"));
        stream::worker<tally> worker(host.identity(), job_options());
        REQUIRE(host.run(worker, input, [&](const step& next) {
            out.to_files(next);
            out.to_rows(next);
        }));
        CHECK(lines_of(worker.total()) == "a 50\nb 50\n");
        CHECK(input.least > 0); // from its stored state

        std::string expected;
        for (int n = 5; n <= 50; n += 5)
            expected += "a " + std::to_string(n) + "\nb " + std::to_string(n) + '\n';
        std::ifstream file(folder / "out/0/lines");
        CHECK(std::string(std::istreambuf_iterator<char>(file), {}) == expected);
        CHECK(out.run("SELECT lines FROM steps ORDER BY rowid") == expected);
    });
}

#ifdef JOINERY_HAS_CODEC
namespace {

/// Of a host that encrypts with these keys.
extras::host_parts encrypting(const path& folder, const std::string& keys) {
    extras_test::write_file(folder / "keys", keys);
    return {.wrap_backend = extras::encode_with(
                {extras::zstd_compressor(), extras::sodium_keys({folder / "keys"})})};
}
const std::string key(64, 'a');

} // namespace

TEST_CASE("the folder of a replica is encrypted whole, and opens only with its key") {
    for_each_copy("replica", [](const path& folder) {
        CHECK_THROWS_AS(extras::host(alone_in(folder), encrypting(folder, key)),
                        stream::store_failure);
        std::vector<crdt::replica_id> ids;
        for (const unsigned visits : {2U, 3U}) {
            {
                extras::host host(alone_in(folder),
                                  encrypting(folder, visits == 2 ? key + " plain" : key));
                gossip::replica<desk> replica(host.identity());
                CHECK(replica.state().notes.value() == "dustsweep");
                CHECK(replica.state().visits.value() == visits);
                const auto ticket = replica.update(&desk::visits, [&](auto& n, auto me) {
                    ids.push_back(me);
                    return n.increment(me);
                });
                CHECK(host.run(replica,
                               [&] { return replica.acknowledged(ticket, gossip::by::here); }));
            }
            for (const auto& each : std::filesystem::directory_iterator(folder / "ann"))
                CHECK(extras_test::read_file(each).find("sweep") == std::string::npos);
            CHECK_THROWS_AS(extras::host(alone_in(folder)), stream::store_failure);
            CHECK_THROWS_AS(
                extras::host(alone_in(folder), encrypting(folder, std::string(64, 'b'))),
                stream::store_failure);
        }
        CHECK(ids.front() == ids.back()); // the births come through the wrapper
    });
}

TEST_CASE("a job continues from its checkpoints when its folder is encrypted") {
    for_each_copy("job", [](const path& folder) {
        { const extras::host first(alone_in(folder / "data"), encrypting(folder, key + " plain")); }
        watched input(folder / "input", {.partitions = 1});
        sinks out(folder);
        extras::host host(alone_in(folder / "data"), encrypting(folder, key));
        stream::worker<tally> worker(host.identity(), job_options());
        REQUIRE(host.run(worker, input, [&](const step& next) { out.to_files(next); }));
        CHECK(lines_of(worker.total()) == "a 50\nb 50\n");
        CHECK(input.least > 0);
    });
}
#endif

TEST_CASE("a live job takes over the sinks of a finite one, which then fails") {
    for_each_copy("job", [](const path& folder) {
        sinks out(folder);
        const std::string lines = extras_test::read_file(folder / "out/0/lines");
        const std::string rows = out.run("SELECT lines FROM steps");
        const auto take_over = [](auto& sink, auto add, auto finite_rows) {
            const stream::step_key last = sink.last(0).value();
            auto first = extras_test::live_step(1);
            CHECK(sink.commit(first, add) != first.to);
            first.from = sink.read_key({});
            CHECK(first.from.size() == 73);
            CHECK(extras::detail::finite_key(first.from, 0) == last);
            CHECK(sink.commit(first, add) == first.to);
            const doctest::Contains why("a live job has taken over");
            CHECK_THROWS_WITH_AS(sink.last(0), why, stream::store_failure);
            CHECK_THROWS_WITH_AS(sink.write(step{last, last, {}}, finite_rows), why,
                                 stream::store_failure);
        };
        take_over(out.files, [](auto& files) { files.write("live"); }, lines_of);
        take_over(
            out.rows, [](auto& db) { db.insert("steps", "live"); }, [](sqlite3*, const auto&) {});
        CHECK(extras_test::read_file(folder / "out/0/lines") == lines + "live");
        CHECK(out.run("SELECT lines FROM steps ORDER BY rowid") == rows + "live");
    });
}

TEST_CASE("the lock of a killed holder passes on with a greater token") {
    for_each_copy("locks", [](const path& folder) {
        extras::sqlite_lock_store store((folder / "locks.db").string());
        const std::uint64_t token = std::stoull(store.read("token", 5s).value);
        coordination::lock next({.name = "report", .id = 2, .ttl = 60s});
        const auto asked = std::chrono::steady_clock::now();
        REQUIRE(extras::acquire(store, next, 30s));
        CHECK(std::chrono::steady_clock::now() - asked > 900ms); // the stored lease was honoured
        CHECK(next.fence().token > token);
        coordination::fence old = next.fence();
        old.token = token;
        CHECK(store.write(old, "token", "late").what == coordination::outcome::refused);
        CHECK(store.write(next.fence(), "token", "new").what == coordination::outcome::done);
    });
}

} // namespace folders_test
