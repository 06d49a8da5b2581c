// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/limits.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace joinery::gossip {

/// The settings of a document. Of max_message and max_entry, a session uses the smaller value of
/// both sides.
struct sync_options {
    /// Keys the hashes of entries, and must be the same on both sides. Every client has it, so it
    /// authenticates nobody: never use the secret of a cluster.
    std::string hash_key = {};
    /// Bytes of a message; a value outside 8 KiB to 16 MiB is clamped. Only a single large entry
    /// makes a session's message longer. One of over max_message + max_entry is refused unread.
    std::size_t max_message = std::size_t{128} << 10U;
    /// Encoded bytes of one entry: a key with all its concurrent values, a block of 64 elements of
    /// a list or log, or a whole causal_counter, which grows until compact(). `limits` apply too.
    std::size_t max_entry = std::size_t{256} << 10U;
    /// Encoded bytes up to which peers may grow the causal contexts of all fields together.
    std::size_t max_context = std::size_t{8} << 20U;
    /// Depth of a position in a text or list; each of its elements costs time in proportion. It
    /// grows by one with each insertion inside the previous one, as in "((()))".
    std::size_t max_nesting = 1024;
    /// A session fails after so many replies, so that no server can keep it going for ever.
    std::size_t max_replies = 100'000;
    /// For decoding. The entries of one message share max_memory, times the factor by which
    /// max_message or max_entry exceeds its default. Its dots may take as much again.
    wire::limits limits = {.max_memory = std::size_t{64} << 20U};
    /// Unless it is 0, the document goes by this id in place of one that it has drawn or adopted.
    /// Give it to all servers of one document, or to a server that has lost its folder. Never give
    /// two documents the same. With a hash_key it is ignored.
    std::uint64_t server_id = 0;
};

} // namespace joinery::gossip
