// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../error.hpp"
#include "../engine_core.hpp"
#include "presence_table.hpp"
#include "slot.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::gossip::detail {

/// What a member keeps beside one presence field, and all that it writes to it.
///
/// State      the reader's table; what the own slots should hold; since when each run is absent.
/// Invariant  after maintain(), the field has the own slots as they should be.
/// Cost       follow O(new dots log n), and O(members log members) when those change. A delta that
///            touches the own dots costs one pass over the own slots.
template <class Field>
class presence_keeper {
    using key = typename Field::key_type;
    using mapped = typename Field::mapped_type;
    using content = slot_content<key, mapped>;
    using writes = std::vector<std::pair<std::uint64_t, content>>;

public:
    /// The engine or replica around the field.
    struct host {
        const engine_core& core;
        const Field& field;
        function_ref<void(function_ref<Field(Field&)>)> update;
    };

    presence_table<key, mapped> table;

    /// The field has merged this delta; null if no delta describes the change.
    void record(const Field* delta) noexcept {
        try {
            if (delta != nullptr) unread_.merge(delta->context());
        } catch (...) { // out of memory
            delta = nullptr;
        }
        is_all_unread_ = is_all_unread_ || delta == nullptr;
    }

    /// Brings the table up to date with the field and the members.
    void follow(const engine_core& core, const Field& field) {
        const own_run self = core.run();
        if (!self.is_known) return;
        if (is_all_unread_) unread_ = field.context();
        const auto claims = unread_.intervals();
        const bool ends_id = std::any_of(claims.begin(), claims.end(), [](const auto& each) {
            return each.last > last_slot_counter;
        });
        is_in_doubt_ = is_in_doubt_ || is_all_unread_ || unread_.last(writer_) != 0;
        if (ends_id || is_all_unread_ || members_seen_ != self.member_changes)
            follow_members(core, self, field.context());
        field.live().for_each_in(unread_, [&](const crdt::dot& written, const auto& slot) {
            table.learn(written, *slot.key, *slot.below.payload);
        });
        unread_ = {};
        is_all_unread_ = false;
    }

    void put(const host& on, const key& which, const mapped& value) {
        const content held = slot_entry<key, mapped>{which, value};
        const std::size_t bytes = wire::encoded_size(held);
        if (bytes > on.core.settings().max_blob / 2) throw value_too_large(bytes);
        if (const auto found = slot_of_.find(which); found != slot_of_.end()) {
            if (own_[found->second] != held) assign(on, found->second, held);
            return;
        }
        if (own_.empty()) own_.emplace_back(on.core.settings().name);
        if (free_.empty()) {
            own_.emplace_back();
            free_.push_back(own_.size() - 1);
        }
        std::map<key, std::size_t> taken{{which, free_.back()}};
        assign(on, free_.back(), held);
        slot_of_.merge(taken);
        free_.pop_back();
    }
    void erase(const host& on, const key& which) {
        const auto found = slot_of_.find(which);
        if (found == slot_of_.end()) return;
        if (free_.size() == free_.capacity()) free_.reserve(own_.capacity());
        assign(on, found->second, {});
        free_.push_back(found->second);
        slot_of_.erase(found);
    }

    /// Puts back the own slots that the field has lost, and deletes the runs that stay absent.
    void maintain(const host& on) {
        follow(on.core, on.field);
        const own_run self = on.core.run();
        if (!self.is_known || self.is_leaving) return;
        if (is_in_doubt_) {
            const writes lost = lost_slots(on.field);
            is_in_doubt_ = false;
            if (!lost.empty()) write(on, lost, {});
        }
        if (self.now < next_sweep_) return;
        const duration timeout = on.core.settings().presence_timeout;
        if (const auto gone = overdue(on, self.now, timeout); !gone.empty()) write(on, {}, gone);
        next_sweep_ = self.now + timeout / sweeps_per_timeout;
    }

private:
    static constexpr int sweeps_per_timeout = 16;

    void follow_members(const engine_core& core, const own_run& self,
                        const crdt::causal_context& seen) {
        const crdt::replica_id writer = writer_of(self.run, seen);
        if (std::exchange(writer_, writer) != writer) {
            minted_ = 0;
            is_in_doubt_ = true;
        }
        std::map<crdt::replica_id, std::string> live{{writer_, core.settings().name}};
        core.for_each_live_run([&](std::uint64_t run, const std::string& name) {
            live.emplace(writer_of(run, seen), name);
        });
        std::erase_if(absent_since_, [&](const auto& each) { return live.contains(each.first); });
        for (const auto& each : live) met_.insert(each.first);
        table.set_runs(live, unread_);
        members_seen_ = self.member_changes;
    }

