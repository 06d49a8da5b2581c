// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../document.hpp"
#include "live_messages.hpp"
#include "store_core.hpp"
#include "value.hpp"

#include <cstddef>
#include <cstdint>
#include <exception>
#include <new>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What a stored_document and its sessions share: a document, and the core that stores it.
template <class State>
class document_store final : store_port {
public:
    document_store(storage::any_backend backend, const document_setup& setup,
                   const sync_options& options, storage::any_backend id_backend)
        : document_(State{}, options),
          core_(*this,
                document_log(std::move(backend), document_.port_.identity().hash_key,
                             setup.salvages, value::can_decode),
                setup, std::move(id_backend)) {}

    store_core& core() { return core_; }
    /// The core, for a new session.
    store_core& begin_sync() {
        core_.port(); // throws if the document is fenced
        has_synced_ = true;
        return core_;
    }
    const document<State>& view() const { return document_; }
    /// Throws as store_core::port() does.
    document<State>& current() {
        core_.port();
        return document_;
    }

    /// What f throws before any change waits in `thrown`.
    template <class F>
    State update(F& f, std::exception_ptr& thrown) {
        const auto mutate = [&](State& state) {
            const auto other_id = [&] { return core_.new_id(); };
            recording recorded;
            return run_update(f, state, core_.self(), other_id, thrown, recorded);
        };
        return apply_update(mutate, thrown);
    }

    bool merge(const State& other) {
        typed_sync_port<State>& port = current().port_;
        const State& state = port.local.state();
        // An unsent update may hide a part of `other`, and may still be discarded.
        const bool is_empty = crdt::is_bottom(state);
        const std::vector<std::byte> bytes = is_empty || !core_.outbox().empty()
                                                 ? wire::encode(other)
                                                 : wire::encode(crdt::difference(other, state));
        State stored = read_back(bytes);
        if (crdt::is_bottom(stored)) return false;
        store_import(stored, bytes);
        if (!is_empty) return port.merge(stored);
        port.start_with(std::move(stored));
        return true;
    }
    /// Stores what `accept` accepts. With `stores_all`, that is a write's whole delta (D21).
    std::vector<std::byte> answer(bytes_view request, sync_accept accept, bool stores_all) {
        core_.store_id_for(request);
        const auto storing = [&](const sync_part& news) {
            if (!accept(news)) return false;
            store_import(typed::value_of(news), wire::encode(typed::value_of(news)));
            return true;
        };
        const bool may_hide_writes = stores_all && !core_.outbox().empty();
        const auto what = may_hide_writes ? sync_server::shown::delta : sync_server::shown::news;
        auto reply = document_.server_.answer(core_.port(), request, storing, what);
        call_watches();
        return reply;
    }

    std::vector<std::byte> message(const State& delta) {
        // The updates of a server stay unsent for ever, and nobody refuses them.
        const bool is_server = document_.server_.has_greeted() && !has_synced_;
        return live_.message(core_, wire::encode(delta), !is_server);
    }
    bool receive(bytes_view reply) { return live_.receive(core_, reply); }

    std::vector<State> refused() {
        std::vector<State> deltas;
        const document_outbox refused = core_.judged().only(&unsent_update::is_refused);
        for (const bool are_remainders : {true, false})
            for (const unsent_update& each : refused.all())
                if (each.is_remainder() == are_remainders)
                    deltas.push_back(read_back(core_.record().delta_of(each)));
        return deltas;
    }
    void discard_refused() {
        const std::uint64_t before = core_.generation();
        core_.discard_refused();
        if (core_.generation() != before) document_.server_ = {};
    }

private:
    using value = stored_value<State>;
    using typed = typed_sync_part<State>;

    sync_port& document_port() override { return document_.port_; }
    server_ids& servers() override { return document_.port_.known_servers; }
    void assign(sync_part::pointer state) override {
        document_.port_.local.assign(std::move(typed::value_of(*state)));
    }
    void call_watches() override { document_.call_watches(); }
    bool is_watched() const override { return document_.port_.local.watches.has_running(); }
    bool is_empty() const override { return crdt::is_bottom(document_.state()); }
    record_value decode(bytes_view stored) const override {
        value decoded = value::decode(stored);
        return {typed::make(std::move(decoded.state), path()), std::move(decoded.kept)};
    }
    bool merge_into(record_value& all, bytes_view stored) const override {
        const crdt::kept_fields kept = value::merge_into(typed::value_of(*all.state), stored);
        if (kept.empty()) return false;
        all.kept.merge(kept);
        return true;
    }
    std::vector<std::byte> encode(const sync_part& state,
                                  const crdt::kept_fields& kept) const override {
        return value::encode(typed::value_of(state), kept);
    }
    std::vector<std::byte> encode_state(const crdt::kept_fields& kept) const override {
        return value::encode(document_.state(), kept);
    }
    std::size_t state_bytes() const override { return wire::encoded_size(document_.state()); }

    crdt::entry_id path() const { return document_.port_.local.path(); }
    /// Throws wire::decode_error for bytes that would keep the record from opening.
    static State read_back(bytes_view bytes) { return value::decode(bytes).state; }

    void store_import(const State& delta, bytes_view bytes) {
        if (!crdt::detail::tree_edits_of(delta, path()).empty()) core_.count_tree_import();
        core_.store_merged(bytes, folding::if_due);
    }

    State apply_update(function_ref<State(State&)> mutate, std::exception_ptr& thrown) {
        indexed_state<State>& local = current().port_.local;
        const std::uint64_t token = core_.begin_update();
        bool is_delta_exact = false; // f may have changed more than it returns, or less
        const auto run = [&](State& state) {
            const crdt::footprint earlier(state, core_.self());
            State delta{};
            try {
                delta = mutate(state);
            } catch (const std::bad_alloc&) { // a mutator may have done a part
                throw;
            } catch (...) {
                thrown = std::current_exception();
            }
            is_delta_exact = earlier.explains(state, delta) && crdt::leq(delta, state);
            if (thrown) // a type without a gauge does not tell whether f has changed it
                earlier.for_each_unexplained(
                    state, delta, [&](const auto&, const auto&) { is_delta_exact = false; });
            return delta;
        };
        // This runs before the watches learn of the delta (D1).
        const auto store = [&](const State& state, State& delta) {
            // The document's own estimate may include other updates, and refused ones among them.
            if (!is_delta_exact)
                delta = crdt::difference(state,
                                         typed::value_of(*core_.values().join_without({}).state));
            if (crdt::is_bottom(delta)) return core_.store_update({}, token);
            if (thrown) std::rethrow_exception(thrown);
            core_.store_update(checked_bytes(delta), token);
        };
        try {
            return local.update(core_.self(), false, run, store, thrown).delta;
        } catch (...) {
            core_.reload(); // D1, D2
            throw;
        }
    }
    /// Throws wire::decode_error, and value_too_large for a delta that could never sync.
    std::vector<std::byte> checked_bytes(const State& delta) const {
        std::vector<std::byte> bytes = wire::encode(delta);
        State stored = read_back(bytes);
        const sync_port& port = document_.port_;
        if (!sync_admission::may_exceed_limits(port.options(), bytes.size())) return bytes;
        sync_admission::require_syncable(port, *typed::make(std::move(stored), path()),
                                         bytes.size());
        return bytes;
    }

    document<State> document_;
    store_core core_;
    live_messages live_;
    bool has_synced_ = false; ///< as a client, since the start
};

} // namespace joinery::gossip::detail
