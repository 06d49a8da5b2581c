// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../document_status.hpp"
#include "../../random.hpp"
#include "catalogue.hpp"
#include "document_cache.hpp"
#include "open_document.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// The documents of a set, without its links: opens, closes, lists and erases them.
///
/// State      the catalogue; the open documents; the names that wait for poll_changed().
/// Invariant  the row of a closed document describes its record, unless it says `is_writing`.
/// Source     the rules S1 to S9 of docs/internals/document-set.md.
class library {
public:
    using pointer = document_cache::pointer;

    /// `config` and `listener` outlive it. Call recover() next.
    library(storage::any_backend backend, const set_config& config, change_listener& listener)
        : config_(config),
          listener_(listener),
          random_(config.setup.documents.seed),
          catalogue_(std::move(backend), config.setup.documents.salvages, random_.next() | 1U),
          cache_(config.options.cache_bytes, config.setup.sessions),
          lost_bytes_(catalogue_.lost_bytes()) {}

    /// Opens the documents whose records may be ahead of their rows.
    void recover() {
        for (auto& [name, each] : catalogue_.rows()) {
            if (!each.is_writing) continue;
            try {
                open(name);
            } catch (const std::runtime_error&) { // a link reports it, since it equals no copy
                each.fingerprint = {draw(), draw()};
                each.has_updates = true;
                if (config_.setup.documents.salvages) salvaged_.insert(name);
            }
        }
        while (poll_changed()) continue;
    }
    /// Handles refuse writes from now on. What cannot be stored, the next start recovers.
    void close() noexcept {
        try {
            cache_.for_each_under("", [&](open_document& each) { settle(each); });
            if (catalogue_.unwritten_count() != 0) catalogue_.write();
        } catch (const std::exception&) { // NOLINT(bugprone-empty-catch): the rows keep their marks
        }
        cache_.for_each_under("", [](open_document& each) { each.end_writes(ending::set_closed); });
    }

    std::uint64_t draw() { return random_.next(); }
    catalogue& rows() { return catalogue_; }
    document_cache& cache() { return cache_; }
    /// Of the catalogue, and of the documents that have been opened.
    std::size_t lost_bytes() const { return lost_bytes_; }

    /// The documents whose records a salvage has found damaged, missing or unreadable.
    std::vector<std::string> salvaged_names() const { return {salvaged_.begin(), salvaged_.end()}; }
    std::vector<std::string> stray_records() const {
        std::vector<std::string> names;
        for (const std::uint64_t number : catalogue_.content().strays)
            names.push_back(record_folder::name_of(number));
        return names;
    }

    // Opening and closing

    /// Throws as the constructor of a stored_document does.
    pointer open(std::string_view name) {
        if (pointer found = cache_.use(name)) return found;
        pointer document = open_document::open(name, catalogue_, listener_, config_, draw());
        if (catalogue_.find(name) != nullptr) check_against_row(*document, catalogue_.at(name));
        cache_.add(document);
        trim();
        return document;
    }
    /// Else a peer could push all documents out of the cache, by asking for absent ones.
    void close_if_absent(std::string_view name) {
        if (!has_record(name) && cache_.find(name) != nullptr && !cache_.is_in_use(name))
            cache_.remove(name);
    }
    void trim() {
        while (open_document* const document = cache_.next_to_close()) {
            settle(*document);
            cache_.remove(document->name());
        }
    }

    // What the rows say

    /// The name's row, with the present fingerprint and flags of an open document.
    row current(std::string_view name) {
        row* const its = catalogue_.find(name);
        if (its == nullptr) return {};
        if (open_document* const document = cache_.find(name)) refresh(*document, *its);
        return *its;
    }
    /// Calls f(named_row) for each such row under the key that is not blank.
    template <class F>
    void for_each_under(std::string_view key, F f) {
        cache_.for_each_under(key, [&](open_document& each) { current(each.name()); });
        name_map<row>& all = catalogue_.rows();
        for (auto each = all.lower_bound(key); each != all.end() && covers(key, each->first);
             ++each)
            if (!each->second.is_blank()) f(std::as_const(*each));
    }
    /// The names in a folder that are neither absent nor erased.
    std::vector<std::string> names(std::string folder) {
        if (!is_folder(folder)) folder += '/';
        return names_where(folder, [&](const std::string& name) {
            const document_status now = status(name);
            return now != document_status::absent && now != document_status::erased;
        });
    }
    std::vector<std::string> unsent() {
        return names_where("", [&](const std::string& name) { return is_unsent(name); });
    }
    bool has_record(std::string_view name) {
        const row* const its = catalogue_.find(name);
        return its != nullptr && its->record != 0;
    }
    bool is_erased(std::string_view name) {
        const row* const its = catalogue_.find(name);
        return its != nullptr && its->is_erased;
    }
    bool has_updates(std::string_view name) {
        if (const open_document* const document = cache_.find(name))
            return !document->store().outbox().empty();
        const row* const its = catalogue_.find(name);
        return its != nullptr && its->has_updates;
    }
    /// Whether a server still has to accept something, or the app to give up an erased copy.
    bool is_unsent(std::string_view name) {
        const row* const its = catalogue_.find(name);
        if (its != nullptr && its->is_erased) return its->is_erasure_unsent || its->record != 0;
        const document_status now = status(name);
        return now == document_status::unsent || now == document_status::refused;
    }
    document_status status(std::string_view name) {
        row* const its = catalogue_.find(name);
        if (its == nullptr) return document_status::absent;
        if (its->is_erased) return document_status::erased;
        const open_document* const document = cache_.find(name);
        if (document != nullptr) refresh_flags(*document, *its);
        if (its->has_refused) return document_status::refused;
        if (its->has_updates) return document_status::unsent;
        if (document != nullptr ? document->is_empty() : its->fingerprint.zero())
            return document_status::absent;
        return its->has_import ? document_status::unsent : document_status::saved;
    }
    bool has_import(std::string_view name) {
        const row* const its = catalogue_.find(name);
        return its != nullptr && its->has_import;
    }
    /// A server has all that the app has merged into this document.
    void note_import_sent(std::string_view name) {
        named_row& entry = catalogue_.at(name);
        note_changed(name);
        catalogue_.store_later(entry);
        entry.second.has_import = false;
    }

