// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../document_erased.hpp"
#include "catalogue.hpp"
#include "document_change.hpp"
#include "setup.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// Whether a peer may write these news into a state. An empty function accepts all.
using write_check =
    std::function<bool(std::string_view name, const void* state, const sync_part& news)>;

/// A stored_document of a set, while it is in memory. Its handles share it.
///
/// State      the document; the link on whose behalf it is writing.
/// Invariant  no write reaches its record unless a start would open that record (rule S3). Nothing
///            here calls a watch, since that could do anything to the set.
class open_document final : store_observer {
public:
    /// Why a document takes no more writes.
    enum class ending : std::uint8_t { erased, forgotten, set_closed };

    /// Lets all that is stored meanwhile count as the doing of a link.
    class acting_for {
    public:
        acting_for(open_document& document, link_id origin) : document_(document) {
            document_.origin_ = origin;
        }
        acting_for(const acting_for&) = delete;
        acting_for& operator=(const acting_for&) = delete;
        ~acting_for() { document_.origin_ = no_link; }

    private:
        open_document& document_;
    };

    open_document(std::string_view name, catalogue& rows, change_listener& listener)
        : name_(name), catalogue_(&rows), listener_(listener) {}
    open_document(const open_document&) = delete;
    open_document& operator=(const open_document&) = delete;
    ~open_document() override {
        if (opened_.store) opened_.store->observe(nullptr);
    }

    /// Throws as the constructor of a stored_document does.
    static std::shared_ptr<open_document> open(std::string_view name, catalogue& rows,
                                               change_listener& listener, const set_config& config,
                                               std::uint64_t seed) {
        auto document = std::make_shared<open_document>(name, rows, listener);
        document_setup setup = config.setup.documents;
        setup.seed = seed;
        setup.stores_hash_key = true;
        setup.salvages = false;
        sync_options options = config.options.sync;
        options.hash_key = name;
        try {
            document->opened_ = config.type.open(place{document}, setup, options);
        } catch (const document_damaged&) {
            if (!config.setup.documents.salvages) throw document->damage();
            document->is_salvaged_ = setup.salvages = true;
            document->opened_ = config.type.open(place{document}, setup, options);
        }
        document->store().observe(document.get());
        return document;
    }

    const std::string& name() const { return name_; }
    void* typed() const { return opened_.document.get(); }
    store_core& store() const { return *opened_.store; }
    const std::shared_ptr<store_core>& shared_store() const { return opened_.store; }

    /// Whether its record was damaged or missing when it opened.
    bool is_salvaged() const { return is_salvaged_; }
    bool is_empty() const { return store().typed().is_empty(); }
    /// As a row has it.
    wire::digest fingerprint() {
        if (!fingerprint_)
            fingerprint_ = is_empty() ? wire::digest{} : store().port().fingerprint();
        return *fingerprint_;
    }
    /// What it counts as in the cache.
    std::size_t weight() const { return (std::max)(store().record().bytes().size(), min_weight); }
    /// The state in its nested form, unless that has more bytes.
    std::optional<sync_blob> whole(std::size_t max_bytes) {
        // A snapshot holds the state once, and an unsent update may repeat all of it.
        if (store().record().snapshot_size() > 2 * max_bytes + min_weight) return std::nullopt;
        if (state_bytes_ > max_bytes) return std::nullopt;
        if (is_empty()) return sync_blob{};
        const std::vector<std::byte> stored = store().typed().encode_state({});
        state_bytes_ = stored.size();
        if (state_bytes_ > max_bytes) return std::nullopt;
        return sync_blob{{stored.begin() + value_header_size, stored.end()}};
    }

    /// False once it takes no more writes.
    bool is_writable() const { return catalogue_ != nullptr; }
    /// The first reason counts.
    void end_writes(ending why) {
        if (std::exchange(catalogue_, nullptr) != nullptr) ending_ = why;
    }

    /// Stores and merges a peer's delta.
    sync_outcome take(link_id from, sync_blob delta, const write_check& check) {
        const acting_for link(*this, from);
        const auto storing = [&](const sync_part& news) { return store_checked(news, check); };
        return server_.take(store().port(), std::move(delta), storing, what_to_store(check));
    }
    /// The reply to the request of a peer's session.
    std::vector<std::byte> answer(link_id from, bytes_view request, const write_check& check) {
        const acting_for link(*this, from);
        const auto storing = [&](const sync_part& news) { return store_checked(news, check); };
        return server_.answer(store().port(), request, storing, what_to_store(check));
    }

private:
    using kind = document_change::kind;

    static constexpr std::size_t min_weight = std::size_t{16} << 10U;

    /// The backend of the stored_document, which an app may have moved out of its handle.
    struct place {
        std::weak_ptr<open_document> owner;

        std::vector<storage::stored_record> read_all() const { return owner.lock()->read(); }
        std::vector<storage::store_result> perform(std::span<const storage::store_request> one) {
            const std::shared_ptr<open_document> document = owner.lock();
            if (!document) throw storage::store_failure("the set has closed this document");
            return {document->write(one.front())};
        }
    };

