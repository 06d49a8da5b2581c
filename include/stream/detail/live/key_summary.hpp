// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_source.hpp"
#include "../../live_status.hpp"
#include "../shared/live_key.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace joinery::stream::detail {

/// What the partitions' sink keys have and gossip lacks: rules, counters and bookmarks.
///
/// State      a summary of the last key that was read of each partition; those still to be read.
class key_summary {
public:
    void request(std::uint32_t p) { requested_.insert(p); }
    const std::set<std::uint32_t>& requested() const { return requested_; }
    void failed(std::uint32_t p) { requested_.erase(p); }
    /// `key` is nullopt if it was unreadable.
    void record(std::uint32_t p, const std::optional<live_key>& key) {
        requested_.erase(p);
        seen_[p] = {};
        bookmarks_[p] = key ? key->files : std::vector<bookmark>();
        if (!key) return;
        seen_[p].dead_letters = key->dead_letters;
        if (key->at.offset == 0 || (is_live(key->line) && key->rules != job_rules::v0_3))
            seen_[p].counted = key->counted;
        if (key->marks.empty()) return;
        if (!rules_) rules_ = key->rules;
        emitted_ = (std::max)(emitted_, key->marks.back().emitted);
    }

    /// The rules of any live key, or else `of_new_job`; nullopt until partition 0 has been read.
    std::optional<job_rules> rules(job_rules of_new_job) const {
        return !rules_ && seen_.contains(0) ? of_new_job : rules_;
    }
    /// Requests the keys whose bookmarks it lacks. Returns whether there is none.
    bool request_all(std::uint32_t partitions) {
        bool has_all = true;
        for (std::uint32_t p = 0; p < partitions; ++p) {
            if (bookmarks_.contains(p)) continue;
            request(p);
            has_all = false;
        }
        return has_all;
    }
    const bookmarks_by_partition& bookmarks() const { return bookmarks_; }
    void forget_bookmarks() { bookmarks_.clear(); }
    /// The time up to which all shards have emitted their windows.
    timestamp emitted() const { return emitted_; }

    /// Reports lag behind the keys, and a partition that cannot continue makes none.
    void add_counters(live_status& to) const {
        std::uint64_t counted = 0;
        std::size_t known = 0;
        for (const auto& [p, summary] : seen_) {
            if (p >= to.partitions.size()) break;
            to.partitions[p].dead_letters =
                (std::max)(to.partitions[p].dead_letters, summary.dead_letters);
            counted += summary.counted.value_or(0);
            if (summary.counted) ++known;
        }
        if (known != 0 && known == to.partitions.size()) to.counted = counted;
    }
    /// Reads a key again, since another owner may have written it.
    void refresh(std::uint32_t p) {
        seen_.erase(p);
        request(p);
    }

private:
    struct counters {
        std::optional<std::uint64_t> counted;
        std::array<std::uint64_t, dead_reasons> dead_letters{};
    };

    std::map<std::uint32_t, counters> seen_;
    bookmarks_by_partition bookmarks_;
    std::set<std::uint32_t> requested_;
    std::optional<job_rules> rules_;
    timestamp emitted_ = start_of_time;
};

} // namespace joinery::stream::detail
