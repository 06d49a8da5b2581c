// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../coordination/processes.hpp"
#include "../etcd/etcd_server.hpp"
#include "../support/child.hpp"
#include "../support/dropping_proxy.hpp"

#include <coordination/lock.hpp>
#include <extras/advance.hpp>
#include <extras/curl/curl_transport.hpp>
#include <extras/etcd/etcd_lock_store.hpp>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <string>
#include <sys/time.h>
#include <thread>
#include <utility>

namespace curl_transport_test {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using coordination::outcome;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr seconds ample(10);
const std::string password = "se\"sa\\me";

/// An authority, and what it has signed.
struct certificates {
    extras_test::scratch folder;
    certificates() {
        make("ca", "-subj /CN=ca");
        make("stranger", "-subj /CN=stranger");
        const std::string by_ca = " -CA " + file("ca.pem") + " -CAkey " + file("ca.key");
        make("server",
             "-subj /O=test -addext subjectAltName=IP:" + extras_test::own_address() + by_ca);
        make("client", "-subj /O=client" + by_ca);
        make("named", "-subj /CN=app" + by_ca);
    }
    std::string file(const std::string& name) const { return (folder.path() / name).string(); }
    void make(const std::string& name, const std::string& how) const {
        const std::string command = "openssl req -x509 -nodes -days 1 -newkey ec -pkeyopt "
                                    "ec_paramgen_curve:P-256 -keyout " +
                                    file(name + ".key") + " -out " + file(name + ".pem") + " " +
                                    how + " 2>" + file("log");
        REQUIRE_MESSAGE(std::system(command.c_str()) == 0, extras_test::read_file(file("log")));
    }
    extras::curl_options of(const std::string& name) const {
        return {file("ca.pem"), file(name + ".pem"), file(name + ".key")};
    }
};

/// An etcd that asks for client certificates and passwords. User app may use keys that begin with
/// a.
struct secured {
    certificates keys;
    extras_test::etcd_server server{
        1,
        {"--cert-file=" + keys.file("server.pem"), "--key-file=" + keys.file("server.key"),
         "--trusted-ca-file=" + keys.file("ca.pem"), "--client-cert-auth", "--bcrypt-cost=4",
         "--auth-token-ttl=1"}};

    secured() {
        auto early = open(keys.of("client"));
        REQUIRE_MESSAGE(coordination_test::wait_for(
                            [&] { return early.read("a", seconds(1)).what == outcome::done; }),
                        server.log());
        post("user/add", R"({"name":"root","password":"root"})");
        post("role/add", R"({"name":"root"})");
        post("user/grant", R"({"user":"root","role":"root"})");
        post("user/add", R"({"name":"app","password":"se\"sa\\me"})");
        post("role/add", R"({"name":"app"})");
        post("role/grant",
             R"({"name":"app","perm":{"permType":"READWRITE","key":"YQ==","range_end":"Yg=="}})");
        post("user/grant", R"({"user":"app","role":"app"})");
        post("enable", "{}");
        CHECK(early.read("a", ample).what == outcome::done);
    }
    void post(const std::string& path, const std::string& body) const {
        const auto got =
            extras::curl_transport(keys.of("client"))(server.where().front())
                ->post("/v3/auth/" + path, body, std::chrono::steady_clock::now() + ample);
        REQUIRE_MESSAGE(got.status == 200, got.body, got.error);
    }
    extras::etcd_lock_store open(const extras::curl_options& tls, std::string user = "app",
                                 std::string secret = password) const {
        return {server.where(), {extras::curl_transport(tls), std::move(user), std::move(secret)}};
    }
    extras::etcd_lock_store open() const { return open(keys.of("client")); }
};
secured& its() {
    static secured made;
    return made;
}
bool has_server() {
    return extras_test::has_etcd() && joinery_test::has_program("/usr/bin/openssl");
}
/// A TLS alert can be lost to the reset that follows it, so this retries as a lock does.
void check_throws(extras::etcd_lock_store store, const std::string& words, const char* key = "a") {
    std::string said;
    try {
        for (int i = 0; i < 50; ++i) said = "not thrown: " + store.read(key, ample).reason;
        FAIL_CHECK(said);
    } catch (const extras::etcd_error& failed) {
        said = failed.what();
    }
    CHECK_MESSAGE(said.find(words) != std::string::npos, said);
}

} // namespace

