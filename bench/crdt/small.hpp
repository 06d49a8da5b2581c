// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../anchors.hpp"
#include "../rows.hpp"
#include "sets.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/hyperloglog.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>

#include <cereal/archives/binary.hpp>
#include <cereal/types/array.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/set.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/vector.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

// What a serializer would do: states as they are in most messages, and sketches. Both sides write
// into memory that they keep.
namespace joinery::bench::small {

inline crdt::replica_id replica(std::uint64_t n) { return {wire::mix(300 + n)}; }
inline std::string text(std::uint64_t n) { return std::to_string(10'000'000 + n); } // 8 bytes

template <class S>
timing& encode(group& g, const std::string& name, double operations, const S& state) {
    auto out = std::make_shared<wire::writer>();
    return g.loop(name, operations, [out, &state] {
        out->clear();
        wire::put(*out, state);
        benchmark::DoNotOptimize(out->bytes().data());
        benchmark::ClobberMemory();
    });
}
template <class S>
timing& decode(group& g, const std::string& name, double operations, const S& state) {
    return g.loop(name, operations, [bytes = wire::encode_nested(state), read = S()]() mutable {
        wire::reader in(bytes);
        wire::get(in, read);
        benchmark::DoNotOptimize(read);
    });
}
template <class T>
timing& cereal_encode(group& g, double operations, const T& value) {
    auto out = std::make_shared<std::ostringstream>();
    return g.loop("cereal", operations, [out, &value] {
        out->seekp(0);
        cereal::BinaryOutputArchive archive(*out);
        archive(value);
        benchmark::DoNotOptimize(out);
        benchmark::ClobberMemory();
    });
}
template <class To, class T>
timing& cereal_decode(group& g, double operations, const T& value) {
    std::ostringstream out;
    cereal::BinaryOutputArchive{out}(value);
    auto in = std::make_shared<std::istringstream>(out.str());
    return g.loop("cereal", operations, [in, read = To()]() mutable {
        in->seekg(0);
        cereal::BinaryInputArchive archive(*in);
        archive(read);
        benchmark::DoNotOptimize(read);
    });
}

inline void strings(rows& table) {
    crdt::or_set<std::string> set;
    std::vector<std::string> plain;
    for (std::uint64_t n = 0; n < 10; ++n) {
        set.add(replica(n % 2), text(n));
        plain.push_back(text(n));
    }
    group g;
    auto& ours = encode(g, "encode", 10, set);
    auto& theirs = cereal_encode(g, 10, plain);
    auto& our_decode = decode(g, "decode", 10, set);
    auto& their_decode = cereal_decode<std::set<std::string>>(g, 10, plain);
    g.run();
    table.faster("or_set of ten 8-byte strings encode over cereal of a vector", theirs, ours,
                 {1, 2});
    table.faster("or_set of ten 8-byte strings decode over cereal into a std::set", their_decode,
                 our_decode, {1, 2});
}

inline void counters(rows& table) {
    for (const std::size_t n : {10, 1000}) {
        crdt::g_counter counter;
        std::map<std::uint64_t, std::uint64_t> plain;
        numbers random(71);
        for (std::size_t i = 0; i < n; ++i) {
            const auto count = 1 + random.below(1'000'000);
            counter.increment(replica(i), count);
            plain[replica(i).value] = count;
        }
        const auto ids = static_cast<double>(n);
        group g;
        auto& ours = encode(g, "encode", ids, counter);
        auto& theirs = cereal_encode(g, ids, plain);
        g.run();
        table.faster("g_counter of " + std::to_string(n) + " ids encode over cereal of a std::map",
                     theirs, ours, {1, 4});
    }
}

inline void map_bytes(rows& table) {
    const std::size_t n = 1000;
    crdt::or_map<std::string, crdt::or_set<std::uint64_t>> ours;
    std::map<std::string, std::vector<sets::record>> plain;
    for (std::size_t i = 0; i < n; ++i) {
        const auto key = "key-" + text(i * 617 % n);
        ours.update(replica(i % 3), key,
                    [&](auto& set, crdt::replica_id self) { return set.add(self, i); });
        plain[key].push_back({replica(i % 3).value, i / 3 + 1, i});
    }
    group g;
    auto& encoded = encode(g, "or_map", n, ours);
    auto& theirs = cereal_encode(g, n, plain);
    g.run();
    table.faster("or_map of 1,000 keys encode over cereal of a std::map", theirs, encoded, {1, 2});
}

/// What a sketch is without a library: a register for each part of the hashes.
struct registers {
    static constexpr unsigned precision = 14;
    std::array<std::uint8_t, 1U << precision> ranks{};

