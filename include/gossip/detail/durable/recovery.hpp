// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/kept_fields.hpp"
#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"
#include "../../storage.hpp"
#include "electorate.hpp"
#include "journal.hpp"
#include "numbered.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What a replica's snapshot holds, before the digest of all its bytes.
template <class State>
struct replica_image {
    static constexpr std::string_view schema_name = "replica_snapshot";
    using schema_parameters = std::tuple<State>;

    std::string name;           ///< of the replica
    crdt::replica_id id;        ///< that it writes under
    std::uint64_t run = 0;      ///< the greatest incarnation that its engines had
    std::uint64_t log = 0;      ///< the log that goes on from here,
    std::uint64_t log_born = 0; ///< and when that file was born
    numbered<State> content{};
    crdt::kept_fields kept{};
    /// Their updates have moved to a new id, and would count twice if they were read.
    std::set<std::uint64_t> moved_logs{};

    void write(wire::writer& w) const {
        wire::put(w, name);
        id.write(w);
        w.fixed64(run);
        w.fixed64(log);
        w.fixed64(log_born);
        wire::put(w, moved_logs);
        kept.write_state(w, content);
    }
    void read(wire::reader& r) {
        wire::get(r, name);
        id.read(r);
        run = r.fixed64();
        log = r.fixed64();
        log_born = r.fixed64();
        wire::get(r, moved_logs);
        kept.read_state(r, content);
    }

    std::vector<std::byte> encoded() const {
        auto bytes = wire::encode(*this);
        wire::writer w(std::move(bytes));
        wire::content_digest(w.bytes()).write(w);
        return w.take();
    }
    /// Nothing if the bytes are damaged. Throws wire::decode_error if they are whole and this
    /// program cannot take what they hold.
    static std::optional<replica_image> decoded(std::span<const std::byte> bytes,
                                                const wire::limits& allowed) {
        static constexpr std::size_t digest_bytes = 16;
        if (bytes.size() < digest_bytes) return std::nullopt;
        wire::digest told;
        wire::reader r(bytes.last(digest_bytes));
        told.read(r);
        bytes = bytes.first(bytes.size() - digest_bytes);
        if (wire::content_digest(bytes) != told) return std::nullopt;
        return wire::decode<replica_image>(bytes, allowed);
    }
};

/// The entry `start` of a log.
struct log_start {
    crdt::replica_id id;
    std::uint64_t run = 0;
    void write(wire::writer& w) const {
        id.write(w);
        w.fixed64(run);
    }
    void read(wire::reader& r) {
        id.read(r);
        run = r.fixed64();
    }
};

/// What a replica finds of itself on its disk when it starts.
///
/// Value      all that can be read, joined; the id, and why it must not go on under that, if so.
/// Invariant  a record that cannot be read is neither erased nor replaced. While there is one, the
///            snapshot has a spare name, which makes the next start read everything again.
template <class State>
class recovery {
public:
    /// An empty `expected` accepts the files of any replica. Throws wire::decode_error if something
    /// is whole that this program cannot take.
    recovery(std::string_view expected, const std::vector<stored_record>& records,
             const wire::limits& usual)
        : allowed_(limits_of_own_bytes(usual)) {
        found = std::any_of(records.begin(), records.end(),
                            [](const auto& each) { return !each.readable || !each.bytes.empty(); });
        const stored_record* own = nullptr;
        if (const auto* snapshot = find(records, journal::usual_name))
            own = read_snapshot(expected, *snapshot, records);
        else if (found)
            note_damage("there is no snapshot");
        else
            doubt = "it is new";
        read_members(records);
        read_spares(records);
        std::erase_if(moved_logs, [&](std::uint64_t each) {
            return find(records, log_file(each).name()) == nullptr;
        });
        if (!doubt.empty()) own = nullptr;
        for (const stored_record& each : records) {
            if (!each.readable || !is_own(each.name)) continue;
            if (&each == own || (own == nullptr && is_log(each.name))) read_log(each);
            if (&each != own && each.name != snapshot_name_) obsolete_.push_back(each.name);
        }
    }

