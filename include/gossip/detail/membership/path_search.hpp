// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "failure_detector.hpp"
#include "this_member.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace joinery::gossip::detail {

/// Finds the largest datagram that reaches a member, once large ones seem to get lost.
///
/// State      the members whose paths are being tried.
/// Invariant  what was found is doubted again: losses can look like a narrow path, and paths
///            change.
/// Cost       a ping as long as a datagram for each try; nothing while all arrives.
class path_search {
public:
    bool empty() const { return all_.empty(); }
    /// To be called when answers of the member are missing, or it could be sent more at a time. It
    /// then tries the way back.
    void begin(const this_member& self, member& to) {
        if (to.sought != 0 || self.now() < to.next_search) return;
        to.next_search = self.now() + pause * self.settings.probe_interval;
        to.sought = self.settings.max_datagram;
        all_.push_back({to.number, self.now(), 0});
    }
    /// A ping of so many bytes was answered.
    static void reached(this_member& self, member& m, std::size_t size) {
        if (m.sought == 0) return;
        m.sought = 0;
        m.limit = size;
        if (std::exchange(m.limit_told, size) != size && size < self.settings.max_datagram)
            self.tell(event_kind::path_limit, m, size);
    }
    void tick(this_member& self, const failure_detector& detector) {
        all_.erase_if([&](search& each) {
            member* m = self.find(each.whom);
            if (m != nullptr && !m->live()) m->sought = 0;
            if (m == nullptr || m->sought == 0) return true;
            if (self.now() < each.next) return false;
            // What it does not answer at all says nothing of the path.
            const bool answers = m->heard + 4 * self.settings.probe_interval > self.now();
            if (each.tries >= (std::max)(least_tries, detector.loss.by_chance()) && answers) {
                const auto smaller = std::find_if(std::begin(sizes), std::end(sizes),
                                                  [&](std::size_t s) { return s < m->sought; });
                if (smaller == std::end(sizes)) {
                    m->sought = 0;
                    return true;
                }
                m->sought = *smaller;
                m->limit = (std::min)(m->limit, m->sought);
                each.tries = 0;
            }
            ++each.tries;
            each.next = self.now() + 2 * detector.patience_for(self, *m);
            self.try_size(*m, m->sought);
            return false;
        });
    }

private:
    static constexpr std::size_t sizes[] = {1200, 1000, this_member::any_path};
    static constexpr unsigned least_tries = 3;
    static constexpr int pause = 30; ///< periods between two searches
    struct search {
        member_id whom;
        time_point next;
        unsigned tries;
    };
    containers::column<search> all_;
};

} // namespace joinery::gossip::detail
