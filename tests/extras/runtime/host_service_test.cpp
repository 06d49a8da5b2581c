// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/child.hpp"
#include "../support/scratch.hpp"

#include <extras/detail/runtime/host/environment.hpp>
#include <extras/detail/runtime/host/host_log.hpp>
#include <extras/detail/runtime/host/sleeper.hpp>
#include <extras/detail/system/addresses.hpp>
#include <extras/detail/system/block_signals.hpp>
#include <extras/host.hpp>

#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <random>
#include <span>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace host_service_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using extras_test::child;
using extras_test::scratch;
using namespace std::chrono_literals;

/// The least that a host takes. It never has a deadline.
struct idle {
    static gossip::receipt receive(std::string_view, std::span<const std::byte>,
                                   gossip::time_point) {
        return {};
    }
    void tick(gossip::time_point) { ++turns; }
    static gossip::time_point next_deadline() { return (gossip::time_point::max)(); }
    static std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte>) { return {}; }
    static std::optional<gossip::event> poll_event() { return {}; }
    std::atomic<int> turns = 0;
};
/// Has `wanted` writes to do and as many datagrams to send, and notes in which turn they are taken.
struct writer : idle {
    std::optional<gossip::store_request> poll_store() {
        if (written == wanted) return std::nullopt;
        written_in = turns;
        return gossip::store_request{++written, gossip::store_request::kind::replace, "a", {}};
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte>) {
        if (sent == wanted) return std::nullopt;
        sent_in = turns;
        ++sent;
        return gossip::outgoing{to, 1};
    }
    void stored(std::uint64_t, std::uint64_t) { ++successes; }
    void failed(std::uint64_t) { ++failures; }

    std::string to;
    std::uint64_t wanted = 0, written = 0, sent = 0;
    int written_in = 0, sent_in = 0, successes = 0, failures = 0;
};
static_assert(extras::component<idle> && !extras::storing_component<idle>);
static_assert(extras::storing_component<writer> && !extras::component<std::string>);

extras::host_settings settings(const scratch& place) {
    return {.name = "anna", .listen = "127.0.0.1:0", .data = place.path(), .status = "0"};
}

struct outcome {
    int code;
    std::string output;
    bool says(const std::string& text) const { return output.find(text) != std::string::npos; }
};
/// Runs a program with this environment and command line, which prints what its host has read.
/// `own` reads the program's options after the component was made.
outcome program(
    const std::map<std::string, std::string>& variables, std::vector<const char*> words,
    const std::function<void(extras::host&)>& own = [](auto&) {}) {
    const scratch place;
    words.insert(words.begin(), "cart");
    child process(place.path() / "out", [&] {
        std::filesystem::current_path(place.path());
        ::setenv("JOINERY_HOST_LISTEN", "127.0.0.1:0", 1);
        for (const auto& [name, value] : variables)
            ::setenv(("JOINERY_HOST_" + name).c_str(), value.c_str(), 1);
        extras::host host(static_cast<int>(words.size()), words.data(), {});
        idle component;
        own(host);
        host.run(component, [] { return true; });
        host.log(extras::log_level::info, "done", "the end");
        const auto& read = host.settings();
        std::cout << "name=" << read.name << " zone=" << read.zone << " expect=" << read.expect
                  << " data=" << read.data.string() << " secret=" << read.secret.string()
                  << " status=" << read.status << " seeds=";
        for (const auto& each : read.seeds) std::cout << each << ';';
        const std::string at = host.listen_address();
        std::string address = host.identity().address;
        if (address.ends_with(at.substr(at.rfind(':'))))
            address = address.substr(0, address.rfind(':')) + ":own";
        std::cout << " address=" << address << '\n';
        return 0;
    });
    const int code = process.wait();
    return {code, process.output()};
}

