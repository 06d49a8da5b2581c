// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "this_member.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Pings all members at once, to find out whether this one is cut off from most of them. The small
/// side of a partition has too few members to share the probes, and poor local health slows each.
///
/// State      who has been heard since the check began, and who has not.
/// Invariant  the silent members are given up together, and only if they are at least half of all,
///            and none of them has answered `min_pings` pings, nor for longer than a suspicion.
///            Under mere loss some keep answering.
/// Cost       while it runs, a ping a period to each silent member. It begins with a sample, so
///            that a false alarm costs the same in a cluster of any size.
class partition_check {
public:
    /// Does nothing during a check, or soon after one.
    void begin(this_member& self) {
        if (!silent_.empty() || self.now() < next_) return;
        *this = {};
        silent_ = self.links.roster.live();
        member_count_ = silent_.size();
        for (std::size_t place = 0; place < (std::min)(sample_size, member_count_); ++place) {
            std::swap(silent_[place], silent_[place + self.chance.below(member_count_ - place)]);
            sample_.push_back(silent_[place]);
        }
        began_ = next_ = self.now();
    }
    time_point deadline() const { return silent_.empty() ? (time_point::max)() : next_; }

    /// Returns the live members that have turned out to be unreachable.
    std::vector<member_id> tick(this_member& self) {
        if (self.now() < deadline()) return {};
        const membership_config& settings = self.settings;
        const duration period = (std::max)(settings.probe_interval, 3 * settings.probe_timeout);
        const unsigned suspicion = settings.suspicion * (std::max)(settings.suspicion_spread, 1U);
        collect_answers(self);
        if (2 * heard_.size() > member_count_ || has_heard_most_of_sample(self)) silent_.clear();
        if (silent_.empty() || (periods_ >= direct_periods + suspicion && pings_ >= min_pings)) {
            next_ = self.now() + pause_periods * period;
            return std::exchange(silent_, {});
        }
        next_ = self.now() + period;
        const bool is_sampling = self.now() < began_ + direct_periods * period;
        for (const member_id each : silent_) {
            if (is_sampling && std::find(sample_.begin(), sample_.end(), each) == sample_.end())
                break;
            self.ping_untimed(*self.find(each));
            ++pings_;
        }
        if (++periods_ > direct_periods) ping_through_helpers(self);
        return {};
    }

private:
    static constexpr std::size_t min_pings = 64, sample_size = 16;
    static constexpr std::size_t indirect_pings = 16; ///< a period
    static constexpr unsigned direct_periods = 2;     ///< before helpers are asked too
    static constexpr int pause_periods = 10;          ///< between two checks

    bool has_heard_most_of_sample(this_member& self) const {
        std::size_t heard = 0;
        for (const member_id each : sample_)
            if (const member* other = self.find(each); other != nullptr && other->heard >= began_)
                ++heard;
        return 2 * heard > sample_.size();
    }
    void collect_answers(this_member& self) {
        heard_.reserve(member_count_);
        std::erase_if(silent_, [&](member_id each) {
            const member* other = self.find(each);
            if (other == nullptr || !other->live()) return true;
            if (other->heard < began_) return false;
            heard_.push_back(each);
            pings_ = periods_ = 0;
            return true;
        });
    }
    void ping_through_helpers(this_member& self) const {
        if (heard_.empty() || self.settings.helpers == 0) return;
        for (std::size_t count = 0; count < (std::min)(indirect_pings, silent_.size()); ++count) {
            member* helper = self.find(heard_[self.chance.below(heard_.size())]);
            member& target = *self.find(silent_[self.chance.below(silent_.size())]);
            if (helper == nullptr) continue;
            ++self.counts.indirect_probes;
            self.send(*helper, carry_message{target.run, target.known.address,
                                             self.sealed(target, kind::ping)});
        }
    }

    std::vector<member_id> silent_, heard_;
    std::vector<member_id> sample_; ///< its silent members are the first of `silent_`
    std::size_t member_count_ = 0;  ///< when the check began
    time_point began_;
    time_point next_ = (time_point::min)();
    // These count from the latest answer.
    std::size_t periods_ = 0;
    std::size_t pings_ = 0;
};

} // namespace joinery::gossip::detail
