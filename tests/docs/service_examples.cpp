// SPDX-License-Identifier: Apache-2.0
// The function of docs/extras/service.md, a service around it, and a client.
#include "../extras/support/own_address.hpp"
#include "../extras/support/scratch.hpp"

#include <joinery/crdt.hpp>
#include <joinery/extras/shared_replica.hpp>
#include <joinery/extras/sodium/sodium_cipher.hpp>
#include <joinery/extras/tool.hpp>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <doctest/doctest.h>
#include <httplib.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <future>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace service_examples {

#if __has_include("service_examples.inc")
using namespace joinery;
using namespace std::chrono_literals;

struct service {
    crdt::g_counter hits;
    static constexpr std::string_view schema_name = "service";
};

#include "service_examples.inc"

namespace {

int count_hits(int argc, char** argv) {
    extras::host host(argc, argv);
    httplib::Server http;
    const auto port = static_cast<int>(host.number("port", 8080));
    if (!http.bind_to_port(host.argument("ip", "127.0.0.1"), port)) return 1;
    extras::shared_replica<service> shared(host);
    http.Post("/hits", [&](const auto&, auto& out) {
        const auto add_one = [](auto& hits, auto me) { return hits.increment(me); };
        const auto update = shared.update(&service::hits, add_one);
        out.status = update.wait(gossip::by::majority_stored, 1s) ? 204 : 503;
    });
    http.Get("/hits", [&](const auto&, auto& out) {
        const auto hits = [](const service& s) { return std::uint64_t(s.hits.value()); };
        out.body = std::to_string(shared.read(hits));
    });
    example_1::serve(shared, http);
    return 0;
}

} // namespace

TEST_CASE("the service counts a hit and ends on SIGTERM") {
    const extras_test::scratch folder;
    const std::string ip = extras_test::own_address();
    int port = 0;
    {
        asio::io_context io;
        port = asio::ip::tcp::acceptor(io, {asio::ip::make_address(ip), 0}).local_endpoint().port();
    }
    std::vector<std::string> words{"hits", "--listen", ip + ":0", "--expect", "1", "--ip", ip};
    words.insert(words.end(), {"--port", std::to_string(port), "--data", folder.path().string()});
    std::vector<char*> argv;
    for (std::string& each : words) argv.push_back(each.data());
    auto program =
        std::async(std::launch::async, count_hits, static_cast<int>(argv.size()), argv.data());

    httplib::Client client(ip, port);
    client.set_read_timeout(60);
    while (!client.Get("/hits"))
        REQUIRE(program.wait_for(std::chrono::milliseconds(10)) == std::future_status::timeout);
    CHECK(client.Post("/hits", "", "text/plain"));
    const auto count = client.Get("/hits");
    CHECK((count && count->body == "1"));
    CHECK(std::raise(SIGTERM) == 0);
    CHECK(program.get() == 0);
}
#endif

} // namespace service_examples
