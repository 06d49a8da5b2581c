// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "live_world.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace live_world {

/// What a version of the job multiplies values by.
inline std::int64_t weight_of(std::uint32_t version) { return 1 + 99 * std::int64_t{version}; }

/// One pass over the input, record by record, beside the commits of the sink. It has no owners,
/// checkpoints or panes. Of a key it reads the position and what the clock decided, and it checks
/// those decisions against the true time. A difference throws a violation.
class oracle {
public:
    struct rules {
        bool is_aggregate = false;
        stream::window_options windows = {};
        milliseconds skew{0}; ///< the most that a worker's clock is ahead
        /// Punctual records of so many partitions must not be late. Those of a new partition may
        /// be, and so may one that follows two wrong timestamps.
        std::size_t punctual_partitions = 0;
    };

    oracle(const world& all, const rules& how) : all_(&all), rules_(how) {}

    /// Checks the commits that have landed since the last call.
    void follow() {
        partitions_.resize(all_->input.size());
        for (; next_ < all_->sink.log.size(); ++next_) {
            const commit& step = all_->sink.log[next_];
            if (step.slot.is_shard())
                for (const output& each : step.outputs) check_window(step.slot.index(), each);
            else
                check_step(step);
        }
    }

    /// Whether the sink has every record: in all its windows, or as one dead letter.
    bool is_complete() {
        follow();
        for (std::size_t p = 0; p < partitions_.size(); ++p)
            if (!has_read(p)) return false;
        return open_.empty();
    }
    bool has_read(std::size_t p) const { return partitions_[p].at >= all_->input[p].end(); }

    std::map<std::string, std::uint64_t> counters;

private:
    struct progress {
        std::uint64_t at = 0;
        std::uint32_t version = 0;
        bool is_live = false;
        timestamp watermark = stream::start_of_time;
        timestamp previous = stream::start_of_time;
        rows totals;
        std::set<std::uint32_t> odd;
        crdt::or_set<std::uint32_t> joined; ///< the sink's deltas
    };
    struct expected {
        rows changed;
        std::vector<std::uint64_t> offsets;
        std::vector<std::pair<std::uint64_t, stream::dead_reason>> dead;
    };

    void check_step(const commit& step) {
        const std::uint32_t p = step.slot.index();
        progress& here = partitions_.at(p);
        require(step.version >= here.version, "an older version wrote after a newer one");
        if (step.version != here.version && here.is_live) ++counters["hand-overs"];
        here.version = step.version;
        here.is_live = step.is_live;
        if (!step.is_live) {
            wire::reader r(step.to);
            return compare(step, pass(p, extras::detail::get_key(r)->at.offset, {}));
        }
        const auto key = stream::live_key::read(step.to);
        require(key && !key->marks.empty(), "a key cannot be read");
        require(key->marks.size() <= 256, "a key grows without bound");
        const auto& mark = key->marks.back();
        compare(step, pass(p, key->at.offset, mark.clock));
        ++counters["steps"];
        if (!rules_.windows.has_windows()) return;

        const partition& from = all_->input[p];
        if (mark.floor > here.watermark && !from.has_ended && !step.from.empty())
            ++counters["idle marks"];
        here.watermark = (std::max)(here.watermark, mark.floor);
        require(key->watermark == here.watermark, "another watermark");
        const timestamp latest = wall_time(step.landed) + rules_.skew - rules_.windows.delay;
        require(here.watermark <= latest || (from.has_ended && here.at >= from.end()),
                "a pane was sealed before its time");
    }

    expected pass(std::uint32_t p, std::uint64_t end, timestamp clock) {
        progress& here = partitions_[p];
        const partition& from = all_->input[p];
        require(end >= here.at, "a record came out twice");
        require(end <= from.end(), "a key is past the input");
        expected made;
        for (const record* next = from.find(here.at); next != nullptr && next->offset < end;
             next = from.find(next->offset + 1)) {
            ++counters["records"];
            if (rules_.is_aggregate && next->kind != record_kind::bad)
                made.offsets.push_back(next->offset);
            if (const auto why = refusal(p, *next)) {
                made.dead.emplace_back(next->offset, *why);
                ++counters[std::string(name_of(*why)) + " records"];
            } else {
                count(here, *next, clock, made);
            }
        }
        here.at = end;
        return made;
    }

