// SPDX-License-Identifier: Apache-2.0
#include <extras/redis/redis.hpp>

#include "../stores/key_value_checks.hpp"
#include "../support/child.hpp"
#include "../support/dropping_proxy.hpp"
#include "../support/eventually.hpp"
#include "../support/scratch.hpp"
#include "redis_server.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace redis_test {
namespace {

using namespace std::chrono_literals;
namespace storage = joinery::storage;
using extras_test::redis_server;
using extras_test::wait_until;
using joinery::extras::redis;
using joinery::extras::redis_options;
using storage::outcome;
using cause = storage::store_error::cause;
using steady = std::chrono::steady_clock;

// What the call throws, which must have this cause.
std::string refusal(cause why, const std::function<void()>& call) {
    try {
        call();
    } catch (const storage::store_error& error) {
        CHECK(error.why == why);
        return error.what();
    }
    FAIL_CHECK("nothing was thrown");
    return {};
}
bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}
// A figure of INFO, such as "cmdstat_get:calls=".
long count(const redis_server& server, const std::string& name) {
    const std::string all = server.ask({"INFO", "everything"});
    return has(all, name) ? std::stol(all.substr(all.find(name) + name.size())) : 0;
}
// The user "anna", with the commands that docs/extras/redis.md names.
void add_user(const redis_server& server, std::vector<std::string> more) {
    more.insert(more.begin(), {"ACL", "SETUSER", "anna", "on", "~joinery:*", "+get", "+getrange",
                               "+set", "+del", "+scan", "+eval", "+evalsha", "+wait"});
    REQUIRE(server.ask(more) == "OK");
}
void passes_suite(const redis_options& options, const std::string& prefix, std::size_t largest) {
    extras_test::passes_key_value_suite([&] { return std::make_unique<redis>(options); },
                                        {.prefix = prefix, .largest_value = largest});
}

// Two clients append numbers to one key by compare-and-set.
class appenders {
public:
    appenders(redis_options options, std::string key)
        : options_(std::move(options)), key_(std::move(key)) {
        for (auto& each : outcomes_) threads_.emplace_back([this, &each] { run(each); });
        await_writes();
    }
    appenders(const appenders&) = delete;
    appenders& operator=(const appenders&) = delete;
    ~appenders() { stop(); }

    void await_writes() const {
        wait_until([this, wanted = written_ + 10] { return written_ >= wanted; });
    }
    void await_failover(const std::string& what) const {
        const auto begin = steady::now();
        wait_until([this] { return past_failover_ == 2; });
        MESSAGE(what << ": writes go on after " << (steady::now() - begin) / 1ms << " ms");
    }
    // Each number is there as often as its outcome allows.
    void check(bool may_lose) {
        stop();
        const std::string all = redis(options_).get(key_, {.timeout = 60s}).value.value_or("");
        int lost = 0;
        for (const auto& outcomes : outcomes_)
            for (const auto& [number, result] : outcomes) {
                CHECK(all.find(number) == all.rfind(number));
                if (result == outcome::ok && !has(all, number)) ++lost;
                if (result != outcome::ok && result != outcome::unknown) CHECK(!has(all, number));
            }
        MESSAGE("acknowledged " << written_.load() << ", lost " << lost);
        CHECK((may_lose || lost == 0));
    }
    int past_failover() const { return past_failover_; }

private:
    void stop() {
        stopped_ = true;
        for (std::thread& each : threads_) each.join();
        threads_.clear();
    }
    void run(std::map<std::string, outcome>& outcomes) {
        redis db(options_);
        for (bool is_past = false; !stopped_; std::this_thread::sleep_for(3ms)) {
            const storage::get_result seen = db.get(key_);
            if (!seen.ok()) continue;
            const std::string number = "<" + std::to_string(++numbers_) + ">";
            const auto result = db.put(key_, seen.value.value_or("") + number, seen.version);
            outcomes[number] = result.outcome;
            if (!result.ok()) continue;
            ++written_;
            if (db.failovers() > 0 && !std::exchange(is_past, true)) ++past_failover_;
        }
    }

