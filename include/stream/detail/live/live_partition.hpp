// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "../shared/live_key.hpp"
#include "idle_logs.hpp"
#include "partition_state.hpp"
#include "replay.hpp"
#include "step_queue.hpp"
#include "unread_times.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The job, the clocks and the worker's mode, passed to each call of a live_partition.
struct live_context {
    const job_port& job;
    const worker_options& options;
    gossip::time_point now;
    timestamp clock;
    timestamp emitted;      ///< by all shards
    bool is_handing_over;   ///< to a new version, or because the process ends
    bool ends_soon = false; ///< once it has caught up, so it does not wait for `idle`
    const bookmarks_by_partition* bookmarks = nullptr;
};

/// A running partition of a live job. It replays the marks in the sink's key, and then processes
/// new records. Each batch ends with a mark, which yields a step for the sink and at times a
/// checkpoint.
///
/// State      the partition's state, the open batch, its newest key and the unconfirmed steps.
/// Invariant  it accepts a record only while it can make a mark, so an open batch can always end.
template <class = void> // so that only a program with a worker compiles it
class basic_live_partition {
public:
    using context = live_context;
    /// A checkpoint newer than the base, and the input offset of the base.
    struct newer_checkpoint {
        const job_checkpoint& checkpoint;
        std::uint64_t base_offset;
    };

    /// `from` is at the base of `key`, or at `newer`. A key without marks begins a line: the first
    /// mark follows at once, with its watermark, and with `lost` as a dead letter.
    basic_live_partition(std::uint32_t p, partition_state from, live_key key, sink_key confirmed,
                         std::optional<missing_range> lost, const context& in,
                         const newer_checkpoint* newer = nullptr);

    /// See partition_state::detach.
    void detach(rows_port::copy_function copy) { state_.detach(copy); }

    const partition_state& state() const { return state_; }
    /// The clock that interprets the times in its records.
    event_clock& clock() { return state_.clocks().current(); }
    /// The file ranges that a file source must deliver first.
    std::vector<bookmark> files_to_replay() const;
    /// Checks the input's generation against the key; see source.
    void generation(std::uint64_t number);
    void digest_metadata() { state_.digest_metadata(); }
    job_rules rules() const { return key_.rules; }
    /// The records up to the newest step, without dead letters. Unknown for a job of release 0.3.
    std::optional<std::uint64_t> counted() const {
        return rules() == job_rules::v0_3 ? std::nullopt : std::optional(key_.counted);
    }

    /// Whether enter_log must be called before this record.
    bool begins_file(const message& record) const {
        return (batch_.read.empty() || batch_.read.back().file != record.bookmark.file) &&
               replay_.is_done();
    }
    /// The records from `offset` on are of this log. Returns whether update_logs is due.
    bool enter_log(std::uint64_t offset, std::uint64_t log, const context& in);
    /// See idle_logs::update. Returns the log that is best read next, or 0.
    std::uint64_t update_logs(std::vector<log_status> all, bool is_fresh, const context& in);
    /// The name of the log that holds the watermark back; empty unless there are several.
    std::string slowest_log() const;

    /// Whether unordered input has outgrown max_open_bytes. The reader then previews all the rest,
    /// and from then on each mark seals the panes for which no record is left.
    bool needs_preview() const { return needs_preview_; }
    /// Precondition of these three: accepts_records().
    void begin_preview(const context& in);
    void preview(const message& record, const context& in);
    void end_preview(const context& in);

    /// Whether it accepts records. Ends an expired batch first, so that no record is checked
    /// against a stale clock.
    bool prepare(const context& in) {
        if (batch_.since && in.now >= *batch_.since + in.options.emit_every) end_batch(in);
        return accepts_records(in) && (!replay_.is_done() || !has_backlog(in));
    }
    /// The same within one reading of the clock.
    bool accepts_records(const context& in) const {
        return !stopped_ && !has_ended_ && !awaits_base_ &&
               (!replay_.is_done() || (can_mark() && !in.is_handing_over));
    }

    /// The same right after a record. It is quick while the batch stays open.
    bool accepts_more(const context& in) const {
        return (batch_.since && !stopped_) || accepts_records(in);
    }

