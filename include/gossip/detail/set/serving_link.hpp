// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../merkle/responder.hpp"
#include "link.hpp"
#include "row_index.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::gossip::detail::sets {

/// A peer's permissions, without the type of the state.
struct peer_permissions {
    std::string user;
    grants rights;
    write_check accept;
    bool is_server = false;
};

/// The server's end of a link. It answers in the order of the questions, and forwards changes.
///
/// State      the names whose changes did not fit; the rows, while the client compares them.
/// Invariant  it handles a message only while the client reads the replies (rule S15).
class serving_link final : public link {
public:
    /// Throws std::invalid_argument, and storage::store_failure if the set's id cannot be stored.
    static std::shared_ptr<link> start(hub& set, peer_permissions peer, sender send) {
        const auto made = std::make_shared<serving_link>(set, std::move(peer), std::move(send));
        try {
            set.add_serving(made->id_, made, made->rights_);
            made->wake();
            made->queue_announcements();
        } catch (...) {
            made->end("it could not start");
            throw;
        }
        return made;
    }
    serving_link(hub& set, peer_permissions peer, sender send)
        : link(set, peer.is_server, std::move(send)),
          user_(std::move(peer.user)),
          salt_(static_cast<std::uint32_t>(set.draw())) {
        if (user_.size() > max_text)
            throw std::invalid_argument("permissions::user has at most 255 bytes");
        rights_ = std::move(peer.rights);
        const auto lets_write = [](const auto& each) {
            return !each.first.empty() && each.second >= right::write;
        };
        // Otherwise all users would be one account, and could upload each other's changes (S18).
        if (user_.empty() && std::ranges::any_of(rights_.all(), lets_write))
            throw std::invalid_argument("permissions that let write in `rights` need a `user`");
        if (peer.accept)
            accept_ = [&set, accept = std::move(peer.accept)](auto name, auto state, auto& news) {
                return set.without_flush([&] { return accept(name, state, news); });
            };
        output_.add(hello());
    }

    bool is_synced() const override {
        return !has_ended() && is_greeted() && output_.empty() && stale_.empty();
    }

    void on_change(passing_change& change) override {
        using kind = document_change::kind;
        if (change.what == kind::accepted || change.what == kind::unsettled) return;
        if (change.origin == id_ || stale_.find(change.name) != nullptr || forward(change)) return;
        stale_.push(std::string(change.name), {});
        wake();
    }
    void on_server_ids() override { queue_server_ids(); }
    void on_open(std::string_view) override {}

private:
    /// A state of at most so many bytes is sent whole even to a client that has a copy.
    static constexpr std::size_t small_state = 2048;

    message::pointer hello() {
        account owner = hub_.owner();
        if (owner.servers.empty()) owner.servers = {owner.own_id};
        const sync_identity& identity = hub_.config().type.identity;
        server_hello body{.state_name = identity.name,
                          .accepted_name = identity.accepted_name,
                          .servers = {owner.servers},
                          .user = is_to_server_ ? account::a_server : account::hash_of(user_),
                          .salt = salt_,
                          .root = row_index::root_of(documents(), rights_, salt_),
                          .grants = {}};
        for (const auto& [key, level] : rights_.all()) body.grants.push_back({key, level});
        message::pointer made = message::with(message_kind::server_hello, {}, body);
        if (made->size() > server_hello::max_bytes)
            throw std::invalid_argument("permissions::rights exceed 1 MiB; grant folders instead");
        hub_.store(owner); // before any client relies on its id
        return made;
    }

    bool is_client() const override { return false; }
    bool can_handle_more() const override { return !output_.is_backed_up(); }
    const write_check& check_for(std::string_view name) const override {
        static const write_check refuse_all = [](auto&&...) { return false; };
        return rights_.on(name) >= right::write ? accept_ : refuse_all;
    }
    std::string user_for(std::string_view named) const override {
        return is_to_server_ ? std::string(named) : user_;
    }
    message::pointer next_late_message() override {
        if (stale_.empty()) return next_announcement();
        return message::of(message_kind::stale, stale_.pop().first);
    }
    void drop_work() noexcept override {
        stale_.clear();
        kept_open_.clear();
        rows_.reset();
    }