    redis_options options_;
    std::string key_;
    std::atomic<bool> stopped_ = false;
    std::atomic<int> numbers_ = 0;
    std::atomic<int> written_ = 0;
    std::atomic<int> past_failover_ = 0;
    std::array<std::map<std::string, outcome>, 2> outcomes_;
    std::vector<std::thread> threads_;
};

TEST_CASE("redis: replies are bounded, and options are checked") {
    using joinery::extras::detail::redis_failure;
    const auto read = [](const std::string& first, const std::string& repeated, int times) {
        joinery::extras::detail::redis_reader reader;
        for (int i = 0; i <= times; ++i) {
            reader.feed(i == 0 ? first : repeated);
            if (reader.next()) return true;
        }
        return false;
    };
    std::string numbers;
    for (int i = 0; i < 200; ++i) numbers += ":1\r\n";
    CHECK(read("*200\r\n", numbers, 1));
    CHECK(!read("*2000000000\r\n", numbers, 1));
    CHECK_THROWS_AS(read("*2000000000\r\n", numbers, 5000), redis_failure);
    CHECK_THROWS_AS(read("$2000000000\r\n", std::string(1U << 20U, 'x'), 65), redis_failure);
    CHECK_THROWS_AS(read("*1\r\n", "*1\r\n", 6), redis_failure);
    CHECK_THROWS_AS(read("HTTP/1.1 400\r\n", "", 0), redis_failure);
    for (const char* bad :
         {"", "host", "host:", ":1", "6379", "a:1,b:2", "redis://anna:secret@host:1"})
        CHECK_THROWS_WITH(redis{bad}, "redis: each server must be one host:port, as db:6379");
    CHECK_THROWS_AS(redis(redis_options{.servers = {"a:1", "b:1"}}), std::invalid_argument);
}

