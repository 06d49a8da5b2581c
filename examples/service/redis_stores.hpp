// SPDX-License-Identifier: Apache-2.0
// The connections to Redis, and their part in /readyz and /metrics.
#pragma once

#include "cache_routes.hpp"
#include "lock_routes.hpp"
#include "queue_routes.hpp"
#include "stores.hpp"

#include <joinery/extras/store_monitor.hpp>

#include <chrono>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>

namespace service {

namespace extras = joinery::extras;

/// The replica's thread asks it about readiness, so it must outlive the replica.
class redis_stores final : public stores {
public:
    redis_stores(extras::host& host, const std::string& address)
        : pool_([where = options_of(host, address)] { return extras::redis(where); }),
          values_(monitor_.watch("redis", pool_)),
          locks_(options_of(host, host.argument("redlock", address)),
                 {.max_ttl = lock_ttl, .timeout = store_timeout}),
          name_(host.settings().name) {
        host.add_metrics([this] { return monitor_.metrics(name_); });
        host.add_readiness_check([this] { return monitor_.problem(); });
        host.add_readiness_check([this] {
            const std::lock_guard only(mutex_);
            return lock_problem_;
        });
    }

    void add_routes(httplib::Server& server, extras::shared_replica<state>& shared) override {
        const extras::cache_options options{.capacity = 10'000, .ttl = std::chrono::minutes(5)};
        add_cache_routes(server, std::make_shared<extras::cache>(values_, shared, options));
        add_lock_routes(server, locks_);
        add_queue_routes(server, pool_);
    }
    /// Locks are ready while a majority of their servers grants one that no client can name.
    void probe() override {
        std::string problem;
        try {
            extras::unfenced_lease lease = locks_.acquire("ready/" + name_, lock_ttl);
            locks_.release(lease);
            checked(lease);
        } catch (const std::runtime_error& failed) {
            problem = std::string("locks: ") + failed.what();
        }
        const std::lock_guard only(mutex_);
        lock_problem_ = problem;
    }

private:
    static extras::redis_options options_of(extras::host& host, const std::string& addresses) {
        extras::redis_options made;
        made.login.password_file = host.argument("redis-password", "");
        std::istringstream list(addresses);
        for (std::string each; std::getline(list, each, ',');) made.servers.push_back(each);
        return made;
    }

    redis_pool pool_;
    extras::store_monitor monitor_;
    joinery::storage::key_value& values_; ///< the pool, with its calls measured
    extras::redlock locks_;
    std::string name_;
    std::mutex mutex_;
    std::string lock_problem_ = "locks: not probed yet";
};

} // namespace service
