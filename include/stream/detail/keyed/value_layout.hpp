// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "records.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::stream::detail::keyed {

/// A field, an element or an alternative within a value.
struct value_part {
    /// The wire id of the innermost field around it, or 0 if there is none. Fields that are zero
    /// are omitted, so a value has this part only if its bytes have this id.
    std::uint32_t field_id = 0;
    std::uint32_t catalog_id = 0; ///< see list_fields

    // An empty property is unknown or does not apply, and agrees with any other.
    std::string sign = {};
    std::string encoding = {};
    std::string unit = {};
    std::string clock = {};

    bool conflicts_with(const value_part& other) const {
        const auto differ = [](const std::string& a, const std::string& b) {
            return !a.empty() && !b.empty() && a != b;
        };
        return differ(sign, other.sign) || differ(encoding, other.encoding) ||
               differ(unit, other.unit) || differ(clock, other.clock);
    }
    /// Takes over all that `other` knows.
    void update(const value_part& other) {
        field_id = other.field_id;
        catalog_id = other.catalog_id;
        if (!other.sign.empty()) sign = other.sign;
        if (!other.encoding.empty()) encoding = other.encoding;
        if (!other.unit.empty()) unit = other.unit;
        if (!other.clock.empty()) clock = other.clock;
    }
    std::string type_name() const {
        std::string name = sign.empty() ? encoding : sign + ' ' + encoding;
        if (!unit.empty()) name += " in units of " + unit;
        if (!clock.empty()) name += " on the " + clock;
        return name;
    }
};

/// Shortens stored text for a message, and replaces its control characters.
inline std::string printable(std::string_view text) {
    constexpr std::size_t max_length = 200;
    std::string result(text.substr(0, max_length));
    for (char& each : result)
        if (static_cast<unsigned char>(each) < ' ') each = '?';
    return result;
}

inline std::string name_of_part(std::string_view path) {
    return path.empty() ? "the value" : "the field \"" + printable(path) + '"';
}

/// Messages about parts of a value, by their `field_id`.
class part_messages {
public:
    bool empty() const { return by_field_.empty(); }
    void add(const value_part& part, std::string message) {
        by_field_.emplace(part.field_id, std::move(message));
    }
    /// The message of a part that an encoded value may have; null if it has none of them.
    const std::string* find_in(std::string_view value) const {
        if (const auto found = by_field_.find(0); found != by_field_.end()) return &found->second;
        for (; !empty() && value.size() >= sizeof(std::uint32_t); value.remove_prefix(1)) {
            const auto id = wire::detail::load_le<std::uint32_t>(bytes_of(value).data());
            if (const auto found = by_field_.find(id); found != by_field_.end())
                return &found->second;
        }
        return nullptr;
    }

private:
    std::map<std::uint32_t, std::string> by_field_;
};

/// What the kinds in a catalog do not tell about a type: the names of its fields, and how the types
/// without a name are encoded. All of those share one kind, for example seconds and milliseconds.
struct value_layout {
    /// By a path such as "items[].price". The empty path is the whole value.
    std::map<std::string, value_part> parts;

    /// The parts of this stored layout that a program with the layout `program` would misread.
    part_messages conflicts_with(const value_layout& program) const {
        part_messages conflicts;
        for (const auto& [path, expected] : program.parts) {
            const auto stored = parts.find(path);
            if (stored == parts.end() || !stored->second.conflicts_with(expected)) continue;
            conflicts.add(stored->second, name_of_part(path) + " is stored as " +
                                              printable(stored->second.type_name()) +
                                              ", but this program expects " + expected.type_name());
        }
        return conflicts;
    }
    /// The path of a field of this stored layout that `program` lacks, by the field's wire id.
    std::optional<std::string> missing_field(std::uint32_t id, const value_layout& program) const {
        for (const auto& [path, part] : parts)
            if (part.field_id == id && !program.parts.contains(path)) return path;
        return std::nullopt;
    }
    bool has_paths_of(const value_layout& other) const {
        for (const auto& each : other.parts)
            if (!parts.contains(each.first)) return false;
        return true;
    }
    /// Keeps the parts that `other` lacks, since stored values may still have them.
    void update(const value_layout& other) {
        for (const auto& [path, part] : other.parts) parts[path].update(part);
    }

    /// An empty layout has no bytes.
    std::string encode() const {
        wire::writer w;
        for (const auto& [path, part] : parts) {
            wire::put(w, path);
            w.fixed32(part.field_id);
            w.fixed32(part.catalog_id);
            for (const std::string* each : {&part.sign, &part.encoding, &part.unit, &part.clock})
                wire::put(w, *each);
        }
        return std::string(text_of(w.bytes()));
    }
    /// Throws keyed_state_error for any other bytes.
    static value_layout decode(std::string_view bytes) {
        value_layout layout;
        wire::reader r(bytes_of(bytes), value_limits);
        while (r.ok() && r.left() != 0) {
            std::string path;
            wire::get(r, path);
            value_part& part = layout.parts[path];
            part.field_id = r.fixed32();
            part.catalog_id = r.fixed32();
            for (std::string* each : {&part.sign, &part.encoding, &part.unit, &part.clock})
                wire::get(r, *each);
        }
        if (!r.ok()) refuse_journal("has an unknown format");
        return layout;
    }
};

} // namespace joinery::stream::detail::keyed
