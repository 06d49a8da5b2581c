// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/codec.hpp"
#include "../detail/aggregate/numbers.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::stream {

/// A field with the N greatest numbers, each with a payload. A record gives it {number, payload}.
///
/// State      at most N different pairs: the greater number first, then the lesser payload. A
///            payload without an order is compared by its bytes.
/// Join       the first N of the union, so a pair that comes twice is there once.
/// Cost       add O(1) for a pair that is not among them, else O(N).
template <std::size_t N, class Payload = std::string, class Value = double>
class best {
    static_assert(N >= 1 && N <= 1000, "best keeps 1 to 1,000 values");

public:
    static constexpr std::string_view schema_name = "best";
    using schema_parameters = std::tuple<std::array<std::uint8_t, N>, Payload, Value>;

    using payload_input =
        std::conditional_t<std::same_as<Payload, std::string>, std::string_view, Payload>;
    using input = std::pair<Value, payload_input>;
    using item = std::pair<Value, Payload>;

    const std::vector<item>& value() const { return items_; }
    void combine(const best& other) {
        for (const item& each : other.items_) add(each);
    }

    static input take(const auto& number, payload_input payload) {
        return {detail::as_exact<Value>(number), std::move(payload)};
    }
    template <class T>
    static input take(const T&) {
        static_assert(sizeof(T) == 0, "the field best takes {number, payload}");
        return {};
    }
    /// Returns whether the field has changed.
    bool add(const item& candidate) {
        auto at = items_.size();
        while (at != 0 && before(candidate, items_[at - 1])) --at;
        if (at == N || (at != 0 && !before(items_[at - 1], candidate))) return false;
        if (items_.size() == N) items_.pop_back();
        items_.insert(items_.begin() + static_cast<std::ptrdiff_t>(at), candidate);
        return true;
    }

    void write(wire::writer& w) const { wire::put(w, items_); }
    void read(wire::reader& r) {
        wire::get(r, items_);
        const auto is_wrong = [](const item& each) { return !detail::is_finite(each.first); };
        if (items_.size() > N || std::ranges::any_of(items_, is_wrong))
            return r.fail(wire::errc::bad_value);
        if (!std::ranges::is_sorted(items_, std::greater<>{}, &item::first))
            r.fail(wire::errc::non_canonical);
    }

    friend bool operator==(const best&, const best&) = default;

private:
    static bool before(const item& a, const item& b) {
        if (a.first != b.first) return a.first > b.first;
        if constexpr (std::totally_ordered<Payload>)
            return a.second < b.second;
        else
            return wire::encode_nested(a.second) < wire::encode_nested(b.second);
    }

    std::vector<item> items_;
};

} // namespace joinery::stream
