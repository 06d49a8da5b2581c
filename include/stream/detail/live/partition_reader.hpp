// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../live_source.hpp"
#include "live_partition.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace joinery::stream::detail {

/// A source that can follow a polled record with up to `most` more of the same file, without a poll
/// for each. It returns null, or a cursor such as extras::detail::log_block.
template <class S>
concept block_source =
    requires(S& from, std::uint32_t p, std::size_t most) { open_record_block(from, p, most); };

/// Feeds a live_partition from its source: seeks, verifies the input and polls records.
///
/// State      whether the source is at the partition's position; the record to verify; the lag.
class partition_reader {
public:
    /// After an earlier owner has found another input, only the last record that was counted lets
    /// the partition go on. Its absence no longer passes for retention or compaction.
    explicit partition_reader(std::uint32_t p, bool needs_last_record = false)
        : p_(p), needs_last_record_(needs_last_record) {}

    /// Reads some records, and ends the batch if it is due. Returns whether there may be more.
    /// Blocks grow with the `calls` before this one in the same turn. A job that has had time for
    /// many is fast, so a long block delays the end of the turn by a quarter at most.
    template <live_source Source, class Job>
    bool feed(Source& input, const typed_job<Job>& job, live_partition& owner,
              const live_context& in, std::size_t calls) {
        if constexpr (requires { input.log_of(p_); })
            if (owner.needs_preview()) return preview(input, owner, in);
        const std::size_t doublings =
            block_source<Source> ? std::min<std::size_t>(calls / 8, 4) : 0;
        bool is_exhausted = false;
        for (std::size_t left = owner.prepare(in) ? 64U << doublings : 0;
             left > 0 && owner.accepts_records(in) && !is_exhausted;) {
            if (is_positioned_)
                is_exhausted = !read(input, job, owner, in, left);
            else
                seek(input, owner, in);
        }
        bool is_caught_up = false;
        if (is_exhausted && input.ended(p_)) {
            if (last_) owner.input_changed("it ends before the last record that was counted");
            report_loss(input, owner, in);
            owner.end(in);
        } else if constexpr (requires { input.caught_up(p_); }) {
            is_caught_up = is_exhausted && input.caught_up(p_);
        }
        constexpr bool confirms = requires { input.caught_up(p_); };
        has_caught_up_ = has_caught_up_ || is_caught_up || (is_exhausted && !confirms);
        if (is_exhausted) stale_until_ = in.now;
        if (polled_ == in.now && (in.now >= next_listing_ || (is_exhausted && !is_list_fresh_)))
            list_logs(input, owner, in);
        if (is_positioned_ && in.now >= next_metadata_) poll_metadata(input, owner, in);
        owner.mark_if_due(in, is_caught_up);
        return !is_exhausted && owner.prepare(in);
    }

    /// Offsets or bytes behind the end of the input, if the source can tell.
    const std::optional<std::uint64_t>& lag() const { return lag_; }
    bool is_positioned() const { return is_positioned_; }
    /// Whether it has been at the end of what the source had.
    bool has_caught_up() const { return has_caught_up_; }

private:
    static constexpr std::chrono::milliseconds metadata_interval{250};
    static constexpr const char* last_is_missing = "the last record that was counted is missing";

    template <class Source>
    void seek(Source& input, live_partition& owner, [[maybe_unused]] const live_context& in) {
        const position& at = owner.state().at();
        if constexpr (requires { input.set_rules(p_, owner.rules()); })
            input.set_rules(p_, owner.rules());
        generation_ = 0;
        check_generation(input, owner);
        is_first_ = true;
        if constexpr (requires { requires Source::has_stable_metadata; }) owner.digest_metadata();
        if constexpr (changing_source<Source>) {
            input.resume(p_, resume_point{at.offset, owner.state().files(), owner.files_to_replay(),
                                          owner.rules(), in.bookmarks});
        } else {
            last_ = at.last < at.offset ? std::optional(at) : std::nullopt;
            input.seek(p_, at.last);
        }
        is_positioned_ = true;
    }