TEST_CASE("Each option can be in the environment, and the command line wins") {
    const std::map<std::string, std::string> all{
        {"NAME", "anna"},       {"ZONE", "north"},
        {"EXPECT", "3"},        {"DATA", "here"},
        {"SECRET", "key"},      {"STATUS", "0"},
        {"ENCRYPT", "off"},     {"SEED", "127.0.0.1:1, 127.0.0.1:2 127.0.0.1:3,"},
        {"LOG_FORMAT", "text"}, {"ADVERTISE", "127.0.0.2:4"}};
    const auto first = program(all, {});
    CHECK(first.says("name=anna zone=north expect=3 data=here secret=key status=0 "
                     "seeds=127.0.0.1:1;127.0.0.1:2;127.0.0.1:3; address=127.0.0.2:4\n"));
    CHECK(first.says("Z info anna done: the end\n"));
    CHECK_FALSE(first.says("unknown_variable"));
    const auto second = program(all, {"--name=bert", "--seed=127.0.0.1:5", "--log-format=brief"});
    CHECK(second.says("name=bert zone=north"));
    CHECK(second.says("seeds=127.0.0.1:5; "));
    CHECK(second.says("bert: the end\n"));
    CHECK(program({{"DATA", ""}, {"EXPECT", ""}}, {}).says("expect=0 data=data "));
}

TEST_CASE("A misspelt variable is reported, and the service links of Kubernetes are not") {
    const auto links = program({{"SERVICE_HOST", "127.0.0.1"},
                                {"SERVICE_PORT", "7117"},
                                {"SERVICE_PORT_GOSSIP", "7117"},
                                {"PORT", "udp://127.0.0.1:7117"},
                                {"PORT_7117_UDP", "udp://127.0.0.1:7117"},
                                {"PORT_7117_UDP_PROTO", "udp"},
                                {"STATUS_SERVICE_HOST", "127.0.0.1"},
                                {"STATUS_PORT_80_TCP_ADDR", "127.0.0.1"}},
                               {});
    CHECK(links.code == 0);
    CHECK_FALSE(links.says("JOINERY_HOST"));
    const auto wrong = program({{"ENCRIPT", "require"}, {"PORT", "7117"}}, {});
    CHECK(wrong.says("JOINERY_HOST_ENCRIPT belongs to no option"));
    CHECK(wrong.says("JOINERY_HOST_PORT belongs to no option"));
}

TEST_CASE("A wrong value ends the program with the name of its option or variable") {
    const auto refuses = [](const outcome& got, const std::string& error) {
        CHECK_MESSAGE(got.says(error), got.output);
        CHECK_MESSAGE(got.code == 2, got.output);
    };
    refuses(program({{"EXPECT", "x"}}, {}), "cart: JOINERY_HOST_EXPECT: not a number: x\n");
    refuses(program({{"SEED", "x"}}, {}), "cart: JOINERY_HOST_SEED: not an ADDRESS:PORT: x\n");
    refuses(program({{"ENCRYPT", "1"}}, {}), "ENCRYPT: not one of off, accept, send, require: 1");
    refuses(program({{"ENCRYPT", "send"}}, {}), "HOST_ENCRYPT: this program has no cipher");
    refuses(program({}, {"--encrypt"}), "cart: --encrypt: this program has no cipher");
    refuses(program({}, {"--log-format=xml"}), "--log-format: not one of brief, text, json: xml");
    refuses(program({}, {"--threads=1025"}), "--threads: more than 1024: 1025");
    refuses(program({}, {"--advertise"}), "--advertise needs a value");
    refuses(program({}, {"--advertise=127.0.0.1:0"}), "not a HOST or HOST:PORT: 127.0.0.1:0");
    refuses(program({}, {"--advertise=127.0.0.1:x"}), "not a HOST or HOST:PORT: 127.0.0.1:x");
    refuses(program({}, {"--advertise=0.0.0.0"}), "not the address of one machine: 0.0.0.0");
    refuses(program({}, {"--log-format=json", "--expect=x"}),
            R"("event": "fatal", "message": "--expect: not a number: x"})");

    const scratch place;
    auto chosen = settings(place);
    chosen.encrypt = extras::encryption::accept;
    CHECK_THROWS_WITH(extras::host{chosen}, doctest::Contains("this program has no cipher"));
}