    // Erasing (rules S7 to S9)

    /// By the app. For a name that is erased already, it gives up the copy that has stayed.
    void erase(std::string_view name) {
        const row before = catalogue_.at(name).second;
        if (before.is_erased && before.record == 0) return;
        replace(name, {.is_erased = true, .is_erasure_unsent = !before.is_erased}, no_link);
    }
    /// By a peer. With `keeps_unsent`, a copy that has unsent changes stays, read-only.
    void erase_for(link_id origin, std::string_view name, bool keeps_unsent) {
        if (is_erased(name)) return;
        row next = keeps_unsent && is_unsent(name) ? current(name) : row{};
        next.is_erased = true;
        replace(name, next, origin);
    }
    void confirm_erasure(link_id origin, std::string_view name) {
        replace(name, {.is_erased = true}, origin);
    }
    /// Drops the copy, and an erasure that no server has confirmed.
    void forget(std::string_view name) {
        const bool stays_erased =
            is_erased(name) && (!catalogue_.find(name)->is_erasure_unsent || is_only_server());
        stays_erased ? erase(name) : clear(name);
    }
    /// Makes the name absent, also if it is erased.
    void clear(std::string_view name) {
        const row* const its = catalogue_.find(name);
        if (its != nullptr && !its->is_blank()) replace(name, {}, no_link);
    }

    // The names that an app should look at again

    void note_changed(std::string_view name) {
        named_row& entry = catalogue_.at(name);
        if (entry.second.is_changed) return;
        changed_.push_back(&entry);
        entry.second.is_changed = true;
    }
    std::optional<std::string> poll_changed() {
        if (changed_.empty()) return std::nullopt;
        std::string name = changed_.front()->first;
        changed_.front()->second.is_changed = false;
        changed_.pop_front();
        return name;
    }

private:
    using ending = open_document::ending;

    /// A start after a crash opens at most so many documents that were closed.
    static constexpr std::size_t max_unwritten = 256;

    /// Nobody confirms the erasures of such a set, and its devices may have them already.
    bool is_only_server() const {
        const account& owner = catalogue_.content().owner;
        return !owner.has_user && !owner.servers.empty();
    }

    std::vector<std::string> names_where(std::string_view folder,
                                         containers::function_ref<bool(const std::string&)> holds) {
        std::vector<std::string> found;
        const name_map<row>& all = catalogue_.rows();
        auto each = all.lower_bound(folder);
        for (; each != all.end() && covers(folder, each->first); ++each)
            if (holds(each->first)) found.push_back(each->first);
        return found;
    }

    static void refresh_flags(const open_document& document, row& its) {
        its.has_updates = !document.store().outbox().empty();
        its.has_refused = document.store().outbox().has(&unsent_update::is_refused);
    }
    static void refresh(open_document& document, row& its) {
        its.fingerprint = document.fingerprint();
        refresh_flags(document, its);
    }

    /// Rules S4 to S6.
    void check_against_row(open_document& document, named_row& entry) {
        row& its = entry.second;
        store_core& store = document.store();
        const bool is_same = document.fingerprint() == its.fingerprint;
        if (document.is_salvaged() || (its.is_in_doubt && !is_same)) store.compact();
        if (!its.was_opened || document.is_salvaged()) lost_bytes_ += store.torn_size();
        if (document.is_salvaged()) salvaged_.insert(entry.first);
        its.was_opened = true;
        if (is_same && its.self != crdt::replica_id{}) store.self() = its.self;
        if (its.is_erased) return document.end_writes(ending::erased);

        const row before = its;
        refresh(document, its);
        if (is_same && its.has_updates == before.has_updates &&
            its.has_refused == before.has_refused)
            return;
        catalogue_.store_later(entry);
        listener_.on_change({entry.first});
    }

    /// Brings the row up to date, for a document that is about to close.
    void settle(open_document& document) {
        const row* const found = catalogue_.find(document.name());
        if (found == nullptr || found->record == 0) return;
        named_row& entry = catalogue_.at(document.name());
        row& its = entry.second;
        refresh(document, its);
        its.self = document.store().self();
        catalogue_.folder().release(its.record);
        if (!its.is_writing || its.is_in_doubt) return;
        catalogue_.store_later(entry);
        its.is_writing = false;
        try {
            if (++cleared_marks_ % max_unwritten == 0) catalogue_.write();
        } catch (const storage::store_failure&) { // NOLINT(bugprone-empty-catch): the mark stays
        }
    }

    /// Replaces a row, and with it the open document.
    void replace(std::string_view name, const row& next, link_id origin) {
        named_row& entry = catalogue_.at(name);
        catalogue_.store(entry, next);
        if (open_document* const document = cache_.find(entry.first)) {
            document->end_writes(next.is_erased ? ending::erased : ending::forgotten);
            cache_.remove(entry.first);
        }
        listener_.on_change({entry.first, document_change::kind::replaced, origin});
    }

    const set_config& config_;
    change_listener& listener_;
    gossip::random random_;
    catalogue catalogue_;
    document_cache cache_;
    std::deque<named_row*> changed_;
    std::set<std::string> salvaged_;
    std::size_t lost_bytes_;
    std::size_t cleared_marks_ = 0;
};

} // namespace joinery::gossip::detail::sets