    /// Processes a record at or after state().at(); place() describes its location. Returns false
    /// if the source must deliver it again, which happens at the end of a replay.
    template <class Job, class Place>
    [[gnu::always_inline]] bool process(const typed_job<Job>& job, const message& record,
                                        const context& in, Place place) {
        if (!replay_.is_done()) [[unlikely]] {
            replay_until(record.offset, in);
            if (stopped_ || (replay_.is_done() && !accepts_records(in))) return false;
        }
        if (!replay_.is_done()) [[unlikely]]
            replay_record(job, record, in);
        else if (key_.watermark == end_of_time) [[unlikely]]
            input_changed("a record follows the end of the input; for an input that grows between "
                          "runs, use --until-caught-up in place of `complete`, and count again "
                          "with a new sink and new folders");
        else
            process_new(job, record, in, place);
        return true;
    }

    /// How many records may follow the last one in a block.
    std::uint64_t block_room() const {
        if (stopped_) return 0;
        return replay_.is_done() ? batch_.next_size_check - batch_.records : ~std::uint64_t{0};
    }
    /// Does what process would do for the records of a block, or the first ones; see block_source.
    template <class Job, class Block, class Place>
    void process_block(const typed_job<Job>& job, Block& block, const context& in, Place place) {
        const message& record = block.record();
        const auto follows = [&] { return state_.at().offset == record.offset + 1; };
        if (!replay_.is_done()) {
            while (!stopped_ && !replay_.is_done() && follows() && block.next())
                replay_record(job, record, in);
            block.consume();
        } else if (follows() && !begins_file(record)) {
            process_new_block(job, block, in, place);
        }
    }

    /// The offsets before `end` are gone, from `first` on. Returns as process does.
    bool lost(std::uint64_t first, std::uint64_t end, const context& in);

    /// A file source cannot replay a batch. Returns whether it should resume after that batch.
    bool cannot_replay(std::string why, const context& in);
    /// Turns what poll() returns into a dead letter; see poll_loss of a changing_source.
    template <class Poll>
    void report_loss(const context& in, Poll poll) {
        if (!replay_.is_done() || !accepts_records(in)) return;
        while (const std::optional<std::string> what = poll()) {
            open_batch(in);
            add_loss(state_.at().offset, *what);
        }
    }

    /// The input has ended permanently. Precondition: accepts_records().
    void end(const context& in);
    void input_changed(std::string why) {
        stop({stop_reason::input_changed, state_.at(), {}, {}}, std::move(why));
    }
    /// Stores the start_bookmark of a changing_source, unless it has that.
    void keep_start(const bookmark& start, const context& in) {
        if (!replay_.is_done() || !accepts_records(in) || state_.has_bookmark(start.file)) return;
        batch_.read.push_back(start);
        end_batch(in);
    }
    /// Drops the bookmarks for which is_gone(file) holds. The source forgets a file as it answers,
    /// so the mark is made at once, before that file can come back.
    template <class IsGone>
    void forget_files(const context& in, IsGone is_gone) {
        if (!replay_.is_done() || !accepts_records(in)) return;
        for (const bookmark& each : state_.files())
            if (batch_.gone.size() < 64 && is_gone(each.file)) batch_.gone.push_back(each.file);
        if (!batch_.gone.empty()) end_batch(in);
    }

    /// Makes the mark that is due, if one is. `is_caught_up`: see live_source.
    void mark_if_due(const context& in, bool is_caught_up);
    gossip::time_point next_deadline(const worker_options& options) const {
        return batch_.since && !stopped_ ? *batch_.since + options.emit_every
                                         : (gossip::time_point::max)();
    }

    std::shared_ptr<const step_head> next_step() const { return steps_.next(); }
    /// Handles the sink's response. False if another owner has written; discard the partition then.
    bool sink_has(const sink_key& key) { return steps_.sink_has(key); }
    /// The progress that the sink has confirmed; its number is 0 until the replay is done.
    const partition_report& report() const { return steps_.report(); }
    /// The checkpoints that the sink has confirmed, ready to be stored and replicated.
    std::vector<job_checkpoint> take_checkpoints();
    /// The checkpoints up to this mark are replicated and archived, so the base may advance.
    void set_stable(std::uint64_t number);

