// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/crdt/g_counter.hpp>
#include <joinery/gossip/engine.hpp>

using visits = joinery::gossip::engine<joinery::crdt::g_counter>;

/// An engine that has counted three visits in one update.
visits three_visits();
