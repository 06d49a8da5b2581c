// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/hyperloglog.hpp"
#include "../../wire/codec.hpp"
#include "../../wire/hash.hpp"
#include "../detail/aggregate/numbers.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

namespace joinery::stream {

/// A field that counts different strings or integers.
///
/// State      their 64-bit hashes while there are at most `exact_up_to`, else a HyperLogLog.
/// Join       the union.
/// Value      exact up to that number; beyond it the standard error is 0.81 %.
/// Cost       8 bytes a value, and at most 14 KB.
class distinct {
public:
    static constexpr std::string_view schema_name = "distinct";
    static constexpr std::size_t exact_up_to = 512;

    using input = std::uint64_t;
    using item = std::uint64_t;

    std::uint64_t value() const {
        if (!is_estimate()) return few_.size();
        const double least = exact_up_to + 1;
        return static_cast<std::uint64_t>(std::round(std::clamp(many_.value(), least, 0x1p63)));
    }
    void combine(const distinct& other) {
        for (const std::uint64_t hash : other.few_) add(hash);
        if (other.is_estimate()) {
            spill();
            many_.merge(other.many_);
        }
    }

    template <class T>
    static input take(const T& given) {
        if constexpr (detail::text_like<T>) {
            const std::string_view text = given;
            return wire::content_hash64(std::as_bytes(std::span(text.data(), text.size())));
        } else if constexpr (std::unsigned_integral<T>) {
            return wire::mix(0, given);
        } else {
            return wire::mix(0, static_cast<input>(detail::as_integer<std::int64_t>(given)));
        }
    }
    void add(std::uint64_t hash) {
        if (!is_estimate()) {
            const auto at = place(hash);
            if (at != few_.end() && *at == hash) return;
            if (few_.size() < exact_up_to) {
                few_.insert(at, hash);
                return;
            }
            spill();
        }
        many_.insert(hash);
    }

    void write(wire::writer& w) const {
        wire::put(w, few_);
        if (few_.empty()) many_.write(w);
    }
    void read(wire::reader& r) {
        *this = {};
        wire::get(r, few_);
        if (few_.empty()) many_.read(r);
        if (few_.size() > exact_up_to) r.fail(wire::errc::bad_value);
        if (std::ranges::adjacent_find(few_, std::greater_equal<>{}) != few_.end())
            r.fail(wire::errc::non_canonical);
    }

    friend bool operator==(const distinct&, const distinct&) = default;

private:
    using sketch = crdt::hyperloglog<std::uint64_t>;

    bool is_estimate() const { return few_.empty() && many_ != sketch(); }
    /// As std::lower_bound, without its branches, which hashes would mispredict.
    std::vector<std::uint64_t>::iterator place(std::uint64_t hash) {
        auto first = few_.begin();
        if (few_.empty()) return first;
        for (auto n = std::ssize(few_); n > 1; n -= n / 2)
            first += first[n / 2] <= hash ? n / 2 : 0;
        return first + (*first < hash ? 1 : 0);
    }
    void spill() {
        for (const std::uint64_t hash : few_) many_.insert(hash);
        few_ = std::vector<std::uint64_t>();
    }

    std::vector<std::uint64_t> few_; ///< ascending; empty once many_ is in use
    sketch many_;
};

} // namespace joinery::stream
