// SPDX-License-Identifier: Apache-2.0
// The part of the service that needs a database, as it is without one.
#pragma once

#include "http.hpp"
#include "state.hpp"

#include <joinery/extras/shared_replica.hpp>

namespace service {

class stores {
public:
    virtual ~stores() = default;

    virtual void add_routes(httplib::Server& server, joinery::extras::shared_replica<state>&) {
        const char* const path = "/(locks|queues|cache)/.{1,200}";
        const auto refuse = [](const Request&, Response& response) {
            reply(response, 501, "this needs --redis, in a service built with libhiredis-dev");
        };
        server.Get(path, refuse).Post(path, refuse).Put(path, refuse).Delete(path, refuse);
    }
    /// Called once a second.
    virtual void probe() {}
};

} // namespace service
