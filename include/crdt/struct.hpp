// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/codec.hpp"
#include "entries.hpp"
#include "lattice.hpp"

namespace joinery::crdt {

/// A struct of lattices is a lattice: the product, field by field.
///
///     struct cart {
///         crdt::or_set<std::string> items;
///         crdt::g_counter visits;
///     };
///
/// merge, leq, difference, equal, entries and the encoding are all derived. A field is known on the
/// wire by a hash of its name, so fields may be added and reordered, but not renamed.
///
/// The struct is an aggregate: its fields are public, and it has no constructor. Any other class
/// names its fields with BOOST_HANA_DEFINE_STRUCT. Both forms have the same bytes.
/// No field may have an initial value, since the default state must be the least one. Engines,
/// replicas and documents throw std::invalid_argument for such a state.
template <class S>
concept crdt_struct = wire::reflected<S> && join_semilattice<S>;

} // namespace joinery::crdt
