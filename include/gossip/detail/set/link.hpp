// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "hub.hpp"
#include "link_input.hpp"
#include "link_output.hpp"
#include "unique_queue.hpp"

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

using sender = std::function<void(std::span<const std::byte>)>;

/// What both ends of a connection do: flow control, changes and announcements.
///
/// State      what has arrived and what is to leave; the peer's rights; why it has ended.
/// Invariant  a watch or `send` may do anything to the set and to this link, so they run only
///            between two messages. After its end, a link does not touch its hub.
/// Source     the rules S10 to S18 of docs/internals/document-set.md.
class link : public follower {
public:
    link(const link&) = delete;
    link& operator=(const link&) = delete;
    ~link() override = default;

    bool has_ended() const { return reason_ != nullptr; }
    std::string_view reason() const { return has_ended() ? reason_ : ""; }
    bool is_mismatch() const { return is_mismatch_; }
    const name_map<std::string>& problems() const { return problems_; }
    const grants& rights() const { return rights_; }
    const link_output& output() const { return output_; }
    virtual bool is_synced() const = 0;

    /// False once the link has ended.
    bool receive(bytes_view bytes) {
        if (has_ended()) return false;
        const std::shared_ptr<hub> kept = hub_.shared_from_this();
        ending_on_exception([&] {
            if (const auto credit = input_.add(bytes)) {
                output_.on_credit(*credit);
                wake();
            }
            if (std::exchange(is_receiving_, true)) return; // a callback's; the outer call goes on
            while (!has_ended() && !input_.empty() && can_handle_more()) handle(input_.pop());
            is_receiving_ = false;
        });
        return !has_ended();
    }

    void flush() final {
        std::vector<std::byte> bytes;
        ending_on_exception([&] {
            prepare_output();
            bytes = output_.take([&] { return next_late_message(); });
        });
        is_awake_ = false;
        if (has_ended()) bytes = output_.take_close();
        send(bytes);
    }
    void close(const char* reason) final {
        end(reason);
        send(output_.take_close());
    }
    void end(const char* reason) noexcept final {
        if (has_ended()) return;
        reason_ = reason;
        input_.clear();
        output_.clear();
        to_announce_.clear();
        drop_work();
        hub_.remove(id_, rights_);
    }

    void on_announcement(const announcement_key& key, announcer from, announced how) override {
        // What came from a server goes only to devices, so that none can circle.
        if (from.link == id_ || (from.is_server && is_to_server_)) return;
        const bool* const is_unknown = to_announce_.find(key);
        if (how == announced::withdrawn && is_unknown != nullptr && *is_unknown)
            to_announce_.erase(key);
        else
            to_announce_.push(key, how == announced::added);
        wake();
    }

protected:
    link(hub& set, bool is_to_server, sender send)
        : hub_(set),
          id_(set.draw() | 1U),
          is_to_server_(is_to_server),
          output_(set.config().setup, set.draw()),
          input_(set.config().sizes()),
          send_(std::move(send)) {
        if (!send_) throw std::invalid_argument("a link needs a function that sends");
    }

    virtual bool can_handle_more() const = 0;
    virtual void on_hello(const received& hello) = 0;
    /// Any known kind that this class leaves. Returns the document that may have changed, or null.
    virtual library::pointer on_message(received& one) = 0;
    virtual bool is_client() const = 0;
    /// Lets the client compare the document, since a change of the peer has not settled it.
    virtual void ask_for_check(const std::string& name) = 0;
    virtual const write_check& check_for(std::string_view name) const = 0;
    /// The user to show beside an announcement for which the peer has named this one.
    virtual std::string user_for(std::string_view named) const = 0;
    virtual void prepare_output() {}
    virtual message::pointer next_late_message() { return next_announcement(); }
    virtual void drop_work() noexcept = 0;

    library& documents() const { return hub_.documents(); }
    bool is_greeted() const { return is_greeted_; }

    void wake() {
        if (is_awake_ || has_ended()) return;
        hub_.wake(id_);
        is_awake_ = true;
    }
    void queue(message::pointer next) {
        output_.add(std::move(next));
        wake();
    }
    /// False if there is no room for it, or no message (rule S15).
    bool forward(passing_change& change) {
        const message::pointer& shared = change.as_message();
        if (!shared || !output_.has_room_for(*shared)) return false;
        queue(shared);
        return true;
    }
    void queue_server_ids() {
        queue(message::with(message_kind::server_ids, {}, server_list{hub_.owner().servers}));
    }
    /// Queues those that the peer may read, when the link begins.
    void queue_announcements() {
        for (const std::string_view key : rights_.outer_keys())
            hub_.announcements().for_each_under(key, [&](const auto& its_key, const auto& each) {
                on_announcement(its_key, each.from, announced::added);
            });
    }
    message::pointer next_announcement() {
        if (to_announce_.empty()) return nullptr;
        const announcement_key key = to_announce_.pop().first;
        announce_body body{key.id, {}, {}};
        if (const auto* const now = hub_.announcements().find(key))
            body = {key.id, now->user, bytes_of(now->value)};
        return message::with(message_kind::announce, key.name, body);
    }

