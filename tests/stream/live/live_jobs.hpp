// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <stream/aggregate.hpp>

#include "live_parts.hpp"

#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <utility>

// The two jobs of the simulation. Both multiply values by a weight, which tells versions apart.
namespace live_world {

inline std::pair<std::uint32_t, std::int64_t> parse(std::string_view bytes) {
    std::pair<std::uint32_t, std::int64_t> found;
    const char* end = bytes.data() + bytes.size();
    const char* space = std::from_chars(bytes.data(), end, found.first).ptr;
    if (std::from_chars(space + 1, end, found.second).ptr != end)
        throw std::invalid_argument("no number");
    return found;
}

/// A job with a fold: the sum of each key, and the set of keys whose last value is odd. The dots of
/// the set depend on where batches end.
struct tally {
    struct change {
        std::int64_t sum = 0;
        bool is_odd = false;
    };
    using batch = std::map<std::uint32_t, change>;
    using sums_by_key = crdt::g_map<std::uint32_t, crdt::g_counter>;
    struct totals {
        BOOST_HANA_DEFINE_STRUCT(totals, (sums_by_key, sums), (crdt::or_set<std::uint32_t>, keys));
        friend bool operator==(const totals&, const totals&) = default;
    };

    std::int64_t weight = 1;
    bool reads_bad = false;                      ///< a bad record has no effect instead of throwing
    gossip::random* noise = nullptr;             ///< makes the job non-deterministic
    std::optional<std::uint32_t> fatal_key = {}; ///< fold throws if its batch has it

    void process(batch& changes, std::string_view bytes) const {
        if (reads_bad && bytes.ends_with("bad")) return;
        const auto [key, value] = parse(bytes);
        changes[key] = {changes[key].sum + value * weight, value % 2 != 0};
    }
    totals fold(const batch& changes, crdt::replica_id actor, const totals& before) const {
        if (fatal_key && changes.contains(*fatal_key)) throw std::runtime_error("a bug in fold");
        totals delta;
        crdt::or_set<std::uint32_t> keys = before.keys;
        for (const auto& [key, each] : changes) {
            const auto* known = before.sums.find(key);
            crdt::g_counter sum = known != nullptr ? *known : crdt::g_counter{};
            const std::uint64_t more =
                static_cast<std::uint64_t>(each.sum) + (noise != nullptr ? noise->below(1000) : 0);
            crdt::merge(delta.sums, sums_by_key::lift(key, sum.increment(actor, more)));
            crdt::merge(delta.keys, each.is_odd ? keys.add(actor, key) : keys.remove(actor, key));
        }
        return delta;
    }
};

inline output plain(const tally::totals& delta) {
    output made;
    for (const auto& [key, sum] : delta.sums.entries())
        made.rows[key].sum = static_cast<std::int64_t>(sum.value());
    made.keys = delta.keys;
    return made;
}

struct figures {
    BOOST_HANA_DEFINE_STRUCT(figures, (stream::count, hits), (stream::sum, sum),
                             (stream::distinct, distinct), (stream::quantiles, values));
};

/// The function of an aggregate: figures for each key, and each record's offset as a row.
struct measure {
    std::int64_t weight = 1;

    void operator()(const stream::message& next, auto& out) const {
        const auto [key, value] = parse(next.bytes);
        out.add(key, *next.timestamp, {1, value * weight, value, value});
        out.emit_row(next.offset);
    }
};

using aggregate = stream::aggregate_job<std::uint32_t, figures, std::uint64_t>;

inline aggregate measured(const stream::window_options& windows, std::int64_t weight = 1) {
    return {windows, measure{weight}};
}

inline output plain(const stream::results<std::uint32_t, figures, std::uint64_t>& results) {
    output made{results.start, results.end, {}, results.emitted, {}};
    for (const auto& [key, each] : results.rows)
        made.rows[key] = {static_cast<std::uint64_t>(each.hits.value()),
                          static_cast<std::int64_t>(each.sum.value())};
    if (!results.rows.empty() && results.rows.back().second.hits.value() >= 1000) {
        made.p99 = static_cast<double>(results.rows.back().second.values.at(0.99));
        made.distinct = static_cast<double>(results.rows.back().second.distinct.value());
    }
    return made;
}

} // namespace live_world