    /// The end and a shard's bytes of the first pane after `time`, if the sink has sealed it.
    std::optional<std::pair<timestamp, sealed_pane>> pane_after(timestamp time, std::uint32_t shard,
                                                                bool is_local) const {
        const auto end = state_.sealed_after(time, report().watermark);
        if (!end || !state_.has_all_after(time)) return std::nullopt;
        return std::pair(*end, state_.pane(*end, shard, is_local));
    }

    /// Its failure, reported only once the sink has confirmed all earlier steps.
    std::optional<partition_failure> stopped() const {
        return steps_.is_empty() ? stopped_ : std::nullopt;
    }
    const std::string& problem() const { return problem_; }
    bool has_ended() const { return has_ended_; }
    /// Whether nothing more is to be written before another version takes over.
    bool is_drained() const {
        return steps_.is_empty() && (stopped_ || (replay_.is_done() && is_at_checkpoint()));
    }
    std::vector<worker_event> take_events() { return std::exchange(events_, {}); }

private:
    static constexpr std::size_t marks_between_checkpoints = 32;
    static constexpr const char* version_advice =
        "if its code or options have changed, raise job_version";
    static constexpr std::size_t max_batch_bytes = std::size_t{16} << 20U;
    static constexpr std::uint64_t small_batch = 10'000; ///< below it, cut_every counts records

    struct batch {
        std::optional<gossip::time_point> since;
        std::uint64_t records = 0;
        std::uint64_t next_size_check = 0; ///< the batch cannot be full with fewer records
        std::size_t bytes = 0;
        std::vector<bookmark> read;
        std::vector<std::uint64_t> gone;
        std::vector<log_run> logs;
        std::vector<dead_letter> dead_letters;

        bool may_be_full() const { return records >= next_size_check || bytes >= max_batch_bytes; }
    };
    struct base {
        stable_cut checkpoint;
        std::uint64_t offset = 0;
    };

    std::size_t marks_after_base() const {
        return next_base_ ? wire::as_size(key_.number - next_base_->checkpoint.offset)
                          : key_.marks.size();
    }
    bool can_mark() const { return !steps_.is_full() && marks_after_base() < live_key::max_marks; }
    bool is_at_checkpoint() const { return !batch_.since && key_.marks.back().is_checkpoint; }
    bool is_checkpoint_due(const context& in) const {
        return dirty_since_ && in.now >= *dirty_since_ + in.options.checkpoint_every;
    }
    // Whether more than max_waiting sealed panes wait for their windows.
    bool has_backlog(const context& in) const;

    // Asks for a preview. If that has not helped, it warns or throws a source_failure.
    void limit_open_panes(const context& in);

    void open_batch(const context& in) {
        if (batch_.since) return;
        batch_.since = in.now;
        state_.begin_batch(in.clock);
    }

    template <class Job>
    [[gnu::noinline]] void replay_record(const typed_job<Job>& job, const message& record,
                                         const context& in) {
        const auto rejected = state_.process(job, record);
        if (state_.at().offset <= record.offset) // the job has changed, or skip_bad
            stop({stop_reason::two_results, key_.at, key_.root, {}}, rejected->detail);
        replay_until(state_.at().offset, in);
    }

