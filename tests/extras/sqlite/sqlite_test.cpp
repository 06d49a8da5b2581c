// SPDX-License-Identifier: Apache-2.0
#include "../stores/key_value_checks.hpp"
#include "../stores/register_history.hpp"
#include "../support/child.hpp"
#include "../support/scratch.hpp"

#include <extras/sqlite/sqlite.hpp>

#include <doctest/doctest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <optional>
#include <sqlite3.h>
#include <string>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>
#include <vector>

namespace sqlite_test {

using namespace joinery;
using namespace std::chrono_literals;
using storage::outcome;
using cause = storage::store_error::cause;

struct place {
    extras_test::scratch folder;
    std::string file = (folder.path() / "state.db").string();
};

/// Another program's connection.
struct outsider {
    explicit outsider(const std::string& file) : database(file, "") {}
    std::string ask(const std::string& sql) const {
        const auto row = database.prepare(sql);
        REQUIRE(::sqlite3_step(row.get()) == SQLITE_ROW);
        return reinterpret_cast<const char*>(::sqlite3_column_text(row.get(), 0));
    }
    extras::detail::sqlite_connection database;
};

/// The real file system as "flaky", which counts the syncs of logs and can make them fail.
struct flaky_disk {
    flaky_disk() {
        syncs = 0;
        fails_every = 0;
        system.zName = "flaky";
        system.xOpen = [](sqlite3_vfs*, const char* name, sqlite3_file* file, int flags, int* out) {
            const int result = real()->xOpen(real(), name, file, flags, out);
            if (result != SQLITE_OK || (flags & SQLITE_OPEN_WAL) == 0) return result;
            static const sqlite3_io_methods* const plain = file->pMethods;
            static const sqlite3_io_methods changed = [] {
                sqlite3_io_methods made = *plain;
                made.xSync = [](sqlite3_file* log, int how) {
                    const int n = ++syncs;
                    const int every = fails_every;
                    return every != 0 && n % every == 0 ? SQLITE_IOERR_FSYNC
                                                        : plain->xSync(log, how);
                };
                return made;
            }();
            file->pMethods = &changed;
            return result;
        };
        ::sqlite3_vfs_register(&system, 0);
    }
    flaky_disk(const flaky_disk&) = delete;
    flaky_disk& operator=(const flaky_disk&) = delete;
    ~flaky_disk() { ::sqlite3_vfs_unregister(&system); }
    static sqlite3_vfs* real() { return ::sqlite3_vfs_find(nullptr); }
    static std::string uri(const place& at) { return "file:" + at.file + "?vfs=flaky"; }

