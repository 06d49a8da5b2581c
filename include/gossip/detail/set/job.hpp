// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stored/stored_client.hpp"
#include "library.hpp"
#include "messages.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::gossip::detail::sets {

/// What a client has to do for a document. Each includes those before it.
enum class task : std::uint8_t {
    push,    ///< the pending updates
    check,   ///< compares the copies, and syncs a small document at once
    session, ///< a full sync
};

/// How a job has ended.
struct job_result {
    enum class kind : std::uint8_t {
        pushed,        ///< the copies were not compared
        synced,        ///< each side has what the other had, but for refused updates
        needs_session, ///< nothing is wrong so far
        failed,        ///< another session may succeed
        stuck,         ///< only the app or the server can fix it
    };

    kind what = kind::pushed;
    std::string problem = {};
};

/// The questions of one task for one document, each after the reply to the last (rule S13).
///
/// State      which reply it awaits; the document, unless that is the reply to a fetch.
/// Invariant  after each call it has either a question or a result.
class job {
public:
    job(library& documents, link_id link, std::string name, task wanted)
        : documents_(documents), link_(link), name_(std::move(name)), wanted_(wanted) {}

    /// `is_server_current`: the link has delivered all of the document but its pending updates.
    void start(bool is_server_current) {
        if (wanted_ != task::session && !documents_.has_updates(name_)) return after_pushing();
        if (!open()) return;
        const open_document::acting_for link(*document_, link_);
        // This server may lack a node that another has delivered, or that it had before a restore.
        if (!is_server_current) store().count_tree_import();
        if (wanted_ == task::session) {
            stage_ = stage::syncing;
            pending_before_ = count_pending();
            session_ = std::make_unique<stored_client>(document_->shared_store());
            return continue_session();
        }
        // An update must not overtake what it needs (D8).
        const bool must_wait = is_server_current ? store().outbox().has(&unsent_update::is_folded)
                                                 : store().may_need_leftovers();
        if (must_wait) return finish(job_result::kind::needs_session);
        stage_ = stage::pushing;
        may_correct_refusal_ = store().outbox().has(&unsent_update::is_refused) && removes_any();
        pusher_ = std::make_unique<update_pusher>(store());
        pusher_->skip_retries();
        continue_pushing();
    }

    /// Throws link_failure for a verdict that does not answer its question.
    void on_reply(verdict said, bytes_view rest) {
        if (stage_ == stage::fetching) return on_fetched(said, rest);
        expect(said == verdict::answered);
        if (!document_->is_writable()) return finish(job_result::kind::pushed); // more is due
        const open_document::acting_for link(*document_, link_);
        if (stage_ == stage::syncing) return on_session_reply(rest);
        expect(rest.size() == 1);
        const auto outcome = static_cast<sync_outcome>(rest.front());
        if (stage_ == stage::pushing) return on_pushed(outcome);
        finish(outcome == sync_outcome::ok ? job_result::kind::synced
                                           : job_result::kind::needs_session);
    }

    /// Null unless it keeps one open.
    const library::pointer& document() const { return document_; }
    /// Null once it has a result.
    message::pointer take_question() { return std::exchange(question_, nullptr); }
    const job_result& result() const { return result_; }
    /// Whether its session has left fewer updates pending.
    bool has_progressed() const { return session_ && count_pending() < pending_before_; }
    /// Whether a result `synced` includes all that the app has merged.
    bool has_delivered_imports() const { return !session_ || session_->has_sent_leftovers(); }
    /// Whether its session has stopped at its limit of refusals, with more to try (D16).
    bool is_cut_short() const { return session_ && session_->is_cut_short(); }

private:
    enum class stage : std::uint8_t { pushing, fetching, uploading, syncing };

    store_core& store() const { return document_->store(); }
    /// If not, the job has ended (rule S16).
    bool open() {
        try {
            document_ = documents_.open(name_);
        } catch (const std::runtime_error& error) {
            finish(job_result::kind::stuck, error.what());
            return false;
        }
        last_update_ = store().record().last_number();
        generation_ = store().generation();
        return true;
    }
    /// Of the updates from before the job.
    std::size_t count(update_status status) const {
        const document_outbox::updates earlier = store().outbox().within({0, last_update_});
        return static_cast<std::size_t>(
            std::ranges::count(earlier, status, &unsent_update::status));
    }
    std::size_t count_pending() const { return count(update_status::pending); }

    void ask(message_kind kind, bytes_view rest) { question_ = message::of(kind, name_, rest); }
    void finish(job_result::kind what) { result_.what = what; }
    void finish(job_result::kind what, std::string_view problem) {
        result_ = {what, std::string(problem)};
    }

    // Pushing

