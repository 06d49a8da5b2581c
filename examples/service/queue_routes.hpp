// SPDX-License-Identifier: Apache-2.0
// Work queues in Redis. A message comes again unless its receipt is acknowledged in time.
#pragma once

#include "http.hpp"

#include <joinery/extras/pool.hpp>
#include <joinery/extras/redis/redis_queue.hpp>

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>

namespace service {

using redis_pool = joinery::extras::pool<joinery::extras::redis>;

inline constexpr std::chrono::seconds visibility{30};

/// Calls f with the queue that the path names, on a connection that no other thread uses.
auto with_queue(redis_pool& pool, const Request& request, auto f) try {
    const std::string name = checked_name(request.matches[1]);
    const auto connection = pool.borrow(store_timeout);
    if (!connection) throw http_error(503, connection.reason());
    joinery::extras::redis_queue queue(*connection, name, {.timeout = store_timeout});
    return f(queue);
} catch (const std::invalid_argument& bad_receipt) {
    throw http_error(400, bad_receipt.what());
}

inline void add_queue_routes(httplib::Server& server, redis_pool& pool) {
    const std::string path = "/queues/([^/]{1,100})";
    server.Post(path, [&pool](const Request& request, Response& response) {
        checked(with_queue(pool, request, [&](auto& queue) { return queue.push(request.body); }));
        response.status = 204;
    });
    server.Post(path + "/pull", [&pool](const Request& request, Response& response) {
        const auto pulled =
            checked(with_queue(pool, request, [](auto& all) { return all.pull(1, visibility); }));
        response.status = 204;
        for (const auto& one : pulled.messages)
            reply(response, 200, one.id + "/" + std::to_string(one.attempt) + " " + one.body);
    });
    const std::string delivered = path + R"(/([\d-]{1,41})/(\d{1,9}))";
    server.Delete(delivered, [&pool](const Request& request, Response& response) {
        const joinery::storage::receipt receipt{
            request.matches[2], static_cast<std::uint32_t>(std::stoul(request.matches[3]))};
        checked(with_queue(pool, request, [&](auto& queue) { return queue.ack(receipt); }));
        response.status = 204;
    });
    server.Get(path, [&pool](const Request& request, Response& response) {
        const auto counts =
            checked(with_queue(pool, request, [](auto& queue) { return queue.counts(); }));
        reply(response, 200,
              std::to_string(counts.ready) + " ready, " + std::to_string(counts.in_flight) +
                  " in flight, " + std::to_string(counts.dead) + " dead");
    });
}

} // namespace service
