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
            report_loss(from, to, in);
            to.end(in);
        } else if constexpr (requires { from.caught_up(p_); }) {
            is_caught_up = is_dry && from.caught_up(p_);
        }
        constexpr bool confirms = requires { from.caught_up(p_); };
        has_caught_up_ = has_caught_up_ || is_caught_up || (is_dry && !confirms);
        if (is_dry) stale_until_ = in.now;
        if (polled_ == in.now && (in.now >= next_listing_ || (is_dry && !is_list_fresh_)))
            list_logs(from, to, in);
        if (is_in_place_ && in.now >= next_survey_) survey(from, to, in);
        to.mark_if_due(in, is_caught_up);
        return !is_dry && to.prepare(in);
    }

    /// Offsets or bytes behind the end of the input, if the source can tell.
    const std::optional<std::uint64_t>& lag() const { return lag_; }
    /// Whether it has been at the end of what the source had.
    bool has_caught_up() const { return has_caught_up_; }

private:
    static constexpr std::chrono::milliseconds survey_every{250};

    template <class Source>
    void seek(Source& from, live_partition& to) {
        const position& at = to.state().at();
        generation_ = 0;
        ask_generation(from, to);
        is_first_ = true;
        if constexpr (requires { from.set_rules(p_, to.rules()); }) from.set_rules(p_, to.rules());
        if constexpr (requires { requires Source::has_stable_metadata; }) to.digest_metadata();
        if constexpr (changing_source<Source>) {
            from.resume(
                p_, resume_point{at.offset, to.state().files(), to.files_to_replay(), to.rules()});
        } else {
            last_ = at.last < at.offset ? std::optional(at) : std::nullopt;
            from.seek(p_, at.last);
        }
        is_in_place_ = true;
    }

    // A source may know it only once its server has answered.
    template <class Source>
    void ask_generation([[maybe_unused]] Source& from, [[maybe_unused]] live_partition& to) {
        if constexpr (requires { from.generation(p_); })
            if (generation_ == 0) to.generation(generation_ = from.generation(p_));
    }

    // Up to `left` records, while the owner takes them and the source is in place. False if the
    // source has nothing at the moment.
    template <class Source, class Job>
    bool read(Source& from, const typed_job<Job>& job, live_partition& to, const live_context& in,
              int& left) {
        // After a pause, the source's buffered records come before its next look at the files.
        if (const auto before = std::exchange(polled_, in.now);
            before && in.now > *before + std::chrono::seconds(1))
            stale_until_ = in.now + survey_every;
        try {
            do {
                --left;
                std::optional<message> next = poll_message(from, p_);
                if (!next) return false;
                next->job_clock = &to.clock();
                take(*next, from, job, to, in);
            } while (left > 0 && is_in_place_ && to.takes_more(in));
        } catch (const records_lost& gone) {
            if (last_ && gone.first() <= last_->last && last_->last < gone.end()) last_.reset();
            is_in_place_ = to.lost(gone.first(), gone.end(), in);
        } catch (const unreadable_record& bad) {
            take_unreadable(bad, from, job, to, in);
        } catch (const input_changed& changed) {
            if constexpr (changing_source<Source>)
                is_in_place_ = !to.cannot_repeat(changed.what(), in);
            else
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
    template <class Source>
    [[gnu::noinline]] void verify(const message& record, Source& from, live_partition& to) {
        if (std::exchange(is_first_, false)) ask_generation(from, to);
        if (!last_ || record.offset < last_->last) return;
        const position last = *last_;
        last_.reset();
        if (record.offset == last.last) {
            const std::uint64_t digest = digest_of(record.bytes);
            if (last.digest != digest && last.digest != digest + metadata_digest(record))
                to.input_changed("the last record that was counted has other bytes");
        } else if constexpr (requires { from.keeps_records(p_); }) {
            if (from.keeps_records(p_))
                to.input_changed("the last record that was counted is missing");
        }
    }

    template <class Source, class Job>
    [[gnu::always_inline]] void take(const message& record, Source& from, const typed_job<Job>& job,
                                     live_partition& to, const live_context& in) {
        if (is_first_ || last_) [[unlikely]] {
            verify(record, from, to);
            if (!to.takes(in)) return;
        }
        if (record.offset < to.state().at().offset) return;
        if constexpr (requires { from.log_of(p_); })
            if (to.begins_file(record)) [[unlikely]]
                enter_log(record, from, to, in);
        is_in_place_ = to.process(job, record, in, [&]() -> std::string {
            if constexpr (requires { from.place(p_, record.offset); })
                return from.place(p_, record.offset);
            else
                return {};
        });
    }

    template <class Source>
    [[gnu::noinline]] void enter_log(const message& record, Source& from, live_partition& to,
                                     const live_context& in) {
        const std::uint64_t log = from.is_unordered(p_) ? log_run::unordered : from.log_of(p_);
        if (!to.enter_log(record.offset, log, in)) return;
        list_logs(from, to, in);
        is_list_fresh_ = false; // it has this log as unread
    }
    template <class Source>
    void list_logs([[maybe_unused]] Source& from, [[maybe_unused]] live_partition& to,
                   const live_context& in) {
        next_listing_ = in.now + survey_every;
        is_list_fresh_ = in.now >= stale_until_;
        if constexpr (requires { from.log_of(p_); })
            if (const std::uint64_t next = to.update_logs(from.list_logs(p_), is_list_fresh_, in))
                from.prefer_log(p_, next);
    }
    template <class Source>
    void report_loss([[maybe_unused]] Source& from, [[maybe_unused]] live_partition& to,
                     [[maybe_unused]] const live_context& in) {
        if constexpr (requires { from.poll_loss(p_); })
            to.report_loss(in, [&] { return from.poll_loss(p_); });
    }

    // What else the source knows.
    template <class Source>
    void survey(Source& from, live_partition& to, const live_context& in) {
        next_survey_ = in.now + survey_every;
        ask_generation(from, to);
        report_loss(from, to, in);
        if constexpr (changing_source<Source>)
            to.forget_files(in, [&](std::uint64_t file) { return from.is_gone(p_, file); });
        if constexpr (requires { from.bytes_behind(p_); }) {
            lag_ = from.bytes_behind(p_);
        } else if constexpr (requires { from.end_offset(p_); }) {
            lag_ = from.end_offset(p_);
            if (lag_) *lag_ -= (std::min)(*lag_, to.state().at().offset);
        }
        if (to.has_ended()) lag_ = 0;
    }

    std::uint32_t p_;
    bool is_in_place_ = false;
    bool has_caught_up_ = false;
    bool is_first_ = false; ///< no record has come since the seek
    bool is_list_fresh_ = false;
    std::uint64_t generation_ = 0;
    std::optional<position> last_;
    std::optional<gossip::time_point> polled_;
    gossip::time_point stale_until_{}; ///< the source's list of logs may be old until then
    gossip::time_point next_listing_{};
    gossip::time_point next_survey_{};
    std::optional<std::uint64_t> lag_;
};

} // namespace joinery::stream::detail
