// SPDX-License-Identifier: Apache-2.0
// DOCUMENT is document or stored_document, whose constraint alone would not name the cause.
#include <crdt/g_counter.hpp>
#include <gossip/stored_document.hpp>

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (joinery::crdt::g_counter, visits), (int, rank));
    bool operator==(const page&) const = default;
};

using checked = joinery::gossip::DOCUMENT<joinery::crdt::checked_lattice<page>>;
