// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "entry.hpp"

#include <cstddef>
#include <span>

namespace joinery::gossip::detail {

/// Learns what a store_core writes, before any watch does. It must not use that store.
class store_observer {
public:
    virtual ~store_observer() = default;

    /// Comes before a `merged` entry is written. If it throws, that is not written.
    virtual void before_merge() = 0;
    /// `sent` comes for each update, with its delta, which is empty if the update was folded.
    virtual void on_stored(document_entry::kind what,
                           std::span<const std::byte> value) noexcept = 0;
    virtual void on_discard() noexcept = 0;
};

} // namespace joinery::gossip::detail
