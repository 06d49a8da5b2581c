// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <gossip/document_set.hpp>
#include <storage/key_value_backend.hpp>

#include <utility>

auto open_in(joinery::storage::key_value_backend database) {
    return joinery::gossip::document_set<joinery::crdt::g_counter>(std::move(database));
}
