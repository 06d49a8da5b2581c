// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/child.hpp"
#include "../support/scratch.hpp"

#include <crdt/g_set.hpp>
#include <crdt/struct.hpp>
#include <extras/host.hpp>
#include <gossip/engine.hpp>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace host_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
using extras_test::child;
using extras_test::scratch;
using namespace std::chrono_literals;

namespace {

struct names {
    BOOST_HANA_DEFINE_STRUCT(names, (crdt::g_set<std::string>, all));
    bool operator==(const names&) const = default;
};

extras::host_settings settings(const scratch& place, const std::string& name) {
    extras::host_settings made;
    made.name = name;
    made.listen = "127.0.0.1:0";
    made.data = place.path();
    return made;
}

/// Adds its name and runs until it knows so many and, if it is the last one, somebody has left.
int share(const extras::host_settings& chosen, std::size_t count, bool last = false) {
    extras::host host(chosen);
    std::cout << "address " << host.identity().address << std::endl;
    std::cout << "status " << host.status_address() << std::endl;
    gossip::engine<names> engine(gossip::config_of(host.identity()));
    engine.update(&names::all, [&](auto& all, auto me) { return all.add(me, chosen.name); });
    const auto has_left = [](const gossip::peer& each) {
        return each.status == gossip::member_status::left;
    };
    const bool complete = host.run(engine, [&] {
        const auto members = engine.members();
        return engine.state().all.size() >= count &&
               (!last || std::any_of(members.begin(), members.end(), has_left));
    });
    std::cout << (complete ? "complete" : "stopped") << std::endl;
    return complete ? 0 : 1;
}

/// Wants one write after the other, and to be told to leave.
struct diary {
    std::vector<gossip::store_request> wanted;
    std::vector<std::uint64_t> stored_ids;
    std::size_t handed_out = 0;
    std::uint64_t failures = 0;
    std::string last_words;

    void add(std::string text) {
        const auto* from = reinterpret_cast<const std::byte*>(text.data());
        wanted.push_back({wanted.size(),
                          gossip::store_request::kind::append,
                          "diary",
                          {from, from + text.size()}});
    }
    std::optional<gossip::store_request> poll_store() {
        if (handed_out > stored_ids.size() || handed_out == wanted.size()) return std::nullopt;
        return wanted[handed_out++];
    }
    void stored(std::uint64_t id, std::uint64_t) { stored_ids.push_back(id); }
    void failed(std::uint64_t) { ++failures; }

    gossip::receipt receive(std::string_view, std::span<const std::byte>, gossip::time_point) {
        return {};
    }
    void tick(gossip::time_point now) { next = now + 20ms; }
    gossip::time_point next_deadline() const { return next; }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte>) { return std::nullopt; }
    std::optional<gossip::event> poll_event() { return std::nullopt; }
    void leave() {
        if (!last_words.empty()) add(std::exchange(last_words, {}));
    }
    gossip::time_point next;
};

std::string diary_in(const extras::host& of) {
    for (const auto& each : of.identity().stored)
        if (each.name == "diary")
            return {reinterpret_cast<const char*>(each.bytes.data()), each.bytes.size()};
    return {};
}

} // namespace

TEST_CASE("Processes find each other by a seed, share a state and leave") {
    const scratch place;
    child first(place.path() / "1", [&] { return share(settings(place, "anna"), 3, true); });
    const std::string address = first.line_behind("address ");
    child second(place.path() / "2", [&] {
        auto chosen = settings(place, "bert");
        chosen.seeds = {"localhost:" + address.substr(address.find(':') + 1)};
        return share(chosen, 3);
    });
    child third(place.path() / "3", [&] {
        auto chosen = settings(place, "carl");
        chosen.listen = "0.0.0.0:0"; // it does not know its own address
        chosen.encrypt = extras::encryption::off;
        chosen.seeds = {address};
        return share(chosen, 3);
    });
    CHECK(first.wait() == 0);
    CHECK(second.wait() == 0);
    CHECK(third.wait() == 0);
    CHECK(second.output().find("anna is here, at " + address) != std::string::npos);
    CHECK(first.output().find(" has left") != std::string::npos);
}

TEST_CASE("A process that was killed finds at its start what was stored") {
    const scratch place;
    const auto write = [&] {
        extras::host host(settings(place, "anna"));
        std::cout << "had " << diary_in(host) << std::endl;
        diary component;
        component.add("one ");
        component.add("two ");
        host.run(component, [&] {
            if (component.stored_ids.size() == 2) std::cout << "stored" << std::endl;
            return false;
        });
        return 0;
    };
    child first(place.path() / "1", write);
    first.line_behind("stored");
    first.signal(SIGKILL);
    CHECK(first.wait() == -SIGKILL);
    child second(place.path() / "2", write);
    CHECK(second.line_behind("had ") == "one two ");
}

TEST_CASE("A signal ends the run, and what is left is still stored") {
    const scratch place;
    child process(place.path() / "1", [&] {
        extras::host host(settings(place, "anna"));
        diary component;
        component.last_words = "the end";
        std::cout << "running" << std::endl;
        return host.run(component, [] { return false; }) ? 0 : 7;
    });
    process.line_behind("running");
    std::this_thread::sleep_for(100ms);
    process.signal(SIGTERM);
    CHECK(process.wait() == 7);
    CHECK(diary_in(extras::host(settings(place, "anna"))) == "the end");
}

