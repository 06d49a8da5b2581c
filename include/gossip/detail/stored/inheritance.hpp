// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "record_values.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace joinery::gossip::detail {

/// Completes an update that overwrites an unsent one (D10). It cancels only that update's dot, so
/// the server would keep the value that the unsent one has replaced.
///
/// State      what the unsent updates before some number have written and cancelled.
/// Cost       each of those is decoded once, as long as the numbers in the calls ascend.
class inheritance {
public:
    using part = sync_part::pointer;

    /// Whether the delta cancels something that an unsent update before `number` has written.
    bool overwrites(const sync_part& delta, std::uint64_t number, const record_values& values) {
        return !touched_by(delta, number, values).empty();
    }

    /// Where the delta cancels all that those updates have written in an entry: what they have
    /// cancelled there. Null if there is no such entry.
    part inherited_by(const sync_part& delta, std::uint64_t number, record_values& values) {
        std::vector<crdt::entry_id> ids = touched_by(delta, number, values);
        if (ids.empty()) return nullptr;
        const sync_port& base = values.base();
        const part left = joined_->fragment(ids);
        left->merge(*base.cancelled_among(*left->dots())); // by updates that have been sent
        left->merge(*delta.dots());
        const crdt::id_set still_written(left->ids());
        std::erase_if(ids, [&](crdt::entry_id id) { return still_written.contains(id); });
        if (ids.empty()) return nullptr;

        const part replaced = base.held(ids);
        replaced->merge(*written_->held(ids));
        part inherited = joined_->cancelled_among(*replaced)->without(*delta.dots());
        return inherited->is_bottom() ? nullptr : std::move(inherited);
    }

private:
    std::vector<crdt::entry_id> touched_by(const sync_part& delta, std::uint64_t number,
                                           const record_values& values) {
        if (!delta.removes() || !values.outbox().has_older_than(number)) return {};
        cover(number, values);
        return joined_->changed_by(*delta.dots());
    }

    void cover(std::uint64_t number, const record_values& values) {
        const document_outbox& outbox = values.outbox();
        const bool can_go_on = joined_ && end_ <= number && is_consistent_ &&
                               outbox.within({0, end_ - 1}).size() == covered_;
        is_consistent_ = false; // until it is done, since memory may run out
        if (!can_go_on) start(values);
        for (const unsent_update& each : outbox.within({end_, number - 1})) {
            if (each.is_pushed()) add(*values.delta_of(each));
            ++covered_;
        }
        end_ = number;
        is_consistent_ = true;
    }
    void start(const record_values& values) {
        const sync_port& port = values.port();
        joined_ = port.port_of(port.bottom());
        written_ = port.port_of(port.bottom());
        end_ = 1;
        covered_ = 0;
        if (const auto* const remainder = values.outbox().first(&unsent_update::is_remainder))
            add(*values.delta_of(*remainder));
    }
    void add(const sync_part& delta) {
        const std::vector<crdt::entry_id> ids = delta.overwritable_ids();
        part entries = delta.entries(ids);
        joined_->merge(delta.dots()->without(*entries->dots()));
        joined_->merge(delta.entries(ids));
        written_->merge(std::move(entries));
    }

    // Both have only entries that can be overwritten.
    std::unique_ptr<sync_port> joined_;  ///< the updates
    std::unique_ptr<sync_port> written_; ///< the same without their cancellations
    std::uint64_t end_ = 1;              ///< they have lower numbers than this
    std::size_t covered_ = 0;            ///< how many such numbers the outbox had
    bool is_consistent_ = false;
};

} // namespace joinery::gossip::detail