    void on_hello(const received& hello) override {
        if (hello.kind == message_kind::server_hello)
            throw link_mismatch("both sides serve; one of them must call connect");
        expect(hello.kind == message_kind::client_hello);
        expect(decoded<varint_body>(hello.rest()).value >= link_version);
    }
    void ask_for_check(const std::string& name) override {
        queue(message::of(message_kind::stale, name));
    }
    library::pointer on_message(received& one) override {
        switch (one.kind) {
            case message_kind::compare: on_compare(decoded<compare_body>(one.rest())); break;
            case message_kind::idle: kept_open_.clear(); break;
            case message_kind::erase: on_erase(one.name); break;
            case message_kind::fetch: on_fetch(one); break;
            case message_kind::push:
            case message_kind::request: return on_write(one);
            default: expect(false);
        }
        return nullptr;
    }

    void on_compare(const compare_body& asked) {
        expect(!has_compared_ && asked.frames.size() <= row_index::max_frames);
        if (asked.frames.empty()) {
            has_compared_ = true;
            return rows_.reset();
        }
        if (!rows_) rows_ = std::make_unique<row_index>(documents(), rights_, salt_);
        const merkle::responder responder(salt_, row_index::limits);
        compare_body answers;
        for (const sync_blob& frame : asked.frames) {
            merkle::responder::answer answer = responder.receive(rows_->index(), frame.bytes, 0);
            expect(answer.accepted);
            for (const merkle::difference& each : answer.found)
                queue(message::of(message_kind::stale, rows_->name_of(each.id)));
            for (auto& each : answer.frames) answers.frames.push_back({std::move(each)});
        }
        queue(message::with(message_kind::compare, {}, answers));
    }

    void on_erase(const std::string& name) {
        // A device cannot promise that its own server will agree.
        if (rights_.on(name) == right::erase && !hub_.owner().is_device())
            documents().erase_for(id_, name, false);
        reply(documents().is_erased(name) ? verdict::erased : verdict::denied);
    }

    void on_fetch(const received& fetch) {
        const bool has_copy = !fetch.rest().empty();
        const auto theirs = has_copy ? decoded<wire::digest>(fetch.rest()) : wire::digest{};
        const row own = documents().current(fetch.name);
        if (!own.is_erased && own.fingerprint == theirs) return reply(verdict::equal);
        const library::pointer document = open_or_reply(fetch.name);
        if (!document) return;
        const auto state = document->whole(has_copy ? small_state : hub_.config().sizes().share(2));
        if (!state) return reply(verdict::large);
        wire::writer w;
        document->fingerprint().write(w);
        w.raw(state->bytes);
        reply(verdict::whole, w.bytes());
    }

    library::pointer on_write(received& one) {
        library::pointer document = open_or_reply(one.name);
        if (!document) return nullptr;
        const write_check& check = check_for(one.name);
        if (one.kind == message_kind::request) {
            reply(verdict::answered, document->answer(id_, one.rest(), check));
        } else {
            const auto said = std::byte(document->take(id_, std::move(one.parts.front()), check));
            reply(verdict::answered, {&said, 1});
        }
        if (keeps_document_open(one.kind, one.size) && !has_ended()) keep_open(document);
        return document;
    }

    /// Else the sessions of several links could close each other's documents at each request.
    void keep_open(const library::pointer& document) {
        if (!documents().has_record(document->name())) return;
        std::erase(kept_open_, document);
        if (kept_open_.size() == 2 * hub_.config().setup.sessions)
            kept_open_.erase(kept_open_.begin());
        kept_open_.push_back(document);
    }

    /// Null if it has replied.
    library::pointer open_or_reply(const std::string& name) {
        const bool is_erased = documents().is_erased(name);
        library::pointer document = is_erased ? nullptr : try_open(name);
        if (document)
            clear_problem(name);
        else
            reply(is_erased && !hub_.may_be_denied(name) ? verdict::erased : verdict::unavailable);
        return document;
    }
    void reply(verdict said, bytes_view rest = {}) {
        wire::writer w;
        putter{w}.fixed(said);
        w.raw(rest);
        queue(message::of(message_kind::reply, {}, w.bytes()));
    }

    std::string user_;
    write_check accept_;
    std::uint32_t salt_;
    unique_queue<std::string, std::monostate> stale_;
    std::unique_ptr<row_index> rows_;
    std::vector<library::pointer> kept_open_; ///< the least recently asked for first
    bool has_compared_ = false;
};

} // namespace joinery::gossip::detail::sets
