// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/any_backend.hpp"
#include "../../codec.hpp"
#include "record_frames.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// An empty record that notes, by its key, which key all other records of a backend have. It spares
/// a start the reading of them all.
///
/// State      the note as it is stored; whether the backend may have it.
/// Invariant  it is erased before anything is written with another key. The ring may go back to
///            the noted key later, and that write would then be overlooked.
class key_note {
public:
    /// Notes nothing.
    key_note() = default;
    /// With the ring's first key. It is not stored yet.
    explicit key_note(const codec& how)
        : bytes_(record_frames().add(how, storage::key_note_name, {})) {}

    /// The backend has a note, whose key does not matter.
    void found_unread() { may_be_stored_ = true; }
    /// One that does not decode notes nothing.
    void read(storage::any_backend& from, const codec& how) {
        may_be_stored_ = true;
        const std::optional<storage::stored_record> stored = from.read_one(storage::key_note_name);
        if (stored && storage::is_encoded(*stored) && decodes(*stored, how)) bytes_ = stored->bytes;
    }

    /// Whether it notes anything, which the ring has then been able to decode.
    bool has_key() const { return !bytes_.empty(); }
    bool is_current(const codec& how) const { return !bytes_.empty() && how.is_current(value()); }
    /// Precondition: it notes a key.
    bool has_key_of(const codec& how, const storage::stored_record& stored) const {
        return record_frames::has_only_key_of(how, stored.bytes, value());
    }

    /// Does nothing if a write has had another key. A failure only costs the next start its time.
    void store(storage::any_backend& to) {
        if (bytes_.empty()) return;
        may_be_stored_ = true;
        const storage::store_request write{0, kind::replace, storage::key_note_name, bytes_};
        to.perform({&write, 1});
    }
    /// Call it with the frame that is about to be written. Throws storage::store_failure.
    void before_write(storage::any_backend& to, const codec& how,
                      std::span<const std::byte> frame) {
        if (bytes_.empty() || !how.has_same_key(record_frames::body_of(frame), value())) erase(to);
    }
    void erase(storage::any_backend& from) {
        bytes_.clear();
        if (!may_be_stored_) return;
        const storage::store_request write{0, kind::erase, storage::key_note_name, {}};
        const storage::store_result done = from.perform({&write, 1}).front();
        if (!done.ok()) throw storage::store_failure(done.error);
        may_be_stored_ = false;
    }

private:
    using kind = storage::store_request::kind;

    static bool decodes(storage::stored_record stored, const codec& how) try {
        record_frames().read(how, stored);
        return true;
    } catch (const storage::store_failure&) {
        return false;
    }
    std::string_view value() const { return record_frames::body_of(bytes_); }

    std::vector<std::byte> bytes_; ///< empty if it notes nothing
    bool may_be_stored_ = false;
};

} // namespace joinery::extras::detail