TEST_CASE("redis: one server") {
    if (!extras_test::has_redis()) return;
    redis_server server;
    redis db(server.address());
    REQUIRE(db.put("a", "1").ok());

    SUBCASE("the suite") {
        passes_suite({.servers = {server.address()}, .prefix = "[*]"}, "", 16U << 20U);
    }
    SUBCASE("stored bytes, foreign values and a flushed script") {
        server.ask({"SET", "joinery:v:b", std::string("\2\1\0\0\0\0\0\0text", 12)});
        CHECK(db.get("b").value == "text");
        CHECK(db.apply({{"b", "x", storage::version{258}, {}, {{"lock", 7}}}}).ok());
        CHECK(server.ask({"GET", "joinery:f:lock"}) == "00000000000000000007");
        server.ask({"SCRIPT", "FLUSH"});
        CHECK(db.erase("b").ok());
        CHECK(db.erase("b").ok());
        CHECK(count(server, "errorstat_NOSCRIPT:count=") == 2);
        server.ask({"SET", "joinery:v:short", "x"});
        server.ask({"LPUSH", "joinery:v:list", "x"});
        refusal(cause::corrupt, [&] { db.get("short"); });
        refusal(cause::corrupt, [&] { db.apply({{"a", "2"}, {"list", "", storage::absent}}); });
        server.ask({"CONFIG", "SET", "maxmemory", "1"});
        CHECK(db.apply({{"a", "2"}, {"c", "2"}}).outcome == outcome::unavailable);
        CHECK(db.get("a").value == "1");
    }
    SUBCASE("a page of large values is cut short") {
        for (char key = 'a'; key < 'q'; ++key)
            REQUIRE(db.apply({{{'k', key}, std::string(4U << 20U, 'x')}}, 60s).ok());
        CHECK(db.scan("k", "", 1000, {.timeout = 60s}).entries.size() < 16);
        std::set<std::string> seen;
        CHECK(db.for_each("k", [&](const auto& each) { seen.insert(each.key); }, {60s}).ok());
        CHECK(seen.size() == 16);
    }
    SUBCASE("a stopped server, a late reply and a restart") {
        CHECK(db.apply({{"a", "never"}}, 0ms).outcome == outcome::unavailable);
        server.signal(SIGSTOP);
        CHECK(db.apply({{"b", "2"}}, 300ms).outcome == outcome::unknown);
        CHECK(db.apply({{"a", "never"}}, 50ms).outcome == outcome::unavailable);
        CHECK(db.get("a", {.timeout = 50ms}).outcome == outcome::unavailable);
        server.signal(SIGCONT);
        CHECK(db.get("a").value == "1");
        CHECK(db.failovers() == 0);
        server.kill();
        server.start();
        std::this_thread::sleep_for(2ms);
        CHECK(db.put("a", "3", storage::absent).ok());
        CHECK(db.failovers() == 1);
    }
    SUBCASE("a write whose reply is lost is not sent again") {
        extras_test::dropping_proxy proxy(redis_server::host(),
                                          static_cast<std::uint16_t>(server.port()));
        redis far(redis_server::host() + ":" + std::to_string(proxy.port()));
        REQUIRE(far.put("a", "1", storage::absent).outcome ==
                outcome::conflict); // loads the script
        REQUIRE(far.erase("a").ok());
        proxy.drop_next();
        const storage::apply_result lost = far.put("a", "2", storage::absent);
        CHECK(lost.outcome == outcome::unknown);
        CHECK(far.get("a").version == lost.version);
        proxy.drop_next();
        CHECK(far.get("a").value == "2");
    }
    SUBCASE("a write that no replica confirms is unknown") {
        redis careful({.servers = {server.address()}, .wait_for_replicas = 1});
        const storage::apply_result alone = careful.apply({{"a", "2"}}, 1s);
        CHECK(alone.outcome == outcome::unknown);
        CHECK(db.get("a").version == alone.version);
    }
    SUBCASE("a check waits for the replicas too, as extras::retry needs") {
        const redis_server replica("replicaof " + redis_server::host() + " " +
                                   std::to_string(server.port()));
        replica.await_master();
        const redis_options options{.servers = {server.address()}, .wait_for_replicas = 1};
        REQUIRE(redis(options).apply({{"a", "2"}}, 60s).ok());
        replica.signal(SIGSTOP);
        const storage::version made = db.apply({{"a", "3", storage::anything, 1h}}).version;
        const storage::write check{.key = "a", .expect = made, .action = storage::action::check};
        CHECK(redis(options).apply({check}, 1s).outcome == outcome::unknown);
        CHECK(db.get("a").value == "3");
        CHECK(server.ask({"TTL", "joinery:v:a"}) != "-1");
    }
    SUBCASE("a full server still erases") {
        server.ask({"CONFIG", "SET", "maxmemory", "1"});
        CHECK(db.erase("a", storage::absent).outcome == outcome::conflict);
        CHECK(db.erase("a").ok());
        CHECK(server.ask({"DBSIZE"}) == "0");
    }
    SUBCASE("a password is rotated under load") {
        const extras_test::scratch folder;
        const std::string file = (folder.path() / "password").string();
        const auto set = [&](const std::string& password) {
            std::ofstream(file + ".new") << password << "\n";
            std::filesystem::rename(file + ".new", file);
        };
        add_user(server, {">first"});
        const redis_options options{.servers = {server.address()}, .login = {"anna", file}};
        refusal(cause::denied, [&] { redis(options).get("a"); });
        set("sesame");
        CHECK(!has(refusal(cause::denied, [&] { redis(options).get("a"); }), "sesame"));
        set("first");
        appenders load(options, "log");
        server.ask({"ACL", "SETUSER", "anna", ">second"});
        set("second");
        server.ask({"ACL", "SETUSER", "anna", "<first"});
        const std::string cut = server.ask({"CLIENT", "KILL", "USER", "anna"});
        MESSAGE("connections cut: " << cut);
        CHECK(cut != "0");
        load.await_writes();
        load.check(false);
        server.ask({"ACL", "SETUSER", "anna", "-del"});
        refusal(cause::denied, [&] {
            redis(options).apply({{"a", "2"}, {.key = "b", .action = storage::action::erase}});
        });
        CHECK(db.get("a").value == "1");
        server.ask({"CONFIG", "SET", "requirepass", "third"});
        refusal(cause::denied, [&] { redis(server.address()).get("a"); });
    }
}