    /// Of the pending updates. One that overwrites a value also removes that.
    bool removes_any() const {
        return std::ranges::any_of(store().outbox().all(), [&](const unsent_update& each) {
            const bool is_due = each.is_pushed() && each.status == update_status::pending;
            return is_due && store().values().delta_of(each)->removes();
        });
    }
    void continue_pushing() {
        if (const std::optional<sync_blob> delta = pusher_->next(store()))
            return ask(message_kind::push, delta->bytes);
        if (count_pending() != 0) return finish(job_result::kind::needs_session);
        const sync_outcome worst = pusher_->outcome();
        if (worst == sync_outcome::ok && may_correct_refusal_)
            return finish(job_result::kind::needs_session);
        if (worst != sync_outcome::rejected) result_.problem = meaning_of(worst).reason;
        after_pushing();
    }
    void on_pushed(sync_outcome said) {
        if (store().generation() != generation_) return finish(job_result::kind::needs_session);
        const bool was_read = is_taken(said) || is_refusal(said);
        pusher_->on_reply(store(), was_read ? said : sync_outcome::message_too_large);
        continue_pushing();
    }
    void after_pushing() {
        if (wanted_ == task::push) return finish(job_result::kind::pushed);
        if (document_ && !store().outbox().within({0, last_update_}).empty())
            return finish(job_result::kind::needs_session); // which retries the refused ones
        pusher_.reset();
        document_.reset();
        stage_ = stage::fetching;
        const wire::digest own = documents_.current(name_).fingerprint;
        question_ = own.zero() ? message::of(message_kind::fetch, name_)
                               : message::with(message_kind::fetch, name_, own);
    }

    // A document that fits in one message

    void on_fetched(verdict said, bytes_view rest) {
        if (said == verdict::equal) return finish(job_result::kind::synced);
        if (said == verdict::large) return finish(job_result::kind::needs_session);
        expect(said == verdict::whole);
        const auto theirs = decoded<wire::digest>(rest);
        if (documents_.is_erased(name_)) return finish(job_result::kind::pushed); // more is due
        if (!open()) return;
        const bytes_view state = rest.subspan(sizeof theirs);
        if (document_->take(link_, {{state.begin(), state.end()}}, {}) != sync_outcome::ok)
            return finish(job_result::kind::needs_session);
        if (document_->fingerprint() == theirs) return finish(job_result::kind::synced);

        // An update has to travel alone, since the server may refuse it.
        const std::size_t room = store().port().sizes().share(2);
        const auto own = store().outbox().empty() ? document_->whole(room) : std::nullopt;
        if (!own) return finish(job_result::kind::needs_session);
        stage_ = stage::uploading;
        ask(message_kind::push, own->bytes);
    }

    // A session

    void on_session_reply(bytes_view reply) {
        const document_status before = documents_.status(name_);
        const auto takes_all = [](const sync_part&) { return true; };
        // A link has no late replies, so asking again would only go on for max_replies trips.
        expect(session_->receive_without_watches(reply, takes_all) ||
               session_->status() != sync_status::running);
        // The store reports no remainder: links with different rights would judge it in turns.
        if (documents_.status(name_) != before) documents_.note_changed(name_);
        continue_session();
    }
    void continue_session() {
        using enum job_result::kind;
        if (const auto request = session_->request()) return ask(message_kind::request, *request);
        const sync_status status = session_->status();
        const bool is_rejected = status == sync_status::rejected;
        const bool is_fine =
            status == sync_status::done || status == sync_status::partial || is_rejected;
        // Another link may have delivered what was refused here, so the next session has to tell.
        const bool is_outdated = is_rejected && !store().outbox().has(&unsent_update::is_refused);
        if (status == sync_status::failed || is_outdated)
            finish(failed, session_->reason());
        else if (!is_fine)
            finish(stuck, session_->reason());
        else if (count_pending() != 0 || session_->is_cut_short())
            finish(failed, "the server refuses so many changes that not all were tried");
        else if (count(update_status::partial) != 0)
            finish(stuck, "the server's program cannot read all of an update");
        else if (session_->outcome() == sync_outcome::unknown_values)
            finish(stuck, session_->reason());
        else
            finish(synced);
    }

    library& documents_;
    link_id link_;
    std::string name_;
    task wanted_;
    stage stage_ = stage::pushing;

    library::pointer document_;
    std::uint64_t last_update_ = 0; ///< when it opened the document
    std::uint64_t generation_ = 0;
    std::size_t pending_before_ = 0;
    bool may_correct_refusal_ = false; ///< its push, so that a session should retry that
    std::unique_ptr<update_pusher> pusher_;
    std::unique_ptr<stored_client> session_;

    message::pointer question_;
    job_result result_;
};

} // namespace joinery::gossip::detail::sets
