// SPDX-License-Identifier: Apache-2.0
#pragma once

// What extras::records and storage::sync share.

#include "../crdt/g_counter.hpp"
#include "../crdt/kept_fields.hpp"
#include "key_value.hpp"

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
    friend bool operator==(const crdt_record&, const crdt_record&) = default;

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
        if (auto made = wire::try_decode<crdt_record>(frame, allowed, why)) return std::move(*made);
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

} // namespace joinery::storage
