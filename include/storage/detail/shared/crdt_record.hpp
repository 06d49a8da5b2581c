// SPDX-License-Identifier: Apache-2.0
#pragma once

// What extras::records and storage::sync share.

#include "../../../crdt/g_counter.hpp"
#include "../../../crdt/kept_fields.hpp"
#include "../../key_value.hpp"

#include <array>

namespace joinery::storage {

/// A CRDT as the value of a key; see docs/internals/store-formats.md.
template <class T>
struct crdt_record {
    static constexpr std::string_view schema_name = "record";
    using schema_parameters = std::tuple<crdt::checked_lattice<T>>;

    crdt::g_counter updates{}; ///< n for an id: the state has its first n updates
    T state{};
    crdt::kept_fields kept{};

    void write(wire::writer& w) const {
        wire::put(w, updates);
        kept.write_state(w, state);
    }
    void read(wire::reader& r) {
        wire::get(r, updates);
        kept.read_state(r, state);
    }
    friend bool operator==(const crdt_record& a, const crdt_record& b) {
        return a.updates == b.updates && crdt::equal(a.state, b.state) && a.kept == b.kept;
    }

    /// Throws store_error, which names the key. An absent value is the empty record.
    static crdt_record decode(const std::string& key, std::optional<std::string_view> value,
                              const wire::limits& allowed) {
        using enum store_error::cause;
        if (!value) return {};
        const auto all = std::as_bytes(std::span(*value));
        const auto frame = all.first(all.size() < 8 ? 0 : all.size() - 8);
        if (wire::reader(all.subspan(frame.size())).fixed64() != wire::content_hash64(frame))
            throw store_error(corrupt, "record " + key +
                                           ": it is encrypted, compressed, damaged, or no record");
        wire::error why;
        if (auto made = wire::detail::try_decode_stored<crdt_record>(frame, allowed, why))
            return std::move(*made);
        const bool is_limit = why.code >= wire::errc::too_many && why.code <= wire::errc::too_deep;
        throw store_error(is_limit ? too_large : corrupt,
                          "record " + key + ": " + wire::decode_error(why).what());
    }
    /// Throws what decode() would, so that nothing unreadable is written.
    std::string encode(const std::string& key, const wire::limits& allowed) const {
        wire::writer w;
        w.raw(wire::encode(*this));
        w.fixed64(wire::content_hash64(w.bytes()));
        std::string value(reinterpret_cast<const char*>(w.bytes().data()), w.size());
        decode(key, value, allowed);
        return value;
    }
};

/// One read and one compare-and-set for all keys whose result is not `ok` yet. next(i, seen) gives
/// the write of key i, if it needs one. A result that is `unknown` only gives way to `ok`. Returns
/// the worst answer of this round.
template <class Timeout, class Next>
status update_round(key_value& db, std::span<const std::string> keys, std::span<status> results,
                    Timeout timeout, Next next) {
    status worst{outcome::ok};
    const auto note = [&](std::size_t i, status now) {
        if (now.outcome == outcome::conflict) now.reason = "other writers came first";
        if (now.ok() || results[i].outcome != outcome::unknown) results[i] = now;
        if (now.outcome > worst.outcome) worst = now;
    };
    std::vector<std::string> open;
    for (std::size_t i = 0; i < keys.size(); ++i)
        if (!results[i].ok()) open.push_back(keys[i]);
    const auto reads = db.get_each(open, {timeout()});
    std::vector<std::pair<std::size_t, write>> writes;
    for (std::size_t i = 0, n = 0; i < keys.size(); ++i) {
        if (results[i].ok()) continue;
        const get_result& seen = reads[n++];
        if (auto made = seen.ok() ? std::optional(next(i, seen)) : std::nullopt)
            writes.emplace_back(i, std::move(*made));
        else
            note(i, seen);
    }
    std::vector<batch> batches;
    for (const auto& each : writes) batches.emplace_back(&each.second, 1);
    const auto answers = db.apply_each(batches, timeout());
    for (std::size_t n = 0; n < writes.size(); ++n) note(writes[n].first, answers[n]);
    return worst;
}

namespace detail {

/// The id of all writers with `only_store`. It and its receipts are slots of crdt_record::updates.
inline crdt::replica_id shared_id() {
    static const auto id = crdt::replica_id::of("records", 0);
    return id;
}

template <class T>
bool mentions_shared_id(const T& delta) {
    wire::writer all, id;
    wire::put(all, delta);
    wire::put(id, shared_id());
    return !std::ranges::search(all.bytes(), id.bytes()).empty();
}

/// Identifies one write under the shared id, and so all that came before it.
///
/// Invariant  each attempt has a new nonce: a retry may follow a failover, in another history.
struct receipt {
    static constexpr std::uint64_t ring_size = 8;

    std::uint64_t number = 0; ///< of the update; 0: there was none
    std::uint64_t nonce = 0;

    static receipt latest(const crdt::g_counter& updates) {
        const std::uint64_t count = updates.slot(shared_id());
        return {count, updates.slot(slot_of(count))};
    }
    /// Counts an update, whose receipt replaces the oldest.
    static receipt append(crdt::g_counter& updates, std::uint64_t random) {
        updates.increment(shared_id());
        const receipt oldest = latest(updates);
        const crdt::replica_id slot = slot_of(oldest.number);
        updates = updates.difference(crdt::g_counter().increment(slot, oldest.nonce)); // erases it
        updates.increment(slot, std::max<std::uint64_t>(random >> 1U, 1));
        return latest(updates);
    }

    bool is_in(const crdt::g_counter& updates) const {
        return number == 0 || updates.slot(slot_of(number)) == nonce;
    }
    /// The ring has wrapped around, so the absence of this receipt proves nothing.
    bool has_expired(const crdt::g_counter& updates) const {
        return latest(updates).number >= number + ring_size;
    }
    friend bool operator==(const receipt&, const receipt&) = default;

private:
    static crdt::replica_id slot_of(std::uint64_t update) {
        static const auto ring = [] {
            std::array<crdt::replica_id, ring_size> ids;
            for (std::size_t i = 0; i < ring_size; ++i)
                ids[i] = crdt::replica_id::of("records", 1 + i);
            return ids;
        }();
        return ring[update % ring_size];
    }
};

/// Two such records may use one dot for two events, and must not be merged.
inline bool histories_differ(const crdt::g_counter& a, const crdt::g_counter& b) {
    const receipt ours = receipt::latest(a), theirs = receipt::latest(b);
    return ours.number != 0 && theirs.number != 0 && ours != theirs;
}

} // namespace detail
} // namespace joinery::storage
