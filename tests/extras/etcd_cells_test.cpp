// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../coordination/scenarios.hpp"
#include "dropping_proxy.hpp"
#include "etcd_server.hpp"

#include <extras/detail/http_client.hpp>
#include <extras/etcd_cells.hpp>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace etcd_cells_test {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using coordination::outcome;
using std::chrono::seconds;

namespace {

struct engine {
    extras_test::etcd_server server;
    explicit engine(std::size_t members = 1) : server(members) {
        auto store = open();
        const bool is_ready = coordination_test::wait_for([&] {
            return store.compare_and_set("ready", 0, "", seconds(1)).what == outcome::done;
        });
        REQUIRE_MESSAGE(is_ready, server.log());
    }
    extras::etcd_cells open() const { return extras::etcd_cells(server.where()); }
};
// One server for most tests, which use different cells.
engine& its() {
    static engine made;
    return made;
}
bool has_server() {
    if (!extras_test::etcd_server::program().empty()) return true;
    MESSAGE("left out: there is no etcd, see scripts/setup --examples");
    return false;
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

} // namespace

TEST_CASE("locks and leaders of many processes, over etcd") {
    if (!has_server()) return;
    const extras_test::scratch folder;
    coordination_test::all_scenarios(its(), folder.path() / "file", 30);
}

TEST_CASE("a lock whose answer is lost is found again (scenario 11)") {
    if (!has_server()) return;
    its();
    extras_test::dropping_proxy proxy(extras_test::own_address(), 2379);
    struct {
        std::string where;
        extras::etcd_cells open() const { return extras::etcd_cells({where}); }
    } through{extras_test::own_address() + ":" + std::to_string(proxy.port())};
    coordination_test::lost_answers_are_recovered(its(), through, proxy);
}

TEST_CASE("etcd's leader is killed during 500 acquisitions (scenario 4)") {
    if (!has_server()) return;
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

TEST_CASE("without a majority nobody gets a lock, and no claim is left behind (scenario 5)") {
    if (!has_server()) return;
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

} // namespace etcd_cells_test
