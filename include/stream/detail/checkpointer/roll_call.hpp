// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "head_link.hpp"
#include "transport.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Asks workers directly whether they are ready, and checks that they use this worker's store. SWIM
/// also lists those that only others can reach, and knows nothing of their store or processor.
///
/// Invariant  a worker is asked again until it has replied and, unless it is a member, has proved
///            its store.
class roll_call {
public:
    struct reply {
        member_record worker;
        bool is_ready = false;
        std::uint64_t standby_ms = 0;
        worker_state state;

        bool is_stopping() const { return state.is_stopping; }
        std::uint64_t restore_ms() const { return state.restore_ms; }
    };

    /// Asks all live workers but these.
    roll_call(context& shared, transport& peers, const head_link& link,
              std::span<const member_record> except = {})
        : context_(shared),
          transport_(peers),
          link_(link),
          pending_(peers.live),
          number_(++shared.roll_calls),
          began_(shared.now),
          end_(shared.now + shared.options.roll_call) {
        for (const member_record& each : except) pending_.erase(each.id);
    }

    const std::map<crdt::replica_id, reply>& replies() const { return replies_; }
    bool is_over() const {
        return pending_.empty() || (context_.now >= end_ && rounds_ >= min_rounds);
    }
    bool is_stale() const { return context_.now > end_ + context_.options.roll_call; }

    store_match store_of(const reply& it) const {
        if (it.worker.id == transport_.self.id) return store_match::same;
        return link_.history().judge(it.state.store, began_);
    }
    /// A worker with a newer head is not eligible. If it has this store, the caller's write fails.
    bool is_eligible(const reply& it) const {
        return it.is_ready && store_of(it) >= store_match::unproven;
    }
    /// The eligible workers, without those that only defer their stop.
    std::size_t count_staying() const {
        const auto stays = [&](const auto& each) {
            return is_eligible(each.second) && !each.second.is_stopping();
        };
        return static_cast<std::size_t>(std::ranges::count_if(replies_, stays));
    }
    /// Whether a worker that is no member has proved its store, and stood by for the head's delay
    /// and for `least`.
    bool has_joiner(duration least = {}) const {
        const head& current = link_.current();
        const std::uint64_t delay_ms = (std::max)(current.delay_ms, ms_of(least));
        for (const auto& [id, each] : replies_)
            if (each.is_ready && each.standby_ms >= delay_ms && !current.is_member(id) &&
                store_of(each) == store_match::same)
                return true;
        return false;
    }
    /// Whether a worker has the present head, and has to see it change to prove its store.
    bool needs_new_head() const {
        return std::ranges::any_of(replies_, [&](const auto& each) {
            return store_of(each.second) == store_match::unproven && has_present_head(each.second);
        });
    }
    /// Whether the worker knows of a commit that the present head lacks.
    bool knows_of_lost_commit(const reply& it) const {
        return has_present_head(it) && it.state.store.has_lost_commit;
    }

    void advance() {
        std::erase_if(pending_,
                      [&](const auto& each) { return transport_.departed.contains(each.first); });
        if (is_over() || context_.now < next_round_) return;
        next_round_ = context_.now + context_.options.roll_call / 6;
        end_ = (std::max)(end_, rounds_++ < min_rounds ? next_round_ : end_);
        for (const auto& each : pending_)
            transport_.send(each.first, {call::kind::question, number_});
    }
    const reply& add(const member_record& worker, const call& content) {
        assert(content.is_reply());
        return replies_[worker.id] = {worker, content.what == call::kind::ready, content.value,
                                      content.state};
    }
    /// Returns true if the reply shows that the worker uses another store.
    bool on_reply(crdt::replica_id from, const call& content) {
        const auto asked = pending_.find(from);
        if (content.number != number_ || asked == pending_.end()) return false;
        const reply& added = add(asked->second, content);
        const store_match match = store_of(added);
        const bool can_prove_more = match != store_match::same && match != store_match::other &&
                                    added.is_ready && !link_.current().is_member(from) &&
                                    !has_present_head(added);
        if (can_prove_more)
            transport_.send(from, {call::kind::new_head, link_.current().sequence});
        else
            pending_.erase(asked);
        return match == store_match::other && added.is_ready;
    }

private:
    static constexpr unsigned min_rounds = 4; ///< so that a pause of the caller excludes nobody

    bool has_present_head(const reply& it) const {
        return it.state.store.hash == link_.view().hash;
    }

    context& context_;
    transport& transport_;
    const head_link& link_;
    std::map<crdt::replica_id, member_record> pending_;
    std::map<crdt::replica_id, reply> replies_;
    std::uint64_t number_;
    time_point began_, end_, next_round_ = at_once;
    unsigned rounds_ = 0;
};

} // namespace joinery::stream::detail::checkpointing
