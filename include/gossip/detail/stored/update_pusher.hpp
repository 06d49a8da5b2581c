// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sync/admission.hpp"
#include "entry_upload.hpp"
#include "part_upload.hpp"
#include "push_schedule.hpp"
#include "store_core.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// Sends the updates of a session, and marks them by the server's replies.
///
/// State      the schedule; the batch that is under way.
/// Invariant  an update goes whole, with what it needs and inherits. Only one that exceeds a
///            message goes in pieces, and that stops at its first refusal (D9, D10, D11).
class update_pusher {
public:
    explicit update_pusher(store_core& store)
        : max_bytes_(store.port().sizes().share(1) - message_overhead),
          schedule_(store.outbox(), max_bytes_, store.last_with_unknown_fields(), store.draw()) {}

    /// Leaves the updates alone that a server has refused before. Call it before next().
    void skip_retries() { schedule_.skip_retries(); }

    /// The worst that was said of any update.
    sync_outcome outcome() const { return outcome_; }

    /// The delta of the next message; nothing at the end. Call on_reply() after each delta.
    std::optional<sync_blob> next(store_core& store) {
        for (std::optional<sync_blob> blob;;) {
            if (parts_)
                blob = next_part(store);
            else if (entries_)
                blob = next_entries(store);
            else if (const auto due = schedule_.next(store.outbox()); !due.empty())
                blob = begin_batch(store, due);
            else
                return std::nullopt;
            if (blob) return blob;
        }
    }
    /// A server that could not read the message has said message_too_large.
    void on_reply(store_core& store, sync_outcome said) {
        if (parts_)
            on_part_reply(store, said);
        else if (entries_)
            entries_->on_reply(said);
        else if (said == sync_outcome::message_too_large)
            divide(store, said);
        else
            settle(store, said);
        if (entries_ && entries_->has_met_refusal())
            settle(store, (std::max)(said, entries_->outcome()));
    }

private:
    static constexpr std::size_t message_overhead = 64;

    /// Nothing if the batch is too large for a message.
    std::optional<sync_blob> begin_batch(store_core& store, document_outbox::updates due) {
        batch_ = {{due.front().numbers.first, due.back().numbers.last}, due.size()};
        delta_ = nullptr;
        completion_ = {};
        if (store.outbox().all().size() > 1) {
            delta_ = store.values().join_of(due);
            completion_ = store.complete(*delta_, batch_.numbers.first);
        }
        // The stored bytes also have what this program does not know.
        is_as_stored_ = due.size() == 1 && completion_.needed.empty() && !completion_.inherited;
        sync_blob blob = is_as_stored_ ? store.nested_delta_of(due.front()) : delta_->encode();
        if (blob.size() <= max_bytes_) return blob;
        divide(store, sync_outcome::rejected);
        return std::nullopt;
    }

    /// The batch is too large for one message. If it cannot be divided, it is refused as `why`.
    void divide(store_core& store, sync_outcome why) {
        if (batch_.count > 1) return void(schedule_.on_failed(batch_));
        // In entries, the server could take a part of a refused update.
        if (!completion_.needed.empty()) return settle(store, why);
        const unsent_update* const update = store.outbox().find(batch_.numbers.last);
        if (update == nullptr) return schedule_.on_accepted(batch_); // by another session
        if (!delta_) delta_ = store.values().delta_of(*update);
        if (!update->is_refused()) parts_ = part_upload::of(*delta_, store.port().sizes());
        if (!parts_) begin_entries(store, update->is_refused());
    }
    std::optional<sync_blob> next_part(store_core& store) {
        is_as_stored_ = false;
        std::optional<sync_blob> blob = parts_->next();
        if (!blob) settle(store, sync_outcome::ok);
        return blob;
    }
    // Only entries cope with a server that has lower limits, or an older program.
    void on_part_reply(store_core& store, sync_outcome said) {
        if (said == sync_outcome::ok) return;
        if (said == sync_outcome::rejected) return settle(store, said);
        parts_.reset();
        begin_entries(store, false);
    }
    void begin_entries(store_core& store, bool is_retry) {
        const sync_port& port = store.port();
        const auto empty = port.port_of(port.bottom());
        // The base tells where its cancellations belong, and what later updates have replaced.
        const sync_port& server = delta_->removes() || is_retry ? store.values().base() : *empty;
        const auto check = [&](const sync_part& delta) {
            return sync_admission::check_alone(port, delta, delta.bytes());
        };
        if (check(*delta_) != sync_outcome::ok) {
            delta_ = store.values().base().news_in(*delta_);
            if (const sync_outcome why = check(*delta_); why != sync_outcome::ok)
                return settle(store, why);
        }
        is_as_stored_ = false;
        entries_.emplace(std::move(delta_), server, port.sizes(), entry_upload::unsent_parts{});
    }
    std::optional<sync_blob> next_entries(store_core& store) {
        std::optional<sync_blob> blob = entries_->next();
        if (blob && !entries_->has_met_refusal()) return blob;
        settle(store, entries_->outcome());
        return std::nullopt;
    }

    void settle(store_core& store, sync_outcome said) {
        parts_.reset();
        entries_.reset();
        if (!is_as_stored_ && batch_.numbers.first <= store.last_with_unknown_fields())
            said = (std::max)(said, sync_outcome::unknown_fields);
        if (!passes_over_batch(said)) return;
        outcome_ = (std::max)(outcome_, said);
        if (said != sync_outcome::ok) {
            store.mark(batch_.numbers,
                       is_taken(said) ? update_status::partial : update_status::refused);
            return;
        }
        store.mark_sent(batch_.numbers);
        for (const std::uint64_t number : completion_.needed) {
            const unsent_update* const update = store.outbox().find(number);
            const bool was_whole = update != nullptr && update->is_pushed() &&
                                   number > store.last_with_unknown_fields();
            if (was_whole) store.mark_sent(update->numbers);
        }
        // Otherwise a discard would bring back the values that the server has now replaced.
        if (completion_.inherited) store.store_part(*completion_.inherited);
    }
    /// If not, the batch is halved.
    bool passes_over_batch(sync_outcome said) {
        if (!is_taken(said)) return schedule_.on_refused(batch_);
        // The server has dropped a whole field, with the changes of the other updates in it.
        if (said == sync_outcome::unknown_values) return schedule_.on_failed(batch_);
        schedule_.on_accepted(batch_);
        return true;
    }

    std::size_t max_bytes_;
    push_schedule schedule_;
    sync_outcome outcome_ = sync_outcome::ok;

    push_schedule::batch batch_;
    sync_part::pointer delta_; ///< of the batch, if it had to be decoded
    store_core::completion completion_;
    bool is_as_stored_ = false;
    std::optional<part_upload> parts_;
    std::optional<entry_upload> entries_;
};

} // namespace joinery::gossip::detail