    /// Null if it cannot be opened, which is a problem of that name alone (rule S16).
    library::pointer try_open(const std::string& name) {
        try {
            return documents().open(name);
        } catch (const std::runtime_error& error) {
            note_problem(name, error.what());
            return nullptr;
        }
    }
    void note_problem(std::string_view name, std::string_view reason) {
        std::string& known = problems_[std::string(name)];
        if (known == reason) return;
        known = reason;
        documents().note_changed(name);
    }
    void clear_problem(std::string_view name) {
        const auto found = problems_.find(name);
        if (found == problems_.end()) return;
        documents().note_changed(name);
        problems_.erase(found);
    }

    hub& hub_;
    const link_id id_;
    const bool is_to_server_;
    grants rights_;
    link_output output_;

private:
    /// Only what a callback has thrown, or a lack of memory, passes (rule S16).
    void ending_on_exception(containers::function_ref<void()> f) {
        try {
            f();
        } catch (const link_mismatch& mismatch) {
            is_mismatch_ = true;
            end_for(mismatch);
        } catch (const link_failure& failure) {
            end_for(failure);
        } catch (const storage::store_failure& failure) {
            end_for(failure);
            if (has_watch_thrown_) throw;
        } catch (...) {
            end("an exception has interrupted the link");
            throw;
        }
    }
    void end_for(const std::runtime_error& failure) noexcept {
        if (has_ended()) return;
        failure_ = failure;
        end(failure_.what());
    }
    void send(bytes_view bytes) {
        try {
            if (!bytes.empty()) send_(bytes);
        } catch (...) {
            end("its function that sends has thrown");
            throw;
        }
    }

    void handle(received one) {
        if (one.probe) {
            output_.owe(*one.probe);
            wake();
        }
        if (!is_greeted_) {
            is_greeted_ = true;
            return on_hello(one);
        }
        if (!is_known(one.kind) || one.kind == message_kind::probe) return;
        expect(!has_name(one.kind) || rights_.include(one.name)); // rule S10
        if (one.kind == message_kind::announce) return on_announce(one);
        if (one.kind == message_kind::server_ids) return on_peer_ids(one);
        if (const library::pointer document =
                one.kind == message_kind::change ? on_changes(one) : on_message(one))
            call_watches(*document);
        if (has_name(one.kind) && !has_ended()) documents().close_if_absent(one.name);
    }
    void call_watches(open_document& document) {
        try {
            document.store().call_watches();
        } catch (...) {
            has_watch_thrown_ = true;
            throw;
        }
    }

    void on_announce(const received& one) {
        const auto body = decoded<announce_body>(one.rest());
        expect(body.value.size() <= announce_body::max_value);
        // With all 64 bits, a device could choose the id of another's announcement.
        const std::uint64_t named = is_to_server_ ? body.id : body.id & UINT32_MAX;
        hub_.announce(
            {one.name, wire::mix(id_, named) | 1U},
            {{id_, is_to_server_}, user_for(body.user), std::string(text_of(body.value))});
        // A new one can overtake the withdrawal that has made room for it.
        const std::size_t most = 2 * announcement_table::max_own;
        if (!is_to_server_ && hub_.announcements().count_of(id_) > most)
            throw link_failure("the peer has too many announcements");
    }
    void on_peer_ids(const received& one) {
        expect(is_to_server_);
        account next = hub_.owner();
        next.add_servers(decoded<server_list>(one.rest()).ids);
        hub_.store(next);
    }

    library::pointer on_changes(received& changes) {
        const std::string& name = changes.name;
        library::pointer document = documents().is_erased(name) ? nullptr : try_open(name);
        if (!document) {
            ask_for_check(name);
            return nullptr;
        }
        store_core& store = document->store();
        join(store.port(), changes);
        bool needs_check = false;
        for (sync_blob& delta : changes.parts) {
            const std::uint64_t merges = store.port().merges();
            const sync_outcome said = document->take(id_, std::move(delta), check_for(name));
            // With one value that it cannot read, this side has dropped a whole field.
            if (said > sync_outcome::unknown_fields) needs_check = true;
            // A server that was behind may now have what it has refused of this side.
            if (is_client() && store.port().merges() == merges &&
                store.outbox().has(&unsent_update::is_remainder))
                needs_check = true;
        }
        if (needs_check && !has_ended()) ask_for_check(name);
        return document;
    }
    /// Makes one delta of several, if all can be read whole (rule S14).
    static void join(const sync_port& port, received& changes) {
        if (changes.parts.size() == 1) return;
        sync_guarded([&] {
            const sync_part::pointer all = port.bottom();
            for (const sync_blob& delta : changes.parts) {
                const sync_port::decoded each = port.try_decode(delta, changes.size);
                if (each.outcome != sync_outcome::ok) return;
                all->merge(*each.value);
            }
            changes.parts.front() = all->encode();
            changes.parts.resize(1);
        });
    }

    link_input input_;
    sender send_;
    unique_queue<announcement_key, bool> to_announce_; ///< true: the peer has no earlier value
    name_map<std::string> problems_;
    const char* reason_ = nullptr;
    std::runtime_error failure_{""}; ///< keeps a reason that is no literal
    bool is_mismatch_ = false;
    bool has_watch_thrown_ = false;
    bool is_greeted_ = false;
    bool is_awake_ = false;
    bool is_receiving_ = false;
};

} // namespace joinery::gossip::detail::sets
