// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../storage/detail/shared/scan_log.hpp"
#include "../../../storage/store_failure.hpp"
#include "../own_bytes.hpp"
#include "account.hpp"
#include "names.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// docs/internals/document-set.md is normative.
namespace joinery::gossip::detail::sets {

/// What a set knows of a document without opening it.
struct row {
    std::uint64_t record = 0;      ///< its number; 0 if it has none
    wire::digest fingerprint = {}; ///< 0 while the state is empty

    bool is_writing : 1 = false;  ///< the record may be ahead of this row
    bool has_updates : 1 = false; ///< that no server has accepted
    bool has_refused : 1 = false;
    bool is_erased : 1 = false;
    bool is_erasure_unsent : 1 = false;
    bool has_import : 1 = false; ///< the app has merged something that no sync has delivered

    // The rest is not stored.
    bool is_in_doubt : 1 = false;  ///< the record's last write has failed
    bool is_unwritten : 1 = false; ///< it goes with the catalogue's next write
    bool is_changed : 1 = false;   ///< it waits for poll_changed
    bool was_opened : 1 = false;   ///< in this run
    crdt::replica_id self = {};    ///< of the last opening

    /// Whether the record's last write is known to have succeeded.
    bool is_durable() const { return !is_writing && !is_in_doubt; }
    bool is_blank() const { return record == 0 && !is_erased; }
    /// Whether it has changes of its own that no server is known to have.
    bool has_unsent() const { return has_updates || has_import; }
};

/// All that a catalogue stores.
struct catalogue_content {
    name_map<row> rows;
    std::set<std::uint64_t> garbage; ///< records that are to be removed
    std::set<std::uint64_t> strays;  ///< records without a name, which stay
    account owner;
};

/// The kinds of a catalogue's frames. A snapshot is a head, rows and an end; then more rows follow.
enum class catalogue_frame : std::uint8_t { head = 1, rows, end };

inline constexpr std::uint64_t catalogue_version = 1;
inline constexpr storage::detail::log_format catalogue_log{
    .first_link = 2,
    .may_be_body =
        [](bytes_view body) { return body[0] >= std::byte{1} && body[0] <= std::byte{3}; },
    .search_effort = 64,
    .has_single_writes = true};

/// A row as it is stored. One without a name lists garbage, or a stray.
struct stored_row {
    enum flag : std::uint8_t {
        writing = 1,
        updates = 2,
        refused = 4,
        erased = 8,
        erasure_unsent = 16,
        import = 32,
        stray = 64,
    };

    std::string_view name;
    std::uint8_t flags = 0;
    std::uint64_t record = 0;
    wire::digest fingerprint = {};

    static stored_row of(std::string_view name, const row& from) {
        const auto bit = [](bool is_set, flag value) { return is_set ? unsigned{value} : 0U; };
        const unsigned flags = bit(from.is_writing, writing) | bit(from.has_updates, updates) |
                               bit(from.has_refused, refused) | bit(from.is_erased, erased) |
                               bit(from.is_erasure_unsent, erasure_unsent) |
                               bit(from.has_import, import);
        return {name, static_cast<std::uint8_t>(flags), from.record, from.fingerprint};
    }
    bool has(flag value) const { return (flags & value) != 0; }
    row to_row() const {
        return {record,       fingerprint, has(writing),        has(updates),
                has(refused), has(erased), has(erasure_unsent), has(import)};
    }

    static void layout(auto& m, auto io) {
        io.text(m.name).fixed(m.flags, m.record).part(m.fingerprint);
    }
};

/// Makes the frames of one write.
class catalogue_writer {
public:
    /// Continues a catalogue that ends with this link.
    explicit catalogue_writer(std::uint64_t link) : link_(link) {}

    static catalogue_writer snapshot_of(const catalogue_content& all) {
        // Damage then costs few rows, and the account only if it hits both ends.
        constexpr std::size_t frame_bytes = 1024;
        catalogue_writer out(catalogue_log.first_link);
        out.add_account(catalogue_frame::head, all.owner);
        const auto add_split = [&](const stored_row& each) {
            out.add(each);
            if (out.rows_.size() >= frame_bytes) out.end_rows();
        };
        for (const auto& [name, each] : all.rows)
            if (!each.is_blank()) add_split(stored_row::of(name, each));
        for (const std::uint64_t record : all.garbage) add_split({.name = {}, .record = record});
        for (const std::uint64_t record : all.strays) add_split({{}, stored_row::stray, record});
        out.end_rows();
        out.add_account(catalogue_frame::end, all.owner);
        return out;
    }

