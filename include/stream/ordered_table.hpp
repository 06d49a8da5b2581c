// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "keyed_table.hpp"

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

namespace joinery::stream {

/// A keyed_table that can be scanned in the order of its keys. Strings sort by their unsigned
/// bytes.
template <class Key, class Value = std::monostate>
class ordered_table : public keyed_table<Key, Value, true> {
public:
    using keyed_table<Key, Value, true>::keyed_table;

    /// An end of a range: a key, the parts of a key in braces, or {} for none.
    struct bound {
        bound() = default;
        template <class... Part>
            requires std::constructible_from<Key, const Part&...>
        bound(const Part&... parts)
            : key(std::in_place, parts...) {} // NOLINT(google-explicit-constructor)

        std::optional<Key> key;
    };

    /// Calls visit(key, value) for the keys from `from` to before `to`, until it returns false; it
    /// may also return nothing. It may change any table. The scan then goes on behind its key.
    template <std::invocable<const Key&, const Value&> Visit>
    void scan(std::uint32_t group, const bound& from, const bound& to, Visit visit) const {
        auto& entries = *this->layer_;
        std::string next = from.key ? entries.encode(*from.key) : entries.begin_of_keys();
        const std::string end = to.key ? entries.encode(*to.key) : entries.end_of_keys();
        while (const std::optional<std::string> found = entries.first(group, next, end)) {
            const Key key = entries.decode(*found);
            const Value value = entries.find(group, *found).value();
            if constexpr (std::is_void_v<decltype(visit(key, value))>)
                visit(key, value);
            else if (!visit(key, value))
                return;
            next = *found + '\0';
        }
    }
};

} // namespace joinery::stream
