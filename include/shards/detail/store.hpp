// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "copy.hpp"
#include "environment.hpp"
#include "log.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

struct image {
    crdt::replica_id id = {};
    std::uint64_t last = 0;
    answer all = {};

    static auto parts(auto& m) {
        return std::tuple_cat(std::tie(m.id, m.last), answer::parts(m.all));
    }
};
struct dropped {
    shard_id shard = 0;
    causal_context context = {}; ///< what was handed off

    static auto parts(auto& m) { return std::tie(m.shard, m.context); }
};

/// What became of a change or an answer. Unless it is taken, the copy is as it was.
enum class intake : std::uint8_t { taken, lacks_dots, malformed, unknown_values, ahead, too_large };

/// The copies of a member, and the log that restores them.
///
/// Invariant  each modification of a copy is logged. A compaction logs an image of each copy
///            among the other entries, a few in each block, which makes earlier segments obsolete.
/// Cost       a compaction begins when the log has twice the size of the copies, so each byte is
///            written a constant number of times.
class store {
public:
    static constexpr std::size_t max_prefetched = 32;

    store(environment& env, bytes_view hash_key) : log(env), env_(env), hasher_(hash_key) {
        copies_.reserve(env.layout.shards);
        while (copies_.size() < env.layout.shards)
            copies_.emplace_back(hasher_, env.options.max_shard);
    }

    detail::log log;
    bool has_gap = false;         ///< a compaction makes the log whole again
    bool is_replaying = false;    ///< nothing is logged, and no limit applies
    bool logs_ids = true;         ///< otherwise no later start has them, so they can be handed on
    wire::error last_error;       ///< of intake::unknown_values
    crdt::stamp_t last_stamp = 0; ///< of intake::ahead

    copy& operator[](shard_id shard) { return copies_[shard]; }
    const copy& operator[](shard_id shard) const { return copies_[shard]; }

    /// Users cannot predict it.
    std::uint64_t hash_of(std::string_view name) const { return hasher_(bytes_of(name)).lo; }

    /// Overlaps the cache misses of finding these spaces.
    void prefetch(std::span<const std::string_view> names) {
        std::array<std::pair<copy*, std::uint32_t>, max_prefetched> wanted{};
        const std::size_t count = (std::min)(names.size(), wanted.size());
        for (std::size_t i = 0; i < count; ++i)
            wanted[i] = {&copies_[env_.layout.shard_of(names[i])], copies_[0].hash_of(names[i])};
        for (int link = 0; link < 4; ++link)
            for (const auto& [in, hash] : std::span(wanted).first(count)) in->prefetch(hash, link);
    }

    /// Logs a write of this member, whose data the space already has.
    void add_own(const change& made, bytes_view encoded, space* in) {
        copy& its = copies_[made.shard];
        its.last = made.dot.counter;
        its.context.add(made.dot);
        its.grow(encoded.size());
        log.add(logs_ids ? entry::own_change : entry::change, encoded);
        if (made.what == content::nothing) return;
        in->head = static_cast<std::uint32_t>(add_mark(in->marks, made.dot));
        in->own_block = log.end();
    }
    intake take(const change& came, bytes_view encoded) {
        if (!belongs(came.name, came.shard) || came.what > content::tombstone)
            return intake::malformed;
        copy& its = copies_[came.shard];
        if (!came.needs.leq(its.context)) return intake::lacks_dots;
        if (!is_replaying && came.what == content::state && its.exceeds(max_copy))
            return intake::too_large;
        std::unique_ptr<value> delta;
        if (came.what == content::state)
            if (const intake found = read(came.delta, delta); found != intake::taken) return found;
        if (came.what != content::nothing) its.merge(came.name, std::move(delta)).mark(came.dot);
        its.context.add(came.dot);
        its.grow(encoded.size());
        if (!is_replaying) log.add(entry::change, encoded);
        return intake::taken;
    }
    intake take(const answer& came) {
        if (came.shard >= copies_.size()) return intake::malformed;
        copy& its = copies_[came.shard];
        if (!came.base.leq(its.context)) return intake::lacks_dots;
        if (!is_replaying && its.exceeds(max_copy)) return intake::too_large;
        std::vector<std::pair<space_entry, std::unique_ptr<value>>> all;
        for (wire::reader r(came.spaces, limits()); r.left() > 0 || !r.ok();) {
            auto& [one, state] = all.emplace_back();
            if (!read_parts(r, one) || !is_valid(one, came)) return intake::malformed;
            if (one.what != content::state) continue;
            if (const intake found = read(one.state, state); found != intake::taken) return found;
        }
        const bool was_empty = its.spaces().empty();
        for (auto& [one, state] : all) {
            space& into = its.merge(one.name, std::move(state));
            for (const crdt::dot& mark : one.marks) into.mark(mark);
        }
        const bool grew = its.context.merge(came.context) || !all.empty();
        if (was_empty)
            its.set_measured(came.spaces.size());
        else
            its.grow(came.spaces.size());
        if (grew && !is_replaying) log.add_parts(entry::answer, came);
        return intake::taken;
    }
    void drop(shard_id shard) {
        if (!is_replaying) log.add_parts(entry::drop, dropped{shard, copies_[shard].context});
        copies_[shard].drop();
    }