TEST_CASE("redis: a batch that changes nothing is unknown while no replica has what it found") {
    if (!extras_test::has_redis()) return;
    const extras_test::redis_pair both;
    const redis_options options{.servers = {both.master.address()}, .wait_for_replicas = 1};
    REQUIRE(redis(options).apply({{"gone", "1"}, {"kept", "1"}}, 60s).ok());
    both.replica.signal(SIGSTOP);
    both.master.ask({"DEL", "joinery:v:gone"});
    const std::vector<storage::write> all{
        {.key = "gone", .action = storage::action::erase},
        {.key = "gone", .expect = storage::absent, .action = storage::action::check},
        {.key = "kept", .action = storage::action::check}};
    for (const storage::write& each : all) CHECK(!redis(options).apply({each}, 300ms).ok());
    both.replica.signal(SIGCONT);
    for (const storage::write& each : all) CHECK(redis(options).apply({each}, 60s).ok());
    CHECK(both.replica.ask({"KEYS", "*"}) == "joinery:v:kept ");
    CHECK(redis(options).get("kept").value == "1");
}

TEST_CASE("redis: writers and readers follow one address to the new master") {
    if (!extras_test::has_redis()) return;
    const redis_server old, next;
    extras_test::dropping_proxy name(redis_server::host(), static_cast<std::uint16_t>(old.port()));
    const std::string address = redis_server::host() + ":" + std::to_string(name.port());
    redis early(address), writer(address), reader(address);
    for (redis* each : {&early, &writer, &reader}) REQUIRE(each->put("a", "old").ok());
    old.ask({"REPLICAOF", redis_server::host(), std::to_string(redis_server::new_port())});
    CHECK(early.put("a", "never").outcome == outcome::unavailable);
    CHECK(early.get("a").outcome == outcome::unavailable);
    CHECK(redis(old.address()).get("a").value == "old"); // a store that is opened on a replica

    name.redirect(next.port());
    REQUIRE(writer.put("a", "new", storage::absent).ok());
    CHECK(early.get("a").value == "new");
    wait_until([&] { return reader.get("a").value == "new"; });
    for (const redis* each : {&early, &writer, &reader}) CHECK(each->failovers() == 1);
}

TEST_CASE("redis: a server that lacks a command, or is of another kind, is unsupported") {
    if (!extras_test::has_redis()) return;
    const redis_server bare("rename-command EVALSHA \"\"\nrename-command WAIT \"\"");
    const auto refuses = [](const redis_options& with,
                            std::optional<storage::version> expect = {}) {
        return refusal(cause::unsupported, [&] { redis(with).put("a", "secret", expect); });
    };
    CHECK(!has(refuses({.servers = {bare.address()}}, storage::absent), "secret"));
    refuses({.servers = {bare.address()}, .wait_for_replicas = 1});
    refuses({.servers = {bare.address()}, .cluster = true});
    refuses({.servers = {bare.address()}, .sentinel_master = "main"});
    CHECK(bare.ask({"DBSIZE"}) == "0");

    const std::string at = redis_server::host() + " " + std::to_string(bare.port()) + " 2";
    const redis_server one("sentinel monitor one " + at), two("sentinel monitor two " + at);
    const std::vector sentinels{one.address(), two.address()};
    CHECK(has(refuses({.servers = sentinels, .sentinel_master = "three"}), "No such master"));
    CHECK(redis({.servers = sentinels, .sentinel_master = "two"}).put("a", "1").ok());
}

