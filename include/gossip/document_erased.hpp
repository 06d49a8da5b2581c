// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/store_failure.hpp"

namespace joinery::gossip {

/// A write to a document that its set has erased, or through a handle from before a `forget`.
class document_erased : public storage::store_failure {
public:
    using store_failure::store_failure;
};

} // namespace joinery::gossip
