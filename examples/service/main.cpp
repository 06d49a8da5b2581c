// SPDX-License-Identifier: Apache-2.0
// An HTTP service with sessions, a rate limit and feature flags, and no database: its processes
// replicate one struct. See README.md.
#include "api.hpp"
#include "http.hpp"
#include "state.hpp"

#include <joinery/extras/shared_replica.hpp>
#include <joinery/extras/sodium/sodium_cipher.hpp>
#include <joinery/extras/tool.hpp>

#include <sodium.h>

#include <chrono>
#include <exception>
#include <iostream>
#include <stdexcept>
#include <string>
#include <string_view>

namespace {

namespace extras = joinery::extras;
using namespace std::chrono_literals;

constexpr std::string_view about = R"(Sessions, a rate limit and feature flags over HTTP.
`service tool` shows, backs up and restores the data of a process.

  --http ADDRESS:PORT    where clients reach it (default: 127.0.0.1:8080)
  --rate-limit N         requests of one user in ten seconds, on all processes (default: 100)
  --max-entries N        with so many entries it takes no new session or flag (default: 1000000))";

void serve(int argc, char** argv) {
    if (::sodium_init() < 0) throw std::runtime_error("libsodium cannot start");
    extras::host host(argc, argv, about, {.cipher = extras::cipher_of<extras::sodium_cipher>});
    const std::string address = host.argument("http", "127.0.0.1:8080");
    service::limits limits;
    limits.rate = host.number("rate-limit", limits.rate);
    limits.entries = host.number("max-entries", limits.entries);

    extras::shared_replica<service::state> shared(host);
    shared.wait_until_caught_up(5s); // after that it serves what it has, and /readyz tells

    service::api api(shared, limits);
    httplib::Server server;
    service::configure(server);
    api.add_routes(server);
    const service::listener listener(server, address);

    while (shared.wait_for_signal(1s) == 0) { // throws if the replica has failed
        if (listener.ends_within(0s)) throw std::runtime_error("the HTTP server has failed");
        api.expire();
    }
} // the requests in flight finish, and then the replica leaves the cluster

} // namespace

int main(int argc, char** argv) try {
    if (argc > 1 && std::string_view(argv[1]) == "tool")
        return joinery::tool<service::state>(argc - 1, argv + 1);
    serve(argc, argv);
    return 0;
} catch (const std::invalid_argument& wrong_option) {
    std::cerr << "service: " << wrong_option.what() << '\n';
    return 2;
} catch (const std::exception& failure) {
    std::cerr << "service: " << failure.what() << '\n';
    return 1;
}
