// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::bench::replicas {

/// The numbered writes that both sides get: each key once, in no order, and then keys at random.
/// Keys and values have 16 bytes, and no value comes twice.
struct workload {
    std::uint64_t keys = 1;

    std::uint64_t key_of(std::uint64_t write) const {
        if (write < keys) return write * 7919 % keys;
        std::uint64_t mixed = write * 0x9e3779b97f4a7c15U;
        mixed = (mixed ^ mixed >> 32U) * 0xd6e8feb86659fd93U;
        return (mixed >> 32U) % keys;
    }
    static std::string key(std::uint64_t number) { return text("key:000000000000", number); }
    static std::string value(std::uint64_t write) { return text("val:000000000000", write); }

    /// A store's checksum is the sum of this over its entries.
    static std::uint64_t checksum(std::string_view key, std::string_view value) {
        const std::hash<std::string_view> hash;
        return (hash(key) | 1U) * hash(value);
    }
    /// The checksum of a store that has taken so many writes, at least one a key.
    std::uint64_t checksum_after(std::uint64_t writes) const {
        std::vector<std::uint64_t> last(keys);
        for (std::uint64_t write = 0; write < writes; ++write) last[key_of(write)] = write;
        std::uint64_t sum = 0;
        for (std::uint64_t each = 0; each < keys; ++each)
            sum += checksum(key(each), value(last[each]));
        return sum;
    }

private:
    static std::string text(std::string zeros, std::uint64_t number) {
        for (std::size_t at = zeros.size(); number != 0; number /= 10)
            zeros[--at] = static_cast<char>('0' + number % 10);
        return zeros;
    }
};

} // namespace joinery::bench::replicas