TEST_CASE("The advertised address may be a name, and has the socket's port by default") {
    CHECK(program({}, {"--advertise=localhost:4"}).says("address=127.0.0.1:4\n"));
    CHECK(program({}, {"--advertise=localhost"}).says("address=127.0.0.1:own\n"));
    CHECK(program({}, {"--advertise=127.0.0.2"}).says("address=127.0.0.2:own\n"));
    CHECK(program({}, {"--advertise=::1"}).says("address=[::1]:own\n"));
    CHECK(program({}, {"--advertise=[::1]"}).says("address=[::1]:own\n"));
    CHECK(program({}, {"--advertise=[::1]:4"}).says("address=[::1]:4\n"));
    CHECK_FALSE(program({}, {"--advertise=localhost"}).says("loopback"));
    CHECK(program({}, {"--listen=0.0.0.0:0", "--advertise=localhost", "--encrypt=off"})
              .says("loopback address"));
}

TEST_CASE("Beyond the loopback, a host without a cipher starts only with --encrypt off") {
    // The malformed seed stops a host that is about to open its socket.
    const auto start = [](const std::string& listen, const std::string& encrypt) {
        return program({{"SEED", "x"}, {"LISTEN", listen}, {"ENCRYPT", encrypt}}, {});
    };
    for (const std::string listen : {"0.0.0.0:0", "[::]:0", "192.0.2.1:0", "[2001:db8::1]:0"}) {
        CAPTURE(listen);
        const auto refused = start(listen, "");
        CHECK(refused.code == 2);
        CHECK_MESSAGE(refused.says("--encrypt off"), refused.output);
        CHECK(start(listen, "off").says("SEED: not an ADDRESS:PORT"));

        const scratch place;
        CHECK_THROWS_WITH(extras::host({.listen = listen, .seeds = {"x"}, .data = place.path()}),
                          doctest::Contains("--encrypt off"));
    }
    for (const char* listen : {"127.0.0.2:0", "[::1]:0", "[::ffff:127.0.0.1]:0"})
        CHECK_MESSAGE(start(listen, "").says("SEED: not an ADDRESS:PORT"), listen);
}

TEST_CASE("A program cannot read the host's reserved options as its own") {
    const auto reads_cluster = [](extras::host& host) {
        try {
            host.argument("cluster");
        } catch (const std::invalid_argument& refused) {
            std::cout << refused.what() << "; label=" << host.identity().cluster << ';';
        }
    };
    const auto given = program({}, {"--cluster=east"}, reads_cluster);
    CHECK(given.says("--cluster is an option of the host"));
    CHECK(given.says("label=east;"));

    const scratch place;
    extras::host host(settings(place));
    for (const std::string name :
         {"accept-cluster", "accept-secret", "advertise", "cluster", "compress-gossip", "encrypt",
          "hand-on-ids", "log-format", "threads", "until-caught-up"}) {
        CAPTURE(name);
        CHECK_THROWS_AS(host.argument(name, "-"), std::invalid_argument);
        CHECK_THROWS_AS(host.number(name, 1), std::invalid_argument);
    }
    CHECK(host.argument("log", "-") == "-");
}

TEST_CASE("--until-caught-up needs no value") {
    const auto show = [](extras::host& host) {
        std::cout << "once=" << host.settings().until_caught_up << ';';
    };
    CHECK(program({}, {"--until-caught-up"}, show).says("once=1;"));
    CHECK(program({{"UNTIL_CAUGHT_UP", "true"}}, {}, show).says("once=1;"));
}

TEST_CASE("--compress-gossip reaches the engine") {
    const auto show = [](extras::host& host) {
        host.check_options();
        std::cout << "on=" << joinery::gossip::config_of(host.identity()).compression << ';';
    };
    CHECK(program({}, {}, show).says("on=0;"));
    CHECK(program({}, {"--compress-gossip"}, show).says("on=1;"));
}

TEST_CASE("--hand-on-ids reaches the identity") {
    const auto show = [](extras::host& host) {
        host.check_options();
        std::cout << "on=" << host.identity().hand_on_ids << ';';
    };
    CHECK(program({}, {}, show).says("on=0;"));
    CHECK(program({}, {"--hand-on-ids"}, show).says("on=1;"));
    CHECK(program({{"HAND_ON_IDS", "true"}}, {"--hand-on-ids=false"}, show).says("on=0;"));
}

TEST_CASE("--cluster and --accept-cluster reach the identity") {
    const auto show = [](extras::host& host) {
        std::cout << host.identity().cluster << '+' << host.identity().accepted_cluster << ';';
    };
    CHECK(program({{"ACCEPT_CLUSTER", "old"}}, {"--cluster=new"}, show).says("new+old;"));
}

