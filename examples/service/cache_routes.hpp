// SPDX-License-Identifier: Apache-2.0
// Values in a store, with copies in each process. A write invalidates the copies by gossip.
#pragma once

#include "http.hpp"

#include <joinery/extras/cache.hpp>

#include <memory>
#include <string>

namespace service {

inline void add_cache_routes(httplib::Server& server,
                             const std::shared_ptr<joinery::extras::cache>& cache) {
    const std::string path = "/cache/([^/]{1,100})";
    const auto key_of = [](const Request& request) {
        return "cache/" + checked_name(request.matches[1]);
    };
    server.Get(path, [=](const Request& request, Response& response) {
        const auto found = checked(cache->get(key_of(request), {.timeout = store_timeout}));
        if (!found.value) throw http_error(404, "no such value");
        reply(response, 200, *found.value);
    });
    server.Put(path, [=](const Request& request, Response& response) {
        checked(cache->apply({{.key = key_of(request), .value = request.body}}, store_timeout));
        response.status = 204;
    });
    server.Delete(path, [=](const Request& request, Response& response) {
        checked(cache->apply({{.key = key_of(request), .action = joinery::storage::action::erase}},
                             store_timeout));
        response.status = 204;
    });
}

} // namespace service
