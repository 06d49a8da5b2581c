// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/records.hpp"
#include "environment.hpp"
#include "segment.hpp"
#include "store.hpp"

#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// Restores the copies of a store from the segments of its log.
///
/// Invariant  entries behind a gap count as far as they stand alone, so no dot is claimed without
///            its data. No id from before a gap is used again. A segment that is damaged or cannot
///            be read is reported at each start, and never erased; nor is one with entries that
///            still lack what they build on.
class replay {
public:
    /// Throws std::invalid_argument for files of another layout, and wire::decode_error for values
    /// that this version of the program does not know.
    replay(environment& env, store& into, const std::vector<storage::stored_record>& records)
        : env_(env), store_(into) {
        std::map<std::uint64_t, const storage::stored_record*> found;
        for (const auto& each : records)
            if (const auto number = segment_number(each.name)) found[*number] = &each;
        store_.is_replaying = true;
        for (const auto& [number, record] : found) read(number, *record);
        retry_deferred();
        store_.is_replaying = false;
        std::uint64_t expected = first_needed_;
        for (auto at = found.lower_bound(expected); at != found.end(); expected = at++->first + 1)
            if (at->first != expected) note_damage(expected, "is missing");
        for (const deferred_entry& each : deferred_)
            if (erasable_.erase(each.segment) != 0)
                note_damage(each.segment, "has writes that build on lost ones");
        for (shard_id shard = 0; shard < env_.layout.shards; ++shard) store_[shard].measure();
        store_.log.resume(last_, size_, first_needed_, std::move(erasable_));
    }

private:
    /// A change or an answer that came before what it builds on. That is in a later image, if the
    /// segments before were compacted.
    struct deferred_entry {
        std::uint64_t segment;
        entry what;
        bytes_view body;
        shard_id shard;
        causal_context dots;
    };

    /// Leaves those that cannot be taken.
    void retry_deferred() {
        for (const deferred_entry& each : std::exchange(deferred_, {}))
            if (!each.dots.leq(store_[each.shard].context) && !each.dots.leq(dropped_[each.shard]))
                apply(each.segment, each.what, each.body);
    }

    void read(std::uint64_t number, const storage::stored_record& record) {
        if (number != last_ + 1) store_.forget_ids();
        is_witness_ = false;
        const auto found =
            read_segment(number, record.readable ? bytes_view(record.bytes) : bytes_view(),
                         [&](entry what, bytes_view body) {
                             if (what == entry::header) return read_header(number, body);
                             apply(number, what, body);
                         });
        last_ = number;
        size_ = found.size;
        if (!record.readable || found.end != log_end::whole) store_.forget_ids();
        if (!record.readable)
            note_damage(number, "cannot be read");
        else if (found.end == log_end::damaged)
            note_damage(number, "is damaged at byte " + std::to_string(found.size));
        else if (!is_witness_)
            erasable_[number] = record.bytes.size();
        if (record.readable && found.end == log_end::torn)
            env_.tell(gossip::event_kind::new_incarnation).names = {record.name +
                                                                    " ends in an incomplete write"};
    }
    void read_header(std::uint64_t number, bytes_view body) {
        if (body.empty() || body[0] != std::byte{format_version})
            throw wire::decode_error({wire::errc::unsupported_version, 0, {}, true});
        const auto header = parts_of<segment_header>(body);
        if (header.layout.state_type != env_.layout.state_type)
            throw wire::decode_error({wire::errc::wrong_type, 0, {}, false});
        if (header.layout.has_copysets != env_.layout.has_copysets)
            throw std::invalid_argument(std::string("shards: the files were written ") +
                                        (header.layout.has_copysets ? "with" : "without") +
                                        " copysets, which cannot be changed");
        if (header.layout != env_.layout)
            throw std::invalid_argument("shards: the files were written with shards = " +
                                        std::to_string(header.layout.shards) + " and replicas = " +
                                        std::to_string(header.layout.replicas) +
                                        ", which cannot be changed: use these, or an empty folder");
        first_needed_ = header.first_needed;
        if (number != last_ + 1 || size_ >= header.previous_size) return;
        store_.forget_ids();
        is_witness_ = reported_ != last_;
        erasable_.erase(last_);
        if (is_witness_) note_damage(last_, "has lost its end");
    }

    void apply(std::uint64_t segment, entry what, bytes_view body) {
        if (what == entry::life) {
            crdt::replica_id life;
            if (!wire::decode_nested(body, life)) check(intake::malformed);
            store_.set_life(life);
        } else if (what == entry::change || what == entry::own_change) {
            const auto one = parts_of<change>(body);
            if (check(store_.take(one, body)) == intake::lacks_dots) {
                deferred_.push_back({segment, entry::change, body, one.shard, {}});
                deferred_.back().dots.add(one.dot);
            }
            if (what == entry::own_change) set_id(one.shard, one.dot.replica, one.dot.counter);
        } else if (what == entry::answer) {
            const auto one = parts_of<answer>(body);
            if (check(store_.take(one)) == intake::lacks_dots)
                deferred_.push_back({segment, what, body, one.shard, one.context});
        } else if (what == entry::image) {
            const auto one = parts_of<image>(body);
            check(store_.take(one.all));
            set_id(one.all.shard, one.id, one.last);
        } else if (what == entry::drop) {
            const auto one = parts_of<dropped>(body);
            if (one.shard >= env_.layout.shards) check(intake::malformed);
            dropped_[one.shard].merge(one.context);
            // A segment that an earlier start could not read may have more than was handed off.
            if (store_[one.shard].context.leq(one.context)) store_.drop(one.shard);
        } else {
            throw wire::decode_error({wire::errc::unsupported_version, 0, {}, true});
        }
    }
    void set_id(shard_id shard, crdt::replica_id id, std::uint64_t last) {
        store_[shard].id = id;
        store_[shard].last = last;
    }

    template <class Entry>
    Entry parts_of(bytes_view body) const {
        Entry found;
        if (!decode(body, found, own_limits)) check(intake::malformed);
        return found;
    }
    intake check(intake found) const {
        if (found == intake::unknown_values) throw wire::decode_error(store_.last_error);
        if (found == intake::malformed)
            throw wire::decode_error({wire::errc::bad_value, 0, {}, false});
        return found;
    }
    void note_damage(std::uint64_t number, const std::string& how) {
        reported_ = number;
        store_.has_gap = true;
        env_.tell(gossip::event_kind::store_damaged).names = {segment(number).name() + " " + how};
    }

    environment& env_;
    store& store_;
    std::map<std::uint64_t, std::uint64_t> erasable_;
    std::vector<deferred_entry> deferred_;
    std::map<shard_id, causal_context> dropped_;
    std::uint64_t last_ = 0; ///< the segment that was read last
    std::uint64_t size_ = 0; ///< of its good blocks
    std::uint64_t first_needed_ = 1;
    std::uint64_t reported_ = 0; ///< the segment that was reported last
    bool is_witness_ = false;    ///< only this segment shows that the one before has lost its end
};

} // namespace joinery::shards::detail
