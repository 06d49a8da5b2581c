// SPDX-License-Identifier: Apache-2.0
#include "record_parts.hpp"

#include <extras/pool.hpp>
#include <testing/memory_store.hpp>

#include <set>
#include <thread>

namespace records_churn_test {

using namespace record_parts;
using namespace std::chrono_literals;
namespace extras = joinery::extras;
using joinery::testing::memory_store;
using storage::outcome;
using fault = memory_store::fault;

namespace {

struct world {
    memory_store db, former{2};
    meddler link{db};
    carts shared{link, "", {.timeout = 1h, .only_store = true}}, own{link, "", {.timeout = 1h}};

    /// Each update comes from a new handle.
    void others_add(const std::string& item, std::size_t times = 1) {
        for (std::size_t i = 0; i < times; ++i) {
            carts other(db, "", {.only_store = true});
            shop(other, "a", item);
        }
    }
    void before_write(std::size_t number, const std::function<void()>& act) {
        link.before = [this, number, act](auto&) {
            if (link.writes == number) act();
        };
    }
    /// The first write gets no reply, and `act` runs before the retry.
    void lose_first(fault what, const std::function<void()>& act) {
        before_write(1, [this, what] { db.inject(what); });
        link.after = [this, act](auto&) {
            if (link.writes == 1) act();
        };
    }
    std::string stored() { return db.get("a").value.value(); }
};

/// Acts once, when the next read has its result.
struct slow_reader : storage::key_value_wrapper {
    explicit slow_reader(storage::key_value& db) : key_value_wrapper(db) {}

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        auto found = inner().get_each(keys, how);
        if (meanwhile) std::exchange(meanwhile, {})();
        return found;
    }
    std::function<void()> meanwhile;
};

} // namespace

TEST_CASE_FIXTURE(world, "only_store: a record does not grow with its writers (rule G10)") {
    const auto id = shop(own, "a");
    others_add("milk", 50);
    CHECK(stored().size() < 250);
    CHECK(shop(own, "a") == id);

    before_write(3, [&] { others_add("tea"); });
    CHECK(try_shop(shared, "a", "rice") == outcome::ok);
    CHECK(visits(own.read("a")) == 54);
    CHECK(own.read("a").items.size() == 3);

    const std::string before = stored();
    shared.update("a", [](cart& its, auto) { its = {}; }); // no inflation, so no change
    CHECK(stored() == before);
}

TEST_CASE("only_store: the stored receipts") {
    crdt::g_counter updates, expected;
    for (std::uint64_t n = 1; n <= 11; ++n) {
        storage::detail::receipt::append(updates, 2 * (100 - n));
        expected.increment(crdt::replica_id::of("records", 0));
        if (n > 3) expected.increment(crdt::replica_id::of("records", 1 + n % 8), 100 - n);
    }
    CHECK(updates == expected);
}

TEST_CASE("only_store: a receipt settles a lost reply for eight updates (rule G11)") {
    for (const bool has_applied : {false, true})
        for (std::size_t later = 0; later <= 10; ++later) {
            CAPTURE(has_applied);
            CAPTURE(later);
            world at;
            at.lose_first(has_applied ? fault::lost_reply : fault::lost_request,
                          [&] { at.others_add("tea", later); });
            const bool is_settled = later <= (has_applied ? 7U : 8U);
            CHECK(try_shop(at.shared, "a", "milk") ==
                  (is_settled ? outcome::ok : outcome::unknown));
            CHECK(visits(at.own.read("a")) == later + (has_applied || is_settled ? 1U : 0U));
        }
}

TEST_CASE_FIXTURE(world, "only_store: a retried update counts once (rule G11)") {
    std::size_t others = 0;
    SUBCASE("its first write lands just before the second") {
        link.holds_next = true;
        before_write(2, [&] { CHECK(db.apply(link.held).ok()); });
    }
    SUBCASE("a failover loses the receipt that it has read") {
        db.pause_replication();
        link.before = [&](auto&) {
            if (link.writes == 1) db.inject(fault::lost_reply);
            if (link.writes == 2) db.fail_over();
        };
    }
    SUBCASE("a conflict needs no receipt") {
        others = 20;
        before_write(1, [&] { others_add("tea", others); });
    }
    CHECK(try_shop(shared, "a", "milk") == outcome::ok);
    db.fail_over();
    CHECK(visits(own.read("a")) == others + 1);
}

TEST_CASE_FIXTURE(world, "only_store: an exception does not hide a write in doubt") {
    link.holds_next = true;
    const auto throws_on_retry = [&](cart& its, crdt::replica_id me) {
        if (link.writes != 0) throw std::domain_error("sold out");
        its.visits.increment(me);
    };
    CHECK(failure_of([&] { shared.update("a", throws_on_retry); }) == outcome::unknown);
    CHECK_THROWS_AS(shared.update("a", throws_on_retry), std::domain_error);
}

TEST_CASE_FIXTURE(world, "only_store: an exception of any type leaves a write in doubt") {
    struct sold_out {};
    link.holds_next = true;
    const auto throws_on_retry = [&](cart& its, crdt::replica_id me) {
        if (link.writes != 0) throw sold_out{};
        its.visits.increment(me);
    };
    CHECK(failure_of([&] { shared.update("a", throws_on_retry); }) == outcome::unknown);
}

