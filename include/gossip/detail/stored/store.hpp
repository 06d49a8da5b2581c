// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/random_seed.hpp"
#include "../../document.hpp"
#include "../../random.hpp"
#include "../../test_seed.hpp"
#include "../sync/server_check.hpp"
#include "id_cache.hpp"
#include "log.hpp"
#include "value.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <new>
#include <random>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The second argument of a stored_document. A plain number or an engine does not convert to it.
struct document_setup {
    document_setup(const std::random_device&) : seed(wire::random_seed()) {}
    document_setup(test_seed given) : seed(given.value) {}

    std::uint64_t seed;
    bool salvages = false; ///< see stored_document::salvage
    // Only the library's tests change these.
    std::size_t min_log = std::size_t{64} << 10U;   ///< bytes that a compaction waits for
    std::size_t max_outbox = std::size_t{4} << 20U; ///< bytes of the updates that it keeps apart
    std::size_t outbox_percent = 125;               ///< of the state's bytes, if that is more
};

/// What a stored_document and its sessions share.
///
/// State      a document; its record; the replica id of this run.
/// Invariant  between calls, the document's state is the join of the record's values.
/// Source     the rules D of docs/internals/invariants.md.
template <class State>
class document_store {
public:
    using kind = document_entry::kind;
    using value = stored_value<State>;

    document_store(storage::any_backend backend, const document_setup& setup,
                   const sync_options& options, storage::any_backend id_backend)
        : setup_(setup),
          random_(setup.seed),
          document_(State{}, options),
          log_(std::move(backend), document_.port_.identity().hash_key, setup.salvages,
               value::can_decode),
          ids_(std::move(id_backend)) {
        reload();
        self_ = ids_.find(record().token()).value_or(self_);
        if (port().uses_server_ids()) open_servers(options.server_id);
    }

    const document<State>& view() const { return document_; }
    /// Throws storage::store_fenced once a write has, since the state is stale from then on (D3).
    document<State>& current() {
        log_.check_not_fenced();
        if (needs_reload_) reload();
        return document_;
    }
    typed_sync_port<State>& port() { return current().port_; }
    void call_watches() { current().call_watches(); }
    std::uint64_t draw() { return random_.next(); }

    const document_record& record() const { return log_.record(); }
    const document_outbox& outbox() const { return record().outbox(); }
    std::size_t torn_size() const { return log_.torn_size(); }
    State delta_of(const unsent_update& update) const {
        return value::decode(record().delta_of(update)).state;
    }
    /// The newest unsent update that has fields of another version of the program; else 0.
    std::uint64_t last_with_unknown_fields() const { return last_with_unknown_fields_; }
    std::uint64_t discards() const { return discards_; }

    /// What f throws after a change waits in `thrown`.
    template <class F>
    State update(F& f, std::exception_ptr& thrown) {
        const auto mutate = [&](State& state) {
            const auto other_id = [&] { return new_id(); };
            recording recorded;
            return run_update(f, state, self_, other_id, thrown, recorded);
        };
        return apply_update(mutate, thrown);
    }

    bool merge(const State& other) {
        indexed_state<State>& local = port().local;
        // An unsent update may hide a part of `other`, and may still be discarded.
        const bool is_empty = crdt::is_bottom(local.state());
        const std::vector<std::byte> bytes =
            is_empty || !outbox().empty() ? wire::encode(other)
                                          : wire::encode(crdt::difference(other, local.state()));
        State stored = read_back(bytes);
        if (crdt::is_bottom(stored)) return false;
        store_merged(bytes);
        if (!is_empty) {
            crdt::report found;
            return local.merge(stored, found).grew;
        }
        local.assign(std::move(stored)); // a first download; some types merge much more slowly
        return true;
    }
    /// An accept function that also stores what it accepts.
    template <class Accept>
    auto storing(Accept& accept) {
        return [this, &accept](const State& news) {
            if (!accept(news)) return false;
            store_merged(wire::encode(news));
            return true;
        };
    }

    void mark_sent(update_range numbers) {
        if (!outbox().within(numbers).empty()) append({kind::sent, numbers});
    }
    void mark(update_range numbers, update_status status) {
        const auto differs = [&](const unsent_update& each) { return each.status != status; };
        const document_outbox::updates marked = outbox().within(numbers);
        if (std::any_of(marked.begin(), marked.end(), differs))
            append(document_record::mark(numbers, status));
    }

    void discard_refused() {
        if (!outbox().has_refused()) return;
        const document_outbox rest = outbox().without_refused();
        constexpr std::uint64_t no_token = 0; // the record loses dots of the id (D5)
        log_.replace(record().rewritten(snapshot_without(outbox()), rest, no_token));
        ++discards_;
        document_.server_ = {};
        reload();
    }

