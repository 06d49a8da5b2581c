// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../merkle/chunks.hpp"
#include "../../../wire/codec.hpp"
#include "../../checkpointer_events.hpp"

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

using byte_string = std::vector<std::byte>;

inline constexpr std::size_t max_value = std::size_t{16} << 20U;

inline std::span<const std::byte> bytes_of(const std::string& text) {
    return std::as_bytes(std::span(text));
}
void put_all(wire::writer& w, const auto&... fields) { (wire::put(w, fields), ...); }
void get_all(wire::reader& r, auto&... fields) { (wire::get(r, fields), ...); }

/// Only one run ever writes under a name, and always the same bytes.
struct object_name {
    std::uint64_t generation = 0, epoch = 0;
    std::uint32_t member = 0, part = 0;

    void write(wire::writer& w) const { put_all(w, generation, epoch, member, part); }
    void read(wire::reader& r) { get_all(r, generation, epoch, member, part); }
    friend auto operator<=>(const object_name&, const object_name&) = default;
};

struct object_info {
    std::uint32_t size = 0;
    wire::digest root;

    static object_info of(const std::string& value) {
        return {static_cast<std::uint32_t>(value.size()),
                merkle::chunks::of(bytes_of(value)).root()};
    }
    void write(wire::writer& w) const { put_all(w, size, root); }
    void read(wire::reader& r) { get_all(r, size, root); }
    friend bool operator==(const object_info&, const object_info&) = default;
};

struct extent {
    object_name object;
    std::uint32_t offset = 0, size = 0;

    void write(wire::writer& w) const { put_all(w, object, offset, size); }
    void read(wire::reader& r) { get_all(r, object, offset, size); }
};

/// Where a key group's state and its summary are: each is the concatenation of its extents.
using group_extents = std::array<std::vector<extent>, 2>;
inline constexpr std::size_t of_state = 0, of_summary = 1;

struct stored_journal {
    static constexpr std::uint64_t max_offset = std::uint64_t{1} << 62U;

    checkpoint_version version;
    std::uint64_t begin = 0;
    std::vector<extent> extents; ///< their concatenation is the journal from `begin` on

    std::uint64_t size() const {
        std::uint64_t sum = 0;
        for (const extent& each : extents) sum += each.size;
        return sum;
    }
    std::uint64_t end() const { return begin + size(); }

    /// Precondition: the offset lies between begin and end.
    void trim(std::uint64_t offset) {
        std::uint64_t left = offset - std::exchange(begin, offset);
        auto first = extents.begin();
        for (; first != extents.end() && first->size <= left; ++first) left -= first->size;
        if (left != 0) {
            first->offset += static_cast<std::uint32_t>(left);
            first->size -= static_cast<std::uint32_t>(left);
        }
        extents.erase(extents.begin(), first);
    }
};
using stored_journals = std::map<std::uint32_t, stored_journal>;

/// A checkpoint, or one member's share of it. Its journals are stored apart, as 0.5 has none,
/// so the reader of a manifest reads them next, and then asks is_valid().
///
/// Invariant  each extent lies within a listed object, and an object's extents do not exceed it.
///            All groups have a journal, or none has.
struct manifest {
    std::map<object_name, object_info> objects;
    std::map<std::uint32_t, group_extents> groups;
    std::map<std::string, std::pair<std::string, bool>> inputs; ///< position; whether it has ended
    std::optional<std::int64_t> watermark;
    byte_string summary; ///< of all its groups; empty if none has one
    stored_journals journals = {};

    /// Calls f(group, extent).
    static void for_each_extent(auto& of, auto f) {
        for (auto& [group, both] : of.groups)
            for (auto& extents : both)
                for (auto& each : extents) f(group, each);
        for (auto& [group, journal] : of.journals)
            for (auto& each : journal.extents) f(group, each);
    }
    std::map<object_name, std::uint64_t> live_bytes() const {
        std::map<object_name, std::uint64_t> live;
        for_each_extent(*this, [&](auto, const extent& each) { live[each.object] += each.size; });
        return live;
    }
    void forget_dead_objects() {
        const auto live = live_bytes();
        std::erase_if(objects, [&](const auto& each) { return !live.contains(each.first); });
    }
    bool has_ended(const std::string& input) const {
        const auto found = inputs.find(input);
        return found != inputs.end() && found->second.second;
    }
    bool has_open_input() const {
        for (const auto& each : inputs)
            if (!each.second.second) return true;
        return false;
    }

    bool is_valid() const {
        std::map<object_name, std::uint64_t> live;
        bool fits = true;
        for_each_extent(*this, [&](auto, const extent& each) {
            const auto at = objects.find(each.object);
            fits = fits && at != objects.end() && each.size != 0 && at->second.size <= max_value &&
                   std::uint64_t{each.offset} + each.size <= at->second.size &&
                   (live[each.object] += each.size) <= at->second.size;
        });
        for (const auto& [group, journal] : journals)
            fits = fits && groups.contains(group) && journal.begin < stored_journal::max_offset;
        return fits && live.size() == objects.size() &&
               (journals.empty() || journals.size() == groups.size());
    }
    void write(wire::writer& w) const { put_all(w, objects, groups, inputs, watermark, summary); }
    void read(wire::reader& r) { get_all(r, objects, groups, inputs, watermark, summary); }

    /// The journals in the order of the groups. An extent names its object by its index.
    void write_journals(wire::writer& w) const {
        const std::vector<object_name> names = object_names();
        put_all(w, !journals.empty());
        for (const auto& [group, journal] : journals) {
            w.fixed64(journal.version.token);
            put_all(w, journal.version.epoch, journal.begin, journal.extents.size());
            for (const extent& each : journal.extents) {
                const auto index = std::ranges::lower_bound(names, each.object) - names.begin();
                put_all(w, static_cast<std::uint64_t>(index), each.offset, each.size);
            }
        }
    }
    void read_journals(wire::reader& r) {
        const std::vector<object_name> names = object_names();
        bool has_journals = false;
        get_all(r, has_journals);
        for (auto group = groups.begin(); has_journals && group != groups.end(); ++group) {
            stored_journal& journal = journals[group->first];
            journal.version.token = r.fixed64();
            get_all(r, journal.version.epoch, journal.begin);
            journal.extents.resize(r.count(3, sizeof(extent)));
            for (extent& each : journal.extents) {
                const std::uint64_t index = r.varint();
                if (index >= names.size()) return r.fail(wire::errc::bad_value);
                each.object = names[wire::as_size(index)];
                get_all(r, each.offset, each.size);
            }
        }
    }

private:
    std::vector<object_name> object_names() const {
        std::vector<object_name> names;
        for (const auto& each : objects) names.push_back(each.first);
        return names;
    }
};

} // namespace joinery::stream::detail::checkpointing
