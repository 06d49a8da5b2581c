// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <stream/detail/aggregate/pane_store.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace shared_keys_test {

namespace detail = joinery::stream::detail;
using store = detail::pane_store<std::string, detail::no_fields>;

// Adds keys, most of which all partitions have, and returns the increments.
std::vector<std::byte> feed(store& panes, std::size_t partition) {
    const detail::key_hasher hash(1);
    joinery::wire::writer w;
    auto& pane = panes.at({});
    for (std::size_t n = 0; n < 9000; ++n) {
        const std::string text =
            std::to_string(n) + std::string(n % 5 == 0 ? 16 + partition : 0, '.');
        panes.review_keys(hash, pane, 1);
        pane.edit().find_or_add(hash, {hash.pack(text), text});
        if (n % 500 == 499) panes.write_increment(w);
    }
    return w.take();
}

TEST_CASE("partitions in several threads share keys, and write the bytes that each writes alone") {
    std::vector<store> all(3, store({}, std::make_shared<detail::key_pool>()));
    std::array<std::vector<std::byte>, 3> written;
    std::array<std::thread, 3> threads;
    for (std::size_t p = 0; p < 3; ++p)
        threads[p] = std::thread([&, p] { written[p] = feed(all[p], p); });
    for (std::thread& each : threads) each.join();
    for (std::size_t p = 0; p < 3; ++p) {
        store alone({}, std::make_shared<detail::key_pool>());
        CHECK(written[p] == feed(alone, p));
        CHECK(all[p].at({}).table().has_sharers());
    }
}

} // namespace shared_keys_test