    /// If the reply to these bytes is the first to name the document's own id, stores that (D17).
    void store_id_for(bytes_view request) {
        if (port().servers().own == 0 || document_.server_id() != 0) return;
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
    crdt::replica_id new_id() { return {draw()}; }
    static std::uint64_t new_server_id(std::uint64_t random) {
        return std::max<std::uint64_t>(wire::mix(random, 1), 1);
    }

    void open_servers(std::uint64_t given) {
        server_ids& known = port().known_servers;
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
        server_ids& known = port().known_servers;
        const std::vector<std::byte> bytes = encoded(next);
        append(document_entry::of_servers(record().token(), bytes));
        known = std::move(next);
    }
    static std::vector<std::byte> encoded(const server_ids& ids) {
        wire::writer w;
        putter{w}.part(ids);
        return w.take();
    }

    /// Throws wire::decode_error for bytes that would keep the record from opening.
    static State read_back(bytes_view bytes) { return value::decode(bytes).state; }
    void append(const document_entry& entry) {
        compact_if_due();
        log_.append(entry);
    }
    void store_merged(bytes_view bytes) { append({.what = kind::merged, .payload = bytes}); }

    State apply_update(function_ref<State(State&)> mutate, std::exception_ptr& thrown) {
        indexed_state<State>& local = port().local;
        compact_if_due(); // while the state still equals the record
        const std::uint64_t token = next_token();
        bool is_delta_exact = false; // f may have changed more than it returns, or less
        const auto run = [&](State& state) {
            const crdt::footprint earlier(state, self_);
            State delta{};
            try {
                delta = mutate(state);
            } catch (const std::bad_alloc&) { // a mutator may have done a part
                throw;
            } catch (...) {
                thrown = std::current_exception();
            }
            is_delta_exact = earlier.explains(state, delta) && crdt::leq(delta, state);
            return delta;
        };
        // This runs before the watches learn of the delta (D1).
        const auto store = [&](const State& state, State& delta) {
            // The document's own estimate may include other updates, and refused ones among them.
            if (!is_delta_exact) delta = crdt::difference(state, join_without({}).state);
            store_update(delta, token);
        };
        try {
            return local.update(self_, false, run, store, thrown).delta;
        } catch (...) {
            reload(); // D2
            throw;
        }
    }
    std::uint64_t next_token() {
        if (!ids_.is_enabled()) return 0;
        const auto token = ids_.renew(self_, draw());
        if (!token) self_ = new_id();
        return token.value_or(0);
    }
    void store_update(const State& delta, std::uint64_t token) {
        if (crdt::is_bottom(delta)) {
            if (token != 0) log_.append({.what = kind::token, .token = token});
            return;
        }
        const std::vector<std::byte> bytes = wire::encode(delta);
        read_back(bytes);
        const std::uint64_t number = record().last_number() + 1;
        log_.append({kind::update, {number, number}, token, bytes});
    }

    /// The state may lose dots here, so it continues under a new id (D4).
    void reload() {
        needs_reload_ = true; // until it is done, since memory may run out
        self_ = new_id();
        value all;
        last_with_unknown_fields_ = 0;
        record().for_each_value([&](const document_entry& entry) {
            value part = value::decode(entry.payload);
            if (!part.kept.empty() && is_listed(entry, outbox()))
                last_with_unknown_fields_ = entry.numbers.last;
            all.merge(std::move(part));
        });
        kept_ = std::move(all.kept);
        for (const unsent_update& each : outbox().all()) // the snapshot's may be theirs
            if (each.is_folded() && !kept_.empty())
                last_with_unknown_fields_ =
                    (std::max)(last_with_unknown_fields_, each.numbers.last);
        document_.port_.local.assign(std::move(all.state));
        needs_reload_ = false;
    }
    static bool is_listed(const document_entry& entry, const document_outbox& updates) {
        return entry.what == kind::update && updates.has_delta_of(entry.numbers.last);
    }
    value join_without(const document_outbox& excluded) const {
        value all;
        record().for_each_value([&](const document_entry& entry) {
            if (!is_listed(entry, excluded)) all.merge(value::decode(entry.payload));
        });
        return all;
    }
    std::vector<std::byte> snapshot_without(const document_outbox& excluded) const {
        if (excluded.empty()) return value::encode(document_.state(), kept_);
        const value rest = join_without(excluded);
        return value::encode(rest.state, rest.kept);
    }

    /// Runs before a write, not after it, so that a failure is that of the call (D7).
    void compact_if_due() {
        const std::size_t snapshot = record().snapshot_size();
        const std::size_t log = record().bytes().size() - snapshot;
        // If the record has to be replaced anyway, the shorter one fits where the longer may not.
        const std::size_t max_log = log_.may_append() ? (std::max)(snapshot, setup_.min_log) : 0;
        if (log <= max_log) return;
        // Folded updates cannot be discarded, so none is folded while they mostly hold live data.
        const std::size_t state_size = outbox().empty() ? 0 : wire::encoded_size(document_.state());
        const std::size_t room =
            (std::max)(setup_.max_outbox, state_size / 100 * setup_.outbox_percent);
        const document_outbox apart = outbox().with_old_ones_folded(room);
        log_.replace(record().rewritten(snapshot_without(apart), apart, record().token()));
    }

    document_setup setup_;
    gossip::random random_;
    document<State> document_;
    crdt::kept_fields kept_; ///< of all values in the record
    document_log log_;
    id_cache ids_;
    crdt::replica_id self_;
    std::uint64_t last_with_unknown_fields_ = 0;
    std::uint64_t discards_ = 0;
    bool needs_reload_ = false;
};

} // namespace joinery::gossip::detail
