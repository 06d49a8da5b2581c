// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/codec.hpp"
#include "../detail/aggregate/numbers.hpp"

#include <functional>
#include <optional>
#include <string_view>
#include <tuple>

namespace joinery::stream {

namespace detail {

/// The value that no other one comes before.
template <class Value, class Before>
class extreme {
public:
    using schema_parameters = std::tuple<Value>;
    using input = Value;
    using item = Value;

    /// Nothing if no record gave this field a value.
    const std::optional<Value>& value() const { return value_; }
    void combine(const extreme& other) {
        if (other.value_) add(*other.value_);
    }

    static input take(const auto& given) { return as_exact<Value>(given); }
    void add(Value candidate) {
        if (!value_ || Before{}(candidate, *value_)) value_ = candidate;
    }

    void write(wire::writer& w) const { wire::put(w, value_); }
    void read(wire::reader& r) {
        wire::get(r, value_);
        if (value_ && !is_finite(*value_)) r.fail(wire::errc::bad_value);
    }

    friend bool operator==(const extreme&, const extreme&) = default;

private:
    std::optional<Value> value_;
};

} // namespace detail

/// A field with the least number, a double or a std::int64_t.
template <class Value>
struct min_of : detail::extreme<Value, std::less<>> {
    static constexpr std::string_view schema_name = "min";
};

/// A field with the greatest number, a double or a std::int64_t.
template <class Value>
struct max_of : detail::extreme<Value, std::greater<>> {
    static constexpr std::string_view schema_name = "max";
};

// Classes and no aliases, since g++ warns about variables that shadow an alias.
struct min : min_of<double> {};
struct max : max_of<double> {};

} // namespace joinery::stream
