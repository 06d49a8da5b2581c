// SPDX-License-Identifier: Apache-2.0
// Members that cache the prices of one database. Each line of input is KEY, or KEY VALUE to write.
#include <joinery/extras/cache.hpp>
#include <joinery/extras/shared_replica.hpp>
#include <joinery/extras/sqlite/sqlite.hpp>

#include <iostream>
#include <sstream>

using namespace joinery;
using namespace std::chrono_literals;

struct shop { // what the members replicate; a program adds its own fields
    extras::cache_invalidations invalidations;
};

int main(int argc, char** argv) { // 17_cache.sh runs two of them
    extras::shared_replica<shop> cluster(argc, argv);
    extras::sqlite db("shop.db"); // or extras::postgres, extras::redis, extras::s3
    extras::cache prices(db, cluster, {.capacity = 100'000, .ttl = 5min});

    for (std::string line; std::getline(std::cin, line);) {
        std::string key;
        std::string value;
        std::istringstream(line) >> key >> value;
        if (key.empty()) continue;

        if (!value.empty()) { // to the database, and then to the caches of all members
            std::cout << storage::name_of(prices.put(key, value).outcome) << std::endl;
        } else if (const auto price = prices.get(key); price.ok()) {
            std::cout << price.value.value_or("none") << ", loads: " << prices.statistics().loads
                      << std::endl;
        } else {
            std::cout << price.reason << std::endl;
        }
    }
}
