// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/keyed_state.hpp"
#include "detail/rocksdb_store.hpp"

#include <cstddef>
#include <filesystem>
#include <memory>
#include <stdexcept>

// Needs RocksDB, 7.8 or newer (Debian: librocksdb-dev), and the library rocksdb.

namespace joinery::extras {

struct rocksdb_state_options {
    /// For RocksDB's write buffers, indexes, filters and cache together; at least 8 MiB.
    std::size_t memory_bytes = std::size_t{256} << 20U;
};

/// The local store of a stream::keyed_state that exceeds memory:
///
///     stream::keyed_state state(extras::rocksdb_state("scratch"));
///
/// The folder is scratch space, which is emptied at each start and end. It must be new, empty, or
/// one that this function has used, and each state needs its own. Throws stream::keyed_state_error
/// otherwise, and if the disk fails.
inline auto rocksdb_state(const std::filesystem::path& folder,
                          const rocksdb_state_options& options = {}) {
    if (options.memory_bytes < std::size_t{8} << 20U)
        throw std::invalid_argument("rocksdb_state: memory_bytes is at least 8 MiB");
    return std::make_unique<detail::rocksdb_store>(folder, options.memory_bytes);
}

} // namespace joinery::extras
