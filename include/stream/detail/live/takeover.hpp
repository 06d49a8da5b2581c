// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_key.hpp"
#include "../worker/archiver.hpp"
#include "../worker/cut_shelf.hpp"
#include "../worker/holders.hpp"
#include "gatherer.hpp"
#include "live_partition.hpp"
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

/// One attempt to continue a partition from the key in the sink.
///
/// Invariant  a line replays only its own marks. It follows another line at a stable checkpoint.
template <class = void> // so that only a program with a worker compiles it
struct basic_takeover {
    /// No owner and no problem: it is waiting for something that is to come.
    struct result {
        std::optional<live_partition> owner = {};
        std::string problem = {};
        bool is_final = false; ///< only another key can change that
    };

    const live_context& in;
    const progress& known;
    const cut_shelf& shelf;
    archiver<>& archive;
    const holders& live_workers;
    track own;
    state_settings settings; ///< with the rules for a partition that has no live key
    bool may_lose;           ///< accept_loss is set, and the state has been missing for loss_delay
    bool may_wait;           ///< for another worker's checkpoint that saves the replay

    result from(const sink_key& bytes) {
        const std::optional<live_key> key = live_key::read(bytes);
        if (!key) return {{}, "its key in the sink cannot be read", true};
        if (is_live(key->line)) settings.rules = key->rules;
        if (own.line < key->line) return superseded_by(key->line);
        if (key->number < newest_number())
            return {{},
                    "the sink lacks steps that it has confirmed; stop all workers, and restore the "
                    "sink and all folders from one backup (extras::job_tool), or count again with "
                    "a new sink and new folders"};
        if (is_live(key->line) && !has_same_shape(key->windows, digest_of(in.job.windows())))
            return {{}, other_windows, true};
        if (key->line != own.line) return in.hands_over ? result{} : begin_line(*key, bytes);

        if (is_last_checkpoint_coming(*key)) return {};
        if (auto owner = from_newer_checkpoint(*key, bytes)) return {std::move(owner)};
        restored base = restore(key->base_line, key->base);
        if (base.is_coming()) return {};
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
        std::optional<marked_state> state = {};
        std::string problem = {};
        bool is_final = false;

        bool is_coming() const { return !state && problem.empty(); }
    };

    bool runs(const line& which) const {
        return std::ranges::any_of(live_workers.all(), [&](const holders::holder& each) {
            return is_live(which) ? each.info.line == which : !is_live(each.info.line);
        });
    }

    result superseded_by(const line& newer) const {
        if (runs(newer)) return {};
        return {{},
                "the sink has the output of job_version " + std::to_string(newer.number) +
                    "; raise job_version"};
    }

    // Of the marks that a sink has confirmed, as far as this worker knows.
    std::uint64_t newest_number() const {
        std::uint64_t number = report_of(known, own.partition).number;
        if (const auto row = shelf.rows().find(own); row != shelf.rows().end())
            number = (std::max)(number, row->second.rbegin()->first);
        return (std::max)(number, known.stable(own).offset);
    }

    // `is_new`: it is to become a base, so the archive must have it.
    restored restore(const line& of, const stable_cut& at, bool is_new = false) const {
        marked_state made(in.job, own, settings);
        if (at.offset == 0) return {std::move(made)};
        const auto archived = archive.sync(shelf, {own.partition, of, at});
        if (!archived.loss.empty())
            return {{},
                    "no reachable worker has its checkpoint, nor the archive: " + archived.loss};
        if (archived.is_coming || (is_new && !archived.is_stored)) return {};
        const auto chain = shelf.chain({of, own.partition}, at.offset);
        if (chain.empty() || chain.back()->root() != at.root)
            return {{}, "no reachable worker has its checkpoint"};
        if (!made.restore(chain))
            return {{}, "its checkpoint holds other types than this job", true};
        return {std::move(made)};
    }

    // The sink has confirmed each checkpoint on a shelf, so it need not be stable to save a replay.
    std::optional<live_partition> from_newer_checkpoint(const live_key& key,
                                                        const sink_key& bytes) const {
        const cut* newest = shelf.newest_whole(own, key.number);
        if (newest == nullptr || newest->offset() <= key.number - key.marks.size())
            return std::nullopt;
        marked_state made(in.job, own, settings);
        if (!made.restore(shelf.chain(own, newest->offset()))) return std::nullopt;
        made.continue_after(newest->offset());
        const live_partition::shortcut newer{*newest, report_of(known, own.partition).base_offset};
        return live_partition(own.partition, std::move(made), key, bytes, {}, in, &newer);
    }
    // After a clean end the input before it may be gone.
    bool is_last_checkpoint_coming(const live_key& key) const {
        if (!key.marks.back().is_checkpoint || !shelf.chain(own, key.number).empty()) return false;
        const bool is_held = std::ranges::any_of(live_workers.of(own), [&](const auto& each) {
            return each.claim.newest().offset == key.number;
        });
        if (may_wait && is_held) return true;
        return archive.sync(shelf, {own.partition, own.line, {key.number, {}}}).is_coming;
    }

    // A new partition begins once all shards count it, behind the windows that they have emitted.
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
    restored handed_over(const live_key& last, live_key& next) const {
        next.base_line = last.line;
        if (!is_live(last.line)) return restore(last.line, last.base, true);
        if (!last.marks.back().is_checkpoint)
            return {{},
                    "job_version " + std::to_string(last.line.number) +
                        " did not end at a checkpoint; run it once more and end it by SIGTERM"};
        const track old{last.line, own.partition};
        const cut* found = shelf.find(old, last.number);
        next.base = {last.number, found != nullptr ? found->root() : wire::digest{}};
        if (found != nullptr && known.stable(old).offset < last.number) return {};
        return restore(last.line, next.base, true);
    }

    // All partitions of a line have the zone rules that shard 0 has recorded for it.
    result begin_line(const live_key& last, const sink_key& bytes) const {
        const shard_key first = key_of(known, 0);
        const std::uint64_t digest = digest_of(in.job.windows());
        if (decides_zones(first, own.line.number)) {
            if (first.windows != digest)
                return {{},
                        has_same_shape(first.windows, digest) ? other_zone_rules : other_windows};
        } else if (in.job.windows().has_zone()) {
            if (first.job_version <= own.line.number) return {};
            return superseded_by(live_line(first.job_version));
        }
        return follow(last, bytes);
    }

    result follow(const live_key& last, const sink_key& bytes) const {
        live_key next = last;
        next.line = own.line;
        next.rules = settings.rules;
        next.windows = digest_of(in.job.windows());
        next.marks.clear();
        next.after_loss.reset();
        if (!is_live(last.line)) {
            // Workers that are not live do not hand over, and drop checkpoints as they go on.
            const auto first = first_watermark();
            if (runs(last.line) || !first) return {};
            next.watermark = *first;
        }
        restored base = handed_over(last, next);
        std::optional<missing_range> lost;
        if (!base.state && (base.problem.empty() || runs(last.line))) return {};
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
            if (base.is_coming()) return {};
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