    void forget_ids() {
        for (copy& each : copies_) each.id = {};
    }
    crdt::replica_id life() const { return life_; }
    /// The table's replica takes a new id if its files are new, copied or outdated. Then so may
    /// the log be, and no earlier id is safe.
    void set_life(crdt::replica_id life) {
        if (std::exchange(life_, life) == life) return;
        forget_ids();
        if (!is_replaying) log.add(entry::life, wire::encode_nested(life_));
    }

    /// To be called now and then.
    void consider_compaction() {
        std::uint64_t live = 64; // what a compaction would write
        for (const copy& each : copies_)
            if (has_image(each)) live += each.measured() + 16 * each.context.interval_count() + 32;
        is_compaction_due_ =
            !next_image_ && !log.is_failing() &&
            (has_gap ||
             log.exceeds(32 + live / (16 * mebibyte),
                         2 * live + std::min<std::uint64_t>(env_.options.least_log, 1ULL << 62U)));
    }
    std::optional<storage::store_request> poll() {
        if (log.lingers()) return std::nullopt;
        if (log.is_idle()) compact();
        return log.poll();
    }

private:
    static constexpr std::size_t images_per_block = mebibyte / 2; ///< bytes

    static bool has_image(const copy& of) { return !of.context.empty() || of.id.value != 0; }
    const wire::limits& limits() const { return is_replaying ? own_limits : received_limits; }
    bool belongs(std::string_view name, shard_id shard) const {
        return name.size() <= options::max_name && env_.layout.shard_of(name) == shard;
    }
    bool is_valid(const space_entry& one, const answer& in) const {
        return belongs(one.name, in.shard) && !one.marks.empty() &&
               std::ranges::is_sorted(one.marks) && contains_all(in.context, one.marks) &&
               (one.what == content::state || one.what == content::tombstone);
    }
    intake read(bytes_view bytes, std::unique_ptr<value>& into) {
        into = env_.schema->decode(bytes, limits(), last_error);
        if (!into) return intake::unknown_values;
        last_stamp = into->max_stamp();
        if (env_.is_ahead(last_stamp)) return intake::ahead;
        env_.note_stamp(last_stamp);
        return intake::taken;
    }

    void compact() {
        if (std::exchange(is_compaction_due_, false)) {
            has_gap = false;
            log.begin_compaction();
            log.add(entry::life, wire::encode_nested(life_));
            next_image_ = 0;
        } else if (next_image_ == copies_.size()) {
            log.end_compaction();
            next_image_.reset();
            ++env_.counters.compactions;
        }
        if (!next_image_) return;
        wire::writer spaces;
        for (std::size_t bytes = 0; bytes < images_per_block && *next_image_ < copies_.size();) {
            const shard_id shard = (*next_image_)++;
            copy& its = copies_[shard];
            if (!has_image(its)) continue;
            spaces.clear();
            its.cut({}, spaces);
            its.set_measured(spaces.size());
            const crdt::replica_id id = logs_ids ? its.id : crdt::replica_id{};
            log.add_parts(entry::image,
                          image{id, its.last, {shard, {}, its.context, spaces.bytes()}});
            bytes += spaces.size() + 64;
        }
    }

    environment& env_;
    wire::keyed_hasher hasher_;
    std::vector<copy> copies_;
    crdt::replica_id life_;
    std::optional<shard_id> next_image_; ///< while a compaction runs
    bool is_compaction_due_ = false;
};

} // namespace joinery::shards::detail
