// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../lock_options.hpp"
#include "../statistics.hpp"
#include "claims.hpp"
#include "participant.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::coordination::detail {

/// What one lock object does about a cell of claims.
///
/// State      the ticket of its claim, when that was renewed, and since when the beats of the
///            others stand still.
/// Invariant  it counts its lease from before a renewal was sent, and that of others from after it
///            has read them. So it stops before anybody else may take its place, whatever the
///            clocks of the machines say, as long as they run at the same speed within 1 %.
class lock_rule {
public:
    using value = claims;
    enum class phase : std::uint8_t { idle, waiting, held, lost, deadlock, done };

    lock_rule(lock_options with, bool watches_cell)
        : its_(std::move(with)), watches_cell_(watches_cell) {
        // Two that forgot it would take each other's claim for their own.
        if (its_.id == 0) throw std::invalid_argument("a lock needs an id, see extras::new_id()");
        if (its_.holders == 0) throw std::invalid_argument("a lock needs a holder");
        if (its_.cell.empty()) throw std::invalid_argument("a lock needs a cell");
        if (its_.ttl <= duration::zero() || its_.ttl > longest_ttl)
            throw std::invalid_argument("the ttl of a lock is above 0 and at most 30 days");
        if (its_.owner == 0) its_.owner = its_.id;
    }

    const lock_options& options() const { return its_; }
    phase at() const { return phase_; }
    /// The ticket of the claim that holds, or did last.
    std::uint64_t token() const { return token_; }
    std::uint64_t period() const { return period_; }
    bool held(time_point now) const { return phase_ == phase::held && now < valid_until(); }
    /// Whether the cell has, or may get, a claim that nobody wants any more.
    bool is_leaving() const { return !is_wanted() && (has_claim_ || tried_); }

    /// With a period it is held only if the task of this period has not been done.
    void want(std::uint64_t period = 0) {
        if (!is_wanted() || period != period_) phase_ = phase::waiting;
        period_ = period;
    }
    /// The task of the period is done. Has no effect unless it is held.
    void finish() {
        if (phase_ == phase::held) finishing_ = period_;
    }
    bool is_finishing() const { return finishing_ != 0; }
    void let_go() {
        if (is_wanted()) give_up(phase::idle);
    }
    /// The claims of this process are as good as expired.
    void forget(std::string_view who, const claims& seen) {
        for (const claim& each : seen.all())
            if (each.who == who) forgotten_.insert(each.ticket);
    }

    wish decide(claims& all, std::uint64_t version, time_point now, statistics& counts) {
        removing_ = 0;
        if (phase_ == phase::held && now >= valid_until()) {
            ++counts.lost;
            give_up(phase::lost);
        }
        if (is_finishing() && all.finish(token_, finishing_)) return write(version, now);
        if (!is_wanted()) return leave(all, version, now);
        if (ticket_ == 0) return enter(all, version, now, counts);
        const bool holds = all.standing_of(ticket_) == standing::holds;
        time_point next = holds ? renewal() : (std::max)(renewal(), renew_again_);
        for (const claim& each : all.all())
            if (each.ticket < ticket_ && each.lock == its_.name)
                next = (std::min)(next, end_of(each));
        if (now >= next) {
            remove_expired(all, now);
            all.renew(ticket_, version);
            is_renewing_ = true;
            return write(version, now);
        }
        if (!watches_cell_ && all.standing_of(ticket_) == standing::behind)
            return {wish::kind::watch_bell, next, all.find(ticket_)->bell};
        return {wish::kind::watch, next};
    }

    /// `wrote`: the cell is as decide() has left it.
    void see(const claims& all, std::uint64_t version, time_point now, bool wrote,
             statistics& counts) {
        if (wrote) counts.expired += removing_;
        // Many that renew at the same time would keep each other, and a release, from writing.
        refusals_ = std::exchange(is_renewing_, false) && !wrote ? refusals_ + 1 : 0;
        if (refusals_ > 1)
            renew_again_ = now + its_.ttl / 24 * static_cast<int>(1 + (its_.id + version) % 4);
        note_beats(all, now);
        const claim* mine = all.of(its_.id);
        if (tried_ && version > tried_->version) {
            if (mine != nullptr && mine->beat == tried_->version) {
                renewed_ = tried_->sent;
                if (!wrote) ++counts.recovered;
            }
            tried_.reset();
        }
        has_claim_ = mine != nullptr;
        if (!has_claim_ || mine->ticket != token_ || all.finished(its_.name) >= finishing_)
            finishing_ = 0;
        ticket_ = has_claim_ && mine->ticket > given_up_ ? mine->ticket : 0;
        if (is_wanted() && period_ != 0 && all.finished(its_.name) >= period_) {
            give_up(phase::done);
        } else if (phase_ == phase::held && ticket_ == 0) {
            ++counts.lost;
            if (now < valid_until()) ++counts.deposed;
            give_up(phase::lost);
        } else if (phase_ == phase::waiting && ticket_ != 0 && !is_finishing() &&
                   now < renewed_ + its_.ttl / 2 && all.standing_of(ticket_) == standing::holds) {
            phase_ = phase::held;
            token_ = ticket_;
        }
    }