    // Takes the place of feed until the input ends, and then goes back to the owner's position.
    template <class Source>
    [[gnu::noinline]] bool preview(Source& input, live_partition& owner, const live_context& in) {
        owner.mark_if_due(in, false);
        if (!owner.accepts_records(in)) return false;
        if (!std::exchange(has_begun_preview_, true)) {
            owner.begin_preview(in);
            seek(input, owner, in);
            return true;
        }
        try {
            for (int left = 64; const auto next = poll_message(input, p_);) {
                owner.preview(*next, in);
                if (--left == 0) return true;
            }
            if (!input.ended(p_)) return false;
            owner.end_preview(in);
            is_positioned_ = false;
        } catch (const records_lost&) { // the second reading reports this, and the next
        } catch ([[maybe_unused]] const unreadable_record& bad) {
            if constexpr (!changing_source<Source>) input.seek(p_, bad.offset() + 1);
        } catch (const input_changed& changed) {
            owner.input_changed(changed.what());
        }
        return true;
    }

    // A source may know its generation only once its server has responded.
    template <class Source>
    void check_generation([[maybe_unused]] Source& input, [[maybe_unused]] live_partition& owner) {
        if constexpr (requires { input.generation(p_); })
            if (generation_ == 0) owner.generation(generation_ = input.generation(p_));
    }

    // Reads up to `left` records, until the owner pauses or a seek is needed. False if the source
    // has none at the moment.
    template <class Source, class Job>
    bool read(Source& input, const typed_job<Job>& job, live_partition& owner,
              const live_context& in, std::size_t& left) {
        // After a pause, the source's buffered records come before its next look at the files.
        if (const auto before = std::exchange(polled_, in.now);
            before && in.now > *before + std::chrono::seconds(1))
            stale_until_ = in.now + metadata_interval;
        try {
            do {
                --left;
                std::optional<message> next = poll_message(input, p_);
                if (!next) return false;
                next->job_clock = &owner.clock();
                take(*next, input, job, owner, in);
                if constexpr (block_source<Source>) left -= read_block(input, job, owner, in, left);
            } while (left > 0 && is_positioned_ && owner.accepts_more(in));
        } catch (const records_lost& gone) {
            take_loss(gone, owner, in);
        } catch (const unreadable_record& bad) {
            take_unreadable(bad, input, job, owner, in);
        } catch (const input_changed& changed) {
            if (changing_source<Source> && is_reachable(input))
                is_positioned_ = !owner.cannot_replay(changed.what(), in);
            else
                owner.input_changed(changed.what());
        }
        return true;
    }

    // A source that cannot get at its files, as with wrong patterns, has not lost them.
    template <class Source>
    bool is_reachable([[maybe_unused]] Source& input) const {
        if constexpr (requires { input.is_unreachable(p_); }) return !input.is_unreachable(p_);
        return true;
    }

    void take_loss(const records_lost& gone, live_partition& owner, const live_context& in) {
        if (last_ && gone.first() <= last_->last && last_->last < gone.end()) {
            if (needs_last_record_) return owner.input_changed(last_is_missing);
            last_.reset();
        }
        is_positioned_ = owner.lost(gone.first(), gone.end(), in);
    }

    // Returns the number of records.
    template <class Source, class Job>
    std::size_t read_block(Source& input, const typed_job<Job>& job, live_partition& owner,
                           const live_context& in, std::size_t most) {
        most = wire::as_size(std::min<std::uint64_t>(most, owner.block_room()));
        auto* const block = most > 0 ? open_record_block(input, p_, most) : nullptr;
        if (block == nullptr) return 0;
        message& record = block->record();
        record.job_clock = &owner.clock();
        const std::uint64_t polled = record.offset;
        owner.process_block(job, *block, in, [&] { return place_of(record, input); });
        return wire::as_size(record.offset - polled);
    }

    template <class Source, class Job>
    [[gnu::noinline]] void take_unreadable(const unreadable_record& bad, Source& input,
                                           const typed_job<Job>& job, live_partition& owner,
                                           const live_context& in) {
        message record{bad.offset()};
        record.problem = *bad.what() == '\0' ? "unreadable" : bad.what();
        take(record, input, job, owner, in);
        if constexpr (!changing_source<Source>) input.seek(p_, bad.offset() + 1);
    }

