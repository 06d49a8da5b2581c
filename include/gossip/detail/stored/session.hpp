// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sync/client.hpp"
#include "push_schedule.hpp"
#include "store.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The sync of a stored_document, with the calls of a sync_session. Before each request of the
/// comparison it pushes the unsent updates, as live deltas.
///
/// State      the comparison; what is left to push; the request that awaits its reply.
/// Invariant  the comparison uploads only while the server has accepted each update that can be
///            pushed, so no part of a refused one leaves (D10).
/// Source     the rules D of docs/internals/invariants.md.
template <class State>
class stored_session {
public:
    explicit stored_session(const std::shared_ptr<document_store<State>>& store)
        : store_(store),
          discards_(store->discards()),
          last_at_start_(store->record().last_number()),
          schedule_(store->outbox(), store->port().sizes().share(1) - message_overhead,
                    store->last_with_unknown_fields(), store->draw()),
          client_(store->draw()) {}

    std::optional<std::vector<std::byte>> request() {
        if (status() != sync_status::running) return std::nullopt;
        if (awaited_ == step::none) prepare_request(*store_.lock());
        return request_;
    }

    template <std::predicate<const State&> Accept = accept_all>
    bool receive(std::span<const std::byte> reply, Accept&& accept = {}) {
        if (status() != sync_status::running || awaited_ == step::none) return false;
        const auto store = store_.lock();
        auto storing = store->storing(accept);
        return receive_untyped(*store, reply, untyped<State>(storing));
    }

    sync_status status() const {
        if (is_abandoned()) return sync_status::failed;
        return has_ended_ ? meaning_of(outcome_).status : sync_status::running;
    }
    std::string_view reason() const {
        if (is_abandoned()) return "the document was closed, or has discarded updates";
        if (has_ended_ && outcome_ == sync_outcome::rejected && is_refusal_unexplained_)
            return "the server has refused changes that are no recent updates of this device";
        return meaning_of(outcome_).reason;
    }

private:
    using store_type = document_store<State>;
    static constexpr std::size_t message_overhead = 64;

    enum class step : std::uint8_t { none, greeting, push, probe, comparison };
    /// The part of one update that was in a refused request of the comparison.
    struct probe {
        update_range numbers;
        sync_blob part;
    };

    bool is_abandoned() const {
        if (has_ended_) return false;
        const auto store = store_.lock();
        return !store || store->discards() != discards_;
    }
    void note(sync_outcome outcome) { outcome_ = (std::max)(outcome_, outcome); }
    void end(sync_outcome outcome) {
        note(outcome);
        has_ended_ = true;
    }

    // Requests

    void prepare_request(store_type& store) {
        // No update leaves before the server has had the chance to name its id (D18).
        if (!has_met_server_ && store.port().servers().adopted != 0 && !store.outbox().empty())
            return send(store, step::greeting, {});
        if (!probes_.empty()) return send(store, step::probe, probes_.back().part);
        // Only once for each request of the comparison, so that steady writes cannot starve it.
        if (std::exchange(is_new_round_, false)) schedule_.extend_to(store.record().last_number());
        if (const auto updates = schedule_.next(store.outbox()); !updates.empty()) {
            batch_ = {{updates.front().numbers.first, updates.back().numbers.last}, updates.size()};
            return send(store, step::push, joined(store, updates));
        }
        if (has_refused_push(store.outbox())) {
            client_.stop_uploading();
            if (outcome_ <= sync_outcome::unknown_values) note(sync_outcome::rejected);
        }
        request_ = *client_.request(store.port());
        awaited_ = step::comparison;
    }
    void send(store_type& store, step what, sync_blob delta) {
        sync_request request = store.port().new_request(sync_step::exchange);
        request.nonce = static_cast<std::uint32_t>(store.draw());
        request.exchange.delta = std::move(delta);
        request_ = encode_sync_message(request);
        awaited_ = what;
    }
    static sync_blob joined(const store_type& store, document_outbox::updates updates) {
        if (updates.size() == 1) { // as stored, so it includes what this program does not know
            const bytes_view stored = store.record().delta_of(updates.front());
            return {{stored.begin() + stored_value<State>::header_size, stored.end()}};
        }
        State all{};
        for (const unsent_update& each : updates) crdt::merge(all, store.delta_of(each));
        return {wire::encode_nested(all)};
    }
    bool has_refused_push(const document_outbox& outbox) const {
        for (const unsent_update& each : outbox.all())
            if (each.is_refused() && schedule_.can_push(each)) return true;
        return false;
    }

    // Replies

    bool receive_untyped(store_type& store, bytes_view reply, sync_accept accept) {
        bool is_taken = false;
        try {
            is_taken = awaited_ == step::comparison ? on_comparison(store, reply, accept)
                                                    : on_delta_reply(store, reply);
        } catch (...) {
            end(sync_outcome::interrupted);
            throw;
        }
        if (is_taken) awaited_ = step::none;
        has_met_server_ = has_met_server_ || is_taken;
        if (client_.has_ended() && probes_.empty()) has_ended_ = true;
        if (is_refusal_unexplained_ && store.outbox().has_refused())
            is_refusal_unexplained_ = false;
        store.call_watches();
        return is_taken;
    }

