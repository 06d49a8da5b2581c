// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../datagram/layout.hpp"

#include <cstdint>
#include <string_view>

namespace joinery::gossip::detail::sets {

using link_id = std::uint64_t;

/// Stands for the app in the place of a link.
inline constexpr link_id no_link = 0;

/// Something that a set has stored, and that its links may have to pass on (rule S12).
struct document_change {
    enum class kind : std::uint8_t {
        update,    ///< by the app
        news,      ///< from a link, or from the app's `merge`
        accepted,  ///< a server has taken an update
        unsettled, ///< a server has not taken an update whole, or an import has begun
        replaced,  ///< by a discard, an erasure or a `forget`, or on the disk
    };

    std::string_view name;
    kind what = kind::replaced;
    link_id origin = no_link;
    bytes_view delta = {}; ///< in its nested form; empty if none describes the change
};

class change_listener {
public:
    virtual ~change_listener() = default;

    /// It must not use the document.
    virtual void on_change(const document_change& change) noexcept = 0;
};

} // namespace joinery::gossip::detail::sets