TEST_CASE("locks, fenced writes and watches work with TLS, a client certificate and a password") {
    if (!has_server()) return;
    auto store = its().open();
    auto watcher = its().open();
    coordination::lock lock(coordination_test::one("a lock", seconds(30)));
    REQUIRE(extras::acquire(store, lock, ample));
    CHECK(watcher.watch("a value", 0, seconds(1)).what == outcome::unchanged);
    const auto made = store.write(lock.fence(), "a value", std::string(300'000, 'x'));
    CHECK(made.what == outcome::done);
    CHECK((watcher.watch("a value", 0, ample) == made));
    CHECK(extras::release(store, lock, ample));
}

TEST_CASE("an auth token that has expired is renewed within the call") {
    if (!has_server()) return;
    auto store = its().open();
    REQUIRE(store.read("a", ample).what == outcome::done);
    const auto transport =
        extras::curl_transport(its().keys.of("client"))(its().server.where().front());
    const auto post = [&](const char* path, const char* body, const std::string& token) {
        return transport->post(path, body, std::chrono::steady_clock::now() + ample, token);
    };
    const auto younger = extras::detail::parse_json(
        post("/v3/auth/authenticate", R"({"name":"root","password":"root"})", "").body);
    // Each use renews a token, so the pauses must outlast it.
    bool has_expired = false;
    for (seconds pause(3); !has_expired && pause < seconds(30); pause *= 2) {
        std::this_thread::sleep_for(pause);
        const auto reply = post("/v3/kv/range", R"({"key":"YQ=="})", younger.get("token", ""));
        has_expired = reply.status == 401;
    }
    REQUIRE(has_expired);
    CHECK(store.compare_and_set("a renewed", 0, "x", ample).what == outcome::done);
}

TEST_CASE("wrong credentials and certificates throw with their reason") {
    if (!has_server()) return;
    const certificates& keys = its().keys;
    check_throws(its().open(keys.of("client"), "app", "wrong"), "authentication failed");
    check_throws(its().open(keys.of("client"), "", ""), "user name is empty");
    check_throws(its().open(), "permission denied", "b");
    check_throws(its().open(keys.of("named")), "CommonName");
    check_throws(its().open(keys.of("stranger")), "alert");
    check_throws(its().open(keys.of("absent")), "absent.pem");
    check_throws(its().open({keys.file("ca.pem")}), "alert");
    auto distrusting = keys.of("client");
    distrusting.ca_file = keys.file("stranger.pem");
    check_throws(its().open(distrusting), "certificate");
    CHECK_THROWS_AS(extras::etcd_lock_store({"https://" + its().server.where().front()}),
                    std::invalid_argument);
    CHECK_THROWS_AS(extras::etcd_lock_store({"file:///a"}, {extras::curl_transport()}),
                    std::invalid_argument);
}

TEST_CASE("over libcurl signals do not end calls, and deadlines hold") {
    if (!has_server()) return;
    auto store = its().open();
    extras_test::child writer(its().keys.file("signals"), [&] {
        std::signal(SIGALRM, [](int) {});
        const itimerval often{{0, 500}, {0, 500}};
        ::setitimer(ITIMER_REAL, &often, nullptr);
        int failed = 0;
        for (int i = 0; i < 50; ++i)
            if (store.compare_and_set("a" + std::to_string(i), 0, "x", ample).what != outcome::done)
                ++failed;
        return failed;
    });
    CHECK(writer.wait() == 0);
    REQUIRE(store.read("a", ample).what == outcome::done);
    its().server.signal(0, SIGSTOP);
    const auto got = store.compare_and_set("a stopped", 0, "x", milliseconds(200));
    its().server.signal(0, SIGCONT);
    CHECK(got.what == outcome::unknown);
    CHECK(got.reason.find("Timeout") != std::string::npos);
    CHECK(store.read("a0", ample).value == "x");
}

TEST_CASE("libcurl does not repeat a write whose answer is lost") {
    if (!has_server()) return;
    const extras_test::etcd_server plain;
    const std::string at = plain.where().front();
    const std::string address = extras_test::own_address();
    extras_test::dropping_proxy proxy(
        address, static_cast<std::uint16_t>(std::stoi(at.substr(address.size() + 1))));
    extras::etcd_lock_store store({"http://" + address + ":" + std::to_string(proxy.port())},
                                  {extras::curl_transport()});
    REQUIRE(coordination_test::wait_for(
        [&] { return store.read("a", seconds(1)).what == outcome::done; }));
    proxy.drop_next();
    CHECK(store.compare_and_set("a", 0, "once", ample).what == outcome::unknown);
    CHECK(store.read("a", ample).value == "once");
}

} // namespace curl_transport_test
