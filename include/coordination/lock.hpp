// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "component.hpp"
#include "detail/lock_rule.hpp"
#include "fence.hpp"
#include "lock_options.hpp"

#include <cstdint>
#include <string_view>

namespace joinery::coordination {

/// What has become of the wish to hold a lock.
enum class lock_state : std::uint8_t {
    idle,     ///< nobody wants it here
    waiting,  ///< in line
    held,     ///< until the lease runs out
    lost,     ///< held no more: the lease ran out, or somebody has deposed this holder
    deadlock, ///< it would wait for somebody who waits for its owner, so it is not in line
};

/// A lock that many processes share through a cell. It has no I/O: extras/advance.hpp runs it.
///
/// State      what it has seen of the cell, and the request on its way.
/// Value      who comes first holds first. Readers hold together; a writer waits for those before
///            it and no later reader overtakes it.
/// Invariant  held() ends before anybody else may hold. That is no proof: this process may stand
///            still between the question and what it does next. A write with fence() is.
///            A copy is the same holder, so only one of them is to be used.
/// Cost       two requests to get a free lock, one each third of the lease, one to release it.
class lock : public component<detail::lock_rule> {
public:
    explicit lock(const lock_options& with)
        : component(with.cell, detail::lock_rule(with, false)) {}

    /// From now on it waits in line.
    void acquire() {
        its_.check();
        its_.rule().want();
    }
    /// From now on it is not held. Others learn it with the next request.
    void release() { its_.rule().let_go(); }

    lock_state state(time_point now) const {
        const auto at = its_.rule().at();
        const bool is_over = at == detail::lock_rule::phase::held && !held(now);
        return is_over ? lock_state::lost : static_cast<lock_state>(at);
    }
    bool held(time_point now) const { return !its_.is_moved() && its_.rule().held(now); }
    /// To be shown with each write that only a holder may make.
    coordination::fence fence() const { return {its_.cell(), its_.rule().token(), 0}; }

    /// For gossip's failure detector: `who` is down, so nobody waits for its lease to run out. If
    /// that is wrong, it loses the lock and its writes are refused.
    void depose(std::string_view who) { its_.rule().forget(who, its_.seen()); }

    friend bool operator==(const lock&, const lock&) = default;
};

} // namespace joinery::coordination
