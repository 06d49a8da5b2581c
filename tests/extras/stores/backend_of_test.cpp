// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../postgres/postgres_server.hpp"
#include "../s3/s3_server.hpp"
#include "../support/child.hpp"
#include "../support/own_address.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "diskless.hpp"

#include "../../support/backend_suite.hpp"
#include <crdt/g_counter.hpp>
#include <extras/backend_of.hpp>
#include <extras/detail/runtime/host/option_reader.hpp>
#include <extras/host.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/s3/s3.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <gossip/replica.hpp>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <iostream>
#include <optional>
#include <string>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace backend_of_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using namespace extras_test;
using namespace diskless;
using namespace std::chrono_literals;

constexpr auto open_backend = extras::backend_of<extras::postgres, extras::s3, extras::sqlite>;

/// The number behind the last `mark`.
std::uint64_t last(const child& process, const std::string& mark) {
    REQUIRE_MESSAGE(poll_until([&] { return says(process, mark); }), process.output());
    const std::string all = process.output();
    return std::stoull(all.substr(all.rfind(mark) + mark.size()));
}

/// Counts up to --until, and prints each value that is stored.
int counting_replica(int argc, char** argv) {
    extras::host host(argc, argv, {.open_backend = open_backend});
    gossip::replica<joinery::crdt::g_counter> replica(host.identity());
    const std::uint64_t until = host.number("until", 0);
    const auto value = [&] { return static_cast<std::uint64_t>(replica.state().value()); };
    const auto increment = [&] {
        return replica.update([](auto& counter, auto me) { return counter.increment(me); });
    };
    std::cout << "found " + std::to_string(value()) + "\nstatus " + host.status_address() + "\n"
              << std::flush;
    auto ticket = increment();
    host.run(replica, [&] {
        if (!replica.acknowledged(ticket, gossip::by::here)) return false;
        std::cout << "stored " + std::to_string(value()) + "\n" << std::flush;
        if (value() >= until) return true;
        ticket = increment();
        return false;
    });
    return 0;
}

TEST_CASE("The backend passes its suite on SQLite, PostgreSQL and S3") {
    const scratch place;
    words urls = servers();
    urls.push_back("sqlite://" + (place.path() / "state.db").string());
    const char* const given = std::getenv("JOINERY_RECORDS");
    const std::size_t many = given != nullptr ? std::stoul(given) : 270;
    for (const std::string& url : urls)
        for (const std::string& broken : joinery::testing::check_backend(
                 [&] { return open_backend(url, std::string(255, 'n')); }, {.many = many}))
            FAIL_CHECK(url << ": " << broken);
}

TEST_CASE("a replica goes on without its disk, and a frozen one cannot write") {
    for (const std::string& url : servers()) {
        CAPTURE(url);
        machines all(url, counting_replica);
        child& frozen = all.count("anna", 1'000'000);
        REQUIRE(poll_until([&] { return last(frozen, "stored ") >= 20; }));
        frozen.signal(SIGSTOP);
        child& next = all.count("anna", 0);
        REQUIRE_MESSAGE(next.wait() == 0, next.output());
        frozen.signal(SIGCONT);
        CHECK(frozen.wait() == 1);
        CHECK(says(frozen, "fenced: a later process has taken over members/anna/manifest\n"));
        CHECK(last(frozen, "stored ") <= last(next, "found "));

        child& busy = all.count("anna", 1'000'000);
        CHECK(last(busy, "found ") == last(next, "stored "));
        last(busy, "stored ");
        child& rival = all.count("anna", 0);
        REQUIRE_MESSAGE(rival.wait() == 0, rival.output());
        CHECK(busy.wait() == 1);
        CHECK(last(busy, "stored ") <= last(rival, "found "));
        all.kill_all();
    }
}

TEST_CASE("restarts on SQLite leave at most one id more than there are members") {
    const scratch place;
    write_file(place.path() / "secret", std::string(32, 's'));
    const words addresses{own_address() + ":7120", own_address() + ":7121"};
    const auto deadline = std::chrono::steady_clock::now() + 280s;
    // Starts a member, counts one, and stops cleanly once the other has that and may_stop holds.
    const auto run = [&](std::size_t member, const std::atomic<bool>& may_stop) {
        const std::string name = "m" + std::to_string(member);
        extras::host host(
            {.name = name,
             .listen = addresses[member],
             .seeds = addresses,
             .data = "sqlite:" + (place.path() / name).string(),
             .expect = 2,
             .secret = place.path() / "secret",
             .takes_signals = false,
             .linger = {},
             .hand_on_ids = true},
            {.logger = [](const extras::log_record&) {}, .open_backend = open_backend});
        gossip::config settings = gossip::config_of(host.identity());
        settings.interval = 50ms;
        gossip::replica<joinery::crdt::g_counter> replica(host.identity(), settings);
        std::optional<gossip::ticket> ticket;
        host.run(replica, [&] {
            if (!ticket && replica.caught_up())
                ticket = replica.update([](auto& count, auto me) { return count.increment(me); });
            return (ticket && replica.acknowledged(*ticket, gossip::by::another) && may_stop) ||
                   std::chrono::steady_clock::now() > deadline;
        });
        return std::pair(replica.state().value(), replica.statistics().replica.value().ids);
    };

    const std::uint64_t starts = std::getenv("JOINERY_LONG") != nullptr ? 1000 : 6;
    std::atomic<bool> is_over = false;
    auto peer = std::async(std::launch::async, [&] { return run(0, is_over); });
    for (std::uint64_t i = 0; i < starts; ++i) run(1, true);
    is_over = true;
    const auto [count, ids] = peer.get();
    CHECK(static_cast<std::uint64_t>(count) == starts + 1);
    CHECK(ids.replica_ids <= addresses.size() + 1);
}

