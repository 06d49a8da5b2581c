// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "child.hpp"
#include "own_address.hpp"
#include "postgres_server.hpp"
#include "s3_server.hpp"
#include "scratch.hpp"
#include "whole_files.hpp"

#include <crdt/g_counter.hpp>
#include <extras/backend_of.hpp>
#include <extras/detail/host/option_reader.hpp>
#include <extras/host.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/s3/s3.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <gossip/replica.hpp>
#include <testing/backend_suite.hpp>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iostream>
#include <list>
#include <optional>
#include <sqlite3.h>
#include <string>
#include <thread>
#include <unistd.h>
#include <vector>

namespace backend_of_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using namespace extras_test;
using namespace std::chrono_literals;
using words = std::vector<std::string>;

constexpr auto open_backend = extras::backend_of<extras::postgres, extras::s3, extras::sqlite>;

std::string url_of(const postgres_server& server) {
    return "postgres://joinery:hunter2@" + own_address() + ":" + server.port() + "/postgres";
}
/// Of the servers that are installed. All cases share them.
words servers() {
    static std::optional<postgres_server> database;
    static std::optional<s3_server> bucket;
    words urls;
    if (postgres_server::programs().empty())
        MESSAGE("skipped: there is no PostgreSQL, see scripts/setup");
    else
        urls.push_back(url_of(database ? *database : database.emplace()));
    if (s3_server::program().empty()) {
        MESSAGE("skipped: there is no SeaweedFS in build/seaweedfs, see scripts/setup");
        return urls;
    }
    ::setenv("AWS_ENDPOINT_URL", (bucket ? *bucket : bucket.emplace()).endpoint().c_str(), 1);
    ::setenv("AWS_ACCESS_KEY_ID", s3_server::access_key, 1);
    ::setenv("AWS_SECRET_ACCESS_KEY", s3_server::secret_key, 1);
    for (const char* name : {"AWS_SHARED_CREDENTIALS_FILE", "AWS_SESSION_TOKEN", "AWS_REGION"})
        ::unsetenv(name);
    urls.emplace_back("s3://bucket/cluster");
    return urls;
}

