// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "job.hpp"
#include "link.hpp"
#include "row_comparison.hpp"
#include "schedule.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::gossip::detail::sets {

/// The client's end of a link. It finds what differs, syncs that, and pushes each later update.
///
/// State      the comparison, while it lasts; the schedule; the jobs that await a reply.
/// Invariant  a document that differs from the server's is in the comparison or in the schedule,
///            or a change or a `stale` for it is under way, or it has a problem or a refusal.
class connecting_link final : public link {
public:
    static std::shared_ptr<link> start(hub& set, sender send) {
        const auto made = std::make_shared<connecting_link>(set, std::move(send));
        try {
            set.add_connecting(made->id_, made);
            made->queue(message::with(message_kind::client_hello, {}, varint_body{link_version}));
        } catch (...) {
            made->end("it could not start");
            throw;
        }
        return made;
    }
    connecting_link(hub& set, sender send)
        : link(set, true, std::move(send)), schedule_(set.config()) {}

    bool is_synced() const override {
        return !has_ended() && is_greeted() && !comparison_ && schedule_.is_idle() &&
               output_.change_bytes() == 0;
    }

    void on_change(passing_change& change) override {
        using kind = document_change::kind;
        if (!is_following_ || change.origin == id_) return;
        const bool is_import = change.what == kind::news && change.origin == no_link;
        if (!rights_.include(change.name)) {
            if (change.origin == no_link) note_if_unsent(change.name);
        } else if (change.what == kind::update) {
            if (!has_sync_problem(change.name)) clear_problem(change.name); // a denied erasure
            make_due(change.name, task::push, true);
        } else if (is_import || !forward(change)) {
            make_due(change.name, task::check);
        }
    }
    void on_announcement(const announcement_key& key, announcer from, announced how) override {
        if (is_following_ && rights_.include(key.name)) link::on_announcement(key, from, how);
    }
    void on_server_ids() override {
        if (is_following_ && is_between_servers_) queue_server_ids();
    }
    void on_open(std::string_view name) override {
        if (const auto waiting = schedule_.waiting_for(name)) make_due(name, *waiting, true);
    }

private:
    static constexpr unsigned max_failures = 3;
    static constexpr unsigned max_continuations = 64; ///< each compares the whole document again
    static constexpr std::string_view denied_erasure = "the server has denied the erasure";

    /// A question that awaits its reply. Without a job, it is an erasure.
    struct question {
        std::string name;
        std::unique_ptr<job> asker;
    };

    bool is_client() const override { return true; }
    bool can_handle_more() const override { return true; }
    const write_check& check_for(std::string_view) const override {
        static const write_check accept_all;
        return accept_all;
    }
    std::string user_for(std::string_view named) const override { return std::string(named); }
    void drop_work() noexcept override {
        comparison_.reset();
        schedule_.clear();
        asked_.clear();
    }

    // The beginning

    void on_hello(const received& first) override {
        if (first.kind == message_kind::client_hello)
            throw link_mismatch("both sides connect; one of them must call serve");
        expect(first.kind == message_kind::server_hello);
        const auto hello = decoded<server_hello>(first.rest());
        expect(hello.version >= link_version && !hello.servers.ids.empty());
        const sync_identity state{static_cast<std::uint32_t>(hello.state_name),
                                  static_cast<std::uint32_t>(hello.accepted_name)};
        if (!hub_.config().type.identity.has_state_of(state))
            throw link_mismatch("the server has another type of state");
        for (const auto& [key, level] : hello.grants) {
            expect(level <= right::erase);
            rights_.add(key, level);
        }
        join_account(hello);

        is_following_ = true;
        is_between_servers_ = hello.user == account::a_server;
        if (hub_.owner().servers != hello.servers.ids) on_server_ids();
        documents().for_each_under("", [&](const named_row& entry) { on_first_sight(entry); });
        if (row_index::root_of(documents(), rights_, hello.salt) != hello.root)
            comparison_ = std::make_unique<row_comparison>(documents(), rights_, hello.salt);
        queue_announcements();
        wake();
    }
    /// Rule S18.
    void join_account(const server_hello& hello) {
        account next = hub_.owner();
        const bool is_id_given = hub_.config().options.sync.server_id != 0;
        const bool expects_id = next.has_user || (is_id_given && !next.servers.empty());
        if (next.has_user && next.servers.empty())
            throw link_mismatch("damage has cost this folder its account; call forget_server()");
        if (expects_id && !next.has_any_of(hello.servers.ids))
            throw link_mismatch("this folder syncs with the server_id " +
                                std::to_string(next.servers.front()) + ", which this server lacks");
        if (next.has_user && next.user != hello.user)
            throw link_mismatch("this folder belongs to another user; give each one a folder");
        if (!expects_id) next.prefer_servers(hello.servers.ids);
        next.add_servers(hello.servers.ids);
        next.has_user = true;
        next.user = hello.user;
        hub_.store(next);
    }
    /// An unsent update may change nothing on the server, and is still not known to be there.
    void on_first_sight(const named_row& entry) {
        const auto& [name, its] = entry;
        if (!(its.is_erased ? its.is_erasure_unsent : its.has_unsent())) return;
        if (rights_.include(name))
            make_due(name, task::check);
        else
            note_if_unsent(name);
    }
    void note_if_unsent(std::string_view name) {
        const row* const its = documents().rows().find(name);
        if (its != nullptr && !its->is_blank())
            note_problem(name, "the server grants no right on this name");
        else
            clear_problem(name);
    }

