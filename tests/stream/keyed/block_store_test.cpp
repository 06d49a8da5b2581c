// SPDX-License-Identifier: Apache-2.0
#include "../support/store_model.hpp"

#include <stream/detail/keyed/block_store.hpp>
#include <stream/detail/keyed/key_ranges.hpp>
#include <stream/detail/keyed/record_sort.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace block_store_test {

namespace keyed = joinery::stream::detail::keyed;

TEST_CASE("the store in memory equals a plain map while its blocks and leaves split and join") {
    for (std::uint64_t seed = 0; seed < 2; ++seed) {
        CAPTURE(seed);
        keyed::block_store store;
        keyed_support::store_model(store, seed).run(60);
    }
}

TEST_CASE("sorting records keeps the last of each key, whatever the keys share") {
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        CAPTURE(seed);
        joinery::gossip::random random(seed);
        const std::string prefix(seed == 0 ? keyed::max_key_bytes : seed - 1, 'p');
        std::vector<std::string> keys(seed == 0 ? 3 : random.below(1000), prefix);
        std::map<std::string, const char*> expected;
        std::vector<keyed::record> records;
        for (std::string& key : keys) {
            for (auto left = random.below(18); left > 0; --left)
                key += static_cast<char>(seed % 2 == 0 ? random.next() : random.below(2) * 255);
            records.push_back({key});
            expected[key] = key.data();
        }
        keyed::keep_latest(records);
        const auto is_same = [](const keyed::record& sorted, const auto& entry) {
            return sorted.key.data() == entry.second;
        };
        CHECK(std::ranges::equal(records, expected, is_same));
    }
}

TEST_CASE("ranges of keys equal a plain set") {
    const auto key_of = [](std::uint64_t number) { return std::string(number, '\0'); };
    constexpr std::uint64_t seed = 1, key_count = 30;
    CAPTURE(seed);
    joinery::gossip::random random(seed);
    keyed::key_ranges ranges;
    std::set<std::uint64_t> model;
    for (int step = 0; step < 2000; ++step) {
        const std::uint64_t number = random.below(key_count), end = number + random.below(5);
        if (step % 8 == 0) {
            ranges.add(key_of(number), key_of(end));
            for (std::uint64_t each = number; each < end; ++each) model.insert(each);
        } else if (step % 8 < 3) {
            ranges.extend(key_of(number));
            if (model.contains(number - 1) || model.contains(number + 1)) model.insert(number);
        } else {
            ranges.remove(key_of(number));
            model.erase(number);
        }
        std::uint64_t expected = random.below(key_count);
        std::string key = key_of(expected);
        REQUIRE(ranges.skip(key) == model.contains(expected));
        while (model.contains(expected)) ++expected;
        REQUIRE(key.size() == expected);
        const auto next = model.upper_bound(expected);
        REQUIRE(ranges.next_start(key, key_of(99)).size() == (next == model.end() ? 99 : *next));
        REQUIRE((ranges.memory() == 0) == model.empty());
    }
}

} // namespace block_store_test