TEST_CASE("redis: TLS refuses a wrong name, an expired certificate and a plain server") {
    if (!extras_test::has_redis()) return;
    const extras_test::scratch folder;
    const std::string at = folder.path().string() + "/";
    const std::string make =
        "openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out asked"
        " -subj /CN=test && echo subjectAltName=DNS:db.test,IP:" +
        redis_server::host() +
        " >names && for days in 1 -1; do openssl x509 -req -in asked -signkey key -extfile names"
        " -days $days -out for$days; done";
    REQUIRE(extras_test::child({"/bin/sh", "-c", make}, at + "log").wait() == 0);
    const std::string port = std::to_string(redis_server::new_port());
    redis_server server("tls-port " + port + "\ntls-cert-file " + at + "for1\ntls-key-file " + at +
                        "key\ntls-ca-cert-file " + at + "for1");
    // A connect includes starting OpenSSL and reading certificates, which a busy disk delays.
    const redis_options good{.servers = {redis_server::host() + ":" + port},
                             .connect_timeout = 60s,
                             .tls = {{at + "for1", at + "for1", at + "key"}}};
    const auto with = [&](const std::function<void(joinery::extras::redis_tls&)>& change) {
        redis_options options = good;
        change(options.tls.value());
        return redis(options).get("a", {.timeout = 60s});
    };
    redis db(good);
    const std::string large(1U << 20U, 'x');
    const storage::apply_result written = db.apply({{"large", large}}, 60s);
    CHECK_MESSAGE(written.ok(), written.reason);
    CHECK((db.get("large", {.timeout = 60s}).value == large));
    CHECK(with([](auto& tls) { tls.server_name = "db.test"; }).ok());
    CHECK(!with([](auto& tls) { tls.certificate_file = ""; }).ok());
    const auto refused = [&](const auto& change) {
        const std::string why = refusal(cause::denied, [&] { with(change); });
        MESSAGE(why);
        return why;
    };
    CHECK(has(refused([](auto& tls) { tls.server_name = "other.test"; }), "mismatch"));
    CHECK(has(refused([](auto& tls) { tls.server_name = "127.0.0.1"; }), "mismatch"));
    CHECK(has(refused([](auto& tls) { tls.ca_file = ""; }), "signed"));
    CHECK(
        !redis({.servers = {server.address()}, .tls = good.tls}).get("a", {.timeout = 200ms}).ok());
    server.ask({"CONFIG", "SET", "tls-protocols", "TLSv1.2"});
    CHECK(!redis(good).get("a").ok());
    CHECK(with([](auto& tls) { tls.allow_tls_1_2 = true; }).ok());
    server.ask({"CONFIG", "SET", "tls-protocols", "TLSv1.3", "tls-cert-file", at + "for-1"});
    CHECK(has(refused([&](auto& tls) { tls.ca_file = at + "for-1"; }), "expired"));
    server.kill();
    CHECK(!db.put("large", large).ok());
}

TEST_CASE("redis: a replica that a Sentinel takes for the master is refused") {
    if (!extras_test::has_redis()) return;
    const std::string host = redis_server::host() + " ";
    const redis_server replica("replicaof " + host + std::to_string(redis_server::new_port()));
    const redis_server sentinel("sentinel monitor main " + host + std::to_string(replica.port()) +
                                " 2");
    redis db({.servers = {sentinel.address()}, .sentinel_master = "main"});
    CHECK(!db.get("a", {.timeout = 300ms}).ok());
    CHECK(count(replica, "cmdstat_get:calls=") == 0);
}

TEST_CASE("redis: a Sentinel that lags does not lead back to the old master") {
    if (!extras_test::has_redis()) return;
    const redis_server old_master;
    const redis_server new_master;
    const auto watch = [](const redis_server& master, const std::string& epoch) {
        return "sentinel monitor main " + redis_server::host() + " " +
               std::to_string(master.port()) + " 2\nsentinel config-epoch main " + epoch;
    };
    redis_server knows(watch(new_master, "1"));
    const redis_server lags(watch(old_master, "0"));
    redis db({.servers = {knows.address(), lags.address()}, .sentinel_master = "main"});
    REQUIRE(db.put("a", "1").ok());
    knows.kill();
    long own = count(lags, "total_connections_received:");
    wait_until([&] {
        new_master.ask({"CLIENT", "KILL", "TYPE", "normal"});
        db.put("a", "2");
        return count(lags, "total_connections_received:") > ++own;
    });
    CHECK(db.get("a").ok());
    CHECK(db.failovers() == 0);
    CHECK(old_master.ask({"DBSIZE"}) == "0");
}

