// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "records.hpp"
#include "store_failure.hpp"

#include <concepts>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace joinery::storage {

/// Where one replica or worker keeps its records: a folder, a table, a prefix in a bucket.
///
///     read_all  every record, in any order; called once, before any write. What it returns is
///               durable. A record whose bytes cannot be had is listed with `readable` false. If
///               the list itself may be incomplete, it throws store_failure. Note that a sync does
///               not make bytes durable whose earlier sync has failed: see record_files.hpp.
///     perform   does a batch of writes and returns a result for each, in their order. A batch has
///               at most one write of a record, so the writes may be done in any order, in parallel
///               or in one transaction. A result that is ok() is durable. An exception fails all.
///
/// Both may block. They are called one at a time, but not always by the same thread. A backend
/// is moved into its owner.
///
/// Failures. A failed replace or erase has happened whole or not at all. Any beginning of a failed
/// append may be found by the next read_all, unless a later append succeeded: that one follows the
/// last bytes that were ok().
///
/// Ownership. Either opening a place that is in use throws store_in_use, or the earlier user is
/// fenced: all its later writes fail. If perform throws store_fenced, a host ends.
///
/// A backend that finds a record other than it has left it should fail the append, and set
/// `was_changed`. A stored document then replaces its record, and a host ends as if it were fenced.
///
/// Births. `born` lets a replica tell its own records from a restored copy. It is set by a replace
/// and by the append that begins a record, stays with further appends, grows with time, and differs
/// in a copy. A backend that can be restored unseen, as a database or a bucket can, returns 0
/// everywhere: extras::folder then has the replica take a new id at each start.
///
/// A backend may also have these, which count as true if it does not:
///
///     bool is_locked() const     false: nothing keeps a second process away
///     bool syncs_names() const   false: a power failure can undo the last writes
///
/// A backend whose read_all throws for a damaged record may also have salvage_all(), which a stored
/// document calls in its place. It returns what is readable of such a record, with `is_damaged`.
template <class B>
concept backend = requires(B& place, std::span<const store_request> writes) {
    { place.read_all() } -> std::same_as<std::vector<stored_record>>;
    { place.perform(writes) } -> std::same_as<std::vector<store_result>>;
};

/// A backend whose records can be read one at a time, as a gossip::document_set does.
///
///     record_names  the names of all records; called once, in the place of read_all
///     read_one      a record as salvage_all would list it, at any time; nothing if there is none
///     release       says that the next write of a record, if any, is no append. So the backend
///                   may forget what it keeps in memory about that record.
///
/// It may also have read_durable, a cheaper read_one for a record whose last write has succeeded.
template <class B>
concept random_access_backend = backend<B> && requires(B& place, const std::string& name) {
    { place.record_names() } -> std::same_as<std::vector<std::string>>;
    { place.read_one(name) } -> std::same_as<std::optional<stored_record>>;
    place.release(name);
};

} // namespace joinery::storage
