// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_step.hpp"
#include "../../progress.hpp"
#include "../shared/live_key.hpp"
#include "job_port.hpp"
#include "value_codec.hpp"
#include "window_digest.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

inline sink_key bytes_of(const shard_key& key) {
    wire::writer w;
    w.u8(live_key::format);
    key.write(w);
    return w.take();
}
inline std::optional<shard_key> read_shard_key(const sink_key& bytes) {
    shard_key key;
    if (bytes.empty()) return key;
    wire::reader r(bytes);
    if (r.u8() != live_key::format) return std::nullopt;
    key.read(r);
    return r.ok() && r.left() == 0 ? std::optional(key) : std::nullopt;
}

/// Emits the windows of one shard of the keys. It collects the sealed panes of all partitions, and
/// joins them into a step for the sink once every partition's watermark has passed the window's
/// end.
///
/// State      the shard's sink key; how far each partition's panes are fetched; the panes of the
///            next window, and about 8 MiB of later ones. None of it is checkpointed.
/// Invariant  a window is joined over all partitions that the preceding sink key includes.
template <class = void> // so that only a program with a worker compiles it
class basic_window_assembler {
public:
    /// `key` is `confirmed`, decoded. Its next keys have `digest`, which is that of the windows.
    basic_window_assembler(std::uint32_t shard, const window_options& windows, const shard_key& key,
                           sink_key confirmed, std::optional<std::uint64_t> digest = {})
        : shard_(shard),
          windows_(windows),
          digest_(digest ? *digest : digest_of(windows)),
          key_(key),
          confirmed_(std::move(confirmed)) {}

    /// How many partitions its windows are joined over.
    std::uint32_t partitions() const { return key_.partitions; }

    /// The time after which to fetch the partition's next pane; nullopt if none is needed now.
    std::optional<timestamp> next_request(std::uint32_t p, const partition_report& sealed) {
        if (!windows_.has_windows()) return std::nullopt;
        const timestamp first = (std::max)(key_.emitted - windows_.reach(), start_of_time);
        timestamp& fetched = fetched_until_.try_emplace(p, first).first->second;
        if (sealed.last_pane > fetched)
            return has_room(p) || fetched < next_end() ? std::optional(fetched) : std::nullopt;
        fetched =
            (std::max)(fetched, sealed.watermark == end_of_time ? end_of_time
                                                                : windows_.floor(sealed.watermark));
        return std::nullopt;
    }
    /// Adds a partition's first pane after `after`. False if it is not the requested one.
    bool add_pane(std::uint32_t p, timestamp after, timestamp end, sealed_pane pane) {
        const auto fetched = fetched_until_.find(p);
        if (fetched == fetched_until_.end() || fetched->second != after || end <= after)
            return false;
        if (windows_.zone == nullptr && windows_.floor(end) != end) return false;
        fetched->second = end;
        if (windows_.last_window_end(end) <= key_.emitted) return true;
        bytes_ += memory_of(pane);
        bytes_by_partition_[p] += memory_of(pane);
        panes_[end][p] = std::move(pane);
        return true;
    }

    /// Joins the complete windows into the next step, unless a step is pending. Returns false if a
    /// pane is unreadable; discard the assembler then.
    bool advance(const job_port& job, std::uint32_t partitions, std::uint32_t job_version) {
        if (pending_) return true;
        const shard_key before = key_;
        std::shared_ptr<step_head> next = job.make_step();
        if (partitions > key_.partitions)
            key_.partitions = partitions;
        else if (!join_windows(job, *next))
            return false;
        const bool sets_zones =
            key_.windows != digest_ || (windows_.has_zone() && key_.job_version != job_version);
        if (key_.partitions == 0 || (key_ == before && !sets_zones)) return true;
        key_.job_version = job_version;
        key_.windows = digest_;
        *next = {step_kind::commit, sink_slot::shard(shard_), confirmed_, bytes_of(key_), {}};
        if (!has_warned_) warning_ = job.warning_about(*next);
        has_warned_ = has_warned_ || warning_.has_value();
        pending_ = std::move(next);
        return true;
    }
    /// The job's first warning about a window, once.
    std::optional<std::string> take_warning() { return std::exchange(warning_, std::nullopt); }

