// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/kept_fields.hpp"
#include "../sync/port.hpp"

#include <cstddef>
#include <vector>

namespace joinery::gossip::detail {

/// Of a stored state or delta. The nested form follows.
inline constexpr std::size_t value_header_size = 7;

/// A stored_value of any type.
struct record_value {
    sync_part::pointer state;
    crdt::kept_fields kept = {};
};

/// What a store_core asks of its document: all that needs the state's type.
class store_port {
public:
    virtual ~store_port() = default;

    virtual sync_port& document_port() = 0;
    virtual server_ids& servers() = 0;
    /// Replaces the state, by one that may lack some of it.
    virtual void assign(sync_part::pointer state) = 0;
    virtual void call_watches() = 0;
    virtual bool is_watched() const = 0;
    virtual bool is_empty() const = 0;

    /// Throws wire::decode_error.
    virtual record_value decode(bytes_view stored) const = 0;
    /// The same, joined into a value. Returns whether it has kept fields.
    virtual bool merge_into(record_value& all, bytes_view stored) const = 0;
    virtual std::vector<std::byte> encode(const sync_part& value,
                                          const crdt::kept_fields& kept) const = 0;
    /// The same for the document's state.
    virtual std::vector<std::byte> encode_state(const crdt::kept_fields& kept) const = 0;
    virtual std::size_t state_bytes() const = 0;
};

} // namespace joinery::gossip::detail
