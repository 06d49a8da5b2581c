// SPDX-License-Identifier: Apache-2.0
#include "cart.hpp"

JOINERY_COMPILE_STATE(engine, cart);
JOINERY_COMPILE_STATE(replica, cart);
JOINERY_COMPILE_STATE(stored_document, cart);
JOINERY_COMPILE_STATE(document, joinery::crdt::g_counter);
