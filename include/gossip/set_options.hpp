// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sync_options.hpp"

#include <cstddef>

namespace joinery::gossip {

/// The settings of a document_set.
struct set_options {
    /// For each document. Its hash_key is its name, so give none. A server_id is that of the set.
    sync_options sync = {};
    /// Documents that are not in use close while the records of the open ones have more bytes.
    /// Each counts as at least 16 KiB, and 16 may always stay open. A document takes about four
    /// times its record in memory.
    std::size_t cache_bytes = std::size_t{8} << 20U;
};

} // namespace joinery::gossip