    void assign(const host& on, std::size_t index, content held) {
        follow(on.core, on.field);
        if (on.core.run().is_known) { // otherwise the first maintain() writes it
            writes all{{index, held}};
            if (on.field.name_of(writer_).empty()) all.emplace_back(0, own_.front());
            write(on, all, {});
        }
        own_[index] = std::move(held);
    }
    void write(const host& on, const writes& all, crdt::causal_context gone) {
        const bool was_in_doubt = std::exchange(is_in_doubt_, true); // should this throw
        // A restored snapshot lacks dots that others may know.
        if (on.field.context().last(writer_) < minted_) gone.merge(dots_up_to(writer_, minted_));
        on.update([&](Field& field) { return field.write_slots(writer_, all, gone); });
        minted_ = on.field.context().last(writer_);
        follow(on.core, on.field);
        const bool has_new_id = minted_ == 0 && !all.empty();
        is_in_doubt_ = was_in_doubt || has_new_id || gone.last(writer_) != 0;
    }

    /// Empty ones too: a reader may have missed the erase.
    writes lost_slots(const Field& field) const {
        const bool is_behind = field.context().last(writer_) < minted_;
        writes lost;
        for (std::size_t index = 0; index < own_.size(); ++index) {
            const content* stored = field.at({writer_, index});
            if (is_behind || stored == nullptr || *stored != own_[index])
                lost.emplace_back(index, own_[index]);
        }
        // Slots that this process has never written.
        const auto& stored = field.live().entries();
        for (auto at = stored.lower_bound({writer_, own_.size()});
             at != stored.end() && at->first.first == writer_; ++at)
            if (std::get_if<std::monostate>(field.at(at->first)) == nullptr)
                lost.emplace_back(at->first.second, content());
        return lost;
    }

    /// All dots, gaps included, of the runs that have been absent for the timeout. This member's
    /// earlier runs need no timeout, or frequent restarts would never delete them.
    crdt::causal_context overdue(const host& on, time_point now, duration timeout) {
        std::map<crdt::replica_id, time_point> absent;
        crdt::causal_context gone;
        for (const auto& each : on.field.context().intervals()) {
            const crdt::replica_id run = each.replica;
            if (each.last != on.field.context().last(run)) continue;
            if (table.is_live(run) || !on.field.has_remains_of(run)) continue;
            const time_point since = absent_since_.try_emplace(run, now).first->second;
            if (now - since >= timeout || on.field.name_of(run) == on.core.settings().name)
                gone.add({run, 1, each.last});
            else
                absent.emplace(run, since);
        }
        absent_since_ = std::move(absent);
        std::erase_if(met_, [&](crdt::replica_id run) {
            return !table.is_live(run) && !absent_since_.contains(run);
        });
        gone.merge(inherited_excess(on, now));
        return gone;
    }
    /// Members that live shorter than the timeout pass their dead on to their successors. So this
    /// returns the dots of the runs that this process has never met, once they have stayed absent
    /// for a sweep and outnumber the live ones. A member that is alone may just be cut off.
    crdt::causal_context inherited_excess(const host& on, time_point now) const {
        crdt::causal_context dots;
        std::size_t runs = 0;
        for (const auto& [run, since] : absent_since_) {
            if (since == now || met_.contains(run)) continue;
            dots.add({run, 1, on.field.context().last(run)});
            ++runs;
        }
        const std::size_t peers = on.core.live_count();
        return peers != 0 && runs > peers + 1 ? dots : crdt::causal_context();
    }

    // As a reader
    crdt::causal_context unread_; ///< dots that the table may lack
    bool is_all_unread_ = true;
    std::uint64_t members_seen_ = 0; ///< see own_run::member_changes
    std::map<crdt::replica_id, time_point> absent_since_;
    std::set<crdt::replica_id> met_; ///< the live runs, and the absent ones that were live here
    time_point next_sweep_ = (time_point::min)();

    // As an owner
    crdt::replica_id writer_;
    std::uint64_t minted_ = 0; ///< the last counter of writer_
    std::vector<content> own_; ///< by slot
    std::map<key, std::size_t> slot_of_;
    std::vector<std::size_t> free_;
    bool is_in_doubt_ = false; ///< the field may differ from own_
};

} // namespace joinery::gossip::detail
