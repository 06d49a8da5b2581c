// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/hex.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "../wire/random_seed.hpp"

#include <array>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::crdt {

/// One incarnation of one named replica, as 64 bits.
///
/// Invariant  a process that cannot prove that its state is the newest it ever had takes a new
///            incarnation, so no dot is ever minted for two different events.
/// Source     riak_kv#679: a name alone as identity loses data after every restored backup.
struct replica_id {
    static constexpr std::string_view schema_name = "replica_id";

    std::uint64_t value = 0;

    /// An id that nobody has used. Take one for each writer, at each start.
    static replica_id fresh() { return {wire::random_seed()}; }

    /// The same id for the same arguments, as a test or a replay needs. A program that writes other
    /// updates under it in another run loses some of them.
    static replica_id of(std::string_view name, std::uint64_t incarnation) {
        // Handlers ask for their key group's id for each record, so short names need no writer.
        constexpr std::size_t max_short_name = 23;
        if (name.size() <= max_short_name) {
            std::array<char, 1 + max_short_name + 8> text{static_cast<char>(name.size())};
            const std::size_t end = 1 + name.copy(&text[1], name.size());
            const auto bytes = std::as_writable_bytes(std::span(text)).first(end + 8);
            wire::detail::store_le(&bytes[end], incarnation);
            return {wire::content_hash64(bytes)};
        }
        wire::writer w;
        wire::put(w, std::string(name));
        w.fixed64(incarnation);
        return {wire::content_hash64(w.bytes())};
    }

    void write(wire::writer& w) const { w.fixed64(value); }
    void read(wire::reader& r) { value = r.fixed64(); }

    friend auto operator<=>(const replica_id&, const replica_id&) = default;
};

/// 16 hexadecimal digits. A template, as is std::hash below, so that what a program has written for
/// itself goes first.
template <std::same_as<replica_id> Id>
std::string to_string(Id id) {
    return containers::to_hex(id.value);
}
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, replica_id id) {
    return out << to_string(id).c_str();
}

/// What a replica keeps durable so that no dot is minted twice. It must lie outside all backups:
/// restored together with the state, it hides that writes were forgotten.
///
/// State      incarnation; whether it stopped cleanly; the last dot it minted, or a count of saves.
/// Invariant  written with clean == false before the first dot. With clean == true, a stored state
///            that has reached last_dot has all dots that others may have seen.
struct lease {
    static constexpr std::string_view schema_name = "lease";

    std::uint64_t incarnation = 0;
    bool clean = false;
    std::uint64_t last_dot = 0;

    void write(wire::writer& w) const {
        w.fixed64(incarnation);
        wire::put(w, clean);
        w.varint(last_dot);
    }
    void read(wire::reader& r) {
        incarnation = r.fixed64();
        wire::get(r, clean);
        last_dot = r.varint();
    }

    friend bool operator==(const lease&, const lease&) = default;
};

/// The incarnation to start under: the leased one after a clean stop with a state at least as new,
/// and otherwise a new one. Take `random` from wire::random_seed, so that two starts from one image
/// of a machine differ.
inline std::uint64_t next_incarnation(const std::optional<lease>& found,
                                      std::uint64_t last_dot_of_state, std::uint64_t random) {
    if (!found) return random;
    if (found->clean && last_dot_of_state >= found->last_dot) return found->incarnation;
    return found->incarnation + 1 + random;
}

} // namespace joinery::crdt

template <std::same_as<joinery::crdt::replica_id> Id>
struct std::hash<Id> {
    std::size_t operator()(Id id) const noexcept { return std::hash<std::uint64_t>{}(id.value); }
};
