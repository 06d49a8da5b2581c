// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../set_options.hpp"
#include "../stored/store_core.hpp"

#include <cstddef>
#include <memory>

namespace joinery::gossip::detail::sets {

/// Bytes that a link may have sent without credit. A peer that sends beyond it is cut off.
inline constexpr std::size_t max_window = std::size_t{256} << 10U;

/// The second argument of a document_set in a test.
struct set_setup {
    set_setup(test_seed seed) : documents(seed) {}

    document_setup documents;
    // Only the library's tests change these, and then on both sides of a link.
    std::size_t window = max_window;
    std::size_t max_queue = std::size_t{256} << 10U; ///< bytes of a link's waiting changes
    std::size_t sessions = 16; ///< of a link at a time; also the documents that may always be open
};

/// All that a set needs of its State.
struct state_type {
    struct opened {
        std::shared_ptr<void> document; ///< a stored_document
        std::shared_ptr<store_core> store;
        const void* state = nullptr; ///< lives as long as `store`
    };

    opened (*open)(storage::any_backend, const document_setup&, const sync_options&) = nullptr;
    sync_identity identity;
};

/// What a set was constructed with.
struct set_config {
    set_options options;
    set_setup setup;
    state_type type;

    /// The limits of `options`, clamped.
    sync_sizes sizes() const {
        return sync_sizes{}.common_with({options.sync.max_message, options.sync.max_entry});
    }
};

} // namespace joinery::gossip::detail::sets
