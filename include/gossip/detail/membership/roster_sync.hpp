// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "this_member.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// What a member is to others, by what this process has found out itself.
inline hint hint_of(const member& of) {
    const auto is = !of.live()                                  ? hint::state::dead
                    : of.known.status == member_status::suspect ? hint::state::silent
                                                                : hint::state::there;
    return {of.run, is, of.known.address};
}

/// Compares rosters with a member, part by part: so nothing depends on hints arriving.
///
/// State      the comparison under way.
/// Invariant  one in a period at most, ever fewer while they do not help.
/// Source     Demers et al. 1987.
class roster_sync {
public:
    void begin(this_member& self, member& with) {
        if (self.now() < next_) return;
        ++self.counts.syncs;
        pages_left_ = max_pages;
        with_ = with.number;
        const std::uint64_t changes = self.links.roster.changes();
        vain_ = changes_ == changes ? (std::min)(vain_ + 1, 5U) : 0;
        changes_ = changes;
        next_ = self.now() + self.settings.probe_interval * (1U << vain_);
        self.send(with, sync_message{0, 0, self.links.roster.sums()});
    }
    static void answer(this_member& self, member& asker, const sync_message& message) {
        const roster& all = self.links.roster;
        page_message page{buckets, 0, {}};
        std::size_t room = self.sure_room() - 16;
        for (std::size_t bucket = message.from; bucket < buckets; ++bucket) {
            if (all.sums()[bucket] == message.sums[bucket]) continue;
            bool full = false;
            const std::uint64_t after = bucket == message.from ? message.after : 0;
            all.for_each_in(bucket, after, [&](const member& each) {
                const hint said = hint_of(each);
                if (!each.listed || each.number == asker.number) return true;
                full = said.bytes() > room;
                if (full) return false;
                room -= said.bytes();
                page.hints.push_back(said);
                page.after = each.run;
                return true;
            });
            if (!full) continue;
            page.next = static_cast<std::uint8_t>(bucket);
            break;
        }
        ++self.counts.pages;
        self.send(asker, page);
    }
    /// Whether a page was asked for; then asks for the next one.
    bool take(this_member& self, member& from, const page_message& message) {
        if (from.number != with_ || pages_left_ == 0) return false;
        --pages_left_;
        if (message.next >= buckets) return true;
        sync_message next{message.next, message.after, self.links.roster.sums()};
        next.sums[message.next] = ~next.sums[message.next]; // what was learnt must not end it
        self.send(from, next);
        return true;
    }

private:
    static constexpr unsigned max_pages = 512;

    time_point next_{};
    member_id with_ = nobody;
    std::uint64_t changes_ = 0;
    unsigned vain_ = 0;
    unsigned pages_left_ = 0;
};

} // namespace joinery::gossip::detail
