// SPDX-License-Identifier: Apache-2.0
// The programs of docs/extras/service.md, each in a namespace and behind what they include, and a
// client for the first.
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
#include <future>
#include <string>
#include <thread>
#include <vector>

namespace service_examples {

#if __has_include("service_examples.inc")
#include "service_examples.inc"

TEST_CASE("the service in thirty lines counts a hit and ends on SIGTERM") {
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
        std::async(std::launch::async, example_1::main, static_cast<int>(argv.size()), argv.data());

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
