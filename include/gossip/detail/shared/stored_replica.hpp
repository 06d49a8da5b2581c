// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../crdt/rewind_stamps.hpp"
#include "../../../wire/limits.hpp"
#include "../../storage.hpp"
#include "../durable/electorate.hpp"
#include "../durable/journal.hpp"
#include "../durable/recovery.hpp"
#include "log_file.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::gossip {

/// Whether a record of this name is a replica's.
inline bool is_replica_record(std::string_view name) {
    return name == detail::journal::usual_name || name.starts_with("replica-");
}

/// What a replica would find in its records, read without starting one.
///
/// Value      the snapshot, joined with the log that goes on from it.
/// Cost       that of a start, without the index.
template <class State>
class stored_replica {
public:
    /// Throws wire::decode_error if the records are whole and hold what State cannot.
    explicit stored_replica(const std::vector<stored_record>& records)
        : found_({}, records, wire::limits{}) {}

    const State& state() const { return found_.content.state; }
    const std::string& name() const { return found_.name; }
    /// The id that it wrote under last.
    crdt::replica_id id() const { return found_.id; }
    /// Why a part of the state may be missing; empty if nothing is damaged. A damaged log counts
    /// until it is deleted, also after a start.
    std::string damage() const {
        if (!found_.damaged_logs.empty()) return found_.damaged_logs.front();
        return found_.damaged ? found_.doubt : std::string();
    }
    /// Whether the log ends in bytes that are no whole entry, as after a crash during a write.
    bool is_torn() const { return found_.is_torn; }
    /// Whether the disk began empty, and its replica has not caught up since.
    bool is_joining() const { return found_.is_joining; }
    /// Whether the other has writers, and this replica has no update of any of them.
    bool knows_no_writer_of(const stored_replica& other) const {
        const auto& theirs = other.found_.content.numbers;
        std::uint64_t known = 0, unknown = 0;
        theirs.for_each([&](crdt::replica_id writer, std::uint64_t count) {
            if (count < detail::least_mark)
                ++(found_.content.number_of(writer) != 0 ? known : unknown);
        });
        return known == 0 && unknown != 0;
    }

    /// See crdt::rewind_stamps. Changes state() and backup(), not the records.
    void rewind_stamps(std::uint64_t now_ms) { crdt::rewind_stamps(found_.content.state, now_ms); }

    /// Records from which a replica of any name starts with this state and these members, and
    /// always under a new id: the old one may have written on. To be written in their order.
    std::vector<stored_record> backup() const {
        // No replica has this name, so the new id does not depend on birth times.
        constexpr std::string_view mark = "a backup of ";
        const std::string owner = name().starts_with(mark) ? name() : std::string(mark) + name();
        const log_file log(0);
        const detail::replica_image<State> image{
            {owner, found_.id, found_.run, log.number, 0, {}}, found_.content, found_.kept};
        std::vector<stored_record> made;
        if (found_.is_joining) made.push_back({detail::joining_marker::record_name, {}});
        made.push_back({detail::electorate::record_name, found_.members.only_voters().encoded()});
        made.push_back({log.name(), {}});
        made.push_back({detail::journal::usual_name, image.encoded()});
        return made;
    }

private:
    detail::recovery<State> found_;
};

} // namespace joinery::gossip
