// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <crdt/undo_history.hpp>

joinery::crdt::undo_history<joinery::crdt::g_counter> history;
