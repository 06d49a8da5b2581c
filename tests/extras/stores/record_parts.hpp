// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the tests of records and of sync share.

#include <crdt/or_set.hpp>
#include <extras/records.hpp>
#include <storage/key_value_wrapper.hpp>
#include <storage/sync.hpp>

#include <doctest/doctest.h>

#include <cstdlib>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace record_parts {

namespace crdt = joinery::crdt;
namespace storage = joinery::storage;

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::or_set<std::string>, items), (crdt::g_counter, visits));
    static constexpr std::string_view schema_name = "cart";
    bool operator==(const cart&) const = default;
};
using carts = joinery::extras::records<cart>;

/// Counts a visit and adds the item, if there is one. Returns the id under which it did.
inline crdt::replica_id shop(carts& in, const std::string& key, const std::string& item = {}) {
    crdt::replica_id used;
    int runs = 0;
    in.update(key, [&](cart& its, crdt::replica_id me) {
        ++runs;
        used = me;
        its.visits.increment(me);
        if (!item.empty()) its.items.add(me, item);
    });
    if (runs != 1) throw std::logic_error("the function has not run once");
    return used;
}
inline std::size_t visits(const cart& of) { return static_cast<std::size_t>(of.visits.value()); }

inline storage::outcome failure_of(const std::function<void()>& call) {
    try {
        call();
    } catch (const joinery::extras::records_error& failed) {
        return failed.outcome;
    }
    return storage::outcome::ok;
}
/// Like shop(), for a function that may run again and a call that may fail.
inline storage::outcome try_shop(carts& in, const std::string& key, const std::string& item) {
    return failure_of([&] {
        in.update(key, [&](cart& its, crdt::replica_id me) {
            its.visits.increment(me);
            its.items.add(me, item);
        });
    });
}

inline std::map<std::string, std::string> contents(storage::key_value& db,
                                                   const std::string& prefix) {
    std::map<std::string, std::string> all;
    const auto keep = [&](storage::entry& each) { all[each.key] = each.value; };
    REQUIRE(db.for_each(prefix, keep, {std::chrono::minutes(1)}).ok());
    return all;
}

/// JOINERY_OPERATIONS=10000 makes a long run.
inline std::size_t operations(std::size_t usual) {
    const char* const given = std::getenv("JOINERY_OPERATIONS");
    return given == nullptr ? usual : std::stoul(given);
}

/// Lets a test act between the read and the write of a compare-and-set, and after the write.
class meddler : public storage::key_value_wrapper {
public:
    explicit meddler(storage::key_value& db) : key_value_wrapper(db) {}

    std::function<void(const storage::write&)> before = [](const storage::write&) {};
    std::function<void(storage::apply_result&)> after = [](storage::apply_result&) {};
    bool holds_next = false; ///< the next write is `unknown`, and waits in `held`
    std::vector<storage::write> held;
    bool hides_failovers = false;
    std::size_t writes = 0, largest_call = 0;

    std::uint64_t failovers() const override { return hides_failovers ? 0 : inner().failovers(); }

private:
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        ++writes;
        largest_call = (std::max)(largest_call, batches.size());
        before(batches[0][0]);
        if (std::exchange(holds_next, false)) {
            for (const storage::batch each : batches) held.push_back(each[0]);
            return {batches.size(), {{storage::outcome::unknown, "held"}}};
        }
        auto results = inner().apply_each(batches, timeout);
        for (auto& each : results) after(each);
        return results;
    }
};

} // namespace record_parts
