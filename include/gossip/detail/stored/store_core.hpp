// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/random_seed.hpp"
#include "../../random.hpp"
#include "../../test_seed.hpp"
#include "../own_bytes.hpp"
#include "../sync/server.hpp"
#include "../sync/server_check.hpp"
#include "id_cache.hpp"
#include "inheritance.hpp"
#include "log.hpp"
#include "prerequisites.hpp"
#include "record_rewriter.hpp"
#include "record_values.hpp"
#include "store_observer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The second argument of a stored_document. A plain number or an engine does not convert to it.
struct document_setup {
    document_setup(const std::random_device&) : seed(wire::random_seed()) {}
    document_setup(test_seed given) : seed(given.value) {}

    std::uint64_t seed;
    bool salvages = false;        ///< see stored_document::salvage
    bool stores_hash_key = false; ///< so that a document_set can name the record
    // Only the library's tests change these.
    std::size_t min_log = std::size_t{64} << 10U;   ///< bytes that a compaction waits for
    std::size_t max_outbox = std::size_t{4} << 20U; ///< bytes of the updates that it keeps apart
    std::size_t outbox_percent = 125;               ///< of the state's bytes, if that is more
};

/// Whether a write may fold old updates. That fails running sessions, so theirs do not (D7).
enum class folding : std::uint8_t { never, if_due };

/// The record of a stored_document and all that writes to it, whatever the state's type.
///
/// State      the record; the replica id of this run; what is known about the unsent updates.
/// Invariant  between calls, the document's state is the join of the record's values.
/// Source     the rules D of docs/internals/invariants.md.
class store_core {
public:
    using kind = document_entry::kind;
    using part = sync_part::pointer;

    /// `typed` outlives it, and has an empty document.
    store_core(store_port& typed, document_log log, const document_setup& setup,
               storage::any_backend id_backend)
        : typed_(typed),
          setup_(setup),
          random_(setup.seed),
          log_(std::move(log)),
          ids_(std::move(id_backend)),
          values_(log_, typed) {
        reload();
        self_ = ids_.find(record().token()).value_or(self_);
        if (port().uses_server_ids()) open_servers(port().options().server_id);
        if (setup.stores_hash_key && record().servers().empty())
            log_.add_servers(bytes_of(port().options().hash_key));
    }
    store_core(const store_core&) = delete;
    store_core& operator=(const store_core&) = delete;
    ~store_core() = default;

    /// Throws storage::store_fenced once a write has, since the state is stale from then on (D3).
    sync_port& port() {
        log_.check_not_fenced();
        if (needs_reload_) reload();
        return typed_.document_port();
    }
    void call_watches() {
        port();
        typed_.call_watches();
    }
    std::uint64_t draw() { return random_.next(); }
    const store_port& typed() const { return typed_; }
    void observe(store_observer* observer) { observer_ = observer; }

    const document_record& record() const { return log_.record(); }
    const document_outbox& outbox() const { return record().outbox(); }
    std::size_t torn_size() const { return log_.torn_size(); }
    record_values& values() { return values_; }
    part decode(bytes_view stored) const { return typed_.decode(stored).state; }
    sync_blob nested_delta_of(const unsent_update& update) const {
        const bytes_view nested = record().delta_of(update).subspan(value_header_size);
        return {{nested.begin(), nested.end()}};
    }
    /// The newest unsent update that has fields of another version of the program; else 0.
    std::uint64_t last_with_unknown_fields() const { return last_with_unknown_fields_; }
    /// Changes with each discard and each fold, after which no running session may go on (D12).
    std::uint64_t generation() const { return generation_; }

    // Updates

    crdt::replica_id& self() { return self_; }
    crdt::replica_id new_id() { return {draw()}; }
    /// Returns the token for store_update(). Call it while the state still equals the record.
    std::uint64_t begin_update() {
        compact_if_due(folding::if_due);
        if (!ids_.is_enabled()) return 0;
        const auto token = ids_.renew(self_, draw());
        if (!token) self_ = new_id();
        return token.value_or(0);
    }
    /// `delta` is empty for an update without effect.
    void store_update(bytes_view delta, std::uint64_t token) {
        const std::uint64_t number = record().last_number() + 1;
        if (!delta.empty()) {
            log_.append({kind::update, {number, number}, token, delta});
            tell(kind::update, delta);
        } else if (token != 0) {
            log_.append({.what = kind::token, .token = token});
        }
    }
    void store_merged(bytes_view value, folding may_fold) {
        if (observer_ != nullptr) observer_->before_merge();
        append({.what = kind::merged, .payload = value}, may_fold);
        tell(kind::merged, value);
    }
    /// The same for a session.
    void store_part(const sync_part& value) {
        store_merged(typed_.encode(value, {}), folding::never);
    }

    /// Replaces the record by a snapshot of what it holds.
    void compact() {
        log_.replace(rewriter().compacted(kept_));
        prerequisites_ = {}; // it keeps the numbers of sent updates
    }