    // Asking

    void make_due(std::string_view name, task wanted, bool is_urgent = false) {
        schedule_.add(name, wanted, is_urgent || documents().cache().is_in_use(name));
        wake();
    }
    void prepare_output() override {
        while (auto due = schedule_.next()) start(std::move(due->first), due->second);
        if (schedule_.is_idle() && std::exchange(has_kept_open_, false))
            queue(message::of(message_kind::idle, {}));
        // Behind the pushes, so that the server compares what these have stored.
        if (comparison_ && comparison_->is_its_turn()) {
            queue(message::with(message_kind::compare, {}, comparison_->next_question()));
            if (comparison_->is_done()) comparison_.reset();
        }
    }
    void start(std::string name, task wanted) {
        if (documents().is_erased(name)) {
            queue(message::of(message_kind::erase, name));
            asked_.push_back({std::move(name), nullptr});
            return;
        }
        auto begun = std::make_unique<job>(documents(), id_, name, wanted);
        begun->start(wanted == task::push && !comparison_ && !has_sync_problem(name));
        go_on({std::move(name), std::move(begun)});
    }
    void go_on(question next) {
        message::pointer asking = next.asker->take_question();
        if (!asking) return finish(next.name, *next.asker);
        const library::pointer& document = next.asker->document();
        schedule_.weigh(next.name, document ? document->weight() : 0);
        has_kept_open_ = has_kept_open_ || keeps_document_open(asking->kind(), asking->size());
        queue(std::move(asking));
        asked_.push_back(std::move(next));
    }

    void finish(const std::string& name, const job& ended) {
        using enum job_result::kind;
        const auto& [what, problem] = ended.result();
        if (what == failed && ended.has_progressed()) failures_.erase(name);
        const unsigned most = ended.is_cut_short() ? max_continuations : max_failures;
        if (what == needs_session || (what == failed && ++failures_[name] <= most)) {
            schedule_.add(name, task::session, false);
        } else {
            if (what != pushed) failures_.erase(name);
            if (what == synced) on_synced(name, ended);
            if (!problem.empty()) note_problem(name, problem);
        }
        end_task(name);
    }
    void on_synced(const std::string& name, const job& ended) {
        if (has_sync_problem(name)) clear_problem(name);
        if (!documents().has_import(name)) return;
        if (!ended.has_delivered_imports())
            note_problem(name, "the server's program may not read all of a merge");
        else if (schedule_.waiting_for(name).value_or(task::push) == task::push) // else a later one
            documents().note_import_sent(name);
    }
    bool has_sync_problem(std::string_view name) const {
        const auto problem = problems().find(name);
        return problem != problems().end() && problem->second != denied_erasure;
    }
    void end_task(const std::string& name) {
        schedule_.finish(name);
        wake();
    }

    // What the server sends

    void ask_for_check(const std::string& name) override { make_due(name, task::check); }
    library::pointer on_message(received& one) override {
        if (one.kind == message_kind::reply) return on_reply(one.rest());
        if (one.kind == message_kind::stale) {
            if (comparison_) comparison_->count_finding();
            make_due(one.name, task::check);
            return nullptr;
        }
        expect(one.kind == message_kind::compare && comparison_);
        comparison_->on_answer(decoded<compare_body>(one.rest()),
                               [&](const std::string& name) { make_due(name, task::check); });
        wake();
        return nullptr;
    }

    library::pointer on_reply(bytes_view reply) {
        expect(!asked_.empty() && !reply.empty());
        question answered = std::move(asked_.front());
        asked_.pop_front();
        schedule_.on_reply(reply.size());
        const auto said = static_cast<verdict>(reply.front());
        if (answered.asker && said < verdict::erased) {
            answered.asker->on_reply(said, reply.subspan(1));
            library::pointer document = answered.asker->document();
            go_on(std::move(answered));
            return document;
        }
        if (said == verdict::erased)
            on_erased(answered.name);
        else if (answered.asker && said == verdict::unavailable)
            note_problem(answered.name, "the server cannot open the document");
        else if (!answered.asker && said == verdict::denied)
            on_denied(answered.name);
        else
            expect(false);
        end_task(answered.name);
        return nullptr;
    }
    // Rule S9
    void on_erased(const std::string& name) {
        clear_problem(name);
        if (documents().current(name).is_erasure_unsent)
            documents().confirm_erasure(id_, name);
        else
            documents().erase_for(id_, name, true);
    }
    void on_denied(const std::string& name) {
        if (!documents().is_erased(name)) return; // another server has denied it first
        note_problem(name, denied_erasure);
        if (documents().current(name).is_erasure_unsent) documents().clear(name);
    }

    std::unique_ptr<row_comparison> comparison_;
    schedule schedule_;
    std::deque<question> asked_;
    name_map<unsigned> failures_; ///< of sessions in a row
    bool is_following_ = false;   ///< it has accepted the server's hello
    bool is_between_servers_ = false;
    bool has_kept_open_ = false; ///< documents of the server, since the last `idle`
};

} // namespace joinery::gossip::detail::sets
