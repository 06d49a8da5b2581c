// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../shards/accounts.hpp"
#include "../support/eventually.hpp"
#include "../support/scratch.hpp"

#include <extras/detail/system/addresses.hpp>
#include <extras/shared_node.hpp>
#include <extras/sodium/sodium_cipher.hpp>

#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <numeric>
#include <optional>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace shared_node_test {
namespace {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace shards = joinery::shards;
namespace storage = joinery::storage;
using shard_tests::account;
using shard_tests::increment;
using shard_tests::total;
using shards::outcome;
using shards::reason;
using namespace std::chrono_literals;
using extras_test::eventually;

using bank = extras::shared_node<account, increment, total>;

constexpr auto ample = 60s;
constexpr shards::options single{.replicas = 1, .shards = 8};
constexpr shards::options pairs{.replicas = 2, .shards = 16};

/// The status code, a space and the body.
std::string get(const bank& of, const std::string& path) {
    asio::io_context io;
    asio::ip::tcp::socket client(io);
    client.connect(extras::detail::listening_at<asio::ip::tcp::endpoint>(of.status_address(), ""));
    asio::write(client, asio::buffer("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    std::string text;
    asio::error_code ended;
    asio::read(client, asio::dynamic_buffer(text), ended);
    return text.size() < 13 ? text : text.substr(9, 4) + text.substr(text.find("\r\n\r\n") + 4);
}
bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}
std::uint64_t sum_of(bank& member) {
    const auto all = member.scatter(total{}, {.deadline = ample});
    CHECK(all.missing.empty());
    return std::accumulate(all.answers.begin(), all.answers.end(), std::uint64_t{0});
}

/// Folders, one table in memory that can be stalled, and the events of the processes.
struct machine {
    struct table {
        machine* of;
        std::vector<storage::stored_record> read_all() const {
            std::vector<storage::stored_record> all;
            for (const auto& [name, bytes] : of->rows) all.push_back({name, bytes});
            return all;
        }
        std::vector<storage::store_result>
        perform(std::span<const storage::store_request> writes) const {
            using enum storage::store_request::kind;
            eventually([&] { return !of->is_stalled; });
            if (of->is_fenced) throw storage::store_fenced("another has the name");
            std::vector<storage::store_result> results;
            for (const auto& each : writes) {
                if (each.what != append) of->rows.erase(each.name);
                if (each.what != erase)
                    std::ranges::copy(each.bytes, std::back_inserter(of->rows[each.name]));
                results.push_back({each.id, 0, ""});
            }
            return results;
        }
    };

    extras::host_settings settings(const std::string& name, std::size_t expect = 1,
                                   const bank* seed = nullptr) const {
        extras::host_settings made{.name = name, .listen = "127.0.0.1:0", .data = place.path()};
        if (seed != nullptr) made.seeds = {seed->address()};
        made.expect = expect;
        made.status = "0";
        made.takes_signals = false;
        made.linger = 0ms;
        made.encrypt = extras::encryption::require;
        return made;
    }
    extras::host_parts parts(bool in_table = false) {
        extras::host_parts made{.cipher = extras::cipher_of<extras::sodium_cipher>};
        if (in_table) made.backend = table{this};
        made.logger = [this](const extras::log_record& line) {
            const std::lock_guard held(guard);
            events.insert(line.event);
        };
        return made;
    }
    bool has_logged(const std::string& event) {
        const std::lock_guard held(guard);
        return events.contains(event);
    }

    extras_test::scratch place;
    std::map<std::string, std::vector<std::byte>> rows;
    std::atomic<bool> is_stalled = false;
    std::atomic<bool> is_fenced = false;
    std::mutex guard;
    std::set<std::string> events;
};

/// Threads that increment through some members, each until its member has stopped.
struct load {
    void through(bank& member) {
        threads.push_back(std::async(std::launch::async, [this, &member] {
            for (int i = 0; !ends; ++i) {
                const auto written =
                    member.write(std::to_string(i % 50), increment{}, {.deadline = ample});
                if (written.outcome == outcome::refused && written.reason == reason::stopped)
                    return;
                ++(written.outcome == outcome::done ? done : other);
            }
        }));
    }
    bool goes_on() const {
        const std::uint64_t before = done;
        return eventually([&] { return done > before + 50; });
    }
    void end() {
        ends = true;
        threads.clear();
    }
    ~load() { end(); }

    std::atomic<bool> ends = false;
    std::atomic<std::uint64_t> done = 0, other = 0;
    std::vector<std::future<void>> threads;
};

TEST_CASE_FIXTURE(machine, "under load, a member stops, restarts and drains; every write is done") {
    bank anna(settings("anna", 3), parts(), pairs);
    bank bert(settings("bert", 3, &anna), parts(), pairs);
    std::optional<bank> carl(std::in_place, settings("carl", 3, &anna), parts(true), pairs);
    for (const bank* each : {&anna, &bert, &*carl}) REQUIRE(each->wait_until_caught_up(ample));

    load others, own;
    for (bank* each : {&anna, &anna, &anna, &bert, &bert, &bert}) others.through(*each);
    for (int i = 0; i < 3; ++i) own.through(*carl);
    REQUIRE(own.goes_on());
    carl->stop();
    own.threads.clear();
    carl.reset();
    REQUIRE(others.goes_on());

    carl.emplace(settings("carl", 3, &anna), parts(true), pairs);
    CHECK(carl->status().spaces > 0);
    CHECK_FALSE(std::filesystem::exists(place.path() / "carl"));
    REQUIRE(carl->wait_until_caught_up(ample));
    CHECK(anna.drain("bert"));
    CHECK_FALSE(anna.drain("dora"));
    REQUIRE(eventually([&] { return has(get(bert, "/status"), "\"draining\": true"); }));
    REQUIRE(others.goes_on());
    others.end();
    CHECK(others.other + own.other == 0);
    CHECK(eventually([&] { return bert.drained() && has_logged("drained"); }));
    CHECK(sum_of(*carl) == others.done + own.done);
}

TEST_CASE_FIXTURE(machine, "each call blocks for its result, and a restart finds the writes") {
    std::optional<bank> anna(std::in_place, settings("anna"), parts(), single);
    const auto written = anna->write("a", increment{}, {.deadline = ample});
    CHECK(written.outcome == outcome::done);
    CHECK(anna->read("a", {.after = written.token}).value.value().count.value() == 1);
    CHECK(anna->erase("b", {.deadline = ample}).outcome == outcome::done);
    CHECK(anna->accept_loss(0).outcome == outcome::done);
    CHECK_THROWS_AS(anna->accept_loss(8), std::out_of_range);
    CHECK_THROWS_AS(anna->write("a", increment{}, {.copies = 2}), std::invalid_argument);

    anna.emplace(settings("anna"), parts(), single);
    CHECK(anna->read("a", total{}, {.deadline = ample}).value == 1);
    CHECK(anna->write("b", increment{}).reason == reason::erased);
    int spaces = 0;
    anna->for_each_space(anna->shard_of("a"), [&](std::string_view, const account*) {
        CHECK_THROWS_AS(anna->status(), std::logic_error);
        ++spaces;
    });
    CHECK(spaces > 0);
}

TEST_CASE_FIXTURE(machine, "a callback holds no lock, and may call back and throw") {
    std::promise<std::uint64_t> found;
    bank anna(settings("anna"), parts(), single);
    anna.write("a", increment{}, {.deadline = ample},
               [&, move_only = std::make_unique<int>()](const shards::write_result& written) {
                   CHECK(
                       std::async(std::launch::async, [&] { return anna.status(); }).get().founded);
                   CHECK_THROWS_AS(anna.read("a"), std::logic_error);
                   anna.read("a", total{}, {.after = written.token},
                             [&](const auto& read) { found.set_value(read.value.value_or(0)); });
                   throw std::range_error("late");
               });
    CHECK(found.get_future().get() == 1);
    CHECK(has_logged("callback_failed"));
}

TEST_CASE_FIXTURE(machine,
                  "a write that outlasts the farewell is unknown; later calls are refused") {
    auto hasty = settings("anna");
    hasty.farewell = 1ms;
    bank anna(hasty, parts(true), single);
    REQUIRE(anna.write("a", increment{}, {.deadline = ample}).outcome == outcome::done);
    is_stalled = true;
    auto open = std::async(std::launch::async,
                           [&] { return anna.write("a", increment{}, {.deadline = 1h}); });
    REQUIRE(eventually([&] { return anna.status().counters.coordinated == 2; }));
    anna.stop();
    CHECK(open.get().outcome == outcome::unknown);
    CHECK(anna.wait_for_signal() == 0);
    is_stalled = false;

    const auto late = anna.write("a", increment{});
    CHECK((late.outcome == outcome::refused && late.reason == reason::stopped));
    CHECK(anna.scatter(total{}).missing.size() == single.shards);
    CHECK_FALSE(anna.erase("a", {}, [](const auto&) { FAIL_CHECK("it was called"); }));
    CHECK_FALSE(anna.drain());
}

TEST_CASE_FIXTURE(machine,
                  "an exception in the loop ends the open calls, and later ones throw it") {
    bank anna(settings("anna", 1), parts(true), single);
    REQUIRE(anna.wait_until_caught_up(1min));
    REQUIRE(anna.write("a", increment{}, {.deadline = 1min}).outcome == outcome::done);
    is_stalled = true;
    auto open = std::async(std::launch::async,
                           [&] { return anna.write("a", increment{}, {.deadline = 1h}); });
    REQUIRE(eventually([&] { return anna.status().open_calls == 1; }));
    is_fenced = true;
    is_stalled = false;
    CHECK(open.get().reason == reason::stopped);
    CHECK_THROWS_AS(anna.wait_for_signal(), storage::store_fenced);
    CHECK_THROWS_AS(anna.read("a"), storage::store_fenced);
    CHECK(has_logged("node_failed"));
}

TEST_CASE_FIXTURE(machine,
                  "the pages show founding, owners, unequal zones and unavailable shards") {
    auto first = settings("anna", 2);
    first.zone = "east";
    bank anna(first, parts(), single);
    CHECK(get(anna, "/readyz") == "503 catching up\n");
    CHECK(has(get(anna, "/status"), "\"founded\": false"));

    auto second = settings("b\"ert", 2, &anna);
    second.zone = "we\\st";
    std::optional<bank> bert(std::in_place, second, parts(),
                             shards::options{.replicas = 1, .shards = 8, .weight = 2});
    REQUIRE(anna.wait_until_caught_up(ample));
    CHECK(get(anna, "/readyz") == "200 ready\n");
    CHECK(anna.write("a", increment{}, {.deadline = ample}).outcome == outcome::done);
    REQUIRE(eventually([&] { return anna.status().outgoing == 0; }));
    bert.reset();
    REQUIRE(eventually([&] { return !anna.status().unavailable.empty(); }));

    std::string copies, owners, lost;
    for (std::uint32_t shard = 0; shard < single.shards; ++shard) {
        const bool is_own = anna.status(shard).owned;
        copies += is_own ? "c" : ".";
        owners += is_own ? ",[0]" : ",[1]";
        if (!is_own) lost += "," + std::to_string(shard);
    }
    const std::string theirs = std::to_string(std::ranges::count(copies, '.'));
    const std::string status = get(anna, "/status");
    for (const std::string& part :
         {R"({"name": "b\"ert", "zone": "we\\st", "weight": 2, "draining": false, )"
          R"("reachable": false, "shards": )" +
              theirs,
          R"({"name": "we\\st", "members": 1, "weight": 2, "shards": )" + theirs + "}",
          R"("unavailable": [)" + lost.substr(1) + R"(], "copies": ")" + copies +
              R"(", "owners": [)" + owners.substr(1) + "]}"})
        CHECK_MESSAGE(has(status, part), part, " in ", status);
    const std::string metrics = get(anna, "/metrics");
    for (const std::string& line : std::vector<std::string>{
             R"(founded{node="anna"} 1)", R"(zones_unequal{node="anna"} 1)",
             R"(unavailable{node="anna"} )" + theirs,
             R"(writes_total{node="anna",outcome="done"} 1)",
             R"(member_reachable{node="anna",member="b\"ert",zone="we\\st"} 0)",
             R"(lag_seconds{node="anna",member="anna",zone="east"} 0.000)",
             R"(zone_owned{node="anna",zone="we\\st"} )" + theirs})
        CHECK_MESSAGE(has(metrics, "\njoinery_shards_" + line + "\n"), line);
}

} // namespace
TEST_CASE_FIXTURE(machine, "what on_event throws is logged, and the member runs on") {
    extras::host host(settings("anna", 2), parts());
    host.on_event([](const gossip::event&) { throw std::range_error("no company"); });
    bank anna(host, single);
    const bank bert(settings("bert", 2, &anna), parts(), single);
    REQUIRE(anna.wait_until_caught_up(1min));
    CHECK(has_logged("callback_failed"));
    CHECK(anna.write("a", increment{}, {.deadline = 1min}).outcome == outcome::done);
}

TEST_CASE_FIXTURE(machine, "a node that reads the command line can leave signals to the program") {
    const auto before = std::signal(SIGINT, SIG_IGN);
    const char* const words[] = {"bank", "--listen=127.0.0.1:0", "--expect=1", "--data",
                                 place.path().c_str()};
    const bank anna(5, words, single, {.takes_signals = false});
    CHECK((std::signal(SIGINT, before) == SIG_IGN));
}

} // namespace shared_node_test
