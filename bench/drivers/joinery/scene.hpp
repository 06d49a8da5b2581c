// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "data.hpp"
#include "workload.hpp"

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <string>

namespace joinery::bench::driver {

template <class Key>
struct operation {
    Key key;
    std::string value;
    std::uint64_t stamp = 0;
    bool removes = false;
};

/// The operations on a set or a map, from the arguments VARIANT TYPE ENTRIES WRITERS REPEATS.
template <class Key>
class scene {
public:
    explicit scene(const arguments& given)
        : entries(std::stoull(given.at(2))),
          writers(std::stoull(given.at(3))),
          repeats(std::stoull(given.at(4))),
          values_per_key(given[1] == "sets" ? 4 : 1),
          prefix_(given[0] == "long-strings" ? long_prefix : short_prefix),
          is_set_(given[1] == "or_set"),
          adds_keys_(given[0] == "new-keys") {
        require(writers >= 2 && keys() >= writers, "it takes two writers, and a key for each");
    }

    const std::uint64_t entries;
    const std::uint64_t writers;
    const std::uint64_t repeats;
    const std::uint64_t values_per_key;

    std::uint64_t keys() const { return entries / values_per_key; }
    /// How many updates are timed, and how many reads.
    std::uint64_t updates() const { return std::min<std::uint64_t>(entries / 2, 20'000); }

    Key key(std::uint64_t number) const {
        if constexpr (std::same_as<Key, std::string>)
            return with_hex(prefix_, mix(number));
        else
            return mix(number);
    }

    operation<Key> write(std::uint64_t key_number, std::uint64_t value) const {
        return {key(key_number), with_hex("", mix(~value)), first_stamp + value, false};
    }

    /// A map's change writes to an old key. A set's adds a new element or removes an old one.
    /// In the variant new-keys, each adds a key.
    operation<Key> change(std::uint64_t number) const {
        const std::uint64_t fresh = entries + number;
        if (adds_keys_ || (is_set_ && number % 2 == 0)) return write(fresh, fresh);
        operation<Key> to_old_key = write(number * 1'000'003 % keys(), fresh);
        to_old_key.removes = is_set_;
        return to_old_key;
    }

private:
    static constexpr const char* short_prefix = "user:";
    static constexpr const char* long_prefix = "tenants/acme-corporation/regions/eu-central/users/";

    const char* prefix_;
    bool is_set_;
    bool adds_keys_;
};

} // namespace joinery::bench::driver