    static std::vector<std::uint32_t> bells(const claims& before, const claims& after) {
        return claims::to_ring(before, after);
    }

    friend bool operator==(const lock_rule&, const lock_rule&) = default;

private:
    static constexpr duration longest_ttl = std::chrono::hours(30 * 24);
    struct beat {
        std::uint64_t number = 0;
        time_point since;

        friend bool operator==(const beat&, const beat&) = default;
    };
    struct attempt {
        std::uint64_t version = 0;
        time_point sent;

        friend bool operator==(const attempt&, const attempt&) = default;
    };

    bool is_wanted() const { return phase_ == phase::waiting || phase_ == phase::held; }
    void give_up(phase why) {
        phase_ = why;
        given_up_ = (std::max)(given_up_, std::exchange(ticket_, 0));
    }
    /// From then on it renews. Who comes to hold with less than half of a lease renews first.
    time_point renewal() const { return renewed_ + its_.ttl / 3; }
    time_point valid_until() const {
        return renewed_ + its_.ttl - its_.ttl / 100 - std::chrono::milliseconds(2);
    }

    void note_beats(const claims& all, time_point now) {
        std::map<std::uint64_t, beat> known;
        for (const claim& each : all.all()) {
            const auto at = beats_.find(each.ticket);
            const bool is_same = at != beats_.end() && at->second.number == each.beat;
            known[each.ticket] = is_same ? at->second : beat{each.beat, now};
        }
        beats_ = std::move(known);
        std::erase_if(forgotten_, [&](std::uint64_t each) { return !beats_.contains(each); });
    }
    time_point end_of(const claim& of) const {
        if (forgotten_.contains(of.ticket)) return (time_point::min)();
        const auto at = beats_.find(of.ticket);
        return at == beats_.end() ? (time_point::max)()
                                  : at->second.since + std::chrono::milliseconds(of.ttl_ms);
    }
    void remove_expired(claims& all, time_point now) {
        removing_ = all.remove_if(
            [&](const claim& each) { return each.id != its_.id && now >= end_of(each); });
    }

    // Two writes may be on their way from one version, of which one happens: it may be the first.
    wish write(std::uint64_t version, time_point now) {
        if (!tried_ || tried_->version != version) tried_ = attempt{version, now};
        return {wish::kind::write, {}};
    }
    wish enter(claims& all, std::uint64_t version, time_point now, statistics& counts) {
        all.remove_of(its_.id);
        remove_expired(all, now);
        claim made;
        made.ticket = version + 1;
        made.id = its_.id;
        made.owner = its_.owner;
        made.beat = version;
        made.ttl_ms = static_cast<std::uint64_t>(its_.ttl / std::chrono::milliseconds(1));
        made.holders = its_.holders;
        made.lock = its_.name;
        made.who = its_.who;
        made.note = its_.note;
        all.add(std::move(made));
        if (!all.is_stuck(its_.owner)) return write(version, now);
        ++counts.deadlocks;
        give_up(phase::deadlock);
        return leave(all, version, now);
    }
    // A write that is still on its way must not happen later, so it gets another version to meet.
    wish leave(claims& all, std::uint64_t version, time_point now) {
        const bool is_late = tried_ && tried_->version == version;
        if (all.remove_of(its_.id) || is_late) return write(version, now);
        return {};
    }

    lock_options its_;
    std::uint64_t period_ = 0;
    std::uint64_t finishing_ = 0; ///< a period that is done here, until the cell says so
    bool watches_cell_;
    phase phase_ = phase::idle;
    std::uint64_t ticket_ = 0;   ///< of the claim that is wanted; 0: there is none
    std::uint64_t given_up_ = 0; ///< the last ticket that is not wanted any more
    std::uint64_t token_ = 0;
    bool has_claim_ = false;
    std::optional<attempt> tried_;
    time_point renewed_, renew_again_;
    bool is_renewing_ = false;
    unsigned refusals_ = 0; ///< of renewals, one after another
    std::uint64_t removing_ = 0;
    std::map<std::uint64_t, beat> beats_;
    std::set<std::uint64_t> forgotten_;
};

} // namespace joinery::coordination::detail
