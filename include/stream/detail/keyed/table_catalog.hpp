// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "state_core.hpp"
#include "table_id.hpp"
#include "value_codec.hpp"
#include "value_layout.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::stream::detail::keyed {

/// Compares a program's types of one table with those that a key group has stored, and stores them.
///
/// State      two records in each group: the table_type, and the value_layout unless that is empty.
///            In a group that 0.6 has written, the layout may lack fields or be absent.
class table_catalog {
public:
    /// What one group has of this table.
    struct entry {
        bool is_complete = false;
        bool has_unknown_fields = false;            ///< which this program lacks
        std::size_t type_size = 0, layout_size = 0; ///< of the stored records
        std::string new_layout = {};                ///< empty if the stored one is up to date
        bool is_replaced = false;                   ///< the next seal must store both records
    };

    table_catalog(state_core& core, std::uint8_t id, table_type type, value_layout layout)
        : core_(core), id_(id), type_(std::move(type)), layout_(std::move(layout)) {}

    std::string name() const { return "table " + std::to_string(id_ % table_id::index_bit); }

    entry check(const group_state& group) const {
        entry result;
        std::optional<table_type> type;
        if (const auto bytes = find(group, reserved_table::catalog)) {
            result.type_size = size_of({key_about(id_, reserved_table::catalog), *bytes});
            if (!wire::decode_nested(bytes_of(*bytes), type.emplace()))
                refuse_journal("has an unknown format");
        }
        const auto layout_bytes = find(group, reserved_table::layouts);
        if (layout_bytes)
            result.layout_size = size_of({key_about(id_, reserved_table::layouts), *layout_bytes});
        value_layout layout = value_layout::decode(layout_bytes.value_or(""));

        if (type) {
            check_type(group, *type, layout);
            check_layout(group, layout);
            result.is_complete = type->has_fields_of(type_);
            result.has_unknown_fields =
                !type_.has_fields_of(*type) || !layout_.has_paths_of(layout);
        }
        const std::string stored = layout.encode();
        layout.update(layout_);
        if (std::string updated = layout.encode(); updated != stored)
            result.new_layout = std::move(updated);
        return result;
    }
    entry replace(const group_state& group) const {
        const auto size_in = [&](reserved_table table) {
            const auto bytes = find(group, table);
            return bytes ? size_of({key_about(id_, table), *bytes}) : 0;
        };
        entry result{.type_size = size_in(reserved_table::catalog),
                     .layout_size = size_in(reserved_table::layouts),
                     .new_layout = layout_.encode()};
        result.is_replaced = result.type_size != 0;
        return result;
    }
    void complete(entry& stored, change_list& into) const {
        if (std::exchange(stored.is_replaced, false) && stored.new_layout.empty() &&
            stored.layout_size != 0)
            into.add({key_about(id_, reserved_table::layouts)}, stored.layout_size);
        if (!std::exchange(stored.is_complete, true))
            into.add({key_about(id_, reserved_table::catalog), text_of(wire::encode_nested(type_))},
                     stored.type_size);
        if (!stored.new_layout.empty())
            into.add(
                {key_about(id_, reserved_table::layouts), std::exchange(stored.new_layout, {})},
                stored.layout_size);
    }

    /// Visits the table's sealed entries.
    void scan(const group_state& group, visitor visit) const {
        const std::string from(1, static_cast<char>(id_)), to(1, static_cast<char>(id_ + 1));
        core_.guarded([&] { group.scan(from, to, visit); });
    }
    [[noreturn]] void refuse_value(const group_state& group, std::string_view value,
                                   const wire::error& error) const {
        std::string what = std::string("a value that this program cannot read: ") +
                           wire::decode_error(error).what();
        if (error.code == wire::errc::bad_value) what += ", so it may be stored with a wider type";
        if (error.code == wire::errc::unknown_field)
            what += unknown_field_name(group, value.substr(0, error.offset)) +
                    "; a struct in a container keeps unknown fields only in a member of the type "
                    "wire::unknown_members";
        refuse(group, what);
    }

private:
    static constexpr const char* widening_rule =
        "an integer may widen only from 16 bits on and outside a vector or array, and must keep "
        "its signedness";

    std::optional<std::string_view> find(const group_state& group, reserved_table table) const {
        return core_.guarded([&] { return group.find(key_about(id_, table)); });
    }
    [[noreturn]] void refuse(const group_state& group, const std::string& what) const {
        const auto table = static_cast<reserved_table>(id_);
        const bool has_totals =
            table >= reserved_table::open_windows && table <= reserved_table::totals;
        throw keyed_state_error(
            "keyed_state: " + name() + " of key group " + std::to_string(group.id()) + " has " +
            what +
            (has_totals ? "; it has the consumer's totals, so keep their type and each field that "
                          "it has had, or call drop_totals with a new number, which erases them"
                        : "; open it with the stored type, or give the new type a new id"));
    }

    void check_type(const group_state& group, const table_type& stored,
                    const value_layout& layout) const {
        if (stored.key != type_.key)
            refuse(group, "keys of another type: they are stored as " + printable(stored.key) +
                              ", but this program expects " + type_.key);
        if (stored.value_kind != type_.value_kind)
            refuse(group, std::string("values of another type; ") + widening_rule);
        if (!stored.has_fields_of(type_) && !type_.has_fields_of(stored))
            refuse(group, "values of another struct: " + changed_fields(stored, layout) +
                              "a struct may gain fields, but must keep the name and type of each "
                              "field that was ever stored, and " +
                              widening_rule);
    }
    /// A conflict does no harm while no entry has that part, for example in an empty table.
    void check_layout(const group_state& group, const value_layout& stored) const {
        const part_messages conflicts = stored.conflicts_with(layout_);
        if (conflicts.empty()) return;
        const std::string* conflict = nullptr;
        scan(group, [&](const record& each) {
            conflict = conflicts.find_in(each.value);
            return conflict == nullptr;
        });
        if (conflict != nullptr) refuse(group, "values of another type: " + *conflict);
    }

    /// `read` is the part of a value up to and including the id of an unknown field.
    std::string unknown_field_name(const group_state& group, std::string_view read) const {
        if (read.size() < sizeof(std::uint32_t)) return "";
        const auto id = wire::reader(bytes_of(read).last(sizeof(std::uint32_t))).fixed32();
        const auto stored = value_layout::decode(find(group, reserved_table::layouts).value_or(""));
        const std::optional<std::string> path = stored.missing_field(id, layout_);
        return path ? ", which is " + name_of_part(*path) : "";
    }
    /// The first path of `layout` whose id is among the fields of `type`, but not those of `other`.
    static std::optional<std::string>
    first_extra_field(const value_layout& layout, const table_type& type, const table_type& other) {
        for (const auto& [path, part] : layout.parts)
            if (type.fields.contains(part.catalog_id) && !other.fields.contains(part.catalog_id))
                return path;
        return std::nullopt;
    }
    std::string changed_fields(const table_type& stored, const value_layout& layout) const {
        if (const auto lost = first_extra_field(layout, stored, type_))
            return layout_.parts.contains(*lost)
                       ? name_of_part(*lost) + " is stored with another type; "
                       : "this program lacks " + name_of_part(*lost) + "; ";
        if (const auto added = first_extra_field(layout_, type_, stored))
            return name_of_part(*added) + " is new or retyped, and a stored field is missing; ";
        return "";
    }

    state_core& core_;
    std::uint8_t id_;
    table_type type_;
    value_layout layout_;
};

} // namespace joinery::stream::detail::keyed
