// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sync/client.hpp"
#include "leftover_sender.hpp"
#include "store_core.hpp"
#include "update_pusher.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// One sync of a stored_document. It pushes the unsent updates, compares and downloads, and then
/// sends the leftovers. It pushes last if an update may need a leftover (D8).
///
/// State      the phase, with what is left of it; the request that awaits its reply.
/// Invariant  the comparison uploads only the pieces of a first sync, and those only while no
///            update can be undone. So no part of a refused update leaves through it.
/// Source     the rules D of docs/internals/invariants.md.
class stored_client {
public:
    explicit stored_client(const std::shared_ptr<store_core>& store)
        : store_(store),
          generation_(store->generation()),
          comparison_(store->draw(), sync_client::uploads::only_find) {}

    std::optional<std::vector<std::byte>> request() {
        if (status() == sync_status::running && request_.empty()) {
            const auto store = store_.lock();
            ending_on_exception([&] { advance(*store); });
        }
        if (status() != sync_status::running) return std::nullopt;
        return request_;
    }

    bool receive(bytes_view reply, sync_accept accept) {
        if (!awaits_reply()) return false;
        const auto store = store_.lock();
        const bool is_its_reply = receive_without_watches(reply, accept);
        store->call_watches();
        return is_its_reply;
    }
    bool receive_without_watches(bytes_view reply, sync_accept accept) {
        if (!awaits_reply()) return false;
        const auto store = store_.lock();
        bool is_its_reply = false;
        ending_on_exception([&] {
            is_its_reply = phase_ == phase::comparing ? on_comparison(*store, reply, accept)
                                                      : on_delta_reply(*store, reply);
        });
        return is_its_reply;
    }

    sync_status status() const {
        if (is_abandoned()) return sync_status::failed;
        return phase_ == phase::ended ? meaning_of(outcome_).status : sync_status::running;
    }
    std::string_view reason() const {
        if (is_abandoned()) return "the document was closed, or has discarded or folded updates";
        if (!failed_write_.empty()) return failed_write_;
        return meaning_of(outcome_).reason;
    }
    /// The worst so far.
    sync_outcome outcome() const { return outcome_; }
    /// After the end: whether the server has all leftovers, but for those that it has refused.
    bool has_sent_leftovers() const { return has_sent_leftovers_; }
    /// After the end: whether so many leftovers were refused that it has not tried all.
    bool is_cut_short() const { return is_cut_short_; }

private:
    enum class phase : std::uint8_t {
        starting,
        greeting,
        pushing_first,
        comparing,
        sending_leftovers,
        pushing_last,
        ended,
    };

    bool awaits_reply() const { return status() == sync_status::running && !request_.empty(); }
    bool is_abandoned() const {
        if (phase_ == phase::ended) return false;
        const auto store = store_.lock();
        return !store || store->generation() != generation_;
    }
    void note(sync_outcome outcome) { outcome_ = (std::max)(outcome_, outcome); }
    void end(sync_outcome outcome) {
        note(outcome);
        phase_ = phase::ended;
    }
    void ending_on_exception(containers::function_ref<void()> f) {
        try {
            f();
        } catch (...) {
            end(sync_outcome::interrupted);
            throw;
        }
    }

    // Requests

    /// Goes on until it has a request, or has ended.
    void advance(store_core& store) {
        request_.clear();
        while (request_.empty() && phase_ != phase::ended) {
            if (phase_ == phase::starting)
                start(store);
            else if (phase_ == phase::comparing)
                compare(store);
            else if (phase_ == phase::sending_leftovers)
                send_leftovers(store);
            else
                push(store);
        }
    }
    void start(store_core& store) {
        pusher_.emplace(store);
        if (store.may_need_leftovers()) return begin_comparison(store);
        phase_ = phase::pushing_first;
        // No update leaves before the server has had the chance to name its id (D18).
        if (store.port().servers().adopted == 0 || !store.outbox().has(&unsent_update::is_pushed))
            return;
        phase_ = phase::greeting;
        send(store, {});
    }
    void push(store_core& store) {
        has_pushed_ = true;
        std::optional<sync_blob> delta = pusher_->next(store);
        note(pusher_->outcome());
        if (delta)
            send(store, std::move(*delta));
        else if (phase_ == phase::pushing_first)
            begin_comparison(store);
        else if (comparison_.is_disturbed() && repeats_++ < sync_client::max_repeats)
            begin_comparison(store);
        else
            finish(store);
    }
    void begin_comparison(store_core& store) {
        if (comparison_.has_ended())
            comparison_ = sync_client(store.draw(), sync_client::uploads::only_find);
        covered_ = leftover_sender::coverage::of(store);
        phase_ = phase::comparing;
    }
    void compare(store_core& store) {
        if (auto request = comparison_.request(store.port())) {
            request_ = std::move(*request);
        } else if (comparison_.is_complete()) {
            leftovers_.emplace(store, comparison_, std::move(covered_));
            const bool must_wait = !has_pushed_ && leftovers_->needs_pending_update();
            phase_ = must_wait ? phase::pushing_first : phase::sending_leftovers;
        } else if (comparison_.outcome() == sync_outcome::rejected &&
                   !store.has_unsent_tree_edits()) {
            phase_ = phase::pushing_last; // this side has refused a download
        } else {
            end(comparison_.outcome());
        }
    }
    void send_leftovers(store_core& store) {
        std::optional<sync_blob> delta = leftovers_->next(store);
        note(leftovers_->outcome());
        if (delta) return send(store, std::move(*delta));
        is_cut_short_ = leftovers_->is_cut_short();
        has_sent_leftovers_ = leftovers_->is_whole();
        leftovers_.reset();
        if (is_cut_short_) return finish(store);
        phase_ = phase::pushing_last;
    }
    void finish(const store_core& store) {
        const bool is_unexplained =
            is_taken(outcome_) && store.outbox().has(&unsent_update::is_refused);
        end(is_unexplained ? sync_outcome::rejected : outcome_);
    }

