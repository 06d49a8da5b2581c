// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../shared/live_key.hpp"
#include "../text/program_fault.hpp"
#include "../worker/job_checkpoint.hpp"
#include "job_port.hpp"
#include "log_clocks.hpp"
#include "typed_job.hpp"
#include "value_codec.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

inline std::uint64_t digest_of(std::string_view record) {
    return wire::content_hash64(std::as_bytes(std::span(record)));
}

/// What key and timestamp add to the digest of a record.
inline std::uint64_t metadata_digest(const message& record) {
    const auto time = record.timestamp.value_or(start_of_time).time_since_epoch().count();
    return wire::mix(digest_of(record.key), static_cast<std::uint64_t>(time));
}

/// The state of a partition of a live job.
///
/// Invariant  it is a function of a checkpoint, the records since then and the marks that end their
///            batches, and so are its root and the bytes of its checkpoints.
/// Cost       a record: that of the job; a checkpoint: what has changed, and all of it once the
///            increments have replaced half as much.
template <class = void> // so that only a program with a worker compiles it
class basic_partition_state {
public:
    /// The result of ending a batch.
    struct result {
        std::shared_ptr<step_head> step; ///< with the batch's output alone
        std::optional<job_checkpoint> checkpoint;
    };
    /// Why a record became a dead letter.
    struct rejection {
        dead_reason reason;
        std::string detail;
        bool is_fatal = false; ///< the program is at fault, so skip_bad does not apply
    };

    basic_partition_state(const job_port& job, const track& which, const state_settings& settings)
        : rows_(job.make_rows(settings)),
          clocks_(job.windows()),
          track_(which),
          rules_(settings.rules),
          skip_bad_(settings.skip_bad) {
        clocks_.current().rules = rules_;
    }

    /// A copy shares the rows of its original until this is called.
    void detach(rows_port::copy_function copy) { rows_ = copy(*rows_); }

    /// Restores a checkpoint from its chain, which may be of another line. False if it is
    /// unreadable.
    bool restore(std::span<const job_checkpoint* const> chain) {
        const checkpoint_header& head = chain.back()->head();
        for (const job_checkpoint* each : chain) {
            const bool is_image = each == chain.front();
            const auto payload = is_image ? each->image() : each->increment();
            wire::reader r(payload, limits_for(payload));
            if (is_live(head.track.line)) read_head(r);
            if (!r.ok() || !rows_->restore(r.ahead(), is_image)) return false;
        }
        if (!is_live(head.track.line)) at_ = {head.at.offset, head.at.last, head.at.digest, 0};
        if (head.track == track_) {
            checkpoint_ = {head.at.offset, chain.back()->root()};
            image_bytes_ = head.whole;
            grown_ = head.grown;
        } else {
            root_ = {};
        }
        return true;
    }
    /// Sets the number of the last mark.
    void continue_after(std::uint64_t number) { number_ = number; }
    /// Skips lost input. Takes a new actor, since the dots used for that input are unknown.
    void restart(const live_key::restart& from) {
        skip_to(from.offset);
        files_.clear();
        for (const bookmark& each : from.files) files_[each.file] = each;
        actor_ = number_ + 1;
    }

    /// Continues at `key` with the rows that an inexact replay has left. The next mark must be no
    /// checkpoint: the following one claims to continue it, and so contradicts no earlier one.
    void adopt(const live_key& key) {
        at_ = {key.at.offset, key.at.last, key.at.digest, 0};
        root_ = key.root;
        clocks_.end_batch(key.watermark);
        actor_ = number_ + 1;
        checkpoint_ = {number_ + 1, root_};
        needs_image_ = true;
    }
    /// For a source with has_stable_metadata.
    void digest_metadata() { digests_metadata_ = rules_ != job_rules::v0_3; }

    void begin_batch(timestamp clock) { clocks_.current().clock = clock; }
    /// Goes back to the position at which the open batch began. False if the rows cannot.
    bool drop_batch(const position& begin) {
        if (!rows_->drop_batch()) return false;
        at_ = {begin.offset, begin.last, begin.digest, 0};
        input_ = rejections_ = 0;
        return true;
    }
    /// Processes a record. A bad one changes nothing, unless skip_bad is set.
    template <class Job>
    [[gnu::always_inline]] std::optional<rejection> process(const typed_job<Job>& job,
                                                            const message& record) {
        std::optional<rejection> rejected = apply(job, record, [] { return false; });
        pass(record, rejected);
        return rejected;
    }
    /// Processes `rows`, a prefix of block.rows(), and stops at the first rejected one. Leaves
    /// block.record() at the row where it stopped, and adds the earlier rows' sizes to `bytes`.
    template <class Job, class Block>
    [[gnu::always_inline]] std::optional<rejection>
    process_rows(const typed_job<Job>& job, Block& block, auto rows, std::size_t& bytes) {
        const message& record = block.record();
        const std::uint64_t first = record.offset;
        std::optional<rejection> rejected =
            apply(job, record, [&block, row = rows.data(), last = &rows.back()]() mutable {
                if (row == last) return false;
                block.enter(++row);
                return true;
            });
        if (record.offset != first)
            bytes += pass_rows(rows.first(wire::as_size(record.offset - first)), record);
        pass(record, rejected);
        return rejected;
    }
    /// A lower bound of the times that an unordered record will add at, whichever record precedes
    /// it. Nothing if it is bad or adds nothing.
    std::optional<timestamp> least_time(const job_port& job, message record, timestamp now) {
        if (!record.problem.empty()) return std::nullopt;
        // Without a previous record, a local time that occurs twice is taken for the earlier one.
        event_clock alone{
            .windows = windows(), .clock = now, .ceiling = start_of_time, .rules = rules_};
        record.job_clock = &alone;
        try {
            return rows_->least_time(job, record, now);
        } catch (const std::bad_alloc&) {
            throw;
        } catch (...) {
            return std::nullopt;
        }
    }
    /// See rows_port::batch_rows.
    std::uint64_t batch_rows(std::uint64_t records) const { return rows_->batch_rows(records); }
    /// Skips a gap in the input.
    void skip_to(std::uint64_t offset) { at_ = {offset, offset, 0, 0}; }

