// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../storage.hpp"
#include "electorate.hpp"
#include "journal.hpp"
#include "replica_image.hpp"
#include "stored_state.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What a replica finds of itself on its disk when it starts.
///
/// Value      the id, and why it must not go on under that, if so.
/// Invariant  a record that cannot be read is neither erased nor replaced. While there is one, the
///            snapshot has a spare name, which makes the next start read everything again. A
///            damaged log is reported at each start, and never erased.
template <class = void> // so that only a program with a replica compiles it
class disk_scan {
public:
    /// Merges all that can be read into `state`. An empty `expected` accepts the files of any
    /// replica. Throws wire::decode_error if something is whole that this program cannot take.
    disk_scan(std::string_view expected, const std::vector<stored_record>& records,
              const wire::limits& usual, stored_port& state)
        : allowed_(limits_of_own_bytes(usual)) {
        found = std::any_of(records.begin(), records.end(),
                            [](const auto& each) { return !each.readable || !each.bytes.empty(); });
        const stored_record* own = nullptr;
        if (const auto* snapshot = find(records, journal::usual_name))
            own = read_snapshot(expected, *snapshot, records, state);
        else if (found)
            note_damage("there is no snapshot");
        else
            doubt = "it is new";
        is_joining = find(records, joining_marker::record_name) != nullptr;
        read_members(records);
        read_spares(records, state);
        std::erase_if(moved_logs, [&](std::uint64_t each) {
            return find(records, log_file(each).name()) == nullptr;
        });
        // The log that the snapshot names comes first: it may give a reason to read the others.
        if (own != nullptr && own->readable) read_own_log(*own, state);
        for (const stored_record& each : records) {
            if (!each.readable || !is_own(each.name)) continue;
            weight_ += each.bytes.size();
            if (&each != own && is_log(each.name)) read_other_log(each, state);
            if (kept_.contains(each.name)) continue;
            if ((&each != own || !doubt.empty()) && each.name != snapshot_name_)
                obsolete_.push_back(each.name);
        }
    }

    std::set<std::uint64_t> moved_logs; ///< see snapshot_head; those that are still there
    electorate members;
    bool has_members = false;      ///< their record was read
    bool may_store_members = true; ///< false: it cannot be read
    bool is_joining = false;       ///< see joining_marker
    crdt::replica_id id;
    std::uint64_t run = 0;
    std::string doubt;    ///< why what is here may not be all that it ever told; empty: no reason
    bool found = false;   ///< whether anything was written before
    bool damaged = false; ///< a record that was needed is damaged, missing or unreadable
    std::string name;     ///< of the replica that wrote the snapshot
    bool is_torn = false; ///< the snapshot's log ends in an incomplete write
    std::vector<std::string> damaged_logs; ///< which, and where; also those of earlier starts

    /// Hands the disk over.
    journal take_disk() {
        journal made;
        made.snapshot_name = snapshot_name_;
        made.joining = joining_marker(is_joining);
        made.found(weight_, snapshot_bytes_);
        if (has_damaged_members_) made.put_aside(electorate::record_name, members.encoded());
        if (doubt.empty()) {
            made.resume(std::move(*log_));
            made.erase(std::move(obsolete_));
        } else {
            made.erase_later(std::move(obsolete_));
        }
        return made;
    }

private:
    static constexpr const char* spare_prefix = "replica-spare-";

    static const stored_record* find(const std::vector<stored_record>& records,
                                     std::string_view wanted) {
        const auto at = std::find_if(records.begin(), records.end(),
                                     [&](const auto& each) { return each.name == wanted; });
        return at == records.end() ? nullptr : &*at;
    }
    static bool is_log(std::string_view record) { return record.starts_with(log_file::prefix); }
    static bool is_own(std::string_view record) {
        return record == journal::usual_name || is_log(record) || record.starts_with(spare_prefix);
    }

    void read_members(const std::vector<stored_record>& records) {
        const stored_record* record = find(records, electorate::record_name);
        if (record == nullptr) return;
        may_store_members = record->readable;
        if (!record->readable)
            note_damage("the record " + record->name + " cannot be read, and stays where it is");
        else if (auto read = electorate::decoded(record->bytes))
            members = std::move(*read);
        else
            has_damaged_members_ = true;
        has_members = record->readable && !has_damaged_members_;
        if (has_damaged_members_) note_damage("the list of members is damaged");
    }

    /// Merges the spare snapshots, and chooses the name of the next one.
    void read_spares(const std::vector<stored_record>& records, stored_port& state) {
        std::set<std::string> unreadable;
        for (const stored_record& each : records) {
            if (!each.readable && is_own(each.name)) unreadable.insert(each.name);
            if (!each.readable || !each.name.starts_with(spare_prefix)) continue;
            doubt = "the last start could not read all records";
            auto head = state.merge_snapshot(each.bytes, allowed_);
            if (!head) {
                note_damage("the snapshot " + each.name + " is damaged");
                continue;
            }
            moved_logs.merge(head->moved_logs);
            run = (std::max)(run, head->run);
        }
        if (unreadable.empty()) return;
        note_damage("the record " + *unreadable.begin() + " cannot be read, and stays where it is");
        for (int n = 0; n == 0 || unreadable.contains(snapshot_name_); ++n)
            snapshot_name_ = spare_prefix + std::to_string(n);
    }

