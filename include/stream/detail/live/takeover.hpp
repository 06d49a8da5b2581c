// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../shared/live_key.hpp"
#include "../worker/archiver.hpp"
#include "../worker/checkpoint_index.hpp"
#include "../worker/cluster_view.hpp"
#include "live_partition.hpp"
#include "window_assembler.hpp"
#include "window_progress.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace joinery::stream::detail {

/// How long a state is missing before accept_loss gives it up.
inline gossip::duration loss_delay(const worker_options& options) { return 10 * options.patience; }

/// One attempt to take a partition over. The key in the sink names a base checkpoint and the marks
/// since then. attempt() restores that checkpoint, or a newer one, and returns a live_partition
/// that replays the remaining marks. live_run::take_over retries until the chain is local.
///
/// Invariant  a line replays only its own marks. It follows another line at a stable checkpoint.
template <class = void> // so that only a program with a worker compiles it
struct basic_takeover {
    /// With neither an owner nor a problem, try again later.
    struct result {
        std::optional<live_partition> owner = {};
        std::string problem = {};
        bool is_final = false; ///< a retry with the same key cannot succeed
    };

    const live_context& in;
    const progress& known;
    const checkpoint_index& index;
    archiver<>& archive;
    const cluster_view& cluster;
    track own;
    state_settings settings; ///< with the rules for a partition that has no live key
    bool may_lose;           ///< accept_loss is set, and the state has been missing for loss_delay
    bool may_wait;           ///< for another worker's checkpoint that saves the replay

    result attempt(const sink_key& bytes) {
        const std::optional<live_key> key = live_key::read(bytes);
        if (!key) return {{}, "its key in the sink cannot be read", true};
        if (is_live(key->line)) settings.rules = key->rules;
        if (own.line < key->line) return superseded_by(key->line);
        if (key->number < last_confirmed_mark())
            return {{},
                    "the sink lacks steps that it has confirmed; stop all workers, and restore the "
                    "sink and all folders from one backup (extras::job_tool), or count again with "
                    "a new sink and new folders"};
        if (is_live(key->line) && !has_same_shape(key->windows, digest_of(in.job.windows())))
            return {{}, other_windows, true};
        if (key->line != own.line) return in.is_handing_over ? result{} : begin_line(*key, bytes);

        if (awaits_last_checkpoint(*key)) return {};
        if (auto owner = from_newer_checkpoint(*key, bytes)) return {std::move(owner)};
        restored base = restore(key->base_line, key->base);
        if (base.is_pending()) return {};
        if (!base.state) return {{}, base.problem + advice, base.is_final};
        base.state->continue_after(key->number - key->marks.size());
        if (key->after_loss) base.state->restart(*key->after_loss);
        return {live_partition(own.partition, std::move(*base.state), *key, bytes, {}, in)};
    }

private:
    static constexpr const char* advice =
        "; restore a worker's folder, or the sink and all folders from one backup "
        "(extras::job_tool), or count again with a new sink and new folders, or give up its open "
        "windows and totals by a higher job_version with accept_loss";

    struct restored {
        std::optional<partition_state> state = {};
        std::string problem = {};
        bool is_final = false;

        bool is_pending() const { return !state && problem.empty(); }
    };

    bool has_worker_on(const line& which) const {
        return std::ranges::any_of(cluster.all(), [&](const cluster_view::member& each) {
            return is_live(which) ? each.info.line == which : !is_live(each.info.line);
        });
    }

    result superseded_by(const line& newer) const {
        if (has_worker_on(newer)) return {};
        return {{},
                "the sink has the output of job_version " + std::to_string(newer.number) +
                    "; raise job_version"};
    }

    // The newest mark that this worker knows the sink to have confirmed.
    std::uint64_t last_confirmed_mark() const {
        return (std::max)({report_of(known, own.partition).number, index.newest_offset(own),
                           known.stable(own).offset});
    }

    // `is_new`: it is to become a base, so the archive must have it.
    restored restore(const line& of, const stable_cut& at, bool is_new = false) const {
        partition_state state(in.job, own, settings);
        if (at.offset == 0) return {std::move(state)};
        const auto archived = archive.sync(index, {own.partition, of, at});
        if (!archived.loss.empty())
            return {{},
                    "no reachable worker has its checkpoint, nor the archive: " + archived.loss};
        if (archived.is_pending || (is_new && !archived.is_stored)) return {};
        const auto chain = index.chain({of, own.partition}, at.offset);
        if (chain.empty() || chain.back()->root() != at.root)
            return {{}, "no reachable worker has its checkpoint"};
        if (!state.restore(chain))
            return {{}, "its checkpoint holds other types than this job", true};
        return {std::move(state)};
    }