    numbered<State> content{};
    crdt::kept_fields kept;
    std::set<std::uint64_t> moved_logs; ///< see replica_image; those that are still there
    electorate members;
    bool may_store_members = true; ///< false: their record cannot be read
    crdt::replica_id id;
    std::uint64_t run = 0;
    std::string doubt;    ///< why what is here may not be all that it ever told; empty: no reason
    bool found = false;   ///< whether anything was written before
    bool damaged = false; ///< a record that was needed is damaged, missing or unreadable
    std::string name;     ///< of the replica that wrote the snapshot

    /// Hands the disk over.
    journal take_disk() {
        journal made;
        made.snapshot_name = snapshot_name_;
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
        if (has_damaged_members_) note_damage("the list of members is damaged");
    }

    /// Merges the spare snapshots, and chooses the name of the next one.
    void read_spares(const std::vector<stored_record>& records) {
        std::set<std::string> unreadable;
        for (const stored_record& each : records) {
            if (!each.readable && is_own(each.name)) unreadable.insert(each.name);
            if (!each.readable || !each.name.starts_with(spare_prefix)) continue;
            doubt = "the last start could not read all records";
            auto image = replica_image<State>::decoded(each.bytes, allowed_);
            if (!image) continue;
            crdt::merge(content, image->content);
            kept.merge(image->kept);
            moved_logs.merge(image->moved_logs);
            run = (std::max)(run, image->run);
        }
        if (unreadable.empty()) return;
        note_damage("the record " + *unreadable.begin() + " cannot be read, and stays where it is");
        for (int n = 0; n == 0 || unreadable.contains(snapshot_name_); ++n)
            snapshot_name_ = spare_prefix + std::to_string(n);
    }

    /// The log that goes on from it, if that proves that this is the newest.
    const stored_record* read_snapshot(std::string_view expected, const stored_record& snapshot,
                                       const std::vector<stored_record>& records) {
        if (!snapshot.readable) return nullptr;
        auto image = replica_image<State>::decoded(snapshot.bytes, allowed_);
        if (!image) return note_damage("the snapshot is damaged");
        content = std::move(image->content);
        kept = std::move(image->kept);
        moved_logs = std::move(image->moved_logs);
        id = image->id;
        run = image->run;
        name = std::move(image->name);
        if (!expected.empty() && name != expected)
            return doubtful("the files are those of " + name);
        log_.emplace(image->log);
        const stored_record* log = find(records, log_->name());
        if (log == nullptr) return note_damage("the log is missing");
        if (log->born != image->log_born && log->born != 0 && image->log_born != 0)
            return doubtful("the files are a copy");
        log_->born = image->log_born;
        return log;
    }
    const stored_record* doubtful(std::string why) {
        doubt = std::move(why);
        return nullptr;
    }
    const stored_record* note_damage(std::string why) {
        damaged = true;
        return doubtful(std::move(why));
    }

    void read_log(const stored_record& from) {
        std::optional<log_file> alone;
        if (!doubt.empty()) alone.emplace(log_file::number_of(from.name));
        log_file& log = alone ? *alone : *log_;
        if (moved_logs.contains(log.number)) return;
        const bool whole =
            log.read(from.bytes, [&](log_entry what, std::span<const std::byte> body) {
                wire::reader r(body, allowed_);
                r.expect(wire::field_ids::by_name_and_type);
                if (what == log_entry::start) {
                    log_start begun;
                    begun.read(r);
                    id = begun.id;
                    run = (std::max)(run, begun.run);
                } else if (what == log_entry::update) {
                    numbered<State> delta{};
                    crdt::kept_fields beside;
                    beside.read_state(r, delta);
                    crdt::merge(content, delta);
                    kept.merge(beside);
                } else {
                    r.fail(wire::errc::unsupported_version);
                }
                if (!r.ok()) throw wire::decode_error(r.error());
            });
        log.closed = !whole;
    }

    wire::limits allowed_;
    std::string snapshot_name_ = journal::usual_name;
    std::vector<std::string> obsolete_;
    std::optional<log_file> log_;
    bool has_damaged_members_ = false;
};

} // namespace joinery::gossip::detail
