// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_context.hpp"
#include "input_time.hpp"
#include "lookahead.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::extras::detail {

/// Tells by the following records whether a jump in an input's time is a gap or a wrong timestamp.
///
/// A gap must move the watermark before its record is handled, or a session would span it. So the
/// record waits for the verdict. Without any following record it is believed.
class outlier_check {
    using milliseconds = std::chrono::milliseconds;

public:
    struct verdict {
        stream::timestamp merge_time;             ///< among the records of other inputs
        std::optional<stream::timestamp> reached; ///< what the input's time may move to
    };

    /// A table moves no watermark, so its records wait for none that the source lacks.
    outlier_check(const consumer_context& context, lookahead& reader, bool is_table)
        : context_(context), reader_(reader), is_table_(is_table) {}

    bool is_pending() const { return is_pending_; }
    void cancel() { is_pending_ = false; }

    /// `from` is the time that the record's log has reached, with a record that came `pause` ago.
    void begin(consumer_record& record, stream::timestamp from, milliseconds pause) {
        from_ = from;
        to_ = record.event_time;
        const stream::timestamp least = to_ - input_time::tolerance;
        outruns_clock_ =
            from != stream::start_of_time && from + pause < least && least <= context_.present;
        is_pending_ = true;
        reader_.hold(record, to_);
    }
    /// Nothing while it waits. `time_of` gives a following record's time, or nothing.
    std::optional<verdict> decide(const auto& time_of) {
        if (!reader_.read_following(time_of) && !is_table_ && expects_more()) return std::nullopt;
        is_pending_ = false;
        return reader_.is_sorted() ? verdict{to_, to_} : count_votes();
    }

private:
    /// A producer whose times outrun the clock is loading old data, and will soon write more.
    static constexpr milliseconds patience{500};

    struct jump {
        stream::timestamp from, to;
    };

    bool expects_more() {
        const auto waited = context_.now - reader_.held()->arrival;
        if (context_.must_drain || waited > context_.timeout || !reader_.may_get_more())
            return false;
        return (outruns_clock_ && waited < patience && !context_.is_driven) ||
               reader_.is_source_behind();
    }
    /// An outlier would make a quarter of the following records late. So a single record that comes
    /// late after a gap is outvoted. Records that are late anyway have no vote.
    verdict count_votes() {
        const std::uint64_t log = reader_.log();
        const milliseconds delay = context_.options.delay;
        stream::timestamp earliest = to_;
        std::size_t votes = 0, late = 0, far_behind = 0, without_time = 0;
        bool has_other_log = false;
        reader_.for_each_following([&](const lookahead::held_record& each) {
            has_other_log = has_other_log || each.log != log;
            if (!each.time) ++without_time;
            if (each.log != log || !each.time || *each.time < from_ - delay) return;
            ++votes;
            if (*each.time < to_ - delay) ++late;
            if (*each.time < to_ - delay - context_.options.ahead) ++far_behind;
            earliest = (std::min)(earliest, *each.time);
        });
        // A record that only leads a slower producer's must still join with its own rows.
        if (late != 0 && 4 * late >= votes) return {far_behind > 1 ? earliest : to_, earliest};
        if (without_time == lookahead::max_following) return {to_, confirm_by_last_jump()};
        // If the source has turned to another log, the next record of this one moves its time.
        if (votes == 0 && has_other_log && reader_.has_unread_records(log)) return {to_, {}};
        return {to_, to_};
    }
    /// Amid bad records, two jumps confirm each other if no record between them has moved the time.
    std::optional<stream::timestamp> confirm_by_last_jump() {
        std::optional<stream::timestamp> reached;
        if (unconfirmed_ && from_ <= unconfirmed_->from)
            reached = (std::min)(unconfirmed_->to, to_);
        unconfirmed_ = {(std::max)(from_, reached.value_or(from_)), to_};
        return reached;
    }

    const consumer_context& context_;
    lookahead& reader_;
    bool is_table_;
    bool is_pending_ = false, outruns_clock_ = false;
    stream::timestamp from_, to_;
    std::optional<jump> unconfirmed_; ///< the last one amid bad records
};

} // namespace joinery::extras::detail
