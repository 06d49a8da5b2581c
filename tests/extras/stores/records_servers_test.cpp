// SPDX-License-Identifier: Apache-2.0
#include "../postgres/postgres_server.hpp"
#include "../redis/redis_server.hpp"
#include "../s3/s3_server.hpp"
#include "../support/dropping_proxy.hpp"
#include "key_value_checks.hpp"
#include "record_parts.hpp"

#include <extras/postgres/postgres.hpp>
#include <extras/redis/redis.hpp>
#include <extras/s3/s3.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <gossip/random.hpp>

#include <atomic>
#include <memory>

namespace records_servers_test {

using namespace record_parts;
using namespace std::chrono_literals;
namespace extras = joinery::extras;
using extras_test::postgres_server;
using extras_test::redis_server;
using extras_test::s3_server;
using storage::outcome;
using store = std::unique_ptr<storage::key_value>;

namespace {

constexpr auto ample = 120s;

struct database {
    std::string name;
    std::function<store(int port)> open_at = {}; ///< empty if the server is not installed
    std::string host = {};
    int port = 0; ///< 0: it has no server
    /// False: the proxy alone does not surely lose a write's reply, so the client discards some.
    bool proxy_suffices = true;

    store open() const { return open_at(port); }
    bool is_there() const {
        if (open_at)
            REQUIRE(coordination_test::wait_for([&] { return open()->get("a").ok(); }, ample));
        return open_at != nullptr;
    }
};

database sqlite() {
    static const extras_test::scratch folder;
    const auto open = [](int) { return std::make_unique<extras::sqlite>(folder.path() / "db"); };
    return {.name = "SQLite", .open_at = open, .proxy_suffices = false};
}
database postgres() {
    if (!extras_test::has_postgres()) return {"PostgreSQL"};
    static const postgres_server server;
    const auto open = [](int port) {
        return std::make_unique<extras::postgres>(server.where() + " port=" + std::to_string(port));
    };
    return {"PostgreSQL", open, extras_test::own_address(), std::stoi(server.port())};
}
redis_server& the_redis() {
    static redis_server server;
    return server;
}
database redis() {
    if (!extras_test::has_redis()) return {"Redis"};
    const auto open = [host = redis_server::host()](int port) { // a child's would be another
        return std::make_unique<extras::redis>(host + ":" + std::to_string(port));
    };
    return {"Redis", open, redis_server::host(), the_redis().port()};
}
database s3() {
    if (!extras_test::has_s3()) return {"SeaweedFS"};
    static const s3_server server;
    const auto open = [](int port) {
        return std::make_unique<extras::s3>(
            "http://127.0.0.1:" + std::to_string(port) + "/bucket",
            extras::s3_options{.credentials = {s3_server::access_key, s3_server::secret_key}});
    };
    return {"S3", open, "127.0.0.1", server.port(), false}; // a write begins with a read
}

void eight_writers(const database& at, std::size_t each) {
    if (!at.is_there()) return;
    std::optional<extras_test::dropping_proxy> proxy;
    if (at.port != 0) proxy.emplace(at.host, static_cast<std::uint16_t>(at.port));
    std::atomic<int> conflicts = 0, unknown = 0;
    std::atomic<std::size_t> new_ids = 0;
    const auto write = [&] {
        const store db = at.open_at(proxy ? proxy->port() : 0), direct = at.open();
        meddler link(*db);
        link.before = [&](const storage::write& next) {
            if (link.writes % 5 == 2) { // the same value gets another version
                const auto seen = direct->get(next.key);
                if (seen.value) direct->put(next.key, *seen.value, seen.version);
            }
            if (link.writes % 3 == 1 && proxy) proxy->drop_next();
        };
        link.after = [&](storage::apply_result& made) {
            if (link.writes % 3 == 1 && !at.proxy_suffices) made.outcome = outcome::unknown;
            conflicts += made.outcome == outcome::conflict ? 1 : 0;
            unknown += made.outcome == outcome::unknown ? 1 : 0;
        };
        carts mine(link, "seven/", {.timeout = ample});
        crdt::replica_id last;
        for (std::size_t i = 0; i < each; ++i) {
            const auto id = shop(mine, "anna");
            if (std::exchange(last, id) != id) ++new_ids;
        }
    };
    extras_test::run_together({8, write});
    MESSAGE(at.name << ": " << conflicts.load() << " conflicts, " << unknown.load()
                    << " lost replies");
    CHECK(conflicts > 0);
    CHECK(unknown > 0);
    CHECK(new_ids == 8);
    CHECK(visits(carts(*at.open(), "seven/", {.timeout = ample}).read("anna")) == 8 * each);
}

/// One update with `only_store` through a new handle, which is all that a new process has. The seed
/// is its item, and chooses which of its writes are lost, unanswered or late.
outcome short_lived_writer(storage::key_value& db, const std::string& key, std::size_t seed) {
    joinery::gossip::random chance(seed);
    meddler link(db);
    const auto deliver_late = [&] {
        for (const auto& each : std::exchange(link.held, {}))
            if (chance.chance(1, 2)) db.apply({each}, ample);
    };
    link.before = [&](auto&) {
        deliver_late();
        link.holds_next = chance.chance(1, 8);
    };
    link.after = [&](storage::apply_result& made) {
        if (chance.chance(1, 8)) made.outcome = outcome::unknown;
    };
    carts mine(link, "churn/", {.timeout = seed % 4 == 3 ? 10ms : ample, .only_store = true});
    const outcome result = try_shop(mine, key, std::to_string(seed));
    deliver_late();
    return result;
}

void short_lived_writers(const database& at, std::size_t count) {
    if (!at.is_there()) return;
    constexpr std::size_t per_key = 40; // each leaves an item
    std::vector<outcome> results(count);
    std::atomic<std::size_t> started = 0;
    const auto write = [&] {
        const store db = at.open();
        for (std::size_t seed = started++; seed < count; seed = started++)
            results[seed] = short_lived_writer(*db, std::to_string(seed / per_key), seed);
    };
    extras_test::run_together({8, write});

    const store db = at.open();
    const carts all(*db, "churn/", {.timeout = ample});
    cart found;
    for (std::size_t seed = 0; seed < count; ++seed) {
        INFO(at.name << ", seed " << seed);
        if (seed % per_key == 0) found = all.read(std::to_string(seed / per_key));
        CHECK(visits(found) == found.items.size());
        CHECK(visits(found) == found.visits.slot(crdt::replica_id::of("records", 0)));
        if (results[seed] != outcome::unknown)
            CHECK(found.items.contains(std::to_string(seed)) == (results[seed] == outcome::ok));
    }
    const auto ended = [&](outcome as) { return std::ranges::count(results, as); };
    MESSAGE(at.name << ": " << ended(outcome::ok) << " ok, " << ended(outcome::conflict)
                    << " conflict, " << ended(outcome::unknown) << " unknown");
    CHECK(ended(outcome::ok) > 0);
}

/// One visit and one item in `count` records from `first` on.
void fill(const database& at, const std::string& prefix, std::size_t first, std::size_t count) {
    std::vector<std::string> keys;
    for (std::size_t i = first; i < first + count; ++i) keys.push_back(std::to_string(i));
    const store db = at.open();
    const auto change = [&](auto&, cart& its, crdt::replica_id me) {
        its.visits.increment(me);
        its.items.add(me, at.name);
    };
    for (const auto& each : carts(*db, prefix, {.timeout = ample}).update_each(keys, change))
        REQUIRE(each.ok());
}

void apart_and_synced(const database& a, const database& b, std::size_t count) {
    if (!a.is_there() || !b.is_there()) return;
    const std::string prefix = "eight/" + a.name + "/";
    const storage::sync_options how{.page = count / 4, .timeout = ample};
    fill(a, prefix, 0, count);
    fill(b, prefix, count / 2, count);

    coordination_test::process killed([&] {
        const store to = b.open();
        meddler link(*to);
        link.after = [](auto&) { std::raise(SIGKILL); };
        storage::sync<cart>(*a.open(), link, prefix, how);
    });
    REQUIRE(killed.wait() == -SIGKILL);

    extras_test::dropping_proxy proxy(b.host, static_cast<std::uint16_t>(b.port));
    const store left = a.open(), right = b.open_at(proxy.port());
    CHECK(contents(*left, prefix) != contents(*right, prefix));
    meddler link(*right);
    extras::retry patient(link);
    int unknown = 0;
    link.before = [&](auto&) {
        if (link.writes == 1) proxy.drop_next();
    };
    link.after = [&](auto& made) {
        if (link.writes == 1 && !b.proxy_suffices) made.outcome = outcome::unknown;
        unknown += made.outcome == outcome::unknown ? 1 : 0;
    };
    storage::sync_report busy;
    const auto writer = [&](const database& at) { return [&] { fill(at, prefix, 0, count); }; };
    extras_test::run_together(
        {writer(a), writer(b), [&] { busy = storage::sync<cart>(*left, patient, prefix, how); }});
    const auto quiet = storage::sync<cart>(*left, patient, prefix, how);
    MESSAGE(a.name << " and " << b.name << ": after the kill " << busy.written << " and "
                   << quiet.written << " records written, " << unknown << " lost replies");
    CHECK(unknown > 0);
    CHECK(quiet.ok());
    const auto all = contents(*left, prefix);
    CHECK(all == contents(*right, prefix));
    CHECK(all.size() == count + count / 2);
    std::size_t sum = 0;
    for (const auto& [key, value] : all)
        sum += visits(storage::crdt_record<cart>::decode(key, value, {}).state);
    CHECK(sum == 4 * count);
}

} // namespace

TEST_CASE("eight writers merge into one record, and every increment counts once") {
    const std::size_t each = operations(120) / 8;
    for (const database& at : {sqlite(), postgres(), redis()}) eight_writers(at, each);
    eight_writers(s3(), 2);
}

TEST_CASE("two databases are equal after a sync, also if one was killed") {
    const std::size_t count = operations(80);
    apart_and_synced(sqlite(), postgres(), count);
    apart_and_synced(postgres(), redis(), count);
    apart_and_synced(redis(), s3(), 12);
}

TEST_CASE("only_store: each ok counts once, and a conflict never") {
    for (const database& at : {sqlite(), postgres(), redis()})
        short_lived_writers(at, operations(80));
    short_lived_writers(s3(), operations(16));
}

TEST_CASE("records and sync end while the server is stopped") {
    if (!redis().is_there()) return;
    const store db = redis().open();
    carts mine(*db, "stopped/", {.timeout = 100ms});
    the_redis().signal(SIGSTOP);
    const auto start = std::chrono::steady_clock::now();
    CHECK_THROWS_AS(shop(mine, "anna"), extras::records_error);
    CHECK_THROWS_AS(mine.read("anna"), extras::records_error);
    CHECK(!storage::sync<cart>(*sqlite().open(), *db, "stopped/", {.timeout = 100ms}).ok());
    CHECK(std::chrono::steady_clock::now() - start < 10s);
    the_redis().signal(SIGCONT);
}

} // namespace records_servers_test