TEST_CASE("--threads=0 is one thread for each core") {
    const auto show = [](extras::host& host) {
        std::cout << "threads=" << host.settings().threads << ';';
    };
    CHECK(program({}, {"--threads=3"}, show).says("threads=3;"));
    const std::string cores = std::to_string(std::thread::hardware_concurrency());
    CHECK(program({}, {"--threads=0"}, show).says("threads=" + cores + ";"));
}

TEST_CASE("A log entry is one line in each format, whatever text it has") {
    const extras::log_record entry{std::chrono::system_clock::time_point(86'400s + 7ms),
                                   extras::log_level::warning, "a\"b", "e", "1\n\x1b\\\xff"};
    CHECK(to_line(entry, extras::log_format::brief) == "a\"b: 1??\\?");
    CHECK(to_line(entry, extras::log_format::text) ==
          "1970-01-02T00:00:00.007Z warning a\"b e: 1??\\?");
    CHECK(to_line(entry, extras::log_format::json) ==
          R"({"time": "1970-01-02T00:00:00.007Z", "level": "warning", "name": "a\"b", )"
          R"("event": "e", "message": "1\u000a\u001b\\\ufffd"})");
}

TEST_CASE("Any bytes are a list of seeds without loss, and one line in a log") {
    constexpr unsigned seed = 29;
    CAPTURE(seed);
    std::mt19937 chance(seed); // NOLINT(cert-msc51-cpp)
    const std::string alphabet = std::string(", \t\n\r\"\\a:\xc3\xa4\xff") + '\0';
    for (int round = 0; round < 2000; ++round) {
        std::string text(chance() % 12, ' ');
        for (char& each : text) each = alphabet[chance() % alphabet.size()];
        for (const auto format : {extras::log_format::text, extras::log_format::json}) {
            const auto line = to_line({.name = text, .event = text, .message = text}, format);
            REQUIRE(std::ranges::none_of(line, [](char each) { return (each & 0xff) < ' '; }));
        }
        std::string joined;
        for (const auto& each : extras::detail::items_of(text)) {
            REQUIRE_FALSE(each.empty());
            joined += each;
        }
        std::erase_if(text,
                      [](char each) { return each == ',' || std::isspace(each & 0xff) != 0; });
        REQUIRE(joined == text);
    }
}

/// The status code and the text of a page, asked for by IP address as Kubernetes does.
std::string probe(const std::string& address, const std::string& path, const char* name = nullptr) {
    asio::io_context io;
    asio::ip::tcp::socket client(io);
    client.connect(extras::detail::listening_at<asio::ip::tcp::endpoint>(address, path));
    const std::string host = name != nullptr ? name : address;
    asio::write(client, asio::buffer("GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n"));
    std::string text;
    asio::error_code ended;
    asio::read(client, asio::dynamic_buffer(text), ended);
    return text.size() < 13 ? text : text.substr(9, 4) + text.substr(text.find("\r\n\r\n") + 4);
}

TEST_CASE("A host is healthy at once, and ready from catching up until it leaves") {
    struct follower : idle {
        bool caught_up() const { return has_all; }
        std::vector<gossip::peer> members() const {
            std::vector<gossip::peer> all(has_company ? 1 : 0);
            for (auto& each : all) each.status = gossip::member_status::alive;
            return all;
        }
        std::atomic<bool> has_all = false;
        std::atomic<bool> has_company = true;
    } component;
    const scratch place;
    auto chosen = settings(place);
    chosen.linger = 1min;
    extras::host host(chosen);
    host.allow_status_hosts({"anna.example"});
    const std::string at = host.status_address();
    std::thread loop([&] { host.run(component); });
    CHECK(probe(at, "/healthz") == "200 ok\n");
    CHECK(probe(at, "/readyz") == "503 catching up\n");
    CHECK(probe(at, "/healthz", "anna.example") == "200 ok\n");
    CHECK(probe(at, "/healthz", "other.example") == "421 unknown host\n");
    component.has_all = true;
    CHECK(probe(at, "/readyz") == "200 ready\n");
    host.stop();
    CHECK(probe(at, "/healthz") == "200 ok\n");
    CHECK(probe(at, "/readyz") == "503 leaving\n");
    component.has_company = false;
    loop.join();
    CHECK(host.ended_by() == extras::run_end::stopped);
}