    template <class Job, class Place>
    [[gnu::always_inline]] void process_new(const typed_job<Job>& job, const message& record,
                                            const context& in, Place place) {
        open_batch(in);
        if (auto rejected = state_.process(job, record)) [[unlikely]] {
            reject(record, std::move(*rejected), place(), in);
            if (stopped_) return;
        }
        if (const bookmark& read = record.bookmark; read.file != 0) {
            if (batch_.read.empty() || batch_.read.back().file != read.file) {
                batch_.read.push_back(read);
                batch_.next_size_check = 0;
            }
            batch_.read.back() = read;
        }
        batch_.bytes += record.bytes.size();
        ++batch_.records;
        if (batch_.may_be_full()) end_batch_if_full(in);
    }
    template <class Job, class Block, class Place>
    [[gnu::noinline]] void process_new_block(const typed_job<Job>& job, Block& block,
                                             const context& in, Place place) {
        const message& record = block.record();
        while (batch_.bytes < max_batch_bytes && block.next()) {
            const std::uint64_t first = record.offset;
            auto rows = block.rows();
            const std::string_view text(record.bytes.data(), rows.back().bytes.data());
            if (batch_.bytes + text.size() >= max_batch_bytes) rows = rows.first(1);
            auto rejected = state_.process_rows(job, block, rows, batch_.bytes);
            batch_.records += record.offset - first;
            if (rejected) [[unlikely]] {
                batch_.read.back() = block.consume_previous();
                block.consume();
                reject(record, std::move(*rejected), place(), in);
                if (stopped_) return;
            }
            batch_.bytes += record.bytes.size();
            ++batch_.records;
        }
        batch_.read.back() = block.consume();
        if (batch_.may_be_full()) end_batch_if_full(in);
    }
    [[gnu::noinline]] void end_batch_if_full(const context& in);

    [[gnu::noinline]] void reject(const message& record, partition_state::rejection why,
                                  std::string place, const context& in);
    void report_dead_letter(const dead_letter& last);
    std::string why_late() const;
    void record_activity(const context& in);
    void add_loss(const missing_range& gone);
    void add_loss(std::uint64_t offset, const std::string& what);
    void continue_after_loss(const missing_range& gone, const context& in);

    void replay_until(std::uint64_t offset, const context& in);
    bool has_other_zones() const;
    // Whether a mark since the last checkpoint has had records.
    bool has_records_since_checkpoint() const;

    // Precondition: can_mark().
    void end_batch(const context& in, timestamp floor = start_of_time, bool is_checkpoint = false);

    void advance_base();

    // If fold throws, the partition stops, at a checkpoint before this batch.
    void add_mark(const mark& next, batch done, const context& in);
    void add_step(const mark& next, partition_state::result made, batch done);

    partition_report make_report();

    // A fold that throws stops the partition.
    template <class F>
    void stop_on_throw(F f) {
        try {
            f();
        } catch (const std::bad_alloc&) {
            throw;
        } catch (const std::exception& thrown) {
            stop({stop_reason::bad_record, state_.at(), {}, {}}, thrown.what());
        } catch (...) {
            stop({stop_reason::bad_record, state_.at(), {}, {}}, {});
        }
    }
    void stop(const partition_failure& why, std::string problem);
    // Checkpoints first, so that a new version can continue from the failure.
    void stop_at_checkpoint(const partition_failure& why, std::string problem, const context& in);
    void push_event(worker_event_kind kind, std::string text);

    std::uint32_t partition_;
    partition_state state_;
    live_key key_; ///< of the newest step
    replay replay_;
    step_queue steps_;
    batch batch_;
    idle_logs logs_;
    std::vector<base> unstable_; ///< confirmed checkpoints newer than the base
    std::optional<base> next_base_;
    std::uint64_t base_offset_;
    timestamp last_pane_ = start_of_time;
    gossip::time_point last_activity_;              ///< the last record with a usable time
    std::optional<gossip::time_point> dirty_since_; ///< the first change since the last checkpoint
    std::array<std::uint64_t, dead_reasons> rejected_{}; ///< by this owner
    /// What has_backlog last counted for, since a partition that waits is asked in each turn.
    mutable std::optional<std::tuple<timestamp, timestamp, std::size_t>> backlog_at_;
    std::optional<unread_times> unread_; ///< incomplete while needs_preview_
    bool needs_preview_ = false;
    bool has_warned_of_size_ = false;
    bool is_unordered_ = false;
    bool awaits_base_ = false; ///< after a loss, until no replay has to cross it
    bool has_ended_ = false;
    std::optional<partition_failure> stopped_;
    std::string problem_;
    std::vector<worker_event> events_;
};
using live_partition = basic_live_partition<>;

} // namespace joinery::stream::detail

#ifndef JOINERY_COMPILED
#include "live_partition.ipp"
#endif