    std::shared_ptr<const step_head> next_step() const { return pending_; }
    /// Handles the sink's response. False if another owner has written; discard the assembler then.
    bool sink_has(const sink_key& key) {
        if (!pending_ || key != pending_->to) return key == confirmed_;
        confirmed_ = key;
        pending_.reset();
        return true;
    }
    std::size_t bytes() const { return bytes_; }

private:
    static constexpr std::size_t read_ahead = std::size_t{4} << 20U;
    static constexpr std::size_t pane_overhead = 256;
    static constexpr std::size_t max_windows = 256; ///< of one step

    // A table stays in its partition anyway.
    static std::size_t memory_of(const sealed_pane& pane) {
        return pane.bytes.size() + pane_overhead;
    }
    // Each partition is sure of its share. If one could take all, a step would have one window.
    bool has_room(std::uint32_t p) {
        return bytes_ < read_ahead ||
               bytes_by_partition_[p] < read_ahead / (std::max)(key_.partitions, 1U);
    }

    // The end of the first window that contains a fetched pane.
    timestamp next_end() const {
        if (panes_.empty()) return end_of_time;
        const timestamp first = panes_.begin()->first;
        if (windows_.size == windows_.pane()) return first;
        return windows_.pane_end((std::max)(key_.emitted, first - window_options::duration(1)));
    }

    bool join_windows(const job_port& job, step_head& into) {
        if (key_.partitions == 0 || fetched_until_.size() < key_.partitions) return true;
        timestamp sealed = end_of_time;
        for (const auto& [p, time] : fetched_until_) sealed = (std::min)(sealed, time);
        std::size_t joined = 0; // bytes
        std::optional<std::size_t> count = 0;
        while (!panes_.empty() && next_end() <= sealed && *count < max_windows &&
               joined < read_ahead) {
            const timestamp end = next_end();
            count =
                job.join(windows_.window_start(end), end, shard_, panes_until(end, joined), into);
            if (!count) return false;
            key_.emitted = end;
            for (; !panes_.empty() && windows_.last_window_end(panes_.begin()->first) <= end;
                 panes_.erase(panes_.begin()))
                for (const auto& [p, pane] : panes_.begin()->second) {
                    bytes_ -= memory_of(pane);
                    bytes_by_partition_[p] -= memory_of(pane);
                }
        }
        if (panes_.empty() && sealed == end_of_time) key_.emitted = end_of_time;
        return true;
    }

    // By partition, and then by time. Adds their bytes to `size`.
    std::vector<pane_view> panes_until(timestamp end, std::size_t& size) const {
        std::map<std::pair<std::uint32_t, timestamp>, const sealed_pane*> sorted;
        for (auto at = panes_.begin(); at != panes_.end() && at->first <= end; ++at)
            for (const auto& [p, pane] : at->second) sorted[{p, at->first}] = &pane;
        std::vector<pane_view> all;
        for (const auto& [place, pane] : sorted) {
            all.push_back({pane->bytes, pane->table.get(), pane->seed});
            size += pane->size();
        }
        return all;
    }

    std::uint32_t shard_;
    window_options windows_;
    std::uint64_t digest_;
    shard_key key_; ///< of the pending step, if there is one
    sink_key confirmed_;
    std::shared_ptr<const step_head> pending_;
    std::map<std::uint32_t, timestamp> fetched_until_;
    std::map<timestamp, std::map<std::uint32_t, sealed_pane>> panes_;
    std::size_t bytes_ = 0;
    std::map<std::uint32_t, std::size_t> bytes_by_partition_;
    std::optional<std::string> warning_;
    bool has_warned_ = false;
};
using window_assembler = basic_window_assembler<>;

} // namespace joinery::stream::detail
