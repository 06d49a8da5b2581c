// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/kept_fields.hpp"
#include "../../../crdt/replica_id.hpp"
#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"
#include "numbered.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace joinery::gossip::detail {

/// What a replica's snapshot holds before the state.
struct snapshot_head {
    std::string name;           ///< of the replica
    crdt::replica_id id;        ///< that it writes under
    std::uint64_t run = 0;      ///< the greatest incarnation that its engines had
    std::uint64_t log = 0;      ///< the log that goes on from here,
    std::uint64_t log_born = 0; ///< and when that file was born
    /// Their updates have moved to a new id, and would count twice if they were read.
    std::set<std::uint64_t> moved_logs{};

    void write(wire::writer& w) const {
        wire::put(w, name);
        id.write(w);
        w.fixed64(run);
        w.fixed64(log);
        w.fixed64(log_born);
        wire::put(w, moved_logs);
    }
    void read(wire::reader& r) {
        wire::get(r, name);
        id.read(r);
        run = r.fixed64();
        log = r.fixed64();
        log_born = r.fixed64();
        wire::get(r, moved_logs);
    }
};

/// What a replica's snapshot holds, before the digest of all its bytes.
template <class State>
struct replica_image : snapshot_head {
    static constexpr std::string_view schema_name = "replica_snapshot";
    using schema_parameters = std::tuple<State>;

    numbered<State> content{};
    crdt::kept_fields kept{};

    void write(wire::writer& w) const {
        snapshot_head::write(w);
        kept.write_state(w, content);
    }
    void read(wire::reader& r) {
        snapshot_head::read(r);
        kept.read_state(r, content);
    }

    std::vector<std::byte> encoded() const {
        auto bytes = wire::encode(*this);
        wire::writer w(std::move(bytes));
        wire::content_digest(w.bytes()).write(w);
        return w.take();
    }
    /// Nothing if the bytes are damaged. Throws wire::decode_error if they are whole and this
    /// program cannot take what they hold.
    static std::optional<replica_image> decoded(std::span<const std::byte> bytes,
                                                const wire::limits& allowed) {
        static constexpr std::size_t digest_bytes = 16;
        if (bytes.size() < digest_bytes) return std::nullopt;
        wire::digest told;
        wire::reader r(bytes.last(digest_bytes));
        told.read(r);
        bytes = bytes.first(bytes.size() - digest_bytes);
        if (wire::content_digest(bytes) != told) return std::nullopt;
        return wire::detail::decode_stored<replica_image>(bytes, allowed);
    }
};

/// The entry `start` of a log.
struct log_start {
    crdt::replica_id id;
    std::uint64_t run = 0;
    std::vector<std::byte> encoded() const {
        wire::writer w;
        id.write(w);
        w.fixed64(run);
        return w.take();
    }
    void read(wire::reader& r) {
        id.read(r);
        run = r.fixed64();
    }
};

/// The id in a snapshot whose state is in its log. Nothing is ever written under it.
inline crdt::replica_id provisional_id(const std::string& name, std::uint64_t log) {
    return crdt::replica_id::of(name, log);
}

} // namespace joinery::gossip::detail
