// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../coordination/scenarios.hpp"
#include "../support/child.hpp"
#include "../support/dropping_proxy.hpp"
#include "etcd_server.hpp"

#include <extras/detail/system/http_client.hpp>
#include <extras/etcd/etcd_lock_store.hpp>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <sys/time.h>
#include <thread>
#include <utility>
#include <vector>

namespace etcd_lock_store_test {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using coordination::outcome;
using std::chrono::seconds;

namespace {

struct engine {
    extras_test::etcd_server server;
    explicit engine(std::size_t members = 1, const std::vector<std::string>& flags = {})
        : server(members, flags) {
        auto store = open();
        const bool is_ready = coordination_test::wait_for([&] {
            // Refused: an earlier try has happened after its deadline.
            const auto what = store.compare_and_set("ready", 0, "", seconds(1)).what;
            return what == outcome::done || what == outcome::refused;
        });
        REQUIRE_MESSAGE(is_ready, server.log());
    }
    extras::etcd_lock_store open() const { return extras::etcd_lock_store(server.where()); }
};
// One server for most tests, which use different cells.
engine& its() {
    static engine made;
    return made;
}

/// The member that leads, as they say themselves; none: -1.
int leader_of(const extras_test::etcd_server& server) {
    const auto all = server.where();
    for (std::size_t i = 0; i < all.size(); ++i) {
        extras::detail::http_client client(all[i]);
        const auto text =
            client
                .post("/v3/maintenance/status", "{}", std::chrono::steady_clock::now() + seconds(1))
                .body;
        const auto number = [&](const std::string& mark) {
            const auto at = text.find(mark);
            return at == std::string::npos ? "" : text.substr(at + mark.size(), 12);
        };
        if (!text.empty() && number("\"member_id\":\"") == number("\"leader\":\""))
            return static_cast<int>(i);
    }
    return -1;
}

void post(const engine& to, const std::string& path, const std::string& body) {
    extras::detail::http_client client(to.server.where().front());
    const auto got =
        client.post("/v3/" + path, body, std::chrono::steady_clock::now() + seconds(20));
    REQUIRE_MESSAGE(got.status == 200, got.body);
}
/// The message of what f() throws.
template <class F>
std::string thrown_by(F f) {
    try {
        f();
    } catch (const std::runtime_error& failed) {
        return failed.what();
    }
    return "nothing was thrown";
}
bool has(const std::string& text, const char* words) {
    return text.find(words) != std::string::npos;
}

constexpr seconds ample(10);

} // namespace

TEST_CASE("locks and leaders of many processes, over etcd") {
    if (!extras_test::has_etcd()) return;
    const extras_test::scratch folder;
    coordination_test::all_scenarios(its(), folder.path() / "file", 30);
}

TEST_CASE("a lock whose answer is lost is found again") {
    if (!extras_test::has_etcd()) return;
    its();
    extras_test::dropping_proxy proxy(extras_test::own_address(), 2379);
    struct {
        std::string where;
        extras::etcd_lock_store open() const { return extras::etcd_lock_store({where}); }
    } through{extras_test::own_address() + ":" + std::to_string(proxy.port())};
    coordination_test::lost_answers_are_recovered(its(), through, proxy);
}

TEST_CASE("etcd's leader is killed during 500 acquisitions") {
    if (!extras_test::has_etcd()) return;
    engine three(3);
    auto store = three.open();
    std::vector<coordination_test::effect> effects;
    int engine_failovers = 0;
    for (std::uint64_t i = 0; i < 500; ++i) {
        if (i % 150 == 100) {
            const int led = leader_of(three.server);
            REQUIRE(led >= 0);
            const auto which = static_cast<std::size_t>(led);
            three.server.kill(which);
            REQUIRE(coordination_test::wait_for([&] {
                const int now = leader_of(three.server);
                return now >= 0 && now != led;
            }));
            ++engine_failovers;
            three.server.start(which);
        }
        coordination::lock lock(coordination_test::one("failover", seconds(10)));
        REQUIRE(extras::acquire(store, lock, seconds(30)));
        const auto made = store.write(lock.fence(), "data", std::to_string(i));
        if (made.what == outcome::done) effects.push_back({made.version, lock.fence().token, i});
        extras::release(store, lock, seconds(10));
    }
    MESSAGE("engine_failovers ", engine_failovers, ", writes ", effects.size());
    CHECK(engine_failovers == 3);
    CHECK(effects.size() > 490);
    CHECK(coordination_test::wrong_order(effects) == "");
}

TEST_CASE("without a majority nobody gets a lock, and no claim is left behind") {
    if (!extras_test::has_etcd()) return;
    engine three(3);
    auto store = three.open();
    coordination::lock before(coordination_test::one("minority", seconds(60)));
    REQUIRE(extras::acquire(store, before, seconds(10)));
    extras::release(store, before);
    three.server.signal(1, SIGSTOP);
    three.server.signal(2, SIGSTOP);
    coordination::lock lock(coordination_test::one("minority", seconds(60)));
    CHECK_FALSE(extras::acquire(store, lock, seconds(3)));
    MESSAGE("unavailable ", lock.statistics().unanswered);
    CHECK(lock.statistics().unanswered > 0);
    three.server.signal(1, SIGCONT);
    three.server.signal(2, SIGCONT);
    CHECK(extras::release(store, lock, seconds(20)));
    coordination::lock next(coordination_test::one("minority", seconds(60)));
    CHECK(extras::acquire(store, next, seconds(10)));
}

TEST_CASE("tokens go on rising after a lock's key is deleted") {
    if (!extras_test::has_etcd()) return;
    auto store = its().open();
    auto with = coordination_test::one("report", seconds(30));
    with.cell = "del";
    coordination::lock frozen(with);
    with.id = extras::new_id();
    coordination::lock running(with);
    REQUIRE(extras::acquire(store, running, ample));
    REQUIRE(extras::release(store, running, ample));
    REQUIRE(extras::acquire(store, frozen, ample));
    const auto before = store.read("del", ample);
    post(its(), "kv/deleterange", R"({"key":"ZGVs"})");

    CHECK(its().open().watch("del", before.version, ample).version > before.version);
    CHECK(store.compare_and_set("del", before.version, before.value, ample).what ==
          outcome::refused);
    REQUIRE(extras::acquire(store, running, seconds(5)));
    CHECK(running.fence().token > frozen.fence().token);
    CHECK(store.write(frozen.fence(), "data", "stale").what == outcome::refused);
}

TEST_CASE("a missing key can be awaited and created while other keys are written") {
    if (!extras_test::has_etcd()) return;
    auto store = its().open();
    const auto missing = its().open().read("new", ample);
    REQUIRE(store.compare_and_set("other", 0, "x", ample).what == outcome::done);
    CHECK(coordination_test::wait_for([&] {
        const auto what = store.watch("new", missing.version, std::chrono::milliseconds(50)).what;
        REQUIRE(what != outcome::done);
        return what == outcome::unchanged;
    }));
    const auto made = its().open().compare_and_set("new", missing.version, "x", ample);
    CHECK(made.what == outcome::done);
    CHECK(store.watch("new", missing.version, ample) == made);
    CHECK(store.compare_and_set("new", missing.version, "y", ample).what == outcome::refused);
}

TEST_CASE("a running lock throws after etcd is restored from a backup") {
    if (!extras_test::has_etcd()) return;
    engine own;
    auto store = own.open();
    const extras_test::scratch folder;
    const auto restart = [&](auto meanwhile) {
        own.server.kill(0);
        meanwhile();
        own.server.start(0);
        REQUIRE(coordination_test::wait_for(
            [&] { return store.read("ready", seconds(1)).what == outcome::done; }));
    };
    namespace fs = std::filesystem;
    restart([&] {
        fs::copy(own.server.data(0), folder.path() / "backup", fs::copy_options::recursive);
    });
    coordination::lock lock(coordination_test::one("restored", seconds(30)));
    REQUIRE(extras::acquire(store, lock, ample));
    REQUIRE(extras::release(store, lock, ample));
    restart([&] {
        fs::remove_all(own.server.data(0));
        fs::rename(folder.path() / "backup", own.server.data(0));
    });
    CHECK(has(thrown_by([&] { extras::acquire(store, lock, ample); }), "a backup was restored"));
    coordination::lock next(coordination_test::one("restored", seconds(30)));
    CHECK(extras::acquire(store, next, ample));
}

TEST_CASE("reads, writes, watches and locks work behind HAProxy") {
    if (!extras_test::has_etcd()) return;
    const char* const program = "/usr/sbin/haproxy";
    if (!joinery_test::has_program(program)) return;
    const extras_test::scratch folder;
    const auto at = extras_test::own_address() + ":2378";
    const auto settings = folder.path() / "proxy.cfg";
    std::ofstream(settings) << "listen etcd\n mode http\n timeout http-keep-alive 300ms\n bind "
                            << at << "\n server one " << its().server.where().front() << "\n";
    const extras_test::child proxy({program, "-db", "-n", "100", "-f", settings},
                                   folder.path() / "log");
    extras::etcd_lock_store through({at});
    REQUIRE_MESSAGE(coordination_test::wait_for(
                        [&] { return through.read("ready", ample).what == outcome::done; }),
                    proxy.output());
    std::this_thread::sleep_for(std::chrono::milliseconds(600)); // it closes the idle connection

    const auto made = through.compare_and_set("proxied", 0, "small", ample);
    REQUIRE(made.what == outcome::done);
    CHECK(through.read("proxied", ample) == made);
    through.watch("proxied", made.version, std::chrono::milliseconds(50));
    const auto large =
        its().open().compare_and_set("proxied", made.version, std::string(300'000, 'x'), ample);
    CHECK((through.watch("proxied", made.version, ample) == large));
    coordination::lock lock(coordination_test::one("proxied", seconds(30)));
    CHECK(extras::acquire(through, lock, ample));
}

TEST_CASE("what no retry can mend throws with etcd's words") {
    if (!extras_test::has_etcd()) return;
    const engine small(1, {"--quota-backend-bytes=2000000"});
    auto store = small.open();
    CHECK(has(thrown_by([&] { extras::etcd_lock_store({"127.0.0.1"}).read("a", ample); }),
              "no port"));
    // Under sanitizers, encoding such a value takes seconds of the timeout.
    const auto write = [&](std::size_t size) {
        store.compare_and_set("a", 0, std::string(size, 'x'), seconds(120));
    };
    CHECK_THROWS_WITH_AS(write(3'000'000), doctest::Contains("larger than max"),
                         extras::etcd_error);
    CHECK_THROWS_WITH_AS(write(1'600'000), doctest::Contains("request is too large"),
                         extras::etcd_error);
    CHECK(has(thrown_by([&] {
                  for (int i = 0; i < 500; ++i)
                      store.compare_and_set("a" + std::to_string(i), 0, std::string(100'000, 'x'),
                                            ample);
              }),
              "database space exceeded"));
}

TEST_CASE("the reason of an outage reaches the caller of acquire") {
    extras::etcd_lock_store store({"http://" + extras_test::own_address() + ":2377"});
    coordination::lock lock(coordination_test::one("outage", seconds(30)));
    CHECK_FALSE(extras::acquire(store, lock, std::chrono::milliseconds(50)));
    CHECK(has(lock.reason(), ":2377: Connection refused"));
}

TEST_CASE("signals do not end calls, and deadlines hold") {
    if (!extras_test::has_etcd()) return;
    auto store = its().open();
    const extras_test::scratch folder;
    extras_test::child writer(folder.path() / "log", [&] {
        std::signal(SIGALRM, [](int) {});
        const itimerval often{{0, 500}, {0, 500}};
        ::setitimer(ITIMER_REAL, &often, nullptr);
        int failed = 0;
        for (int i = 0; i < 50; ++i)
            if (store.compare_and_set("signal" + std::to_string(i), 0, "x", ample).what !=
                outcome::done)
                ++failed;
        return failed;
    });
    CHECK(writer.wait() == 0);

    its().server.signal(0, SIGSTOP);
    const auto began = std::chrono::steady_clock::now();
    const auto got = store.compare_and_set("ready", 0, std::string(6'000'000, 'x'),
                                           std::chrono::milliseconds(200));
    const auto took = std::chrono::steady_clock::now() - began;
    its().server.signal(0, SIGCONT);
    CHECK((got.what == outcome::unknown || got.what == outcome::unavailable));
    CHECK(took < ample);
}

} // namespace etcd_lock_store_test
