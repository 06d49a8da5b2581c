// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/reader.hpp"
#include "../wire/writer.hpp"
#include "detail/counter/capped_sum.hpp"
#include "error.hpp"

#include <algorithm>
#include <bit>
#include <cassert>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// Quantiles of numbers in bounded space. It adds up and is no lattice; crdt::quantiles is one.
///
/// State      a count for each bucket. A number's bucket is the number rounded to 7 significant
///            bits, which needs no logarithm and so is the same on all machines.
/// Value      at(q) is within 1/128 (0.79 %) of the exact quantile; integers up to 128 are exact.
///            A magnitude below 2^-1022 is within 2^-1029.
/// Invariant  at most max_buckets, in order, none empty. Beyond that, the lowest buckets become
///            one and the quantiles in it are too high. The order of adds and combines never shows.
/// Cost       add O(log buckets), O(buckets) for a new one; all else O(buckets).
/// Source     Masson et al. 2019, DDSketch, with a linearly interpolated mapping.
class quantile_sketch {
public:
    static constexpr std::string_view schema_name = "quantile_sketch";

    static constexpr double relative_error = 1.0 / 128;
    /// Enough for all numbers of one sign within a factor of 10^19.
    static constexpr std::size_t max_buckets = 4096;

    /// Counts a number. Throws not_finite.
    void add(double value) {
        if (!is_finite(value)) throw not_finite();
        const auto key = key_of(value);
        const auto at = place(key);
        if (at != buckets_.size() && buckets_[at].key == key) {
            buckets_[at].count = detail::capped_sum(buckets_[at].count, 1);
        } else {
            buckets_.insert(buckets_.begin() + static_cast<std::ptrdiff_t>(at), {key, 1});
            collapse();
        }
    }

    /// Counts all that the other one has counted.
    void combine(const quantile_sketch& other) {
        std::vector<bucket> both;
        both.reserve(buckets_.size() + other.buckets_.size());
        auto mine = buckets_.begin();
        for (bucket theirs : other.buckets_) {
            while (mine != buckets_.end() && mine->key < theirs.key) both.push_back(*mine++);
            if (mine != buckets_.end() && mine->key == theirs.key)
                theirs.count = detail::capped_sum(theirs.count, (mine++)->count);
            both.push_back(theirs);
        }
        both.insert(both.end(), mine, buckets_.end());
        buckets_ = std::move(both);
        collapse();
    }

    /// What was counted since this sketch was `earlier`.
    quantile_sketch since(const quantile_sketch& earlier) const {
        quantile_sketch news;
        auto old = earlier.buckets_.begin();
        for (bucket b : buckets_) {
            for (; old != earlier.buckets_.end() && old->key <= b.key; ++old) // also collapsed ones
                b.count -= (std::min)(b.count, old->count);
            if (b.count != 0) news.buckets_.push_back(b);
        }
        return news;
    }

    /// How many numbers were counted, exactly.
    std::uint64_t count() const {
        std::uint64_t all = 0;
        for (const bucket& b : buckets_) all = detail::capped_sum(all, b.count);
        return all;
    }

    /// The number at place ceil(q * count()) in ascending order, as SQL's percentile_disc: at(0) is
    /// the least, at(0.5) the median. NaN if nothing was counted. Throws invalid_quantile.
    double at(double q) const {
        if (!is_finite(q) || q < 0 || q > 1) throw invalid_quantile();
        if (buckets_.empty()) return std::numeric_limits<double>::quiet_NaN();
        const double rank = q * static_cast<double>(count());
        std::uint64_t seen = 0;
        for (const bucket& b : buckets_) {
            seen = detail::capped_sum(seen, b.count);
            if (static_cast<double>(seen) >= rank) return value_of(b.key);
        }
        return value_of(buckets_.back().key);
    }

    /// The histogram: each bucket's number and count, in ascending order.
    std::vector<std::pair<double, std::uint64_t>> entries() const {
        std::vector<std::pair<double, std::uint64_t>> all;
        all.reserve(buckets_.size());
        for (const bucket& b : buckets_) all.emplace_back(value_of(b.key), b.count);
        return all;
    }

    void write(wire::writer& w) const {
        w.varint(buckets_.size());
        std::int32_t floor = -last_key;
        for (const bucket& b : buckets_) {
            w.varint(static_cast<std::uint64_t>(b.key - floor));
            w.varint(b.count);
            floor = b.key + 1;
        }
    }
    void read(wire::reader& r) {
        buckets_.clear();
        const auto n = r.count(2, sizeof(bucket));
        if (n > max_buckets) return r.fail(wire::errc::bad_value);
        buckets_.reserve(n);
        std::int32_t floor = -last_key;
        for (std::size_t i = 0; i < n; ++i) {
            const auto skip = r.varint();
            const auto times = r.varint();
            if (times == 0 || skip >= static_cast<std::uint64_t>(last_key + 1 - floor)) {
                buckets_.clear();
                return r.fail(wire::errc::bad_value);
            }
            buckets_.push_back({floor + static_cast<std::int32_t>(skip), times});
            floor = buckets_.back().key + 1;
        }
    }

    friend bool operator==(const quantile_sketch&, const quantile_sketch&) = default;

private:
    struct bucket {
        std::int32_t key = 0; ///< the sign, the exponent and 6 bits of the fraction
        std::uint64_t count = 0;

        friend bool operator==(const bucket&, const bucket&) = default;
    };

    static constexpr unsigned dropped_bits = 46;
    static constexpr std::int32_t last_key = 2047 * 64 - 1; ///< the next one is infinity

    /// By its bits, since -ffast-math makes std::isfinite always true.
    static bool is_finite(double value) {
        return (std::bit_cast<std::uint64_t>(value) >> 52U & 0x7ffU) != 0x7ffU;
    }
    static std::int32_t key_of(double value) {
        const auto bits = std::bit_cast<std::uint64_t>(std::fabs(value));
        const auto nearest = (bits + (std::uint64_t{1} << (dropped_bits - 1))) >> dropped_bits;
        const auto key = (std::min)(static_cast<std::int32_t>(nearest), last_key);
        return value < 0 ? -key : key;
    }
    static double value_of(std::int32_t key) {
        const auto bits = static_cast<std::uint64_t>(key < 0 ? -key : key) << dropped_bits;
        return key < 0 ? -std::bit_cast<double>(bits) : std::bit_cast<double>(bits);
    }

    /// As std::lower_bound, without its branches, which measurements would mispredict.
    std::size_t place(std::int32_t key) const {
        if (buckets_.empty()) return 0;
        std::size_t first = 0;
        for (auto n = buckets_.size(); n > 1; n -= n / 2)
            first += buckets_[first + n / 2].key <= key ? n / 2 : 0;
        return first + (buckets_[first].key < key ? 1 : 0);
    }

    void collapse() {
        if (buckets_.size() <= max_buckets) return;
        const auto lowest = buckets_.end() - static_cast<std::ptrdiff_t>(max_buckets);
        for (auto b = buckets_.begin(); b != lowest; ++b)
            lowest->count = detail::capped_sum(lowest->count, b->count);
        buckets_.erase(buckets_.begin(), lowest);
    }

    std::vector<bucket> buckets_;
};

} // namespace joinery::crdt
