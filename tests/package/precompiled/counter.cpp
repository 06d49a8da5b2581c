// SPDX-License-Identifier: Apache-2.0
#include <joinery/crdt/g_counter.hpp>
#include <joinery/gossip/engine.hpp>
#include <joinery/stream/checkpointer.hpp>
#include <joinery/stream/worker.hpp>
#ifdef ASIO_STANDALONE
#include <joinery/extras/shared_checkpointer.hpp>
#endif

extern "C" {
#include "amount.h"
}

int main() {
    joinery::crdt::g_counter count;
    count.increment({}, amount);
    return count.value() == 3 ? 0 : 1;
}
