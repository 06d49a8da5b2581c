// SPDX-License-Identifier: Apache-2.0
// Locks in Redis. A process keeps nothing of a lock, so its owner may turn to any of them.
#pragma once

#include "http.hpp"

#include <joinery/extras/redis/redlock.hpp>

#include <chrono>

namespace service {

inline constexpr std::chrono::seconds lock_ttl{10};

inline void add_lock_routes(httplib::Server& server, joinery::extras::redlock& locks) {
    const auto lease_of = [](const Request& request) {
        return joinery::extras::unfenced_lease{
            {}, checked_name(request.matches[1]), request.matches[2]};
    };
    server.Post("/locks/([^/]{1,100})", [&locks](const Request& request, Response& response) {
        const auto lease = locks.acquire(checked_name(request.matches[1]), lock_ttl);
        reply(response, 201, checked(lease).owner);
    });
    const char* const held = R"(/locks/([^/]{1,100})/(\d{1,40}))";
    server.Put(held, [&locks, lease_of](const Request& request, Response& response) {
        auto lease = lease_of(request);
        checked(locks.extend(lease, lock_ttl));
        response.status = 204;
    });
    server.Delete(held, [&locks, lease_of](const Request& request, Response& response) {
        auto lease = lease_of(request);
        checked(locks.release(lease));
        response.status = 204;
    });
}

} // namespace service