    /// The log that goes on from it, if that is there.
    const stored_record* read_snapshot(std::string_view expected, const stored_record& snapshot,
                                       const std::vector<stored_record>& records,
                                       stored_port& state) {
        if (!snapshot.readable) return nullptr;
        auto head = state.merge_snapshot(snapshot.bytes, allowed_);
        if (!head) {
            note_damage("the snapshot is damaged");
            return nullptr;
        }
        moved_logs = std::move(head->moved_logs);
        id = head->id;
        run = head->run;
        name = std::move(head->name);
        snapshot_bytes_ = snapshot.bytes.size();
        log_.emplace(head->log);
        log_->born = head->log_born;
        const stored_record* log = find(records, log_->name());
        if (log == nullptr)
            note_damage("the log is missing");
        else if (log->born != head->log_born && log->born != 0 && head->log_born != 0)
            doubt = "the files are a copy";
        if (!expected.empty() && name != expected) doubt = "the files are those of " + name;
        return log;
    }
    void note_damage(std::string why) {
        damaged = true;
        doubt = std::move(why);
    }

    void read_own_log(const stored_record& from, stored_port& state) {
        const bool has_pieces = id == provisional_id(name, log_->number);
        const std::uint64_t first_start = read_log(from, *log_, state);
        if (keep_if_damaged(from, *log_))
            note_damage(damaged_logs.back());
        else
            is_torn = log_->closed;
        if (!has_pieces) return;
        if (first_start == 0) note_damage("the snapshot at the beginning of the log is damaged");
        log_->base = first_start;
        snapshot_bytes_ += first_start;
    }
    void read_other_log(const stored_record& from, stored_port& state) {
        log_file log(log_file::number_of(from.name));
        if (doubt.empty())
            log.closed = !log.read(from.bytes, [](log_entry, std::span<const std::byte>) {});
        else
            read_log(from, log, state);
        keep_if_damaged(from, log);
    }
    bool keep_if_damaged(const stored_record& from, const log_file& log) {
        if (!log.is_damaged() || moved_logs.contains(log.number)) return false;
        kept_.insert(from.name);
        damaged_logs.push_back(from.name + " is damaged at byte " + std::to_string(log.size));
        return true;
    }
    /// Where its first entry `start` ends; 0 without one.
    std::uint64_t read_log(const stored_record& from, log_file& log, stored_port& state) {
        std::uint64_t first_start = 0;
        if (moved_logs.contains(log.number)) return first_start;
        const bool whole =
            log.read(from.bytes, [&](log_entry what, std::span<const std::byte> body) {
                wire::reader r(body, allowed_);
                r.expect(wire::field_ids::by_name_and_type);
                if (what == log_entry::start) {
                    log_start begun;
                    begun.read(r);
                    id = begun.id;
                    if (first_start == 0) first_start = log.size;
                    run = (std::max)(run, begun.run);
                } else if (what == log_entry::update) {
                    state.merge_update(r);
                } else {
                    r.fail(wire::errc::unsupported_version);
                }
                if (!r.ok()) throw wire::decode_error(r.error());
            });
        log.closed = !whole;
        return first_start;
    }

    wire::limits allowed_;
    std::string snapshot_name_ = journal::usual_name;
    std::vector<std::string> obsolete_;
    std::set<std::string> kept_; ///< the names of the damaged logs
    std::optional<log_file> log_;
    std::uint64_t weight_ = 0; ///< see journal
    std::uint64_t snapshot_bytes_ = 0;
    bool has_damaged_members_ = false;
};

/// Merges a delta that the replica has logged; false if it cannot be read.
inline bool merge_logged(std::span<const std::byte> delta, const wire::limits& usual,
                         stored_port& into) {
    wire::reader r(delta, limits_of_own_bytes(usual));
    r.expect(wire::field_ids::by_name_and_type);
    into.merge_update(r);
    return r.ok();
}

/// Merges all that a journal was given; false if a part is missing. Throws what the reader throws.
template <class Void = void>
bool replay(const log_copy& from, const wire::limits& usual, stored_port& into) {
    if (!from.is_complete()) return false;
    if (from.needs_disk()) {
        const disk_scan<Void> disk({}, from.read_disk(), usual, into);
        if (disk.damaged || !disk.found) return false;
    } else if (from.records()) {
        const disk_scan<Void> again({}, *from.records(), usual, into);
    } else if (!from.snapshot().empty()) {
        into.merge_snapshot(from.snapshot(), limits_of_own_bytes(usual));
    }
    bool is_whole = true;
    from.for_each_delta([&](std::span<const std::byte> delta) {
        is_whole = is_whole && merge_logged(delta, usual, into);
    });
    return is_whole;
}

/// A scan together with the state that it has read.
template <class State>
struct recovery : stored_state<State>, disk_scan<std::void_t<State>> {
    recovery(std::string_view expected, const std::vector<stored_record>& records,
             const wire::limits& usual)
        : recovery::disk_scan(expected, records, usual, *this) {}
};

} // namespace joinery::gossip::detail
