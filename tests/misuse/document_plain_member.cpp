// SPDX-License-Identifier: Apache-2.0
// DOCUMENT is document or stored_document.
#include <crdt/g_counter.hpp>
#include <gossip/stored_document.hpp>

struct page {
    joinery::crdt::g_counter visits;
    int rank;
};

static_assert(sizeof(joinery::gossip::DOCUMENT<page>) != 0);
