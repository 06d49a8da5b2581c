// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"
#include "../../job_rules.hpp"
#include "running_digest.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include <boost/hana/define_struct.hpp>

namespace joinery::stream::detail {

/// A member of a row:
///
///     take(given)      checks what a job hands in and returns an `input`, which may be a view
///     item             a copy of an input that owns its memory
///     add(item)        fails only if memory runs out; a sum is asked first whether it `fits`
///     combine(other)   adds all that another one has
template <class F>
concept row_field = wire::native<F> && wire::named_schema<F> &&
                    requires(F& field, typename F::item& item, typename F::input input) {
                        item = std::move(input);
                        field.add(item);
                        field.combine(field);
                    };

/// The row of a job that only emits.
struct no_fields {
    BOOST_HANA_DEFINE_STRUCT(no_fields);
};

/// One value in the braces of add(). An empty optional or {} leaves its field as it is.
template <class Field>
struct field_input {
    std::optional<typename Field::input> value;

    field_input() = default;
    field_input(std::nullopt_t) {}
    template <class T>
    field_input(const T& given) : value(Field::take(given)) {}
    template <class T>
    field_input(const std::optional<T>& given) {
        if (given) value = Field::take(*given);
    }
    template <class T, class Best = Field>
    field_input(const T& number, typename Best::payload_input payload)
        : value(Field::take(number, std::move(payload))) {}
};

/// The same until the job's function has returned. It is reused, so that a string keeps its memory.
template <class Field>
struct field_item {
    typename Field::item value{};
    bool is_given = false;

    static constexpr bool is_sum = requires(const Field& field) { field.overflowed(); };
    static constexpr bool is_top = requires { Field::counters_under(job_rules::v0_4); };

    void assign(field_input<Field>& input) {
        is_given = input.value.has_value();
        if (is_given) value = std::move(*input.value);
    }

    std::uint64_t magnitude() const {
        if constexpr (is_sum) return is_given ? Field::magnitude_of(value) : 0;
        return 0;
    }
    bool fits(const Field& field) const {
        if constexpr (is_sum) return !is_given || field.fits(value);
        return true;
    }
    void add_sum(Field& field) const {
        if constexpr (is_sum)
            if (is_given) field.add(value);
    }
    void take_back(Field& field) const {
        if constexpr (is_sum)
            if (is_given) field.take_back(value);
    }
    void add_rest(Field& field, running_digest& digest, [[maybe_unused]] job_rules rules) const {
        if (!is_given) {
            digest.add(std::uint64_t{0x6e6f2076616c7565U}); // "no value"
        } else if constexpr (requires { typename Field::payload_input; }) {
            if (field.add(value)) digest.add_encoded(value);
        } else {
            if constexpr (is_top) {
                const std::size_t counters = Field::counters_under(rules);
                field.set_counters(counters);
                if (counters != 0) digest.add(std::uint64_t{counters});
            }
            if constexpr (!is_sum) field.add(value);
            digest.add(value);
        }
    }
};

template <class Row, class Fields = wire::fields_of<Row>>
class row_items;

/// The braces of add(): a value for each field, in the order of their declaration.
template <class Row, class Fields = wire::fields_of<Row>>
struct row_input;

template <class Row, class... F>
struct row_input<Row, wire::fields<F...>> {
    std::tuple<field_input<typename F::template type<Row>>...> values;

    row_input(field_input<typename F::template type<Row>>... given) : values(std::move(given)...) {}
    template <class... T>
        requires(sizeof...(T) != sizeof...(F))
    row_input(const T&...) {
        static_assert(sizeof...(T) == sizeof...(F),
                      "add takes one value for each field of the row");
    }
};

/// What one add() does to a row. Sums come first, since they alone can refuse and be taken back.
template <class Row, class... F>
class row_items<Row, wire::fields<F...>> {
public:
    void assign(row_input<Row>& input) {
        [&]<std::size_t... I>(std::index_sequence<I...>) {
            (std::get<I>(items_).assign(std::get<I>(input.values)), ...);
        }(std::index_sequence_for<F...>{});
    }

    /// No sum changes by more than this.
    std::uint64_t magnitude() const {
        return std::apply(
            [](const auto&... item) { return (std::uint64_t{0} | ... | item.magnitude()); },
            items_);
    }
    /// Precondition: no sum overflows.
    void add_safe_sums([[maybe_unused]] Row& row) const {
        std::apply([&](const auto&... item) { (item.add_sum(F::get(row)), ...); }, items_);
    }
    /// Adds to all sums or to none. Returns the name of one that would overflow, or null.
    const char* add_sums([[maybe_unused]] Row& row) const {
        const char* full = nullptr;
        std::apply(
            [&](const auto&... item) {
                ((full = item.fits(F::get(row)) ? full : F::name()), ...);
                if (full == nullptr) (item.add_sum(F::get(row)), ...);
            },
            items_);
        return full;
    }
    void take_back([[maybe_unused]] Row& row) const {
        std::apply([&](const auto&... item) { (item.take_back(F::get(row)), ...); }, items_);
    }
    void add_rest([[maybe_unused]] Row& row, [[maybe_unused]] running_digest& digest,
                  [[maybe_unused]] job_rules rules) const {
        std::apply([&](const auto&... item) { (item.add_rest(F::get(row), digest, rules), ...); },
                   items_);
    }

private:
    std::tuple<field_item<typename F::template type<Row>>...> items_;
};

/// The greatest magnitude of its sums.
template <class Row>
std::uint64_t largest_sum(const Row& row) {
    std::uint64_t largest = 0;
    wire::for_each_field<Row>([&]<class F>(F) {
        if constexpr (field_item<typename F::template type<Row>>::is_sum)
            largest = (std::max)(largest, F::get(row).magnitude());
    });
    return largest;
}

/// A warning about the first top list in these keyed rows that is not reliable.
template <class Row>
std::optional<std::string> top_warning([[maybe_unused]] const auto& rows) {
    std::optional<std::string> text;
    wire::for_each_field<Row>([&]<class F>(F) {
        if constexpr (field_item<typename F::template type<Row>>::is_top)
            for (const auto& each : rows)
                if (const auto& top = F::get(each.second); !text && !top.is_reliable())
                    text = "the top list " + std::string(F::name()) + " is unreliable: with " +
                           std::to_string(top.counters()) + " counters, counts are up to " +
                           std::to_string(top.max_error()) + " too low. Choose more with " +
                           "sized_top<k, counters> and a higher job_version, or count fewer "
                           "strings";
    });
    return text;
}

template <class Row>
constexpr bool is_row() {
    if constexpr (wire::reflected<Row>)
        return []<class... F>(wire::fields<F...>) {
            return (row_field<typename F::template type<Row>> && ...);
        }(wire::fields_of<Row>{});
    else
        return false;
}

} // namespace joinery::stream::detail
