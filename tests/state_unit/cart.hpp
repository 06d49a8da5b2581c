// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/g_set.hpp>
#include <joinery/gossip/engine.hpp>
#include <joinery/gossip/replica.hpp>
#include <joinery/gossip/stored_document.hpp>

struct cart {
    joinery::crdt::g_set<int> items;
    joinery::crdt::g_counter visits;
};

JOINERY_EXTERN_STATE(engine, cart);
JOINERY_EXTERN_STATE(replica, cart);
JOINERY_EXTERN_STATE(stored_document, cart);
JOINERY_EXTERN_STATE(document, joinery::crdt::g_counter);