    void send(store_core& store, sync_blob delta) {
        sent_.exchange.delta = std::move(delta);
        send_again(store);
    }
    void send_again(store_core& store) {
        sync_request request = store.port().new_request(sync_step::exchange);
        request.nonce = static_cast<std::uint32_t>(store.draw());
        request.exchange = std::move(sent_.exchange);
        sent_ = std::move(request);
        request_ = encode_sync_message(sent_);
    }

    // Replies

    bool on_comparison(store_core& store, bytes_view reply, sync_accept accept) {
        const auto storing = [&](const sync_part& news) {
            if (!accept(news)) return false;
            store.store_part(news);
            return true;
        };
        const auto adopt = [&](std::uint64_t id) { store.adopt_server(id); };
        // Pieces are cut from the state, so they would hold parts of such an update (D19).
        const bool has_undoable = store.outbox().has(&unsent_update::is_apart);
        comparison_.allow(has_undoable ? piece_uploads::none : piece_uploads::unranked);
        if (!comparison_.receive(store.port(), reply, storing, adopt)) return false;
        note(comparison_.outcome());
        try {
            advance(store);
        } catch (const storage::store_failure& failure) {
            // The reply is merged, and a call that throws this must have changed nothing (D2).
            end(sync_outcome::interrupted);
            failed_write_ = std::string("a write has failed: ") + failure.what();
        }
        return true;
    }

    bool on_delta_reply(store_core& store, bytes_view bytes) {
        sync_reply reply;
        if (bytes.size() > store.port().sizes().longest_message() ||
            !decode_sync_message(bytes, reply)) {
            end(sync_outcome::malformed);
        } else if (reply.request != 0 && reply.request != wire::content_hash64(request_)) { // D8
            return !has_patience(store);
        } else if (passes_server_check(store, reply)) {
            on_verdict(store, verdict_of(reply));
        }
        return true;
    }
    /// Counts a reply that has brought no progress. If there were too many, the session has ended.
    bool has_patience(store_core& store) {
        if (++idle_replies_ > store.port().options().max_replies)
            end(sync_outcome::too_many_replies);
        return phase_ != phase::ended;
    }
    /// If not, the session has ended, or sends the same delta again.
    bool passes_server_check(store_core& store, const sync_reply& reply) {
        const auto adopt = [&](std::uint64_t id) { store.adopt_server(id); };
        const server_verdict verdict = check_server(store.port(), reply, adopt);
        if (verdict == server_verdict::mismatch) end(sync_outcome::other_hash_key);
        if (verdict == server_verdict::repeat && has_patience(store)) send_again(store);
        return verdict == server_verdict::proceed;
    }

    /// What the reply says of its delta. It is message_too_large if the server could not read that,
    /// as when it has lower limits. Anything worse than `rejected` ends the session.
    static sync_outcome verdict_of(const sync_reply& reply) {
        const sync_outcome said = reply.outcome;
        const sync_status status = meaning_of(said).status;
        const bool was_read = reply.request != 0 && reply.step == sync_step::exchange;
        if (was_read && (is_taken(said) || is_refusal(said))) return said;
        if (status == sync_status::mismatch) return said;
        const bool is_undecodable = said == sync_outcome::malformed && reply.request != 0;
        return is_undecodable || status == sync_status::too_large ? sync_outcome::message_too_large
                                                                  : sync_outcome::malformed;
    }
    void on_verdict(store_core& store, sync_outcome said) {
        if (said > sync_outcome::rejected) return end(said);
        if (phase_ == phase::sending_leftovers)
            leftovers_->on_reply(store, said);
        else if (phase_ != phase::greeting)
            pusher_->on_reply(store, said);
        else if (said == sync_outcome::message_too_large)
            return end(sync_outcome::malformed);
        else
            phase_ = phase::pushing_first;
        advance(store);
    }

    std::weak_ptr<store_core> store_;
    std::uint64_t generation_; ///< of the store, when the session began
    std::optional<update_pusher> pusher_;
    sync_client comparison_;
    leftover_sender::coverage covered_;
    std::optional<leftover_sender> leftovers_;

    phase phase_ = phase::starting;
    sync_request sent_; ///< with the last delta
    std::vector<std::byte> request_;
    std::string failed_write_; ///< the reason, if a write has failed without an exception
    std::size_t idle_replies_ = 0;
    unsigned repeats_ = 0; ///< of the comparison
    bool has_pushed_ = false;
    bool has_sent_leftovers_ = false;
    bool is_cut_short_ = false;
    sync_outcome outcome_ = sync_outcome::ok; ///< the worst so far
};

} // namespace joinery::gossip::detail