TEST_CASE("A backend stays fenced, also while its successor writes nothing") {
    const storage::store_request one{
        0, storage::store_request::kind::append, "log", {std::byte{1}}};
    for (const std::string& url : servers()) {
        CAPTURE(url);
        auto first = open_backend(url, "ben");
        first.read_all();
        first.perform({&one, 1});
        open_backend(url, "ben").read_all();
        for (int i = 0; i < 2; ++i) // the second time, the store has seen the successor's version
            CHECK_THROWS_AS(first.perform({&one, 1}), storage::store_fenced);
        CHECK(open_backend(url, "ben").read_all().at(0).bytes == one.bytes);
    }
}

long status_of(const std::string& url) {
    CURL* easy = ::curl_easy_init();
    long status = 0;
    ::curl_easy_setopt(easy, CURLOPT_URL, url.c_str());
    ::curl_easy_setopt(easy, CURLOPT_PROXY, "");
    ::curl_easy_setopt(
        easy, CURLOPT_WRITEFUNCTION,
        +[](char*, std::size_t, std::size_t size, void*) { return size; });
    ::curl_easy_perform(easy);
    ::curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    ::curl_easy_cleanup(easy);
    return status;
}

TEST_CASE("A host waits for its store, is not ready in an outage, and ends if writes were lost") {
    if (!has_postgres()) return;
    postgres_server primary;
    REQUIRE(extras::postgres(primary.where()).get("up", {90s}).ok());
    postgres_server standby(&primary);
    machines all("postgres://joinery:hunter2@" + own_address() + ":" + primary.port() + "," +
                     own_address() + ":" + standby.port() + "/postgres",
                 counting_replica);
    primary.kill();
    child& anna = all.count("anna", 1'000'000);
    REQUIRE(poll_until([&] { return says(anna, "the store is unavailable"); }));
    primary.start();
    last(anna, "stored ");
    const std::string pages = "http://" + anna.line_behind("status ");
    CHECK(status_of(pages + "/readyz") == 200);
    primary.kill();
    CHECK(poll_until([&] { return status_of(pages + "/readyz") == 503; }));
    CHECK(status_of(pages + "/healthz") == 200);
    standby.kill();
    const std::uint64_t replicated = last(anna, "stored ") + 1;
    primary.start();
    CHECK(poll_until([&] {
        return status_of(pages + "/readyz") == 200 && last(anna, "stored ") > replicated + 5;
    }));

    primary.kill();
    standby.start();
    REQUIRE(poll_until([&] {
        return standby.log().find("read-only connections") !=
               standby.log().rfind("read-only connections");
    }));
    standby.promote();
    CHECK(anna.wait() == 1);
    CHECK(says(anna, "a failover or a restore has lost acknowledged writes"));
    child& next = all.count("anna", 0);
    CHECK(next.wait() == 0);
    MESSAGE("writes lost by the failover: " << last(anna, "stored ") - last(next, "found "));
    CHECK(last(next, "found ") <= replicated);
    all.kill_all();
}

TEST_CASE("A URL that cannot be used is a clear error, without its password") {
    const scratch place;
    write_file(place.path() / "secret", std::string(32, 's'));
    const auto impatient = +[](const std::string& at, const std::string& name) {
        auto store = extras::detail::store_at<extras::postgres>(at);
        return store ? storage::key_value_backend(store, name, 200ms) : open_backend(at, name);
    };
    const auto refuses = [&](const std::string& url, const std::string& error,
                             const std::string& secret = "secret", bool has_adapters = true) {
        std::string said;
        try {
            const extras::host host({.listen = "127.0.0.1:0",
                                     .data = url,
                                     .secret = secret.empty() ? "" : place.path() / secret,
                                     .wait_for_store = 0s},
                                    {.open_backend = has_adapters ? impatient : nullptr});
        } catch (const std::exception& failed) {
            said = failed.what();
        }
        CHECK_MESSAGE(said.find(error) != std::string::npos, said);
        CHECK_MESSAGE(said.find("hunter") == std::string::npos, said);
    };
    const std::string nobody =
        "://u:hunter2@" + own_address() + ":5999/db"; // this process's address
    refuses("postgres" + nobody, "needs --secret", "");
    refuses("postgres" + nobody, "needs --secret", "missing");
    refuses("postgres" + nobody, "no adapter for postgres: see", "secret", false);
    refuses("postgress" + nobody, "no adapter for postgress: see");
    refuses("redis" + nobody, "Redis can lose acknowledged writes");
    refuses("postgresql" + nobody, "the store is unavailable");
    refuses("postgres" + nobody + "?password=hunter%zz", "malformed");
    refuses("s3" + nobody, "needs s3://BUCKET");
    for (const char* wrong : {"host=db password=hunter2", "postgres:/db/a", "jdbc:postgresql://db"})
        refuses(wrong, "neither a URL");
    refuses("sqlite:" + (place.path() / "state.db").string(), "--name is missing");
    refuses("s3://", "needs s3://BUCKET");
    refuses("sqlite:" + (place.path() / "missing/state.db").string(), "unable to open");
    CHECK_FALSE(std::filesystem::exists(place.path() / "missing"));
    for (const char* folder : {"data", "a:b", "./s3://a", "/mnt/sqlite:", "c:/data", ""})
        CHECK_FALSE(extras::detail::is_url(folder));
}

} // namespace backend_of_test
