// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "log.hpp"
#include "store_port.hpp"

#include <cstdint>
#include <memory>

namespace joinery::gossip::detail {

/// Decodes and joins the values of a document's record.
///
/// State      the base, from its first use until the outbox is empty.
/// Cost       O(n log n) for that use, and the memory of a second document. Only a large update, a
///            leftover or an update behind an unsent one can need the base.
class record_values {
public:
    using part = sync_part::pointer;

    record_values(const document_log& log, store_port& typed) : log_(log), typed_(typed) {}

    const document_outbox& outbox() const { return log_.record().outbox(); }
    const sync_port& port() const { return typed_.document_port(); }

    record_value value_of(const unsent_update& update) const {
        return typed_.decode(log_.record().delta_of(update));
    }
    part delta_of(const unsent_update& update) const { return value_of(update).state; }
    /// Precondition: none is folded.
    part join_of(document_outbox::updates updates) const {
        record_value all{port().bottom()};
        for (const unsent_update& each : updates)
            typed_.merge_into(all, log_.record().delta_of(each));
        return std::move(all.state);
    }
    /// The join of all values but the deltas of these updates. O(n).
    record_value join_without(const document_outbox& excluded) const {
        record_value all{port().bottom()};
        log_.record().for_each_value([&](const document_entry& entry) {
            if (!is_listed(entry, excluded)) typed_.merge_into(all, entry.payload);
        });
        return all;
    }
    static bool is_listed(const document_entry& entry, const document_outbox& updates) {
        return entry.what == kind::update && updates.find(entry.numbers.last) != nullptr;
    }

    /// The state without the updates that can be undone: what this device believes the server to
    /// have, and the leftovers. Valid until the next write.
    const sync_port& base() {
        if (!base_) {
            base_ = port().port_of(join_without(outbox().only(&unsent_update::is_apart)).state);
            ++base_revision_;
        }
        return *base_;
    }
    /// Changes with the trees of base().
    std::uint64_t base_revision() const { return base_revision_; }
    /// Call it before the record gets the entry, and forget_base() if either throws.
    void follow(const document_entry& entry) {
        if (!base_) return;
        if (entry.what == kind::merged) add_to_base(typed_.decode(entry.payload).state);
        if (entry.what != kind::sent && entry.what != kind::partial) return;
        for (const unsent_update& each : outbox().within(entry.numbers))
            if (each.is_apart()) add_to_base(delta_of(each));
    }
    void forget_base() { base_ = nullptr; }

private:
    using kind = document_entry::kind;

    void add_to_base(part delta) {
        if (!delta->tree_edits().empty()) ++base_revision_;
        base_->merge(std::move(delta));
    }

    const document_log& log_;
    store_port& typed_;
    std::unique_ptr<sync_port> base_;
    std::uint64_t base_revision_ = 0;
};

} // namespace joinery::gossip::detail
