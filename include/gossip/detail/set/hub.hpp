// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/mac.hpp"
#include "announcement_table.hpp"
#include "library.hpp"
#include "messages.hpp"
#include "unique_queue.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <new>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// A change on its way to the links. They share its message.
class passing_change : public document_change {
public:
    passing_change(const document_change& change, std::size_t max_delta)
        : document_change(change), max_delta_(max_delta) {}

    /// Null if only a sync can deliver it.
    const message::pointer& as_message() {
        if (!message_ && !delta.empty() && delta.size() <= max_delta_)
            message_ = message::of(message_kind::change, name, delta);
        return message_;
    }

private:
    std::size_t max_delta_;
    message::pointer message_;
};

/// What became of an announcement.
enum class announced : std::uint8_t { added, changed, withdrawn };

/// A link, as its hub sees it. Only flush() and close() run any code of the app.
class follower {
public:
    virtual ~follower() = default;

    virtual void on_change(passing_change& change) = 0;
    virtual void on_announcement(const announcement_key& key, announcer from, announced how) = 0;
    virtual void on_server_ids() = 0;
    /// The app has asked for this document.
    virtual void on_open(std::string_view name) = 0;

    virtual void flush() = 0;
    /// Ends the link, and tells its peer.
    virtual void close(const char* reason) = 0;
    virtual void end(const char* reason) noexcept = 0;
};

/// A document_set without its type: the library, and the links that follow it.
///
/// State      the links, the serving ones by their keys; those that have work; the announcements.
/// Cost       a change visits the connecting links, and the serving ones that may read it.
class hub final : public std::enable_shared_from_this<hub>, change_listener {
public:
    /// Throws as the constructor of a document_set does.
    hub(storage::any_backend backend, set_config given)
        : secret_(given.setup.documents.seed, 0),
          config_(prepared(std::move(given), draw())),
          library_(std::move(backend), config_, *this) {
        library_.recover();
        if (const std::uint64_t id = config_.options.sync.server_id; id != 0) go_by(id);
    }
    hub(const hub&) = delete;
    hub& operator=(const hub&) = delete;
    ~hub() override = default;

    void close() noexcept {
        while (!links_.empty()) links_.begin()->second.link->end("the set is closed");
        library_.close();
    }

    /// Peers see many numbers, such as replica ids, and can foretell none of these from them.
    std::uint64_t draw() { return secret_(++draws_, {}).lo; }
    const set_config& config() const { return config_; }
    library& documents() { return library_; }
    const announcement_table& announcements() const { return announcements_; }

    /// For the app.
    library::pointer open(std::string_view name) {
        require_name(name);
        library::pointer document = library_.open(name);
        for (follower* const each : connecting_) each->on_open(name);
        return document;
    }

    std::optional<std::string> poll_changed() {
        if (auto name = library_.poll_changed()) return name;
        if (announced_.empty()) return std::nullopt;
        return announced_.pop().first;
    }

    // Links

    void add_connecting(link_id id, const std::shared_ptr<follower>& link) {
        links_.try_emplace(id, link.get(), link);
        connecting_.push_back(link.get());
    }
    void add_serving(link_id id, const std::shared_ptr<follower>& link, const grants& rights) {
        links_.try_emplace(id, link.get(), link);
        for (const std::string_view key : rights.outer_keys())
            serving_[std::string(key)].emplace(id, link.get());
    }
    void remove(link_id id, const grants& rights) noexcept {
        const auto found = links_.find(id);
        if (found == links_.end()) return;
        std::erase(connecting_, found->second.link);
        links_.erase(found);
        for (const auto& [key, level] : rights.all()) {
            const auto of_key = serving_.find(key);
            if (of_key == serving_.end()) continue;
            of_key->second.erase(id);
            if (of_key->second.empty()) serving_.erase(of_key);
        }
        without_throwing([&] {
            while (const announcement_key* const key = announcements_.first_of(id)) {
                const announcement_table::entry* const its = announcements_.find(*key);
                if (its == nullptr) throw std::bad_alloc(); // that has interrupted its arrival
                announce(announcement_key(*key), {its->from, {}, {}});
            }
        });
        announcements_.remove_all_of(id);
    }
    /// Lets the next flush() visit the link.
    void wake(link_id id) { awake_.push_back(id); }

    /// Within a `send` or an `accept` it does nothing.
    void flush() {
        if (std::exchange(is_busy_, true)) return;
        const busy_until_return busy{is_busy_};
        if (has_lost_change_) close_links("memory has run out");
        has_lost_change_ = false;
        while (!awake_.empty()) {
            const auto found = links_.find(awake_.front());
            awake_.pop_front();
            if (found != links_.end()) found->second.owner.lock()->flush();
        }
        library_.trim();
    }
    void close_links(const char* reason) {
        while (!links_.empty()) links_.begin()->second.owner.lock()->close(reason);
    }
    /// Runs f, during which a document is in the middle of a change.
    template <class F>
    bool without_flush(F f) {
        if (std::exchange(is_busy_, true)) return f();
        const busy_until_return busy{is_busy_};
        return f();
    }

