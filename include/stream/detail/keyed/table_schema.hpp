// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "key_codec.hpp"
#include "state_core.hpp"
#include "table_catalog.hpp"
#include "value_codec.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

namespace joinery::stream::detail::keyed {

/// The types of a table: it compares them with a group's catalog, stores them there, and decodes
/// values. Whatever does not fit throws keyed_state_error.
template <class Key, class Value>
class table_schema {
    using codec = value_codec<Value>;

public:
    using catalog_entry = table_catalog::entry;

    table_schema(state_core& core, std::uint8_t id)
        : core_(core), catalog_(core, id, codec::type(key_codec<Key>::name()), codec::layout()) {}

    std::string name() const { return catalog_.name(); }

    catalog_entry check(const group_state& group) const {
        catalog_entry entry = catalog_.check(group);
        if (entry.has_unknown_fields && core_.checks_newer_values) check_values(group);
        return entry;
    }
    /// In place of check(), for a table that begins again. Lists its keys with their sealed sizes.
    catalog_entry replace(const group_state& group,
                          std::unordered_map<std::string, std::size_t>& erased) const {
        catalog_.scan(group, [&](const record& entry) {
            erased.emplace(entry.key, size_of(entry));
            return true;
        });
        return catalog_.replace(group);
    }
    /// For each seal that changes the table in that group.
    void complete(catalog_entry& entry, change_list& into) const { catalog_.complete(entry, into); }
    void decode(const group_state& group, std::string_view bytes, Value& value,
                typename codec::unknown& unknown) const {
        if (const auto error = read(bytes, value, unknown))
            catalog_.refuse_value(group, bytes, *error);
    }

private:
    static std::optional<wire::error> read(std::string_view bytes, Value& value,
                                           typename codec::unknown& unknown) {
        wire::reader r(bytes_of(bytes), value_limits);
        codec::get(r, value, unknown);
        if (r.left() != 0) r.fail(wire::errc::trailing_bytes);
        return r.ok() ? std::nullopt : std::optional(r.error());
    }
    void check_values(const group_state& group) const {
        std::optional<wire::error> error;
        std::string unreadable;
        catalog_.scan(group, [&](const record& entry) {
            Value value{};
            typename codec::unknown unknown;
            error = read(entry.value, value, unknown);
            if (error) unreadable = entry.value;
            return !error;
        });
        if (error) catalog_.refuse_value(group, unreadable, *error);
    }

    state_core& core_;
    table_catalog catalog_;
};

} // namespace joinery::stream::detail::keyed
