// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../sync/messages.hpp"
#include "store_core.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// Makes the live messages of a stored_document, and marks their updates by the replies (D20).
///
/// State      the latest messages that carry an unsent update and have had no reply.
class live_messages {
public:
    /// `stored` is the delta as the record would have it.
    std::vector<std::byte> message(store_core& store, bytes_view stored, bool has_prerequisites) {
        const sync_port& port = store.port();
        const unsent_update* const update = find_update(store, stored);
        const std::uint64_t number = update != nullptr ? update->numbers.first : UINT64_MAX;

        sync_request request = port.new_request(sync_step::exchange);
        request.capabilities = server_ids::tag_of(port.servers().current());
        request.exchange.delta = {{stored.begin() + value_header_size, stored.end()}};
        bool is_alone = true;
        if (has_prerequisites && port.has_trees() && store.outbox().has_older_than(number)) {
            const sync_part::pointer delta = store.decode(stored);
            is_alone = store.add_prerequisites(*delta, number).empty();
            if (!is_alone) request.exchange.delta = delta->encode();
        }
        std::vector<std::byte> bytes = encode_sync_message(request);
        if (update != nullptr)
            remember({wire::content_hash64(bytes), number, store.generation(), is_alone});
        return bytes;
    }

    /// False unless the bytes are the first reply to one of those messages.
    bool receive(store_core& store, bytes_view bytes) {
        store.port(); // throws if the document is fenced
        sync_reply reply;
        if (!decode_sync_message(bytes, reply)) return false;
        const auto is_answered = [&](const sent_message& each) {
            return each.hash == reply.request;
        };
        const auto* const found = std::find_if(sent_.begin(), sent_.end(), is_answered);
        if (found == sent_.end()) return false;
        if (reply.step == sync_step::exchange) settle(store, *found, reply.outcome);
        sent_.erase(found);
        return true;
    }

private:
    static constexpr std::size_t max_remembered = 4096;

    struct sent_message {
        std::uint64_t hash;
        std::uint64_t number;
        std::uint64_t generation; ///< of the store; a discard can add to the update
        bool is_alone;            ///< it takes no other update along
    };

    static const unsent_update* find_update(const store_core& store, bytes_view stored) {
        const document_outbox::updates all = store.outbox().all();
        const auto found = std::find_if(all.rbegin(), all.rend(), [&](const unsent_update& each) {
            return each.is_pushed() && std::ranges::equal(store.record().delta_of(each), stored);
        });
        return found == all.rend() ? nullptr : &*found;
    }
    void remember(const sent_message& message) {
        // A session settles the updates of those that are forgotten.
        if (sent_.size() == max_remembered)
            sent_.erase(sent_.begin(), sent_.begin() + max_remembered / 2);
        sent_.push_back(message);
    }

    static void settle(store_core& store, const sent_message& message, sync_outcome said) {
        const unsent_update* const update = store.outbox().find(message.number);
        if (update == nullptr || !update->is_pushed() || message.generation != store.generation())
            return;
        if (said == sync_outcome::ok) {
            // The message had no fields of other versions, and inherited nothing.
            if (message.number > store.last_with_unknown_fields() &&
                !store.overwrites_unsent(*update))
                store.mark_sent(update->numbers);
        } else if (is_refusal(said) && message.is_alone) {
            store.mark(update->numbers, update_status::refused);
        }
    }

    containers::column<sent_message> sent_;
};

} // namespace joinery::gossip::detail
