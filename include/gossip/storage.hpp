// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/records.hpp"

namespace joinery::gossip {

// What a replica asks of its storage, and what it finds there when it starts.
using storage::store_request;
using storage::stored_record;

} // namespace joinery::gossip
