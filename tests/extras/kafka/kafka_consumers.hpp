// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../support/child.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace kafka_broker_test {

// Processes of examples/11_existing_consumer.cpp on a compacted topic of orders, which come in
// transactions. Every other one is aborted.
class existing_consumers {
public:
    explicit existing_consumers(std::string program) : program_(std::move(program)) {
        producer_.make("orders",
                       {{"cleanup.policy", "compact,delete"},
                        {"segment.ms", "100"},
                        {"min.cleanable.dirty.ratio", "0"}},
                       2);
        start("anna", 1);
        start("bert", 2);
        order(0, 15'000);
        order(1, 15'000);
    }

    // Retention takes what is counted, a partition is added, one process dies and another joins.
    void change() {
        check();
        producer_.remove_before("orders", 5000);
        producer_.grow("orders", 3);
        running_.erase("anna");
        start("carl", 3);
    }

    void finish() {
        for (std::size_t p = 0; p < sold_.size(); ++p) order(p, 10'000);
        check();
    }

private:
    struct sales {
        std::uint64_t count = 0;
        std::uint64_t sum = 0;
        std::string lines; ///< one for each 10,000 orders
    };

    void start(const std::string& name, int number) {
        const auto address = [](int of) { return broker().host() + ":1910" + std::to_string(of); };
        running_.try_emplace(name,
                             std::vector{program_, broker().address(), std::string("orders"), name,
                                         address(number), address(1), address(2)},
                             folder_.path() / "log");
    }

    void order(std::size_t p, int count) {
        extras_test::kafka_producer shop(broker().address(), {{"transactional.id", "shop"}});
        const auto partition = static_cast<std::int32_t>(p);
        for (sales& sold = sold_.at(p); count > 0; count -= 5000) {
            shop.begin();
            shop.send("orders", partition, "tea 1000000", "aborted");
            shop.flush();
            shop.abort();
            shop.begin();
            for (int i = 0; i < 5000; ++i) {
                const std::uint64_t price = ++sold.count % 7 + p;
                shop.send("orders", partition, "tea " + std::to_string(price),
                          std::to_string(sold.count));
                sold.sum += price;
            }
            shop.commit();
            if (sold.count % 10'000 == 0)
                sold.lines += "sold for " + std::to_string(sold.sum) + '\n';
        }
    }

    void check() const {
        for (std::size_t p = 0; p < sold_.size(); ++p) {
            const auto file = folder_.path() / "out" / std::to_string(p) / "lines";
            const auto lines = [&] {
                return std::filesystem::exists(file) ? extras_test::read_file(file) : "";
            };
            eventually([&] { return lines().size() >= sold_[p].lines.size(); }, 120s);
            CHECK_MESSAGE(lines() == sold_[p].lines,
                          extras_test::read_file(folder_.path() / "log"));
        }
    }

    std::string program_;
    extras_test::scratch folder_;
    extras_test::kafka_producer producer_{broker().address()};
    std::array<sales, 3> sold_;
    std::map<std::string, extras_test::child> running_;
};

} // namespace kafka_broker_test
