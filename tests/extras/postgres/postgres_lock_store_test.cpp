// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../coordination/scenarios.hpp"
#include "../support/dropping_proxy.hpp"
#include "postgres_server.hpp"

#include <coordination/once.hpp>
#include <extras/postgres/postgres_lock_store.hpp>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <future>
#include <pthread.h>
#include <stdexcept>
#include <string>
#include <thread>

namespace postgres_lock_store_test {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using coordination::outcome;

namespace {

struct engine {
    extras_test::postgres_server server;
    explicit engine(const extras_test::postgres_server* primary = nullptr) : server(primary) {}
    extras::postgres_lock_store open() const {
        for (int tries = 0;; ++tries) {
            try {
                return extras::postgres_lock_store(server.where());
            } catch (const std::runtime_error& failed) {
                if (tries == 1000) FAIL(failed.what(), server.log());
                std::this_thread::sleep_for(std::chrono::milliseconds(20));
            }
        }
    }
};
// One server for all tests; those with a fault use cells of their own.
engine& its() {
    static engine made;
    return made;
}

} // namespace

TEST_CASE("locks and leaders of many processes, over PostgreSQL") {
    if (!extras_test::has_postgres()) return;
    const extras_test::scratch folder;
    coordination_test::all_scenarios(its(), folder.path() / "file", 30);
}

TEST_CASE("a lock whose answer is lost is found again") {
    if (!extras_test::has_postgres()) return;
    its().open();
    const auto port = static_cast<std::uint16_t>(std::stoi(its().server.port()));
    extras_test::dropping_proxy proxy(extras_test::own_address(), port);
    struct {
        std::string where;
        extras::postgres_lock_store open() const { return extras::postgres_lock_store(where); }
    } through{its().server.where() + " port=" + std::to_string(proxy.port())};
    coordination_test::lost_answers_are_recovered(its(), through, proxy);
}

TEST_CASE("versions rise over a fail-over that loses writes, and the old holder is refused") {
    if (!extras_test::has_postgres()) return;
    engine primary;
    auto store = primary.open();
    coordination::lock before(coordination_test::one("failover", std::chrono::seconds(60)));
    REQUIRE(extras::acquire(store, before, std::chrono::seconds(10)));
    extras::release(store, before);
    engine standby(&primary.server);
    auto misled = standby.open();
    CHECK(misled.read("any", std::chrono::seconds(10)).what == outcome::unavailable);
    CHECK(misled.connection() == nullptr); // the next call looks for the primary
    standby.server.kill();                 // so it misses what follows
    coordination::lock old(coordination_test::one("failover", std::chrono::seconds(60)));
    REQUIRE(extras::acquire(store, old, std::chrono::seconds(10)));
    const auto last = store.read(old.fence().name, std::chrono::seconds(10));
    primary.server.kill();

    standby.server.start();
    std::string where = standby.server.where();
    const auto promoted = [&] {
        PGconn* to = PQconnectdb(where.c_str());
        PGresult* made = PQexec(to, "SELECT pg_promote()");
        const bool is_done = PQresultStatus(made) == PGRES_TUPLES_OK;
        PQclear(made);
        PQfinish(to);
        return is_done;
    };
    REQUIRE(coordination_test::wait_for(promoted));
    auto next_store = standby.open();
    const auto found = next_store.read(old.fence().name, std::chrono::seconds(10));
    REQUIRE(found.value != last.value); // the grant is lost
    coordination::lock next(coordination_test::one("failover", std::chrono::seconds(60)));
    REQUIRE(extras::acquire(next_store, next, std::chrono::seconds(10)));
    CHECK(next.fence().token > old.fence().token);
    CHECK(next.fence().token > last.version);
    CHECK(next_store.write(old.fence(), "data", "old").what == outcome::refused);
    CHECK(next_store.write(next.fence(), "data", "next").what == outcome::done);
}

TEST_CASE("an ordinary user needs no right but that to the table") {
    if (!extras_test::has_postgres()) return;
    auto store = its().open();
    for (const char* text : {"CREATE ROLE plain LOGIN", "GRANT ALL ON joinery_cells TO plain"})
        PQclear(PQexec(store.connection(), text));
    extras::postgres_lock_store plain(its().server.where() + " user=plain");
    coordination::lock lock(coordination_test::one("plain", std::chrono::seconds(10)));
    REQUIRE(extras::acquire(plain, lock, std::chrono::seconds(5)));
    CHECK(plain.write(lock.fence(), "data of plain", "").what == outcome::done);
    CHECK(extras::release(plain, lock));
}

TEST_CASE("writes go on when the server forgets what was prepared, as behind a pooler") {
    if (!extras_test::has_postgres()) return;
    auto store = its().open();
    auto cell = store.read("pooled", std::chrono::seconds(10));
    for (int write = 0; write < 4; ++write) {
        cell = store.compare_and_set("pooled", cell.version, "x", std::chrono::seconds(10));
        REQUIRE(cell.what == outcome::done);
        PQclear(PQexec(store.connection(), "DEALLOCATE ALL"));
    }
}

TEST_CASE("a server that was away is found again") {
    if (!extras_test::has_postgres()) return;
    engine own;
    auto store = own.open();
    coordination::lock lock(coordination_test::one("away", std::chrono::seconds(30)));
    REQUIRE(extras::acquire(store, lock, std::chrono::seconds(5)));
    own.server.kill();
    CHECK(store.read("away", std::chrono::milliseconds(100)).what == outcome::unavailable);
    CHECK(store.write(lock.fence(), "data", "1").what == outcome::unavailable);
    own.server.start();
    REQUIRE(coordination_test::wait_for(
        [&] { return store.write(lock.fence(), "data", "2").what == outcome::done; }));
    CHECK(lock.held(extras::steady_now()));
    CHECK(extras::release(store, lock));
}

TEST_CASE("rows are written with the fence of a holder, or not at all") {
    if (!extras_test::has_postgres()) return;
    auto store = its().open();
    const auto run = [](PGconn* on, const char* text) {
        PGresult* made = PQexec(on, text);
        const int rows = PQntuples(made);
        PQclear(made);
        return rows;
    };
    run(store.connection(), "CREATE TABLE rows (text text)");
    const auto insert = [&](PGconn* on) { run(on, "INSERT INTO rows VALUES ('one')"); };
    const auto count = [&] { return run(store.connection(), "SELECT * FROM rows"); };
    coordination::lock lock(coordination_test::one("rows", std::chrono::seconds(10)));
    CHECK(store.write(lock.fence(), insert) == outcome::refused);
    REQUIRE(extras::acquire(store, lock, std::chrono::seconds(5)));
    const auto fails = [&](PGconn* on) {
        insert(on);
        run(on, "no command");
    };
    CHECK(store.write(lock.fence(), fails) == outcome::unavailable);
    CHECK(count() == 0);
    CHECK(store.write(lock.fence(), insert) == outcome::done);
    CHECK(count() == 1);
    CHECK(extras::release(store, lock));
    CHECK(store.write(lock.fence(), insert) == outcome::refused);
}

TEST_CASE("a holder that freezes inside of a write keeps the cell no longer than its deadline") {
    if (!extras_test::has_postgres()) return;
    auto store = its().open();
    auto other = its().open();
    coordination::lock frozen(coordination_test::one("frozen", std::chrono::seconds(1)));
    coordination::lock next(coordination_test::one("frozen", std::chrono::seconds(5)));
    REQUIRE(extras::acquire(store, frozen, std::chrono::seconds(10)));
    bool taken_over = false;
    const auto freeze = [&](PGconn*) {
        taken_over = extras::acquire(other, next, std::chrono::seconds(15));
    };
    CHECK(store.write(frozen.fence(), freeze, std::chrono::seconds(2)) != outcome::done);
    CHECK(taken_over);
}

TEST_CASE("a task whose write loses a race is not done, and a signal is no time-out") {
    if (!extras_test::has_postgres()) return;
    auto store = its().open();
    auto rival = its().open();
    coordination::once task(coordination_test::one("raced task", std::chrono::seconds(60)));
    task.begin(1);
    extras::advance_until(
        store, task, [&] { return task.fence().token != 0; }, std::chrono::seconds(10));
    const auto version = rival.read("raced", std::chrono::seconds(10)).version;
    PQclear(PQexec(rival.connection(), "BEGIN"));
    rival.compare_and_set("raced", version, "rival", std::chrono::seconds(10));
    std::signal(SIGUSR1, [](int) {});
    std::thread commits([&, writer = ::pthread_self()] {
        coordination_test::wait_for([&] {
            PGresult* waiting =
                PQexec(rival.connection(), "SELECT FROM pg_locks WHERE NOT granted");
            const bool any = PQntuples(waiting) != 0;
            PQclear(waiting);
            return any;
        });
        ::pthread_kill(writer, SIGUSR1);
        PQclear(PQexec(rival.connection(), "COMMIT"));
    });
    CHECK(store.write(task.fence(), "raced", "task").what == outcome::unavailable);
    commits.join();
    CHECK(store.connection() != nullptr);
    CHECK(store.write(task.fence(), "raced", "task").what == outcome::done);
}

TEST_CASE("a large value for a stopped server does not block past the deadline") {
    if (!extras_test::has_postgres()) return;
    auto store = its().open();
    auto cell = store.read("large", std::chrono::seconds(10));
    for (int write = 0; write < 2; ++write)
        cell = store.compare_and_set("large", cell.version, "", std::chrono::seconds(10));
    const int backend = PQbackendPID(store.connection());
    REQUIRE(backend > 0);
    ::kill(backend, SIGSTOP);
    auto call = std::async(std::launch::async, [&] {
        return store.compare_and_set("large", cell.version, std::string(16 << 20, 'x'),
                                     std::chrono::milliseconds(200));
    });
    CHECK(call.wait_for(std::chrono::seconds(5)) == std::future_status::ready);
    ::kill(backend, SIGCONT);
    CHECK(call.get().what == outcome::unknown);
}

} // namespace postgres_lock_store_test