bool eventually(const std::function<bool()>& holds) {
    const auto end = std::chrono::steady_clock::now() + 90s;
    for (; std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(50ms))
        if (holds()) return true;
    return false;
}
bool says(const child& process, const std::string& text) {
    return process.output().find(text) != std::string::npos;
}
/// The number behind the last `mark`.
std::uint64_t last(const child& process, const std::string& mark) {
    REQUIRE_MESSAGE(eventually([&] { return says(process, mark); }), process.output());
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

/// Starts processes, each in a new folder that must stay empty.
class machines {
public:
    explicit machines(std::string url) : url_(std::move(url)) {
        write_file(path("secret"), std::string(32, 's'));
    }
    std::string path(const std::string& name) const { return place_.path() / name; }

    /// `program`: a file, or empty for counting_replica. It reads `input`.
    child& start(const std::string& program, const std::string& name, words more, int input = -1) {
        const std::string disk = path("disk" + std::to_string(++disks_));
        std::filesystem::create_directory(disk);
        if (std::filesystem::exists(path("web0")))
            std::filesystem::create_directory_symlink(path("web0"), disk + "/web0");
        more.insert(more.begin(), {program.empty() ? "counter" : program, "--name", name, "--data",
                                   url_, "--secret", path("secret")});
        return running_.emplace_back(disk + ".log", [&] {
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            ::alarm(280);
            std::filesystem::current_path(disk);
            std::vector<char*> argv;
            for (std::string& each : more) argv.push_back(each.data());
            argv.push_back(nullptr);
            if (input >= 0) ::dup2(input, STDIN_FILENO);
            return program.empty() ? counting_replica(static_cast<int>(more.size()), argv.data())
                                   : ::execv(argv[0], argv.data());
        });
    }
    child& count(const std::string& name, std::uint64_t until) {
        return start("", name,
                     {"--listen=127.0.0.1:0", "--status=0", "--until", std::to_string(until)});
    }
    /// Three members. Returns the first one, which alone reads `first_input`.
    child& cluster(const std::string& program, const std::string& name, const words& options,
                   int first_input = -1, int other_input = -1) {
        for (int i = 2; i >= 0; --i) {
            words all{"--expect=3", "--log-format=text",
                      "--seed",     own_address() + ":7110",
                      "--seed",     own_address() + ":7111",
                      "--listen",   own_address() + ":711" + std::to_string(i)};
            all.insert(all.end(), options.begin(), options.end());
            start(program, name + std::to_string(i), all, i == 0 ? first_input : other_input);
        }
        return running_.back();
    }
    std::string logs() const {
        std::string all;
        for (const child& each : running_) all += each.output();
        return all;
    }
    void kill_all() {
        CHECK(logs().find("hunter2") == std::string::npos);
        for (child& each : running_) each.signal(SIGKILL);
        MESSAGE(url_.substr(0, url_.find(':')) << ": " << running_.size() << " disks lost");
        running_.clear();
        for (int i = 1; i <= disks_; ++i)
            for (const auto& each :
                 std::filesystem::directory_iterator(path("disk" + std::to_string(i))))
                CHECK(each.path().filename() == "web0");
    }

private:
    std::string url_;
    scratch place_;
    int disks_ = 0;
    std::list<child> running_;
};

/// The program that this variable names; empty if it is not built.
std::string program_in(const char* variable) {
    std::string path = extras::detail::variable_or(variable, "");
    if (path.empty()) MESSAGE("skipped: there is no program in " << std::string(variable));
    return path;
}

TEST_CASE("The backend passes its suite on SQLite, PostgreSQL and S3") {
    const scratch place;
    words urls = servers();
    urls.push_back("sqlite://" + (place.path() / "state.db").string());
    const std::size_t many = std::stoul(extras::detail::variable_or("JOINERY_RECORDS", "270"));
    for (const std::string& url : urls)
        for (const std::string& broken : joinery::testing::check_backend(
                 [&] { return open_backend(url, std::string(255, 'n')); }, {.many = many}))
            FAIL_CHECK(url << ": " << broken);
}

TEST_CASE("scenario 9: a replica goes on without its disk, and a frozen one cannot write") {
    for (const std::string& url : servers()) {
        CAPTURE(url);
        machines all(url);
        child& frozen = all.count("anna", 1'000'000);
        REQUIRE(eventually([&] { return last(frozen, "stored ") >= 20; }));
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

std::string query(const std::string& file, const char* sql) {
    sqlite3* db = nullptr;
    std::string row;
    ::sqlite3_open(file.c_str(), &db);
    ::sqlite3_busy_timeout(db, 60'000);
    const auto take = [](void* to, int size, char** columns, char**) {
        for (char* each : std::span(columns, static_cast<std::size_t>(size)))
            static_cast<std::string*>(to)->append(each != nullptr ? each : "-").append(" ");
        return 0;
    };
    ::sqlite3_exec(db, sql, take, &row, nullptr);
    ::sqlite3_close(db);
    return row;
}

TEST_CASE("scenario 9: a live job loses all disks, and its open window has every record") {
    const std::string program = program_in("LIVE_WINDOWS");
    for (const std::string& url : program.empty() ? words() : servers()) {
        CAPTURE(url);
        machines all(url);
        const std::string out = all.path("out.db"), log = all.path("web0/log.csv");
        query(out, "PRAGMA journal_mode = WAL; CREATE TABLE records (part, id); CREATE TABLE "
                   "windows (name, start, hits, total, low, high)");
        std::filesystem::create_directory(all.path("web0"));
        write_file(log, "partition,id,at,key,value\n");
        int ids = 0;
        for (const char* time : {"1700000000000", "1700000000001", "1700000090000"}) {
            all.cluster(program, "worker",
                        {"--size=1000", "--slide=1000", "--emit-ms=100", "--checkpoint-ms=200",
                         "--sqlite", out});
            for (int round = 0; round < 3; ++round) {
                for (int i = 0; i < 10; ++i)
                    std::ofstream(log, std::ios::app) << "0," << ids++ << ',' << time << ",k0,2\n";
                const std::string each_once = std::to_string(ids) + " " + std::to_string(ids) + " ";
                REQUIRE_MESSAGE(
                    eventually([&] {
                        return query(out, "SELECT count(*), count(DISTINCT id) FROM records") ==
                               each_once;
                    }),
                    all.logs());
            }
            if (ids == 90)
                CHECK(eventually(
                    [&] { return query(out, "SELECT hits, total FROM windows") == "60 120 "; }));
            CHECK(all.logs().find("state_lost") == std::string::npos);
            all.kill_all();
        }
    }
}

TEST_CASE("scenario 9: shards lose all disks, and have every acknowledged write") {
    const std::string program = program_in("SHARDS_MEMBER");
    for (const std::string& url : program.empty() ? words() : servers()) {
        CAPTURE(url);
        machines all(url);
        std::array<int, 2> calls{}, silent{};
        REQUIRE((::pipe(calls.data()) == 0 && ::pipe(silent.data()) == 0));
        std::array<std::string, 4> written;
        int id = 0;
        for (int life = 1; life <= 3; ++life) {
            child& first = all.cluster(program, "member", {"--shards=8", "--least-log=500"},
                                       calls[0], silent[0]);
            const auto call = [&](const std::string& verb, std::size_t space) {
                const std::string line = verb + " " + std::to_string(++id) + " s" +
                                         std::to_string(space) + " 60000 3 0\n";
                REQUIRE(::write(calls[1], line.data(), line.size()) > 0);
                const std::string done = "done " + std::to_string(id) + " ";
                REQUIRE_MESSAGE(eventually([&] { return says(first, done); }), all.logs());
                return first.line_behind(done);
            };
            for (std::size_t space = 0; space < written.size(); ++space) {
                call("count", space);
                written[space] += " " + std::to_string(id);
                CHECK(call("read", space) == std::to_string(life) + written[space]);
            }
            all.kill_all();
        }
        for (const int each : {calls[0], calls[1], silent[0], silent[1]}) ::close(each);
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
    if (postgres_server::programs().empty()) {
        MESSAGE("skipped: there is no PostgreSQL, see scripts/setup");
        return;
    }
    postgres_server primary;
    REQUIRE(extras::postgres(primary.where()).get("up", {90s}).ok());
    postgres_server standby(&primary);
    machines all("postgres://joinery:hunter2@" + own_address() + ":" + primary.port() + "," +
                 own_address() + ":" + standby.port() + "/postgres");
    primary.kill();
    child& anna = all.count("anna", 1'000'000);
    REQUIRE(eventually([&] { return says(anna, "the store is unavailable"); }));
    primary.start();
    last(anna, "stored ");
    const std::string pages = "http://" + anna.line_behind("status ");
    CHECK(status_of(pages + "/readyz") == 200);
    primary.kill();
    CHECK(eventually([&] { return status_of(pages + "/readyz") == 503; }));
    CHECK(status_of(pages + "/healthz") == 200);
    standby.kill();
    const std::uint64_t replicated = last(anna, "stored ") + 1;
    primary.start();
    CHECK(eventually([&] {
        return status_of(pages + "/readyz") == 200 && last(anna, "stored ") > replicated + 5;
    }));

    primary.kill();
    standby.start();
    REQUIRE(eventually([&] {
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
    refuses("s3://", "needs s3://BUCKET");
    refuses("sqlite:" + (place.path() / "missing/state.db").string(), "unable to open");
    CHECK_FALSE(std::filesystem::exists(place.path() / "missing"));
    for (const char* folder : {"data", "a:b", "./s3://a", "/mnt/sqlite:", "c:/data", ""})
        CHECK_FALSE(extras::detail::is_url(folder));
}

} // namespace backend_of_test
