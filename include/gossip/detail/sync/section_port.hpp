// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/causal_context.hpp"
#include "../../../crdt/entries.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace joinery::gossip::detail {

class sync_part;

/// What a first sync asks of one section of a document; see sync_section. It is valid until the
/// document changes.
class section_port {
public:
    using cursor = crdt::detail::piece_cursor;

    section_port() = default;
    section_port(const section_port&) = delete;
    section_port& operator=(const section_port&) = delete;
    virtual ~section_port() = default;

    virtual std::uint32_t id() const = 0;
    virtual std::uint64_t entries() const = 0;
    virtual bool is_divisible() const = 0;
    virtual bool has_trees() const = 0;
    /// Whether its entries are blocks of texts or lists, in which no write replaces another.
    virtual bool has_sequences() const = 0;

    /// Null unless it has one causal context. Its own order is then that of the dots.
    virtual const crdt::causal_context* context() const = 0;
    /// The same in another value of the document's type.
    virtual const crdt::causal_context* context_in(const sync_part& part) const = 0;
    virtual crdt::causal_context live_among(const crdt::causal_context& dots) const = 0;
    /// Roughly the bytes of the keys and values under these dots, without a copy. It is 0 for
    /// characters, which are all small.
    virtual std::size_t weigh(const crdt::causal_context& dots) const = 0;
    /// Nothing unless it has keys in their order.
    virtual std::optional<cursor> at_last_key() const = 0;

    // The first two replace this section of `into` by a piece that cancels no dot, and return the
    // bytes of that piece.

    /// Precondition: the dots are live.
    virtual std::size_t copy_dots(const crdt::causal_context& dots, sync_part& into) const = 0;
    /// See crdt::detail::next_piece. Precondition: context() is null.
    virtual std::size_t copy_next(cursor& at, std::size_t entries, sync_part& into) const = 0;
    virtual void clear_in(sync_part& part) const = 0;
};

} // namespace joinery::gossip::detail
