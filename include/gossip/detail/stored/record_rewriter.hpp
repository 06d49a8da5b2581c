// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "inheritance.hpp"
#include "prerequisites.hpp"
#include "record.hpp"
#include "record_values.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What has become of the leftovers of a session.
struct leftovers_result {
    sync_part::pointer remainder;   ///< what the server has refused; may be bottom
    sync_part::pointer replaced;    ///< what it holds in the place of that
    document_outbox delivered = {}; ///< the updates of which it has all the rest
    std::uint64_t tree_imports = 0; ///< how many of those it has got likewise
};

/// Makes the records that replace a document's record. It stores none of them.
///
/// Invariant  each has the same state as the present one, unless it leaves out refused updates.
/// Cost       O(n).
class record_rewriter {
public:
    record_rewriter(const document_record& present, const store_port& typed, record_values& values,
                    prerequisites& needs, inheritance& overwrites)
        : present_(present),
          typed_(typed),
          values_(values),
          needs_(needs),
          overwrites_(overwrites) {}

    /// With the same outbox. `kept` are the unknown fields of all values.
    document_record compacted(const crdt::kept_fields& kept) const {
        const std::vector<std::byte> snapshot =
            outbox().empty() ? typed_.encode_state(kept) : encoded(values_.join_without(outbox()));
        return present_.rewritten(snapshot, outbox(), present_.token());
    }

    /// With only the refused updates apart, and the newest `room` bytes of the others. Nothing if
    /// that would fold none.
    std::optional<document_record> folded(std::size_t room) {
        if (!folds_any(outbox().with_old_ones_folded(room))) return std::nullopt; // judging costs
        const document_outbox all = needs_.judged(values_);
        const document_outbox kept = all.with_old_ones_folded(room);
        if (!folds_any(kept)) return std::nullopt;

        record_value snapshot = values_.join_without(kept);
        for_each_heir(all, [&](const unsent_update& update, const sync_part& inherited) {
            if (kept.find(update.numbers.last) == nullptr) snapshot.state->merge(inherited);
        });
        return present_.rewritten(encoded(snapshot), kept, present_.token());
    }

    /// Without the refused updates, and those that need them.
    document_record without_refused() {
        const document_outbox all = needs_.judged(values_);
        document_record::changed_deltas heirs;
        for_each_heir(all, [&](const unsent_update& update, const sync_part& inherited) {
            const record_value value = values_.value_of(update);
            if (!value.kept.empty()) return; // only its stored bytes can be pushed
            value.state->merge(inherited);
            heirs[update.numbers.last] = encoded(value);
        });
        constexpr std::uint64_t no_token = 0; // the record loses dots of the id (D5)
        return present_.rewritten(encoded(values_.join_without(outbox())),
                                  all.without(&unsent_update::is_refused), no_token, heirs);
    }

    /// With all folded that is not pushed, and the remainder taken out of the snapshot (D19).
    document_record with_leftovers_settled(const leftovers_result& result) const {
        document_outbox kept;
        for (const unsent_update& each : outbox().all()) {
            const document_outbox::updates same = result.delivered.within(each.numbers);
            if (each.is_pushed())
                kept.add(each);
            else if (same.empty() || same.back().numbers != each.numbers)
                kept.add({each.numbers});
        }
        record_value snapshot = values_.join_without(kept);
        document_record::changed_deltas added;
        if (!result.remainder->is_bottom()) {
            snapshot.state = snapshot.state->without(*result.remainder);
            snapshot.state->merge(*result.replaced);
            const update_range numbers{present_.last_number() + 1, present_.last_number() + 2};
            const auto& delta = added[numbers.last] = typed_.encode(*result.remainder, {});
            kept.add({numbers, 0, delta.size(), update_status::refused});
        }
        return present_.rewritten(encoded(snapshot), kept, present_.token(), added);
    }

private:
    const document_outbox& outbox() const { return present_.outbox(); }
    std::vector<std::byte> encoded(const record_value& value) const {
        return typed_.encode(*value.state, value.kept);
    }
    bool folds_any(const document_outbox& kept) const {
        const auto loses_delta = [&](const unsent_update& each) {
            return !each.is_folded() && kept.find(each.numbers.last) == nullptr;
        };
        return std::ranges::any_of(outbox().all(), loses_delta);
    }

    /// Calls f(update, what it inherits) for each pending update that overwrites a refused one.
    void for_each_heir(const document_outbox& all,
                       containers::function_ref<void(const unsent_update&, const sync_part&)> f) {
        const document_outbox refused = all.only(&unsent_update::is_refused);
        if (refused.empty()) return;
        const sync_part::pointer refused_dots = values_.join_of(refused.all())->dots();
        for (const unsent_update& each : all.all()) {
            if (!each.is_pushed() || each.is_refused()) continue;
            const sync_part::pointer delta = values_.delta_of(each);
            const sync_part::pointer dots = delta->dots();
            if (dots->is_within(*dots->without(*refused_dots))) continue;
            if (const auto inherited = overwrites_.inherited_by(*delta, each.numbers.last, values_))
                f(each, *inherited);
        }
    }

    const document_record& present_;
    const store_port& typed_;
    record_values& values_;
    prerequisites& needs_;
    inheritance& overwrites_;
};

} // namespace joinery::gossip::detail
