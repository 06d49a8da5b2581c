// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../storage/any_backend.hpp"
#include "../../../wire/hash.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"

#include <cstdint>
#include <exception>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// Keeps the replica id of a stored_document across starts, in a backend outside all backups.
///
/// State      that backend, until its first failure.
/// Invariant  each update gets a new token, which is stored here first. So only a record with the
///            id's last update has the same token. The token covers the birth of the cache's
///            record, so a copy of the cache matches nothing either (D5).
class id_cache {
public:
    explicit id_cache(storage::any_backend backend) : backend_(std::move(backend)) {}

    bool is_enabled() const { return static_cast<bool>(backend_); }

    /// The id that a record with this token may continue. Call it once, before renew().
    std::optional<crdt::replica_id> find(std::uint64_t token) {
        try {
            if (is_enabled() && backend_.is_locked()) {
                const auto records = backend_.read_all();
                if (backend_.syncs_names()) return find_in(records, token);
            }
        } catch (const std::exception&) { // costs only the id (D15)
        }
        backend_ = {};
        return std::nullopt;
    }

    /// The token for the next update. Nothing if the write fails: the cache may then still match an
    /// older record, so the id must not be used again. Precondition: is_enabled().
    std::optional<std::uint64_t> renew(crdt::replica_id id, std::uint64_t nonce) {
        try {
            wire::writer w;
            w.fixed64(id.value);
            w.fixed64(nonce);
            const storage::store_request write{1, storage::store_request::kind::replace,
                                               record_name, w.take()};
            const storage::store_result result = backend_.perform({&write, 1}).at(0);
            if (result.ok()) return token_of(id, nonce, result.born);
        } catch (const std::exception&) { // costs only the id (D15)
        }
        backend_ = {};
        return std::nullopt;
    }

private:
    static constexpr const char* record_name = "replica-id";

    /// Never 0, which is the token of a record whose id must not be continued.
    static std::uint64_t token_of(crdt::replica_id id, std::uint64_t nonce, std::uint64_t born) {
        return wire::mix(wire::mix(nonce, id.value), born) | 1U;
    }
    static std::optional<crdt::replica_id> find_in(std::span<const storage::stored_record> records,
                                                   std::uint64_t token) {
        for (const storage::stored_record& record : records) {
            if (record.name != record_name) continue;
            wire::reader r(record.bytes);
            const crdt::replica_id id{r.fixed64()};
            const std::uint64_t nonce = r.fixed64();
            if (r.ok() && token == token_of(id, nonce, record.born)) return id;
        }
        return std::nullopt;
    }

    storage::any_backend backend_;
};

} // namespace joinery::gossip::detail
