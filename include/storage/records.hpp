// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::storage {

/// A write that a component without I/O wants done. Storage is polled like the network:
///
///     while (auto write = component.poll_store()) disk.push(*write);
///     component.stored(id, born);      // later, when it is durable
///     component.failed(id);            // or when it cannot be: the disk is full, or gone
///
/// Writes of one record are done in their order, those of different records in any. The component
/// says again what it still wants of those that failed:
///
/// - After a failed append the record is as it was. Appends that were handed out before the
///   component heard of it fail too, since they were to follow that one.
/// - After a failed replace or erase the record is as it was or as it was to be. It should be
///   replaced or erased before anything is appended to it.
struct store_request {
    enum class kind : std::uint8_t {
        replace, ///< the record has these bytes and no others, in one step
        append,  ///< these bytes follow those of the record; without one, it begins
        erase    ///< there is no record of that name; fine if there was none
    };

    std::uint64_t id = 0; ///< for stored() and failed()
    kind what = kind::replace;
    std::string name; ///< 1 to 64 of a-z, 0-9, '-' and '_'
    std::vector<std::byte> bytes;
};

/// A record as the disk had it when the process started.
struct stored_record {
    std::string name;
    std::vector<std::byte> bytes; ///< of a record that was only appended to, the end may be torn
    std::uint64_t born = 0;       ///< when its file was made, in nanoseconds; 0: unknown
    bool readable = true;         ///< false: there is a record, and its bytes cannot be had

    // Only a backend that has checksums of its own sets these, see salvage_all in backend.hpp.
    bool is_damaged = false; ///< `bytes` has zeros for the parts that fail their checksums
    /// As stored: a torn write that is no part of `bytes`, or all of a damaged record.
    std::vector<std::byte> undecoded = {};
};

/// What became of a store_request.
struct store_result {
    std::uint64_t id = 0;
    std::uint64_t born = 0; ///< see stored_record
    std::string error;      ///< why it failed; empty: it is durable
    /// An append has failed because something else has changed or deleted the record. Further
    /// appends fail too, until the record is replaced or erased.
    bool was_changed = false;

    bool ok() const { return error.empty(); }
};

/// Tells a component what became of one of its writes.
template <class Component>
void tell(Component& component, const store_result& result) {
    if (result.ok())
        component.stored(result.id, result.born);
    else
        component.failed(result.id);
}

/// Begins each record that extras::encoded_backend has written.
inline constexpr std::string_view encoded_marker = "\xf7JOINR1\n";

/// The record in which extras::encoded_backend notes that all others have one key. It hides it.
inline constexpr const char* key_note_name = "joinery-key-note";

inline bool is_encoded(const stored_record& record) {
    const std::string_view text(reinterpret_cast<const char*>(record.bytes.data()),
                                record.bytes.size());
    return text.starts_with(encoded_marker);
}

/// Whether every store takes `name` for a record: 1 to 64 of a-z, 0-9, '-' and '_'.
inline bool is_record_name(std::string_view name) {
    return !name.empty() && name.size() <= 64 &&
           name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") == name.npos;
}

} // namespace joinery::storage