    /// Makes the state that of the record. It may lose dots, so it goes on under a new id (D4).
    void reload() {
        needs_reload_ = true; // until it is done, since memory may run out
        self_ = new_id();
        record_value all{typed_.document_port().bottom()};
        last_with_unknown_fields_ = 0;
        record().for_each_value([&](const document_entry& entry) {
            const bool has_unknown_fields = typed_.merge_into(all, entry.payload);
            if (has_unknown_fields && record_values::is_listed(entry, outbox()))
                last_with_unknown_fields_ = entry.numbers.last;
        });
        kept_ = std::move(all.kept);
        for (const unsent_update& each : outbox().all()) // the snapshot's may be theirs
            if (each.is_folded() && !kept_.empty())
                last_with_unknown_fields_ =
                    (std::max)(last_with_unknown_fields_, each.numbers.last);
        typed_.assign(std::move(all.state));
        needs_reload_ = false;
    }

    // What an update has to do with the older unsent ones

    struct completion {
        prerequisites::numbers needed; ///< the updates that the delta has taken along
        part inherited;                ///< null if nothing
    };
    /// Adds to the delta of the updates from `number` on what they need and inherit (D9, D10).
    completion complete(sync_part& delta, std::uint64_t number) {
        completion added{add_prerequisites(delta, number), nullptr};
        added.inherited = inheritance_.inherited_by(delta, number, values_);
        if (added.inherited) delta.merge(*added.inherited);
        return added;
    }
    prerequisites::numbers add_prerequisites(sync_part& delta, std::uint64_t number) {
        return prerequisites_.add_to(delta, number, values_);
    }
    bool overwrites_unsent(const unsent_update& update) {
        const std::uint64_t number = update.numbers.first;
        return outbox().has_older_than(number) &&
               inheritance_.overwrites(*values_.delta_of(update), number, values_);
    }
    /// The outbox, in which an update that needs a refused one is refused too.
    document_outbox judged() { return prerequisites_.judged(values_); }
    bool has_unsent_tree_edits() { return prerequisites_.has_tree_edits(values_); }
    prerequisites::unsent_parents parents_of(const sync_part& leftovers) {
        return prerequisites_.parents_of(leftovers, values_);
    }

    /// Counts the changes of trees by merge() and answer(), and the start, before which there may
    /// have been any.
    std::uint64_t tree_imports() const { return tree_imports_; }
    void count_tree_import() { ++tree_imports_; }
    /// Whether an update may need a leftover, so that a session has to push last (D8).
    bool may_need_leftovers() {
        if (outbox().has(&unsent_update::is_folded)) return true;
        const bool may_have_leftover_nodes =
            delivered_tree_imports_ < tree_imports_ || outbox().has(&unsent_update::is_remainder);
        return may_have_leftover_nodes && has_unsent_tree_edits();
    }

    // What the server has said

    void mark_sent(update_range numbers) {
        if (outbox().within(numbers).empty()) return;
        compact_if_due(folding::never); // from here on, the deltas keep their offsets
        const document_outbox::updates listed = outbox().within(numbers);
        std::vector<unsent_update> sent;
        if (observer_ != nullptr) sent.assign(listed.begin(), listed.end());
        append_as_is({kind::sent, numbers});
        for (const unsent_update& each : sent) tell(kind::sent, record().delta_of(each));
    }
    void mark(update_range numbers, update_status status) {
        const auto differs = [&](const unsent_update& each) { return each.status != status; };
        if (!std::ranges::any_of(outbox().within(numbers), differs)) return;
        const document_entry entry = document_record::mark(numbers, status);
        append(entry, folding::never);
        tell(entry.what, {});
    }

    /// The remainder takes the place of an earlier one.
    void settle_leftovers(const leftovers_result& result) {
        if (is_present_remainder(*result.remainder))
            mark_delivered(result);
        else
            replace_settled(result);
        delivered_tree_imports_ = (std::max)(delivered_tree_imports_, result.tree_imports);
    }

    void discard_refused() {
        port();
        if (!outbox().has(&unsent_update::is_refused)) return;
        replace(rewriter().without_refused());
        ++generation_;
        if (observer_ != nullptr) observer_->on_discard();
        reload();
    }

    // Server ids

