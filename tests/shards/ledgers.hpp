// SPDX-License-Identifier: Apache-2.0
#pragma once

// The program of the tests that look into a node: its commands say when and where they run.

#include "machine.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_set.hpp>
#include <shards.hpp>
#include <shards/detail/node_core.ipp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

namespace ledgers {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace shards = joinery::shards;
namespace wire = joinery::wire;
namespace detail = joinery::shards::detail;
using shard_tests::disk;

struct ledger {
    BOOST_HANA_DEFINE_STRUCT(ledger, (crdt::g_counter, count), (crdt::g_set<std::uint32_t>, notes));
    static constexpr std::string_view schema_name = "ledger";
    bool operator==(const ledger&) const = default;
};

/// Called with the number of each call that runs, and the id that it runs under.
inline std::function<void(std::uint32_t, crdt::replica_id)> on_run;

/// Changes nothing if the note is there and it does not count.
template <bool Repeatable>
struct basic_post {
    BOOST_HANA_DEFINE_STRUCT(basic_post, (std::uint32_t, call), (std::uint32_t, note),
                             (bool, counts));
    static constexpr std::string_view schema_name = Repeatable ? "repeatable_post" : "post";
    static constexpr bool repeatable = Repeatable;
    void operator()(gossip::changes<ledger>& change) const {
        change(&ledger::notes, [&](auto& notes, auto me) {
            if (on_run) on_run(call, me);
            return notes.add(me, note);
        });
        if (counts) change(&ledger::count, [](auto& sum, auto me) { return sum.increment(me); });
    }
};
using post = basic_post<false>;
using repeatable_post = basic_post<true>;
using ledger_node = shards::node<ledger, post, repeatable_post>;

// An explicit instantiation may name a private member.
inline detail::node_core_impl& core_of(ledger_node& node);
template <auto Member>
struct opener {
    friend detail::node_core_impl& core_of(ledger_node& node) {
        return static_cast<detail::node_core_impl&>(*(node.*Member));
    }
};
template struct opener<&ledger_node::core_>;

/// Whether the copy has the note in that space, or its tombstone. Note 0 is the tombstone.
inline bool has(detail::copy& in, std::string_view space, std::uint32_t note) {
    const detail::space* found = in.find(space);
    if (found == nullptr) return false;
    return !found->state || detail::typed_value<ledger>::of(*found->state).notes.contains(note);
}

/// The copies that a start would find on a disk. Throws as that would.
struct restored {
    restored(const disk& from, const shards::options& chosen)
        : env{chosen,
              {static_cast<std::uint32_t>(chosen.shards),
               static_cast<std::uint32_t>(chosen.replicas), wire::type_id<ledger>()},
              std::make_unique<
                  detail::typed_schema<ledger, shards::census, post, repeatable_post>>(),
              gossip::random(1)} {
        const detail::replay done(env, store, from.read_all());
    }

    detail::environment env;
    detail::store store{env, detail::bytes_of("the key of the hash tables")};
};

} // namespace ledgers
