// SPDX-License-Identifier: Apache-2.0
// Sets and maps as a field of a struct. The struct is what is encoded and merged.
#include "collection_run.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/struct.hpp>

#include <cstdint>
#include <string>

namespace joinery::bench::driver {
namespace {

template <class Collection>
struct document {
    BOOST_HANA_DEFINE_STRUCT(document, (Collection, entries), (crdt::g_counter, visits));
    bool operator==(const document&) const = default;
};

template <class Type>
struct in_struct {
    using key = typename Type::key;
    using state = document<typename Type::state>;

    static state change(state& whole, crdt::replica_id self, const operation<key>& what) {
        return {Type::change(whole.entries, self, what), {}};
    }
    static void merge(state& into, const state& other) { crdt::merge(into, other); }
    static bool contains(const state& whole, const key& wanted) {
        return Type::contains(whole.entries, wanted);
    }
    static std::uint64_t digest_of(const state& whole) { return Type::digest_of(whole.entries); }
};

const registration structs("struct", run_collection<std::string, in_struct>);

} // namespace
} // namespace joinery::bench::driver
