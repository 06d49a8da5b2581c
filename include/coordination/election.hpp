// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/event.hpp"
#include "component.hpp"
#include "detail/lock_rule.hpp"
#include "fence.hpp"
#include "lock_options.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::coordination {

/// Who leads, as far as one candidate knows.
struct leader {
    std::string who;
    std::string note; ///< such as its address
    std::uint64_t token = 0;

    friend bool operator==(const leader&, const leader&) = default;
};

/// Chooses one of many processes, and another one when that is gone. It has no I/O:
/// extras/advance.hpp runs it.
///
/// State      that of a lock whose holder leads. Who has lost it stands again, at the end.
/// Value      leaders have rising tokens. With gossip's events a dead leader is replaced in two
///            requests; without them when its lease has run out.
/// Invariant  as of a lock: a leader shows fence() with each write.
class election : public component<detail::lock_rule> {
public:
    /// Stands from the beginning. An owner is not needed: nobody waits to lead.
    explicit election(const lock_options& with) : component(with.cell, rule_of(with)) {
        its_.rule().want();
    }

    bool leads(time_point now) const { return !its_.is_moved() && its_.rule().held(now); }
    coordination::fence fence() const { return {its_.cell(), its_.rule().token(), 0}; }
    /// Nobody before the first look at the cell, or if there is no candidate.
    std::optional<coordination::leader> leader() const {
        const auto* first = its_.seen().first(its_.rule().options().name);
        if (first == nullptr) return std::nullopt;
        return coordination::leader{first->who, first->note, first->ticket};
    }

    /// Does not lead and does not stand any more, until stand().
    void resign() {
        is_standing_ = false;
        its_.rule().let_go();
    }
    void stand() {
        is_standing_ = true;
        its_.rule().want();
    }

    /// `who` is down, so nobody waits for its lease to run out. If that is wrong, it loses the
    /// leadership and its writes are refused.
    void depose(std::string_view who) { its_.rule().forget(who, its_.seen()); }
    /// Deposes who is down or has left.
    void receive(const gossip::event& told) {
        if (told.kind == gossip::event_kind::member_down ||
            told.kind == gossip::event_kind::member_left)
            depose(told.name);
    }

    using component::receive;
    std::optional<request> poll_request(time_point now) {
        if (is_standing_) its_.rule().want();
        return component::poll_request(now);
    }

    friend bool operator==(const election&, const election&) = default;

private:
    static detail::lock_rule rule_of(lock_options with) {
        with.owner = with.id;
        return {std::move(with), true};
    }

    bool is_standing_ = true;
};

} // namespace joinery::coordination