    void add(std::uint64_t value) {
        const auto hash = crdt::detail::hash_of(value);
        auto& rank = ranks[hash >> (64 - precision)];
        const auto zeros =
            std::countl_zero(hash << precision | std::uint64_t{1} << (precision - 1));
        rank = std::max(rank, static_cast<std::uint8_t>(zeros + 1));
    }
    double value() const {
        double sum = 0;
        for (const auto rank : ranks) sum += 1.0 / static_cast<double>(std::uint64_t{1} << rank);
        const auto m = static_cast<double>(ranks.size());
        return 0.7213 / (1 + 1.079 / m) * m * m / sum;
    }
};

inline void sketches(rows& table) {
    crdt::hyperloglog<std::uint64_t> ours;
    registers plain;
    for (std::uint64_t i = 0; i < 1'000'000; ++i) {
        ours.add(replica(1), i);
        plain.add(i);
    }
    group g;
    auto& add = g.loop("add", 1000, [&, at = std::uint64_t{0}]() mutable {
        for (int i = 0; i < 1000; ++i) {
            auto delta = ours.add(replica(1), ++at);
            benchmark::DoNotOptimize(delta);
        }
    });
    auto& plain_add = g.loop("registers", 1000, [&, at = std::uint64_t{0}]() mutable {
        for (int i = 0; i < 1000; ++i) plain.add(++at);
        benchmark::DoNotOptimize(plain);
    });
    auto& encoded = encode(g, "encode", 1, ours);
    auto& plain_encoded = cereal_encode(g, 1, plain.ranks);
    auto& decoded = decode(g, "decode", 1, ours);
    auto& plain_decoded = cereal_decode<decltype(plain.ranks)>(g, 1, plain.ranks);
    auto& value = g.loop("value", 1, [&] {
        auto estimate = ours.value();
        benchmark::DoNotOptimize(estimate);
    });
    auto& plain_value = g.loop("registers", 1, [&] {
        auto estimate = plain.value();
        benchmark::DoNotOptimize(estimate);
    });
    g.run();
    table.faster("hyperloglog add over plain registers", plain_add, add, {0.9, 1});
    table.faster("hyperloglog encode over cereal of plain registers", plain_encoded, encoded,
                 {0.9, 1});
    table.faster("hyperloglog decode over cereal of plain registers", plain_decoded, decoded,
                 {0.9, 1});
    table.faster("hyperloglog value over plain registers", plain_value, value, {0.9, 10});
}

inline void run(rows& table) {
    table.section({"or_set of ten 8-byte strings encode over cereal of a vector",
                   "or_set of ten 8-byte strings decode over cereal into a std::set"},
                  strings);
    table.section({"g_counter of 10 ids encode over cereal of a std::map",
                   "g_counter of 1000 ids encode over cereal of a std::map"},
                  counters);
    table.section({"or_map of 1,000 keys encode over cereal of a std::map"}, map_bytes);
    table.section({"hyperloglog add over plain registers",
                   "hyperloglog encode over cereal of plain registers",
                   "hyperloglog decode over cereal of plain registers",
                   "hyperloglog value over plain registers"},
                  sketches);
}

} // namespace joinery::bench::small