    /// Ends the batch. Throws what the job's fold throws.
    result end_batch(const job_port& job, const mark& boundary) {
        std::shared_ptr<step_head> step = job.make_step();
        const std::uint64_t digest = rows_->end_batch(
            job, crdt::replica_id::of(std::to_string(track_.partition), actor_), *step);
        clocks_.end_batch(boundary.floor);
        emitted_ = (std::max)(emitted_, boundary.emitted);
        if (has_droppable(emitted_)) {
            const std::uint64_t before = rows_->rows();
            rows_->drop_panes(emitted_ - reach());
            dropped_ += before - rows_->rows();
        }
        for (const bookmark& each : boundary.read) files_[each.file] = each;
        for (const std::uint64_t file : boundary.gone) files_.erase(file);
        ++number_;
        wire::writer w;
        root_.write(w);
        boundary.write(w);
        put_time(w, watermark());
        w.fixed64(digest);
        w.fixed64(std::exchange(rejections_, 0));
        if (rules_ != job_rules::v0_3) clocks_.write(w);
        root_ = wire::content_digest(w.bytes());
        input_ = 0;
        return {std::move(step), boundary.is_checkpoint ? checkpoint() : std::nullopt};
    }

    std::uint64_t number() const { return number_; }
    const position& at() const { return at_; }
    const wire::digest& root() const { return root_; }
    /// A digest of the records of this batch.
    std::uint64_t input() const { return input_; }
    const window_options& windows() const { return clocks_.current().windows; }
    timestamp watermark() const { return clocks_.watermark(); }
    log_clocks& clocks() { return clocks_; }
    const log_clocks& clocks() const { return clocks_; }
    timestamp clock() const { return clocks_.current().clock; }
    /// Whether a record has had a usable time since the last call.
    bool take_activity() { return std::exchange(clocks_.current().has_heard, false); }
    std::optional<std::string> take_warning() {
        const char* of_times = clocks_.current().warning;
        if (std::exchange(warned_, of_times) != of_times) return of_times;
        return rows_->take_warning();
    }
    /// About the size of a whole checkpoint.
    std::uint64_t size() const {
        const std::uint64_t rows = rows_->rows();
        const std::uint64_t kept =
            dropped_ == 0 ? image_bytes_
                          : image_bytes_ / (std::max)(rows + dropped_, dropped_) * rows;
        return (std::max)(kept, 16 * rows);
    }
    bool has_bookmark(std::uint64_t file) const { return files_.contains(file); }
    std::vector<bookmark> files() const {
        std::vector<bookmark> all;
        for (const auto& [file, read] : files_) all.push_back(read);
        return all;
    }

    /// Whether there is a pane whose last window ends by then.
    bool has_droppable(timestamp emitted) const {
        const auto first = rows_->pane_after(start_of_time);
        return first && *first <= emitted - reach();
    }
    /// Whether there is one whose last window ends later.
    bool has_undroppable(timestamp emitted) const {
        return emitted != end_of_time && rows_->pane_after(emitted - reach()).has_value();
    }
    /// The end of the first pane after `time`, if it ends by `sealed`.
    std::optional<timestamp> sealed_after(timestamp time, timestamp sealed) const {
        const auto next = rows_->pane_after(time);
        return next && *next <= sealed ? next : std::nullopt;
    }
    /// Whether no pane that ends after `time` was dropped.
    bool has_all_after(timestamp time) const { return time >= emitted_ - reach(); }
    sealed_pane pane(timestamp end, std::uint32_t shard, bool is_local) const {
        return rows_->pane(end, shard, is_local && windows().shards == 1);
    }

private:
    window_options::duration reach() const { return windows().reach(); }

