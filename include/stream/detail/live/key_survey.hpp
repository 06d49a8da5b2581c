// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_key.hpp"
#include "../../live_status.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace joinery::stream::detail {

/// What the keys of all partitions say about the job, and gossip does not: its rules and numbers.
///
/// State      a summary of the last key that was read of each partition; those still to be read.
template <class = void> // so that only a program with a worker compiles it
class basic_key_survey {
public:
    void want(std::uint32_t p) { wanted_.insert(p); }
    const std::set<std::uint32_t>& wanted() const { return wanted_; }
    void failed(std::uint32_t p) { wanted_.erase(p); }
    /// Without a key if it cannot be read.
    void saw(std::uint32_t p, const std::optional<live_key>& key) {
        wanted_.erase(p);
        seen_[p] = {};
        if (!key) return;
        seen_[p].dead_letters = key->dead_letters;
        if (key->at.offset == 0 || (is_live(key->line) && key->rules != job_rules::v0_3))
            seen_[p].counted = key->counted;
        if (key->marks.empty()) return;
        if (!rules_) rules_ = key->rules;
        emitted_ = (std::max)(emitted_, key->marks.back().emitted);
    }

    /// Those of any live key, or else `of_new_job`. Nothing until partition 0 has been read.
    std::optional<job_rules> rules(job_rules of_new_job) const {
        return !rules_ && seen_.contains(0) ? of_new_job : rules_;
    }
    /// The sink has had the windows of all shards up to here.
    timestamp emitted() const { return emitted_; }

    /// Reports lag behind the keys, and a partition that cannot continue makes none.
    void add_numbers(live_status& to) const {
        std::uint64_t counted = 0;
        std::size_t known = 0;
        for (const auto& [p, its] : seen_) {
            if (p >= to.partitions.size()) break;
            to.partitions[p].dead_letters =
                (std::max)(to.partitions[p].dead_letters, its.dead_letters);
            counted += its.counted.value_or(0);
            if (its.counted) ++known;
        }
        if (known != 0 && known == to.partitions.size()) to.counted = counted;
    }
    /// Another owner may have written since.
    void refresh(std::uint32_t p) {
        seen_.erase(p);
        want(p);
    }

private:
    struct numbers {
        std::optional<std::uint64_t> counted;
        std::array<std::uint64_t, dead_reasons> dead_letters{};
    };

    std::map<std::uint32_t, numbers> seen_;
    std::set<std::uint32_t> wanted_;
    std::optional<job_rules> rules_;
    timestamp emitted_ = start_of_time;
};
using key_survey = basic_key_survey<>;

} // namespace joinery::stream::detail
