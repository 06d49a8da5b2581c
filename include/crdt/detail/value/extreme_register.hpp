// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../entries.hpp"
#include "element.hpp"
#include "steady.hpp"

#include <concepts>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// The order of a type on every machine, also where that of char differs; and the other way round.
template <class T>
using below = wire::detail::wire_less<T>;
template <class T>
struct above {
    bool operator()(const T& a, const T& b) const { return below<T>{}(b, a); }
};

/// No value, or the last one in the order `Less`: the body of max_register and min_register.
template <class Self, class T, class Less>
class extreme_register {
public:
    /// Offers a value and returns the delta. A value that does not win changes nothing.
    Self assign(replica_id, T value) {
        Self delta;
        delta.value_ = held(std::optional<T>(std::move(value)));
        merge(delta);
        return delta;
    }

    const std::optional<T>& value() const {
        if constexpr (std::same_as<held, boxed_optional<std::optional<T>>>) {
            static const std::optional<T> none;
            return value_ ? *value_ : none;
        } else {
            return value_;
        }
    }

    /// See crdt::footprint.
    gauge footprint(replica_id) const {
        if constexpr (std::integral<T>)
            return {value().has_value(), static_cast<std::uint64_t>(value().value_or(T{}))};
        else
            return {value().has_value(), wins_};
    }
    bool explains(const gauge& earlier, const Self& delta, replica_id self) const {
        return footprint(self) == earlier || leq(delta);
    }

    bool merge(const Self& other, report* = nullptr) {
        if (!value_below(other.value())) return false;
        value_ = other.value_;
        if constexpr (!std::integral<T>) ++wins_;
        return true;
    }
    bool leq(const Self& other) const { return !other.value_below(value()); }

    void write(wire::writer& w) const { wire::put(w, value()); }
    void read(wire::reader& r) {
        std::optional<T> read;
        wire::get(r, read);
        value_ = held(std::move(read));
    }

    friend bool operator==(const extreme_register& a, const extreme_register& b) {
        const auto &x = a.value(), &y = b.value();
        return x == y && (!x || spelled_alike(*x, *y));
    }

protected:
    extreme_register() = default;

    bool value_below(const std::optional<T>& other) const {
        const auto& mine = value();
        if (!mine || !other) return other.has_value();
        if constexpr (!one_spelling<T>())
            if (*mine == *other) return spelled_before(*other, *mine);
        return Less{}(*mine, *other);
    }

private:
    using held = std::conditional_t<
        std::is_trivially_copyable_v<T>, std::optional<T>,
        std::conditional_t<moves_safely<std::optional<T>>, steady<std::optional<T>>,
                           boxed_optional<std::optional<T>>>>;

    held value_;
    /// How often a merge has replaced the value, for footprint(); no part of the value.
    [[no_unique_address]] change_count_if<!std::integral<T>> wins_{};
};

} // namespace joinery::crdt::detail