    [[gnu::always_inline]] void pass(const message& record,
                                     const std::optional<rejection>& rejected) {
        if (rejected) [[unlikely]] {
            if (rejected->reason == dead_reason::bad && (!skip_bad_ || rejected->is_fatal)) return;
            rejections_ = wire::mix(rejections_ + record.offset, std::uint64_t(rejected->reason));
        }
        at_ = {record.offset + 1, record.offset, digest_of(record.bytes), 0};
        input_ = wire::mix(input_ + record.offset + at_.digest);
        if (digests_metadata_) at_.digest += metadata_digest(record);
    }
    // The same for the accepted rows right before `next`. Returns their bytes.
    [[gnu::noinline, gnu::flatten]] std::size_t pass_rows(auto rows, const message& next) {
        std::uint64_t offset = next.offset - rows.size(), input = input_, digest = 0;
        std::size_t bytes = 0;
        for (const auto& each : rows) {
            digest = digest_of(each.bytes);
            input = wire::mix(input + offset++ + digest);
            bytes += each.bytes.size();
        }
        input_ = input;
        at_ = {offset, offset - 1, digest + (digests_metadata_ ? metadata_digest(next) : 0), 0};
        return bytes;
    }

    // Calls the job, and again for as long as advance() moves `record` on.
    template <class Job, class Advance>
    [[gnu::always_inline]] std::optional<rejection> apply(const typed_job<Job>& job,
                                                          const message& record, Advance advance) {
        if (!record.problem.empty())
            return rejection{dead_reason::bad, std::string(record.problem)};
        try {
            rows_port& rows = *rows_;
            do {
                if (const auto rejected = job.process(rows, record, clocks_.current())) [[unlikely]]
                    return rejection{*rejected, {}};
            } while (advance());
            return std::nullopt;
        } catch (const std::bad_alloc&) {
            throw; // not the record's fault, and the next owner would count it
        } catch (const program_fault& thrown) {
            return rejection{dead_reason::bad, thrown.what(), true};
        } catch (const std::exception& thrown) {
            return rejection{dead_reason::bad, thrown.what()};
        } catch (...) {
            return rejection{dead_reason::bad, {}};
        }
    }

    std::optional<job_checkpoint> checkpoint() {
        checkpoint_header head;
        head.track = track_;
        head.at.offset = number_;
        head.first = checkpoint_.offset == 0;
        head.before = checkpoint_;
        wire::writer w;
        bool has_image =
            std::exchange(needs_image_, false) || head.first || 2 * dropped_ > rows_->rows();
        write_increment(w, !has_image);
        has_image = has_image || 2 * grown_ > image_bytes_;
        if (has_image) {
            grown_ = dropped_ = 0;
            w.clear();
            write_head(w);
            rows_->write_image(w);
            image_bytes_ = w.size();
        }
        head.whole = image_bytes_;
        head.grown = grown_;
        // Steps never come from checkpoints, so an image needs no increment beside it.
        auto made =
            job_checkpoint::read(has_image ? job_checkpoint::encode(head, {}, w.take())
                                           : job_checkpoint::encode(head, w.bytes(), std::nullopt));
        checkpoint_ = {number_, made->root()};
        return made;
    }

    void write_increment(wire::writer& w, bool is_needed) {
        write_head(w);
        const std::size_t new_rows = rows_->write_increment(w, is_needed);
        image_bytes_ += new_rows; // an image would have these bytes, too
        grown_ += w.size() - new_rows;
    }

    void write_head(wire::writer& w) const {
        at_.write(w);
        root_.write(w);
        const event_clock& time = clocks_.current();
        for (const timestamp each : {time.watermark, time.previous, emitted_}) put_time(w, each);
        w.varint(actor_);
        w.varint(dropped_);
        put_bookmarks(w, files());
        if (rules_ != job_rules::v0_3) clocks_.write(w);
    }
    void read_head(wire::reader& r) {
        at_.read(r);
        root_.read(r);
        event_clock& time = clocks_.current();
        for (timestamp* each : {&time.watermark, &time.previous, &emitted_}) *each = get_time(r);
        actor_ = r.varint();
        dropped_ = r.varint();
        files_.clear();
        for (const bookmark& each : get_bookmarks(r)) files_[each.file] = each;
        if (rules_ != job_rules::v0_3) clocks_.read(r);
    }

    std::shared_ptr<rows_port> rows_;
    log_clocks clocks_;
    track track_;
    job_rules rules_;
    const char* warned_ = nullptr;
    bool skip_bad_;
    bool digests_metadata_ = false;
    bool needs_image_ = false;
    position at_; ///< without its generation
    std::map<std::uint64_t, bookmark> files_;
    std::uint64_t number_ = 0;
    wire::digest root_;
    timestamp emitted_ = start_of_time;
    std::uint64_t actor_ = 0; ///< its incarnation
    std::uint64_t input_ = 0;
    std::uint64_t rejections_ = 0;  ///< a digest of this batch's dead letters
    stable_cut checkpoint_;         ///< the last one of this line
    std::uint64_t image_bytes_ = 0; ///< of the last image, and of the rows that are new since then
    std::uint64_t grown_ = 0;       ///< the other bytes of the increments since then
    std::uint64_t dropped_ = 0;     ///< rows since then
};
using partition_state = basic_partition_state<>;

} // namespace joinery::stream::detail