TEST_CASE_FIXTURE(world, "only_store: each entry of a batch has its own receipt and result") {
    lose_first(fault::lost_reply, [&] { others_add("tea", 8); });
    const std::vector<std::string> keys{"a", "b", "b"};
    const auto results =
        shared.update_each(keys, [](auto&, cart& its, auto me) { its.visits.increment(me); });
    CHECK(results[0].outcome == outcome::unknown);
    CHECK((results[1].ok() && results[2].ok()));
    CHECK(visits(own.read("b")) == 2);
}

TEST_CASE_FIXTURE(world, "sync: two histories are not merged (rule G12)") {
    others_add("milk");
    const std::string backup = stored();
    others_add("tea");
    const auto restore_and_write = [&] {
        REQUIRE(storage::sync<cart>(db, former, "").ok());
        db.put("a", backup);
        others_add("rice");
    };
    SUBCASE("of equal length") { restore_and_write(); }
    SUBCASE("of different lengths") {
        restore_and_write();
        others_add("salt");
    }
    SUBCASE("that end with the same call") {
        lose_first(fault::lost_reply, restore_and_write);
        CHECK(try_shop(shared, "a", "salt") == outcome::ok);
    }
    shop(shared, "b");
    former.put("b", *db.get("b").value);
    shop(own, "b");

    const std::string here = stored(), there = *former.get("a").value;
    const auto report = storage::sync<cart>(db, former, "");
    CHECK(report.failed == 2); // once in each direction
    for (const auto& each : report.failures) CHECK(each.first == "a");
    CHECK(stored() == here);
    CHECK(former.get("a").value == there);
    CHECK(former.get("b").value == db.get("b").value);
}

TEST_CASE_FIXTURE(world, "records: a remove does not hit a dot of another history (rule G12)") {
    others_add("milk");
    before_write(1, [&] {
        db.erase("a");
        others_add("tea");
    });
    const auto remove_milk = [&] {
        own.update("a", [](cart& its, auto me) { its.items.remove(me, "milk"); });
    };
    SUBCASE("it gives up") { CHECK(failure_of(remove_milk) == outcome::conflict); }
    SUBCASE("an add applies") { CHECK(try_shop(own, "a", "rice") == outcome::ok); }
    SUBCASE("it applies in the same history") {
        before_write(1, [&] { others_add("tea", 7); });
        remove_milk();
    }
    CHECK(own.read("a").items.contains("tea"));
    CHECK(!own.read("a").items.contains("milk"));
}

TEST_CASE("records: eight threads leave at most eight ids in a key (rule G13)") {
    extras::pool db([] { return memory_store(); }, {.size = 1});
    const carts first(db, "", {.timeout = 1h});
    std::vector<crdt::replica_id> used(200);
    std::vector<std::thread> threads;
    for (std::size_t thread = 0; thread < 8; ++thread)
        threads.emplace_back([&, thread] {
            for (std::size_t i = thread; i < used.size(); i += 8) {
                carts copy = first;
                used[i] = shop(copy, "a");
            }
        });
    for (std::thread& each : threads) each.join();
    CHECK(visits(first.read("a")) == used.size());
    CHECK(std::set(used.begin(), used.end()).size() <= 8);
}

TEST_CASE_FIXTURE(world, "records: an overtaken or failed read costs no id (rule G13)") {
    slow_reader slow(db);
    carts mine(slow, "", {.timeout = 1h}), copy = mine;
    std::set<crdt::replica_id> used;
    for (int i = 0; i < 5; ++i) {
        slow.meanwhile = [&] { used.insert(shop(copy, "a")); };
        used.insert(shop(mine, "a"));
    }
    CHECK(used.size() == 2);
    CHECK(visits(mine.read("a")) == 10);

    carts hasty(db, "", {.timeout = 0ms});
    const auto id = shop(hasty, "a");
    db.inject(fault::unavailable);
    CHECK(try_shop(hasty, "a", "milk") == outcome::unavailable);
    CHECK(shop(hasty, "a") == id);
}

TEST_CASE_FIXTURE(world, "records: a batch that throws keeps its unused ids (rule G13)") {
    const auto first = shop(own, "a"), second = shop(own, "b");
    const std::vector<std::string> keys{"a", "b"};
    const auto refuse = [](auto&, cart&, auto) { throw std::domain_error("sold out"); };
    CHECK_THROWS_AS((void)own.update_each(keys, refuse), std::domain_error);
    CHECK(shop(own, "a") != first); // the function may have kept a delta
    CHECK(shop(own, "b") == second);
}

TEST_CASE_FIXTURE(world, "records: a full table evicts one key (rule G13)") {
    carts small(db, "", {.remembered_keys = 20});
    std::vector<std::string> keys;
    for (int i = 0; i < 21; ++i) keys.push_back(std::to_string(i));
    std::set<crdt::replica_id> used;
    const auto visit = [&](auto&, cart& its, auto me) {
        used.insert(me);
        its.visits.increment(me);
    };
    for (int round = 0; round < 2; ++round) CHECK(small.update_each(keys, visit).back().ok());
    CHECK(used.size() == 22);
}

} // namespace records_churn_test