TEST_CASE("The program's checks decide readiness and never health, and its metrics are served") {
    const scratch place;
    extras::host host(settings(place));
    const std::string at = host.status_address();
    idle component;
    std::atomic<bool> is_down = true;
    std::thread loop([&] { host.run(component); });
    for (const char* why : {"no database", "no cache\n"})
        host.add_readiness_check([&, why] { return is_down ? why : ""; });
    for (const char* line : {"a 1", "", "b 2\n"}) host.add_metrics([line] { return line; });
    CHECK(probe(at, "/healthz") == "200 ok\n");
    CHECK(probe(at, "/readyz") == "503 no database\nno cache\n");
    CHECK(probe(at, "/metrics").ends_with("a 1\nb 2\n"));
    is_down = false;
    CHECK(probe(at, "/readyz") == "200 ready\n");
    host.stop();
    loop.join();
}

TEST_CASE("A stop before the run ends that run alone") {
    const scratch place;
    extras::host host(settings(place));
    idle component;
    host.stop();
    CHECK(host.ended_by() == extras::run_end::none);
    CHECK_FALSE(host.run(component, [] { return false; }));
    CHECK(host.ended_by() == extras::run_end::stopped);
    int asked = 0;
    CHECK(host.run(component, [&] { return host.wake(), ++asked == 3; }));
    CHECK(host.ended_by() == extras::run_end::finished);
}

TEST_CASE("With on_signal, a run in another thread drains after SIGTERM and ends cleanly") {
    const scratch place;
    child process(place.path() / "out", [&] {
        extras::host host(settings(place));
        idle component;
        std::atomic<int> got = 0;
        host.on_signal([&](int number) { got = number; });
        ::kill(::getpid(), SIGTERM); // before the run
        std::thread loop([&] { host.run(component); });
        while (got != SIGTERM) std::this_thread::sleep_for(1ms);
        std::cout << "draining " << probe(host.status_address(), "/readyz") << std::flush;
        loop.join();
        return host.ended_by() == extras::run_end::signal ? 0 : 1;
    });
    CHECK(process.line_behind("draining ") == "503 leaving");
    process.signal(SIGTERM);
    CHECK(process.wait() == 0);
}

TEST_CASE("What the condition of a run changes is stored and sent in the same turn") {
    const scratch place;
    extras::host host(settings(place));
    writer component;
    component.to = host.listen_address();
    host.run(component, [&] {
        component.wanted = 1;
        return component.successes == 1;
    });
    CHECK(component.written_in == 1);
    CHECK(component.sent_in == 1);
}

TEST_CASE("No wake is lost, and many wakes cost one turn") {
    asio::io_context io;
    const auto work = asio::make_work_guard(io);
    extras::detail::sleeper sleeper(io);
    std::atomic<int> asked = 0;
    std::atomic<int> answered = 0;
    std::thread loop([&] { // a lost wake is a timeout of the test
        while ((answered = asked.load()) != 300)
            sleeper.sleep_until(std::chrono::steady_clock::now() + 1h);
    });
    while (asked != 300) {
        ++asked;
        sleeper.wake();
        while (answered != asked) std::this_thread::sleep_for(10us);
    }
    loop.join();
    io.poll();
    for (int i = 0; i < 1000; ++i) sleeper.wake();
    CHECK(io.poll() == 0);
}

/// A database that has one record and refuses the first three writes.
struct table {
    static std::vector<storage::stored_record> read_all() { return {{"old", {}}}; }
    std::vector<storage::store_result> perform(std::span<const storage::store_request> writes) {
        std::vector<storage::store_result> results;
        for (const auto& each : writes) results.push_back({each.id, 0, ++done <= 3 ? "quota" : ""});
        return results;
    }
    int done = 0;
};

