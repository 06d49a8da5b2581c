// SPDX-License-Identifier: Apache-2.0
// A replicated guest list over HTTP: POST /guests adds the name in its body, GET /guests lists all.
// docs/extras/first-service.md runs three of them.
#include <joinery/crdt/or_set.hpp>
#include <joinery/crdt/struct.hpp>
#include <joinery/extras/shared_replica.hpp>

#include <httplib.h>

#include <chrono>
#include <iostream>
#include <string>
#include <thread>

using namespace joinery;
using namespace std::chrono_literals;

struct party {
    crdt::or_set<std::string> guests;
    static constexpr std::string_view schema_name = "party";
};

std::string guest_list(const party& state) {
    std::string lines;
    for (const std::string& guest : state.guests.elements()) lines += guest + '\n';
    return lines;
}

// cpp-httplib limits a body only if it is plain and states its length.
auto require_plain_body(const httplib::Request& request, httplib::Response& response) {
    using enum httplib::Server::HandlerResponse;
    const bool is_encoded =
        request.has_header("Transfer-Encoding") || request.has_header("Content-Encoding");
    const bool needs_length =
        request.method != "GET" && request.method != "HEAD" && request.method != "DELETE";
    if (!is_encoded && (!needs_length || request.has_header("Content-Length"))) return Unhandled;
    response.status = 411;
    return Handled;
}

int main(int argc, char** argv) try {
    extras::host host(argc, argv, "Serves a guest list on --port PORT.");
    const auto port = static_cast<int>(host.number("port", 8080));
    extras::shared_replica<party> replica(host);
    if (!replica.wait_until_caught_up()) return 0; // a signal came first

    httplib::Server http;
    // The default, SO_REUSEPORT, would let a second process share the port unnoticed.
    http.set_socket_options([](int socket) {
        const int yes = 1;
        ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });
    http.set_payload_max_length(1000).set_pre_routing_handler(require_plain_body);
    http.Get("/guests", [&](const httplib::Request&, httplib::Response& response) {
        response.body = replica.read(guest_list);
    });
    http.Post("/guests", [&](const httplib::Request& request, httplib::Response& response) {
        const auto add = [&](auto& guests, auto me) { return guests.add(me, request.body); };
        const auto update = replica.update(&party::guests, add);
        const bool is_durable = update.wait(gossip::by::majority_stored, 5s);
        response.status = is_durable ? 200 : 202;
        response.body = is_durable ? "stored by a majority\n" : "no majority yet\n";
    });
    if (!http.bind_to_port("127.0.0.1", port)) {
        std::cerr << "cannot listen on port " << port << '\n';
        return 1;
    }

    std::thread requests([&] { http.listen_after_bind(); });
    while (!http.is_running()) std::this_thread::yield(); // an earlier stop() would be ignored
    replica.wait_for_signal();
    http.stop();
    requests.join();
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