    // Announcements (rule S17)

    /// For the app.
    std::vector<document_announcement> announcements_of(std::string_view name) {
        if (bool* const is_unseen = announced_.find(name)) *is_unseen = false;
        return announcements_.of_others(name);
    }
    void announce_own(std::string_view name, std::string value) {
        require_name(name);
        const announcement_key key{std::string(name), 0};
        if (value.size() > announce_body::max_value)
            throw std::length_error("an announcement has at most 1,024 bytes");
        const bool is_new = !value.empty() && announcements_.find(key) == nullptr;
        if (is_new && announcements_.count_of(no_link) == announcement_table::max_own)
            throw std::length_error("a set has at most 64 announcements; withdraw one with \"\"");
        announce(key, {{}, {}, std::move(value)});
    }
    void announce(const announcement_key& key, announcement_table::entry next) {
        const announcement_table::entry* const before = announcements_.find(key);
        if (before == nullptr ? next.value.empty() : before->value == next.value) return;
        if (before != nullptr && before->from.link != next.from.link) return;
        const announced how = next.value.empty()  ? announced::withdrawn
                              : before == nullptr ? announced::added
                                                  : announced::changed;
        const announcer from = next.from;
        const bool is_first = !announcements_.has_others(key.name);
        announcements_.set(key, std::move(next));
        if (from.link != no_link) note_announced(key.name, is_first);
        for_each_follower(key.name, [&](follower& each) { each.on_announcement(key, from, how); });
    }

    // The account (rule S18)

    const account& owner() { return library_.rows().content().owner; }
    /// Durable when it returns.
    void store(const account& next) {
        const account before = owner();
        if (next == before) return;
        library_.rows().store(next);
        if (next.servers == before.servers) return;
        for (const auto& [id, each] : links_) each.link->on_server_ids();
    }
    void forget_server() {
        while (!connecting_.empty()) connecting_.back()->end("the set has forgotten its server");
        // No other server is known to have them. The account's write stores these marks too.
        for (auto& [name, each] : library_.rows().rows()) {
            if (each.is_blank()) continue;
            if (!each.is_erased)
                each.has_import = true;
            else if (each.record == 0)
                each.is_erasure_unsent = true;
            on_change({name, document_change::kind::unsettled});
        }
        account next;
        next.own_id = draw() | 1U;
        library_.rows().store(std::move(next));
    }
    /// Whether this set has erased the name as a user, so that its server may still undo that.
    bool may_be_denied(std::string_view name) {
        return owner().is_device() && library_.current(name).is_erasure_unsent;
    }

private:
    struct listed_link {
        follower* link;
        std::weak_ptr<follower> owner; ///< keeps it while a callback destroys the app's link
    };
    struct busy_until_return {
        bool& flag;

        ~busy_until_return() { flag = false; }
    };

    static set_config prepared(set_config config, std::uint64_t seed) {
        if (!config.options.sync.hash_key.empty())
            throw std::invalid_argument("a set takes no hash_key: each document's name is its key");
        config.setup.documents.seed = seed;
        return config;
    }
    void go_by(std::uint64_t server_id) {
        account next = owner();
        next.prefer_servers({&server_id, 1});
        store(next);
    }

    /// A name without a row gets none, or a peer could fill the memory with names.
    void note_announced(const std::string& name, bool is_first) {
        if (library_.rows().find(name) != nullptr) {
            announced_.erase(name);
            return library_.note_changed(name);
        }
        const bool* const is_unseen = announced_.find(name);
        if (is_unseen != nullptr && *is_unseen && !announcements_.has_others(name))
            announced_.erase(name);
        else
            announced_.push(name, is_first);
    }

    void on_change(const document_change& change) noexcept override {
        library_.cache().weigh(change.name);
        without_throwing([&] {
            library_.note_changed(change.name);
            passing_change passing(change, config_.sizes().share(1));
            for_each_follower(change.name, [&](follower& each) { each.on_change(passing); });
        });
    }
    template <class F>
    void for_each_follower(std::string_view name, F f) {
        for (follower* const each : connecting_) f(*each);
        if (serving_.empty()) return;
        for_each_key_of(name, [&](std::string_view key) {
            if (const auto found = serving_.find(key); found != serving_.end())
                for (const auto& [id, each] : found->second) f(*each);
        });
    }
    /// A link that has missed a change would never send it, so all have to start again.
    template <class F>
    void without_throwing(F f) noexcept {
        try {
            f();
        } catch (const std::bad_alloc&) {
            has_lost_change_ = true;
        }
    }

    wire::mac secret_;
    std::uint64_t draws_ = 0;
    set_config config_;
    std::map<link_id, listed_link> links_;
    std::vector<follower*> connecting_;
    name_map<std::map<link_id, follower*>> serving_;
    std::deque<link_id> awake_;
    announcement_table announcements_;
    /// Names without a row for poll_changed(). True: the app has seen no announcement of it.
    unique_queue<std::string, bool> announced_;
    bool is_busy_ = false;
    bool has_lost_change_ = false;
    library library_;
};

} // namespace joinery::gossip::detail::sets
