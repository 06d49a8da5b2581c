// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/function_ref.hpp"
#include "messages.hpp"
#include "port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

// How a client tells whether a reply is from its server: rules Y15 and Y16.
namespace joinery::gossip::detail {

/// The document's dots, or a sample from all over them if they are many.
inline sync_blob origin_of(const sync_port& port) {
    constexpr std::size_t piece_bytes = 128;
    constexpr std::size_t max_pieces = 16;
    constexpr std::size_t max_bytes = 4096; // half of the smallest max_message

    containers::column<sync_part::pointer> pieces;
    port.context()->split(piece_bytes,
                          [&](sync_part::pointer piece) { pieces.push_back(std::move(piece)); });
    const sync_part::pointer sample = port.bottom();
    const std::size_t count = (std::min)(pieces.size(), max_pieces);
    for (std::size_t i = 0; i < count; ++i) sample->merge(*pieces[i * pieces.size() / count]);
    return sample->bytes() <= max_bytes ? sample->encode() : sync_blob{};
}

/// Whether the origin has dots, and the document has seen all of them.
inline bool descends_from(const sync_port& port, const sync_blob& origin) {
    bool knows_all = false;
    sync_guarded([&] {
        const sync_port::decoded read = port.decode(origin, origin.size());
        const sync_part::pointer dots = read.value->dots();
        knows_all = read.outcome == sync_outcome::ok && !dots->is_bottom() &&
                    dots->without(*port.context())->is_bottom();
    });
    return knows_all;
}

enum class server_verdict : std::uint8_t {
    proceed,
    repeat, ///< the right server has refused the request, which was tagged with another of its ids
    mismatch,
};

/// Makes an id the document's server_ids::adopted. It may throw if it cannot store that.
using sync_adopt = containers::function_ref<void(std::uint64_t id)>;

inline server_verdict check_server(const sync_port& port, const sync_reply& reply,
                                   sync_adopt adopt) {
    const auto& [id, former, origin] = reply.server;
    if (id == 0 || !port.uses_server_ids()) return server_verdict::proceed;
    if (const std::uint64_t expected = port.servers().adopted; id != expected) {
        if (expected != 0 && former != expected && !descends_from(port, origin))
            return server_verdict::mismatch;
        // Peers whose syncs have crossed have each gone by the other's id. The lower one wins.
        const bool has_crossed = former == expected && port.servers().is_former(id);
        if (!has_crossed || id < expected) adopt(id);
    }
    return reply.outcome == sync_outcome::other_hash_key ? server_verdict::repeat
                                                         : server_verdict::proceed;
}

} // namespace joinery::gossip::detail