TEST_CASE("With a backend and a secret there is no data folder; the logger gets its errors once") {
    const scratch place;
    auto chosen = settings(place);
    chosen.data = place.path() / "data";
    chosen.secret = place.path() / "secret";
    std::vector<std::string> errors;
    const auto logger = [&](const extras::log_record& each) {
        if (each.level == extras::log_level::error)
            errors.push_back(each.name + " " + each.event + " " + each.message);
    };
    extras::host host(chosen, {.backend = table(), .logger = logger});
    CHECK(host.identity().stored.at(0).name == "old");
    writer component;
    component.to = host.listen_address();
    host.run(component, [&] {
        if (component.wanted == static_cast<std::uint64_t>(component.failures)) ++component.wanted;
        return component.successes == 1;
    });
    CHECK(errors == std::vector<std::string>{"anna store_failed a write failed: quota"});
    CHECK_FALSE(std::filesystem::exists(chosen.data));
}

TEST_CASE("A failed write that is not retried ends readiness only for a while") {
    const scratch place;
    extras::host host(settings(place), {.backend = table()});
    const std::string at = host.status_address();
    writer component;
    component.wanted = component.sent = 1;
    std::thread loop([&] { host.run(component); });
    for (const std::string_view answer : {"503 writes fail\n", "200 ready\n"}) {
        bool is_seen = false;
        for (int i = 0; i < 600 && !is_seen; ++i, std::this_thread::sleep_for(50ms))
            is_seen = probe(at, "/readyz") == answer;
        CHECK_MESSAGE(is_seen, answer);
    }
    host.stop();
    loop.join();
}

TEST_CASE("wrap_backend gets the folder, or the program's backend") {
    struct marking {
        std::vector<storage::stored_record> read_all() {
            auto all = inner.read_all();
            all.push_back({"wrapped", {}});
            return all;
        }
        std::vector<storage::store_result> perform(std::span<const storage::store_request> writes) {
            return inner.perform(writes);
        }
        storage::any_backend inner;
    };
    const auto wrap = [](storage::any_backend inner) { return marking{std::move(inner)}; };
    const scratch place;
    const extras::host files(settings(place), {.wrap_backend = wrap});
    CHECK(files.identity().stored.at(0).name == "wrapped");
    const extras::host own(settings(place), {.backend = table(), .wrap_backend = wrap});
    CHECK(own.identity().stored.size() == 2);
}

TEST_CASE("A run that ends before its component is drained says so") {
    struct draining : idle {
        void drain() {}
        bool is_drained() const { return succeeds; }
        bool succeeds = false;
    };
    for (const bool succeeds : {false, true}) {
        const scratch place;
        auto chosen = settings(place);
        chosen.farewell = 1ms;
        std::vector<std::string> events;
        extras::host host(chosen,
                          {.logger = [&](const auto& each) { events.push_back(each.event); }});
        draining component;
        component.succeeds = succeeds;
        host.run(component, [] { return true; });
        CHECK(std::ranges::count(events, "not_drained") == (succeeds ? 0 : 1));
    }
}

TEST_CASE("No error repeats the password of a URL or a connection string in a wrong place") {
    const char* const url = "postgres://anna:hunter2@127.0.0.1:1/shop";
    const std::vector<std::vector<const char*>> mistakes{{url},
                                                         {"user=anna password=hunter2"},
                                                         {"anna:hunter2@127.0.0.1"},
                                                         {"--datas3://anna:hunter2@shop"},
                                                         {"--seed", url},
                                                         {"--status", url},
                                                         {"--expect", url},
                                                         {"--encrypt", url},
                                                         {"--advertise", url}};
    for (const auto& words : mistakes) {
        const auto got = program({}, words);
        CHECK_MESSAGE(got.code == 2, got.output);
        CHECK_MESSAGE((got.says("...\n") && !got.says("hunter2")), got.output);
    }
}

TEST_CASE("A host without a name does not start empty beside a folder that no process uses") {
    const scratch place;
    const auto start = [&](const char* name) {
        auto chosen = settings(place);
        chosen.name = name;
        return extras::host(chosen);
    };
    const std::string former = place.path() / "former";
    std::filesystem::create_directory(place.path() / "lost+found");
    start("former");
    CHECK_THROWS_WITH(start(""), doctest::Contains(former.c_str()));
    const auto second_try = program({{"DATA", place.path()}}, {});
    CHECK(second_try.code == 2);
    CHECK_MESSAGE((second_try.says(former) && second_try.says("--name")), second_try.output);

    {
        const extras::host running = start("former");
        CHECK_NOTHROW(start(""));
    }
    CHECK_NOTHROW(start("")); // it has its folder now
    CHECK_NOTHROW(start("new"));
}

