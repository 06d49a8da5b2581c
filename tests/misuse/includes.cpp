// SPDX-License-Identifier: Apache-2.0
// One type brings the macro for a struct of it.
#include <crdt/g_set.hpp>

struct tags {
    BOOST_HANA_DEFINE_STRUCT(tags, (joinery::crdt::g_set<int>, all));
};

#include <coordination.hpp>
#include <joinery.hpp>
#include <shards.hpp>
#include <shards/stored_member.hpp>
#include <stream/aggregate.hpp>

#ifdef CEREAL_ARCHIVES_JSON_HPP_
#error "newer compilers refuse RapidJSON, so only the JSON headers may include it"
#endif
