// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/records.hpp"
#include "../storage/store_failure.hpp"
#include "../wire/hash.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream {

using storage::is_record_name;
using storage::store_failure;
using storage::store_in_use;

/// What a worker needs of durable memory: objects by digest (chunks, leaves, whole checkpoints) and
/// records by name (its lease, the certificate it can restore).
///
///     put, save   durable when they return, at once or not at all; a record is replaced. After a
///                 failure the old record is there or the new one, and load tells which: what it
///                 returns is durable.
///     get, load   exactly the bytes that were put or saved, or nothing: missing, torn or damaged
///                 is one thing. The digest is the caller's name for the bytes; it is not checked.
///     erase       of what is not there is fine; it needs no room
///     digests     of the objects, ascending, damaged ones included
///
/// A store may also have put_missing(names, bytes_of), see directory_store: an archive writes many
/// objects, and a sync for each takes long.
///
/// All may throw store_failure: load, above all, where it cannot tell what is there.
/// testing/store_suite.hpp checks a store, and testing/store_crash.hpp kills processes that use
/// it. The library itself opens no file; see stream/directory_store.hpp for the store that comes
/// with it.
template <class S>
concept store = requires(S& s, const S& c, const wire::digest& name_of, std::string_view name,
                         std::span<const std::byte> bytes) {
    s.put(name_of, bytes);
    { c.get(name_of) } -> std::same_as<std::optional<std::vector<std::byte>>>;
    { c.contains(name_of) } -> std::same_as<bool>;
    { c.digests() } -> std::same_as<std::vector<wire::digest>>;
    s.erase(name_of);
    s.save(name, bytes);
    { c.load(name) } -> std::same_as<std::optional<std::vector<std::byte>>>;
};

/// A store that also tells a record that is damaged from one that never was:
///
///     has_record  whether there is a record of that name, readable or not
template <class S>
concept recording_store = store<S> && requires(const S& c, std::string_view name) {
    { c.has_record(name) } -> std::same_as<bool>;
};

} // namespace joinery::stream
