// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "member.hpp"

#include <algorithm>
#include <stdexcept>

// What a run of a scene has measured. bench/gossip/matrix/README.md explains the figures.
namespace gossip_matrix {

inline double in_ms(duration time) {
    return std::chrono::duration<double, std::milli>(time).count();
}

/// Times, rounded up to three significant digits.
class histogram {
public:
    /// With fewer, a p99 is little more than the maximum.
    static constexpr std::size_t samples_for_p99 = 1000;

    void add(duration time) {
        duration unit(1);
        while (time > 1000 * unit) unit *= 10;
        ++counts_[(time + unit - duration(1)) / unit * unit];
        ++size_;
    }
    void merge(const histogram& other) {
        for (const auto& [time, count] : other.counts_) counts_[time] += count;
        size_ += other.size_;
    }

    std::size_t size() const { return size_; }
    const std::map<duration, std::size_t>& counts() const { return counts_; }

    /// Throws if there are too few samples.
    duration percentile(std::size_t percent) const {
        if (size_ < (percent == 99 ? samples_for_p99 : 1))
            throw std::domain_error(std::to_string(size_) + " samples are too few");
        std::size_t seen = 0;
        for (const auto& [time, count] : counts_) {
            seen += count;
            if (seen > size_ * percent / 100) return time;
        }
        return counts_.rbegin()->first;
    }

private:
    std::map<duration, std::size_t> counts_;
    std::size_t size_ = 0;
};

struct result {
    named_numbers totals;
    std::map<std::string, histogram> latencies;
    named_numbers statistics; ///< the members' own, summed, since the measurement began
};

/// The totals that must be 0.
inline const std::vector<std::string> violations{"diverged", "lost",     "undead",
                                                 "returned", "vanished", "premature"};

/// The largest value of a total, or a latency in ms over the samples of all runs, as in
/// "delay_p50", "delay_p99" and "delay_max". Throws if the runs have not measured it.
inline double figure(const std::vector<result>& runs, const std::string& name) {
    if (runs.at(0).totals.contains(name)) {
        double largest = 0;
        for (const result& run : runs) largest = std::max(largest, run.totals.at(name));
        return largest;
    }
    const std::map<std::string, std::size_t> suffixes{{"_p50", 50}, {"_p99", 99}, {"_max", 100}};
    for (const auto& [suffix, percent] : suffixes) {
        if (!name.ends_with(suffix)) continue;
        const std::string latency = name.substr(0, name.size() - suffix.size());
        histogram pooled;
        for (const result& run : runs) pooled.merge(run.latencies.at(latency));
        return in_ms(pooled.percentile(percent));
    }
    throw std::invalid_argument("there is no figure " + name);
}

} // namespace gossip_matrix
