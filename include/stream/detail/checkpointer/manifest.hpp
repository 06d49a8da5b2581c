// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../merkle/chunks.hpp"
#include "../../../wire/codec.hpp"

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

/// A checkpoint, or one member's share of it.
///
/// Invariant  each extent lies within a listed object, and an object's extents do not exceed it.
struct manifest {
    std::map<object_name, object_info> objects;
    std::map<std::uint32_t, group_extents> groups;
    std::map<std::string, std::pair<std::string, bool>> inputs; ///< position; whether it has ended
    std::optional<std::int64_t> watermark;
    byte_string summary; ///< of all its groups; empty if none has one

    /// Calls f(group, extent).
    static void for_each_extent(auto& of, auto f) {
        for (auto& [group, both] : of.groups)
            for (auto& extents : both)
                for (auto& each : extents) f(group, each);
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
        return fits && live.size() == objects.size();
    }
    void write(wire::writer& w) const { put_all(w, objects, groups, inputs, watermark, summary); }
    void read(wire::reader& r) {
        get_all(r, objects, groups, inputs, watermark, summary);
        if (r.ok() && !is_valid()) r.fail(wire::errc::bad_value);
    }
};

} // namespace joinery::stream::detail::checkpointing