    // The last record before the base is compared, unless retention or compaction has removed it.
    template <class Source>
    [[gnu::noinline]] void verify(const message& record, Source& input, live_partition& owner) {
        if (std::exchange(is_first_, false)) check_generation(input, owner);
        if (!last_ || record.offset < last_->last) return;
        const position last = *last_;
        last_.reset();
        if (record.offset == last.last) {
            const std::uint64_t digest = digest_of(record.bytes);
            if (last.digest != digest && last.digest != digest + metadata_digest(record))
                owner.input_changed("the last record that was counted has other bytes");
            needs_last_record_ = false;
        } else if (needs_last_record_) {
            owner.input_changed(last_is_missing);
        } else if constexpr (requires { input.keeps_records(p_); }) {
            if (input.keeps_records(p_)) owner.input_changed(last_is_missing);
        }
    }

    template <class Source, class Job>
    [[gnu::always_inline]] void take(const message& record, Source& input,
                                     const typed_job<Job>& job, live_partition& owner,
                                     const live_context& in) {
        if (is_first_ || last_) [[unlikely]] {
            verify(record, input, owner);
            if (!owner.accepts_records(in)) return;
        }
        if (record.offset < owner.state().at().offset) return;
        if constexpr (requires { input.log_of(p_); })
            if (owner.begins_file(record)) [[unlikely]]
                enter_log(record, input, owner, in);
        is_positioned_ = owner.process(job, record, in, [&] { return place_of(record, input); });
    }
    template <class Source>
    std::string place_of([[maybe_unused]] const message& record, [[maybe_unused]] Source& input) {
        if constexpr (requires { input.place(p_, record.offset); })
            return input.place(p_, record.offset);
        return {};
    }

    template <class Source>
    [[gnu::noinline]] void enter_log(const message& record, Source& input, live_partition& owner,
                                     const live_context& in) {
        const std::uint64_t log = input.is_unordered(p_) ? log_run::unordered : input.log_of(p_);
        if (!owner.enter_log(record.offset, log, in)) return;
        list_logs(input, owner, in);
        is_list_fresh_ = false; // it has this log as unread
    }
    template <class Source>
    void list_logs([[maybe_unused]] Source& input, [[maybe_unused]] live_partition& owner,
                   const live_context& in) {
        next_listing_ = in.now + metadata_interval;
        is_list_fresh_ = in.now >= stale_until_;
        if constexpr (requires { input.log_of(p_); })
            if (const std::uint64_t next =
                    owner.update_logs(input.list_logs(p_), is_list_fresh_, in))
                input.prefer_log(p_, next);
    }
    template <class Source>
    void report_loss([[maybe_unused]] Source& input, [[maybe_unused]] live_partition& owner,
                     [[maybe_unused]] const live_context& in) {
        if constexpr (requires { input.poll_loss(p_); })
            owner.report_loss(in, [&] { return input.poll_loss(p_); });
    }

    // Polls the generation, losses, the start, deleted files and lag.
    template <class Source>
    void poll_metadata(Source& input, live_partition& owner, const live_context& in) {
        next_metadata_ = in.now + metadata_interval;
        check_generation(input, owner);
        report_loss(input, owner, in);
        if constexpr (requires { input.start_bookmark(p_); })
            if (const auto start = input.start_bookmark(p_)) owner.keep_start(*start, in);
        if constexpr (changing_source<Source>)
            owner.forget_files(in, [&](std::uint64_t file) { return input.is_gone(p_, file); });
        if constexpr (requires { input.bytes_behind(p_); }) {
            lag_ = input.bytes_behind(p_);
        } else if constexpr (requires { input.end_offset(p_); }) {
            lag_ = input.end_offset(p_);
            if (lag_) *lag_ -= (std::min)(*lag_, owner.state().at().offset);
        }
        if (owner.has_ended()) lag_ = 0;
    }

    std::uint32_t p_;
    bool needs_last_record_;
    bool is_positioned_ = false;
    bool has_begun_preview_ = false;
    bool has_caught_up_ = false;
    bool is_first_ = false; ///< no record has come since the seek
    bool is_list_fresh_ = false;
    std::uint64_t generation_ = 0;
    std::optional<position> last_;
    std::optional<gossip::time_point> polled_;
    gossip::time_point stale_until_{}; ///< the source's list of logs may be old until then
    gossip::time_point next_listing_{};
    gossip::time_point next_metadata_{};
    std::optional<std::uint64_t> lag_;
};

} // namespace joinery::stream::detail