/// Has `lines` to log, each of more than 1,000 bytes.
struct talker : idle {
    std::optional<std::string> poll_failure() {
        if (lines == 0) return std::nullopt;
        --lines;
        return std::string(1000, 'x');
    }
    std::atomic<int> lines = 0;
};

TEST_CASE("A host runs on while the reader of stderr stalls or has ended, and counts lost lines") {
    enum class reader : std::uint8_t { stalls, resumes, ends };
    for (const reader which : {reader::stalls, reader::resumes, reader::ends}) {
        const scratch place;
        child process(place.path() / "out", [&] {
            std::array<int, 2> ends{};
            if (::pipe(ends.data()) != 0 || ::dup2(ends[1], STDERR_FILENO) < 0) return 1;
            std::signal(SIGPIPE, SIG_DFL);
            if (which == reader::ends) ::close(ends[0]);
            if (which == reader::stalls) std::ios::sync_with_stdio(false);
            extras::host host(settings(place));
            const std::string at = host.status_address();
            talker component;
            component.lines = which == reader::ends ? 1 : 2200;
            std::thread loop([&] { host.run(component); });
            const std::string none = "joinery_log_dropped_total{node=\"anna\"} 0\n";
            while (probe(at, "/metrics").ends_with(none)) std::this_thread::sleep_for(1ms);
            std::cout << probe(at, "/healthz") << probe(at, "/metrics");
            for (std::string part; which == reader::resumes; ++component.lines, host.wake()) {
                part.resize(1U << 20U);
                part.resize(static_cast<std::size_t>(::read(ends[0], part.data(), part.size())));
                if (part.find("anna: stderr has not taken ") != std::string::npos) break;
            }
            host.stop();
            loop.join();
            return 0;
        });
        CHECK(process.wait() == 0);
        CHECK(process.output().starts_with("200 ok\n"));
        CHECK(process.output().find("joinery_log_dropped_total{") != std::string::npos);
    }
}

