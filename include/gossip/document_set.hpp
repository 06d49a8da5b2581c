// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/set/connecting_link.hpp"
#include "detail/set/serving_link.hpp"
#include "document_announcement.hpp"
#include "document_erased.hpp"
#include "document_status.hpp"
#include "permissions.hpp"
#include "set_options.hpp"
#include "stored_document.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip {

namespace detail::sets {

struct set_access;

/// A backend that a set can use. Any other gets a short error.
struct set_backend {
    template <storage::backend Backend>
    set_backend(Backend given) : held(std::move(given)) {
        static_assert(storage::random_access_backend<Backend>,
                      "a document_set runs on storage::file_backend, also within "
                      "extras::encoded_backend; databases and buckets are not supported");
    }

    storage::any_backend held;
};

} // namespace detail::sets

/// One end of a connection between two sets of documents. It ends when it is destroyed, which a
/// callback may do too. Close the connection then, and make a new link for the next one.
class set_link {
public:
    /// A link that has ended.
    set_link() = default;
    set_link(set_link&&) noexcept = default;
    set_link& operator=(set_link other) noexcept {
        link_.swap(other.link_);
        return *this;
    }
    ~set_link() {
        if (link_) link_->end("it was destroyed");
    }

    /// Takes the peer's bytes in their order, in pieces of any size. It stores what they change,
    /// and runs the watches. False once the link has ended; then close the connection.
    /// If a watch or an `accept` function throws, that ends the link too, and is passed on.
    [[nodiscard]] bool receive(std::span<const std::byte> bytes) {
        const auto kept = link_;
        return kept && kept->receive(bytes);
    }
    /// False once it has ended, which flush() can cause too.
    bool is_open() const { return link_ && !link_->has_ended(); }
    /// Whether it has ended because the server has another id, user or type of state than this set.
    /// Reconnecting does not help then.
    bool is_mismatch() const { return link_ && link_->is_mismatch(); }
    /// Why it has ended, for your log; empty while it lasts.
    std::string_view reason() const { return link_ ? link_->reason() : "it has no connection"; }

    /// Whether a connecting link has nothing left to send or to fetch. Documents may still have
    /// problems() or refused updates.
    bool is_synced() const { return link_ && link_->is_synced(); }
    /// The documents that this link could not sync, each with the reason. The next link retries.
    const std::map<std::string, std::string, std::less<>>& problems() const {
        static const detail::sets::name_map<std::string> none;
        return link_ ? link_->problems() : none;
    }
    /// What the server grants on a name. For a connecting link that is right::none until the
    /// server's first bytes have arrived.
    right right_on(std::string_view name) const {
        return link_ ? link_->rights().on(name) : right::none;
    }

private:
    template <class State>
    friend class document_set;
    friend detail::sets::set_access;

    explicit set_link(std::shared_ptr<detail::sets::link> started) : link_(std::move(started)) {}

    std::shared_ptr<detail::sets::link> link_;
};

/// Many stored_documents in one folder, which sync live over any connection. Devices and servers
/// use the same class. It has no socket, thread or clock.
///
/// A name has 1 to 255 bytes of any kind, and does not end in '/'. For any other, the calls that
/// open, erase or announce throw std::invalid_argument. A name never becomes a path.
///
/// One thread at a time uses the set and all that it hands out, also for const members. Once it is
/// destroyed, its links have ended and its handles refuse writes. After a move, only assign to it
/// or destroy it.
///
/// State      a row of about 150 bytes for each name; the open documents; the links.
/// Invariant  a change is durable before its call returns, a watch sees it, or a link passes it on.
/// Cost       a link's start O(names that it may read); then traffic grows with the changes.
/// Source     docs/internals/document-set.md.
template <class State>
class document_set {
public:
    /// Keeps its document open. After an erasure or a forget(), open the name again.
    using handle = std::shared_ptr<stored_document<State>>;
    /// What connect() and serve() return.
    using link = set_link;
    /// Writes bytes to a connection, or copies them to a buffer. It need not limit that: a link
    /// stops while its peer has not read 256 KiB. If it throws, its link ends.
    using sender = std::function<void(std::span<const std::byte>)>;

    /// Opens the set, which is empty at first. The backend is a storage::file_backend, or an
    /// extras::encoded_backend around one.
    ///
    /// It reads the catalogue, and the files that it does not list yet. Throws document_damaged if
    /// one is, storage::store_failure if one cannot be read, std::invalid_argument for a hash_key.
    explicit document_set(detail::sets::set_backend backend, const set_options& options = {})
        : document_set(std::move(backend), test_seed{wire::random_seed()}, options) {}
    /// The same with a test_seed, for a test that must repeat. Use another one at each start.
    document_set(detail::sets::set_backend backend, const detail::sets::set_setup& seed,
                 const set_options& options = {})
        : hub_(std::make_shared<detail::sets::hub>(
              std::move(backend.held), detail::sets::set_config{options, seed, type()})) {}
    document_set(document_set&&) noexcept = default;
    document_set& operator=(document_set other) noexcept {
        hub_.swap(other.hub_);
        return *this;
    }
    ~document_set() {
        if (hub_) hub_->close();
    }