TEST_CASE("redis: a Sentinel that denies access does not disown a write that was sent") {
    if (!extras_test::has_redis()) return;
    const redis_server master;
    const redis_server sentinel("sentinel monitor main " + redis_server::host() + " " +
                                std::to_string(master.port()) + " 2");
    redis db({.servers = {sentinel.address()}, .sentinel_master = "main", .wait_for_replicas = 1});
    REQUIRE(db.get("a").ok());
    REQUIRE(sentinel.ask({"ACL", "SETUSER", "default", "-sentinel"}) == "OK");
    try {
        const storage::apply_result sent = db.apply({{"a", "1"}}, 1s);
        CHECK(sent.outcome == outcome::unknown);
    } catch (const storage::store_error&) { // on a slow machine it asks before it writes
        CHECK(master.ask({"DBSIZE"}) == "0");
    }
    refusal(cause::denied, [&] { wait_until([&] { return db.get("a").value == "never"; }); });
}

TEST_CASE("redis: Sentinel fails over") {
    if (!extras_test::has_redis()) return;
    extras_test::redis_sentinels all;
    add_user(all.master, {"nopass", "+role"});
    add_user(all.replica, {"nopass", "+role"});
    redis_options options{.servers = all.addresses, .sentinel_master = "main", .login = {"anna"}};
    options.servers.insert(options.servers.begin(), // one is down
                           redis_server::host() + ":" + std::to_string(redis_server::new_port()));
    appenders load(options, "log");
    SUBCASE("the master is killed") {
        options.wait_for_replicas = 1;
        redis db(options);
        CHECK(db.apply({{"a", "1"}}, 60s).ok());
        CHECK(db.get("a", {.stale = true}).value == "1");
        CHECK(count(all.replica, "cmdstat_get:calls=") == 1);
        all.master.kill();
        load.await_failover("Sentinel, master killed");
        CHECK(db.get("a", {.stale = true}).value == "1");
    }
    SUBCASE("the master hangs") {
        all.master.signal(SIGSTOP);
        load.await_failover("Sentinel, master stopped");
    }
    SUBCASE("the master is deposed and still takes writes") {
        all.sentinels[0].await({"SENTINEL", "FAILOVER", "main"}, "OK");
        load.await_failover("Sentinel, planned");
    }
    load.check(true);
}

std::set<std::string> scan_on(redis& db, storage::scan_result page) {
    std::set<std::string> found;
    for (;; page = db.scan("k", page.cursor, 20)) {
        REQUIRE(page.ok());
        for (const storage::entry& each : page.entries) found.insert(each.key);
        if (page.cursor.empty()) return found;
    }
}

