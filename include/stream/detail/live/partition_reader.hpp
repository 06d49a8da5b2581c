// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../live_source.hpp"
#include "live_partition.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace joinery::stream::detail {

/// Hands the owner of a partition what its source says.
///
/// State      whether the source is at the owner's position; the record that is to be compared
///            first; the lag.
class partition_reader {
public:
    explicit partition_reader(std::uint32_t p) : p_(p) {}

    /// Reads some records, and has the mark made that is due. Returns whether there may be more.
    template <live_source Source, class Job>
    bool feed(Source& from, const typed_job<Job>& job, live_partition& to, const live_context& in) {
        bool is_dry = false;
        for (int left = to.prepare(in) ? 64 : 0; left > 0 && to.takes(in) && !is_dry;) {
            if (is_in_place_)
                is_dry = !read(from, job, to, in, left);
            else
                seek(from, to);
        }
        bool is_caught_up = false;
        if (is_dry && from.ended(p_)) {
            if (last_) to.input_changed("it ends before the last record that was counted");
            to.end(in);
        } else if constexpr (requires { from.caught_up(p_); }) {
            is_caught_up = is_dry && from.caught_up(p_);
        }
        if (is_in_place_ && in.now >= next_survey_) survey(from, to, in);
        to.mark_if_due(in, is_caught_up);
        return !is_dry && to.prepare(in);
    }

    /// Offsets or bytes behind the end of the input, if the source can tell.
    const std::optional<std::uint64_t>& lag() const { return lag_; }

private:
    template <class Source>
    void seek(Source& from, live_partition& to) {
        const position& at = to.state().at();
        if constexpr (requires { from.generation(p_); }) to.generation(from.generation(p_));
        if constexpr (changing_source<Source>) {
            from.resume(p_, resume_point{at.offset, to.state().files(), to.files_to_replay()});
        } else {
            last_ = at.last < at.offset ? std::optional(at) : std::nullopt;
            from.seek(p_, at.last);
        }
        is_in_place_ = true;
    }

    // Up to `left` records, while the owner takes them and the source is in place. False if the
    // source has nothing at the moment.
    template <class Source, class Job>
    bool read(Source& from, const typed_job<Job>& job, live_partition& to, const live_context& in,
              int& left) {
        try {
            do {
                --left;
                const std::optional<message> next = poll_message(from, p_);
                if (!next) return false;
                take(*next, from, job, to, in);
            } while (left > 0 && is_in_place_ && to.takes_more(in));
        } catch (const records_lost& gone) {
            if (last_ && gone.first() <= last_->last && last_->last < gone.end()) last_.reset();
            is_in_place_ = to.lost(gone.first(), gone.end(), in);
        } catch (const unreadable_record& bad) {
            take_unreadable(bad, from, job, to, in);
        } catch (const input_changed& changed) {
            to.input_changed(changed.what());
        }
        return true;
    }

    template <class Source, class Job>
    [[gnu::noinline]] void take_unreadable(const unreadable_record& bad, Source& from,
                                           const typed_job<Job>& job, live_partition& to,
                                           const live_context& in) {
        message record{bad.offset()};
        record.problem = *bad.what() == '\0' ? "unreadable" : bad.what();
        take(record, from, job, to, in);
        if constexpr (!changing_source<Source>) from.seek(p_, bad.offset() + 1);
    }

    // The last record before the base is compared, unless retention or compaction has removed it.
    template <class Source, class Job>
    [[gnu::always_inline]] void take(const message& record, Source& from, const typed_job<Job>& job,
                                     live_partition& to, const live_context& in) {
        if (last_ && record.offset >= last_->last) {
            if (record.offset == last_->last && digest_of(record.bytes) != last_->digest)
                return to.input_changed("the last record that was counted has other bytes");
            last_.reset();
        }
        if (record.offset < to.state().at().offset) return;
        is_in_place_ = to.process(job, record, in, [&]() -> std::string {
            if constexpr (requires { from.place(p_, record.offset); })
                return from.place(p_, record.offset);
            else
                return {};
        });
    }

    // What else the source knows.
    template <class Source>
    void survey([[maybe_unused]] Source& from, live_partition& to, const live_context& in) {
        next_survey_ = in.now + std::chrono::milliseconds(250);
        if constexpr (changing_source<Source>)
            to.forget_files(in, [&](std::uint64_t file) { return from.is_gone(p_, file); });
        if constexpr (requires { from.bytes_behind(p_); }) {
            lag_ = from.bytes_behind(p_);
        } else if constexpr (requires { from.end_offset(p_); }) {
            if (const std::optional<std::uint64_t> end = from.end_offset(p_))
                lag_ = *end - (std::min)(*end, to.state().at().offset);
        }
        if (to.has_ended()) lag_ = 0;
    }

    std::uint32_t p_;
    bool is_in_place_ = false;
    std::optional<position> last_;
    gossip::time_point next_survey_{};
    std::optional<std::uint64_t> lag_;
};

} // namespace joinery::stream::detail