    /// Opens a set whose catalogue or documents are damaged, and repairs them with all that is
    /// still readable. It reads each document, keeps a copy of each damaged record, and erases
    /// none. The three calls below tell what is lost.
    static document_set salvage(detail::sets::set_backend backend,
                                const set_options& options = {}) {
        return salvage(std::move(backend), test_seed{wire::random_seed()}, options);
    }
    /// Salvages with a test_seed, for a test that must repeat.
    static document_set salvage(detail::sets::set_backend backend, detail::sets::set_setup seed,
                                const set_options& options = {}) {
        seed.documents.salvages = true;
        return document_set(std::move(backend), seed, options);
    }
    /// How many bytes could not be read, of the catalogue and of the documents opened so far.
    std::size_t torn_bytes() const { return documents().lost_bytes(); }
    /// The documents that salvage() has found damaged or missing, also later in this run. One
    /// that it could not read or rewrite still fails to open.
    std::vector<std::string> salvaged_names() const { return documents().salvaged_names(); }
    /// The files that salvage() could not assign to a document. They stay as they are.
    std::vector<std::string> stray_records() const { return documents().stray_records(); }

    /// The document of that name; an empty one if it is absent or erased. It creates none.
    /// Throws as the constructor of a stored_document does.
    handle open(std::string_view name) {
        auto opened = hub_->open(name);
        auto* const document = static_cast<stored_document<State>*>(opened->typed());
        return {std::move(opened), document};
    }
    /// Whether the document exists, and whether a server has its changes. It opens nothing.
    document_status status(std::string_view name) const { return documents().status(name); }
    /// The documents in a folder and below it that are neither absent nor erased, sorted.
    std::vector<std::string> names(std::string_view folder = {}) const {
        return documents().names(std::string(folder));
    }
    /// What would be lost with this folder, sorted: documents that are unsent or refused, erasures
    /// that no server has confirmed, and erased documents whose copy has stayed.
    std::vector<std::string> unsent() const { return documents().unsent(); }
    /// A name whose content, status, problem or announcements may have changed since it was last
    /// returned; nothing if there is none.
    std::optional<std::string> poll_changed() { return hub_->poll_changed(); }

    /// Erases the document on all devices and servers, for good. A server without right::erase for
    /// it undoes that. If a server's erasure has met unsent changes here, this gives up that copy.
    void erase(std::string_view name) {
        detail::sets::require_name(name);
        documents().erase(name);
    }
    /// Drops only this copy, with its unsent changes and an erasure that is still unsent. A link
    /// that may read the document downloads it again.
    void forget(std::string_view name) { documents().forget(name); }

    /// Shows a value to the others who may read the name, until the link ends or "" withdraws it.
    /// It is never stored. Throws std::length_error beyond 1,024 bytes, or beyond 64 names.
    void announce(std::string_view name, std::string value) {
        hub_->announce_own(name, std::move(value));
    }
    /// What the others have announced for the name.
    std::vector<document_announcement> announcements(std::string_view name) const {
        return hub_->announcements_of(name);
    }

    /// The link of a device to its server, which it trusts.
    [[nodiscard]] link connect(sender send) {
        return link(detail::sets::connecting_link::start(*hub_, std::move(send)));
    }
    /// The link of a server to a peer that you have authenticated. To change its rights, end it.
    ///
    /// Throws std::invalid_argument for an empty or too long key, for right::none within a granted
    /// folder, for `rights` that let write without a `user`, and if the keys exceed 1 MiB.
    /// The first call of all can throw storage::store_failure.
    [[nodiscard]] link serve(permissions<State> peer, sender send) {
        detail::sets::grants rights(peer.rights, peer.everywhere);
        return serve_with(
            {std::move(peer.user), std::move(rights), untyped(std::move(peer.accept))},
            std::move(send));
    }
    /// The link to another server, which calls connect(). It grants everything.
    [[nodiscard]] link serve_server(sender send) {
        return serve_with({{}, {{}, right::erase}, {}, true}, std::move(send));
    }
    /// Hands each link's waiting bytes to its sender; nothing else calls one. Call it after each
    /// round of updates and receives. It passes on what a sender throws; then call it again.
    void flush() {
        const auto kept = hub_;
        kept->flush();
    }

    /// The id of the set's server, or its own once it has served; else 0. A set remembers the first
    /// server and user that it has synced with, and a link to any other ends before it sends data.
    std::uint64_t server_id() const {
        const std::vector<std::uint64_t>& ids = hub_->owner().servers;
        return ids.empty() ? 0 : ids.front();
    }
    /// Lets the next link merge this set with that of any server, as any user. It ends the
    /// connecting links, and all documents and erasures count as unsent again.
    void forget_server() { hub_->forget_server(); }

private:
    friend detail::sets::set_access;

    detail::sets::library& documents() const { return hub_->documents(); }
    link serve_with(detail::sets::peer_permissions peer, sender send) {
        return link(detail::sets::serving_link::start(*hub_, std::move(peer), std::move(send)));
    }

    static detail::sets::state_type type() {
        return {open_document, detail::typed_sync_port<State>::identity_under(0)};
    }
    static detail::sets::state_type::opened open_document(storage::any_backend record,
                                                          const detail::document_setup& setup,
                                                          const sync_options& options) {
        auto document = std::make_shared<stored_document<State>>(std::move(record), setup, options);
        const auto& store = document->store_;
        return {document, {store, &store->core()}, &store->view().state()};
    }
    static detail::sets::write_check untyped(decltype(permissions<State>::accept) accept) {
        if (!accept) return {};
        return [check = std::move(accept)](std::string_view name, const void* state,
                                           const detail::sync_part& news) {
            return check(name, *static_cast<const State*>(state),
                         detail::typed_sync_part<State>::value_of(news));
        };
    }

    std::shared_ptr<detail::sets::hub> hub_;
};

namespace detail::sets {

/// Lets the library's tests look inside.
struct set_access {
    template <class State>
    static hub& hub_of(const document_set<State>& set) {
        return *set.hub_;
    }
    static const link& inside(const set_link& outer) { return *outer.link_; }
};

} // namespace detail::sets

} // namespace joinery::gossip