    bool on_delta_reply(store_type& store, bytes_view bytes) {
        sync_reply reply;
        if (bytes.size() > store.port().sizes().longest_message() ||
            !decode_sync_message(bytes, reply)) {
            end(sync_outcome::malformed);
        } else if (reply.request != 0 && reply.request != wire::content_hash64(request_)) { // D8
            if (++ignored_replies_ <= store.port().options().max_replies) return false;
            end(sync_outcome::too_many_replies);
        } else if (passes_server_check(store, reply)) {
            if (awaited_ == step::greeting) on_greeting(reply);
            if (awaited_ == step::push) on_push(store, reply);
            if (awaited_ == step::probe) on_probe(store, reply);
        }
        return true;
    }
    /// If not, the session has ended, or sends the same delta again.
    bool passes_server_check(store_type& store, const sync_reply& reply) {
        const auto adopt = [&](std::uint64_t id) { store.adopt_server(id); };
        const server_verdict verdict = check_server(store.port(), reply, adopt);
        if (verdict == server_verdict::mismatch) end(sync_outcome::other_hash_key);
        if (verdict == server_verdict::repeat &&
            ++ignored_replies_ > store.port().options().max_replies)
            end(sync_outcome::too_many_replies);
        return verdict == server_verdict::proceed;
    }
    void on_greeting(const sync_reply& reply) {
        if (!was_read(reply)) end_unread(reply.outcome);
    }
    void end_unread(sync_outcome said) {
        end(meaning_of(said).status == sync_status::mismatch ? said : sync_outcome::malformed);
    }

    /// Whether the server has read the delta, and then refused it.
    static bool is_refusal(const sync_reply& reply) {
        using enum sync_outcome;
        const sync_outcome said = reply.outcome;
        return was_read(reply) && (said == rejected || said == entry_too_large ||
                                   said == key_too_long || said == context_too_large);
    }
    static bool was_read(const sync_reply& reply) {
        return reply.request != 0 && reply.step == sync_step::exchange;
    }

    void on_push(store_type& store, const sync_reply& reply) {
        const sync_outcome said = reply.outcome;
        const bool is_undecodable = said == sync_outcome::malformed && reply.request != 0;
        if (is_refusal(reply)) {
            if (!schedule_.on_failed(batch_)) return;
            store.mark(batch_.numbers, update_status::refused);
            note(said);
        } else if (was_read(reply) && said == sync_outcome::ok) {
            store.mark_sent(batch_.numbers);
            schedule_.on_accepted(batch_);
        } else if (was_read(reply) && said <= sync_outcome::unknown_values) {
            on_partial(store, said);
        } else if (is_undecodable || meaning_of(said).status == sync_status::too_large) {
            schedule_.on_unreadable(batch_);
        } else {
            end_unread(said);
        }
    }
    void on_partial(store_type& store, sync_outcome said) {
        if (said == sync_outcome::unknown_fields)
            schedule_.on_accepted(batch_);
        else if (!schedule_.on_failed(batch_))
            return; // the server has dropped a whole field, with the other updates' changes in it
        store.mark(batch_.numbers, update_status::partial);
        note(said);
    }

    bool on_comparison(store_type& store, bytes_view reply, sync_accept accept) {
        const auto adopt = [&](std::uint64_t id) { store.adopt_server(id); };
        if (!client_.receive(store.port(), reply, accept, adopt)) return false;
        is_new_round_ = true; // the next request may hold parts of any update so far
        note(client_.outcome());
        if (client_.has_uploaded_all()) mark_rest_as_sent(store);
        if (const auto refused = client_.take_refused_upload(); !refused.entries.empty())
            queue_probes(store, refused);
        return true;
    }

    void mark_rest_as_sent(store_type& store) {
        // A later update may have hidden a part of them from the comparison, and may be discarded.
        if (!store.outbox().within({last_at_start_ + 1, UINT64_MAX}).empty()) return;
        try {
            store.mark_sent({store.last_with_unknown_fields() + 1, last_at_start_});
        } catch (const storage::store_failure&) {
            // The reply is merged, so the call has succeeded. The next sync marks them.
        }
    }

    // A request of the comparison mixes updates. So each one's part is sent again on its own, and
    // only a refusal of that part counts against the update (D11).
    void queue_probes(store_type& store, const sync_client::upload& refused) {
        is_refusal_unexplained_ = true; // until an update is marked
        const typed_sync_port<State>& port = store.port();
        const auto sent = port.try_decode(refused.entries, refused.entries.size()).value;
        for (const unsent_update& each : store.outbox().all()) {
            const bool awaits_push =
                each.status == update_status::pending && schedule_.can_push(each);
            if (awaits_push || each.is_folded() || each.is_refused()) continue;
            const auto delta =
                typed_sync_part<State>::make(store.delta_of(each), port.local.path());
            const sync_part::pointer part = delta->without(*delta->without(*sent));
            if (part->is_bottom()) continue;
            // Without the values that later updates have replaced, an overwrite reads as a removal.
            part->merge(*delta->entries(refused.ids));
            if (sync_blob blob = part->encode(); blob.size() <= port.sizes().lone_entry_bytes())
                probes_.push_back({each.numbers, std::move(blob)});
        }
    }
    void on_probe(store_type& store, const sync_reply& reply) {
        if (is_refusal(reply)) store.mark(probes_.back().numbers, update_status::refused);
        probes_.pop_back();
    }

    std::weak_ptr<store_type> store_;
    std::uint64_t discards_;      ///< of the store, when the session began
    std::uint64_t last_at_start_; ///< the newest update that the comparison is sure to cover
    push_schedule schedule_;
    sync_client client_;
    containers::column<probe> probes_;

    step awaited_ = step::none;
    std::vector<std::byte> request_;
    push_schedule::batch batch_; ///< of a push
    std::size_t ignored_replies_ = 0;
    sync_outcome outcome_ = sync_outcome::ok; ///< the worst so far
    bool has_met_server_ = false;
    bool is_new_round_ = true;
    bool is_refusal_unexplained_ = false;
    bool has_ended_ = false;
};

} // namespace joinery::gossip::detail