    /// If the reply to these bytes is the first to name the document's own id, stores that (D17).
    void store_id_for(bytes_view request) {
        if (port().servers().own == 0 || port().servers().current() != 0) return;
        if (!sync_server::asks_for_id(port(), request)) return;
        server_ids next = port().servers();
        next.has_named_own = true;
        store_servers(std::move(next));
    }
    void adopt_server(std::uint64_t id) {
        server_ids next = port().servers();
        next.adopt(id);
        store_servers(std::move(next));
    }
    void forget_server() {
        if (!port().uses_server_ids()) return;
        // Its clients would follow it to any server by a former id, or by the origin.
        server_ids next;
        next.own = new_server_id(draw());
        store_servers(std::move(next));
    }

private:
    static std::uint64_t new_server_id(std::uint64_t random) {
        return std::max<std::uint64_t>(wire::mix(random, 1), 1);
    }
    void open_servers(std::uint64_t given) {
        server_ids& known = typed_.servers();
        const bytes_view stored = record().servers();
        if (stored.empty()) {
            known.own = new_server_id(setup_.seed);
            known.origin = origin_of(port());
        } else if (!decode_body(stored, limits_of_own_bytes({}), known)) {
            throw storage::store_failure("the stored document has the format of a later release");
        }
        if (given != 0) known.adopted = given;
        if (const auto bytes = encoded(known); !std::ranges::equal(bytes, stored))
            log_.add_servers(bytes);
    }
    void store_servers(server_ids next) {
        append(document_entry::of_servers(record().token(), encoded(next)), folding::never);
        typed_.servers() = std::move(next);
    }
    static std::vector<std::byte> encoded(const server_ids& ids) {
        wire::writer w;
        putter{w}.part(ids);
        return w.take();
    }

    // Writing

    void append(const document_entry& entry, folding may_fold) {
        compact_if_due(may_fold);
        append_as_is(entry);
    }
    void append_as_is(const document_entry& entry) {
        try {
            values_.follow(entry);
            log_.append(entry);
        } catch (...) {
            values_.forget_base();
            throw;
        }
        if (outbox().empty()) forget_updates();
    }
    void tell(kind what, bytes_view value) {
        if (observer_ != nullptr) observer_->on_stored(what, value);
    }
    /// For a record whose base or whose unsent deltas differ.
    void replace(document_record next) {
        log_.replace(std::move(next));
        forget_updates();
    }
    void forget_updates() {
        values_.forget_base();
        prerequisites_ = {};
        inheritance_ = {};
    }

    /// Runs before a write, not after it, so that a failure is that of the call (D7).
    void compact_if_due(folding may_fold) {
        const std::size_t snapshot = record().snapshot_size();
        const std::size_t log = record().bytes().size() - snapshot;
        // If the record has to be replaced anyway, the shorter one fits where the longer may not.
        const std::size_t max_log = log_.may_append() ? (std::max)(snapshot, setup_.min_log) : 0;
        if (log <= max_log) return;
        if (may_fold == folding::if_due && fold_if_due()) return;
        compact();
    }
    /// Compacts the record and returns true, if the outbox has outgrown its room.
    bool fold_if_due() {
        if (outbox().empty()) return false;
        // A folded update can be accepted in part, so none is folded while most hold live data.
        const std::size_t room =
            (std::max)(setup_.max_outbox, typed_.state_bytes() / 100 * setup_.outbox_percent);
        std::optional<document_record> next = rewriter().folded(room);
        if (!next) return false;
        replace(std::move(*next));
        ++generation_;
        return true;
    }
    record_rewriter rewriter() { return {record(), typed_, values_, prerequisites_, inheritance_}; }

    bool is_present_remainder(const sync_part& remainder) const {
        const unsent_update* const update = outbox().first(&unsent_update::is_remainder);
        if (update == nullptr) return remainder.is_bottom();
        if (!update->is_refused()) return false; // damage has cost its mark
        const part present = values_.delta_of(*update);
        return present->is_within(remainder) && remainder.is_within(*present);
    }
    /// One mark does, unless other updates lie among those.
    void mark_delivered(const leftovers_result& result) {
        const document_outbox delivered = result.delivered.without(&unsent_update::is_remainder);
        if (delivered.empty()) return;
        const update_range numbers{delivered.all().front().numbers.first,
                                   delivered.all().back().numbers.last};
        const document_outbox::updates marked = outbox().within(numbers);
        if (std::ranges::equal(marked, delivered.all(), {}, &unsent_update::numbers,
                               &unsent_update::numbers))
            mark_sent(numbers);
        else
            replace_settled(result);
    }
    void replace_settled(const leftovers_result& result) {
        const auto count_updates = [&] {
            return std::ranges::count(outbox().all(), false, &unsent_update::is_remainder);
        };
        const auto before = count_updates();
        replace(rewriter().with_leftovers_settled(result));
        if (count_updates() < before) tell(kind::sent, {});
    }

    store_port& typed_;
    store_observer* observer_ = nullptr;
    document_setup setup_;
    gossip::random random_;
    document_log log_;
    id_cache ids_;
    crdt::replica_id self_;
    crdt::kept_fields kept_; ///< of all values in the record
    record_values values_;
    prerequisites prerequisites_;
    inheritance inheritance_;
    std::uint64_t last_with_unknown_fields_ = 0;
    std::uint64_t generation_ = 0;
    std::uint64_t tree_imports_ = 1;
    std::uint64_t delivered_tree_imports_ = 0;
    bool needs_reload_ = false;
};

} // namespace joinery::gossip::detail
