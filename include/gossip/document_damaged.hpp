// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/store_failure.hpp"

namespace joinery::gossip {

/// The record of a stored_document fails its checksums, and has been left as it is. To recover,
/// open it with stored_document::salvage, and sync.
class document_damaged : public storage::store_failure {
public:
    using store_failure::store_failure;
};

} // namespace joinery::gossip
