// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage.hpp"

#include <cstdint>
#include <optional>

namespace joinery::gossip::detail {

/// The record that says that a disk began empty, and that its replica has not caught up since.
/// It has no bytes, so a disk with nothing else is still new.
///
/// Invariant  it is stored before any state is, and erased only after the state with which the
///            replica caught up is stored.
class joining_marker {
public:
    static constexpr const char* record_name = "replica-joining";

    explicit joining_marker(bool is_stored = false)
        : is_stored_(is_stored), is_wanted_(is_stored) {}

    void set() { is_wanted_ = true; }
    bool is_set() const { return is_wanted_ && !last_entry_; }
    /// Erases the record once the journal has stored this entry.
    void clear_after(std::uint64_t entry) { last_entry_ = entry; }
    /// Whether snapshots and log entries have to wait for the record.
    bool blocks_state() const { return is_wanted_ && !is_stored_; }

    bool has_write(std::uint64_t stored_entries) const {
        if (request_ != 0 || !is_wanted_) return false;
        return !is_stored_ || (last_entry_ && *last_entry_ <= stored_entries);
    }
    /// Precondition: has_write().
    store_request write(std::uint64_t id) {
        using action = store_request::kind;
        request_ = id;
        return {id, is_stored_ ? action::erase : action::replace, record_name, {}};
    }
    /// Ignores the ids of other writes. A write that has failed is repeated.
    void on_result(std::uint64_t id, bool has_succeeded) {
        if (request_ == 0 || id != request_) return;
        request_ = 0;
        if (!has_succeeded) return;
        is_stored_ = !is_stored_;
        is_wanted_ = is_stored_;
    }

private:
    bool is_stored_;
    bool is_wanted_;
    std::optional<std::uint64_t> last_entry_;
    std::uint64_t request_ = 0; ///< the id of the write under way, 0 without one
};

} // namespace joinery::gossip::detail
