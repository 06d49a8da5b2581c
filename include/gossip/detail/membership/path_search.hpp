// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "failure_detector.hpp"
#include "this_member.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace joinery::gossip::detail {

/// Finds the largest datagram that reaches a member, once large ones seem to get lost.
///
/// Each round sends a ping of full size, and then a bare one as a control. A round fails if only
/// the control is answered, and the next one then tries the smaller sizes too. Data uses the
/// largest answered size at once, but it is reported only after several failed rounds.
///
/// State      the members whose paths are being tried.
/// Invariant  silence says nothing of the path, so an outage lowers no limit. What was found is
///            doubted again: losses can look like a narrow path, and paths change.
/// Cost       a ping of each size in a round; nothing while all arrives. Under an overload, late
///            datagrams look lost everywhere, so searches then begin several lags apart.
/// Source     packetization layer path MTU discovery, RFC 8899.
class path_search {
public:
    bool empty() const { return all_.empty(); }
    time_point deadline() const {
        time_point next = never;
        for (const search& each : all_) next = (std::min)(next, each.next_round);
        return next;
    }
    /// To be called when answers of the member are missing. It then tries the way back.
    void begin(this_member& self, member& to) {
        if (self.now() < to.next_search || self.leaving) return;
        if (self.now() < last_begun_ + lags_apart * lag_) return;
        last_begun_ = self.now();
        const duration timeout = (std::max)(self.settings.probe_timeout, 2 * to.known.round_trip);
        all_.push_back({.whom = to.number, .next_round = self.now() + timeout});
        to.next_search = never;
        send_round(self, to, all_.back());
    }
    /// To be called when the member could be sent more at a time.
    void widen(this_member& self, member& to) {
        if (self.now() - widening_pause * self.settings.probe_interval >= to.next_search)
            begin(self, to);
    }
    /// A ping of so many bytes was answered.
    void reached(this_member& self, member& to, std::size_t size) {
        search* found = std::find_if(all_.begin(), all_.end(),
                                     [&](const search& each) { return each.whom == to.number; });
        if (found == all_.end()) return;
        if (size == control) return note_failure(self, to, *found);
        to.limit = found->largest = (std::max)(found->largest, size);
        if (size < self.settings.max_datagram) return;
        conclude(self, to, size);
        // Random loss explains this search, and would keep starting others.
        if (found->failures + found->silent_rounds > 1)
            to.next_search += lossy_pause * self.settings.probe_interval;
        all_.erase(found);
    }
    void tick(this_member& self, const failure_detector& detector) {
        lag_ = detector.lag();
        all_.erase_if([&](search& each) {
            if (self.now() < each.next_round) return false;
            member* to = self.find(each.whom);
            if (to == nullptr) return true;
            if (!to->live() || each.silent_rounds == max_silent_rounds) {
                to->next_search = self.now();
                return true;
            }
            if (is_certain(each, *to, detector)) {
                conclude(self, *to, each.largest);
                return true;
            }
            each.next_round = self.now() + 2 * detector.patience_for(self, *to);
            send_round(self, *to, each);
            return false;
        });
    }

private:
    static constexpr time_point never = (time_point::max)();
    static constexpr std::size_t sizes[] = {1200, 1000, this_member::any_path};
    static constexpr std::size_t control = 1; ///< the size that names a ping without padding
    static constexpr unsigned least_failures = 6, max_silent_rounds = 8;
    static constexpr unsigned failures_of_all_sizes = 16; ///< a lossy path must not look closed
    static constexpr int pause = 5;                       ///< periods between two searches
    static constexpr int lossy_pause = 10;    ///< further ones on a path that is wide, but lossy
    static constexpr int widening_pause = 25; ///< further ones, unless datagrams get lost
    static constexpr int lags_apart = 4;

    struct search {
        member_id whom = nobody;
        time_point next_round;
        std::size_t largest = 0; ///< size that was answered
        unsigned failures = 0;
        unsigned silent_rounds = 0; ///< since a control was answered
    };

    static void send_round(this_member& self, member& to, search& state) {
        const std::size_t full = self.settings.max_datagram;
        const bool has_just_failed = state.failures != 0 && state.silent_rounds == 0;
        ++state.silent_rounds;
        self.try_size(to, full);
        for (const std::size_t size : sizes)
            if (has_just_failed && state.largest < size && size < full) self.try_size(to, size);
        self.try_size(to, control);
    }
    /// The rounds slow down, so that one full queue cannot fail them all.
    static void note_failure(const this_member& self, const member& to, search& state) {
        if (std::exchange(state.silent_rounds, 0) == 0) return;
        const duration gap =
            self.settings.probe_timeout / 16 * (1 << (std::min)(state.failures, 5U));
        state.next_round = self.now() + (std::max)(gap, to.known.round_trip / 4);
        ++state.failures;
    }
    static bool is_certain(const search& state, const member& to,
                           const failure_detector& detector) {
        if (state.largest != 0 && state.largest == to.limit_told) return true;
        if (state.largest == 0 && to.limit_told != control)
            return state.failures >= failures_of_all_sizes;
        return state.failures >= (std::max)(least_failures, detector.loss.by_chance());
    }
    /// `size` is 0 if only controls were answered.
    static void conclude(this_member& self, member& to, std::size_t size) {
        const bool is_narrow = size < self.settings.max_datagram;
        to.next_search = self.now() + pause * self.settings.probe_interval;
        if (size == 0) to.limit = (std::min)(to.limit, this_member::any_path);
        const std::size_t answered = (std::max)(size, control);
        if (std::exchange(to.limit_told, answered) != answered && is_narrow)
            self.tell(event_kind::path_limit, to, size);
    }

    containers::column<search> all_;
    time_point last_begun_{};
    duration lag_{0}; ///< see overload::lag
};

} // namespace joinery::gossip::detail