    // The record

    document_damaged damage() const {
        return document_damaged("the document's record " +
                                record_folder::name_of(catalogue_->find(name_)->record) +
                                " is damaged or missing; document_set::salvage opens what is still "
                                "readable, and document_set::forget drops this copy");
    }
    std::vector<storage::stored_record> read() {
        std::vector<storage::stored_record> found;
        const row* const its = catalogue_->find(name_);
        if (its == nullptr || its->record == 0) return found;
        const std::string record = record_folder::name_of(its->record);
        if (auto stored = catalogue_->folder().read(record, its->is_durable())) {
            stored->name = document_log::record_name;
            found.push_back(std::move(*stored));
        } else if (!its->fingerprint.zero() && !is_salvaged_) {
            throw damage();
        }
        return found;
    }
    storage::store_result write(const storage::store_request& request) {
        row& its = marked_row(false);
        const std::string record = record_folder::name_of(its.record);
        if (request.name == document_log::torn_name)
            return catalogue_->folder().save_torn(record, request.bytes);
        its.is_in_doubt = true;
        fingerprint_.reset();
        state_bytes_ = 0;
        storage::store_result result =
            catalogue_->folder().write(request.what, record, request.bytes);
        its.is_in_doubt = !result.ok();
        return result;
    }
    row& marked_row(bool for_import) {
        if (!is_writable()) refuse_write();
        named_row& entry = catalogue_->at(name_);
        row& its = entry.second;
        if (its.record == 0) { // a start finds a new record even without its row
            catalogue_->store_later(entry);
            its.record = unused_number();
            its.is_writing = true;
        }
        if (!its.is_writing || (for_import && !its.has_import)) {
            row next = its;
            next.is_writing = true;
            next.has_import = its.has_import || for_import;
            catalogue_->store(entry, next);
        }
        catalogue_->resolve_doubt();
        return its;
    }

    [[noreturn]] void refuse_write() const {
        if (ending_ == ending::erased) throw document_erased("the document was erased");
        if (ending_ == ending::forgotten)
            throw document_erased("this copy of the document was forgotten; open it again");
        throw storage::store_failure("the document's set is closed");
    }
    /// A test_seed that is used twice draws the numbers of existing records.
    std::uint64_t unused_number() {
        for (;;)
            if (const std::uint64_t number = store().draw() | 1U; !catalogue_->folder().has(number))
                return number;
    }

    // Writes of peers

    /// An unsent update may hide a write, and may still be discarded (D21).
    sync_server::shown what_to_store(const write_check& check) const {
        const bool may_hide_writes = !check && !store().outbox().empty();
        return may_hide_writes ? sync_server::shown::delta : sync_server::shown::news;
    }
    bool store_checked(const sync_part& delta, const write_check& check) {
        if (check && !check(name_, opened_.state, delta)) return false;
        const sync_port& port = store().port();
        if (port.has_trees() && !delta.tree_edits().empty()) store().count_tree_import();
        // Only news passes on, so that a cycle of servers falls silent.
        is_merge_known_ =
            what_to_store(check) == sync_server::shown::delta && port.news_in(delta)->is_bottom();
        try {
            store().store_merged(store().typed().encode(delta, {}), folding::if_due);
        } catch (...) {
            is_merge_known_ = false;
            throw;
        }
        return true;
    }

    // What the store reports

    void before_merge() override {
        if (origin_ != no_link) return;
        marked_row(true);
        report(kind::unsettled, {}); // even if the write fails, only a sync clears `has_import`
    }
    void on_stored(document_entry::kind what, bytes_view value) noexcept override {
        using entry = document_entry::kind;
        if (what == entry::update)
            report(kind::update, value);
        else if (what == entry::sent)
            report(kind::accepted, value);
        else if (what != entry::merged)
            report(kind::unsettled, {});
        else if (!std::exchange(is_merge_known_, false))
            report(kind::news, value);
    }
    void on_discard() noexcept override {
        server_ = {};
        report(kind::replaced, {});
    }
    void report(kind what, bytes_view value) noexcept {
        if (!is_writable()) return;
        const bytes_view delta = value.empty() ? value : value.subspan(value_header_size);
        listener_.on_change({name_, what, origin_, delta});
    }

    std::string name_;
    catalogue* catalogue_;      ///< null once it takes no more writes
    change_listener& listener_; ///< not used after that
    state_type::opened opened_;
    sync_server server_;
    std::optional<wire::digest> fingerprint_; ///< until the next write
    std::size_t state_bytes_ = 0;             ///< likewise; 0 if unknown
    link_id origin_ = no_link;
    bool is_merge_known_ = false; ///< the entry that is being stored changes nothing
    ending ending_ = ending::erased;
    bool is_salvaged_ = false;
};

} // namespace joinery::gossip::detail::sets