    std::optional<stream::dead_reason> refusal(std::uint32_t p, const record& next) const {
        if (next.kind == record_kind::bad) return stream::dead_reason::bad;
        if (!rules_.windows.has_windows()) return std::nullopt;
        if (next.kind == record_kind::absurd) return stream::dead_reason::future;
        if (first_end(next.time) > partitions_[p].watermark) return std::nullopt;
        require(next.kind != record_kind::punctual || p >= rules_.punctual_partitions,
                "a punctual record is late");
        return stream::dead_reason::late;
    }

    void count(progress& here, const record& next, timestamp clock, expected& made) {
        const auto add = [&](row& to) {
            to.hits += rules_.is_aggregate ? 1 : 0;
            to.sum += next.value * weight_of(here.version);
            return to;
        };
        if (!rules_.is_aggregate && next.value % 2 != 0)
            here.odd.insert(next.key);
        else
            here.odd.erase(next.key);
        if (!rules_.windows.has_windows()) {
            made.changed[next.key] = add(here.totals[next.key]);
            return;
        }
        require(first_end(next.time) > emitted_, "a record counts in a window that is emitted");
        for (timestamp end = first_end(next.time); end <= next.time + rules_.windows.size;
             end += slide())
            add(open_[{end, next.key}]);
        const timestamp least = (std::min)({next.time, here.previous, clock});
        here.watermark = (std::max)(here.watermark, least - rules_.windows.delay);
        here.previous = next.time;
    }

    void compare(const commit& step, const expected& wanted) {
        std::vector<std::pair<std::uint64_t, stream::dead_reason>> dead;
        for (const stream::dead_letter& each : step.dead_letters) {
            const record* found = all_->input[step.slot.index()].find(each.offset);
            require(each.partition == step.slot.index() && found != nullptr &&
                        each.bytes == found->bytes,
                    "a dead letter is not its record");
            dead.emplace_back(each.offset, each.reason);
        }
        require(dead == wanted.dead || !step.is_live, "other dead letters");
        require(step.outputs.size() <= 1, "a step has two outputs");
        static const output none;
        const output& found = step.outputs.empty() ? none : step.outputs[0];
        require(found.offsets == wanted.offsets, "the appended rows are not the input");
        require(found.rows == wanted.changed, "other totals");
        progress& here = partitions_[step.slot.index()];
        crdt::merge(here.joined, found.keys);
        require(std::ranges::equal(here.joined.elements(), here.odd), "another or_set");
    }

    void check_window(std::uint32_t shard, const output& window) {
        timestamp& last = shards_.try_emplace(shard, stream::start_of_time).first->second;
        require(window.end > last, "a window came out twice or out of order");
        require(window.start == window.end - rules_.windows.size, "a window has another size");
        require(!window.rows.empty(), "an empty window came out");
        last = window.end;
        emitted_ = (std::max)(emitted_, last);
        for (const auto& [key, found] : window.rows) {
            const auto wanted = open_.extract({window.end, key});
            require(!wanted.empty(), "a window has a row without records, or has it twice");
            require(wanted.mapped() == found, "a window has another row");
            require(shard_of_.try_emplace(key, shard).first->second == shard,
                    "a key is in two shards");
        }
        ++counters["windows"];
    }

    milliseconds slide() const {
        return rules_.windows.slide == 0s ? rules_.windows.size : rules_.windows.slide;
    }
    /// Of the windows that contain a time after 1970.
    timestamp first_end(timestamp time) const {
        return timestamp(time.time_since_epoch() / slide() * slide() + slide());
    }

    const world* all_;
    rules rules_;
    std::size_t next_ = 0; ///< of the sink's log
    std::vector<progress> partitions_;
    std::map<std::pair<timestamp, std::uint32_t>, row> open_; ///< by window's end and key
    std::map<std::uint32_t, timestamp> shards_;               ///< the end of each one's last window
    std::map<std::uint32_t, std::uint32_t> shard_of_;         ///< by key
    timestamp emitted_ = stream::start_of_time;               ///< by any shard
};

} // namespace live_world