// The slot of {b} is node 0's, and that of {a} node 2's.
void move_a_slot(extras_test::redis_cluster& all, const redis_options& options) {
    const std::string slot = all.nodes[0].ask({"CLUSTER", "KEYSLOT", "a"});
    const redis_server& from = all.nodes[2];
    const redis_server& to = all.nodes[0];
    redis db(options);
    REQUIRE(db.put("k{a}", "moves to a node that has been scanned").ok());
    storage::scan_result begun = db.scan("k", "", 10'000);
    appenders load(options, "{a}log");

    from.ask({"CLUSTER", "SETSLOT", slot, "MIGRATING", all.id(0)});
    CHECK(db.put("{a}new", "1").reason == "more than five redirects");
    CHECK(count(from, "errorstat_ASK:count=") == 3);
    to.ask({"CLUSTER", "SETSLOT", slot, "IMPORTING", all.id(2)});
    from.ask({"MIGRATE", redis_server::host(), std::to_string(to.port()), "", "0", "30000", "KEYS",
              "joinery:v:{a}log", "joinery:v:k{a}"});
    to.ask({"SCRIPT", "FLUSH"});
    load.await_writes();
    CHECK(!db.scan("k", db.scan("k", begun.cursor, 10'000).cursor).ok());
    for (const std::size_t node : {0U, 2U, 1U})
        all.nodes[node].await({"CLUSTER", "SETSLOT", slot, "NODE", all.id(0)}, "OK");
    load.await_writes();
    load.check(false);
    CHECK(load.past_failover() == 0);
    redis other(options); // which has never seen the slots as they were
    CHECK(scan_on(other, std::move(begun)).contains("k{a}"));
    MESSAGE("ASK " << count(from, "errorstat_ASK:count=") << ", MOVED "
                   << count(from, "errorstat_MOVED:count="));
    CHECK(count(from, "errorstat_MOVED:count=") > 0);
}

TEST_CASE("redis: a Cluster, a slot that moves and a master that is killed") {
    if (!extras_test::has_redis()) return;
    extras_test::redis_cluster all;
    for (const redis_server& each : all.nodes)
        add_user(each, {"nopass", "+cluster|slots", "+cluster|nodes", "+asking", "+readonly"});
    const redis_options options{
        .servers = {all.addresses[0], all.addresses[1]}, .cluster = true, .login = {"anna"}};
    passes_suite(options, "{suite}", 1U << 16U);
    redis db(options);
    std::vector<std::string> keys{"k{}a", "k{{a}}", "k}{", "k\xff"};
    for (int i = 0; i < 100; ++i) keys.push_back("k" + std::to_string(i));
    for (const std::string& each : keys) CHECK(db.put(each, each).ok());
    const auto found = db.get_each(keys);
    for (std::size_t i = 0; i < keys.size(); ++i) CHECK(found[i].value == keys[i]);
    CHECK(scan_on(db, db.scan("k", "", 20)).size() == keys.size());
    CHECK_THROWS_AS(db.scan("k", "nonsense"), std::invalid_argument);
    refusal(cause::unsupported, [&] { db.apply({{"{a}", ""}, {"{b}", ""}}); });
    refusal(cause::unsupported, [&] { db.apply({{.key = "{a}", .fence = {{"{b}", 1}}}}); });
    for (const redis_server& each : all.nodes) CHECK(count(each, "errorstat_MOVED:count=") == 0);
    for (const redis_server& each : all.nodes)
        CHECK(count(each, "errorstat_CROSSSLOT:count=") == 0);
    refusal(cause::unsupported, [&] { redis(all.addresses[0]).get("{a}"); });

    move_a_slot(all, options);

    wait_until([&] {
        CHECK(redis(options).get("{b}", {.stale = true}).ok());
        return count(all.nodes[3], "cmdstat_get:calls=") > 0;
    });
    appenders load(options, "{b}log");
    const auto questions = [&] {
        long sum = 0;
        for (const std::size_t node : {1U, 2U, 3U})
            sum += count(all.nodes[node], "cmdstat_cluster|slots:calls=");
        return sum;
    };
    const long before = questions();
    const auto begin = steady::now();
    all.nodes[0].kill();
    load.await_failover("Cluster, master killed");
    const long asked = questions() - before;
    MESSAGE("CLUSTER SLOTS meanwhile: " << asked);
    CHECK(asked <= 2 * (10 + (steady::now() - begin) / 100ms));
    load.check(true);
}

TEST_CASE("redis: a redirect leads to an IPv6 address that begins with a colon") {
    if (!extras_test::has_redis()) return;
    const extras_test::redis_cluster all(true);
    const std::string slot = all.nodes[0].ask({"CLUSTER", "KEYSLOT", "a"});
    all.nodes[0].ask({"CLUSTER", "SETSLOT", slot, "IMPORTING", all.id(2)});
    all.nodes[2].ask({"CLUSTER", "SETSLOT", slot, "MIGRATING", all.id(0)});
    all.nodes[2].await({"GET", "a"}, "ASK " + slot + " ::");
    CHECK(redis({.servers = all.addresses, .cluster = true}).apply({{"{a}", "1"}}, 20s).ok());
    CHECK(all.nodes[0].ask({"DBSIZE"}) == "1");
}

} // namespace
} // namespace redis_test
