// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "key_codec.hpp"
#include "state_core.hpp"
#include "table_id.hpp"
#include "value_codec.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::stream::detail::keyed {

/// The types of a table: it compares them with a group's catalog, stores them there, and decodes
/// values. Whatever does not fit throws keyed_state_error.
template <class Key, class Value>
class table_schema {
    using codec = value_codec<Value>;

public:
    /// What the catalog of one group has of this table.
    struct catalog_entry {
        bool is_complete = false;
        std::size_t size = 0; ///< of its record
    };

    table_schema(state_core& core, std::uint8_t id) : core_(core), id_(id) {}

    std::string name() const { return "table " + std::to_string(id_ % table_id::index_bit); }

    catalog_entry check(const group_state& group) const {
        const auto bytes = core_.guarded([&] { return group.find(type_key()); });
        if (!bytes) return {};
        table_type stored;
        if (!wire::decode_nested(bytes_of(*bytes), stored)) refuse_journal("has an unknown format");
        if (const char* difference = stored.difference(type_)) refuse(group, difference);
        return {stored.has_fields_of(type_), size_of({type_key(), *bytes})};
    }
    /// For each seal that changes the table in that group.
    void complete(catalog_entry& entry, change_list& into) const {
        if (std::exchange(entry.is_complete, true)) return;
        into.add({type_key(), text_of(wire::encode_nested(type_))}, entry.size);
    }
    void decode(const group_state& group, std::string_view bytes, Value& value,
                typename codec::unknown& unknown) const {
        wire::reader r(bytes_of(bytes), value_limits);
        codec::get(r, value, unknown);
        if (r.left() != 0) r.fail(wire::errc::trailing_bytes);
        if (!r.ok())
            refuse(group, std::string("a value that this program cannot read: ") +
                              wire::decode_error(r.error()).what());
    }

private:
    std::string type_key() const {
        return {static_cast<char>(reserved_table::catalog), static_cast<char>(id_)};
    }
    [[noreturn]] void refuse(const group_state& group, const std::string& what) const {
        throw keyed_state_error("keyed_state: " + name() + " of key group " +
                                std::to_string(group.id()) + " has " + what +
                                "; open it with the stored type, or give the new type a new id");
    }

    state_core& core_;
    std::uint8_t id_;
    table_type type_ = codec::type(key_codec<Key>::name());
};

} // namespace joinery::stream::detail::keyed
