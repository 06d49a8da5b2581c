// SPDX-License-Identifier: Apache-2.0
// Vector clocks: which of two edits happened first, or were they concurrent?
#include <joinery/crdt/lattice.hpp>
#include <joinery/crdt/version_vector.hpp>
#include <joinery/wire.hpp>

#include <iostream>
#include <string_view>

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

std::string_view relation(const crdt::version_vector& a, const crdt::version_vector& b) {
    const std::partial_ordering order = crdt::compare(a, b);
    if (std::is_lt(order)) return "happened before";
    if (std::is_gt(order)) return "happened after";
    return std::is_eq(order) ? "is the same as" : "is concurrent with";
}

int main() {
    const auto paris = crdt::replica_id::fresh();
    const auto tokyo = crdt::replica_id::fresh();
    crdt::version_vector in_paris, in_tokyo;

    in_paris.increment(paris); // each local event ticks the node's own entry
    const auto draft = in_paris;

    // A message carries its sender's clock, and the receiver merges it.
    crdt::merge(in_tokyo, wire::decode<crdt::version_vector>(wire::encode(draft)));
    in_tokyo.increment(tokyo);
    const auto review = in_tokyo;

    in_paris.increment(paris); // Paris has not seen the review
    const auto rewrite = in_paris;

    const auto resolved = crdt::join(review, rewrite); // the clock of a node that has seen both

    std::cout << "the draft " << relation(draft, review) << " the review\n"
              << "the review " << relation(review, rewrite) << " the rewrite\n"
              << "the resolution " << relation(resolved, rewrite) << " the rewrite\n";
    const bool is_right = relation(draft, review) == "happened before" &&
                          relation(review, rewrite) == "is concurrent with" &&
                          relation(resolved, rewrite) == "happened after";
    return is_right ? 0 : 1;
}
