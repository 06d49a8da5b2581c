// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gossip/random.hpp>
#include <stream/detail/keyed/local_store.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace keyed_support {

/// Makes the same random changes to a local store and to a std::map, and compares them.
class store_model {
    using record = joinery::stream::detail::keyed::record;
    using change_map = std::map<std::string, std::optional<std::string>>;

public:
    store_model(joinery::stream::detail::keyed::local_store& store, std::uint64_t seed)
        : store_(store), random_(seed) {}

    /// Fills the store, changes and thins out ranges of it, empties it, and fills it again.
    void run(int rounds) {
        put_range(0, key_count, 1);
        for (int round = 0; round < rounds; ++round) {
            const std::uint64_t from = random_.below(key_count);
            const std::uint64_t to = from + 1 + random_.below(key_count >> random_.below(8));
            const std::uint64_t stride = random_.below(2) == 0 ? 1 : 1 + random_.below(40);
            switch (random_.below(4)) {
                case 0: put_range(from, to, stride); break;
                case 1: overwrite_range(from, to); break;
                default: erase_range(from, to, stride);
            }
        }
        erase_range(0, 2 * key_count, 1);
        compare_scan("", "\xff", SIZE_MAX);
        put_range(0, key_count, 7);
        compare_scan("", "\xff", SIZE_MAX);
    }

private:
    static constexpr std::uint64_t key_count = 3000;

    /// Keys sort as their numbers do. Neighbours share prefixes of many lengths.
    static std::string key_of(std::uint64_t number) {
        std::string key(1, static_cast<char>(1 + number / 1000 * 40));
        key.append(number / 500 % 3 * 5, '\0').insert(1, 1, static_cast<char>(number / 500));
        key += static_cast<char>(number % 500 / 100);
        key.append(number / 100 % 2 * 9, 'k');
        key += static_cast<char>(number % 100 / 2 * 5);
        return key.append(number % 2, '\0');
    }
    std::string random_text(std::size_t size) {
        std::string text(size, static_cast<char>(random_.next()));
        return text;
    }
    std::size_t random_size() { return random_.below(random_.below(30) == 0 ? 3000 : 300); }

    void put_range(std::uint64_t from, std::uint64_t to, std::uint64_t stride) {
        change_map changes;
        for (; from < to; from += stride) changes[key_of(from)] = random_text(random_size());
        apply(changes);
    }
    /// Most values keep their sizes.
    void overwrite_range(std::uint64_t from, std::uint64_t to) {
        change_map changes;
        const auto end = model_.lower_bound(key_of(to));
        for (auto entry = model_.lower_bound(key_of(from)); entry != end; ++entry)
            changes[entry->first] =
                random_text(random_.below(10) == 0 ? random_size() : entry->second.size());
        apply(changes);
    }
    /// With a stride above 1, the multiples of the stride stay.
    void erase_range(std::uint64_t from, std::uint64_t to, std::uint64_t stride) {
        change_map changes;
        for (; from < to; ++from)
            if (stride == 1 || from % stride != 0) changes[key_of(from)] = std::nullopt;
        apply(changes);
    }

    void apply(const change_map& changes) {
        std::vector<record> records;
        for (const auto& [key, value] : changes) {
            records.push_back(value ? record{key, *value} : record{key});
            if (value)
                model_[key] = *value;
            else
                model_.erase(key);
        }
        store_.apply(0, records);
        for (int left = 20; left > 0; --left) {
            const std::uint64_t number = random_.below(key_count);
            const auto expected = model_.find(key_of(number));
            const auto found = store_.get(0, key_of(number));
            REQUIRE((expected == model_.end() ? !found : found == expected->second));
            compare_scan(key_of(number), key_of(number + random_.below(500)),
                         1 + random_.below(20));
        }
        if (random_.below(4) == 0) compare_scan("", "\xff", SIZE_MAX);
    }
    void compare_scan(const std::string& from, const std::string& to, std::size_t limit) {
        auto expected = model_.lower_bound(from);
        const auto end = model_.lower_bound(to);
        bool is_equal = true;
        store_.scan(0, from, to, [&](const record& entry) {
            is_equal = expected != end && entry.key == expected->first &&
                       entry.value == expected->second && !entry.is_tombstone();
            if (is_equal) ++expected;
            return is_equal && --limit > 0;
        });
        REQUIRE((is_equal && (limit == 0 || expected == end)));
    }

    joinery::stream::detail::keyed::local_store& store_;
    joinery::gossip::random random_;
    std::map<std::string, std::string> model_;
};

} // namespace keyed_support