TEST_CASE("The last lines of the log are written before std::exit ends the process") {
    const scratch place;
    child process(place.path() / "out", []() -> int {
        const extras::detail::host_log log(nullptr);
        std::array<int, 2> ends{};
        if (::pipe(ends.data()) != 0 || ::dup2(ends[1], STDERR_FILENO) < 0) return 1;
        if (::fork() == 0) { // a reader that is late
            ::close(ends[1]);
            ::close(STDERR_FILENO);
            ::dup2(ends[0], STDIN_FILENO);
            std::this_thread::sleep_for(100ms);
            std::cout << std::cin.rdbuf() << "end\n" << std::flush;
            ::_exit(0);
        }
        log.warn("filler", std::string(70'000, 'x')); // more than the pipe holds
        log.warn("farewell", "last");
        std::exit(0);
    });
    CHECK(process.wait() == 0);
    process.line_behind("end");
    CHECK(process.output().ends_with("last\nend\n"));
}

TEST_CASE("A forked process can write to the log of its parent, and close it") {
    const scratch place;
    child process(place.path() / "out", [&] {
        std::optional<extras::detail::host_log> log(std::in_place, nullptr);
        log->warn("start", "parent");
        log->flush();
        child forked(place.path() / "out", [&] {
            ::alarm(10);
            log->warn("start", "forked");
            log->flush();
            log.reset();
            return 0;
        });
        return forked.wait();
    });
    CHECK(process.wait() == 0);
    CHECK(process.output().find("forked\n") != std::string::npos);
}

TEST_CASE("If the logger throws, the entry goes to std::cerr, also to a redirected one") {
    const scratch place;
    std::ostringstream seen;
    std::streambuf* const before = std::cerr.rdbuf(seen.rdbuf());
    const auto logger = [](const extras::log_record&) { throw std::range_error("full"); };
    CHECK_NOTHROW(extras::host(settings(place), {.logger = logger}).log({}, "login", "bert"));
    std::cerr.rdbuf(before);
    CHECK(seen.str().ends_with("anna: bert\nanna: the logger has thrown: full\n"));
}

TEST_CASE("A check, a metric or a backend that throws is logged, and the host runs on") {
    struct odd_table : table {
        static std::vector<storage::store_result> perform(std::span<const storage::store_request>) {
            throw 7;
        }
    };
    const scratch place;
    child process(place.path() / "out", [&] {
        extras::host host(settings(place), {.backend = odd_table()});
        host.add_metrics([]() -> std::string { throw std::range_error("no gauge"); });
        host.add_readiness_check([]() -> std::string { throw 7; });
        const std::string at = host.status_address();
        writer component;
        std::atomic<bool> is_asked = false;
        std::thread loop([&] {
            host.run(component, [&] {
                if (is_asked) component.wanted = component.sent = 1;
                return component.failures == 1;
            });
        });
        for (const char* path : {"/metrics", "/readyz", "/healthz"}) std::cout << probe(at, path);
        is_asked = true;
        loop.join();
        return 0;
    });
    const outcome got{process.wait(), process.output()};
    CHECK(got.code == 0);
    CHECK(got.says("503 failed: see the log\n"));
    CHECK(got.says("200 ok\n"));
    CHECK(got.says("/metrics has failed: no gauge\n"));
    CHECK(got.says("/readyz has failed: an unknown exception\n"));
    CHECK(got.says("a write failed: the backend failed\n"));
}

TEST_CASE("Each descriptor of a host is closed on exec, accepted ones too") {
    const auto inherited = [] {
        int count = 0;
        for (int each = 0; each < 1024; ++each) count += ::fcntl(each, F_GETFD) == 0 ? 1 : 0;
        return count;
    };
    const scratch place;
    const int before = inherited();
    extras::host host(settings(place));
    host.add_readiness_check([&] { return std::to_string(inherited() - before); });
    const std::string at = host.status_address();
    idle component;
    std::thread loop([&] { host.run(component); });
    CHECK(probe(at, "/readyz") == "503 1\n"); // the probe's own
    host.stop();
    loop.join();
}

volatile std::sig_atomic_t handled = 0;
void handle(int) { handled = 1; }
bool handles(int number) {
    handled = 0;
    std::raise(number);
    return handled == 1;
}

TEST_CASE("The program's signal actions are back when the last host has ended") {
    const scratch place, other;
    child process(place.path() / "out", [&] {
        std::signal(SIGTERM, handle);
        std::signal(SIGINT, SIG_IGN);
        idle component;
        extras::host first(settings(place));
        std::optional<extras::host> second(settings(other));
        first.run(component, [&] { return second->on_signal([](int) {}), true; });
        if (handles(SIGTERM)) return 1;
        second.reset();
        if (!handles(SIGTERM) || handles(SIGINT)) return 2;
        first.run(component, [] { return std::signal(SIGINT, handle), true; });
        return handles(SIGINT) ? 0 : 3;
    });
    CHECK(process.wait() == 0);
}

TEST_CASE("A host that reads the command line can leave signals to the program") {
    const scratch place;
    child process(place.path() / "out", [&] {
        std::signal(SIGTERM, handle);
        const std::array words{"cart", "--listen=127.0.0.1:0", "--data", place.path().c_str()};
        extras::host host(static_cast<int>(words.size()), words.data(), {.takes_signals = false});
        idle component;
        return host.run(component, [] { return handles(SIGTERM); }) ? 0 : 1;
    });
    CHECK(process.wait() == 0);
}

TEST_CASE("The library's threads block the program's signals, but not those of a crash") {
    std::thread([] {
        extras::detail::block_signals();
        ::sigset_t blocked;
        ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
        CHECK(sigismember(&blocked, SIGTERM) == 1);
        CHECK(sigismember(&blocked, SIGSEGV) == 0);
    }).join();
}

TEST_CASE("an ephemeral host keeps a given name, and refuses a component that stores") {
    const scratch place;
    extras::host host(settings(place), {.is_ephemeral = true});
    CHECK(host.identity().name == "anna");
    writer component;
    component.wanted = component.sent = 1;
    CHECK_THROWS_WITH(host.run(component), doctest::Contains("ephemeral"));
    CHECK(component.successes == 0);
    CHECK_FALSE(std::filesystem::exists(place.path() / "anna"));
}

} // namespace host_service_test