    sqlite3_vfs system = *real();
    static inline std::atomic<int> syncs;
    static inline std::atomic<int> fails_every;
};

std::optional<cause> refusal(const std::function<void()>& call) {
    try {
        call();
    } catch (const storage::store_error& failed) {
        return failed.why;
    }
    return {};
}

TEST_CASE("sqlite: the suite") {
    const place at;
    extras_test::passes_key_value_suite([&] { return std::make_unique<extras::sqlite>(at.file); });
}

TEST_CASE("sqlite: a register is linearizable while syncs fail") {
    const place at;
    const flaky_disk disk;
    const extras::sqlite keeps_the_log(flaky_disk::uri(at));
    const auto disturb = [] {
        const int enough = flaky_disk::syncs + 40;
        flaky_disk::fails_every = 4;
        for (int i = 0; i < 6000 && flaky_disk::syncs < enough; ++i)
            std::this_thread::sleep_for(10ms);
        flaky_disk::fails_every = 0;
    };
    auto writes = extras_test::check_register(
        [&] { return std::make_unique<extras::sqlite>(flaky_disk::uri(at)); },
        {.timeout = 3ms, .disturb = disturb});
    CHECK(writes[outcome::unknown] > 0);
}

TEST_CASE("sqlite: a call is one synced transaction, and a failed sync is unknown") {
    const place at;
    const flaky_disk disk;
    extras::sqlite db(flaky_disk::uri(at));
    const std::vector<storage::write> a{{"a", "1"}};
    const std::vector<storage::write> b{{"b", "1"}};
    flaky_disk::syncs = 0;
    CHECK(db.apply_each(std::array<storage::batch, 2>{a, b}).back().ok());
    CHECK(flaky_disk::syncs == 1);
    flaky_disk::fails_every = 1;
    const auto made = db.put("a", "2");
    CHECK(made.outcome == outcome::unknown);
    CHECK(made.version != storage::version{});
    flaky_disk::fails_every = 0;
    CHECK(db.put("a", "3").ok());
}

TEST_CASE("sqlite: processes that are killed lose no acknowledged write, and tear no batch") {
    const place at;
    std::array<int, 2> acknowledged{};
    REQUIRE(::pipe(acknowledged.data()) == 0);
    const auto count = [&]() noexcept {
        for (extras::sqlite db(at.file);;) {
            const auto seen = db.get("a");
            if (!seen.ok()) continue;
            const std::string next = std::to_string(std::stoi(seen.value.value_or("0")) + 1);
            if (db.apply({{"a", next, storage::unchanged(seen)}, {"b", next}}).ok() &&
                ::write(acknowledged[1], "+", 1) != 1)
                ::_exit(1);
        }
    };
    std::array<extras_test::child, 4> children;
    for (auto& each : children) each = extras_test::child(count);
    ::close(acknowledged[1]);
    int total = 0;
    std::size_t killed = 0;
    for (char one = 0; ::read(acknowledged[0], &one, 1) == 1;)
        if (++total % 25 == 0 && killed < children.size()) children[killed++].signal(SIGKILL);
    ::close(acknowledged[0]);
    for (auto& each : children) CHECK(each.wait() == -SIGKILL);
    extras::sqlite db(at.file);
    const int stored = std::stoi(db.get("a").value.value_or("0"));
    MESSAGE(killed << " killed, " << total << " acknowledged, " << stored << " stored");
    CHECK(stored >= total);
    CHECK(stored <= total + 4);
    CHECK(db.get("b").value == db.get("a").value);
}

TEST_CASE("sqlite: behind a stuck writer, writes time out and reads go on") {
    const place at;
    extras::sqlite db(at.file);
    db.put("a", "1");
    outsider stuck(at.file);
    REQUIRE(stuck.database.run("BEGIN IMMEDIATE") == SQLITE_OK);
    const auto start = std::chrono::steady_clock::now();
    const auto made = db.apply({{"a", "2"}}, 50ms);
    CHECK(std::chrono::steady_clock::now() - start >= 50ms);
    CHECK(std::chrono::steady_clock::now() - start < 4s);
    CHECK(made.outcome == outcome::unavailable);
    CHECK(made.reason.ends_with("database is locked"));
    CHECK(extras::sqlite(at.file).get("a").value == "1");
    stuck.database.run("ROLLBACK");
    extras::sqlite moved = std::move(db);
    CHECK(moved.put("a", "2").ok());
}

TEST_CASE("sqlite: writes reclaim expired rows, a bounded number at a time") {
    const place at;
    std::vector<storage::write> brief(250, {.ttl = 1ms});
    for (std::size_t i = 0; i < brief.size(); ++i) brief[i].key = std::to_string(i);
    extras::sqlite first(at.file);
    first.apply({{"lasting", "", {}, 1h}, {"plain"}});
    first.apply(brief);
    std::this_thread::sleep_for(5ms);
    const outsider other(at.file);
    const auto rows = [&] { return std::stoi(other.ask("SELECT count(*) FROM joinery_values")); };
    const int before = rows();
    extras::sqlite db(at.file);
    db.put("plain", "");
    CHECK(rows() == std::max(before - 101, 2));
    db.put("plain", "");
    db.put("plain", "");
    CHECK(rows() == 2);
}

TEST_CASE("sqlite: a page of a scan is bounded in bytes") {
    const place at;
    extras::sqlite db(at.file);
    db.apply({{"a", std::string(16U << 20U, 'x')}, {"b"}});
    const auto page = db.scan("");
    CHECK(page.entries.size() == 1);
    CHECK(db.scan("", page.cursor).entries.size() == 1);
}

TEST_CASE("sqlite: the rows are as the wire format says") {
    const place at;
    extras::sqlite db(at.file);
    const auto made = db.apply({{.key = "k", .fence = {{"f", ~0ULL}}}});
    const outsider other(at.file);
    CHECK(
        other.ask(
            "SELECT quote(key) || quote(value) || quote(expires) || version FROM joinery_values") ==
        "X'6B'X''NULL" + std::to_string(static_cast<std::int64_t>(made.version.token)));
    CHECK(other.ask("SELECT quote(name) || token FROM joinery_fences") == "X'66'-1");
    db.apply({{.key = "k", .ttl = 1h}});
    CHECK(
        other.ask("SELECT round((expires / 1000 - strftime('%s')) / 600.0) FROM joinery_values") ==
        "6.0");
}

TEST_CASE("sqlite: a new store and its log are private, and an existing file keeps its mode") {
    namespace fs = std::filesystem;
    const extras_test::scratch folder;
    const std::string in = folder.path().string() + '/';
    const auto check = [&](const std::string& name, const std::string& file, int mode) {
        CAPTURE(name);
        extras::sqlite db(name);
        REQUIRE(db.put("key", "secret").ok());
        for (const char* ending : {"", "-wal", "-shm"})
            CHECK(fs::status(in + file + ending).permissions() == fs::perms(mode));
    };
    const mode_t before = ::umask(022);
    check(in + "plain%41?.db", "plain%41?.db", 0600);
    check("file:" + in + "a%20b.db?cache=private#end", "a b.db", 0600);
    check("file://localhost" + in + "host.db?mode=rwc", "host.db", 0600);
    fs::create_symlink(in + "target.db", in + "link.db");
    check(in + "link.db", "target.db", 0600);
    std::ofstream(in + "shared.db").close();
    check(in + "shared.db", "shared.db", 0644);
    ::umask(before);

    for (const char* mode : {"ro", "rw", "memory"})
        CHECK_THROWS(extras::sqlite("file:" + in + "missing.db?mode=" + mode));
    CHECK_FALSE(fs::exists(in + "missing.db"));
    for (const char* name : {":memory:", "file::memory:"}) CHECK_THROWS(extras::sqlite{name});
    CHECK_FALSE(fs::exists(":memory:"));
}

TEST_CASE("sqlite: a file that was moved, is damaged or cannot be opened is an error") {
    const place at;
    CHECK_THROWS_AS(extras::sqlite(":memory:"), std::invalid_argument);
    CHECK(refusal([&] { extras::sqlite(at.file + "/no/folder"); }) == cause::denied);
    extras::sqlite(at.file).put("a", "1");
    CHECK(refusal([&] { extras::sqlite("file:" + at.file + "?mode=ro"); }) == cause::denied);
    SUBCASE("moved") {
        extras::sqlite db(at.file);
        std::filesystem::rename(at.file, at.file + ".old");
        CHECK(refusal([&] { db.get("a"); }) == cause::corrupt);
        CHECK(refusal([&] { db.scan(""); }) == cause::corrupt);
        CHECK(refusal([&] { db.put("a", "2"); }) == cause::corrupt);
    }
    SUBCASE("damaged") {
        std::fstream(at.file).seekp(4096) << std::string(8192, 'x');
        extras::sqlite db(at.file);
        CHECK(refusal([&] { db.get("a"); }) == cause::corrupt);
        CHECK(refusal([&] { db.scan(""); }) == cause::corrupt);
        CHECK(refusal([&] { db.put("a", "2"); }) == cause::corrupt);
    }
    SUBCASE("no database") {
        std::ofstream(at.file) << std::string(8192, 'x');
        CHECK(refusal([&] { extras::sqlite{at.file}; }) == cause::corrupt);
        CHECK(std::filesystem::file_size(at.file) == 8192);
    }
}

} // namespace sqlite_test