    void add(const stored_row& each) {
        wire::writer w(std::move(rows_));
        putter{w}.part(each);
        rows_ = w.take();
    }
    void end_rows() {
        if (!rows_.empty()) add_frame(catalogue_frame::rows, rows_);
        rows_.clear();
    }

    std::vector<std::byte>& bytes() { return bytes_; }
    std::uint64_t link() const { return link_; }

private:
    void add_account(catalogue_frame kind, const account& owner) {
        wire::writer w;
        putter{w}.varint(catalogue_version).part(owner);
        add_frame(kind, w.bytes());
    }
    void add_frame(catalogue_frame kind, bytes_view rest) {
        link_ = storage::detail::append_frame(bytes_, link_, static_cast<std::byte>(kind), rest);
    }

    std::vector<std::byte> bytes_;
    std::vector<std::byte> rows_; ///< of the frame that has not ended
    std::uint64_t link_;
};

/// Reads each frame of a catalogue whose checksum holds. A name's last row counts.
///
/// Cost       O(bytes log rows).
class catalogue_reader {
public:
    /// Throws storage::store_failure for the format of a later release.
    catalogue_reader(bytes_view stored, catalogue_content& into) : into_(into) {
        const auto scan = storage::detail::scan_log(stored, catalogue_log,
                                                    [&](bytes_view body) { read_frame(body); });
        is_damaged_ = !has_end_ || scan.end == storage::detail::log_end::damaged;
        lost_bytes_ = stored.size() - scan.good_bytes;
        if (is_damaged_) read_behind_damage(stored, scan.good_bytes, scan.link);
    }

    /// If not, lost_bytes() are those of a torn write.
    bool is_damaged() const { return is_damaged_; }
    std::size_t lost_bytes() const { return lost_bytes_; }

private:
    using frame_search = storage::detail::frame_search;

    void read_behind_damage(bytes_view stored, std::size_t offset, std::uint64_t link) {
        frame_search search(stored, catalogue_log);
        while (offset < stored.size()) {
            auto frame = search.good_frame(offset, link);
            if (!frame) frame = search.frame_with_bad_link(offset, link);
            if (frame) {
                read_frame(frame->body);
                lost_bytes_ -= frame->end - offset;
            }
            offset = frame ? frame->end : next_after(stored, offset, search);
            if (offset == stored.size()) break;
            link = frame ? frame->link : storage::detail::link_before(stored, offset);
        }
    }
    /// Where the frames go on behind a bad one. If its length is intact, frames within it are only
    /// a part of a name, which any user may have chosen.
    static std::size_t next_after(bytes_view stored, std::size_t bad, frame_search& search) {
        const std::size_t next = search.next_after(bad);
        const auto outer = storage::detail::log_frame::at(stored, bad);
        if (!outer || outer->end <= next) return next;
        if (outer->end != stored.size() && !search.good_frame(outer->end, outer->link)) return next;
        // A damaged length can lead to a later frame by chance. The chain then reaches that too.
        auto inner = search.good_frame(next, storage::detail::link_before(stored, next));
        while (inner && inner->end < outer->end) inner = search.good_frame(inner->end, inner->link);
        return inner ? next : outer->end;
    }

    void read_frame(bytes_view body) {
        wire::reader r(body, limits_of_own_bytes({}));
        const auto kind = static_cast<catalogue_frame>(r.u8());
        if (kind == catalogue_frame::rows) {
            while (r.ok() && r.left() != 0) read_row(r);
        } else {
            require_known(catalogue_log.may_be_body(body) && r.varint() == catalogue_version);
            getter{r}.part(into_.owner);
            has_end_ = has_end_ || kind == catalogue_frame::end;
        }
        require_known(r.ok() && r.left() == 0);
    }
    void read_row(wire::reader& r) {
        stored_row read;
        getter{r}.part(read);
        if (read.name.empty()) {
            (read.has(stored_row::stray) ? into_.strays : into_.garbage).insert(read.record);
            return;
        }
        require_known(is_name(read.name) && read.flags < stored_row::stray);
        into_.rows.insert_or_assign(into_.rows.end(), std::string(read.name), read.to_row());
    }
    static void require_known(bool is_known) {
        if (!is_known)
            throw storage::store_failure("the set's catalogue has the format of a later release");
    }

    catalogue_content& into_;
    std::size_t lost_bytes_ = 0;
    bool has_end_ = false;
    bool is_damaged_ = false;
};

} // namespace joinery::gossip::detail::sets
