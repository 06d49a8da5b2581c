// SPDX-License-Identifier: Apache-2.0
// An HTTP service with sessions, a rate limit and feature flags, and no database: its processes
// replicate one struct. With Redis it also has locks, queues and a cache. See README.md.
#include "api.hpp"
#include "http.hpp"
#include "state.hpp"
#include "stores.hpp"
#ifdef SERVICE_WITH_REDIS
#include "redis_stores.hpp"
#endif

#include <joinery/extras/encoded_backend.hpp>
#include <joinery/extras/shared_replica.hpp>
#include <joinery/extras/sodium/sodium_cipher.hpp>
#include <joinery/extras/sodium/sodium_keys.hpp>
#include <joinery/extras/tool.hpp>
#include <joinery/extras/voters_tool.hpp>
#ifdef SERVICE_WITH_POSTGRES
#include <joinery/extras/backend_of.hpp>
#include <joinery/extras/postgres/postgres.hpp>
#endif

#include <sodium.h>

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

namespace {

namespace extras = joinery::extras;
using namespace std::chrono_literals;

constexpr std::string_view about = R"(Sessions, a rate limit and feature flags over HTTP.
`service tool` shows, backs up and restores the data of a process.
`service voters` lists and removes dead members of a cluster without --expect.

  --http ADDRESS:PORT    where clients reach it (default: 127.0.0.1:8080)
  --rate-limit N         requests of one user in ten seconds, on all processes (default: 100)
  --max-entries N        with so many entries it takes no new session or flag (default: 1000000)
  --redis HOST:PORT      adds locks, queues and a cache, if it was built with hiredis
  --redlock HOST:PORT,...  independent servers for the locks (default: that of --redis)
  --redis-password FILE  of all these servers

If the environment has SERVICE_KEYS=FILE, the keys in that file encrypt data and backups.)";

// From the environment, since the host needs it before it reads the options, and the tool has none.
extras::codec at_rest() {
    const char* const file = std::getenv("SERVICE_KEYS"); // NOLINT(concurrency-mt-unsafe)
    if (file == nullptr) return {};
    return {.keys = extras::sodium_keys({.file = file})};
}

extras::host_parts host_parts() {
    extras::host_parts parts{.cipher = extras::cipher_of<extras::sodium_cipher>};
    if (const extras::codec codec = at_rest(); codec.keys)
        parts.wrap_backend = extras::encode_with(codec);
#ifdef SERVICE_WITH_POSTGRES
    parts.open_backend = extras::backend_of<extras::postgres>; // for --data postgres://...
#endif
    return parts;
}

std::unique_ptr<service::stores> open_stores([[maybe_unused]] extras::host& host) {
#ifdef SERVICE_WITH_REDIS
    if (const std::string address = host.argument("redis", ""); !address.empty())
        return std::make_unique<service::redis_stores>(host, address);
#endif
    return std::make_unique<service::stores>();
}

void serve(int argc, char** argv) {
    if (::sodium_init() < 0) throw std::runtime_error("libsodium cannot start");
    extras::host host(argc, argv, about, host_parts());
    const std::string address = host.argument("http", "127.0.0.1:8080");
    service::limits limits;
    limits.rate = host.number("rate-limit", limits.rate);
    limits.entries = host.number("max-entries", limits.entries);
    const auto stores = open_stores(host);

    extras::shared_replica<service::state> shared(host);
    if (!shared.wait_until_caught_up()) return; // a signal came first

    service::api api(shared, limits);
    httplib::Server server;
    service::configure(server);
    api.add_routes(server);
    stores->add_routes(server, shared);
    const service::listener listener(server, address);

    while (shared.wait_for_signal(1s) == 0) { // throws if the replica has failed
        if (listener.ends_within(0s)) throw std::runtime_error("the HTTP server has failed");
        stores->probe();
    }
} // the requests in flight finish, and then the replica leaves the cluster

} // namespace

int main(int argc, char** argv) try {
    if (argc > 1 && std::string_view(argv[1]) == "tool")
        return joinery::tool<service::state, extras::sodium_cipher>(argc - 1, argv + 1, at_rest());
    if (argc > 1 && std::string_view(argv[1]) == "voters")
        return extras::voters_tool(argc - 1, argv + 1, extras::cipher_of<extras::sodium_cipher>);
    serve(argc, argv);
    return 0;
} catch (const std::invalid_argument& wrong_option) {
    std::cerr << "service: " << wrong_option.what() << '\n';
    return 2;
} catch (const std::exception& failure) {
    std::cerr << "service: " << failure.what() << '\n';
    return 1;
}
