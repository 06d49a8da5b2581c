// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"

#include <crdt/or_set.hpp>
#include <extras/records.hpp>
#include <testing/memory_store.hpp>

namespace joinery::bench {
namespace record_churn {

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::or_set<std::string>, items), (crdt::g_counter, visits));
    static constexpr std::string_view schema_name = "cart";
    bool operator==(const cart&) const = default;
};
using carts = extras::records<cart>;

inline void shop(cart& its, crdt::replica_id me) {
    its.items.add(me, "milk");
    its.visits.increment(me);
}

/// A new handle stands for a new process.
inline double bytes_after(int processes, const extras::records_options& how) {
    testing::memory_store db;
    for (int i = 0; i < processes; ++i) carts(db, "", how).update("anna", shop);
    return static_cast<double>(db.get("anna").value->size());
}

} // namespace record_churn

inline void records_rows(rows& out) {
    using namespace record_churn;
    const std::string size = "a record after 10,000 processes, only_store";
    if (out.wanted(size))
        out.figure(size, "B", bytes_after(10'000, {.only_store = true}), {250, 250});
    const std::string plain = "a record after 1,000 processes, default";
    if (out.wanted(plain)) out.plain(plain, "B", bytes_after(1000, {}));

    const std::string time = "update of a record in memory, only_store over default";
    if (!out.wanted(time)) return;
    testing::memory_store db;
    carts shared(db, "a/", {.only_store = true}), own(db, "b/");
    group both;
    const timing& with = both.loop("only_store", 1, [&] { shared.update("anna", shop); });
    const timing& without = both.loop("default", 1, [&] { own.update("anna", shop); });
    both.run();
    out.times(time, with, without, {1.05, 1});
}

} // namespace joinery::bench
