// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "journal_fetch.hpp"
#include "transport.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// The owners still have the state, so they can repair it.
inline void tell_owners_of_loss(transport& peers, const head& current, const object_name& name) {
    std::set<std::uint32_t> owners;
    manifest::for_each_extent(current.latest(), [&](std::uint32_t group, const extent& each) {
        if (each.object == name) owners.insert(current.owners.at(group));
    });
    owners.erase(nobody);
    for (const std::uint32_t owner : owners)
        peers.send(current.members.at(owner).id, {.what = call::kind::lost_object, .object = name});
}

/// Reads the journals of other members' groups during one generation, one catch-up at a time.
///
/// Invariant  nothing is pinned for a follower. If bytes that it awaits move, it finds them again
///            by their offsets. If they are trimmed or lost, their group leaves the catch-up.
class follower {
public:
    follower(context& shared, transport& peers, const head& current)
        : context_(shared), transport_(peers), head_(current), io_(shared, current) {}
    follower(const follower&) = delete;
    follower& operator=(const follower&) = delete;

    bool is_fetching() const { return fetch_ && !fetch_->is_complete(); }
    bool has_part() const { return fetch_ && fetch_->has_part(); }
    bool awaits_head() const { return io_.awaits_head(); }
    /// Whether the last catch-up has delivered all of this group's journal.
    bool has_caught_up(std::uint32_t group) const {
        return fetch_ && ranges_.contains(group) && !skipped_.contains(group) &&
               fetch_->unpolled_bytes(group) == 0;
    }
    bool is_current(std::uint32_t group) const {
        return has_caught_up(group) || lag_of(group) == 0;
    }
    /// The committed bytes that the copy of a group has yet to play.
    std::uint64_t lag_of(std::uint32_t group) const {
        const auto journal = head_.latest().journals.find(group);
        if (journal == head_.latest().journals.end()) return 0;
        std::uint64_t played = 0;
        if (const auto found = ranges_.find(group); found != ranges_.end())
            played = has_caught_up(group) ? found->second.to : found->second.from;
        const std::uint64_t end = journal->second.end();
        return end - std::clamp(played, journal->second.begin, end);
    }
    /// The part of that lag which has been read already.
    std::uint64_t staged_bytes_of(std::uint32_t group) const {
        const std::uint64_t unpolled = fetch_ ? fetch_->unpolled_bytes(group) : 0;
        if (unpolled == 0) return 0;
        return (std::min)(ranges_.at(group).to - ranges_.at(group).from - unpolled, lag_of(group));
    }

    // The processor
    /// Begins a catch-up to the present head. Precondition: !is_fetching().
    catch_up begin(const group_set& groups, std::uint64_t lineage) {
        catch_up next{head_.generation, lineage};
        next.has_budget = context_.options.failover_budget_bytes.has_value();
        std::map<std::uint32_t, range> ranges;
        for (const auto& [group, journal] : head_.latest().journals) {
            if (!groups.contains(group)) continue;
            next.journals[group] = {0, journal.version, journal.begin, journal.end()};
            ranges[group] = {journal.end() - lag_of(group), journal.end()};
        }
        ranges_ = std::move(ranges);
        skipped_.clear();
        fetch_.reset();
        return next;
    }
    void fetch(const journal_offsets& offsets) {
        checkpoint_ = head_.latest();
        fetch_.emplace(context_, checkpoint_);
        for (const auto& [group, from] : offsets) {
            ranges_.at(group).from = from;
            if (!fetch_->add_range(group, from, ranges_.at(group).to)) skipped_.insert(group);
        }
        for (const object_name& each : lost_) skip(fetch_->groups_in(each));
    }
    std::optional<checkpoint_part> poll() { return fetch_ ? fetch_->poll() : std::nullopt; }
    /// Takes these groups out of the catch-up.
    void skip(const group_set& groups) {
        if (groups.empty() || !fetch_) return;
        skipped_.insert(groups.begin(), groups.end());
        fetch_->remove(groups, io_);
    }

    // The store
    void on_head() {
        for (const object_name& each : std::exchange(lost_, {})) {
            if (head_.latest().objects.contains(each))
                lost_.push_back(each);
            else
                io_.cancel(each);
        }
        if (!fetch_ || fetch_->is_complete()) return;
        const manifest former = std::exchange(checkpoint_, head_.latest());
        skip(fetch_->relocate(former, io_));
        for (const object_name& each : lost_) skip(fetch_->groups_in(each));
    }
    bool awaits(const request& done) const { return io_.awaits(done); }
    void answered(request done) {
        auto object = io_.answered(std::move(done));
        if (!object) return;
        std::erase(lost_, object->name);
        if (!object->value) return on_lost(object->name);
        if (fetch_ && fetch_->awaits(object->name)) fetch_->on_object(std::move(*object));
    }
    /// Leaves so many of the worker's connections to others.
    void advance(std::size_t reserved) {
        if (!head_.is_member(transport_.self.id)) { // otherwise its member resolves these
            context_.resolve("store_slow");
            if (io_.is_idle()) context_.resolve("transfer_failed");
        }
        // Lost objects are read in turns, since an operator may put them back.
        if (!lost_.empty() && io_.is_idle())
            io_.get(lost_.front(), head_.latest().objects.at(lost_.front()));
        if (fetch_) fetch_->advance(io_, reserved);
        io_.send_due();
    }

private:
    struct range {
        std::uint64_t from = 0, to = 0;
    };

    void on_lost(const object_name& name) {
        lost_.push_back(name);
        if (fetch_) skip(fetch_->groups_in(name));
        tell_owners_of_loss(transport_, head_, name);
    }

    context& context_;
    transport& transport_;
    const head& head_;
    object_io io_;
    std::deque<object_name> lost_; ///< of the head's latest checkpoint

    // The last catch-up
    std::map<std::uint32_t, range> ranges_;
    group_set skipped_;
    manifest checkpoint_;
    std::optional<journal_fetch> fetch_;
};

} // namespace joinery::stream::detail::checkpointing