TEST_CASE("Whoever starts first makes the secret, and all have the same") {
    const scratch place;
    std::vector<std::unique_ptr<child>> all;
    for (int i = 0; i < 8; ++i) {
        const std::string name = "p" + std::to_string(i);
        all.push_back(std::make_unique<child>(place.path() / ("out" + name), [&] {
            extras::host host(settings(place, name));
            for (const std::byte each : host.identity().secret)
                std::cout << static_cast<int>(each) << ' ';
            return 0;
        }));
    }
    std::set<std::string> secrets;
    for (const auto& each : all) {
        CHECK(each->wait() == 0);
        secrets.insert(each->output());
    }
    CHECK(secrets.size() == 1);
    const auto file = place.path() / "secret";
    CHECK(std::filesystem::file_size(file) == 32);
    CHECK(std::filesystem::status(file).permissions() == std::filesystem::perms(0600));

    std::ofstream(place.path() / "short") << "not 32 bytes\n";
    auto wrong = settings(place, "wrong");
    wrong.secret = place.path() / "short";
    CHECK_THROWS_WITH(extras::host{wrong}, doctest::Contains("is not a file of 32 bytes"));
    wrong.secret = place.path();
    CHECK_THROWS_WITH(extras::host{wrong}, doctest::Contains("is not a file of 32 bytes"));
}

TEST_CASE("Processes with two secrets do not share, and say why") {
    const scratch place;
    child first(place.path() / "1", [&] { return share(settings(place, "anna"), 2); });
    const std::string address = first.line_behind("address ");
    child second(place.path() / "2", [&] {
        auto chosen = settings(place, "bert");
        chosen.secret = place.path() / "another";
        chosen.seeds = {address};
        return share(chosen, 2);
    });
    CHECK(first.line_behind("another secret than ") == (place.path() / "secret").string());
    second.signal(SIGTERM);
    first.signal(SIGTERM);
    CHECK(second.wait() == 1);
    CHECK(first.wait() == 1);
}

namespace {

/// Runs a program with these words as its command line. Returns its exit code.
int command(const scratch& place, std::vector<const char*> words, std::string& said) {
    const std::string data = "--data=" + (place.path() / "data").string();
    words.insert(words.begin(), "/usr/bin/cart");
    words.push_back(data.c_str());
    std::filesystem::remove(place.path() / "out");
    child process(place.path() / "out", [&] {
        extras::host host(static_cast<int>(words.size()), words.data(), "Fills a cart.");
        const std::string input = host.argument("input");
        std::cout << "input " << input << "\ndepth " << host.argument("depth", "3") << '\n';
        diary component;
        return host.run(component, [] { return true; }) ? 0 : 1;
    });
    const int code = process.wait();
    said = process.output();
    return code;
}

} // namespace

TEST_CASE("A wrong command line ends the program with one line and exit code 2") {
    const scratch place;
    const std::vector<std::pair<std::vector<const char*>, std::string>> all{
        {{"--listen", "here"}, "--listen: not an ADDRESS:PORT: here"},
        {{"--listen", "127.0.0.1:70000"}, "--listen: not an ADDRESS:PORT: 127.0.0.1:70000"},
        {{"--listen=127.0.0.1:0", "--seed", "bert"}, "--seed: not an ADDRESS:PORT: bert"},
        {{"--name", "a/b"}, "--name: 1 to 255 bytes without '/', and no '.' at the beginning"},
        {{"--name"}, "--name needs a value"},
        {{"--expect", "-1"}, "--expect: not a number: -1"},
        {{"--expect", "99999999999999999999"}, "--expect: more than 1048576: 99999999999999999999"},
        {{"--zone", "a", "--zone", "b"}, "--zone is there more than once"},
        {{"words"}, "not an option: words"},
        {{"--listen=127.0.0.1:0", "--name=x"}, "--input is missing"},
        {{"--listen=127.0.0.1:0", "--name=x", "--input", "x", "--inputs=\x1b[1m"},
         "no such option: --inputs"}};
    std::string said;
    for (const auto& [words, error] : all) {
        CHECK(command(place, words, said) == 2);
        const auto last = said.substr(said.rfind('\n', said.size() - 2) + 1);
        CHECK(last == "cart: " + error + "\n");
    }
    CHECK(command(place, {"--listen=127.0.0.1:0", "--input", "x", "--name=anna"}, said) == 0);
    CHECK(said.find("input x\ndepth 3\n") != std::string::npos);
    CHECK(command(place, {"--help"}, said) == 0);
    CHECK(said.starts_with("Fills a cart.\n"));
    CHECK(said.find("scp DIR/secret") != std::string::npos);
}

TEST_CASE("A second process with the same name does not start") {
    const scratch place;
    const extras::host first(settings(place, "anna"));
    CHECK_THROWS_WITH(extras::host{settings(place, "anna")},
                      doctest::Contains("another process uses"));
}

TEST_CASE("The host says how few datagrams the system keeps") {
    const scratch place;
    child process(place.path() / "1", [&] {
        auto chosen = settings(place, "anna");
        chosen.receive_buffer = 2'000'000'000;
        const extras::host host(chosen);
        std::cout << "got " << host.receive_buffer() << std::endl;
        return 0;
    });
    CHECK(process.wait() == 0);
    CHECK(process.line_behind("the system keeps ") ==
          process.line_behind("got ") +
              " bytes of datagrams, not 2000000000: see sysctl net.core.rmem_max");
}

} // namespace host_test