    // The sink has confirmed every indexed checkpoint, so even an unstable one can shorten a
    // replay.
    std::optional<live_partition> from_newer_checkpoint(const live_key& key,
                                                        const sink_key& bytes) const {
        const job_checkpoint* newest = index.newest_restorable(own, key.number);
        if (newest == nullptr || newest->offset() <= key.number - key.marks.size())
            return std::nullopt;
        partition_state state(in.job, own, settings);
        if (!state.restore(index.chain(own, newest->offset()))) return std::nullopt;
        state.continue_after(newest->offset());
        const live_partition::newer_checkpoint newer{*newest,
                                                     report_of(known, own.partition).base_offset};
        return live_partition(own.partition, std::move(state), key, bytes, {}, in, &newer);
    }
    // After a clean shutdown, the input before the last checkpoint may have been deleted.
    bool awaits_last_checkpoint(const live_key& key) const {
        if (!key.marks.back().is_checkpoint || !index.chain(own, key.number).empty()) return false;
        const bool is_claimed = std::ranges::any_of(cluster.claims_on(own), [&](const auto& each) {
            return each.claim.newest().offset == key.number;
        });
        if (may_wait && is_claimed) return true;
        return archive.sync(index, {own.partition, own.line, {key.number, {}}}).is_pending;
    }

    // A new partition starts once all shards include it, after the windows that they have emitted.
    std::optional<timestamp> first_watermark() const {
        const window_options windows = in.job.windows();
        timestamp greatest = start_of_time;
        for (std::uint32_t s = 0; windows.has_windows() && s < windows.shards; ++s) {
            const shard_key key = key_of(known, s);
            if (key.partitions <= own.partition) return std::nullopt;
            greatest = (std::max)(greatest, key.emitted);
        }
        return greatest;
    }

    // The state at the end of another line, which becomes the base of `next`.
    restored restore_predecessor(const live_key& last, live_key& next) const {
        next.base_line = last.line;
        if (!is_live(last.line)) return restore(last.line, last.base, true);
        if (!last.marks.back().is_checkpoint)
            return {{},
                    "job_version " + std::to_string(last.line.number) +
                        " did not end at a checkpoint; run it once more and end it by SIGTERM"};
        const track old{last.line, own.partition};
        const job_checkpoint* found = index.find(old, last.number);
        next.base = {last.number, found != nullptr ? found->root() : wire::digest{}};
        if (found != nullptr && known.stable(old).offset < last.number) return {};
        return restore(last.line, next.base, true);
    }

    // All partitions of a line have the zone rules that shard 0 has recorded for it.
    result begin_line(const live_key& last, const sink_key& bytes) const {
        const shard_key first = key_of(known, 0);
        const std::uint64_t digest = digest_of(in.job.windows(), settings.rules);
        if (decides_zones(first, own.line.number)) {
            if (!is_digest_of(first.windows, in.job.windows(), settings.rules))
                return {{},
                        has_same_shape(first.windows, digest) ? other_zone_rules : other_windows};
        } else if (in.job.windows().has_zone()) {
            if (first.job_version <= own.line.number) return {};
            return superseded_by(live_line(first.job_version));
        }
        return continue_predecessor(last, bytes);
    }

    result continue_predecessor(const live_key& last, const sink_key& bytes) const {
        live_key next = last;
        next.line = own.line;
        next.rules = settings.rules;
        const shard_key of_zones = key_of(known, 0);
        next.windows = decides_zones(of_zones, own.line.number)
                           ? of_zones.windows
                           : digest_of(in.job.windows(), settings.rules);
        next.marks.clear();
        next.after_loss.reset();
        if (!is_live(last.line)) {
            // A finite job's workers do not hand over, and keep pruning checkpoints.
            const auto first = first_watermark();
            if (has_worker_on(last.line) || !first) return {};
            next.watermark = *first;
        }
        restored base = restore_predecessor(last, next);
        std::optional<missing_range> lost;
        if (!base.state && (base.problem.empty() || has_worker_on(last.line))) return {};
        if (!base.state && !in.options.accept_loss)
            return {{}, base.problem + advice, base.is_final};
        if (!base.state && !may_lose) {
            const auto wait = std::chrono::ceil<std::chrono::seconds>(loss_delay(in.options));
            return {{},
                    base.problem + "; accept_loss waits " + std::to_string(wait.count()) +
                        " s for it, and then continues"};
        }
        if (!base.state) {
            next.base_line = last.base_line;
            next.base = last.base;
            base = restore(next.base_line, next.base);
            if (base.is_pending()) return {};
            if (!base.state) base = restore(next.base_line, next.base = {});
            lost = missing_range{base.state->at().offset, last.at.offset};
            next.after_loss = live_key::restart{last.at.offset, last.files};
            next.at.generation = 0;
        }
        base.state->continue_after(last.number);
        if (next.after_loss) base.state->restart(*next.after_loss);
        return {live_partition(own.partition, std::move(*base.state), std::move(next), bytes, lost,
                               in)};
    }
};
using takeover = basic_takeover<>;

} // namespace joinery::stream::detail
