// SPDX-License-Identifier: Apache-2.0
#include "../../coordination/processes.hpp"
#include "record_parts.hpp"

#include <gossip/random.hpp>
#include <testing/memory_store.hpp>
#include <testing/step_oracle.hpp>

#include <deque>
#include <set>
#include <tuple>

namespace records_test {

using namespace record_parts;
using namespace std::chrono_literals;
namespace extras = joinery::extras;
namespace wire = joinery::wire;
using joinery::testing::memory_store;
using storage::outcome;
using cause = storage::store_error::cause;
using fault = memory_store::fault;

namespace {

struct later_cart {
    BOOST_HANA_DEFINE_STRUCT(later_cart, (crdt::g_counter, visits), (crdt::g_counter, coupons));
    static constexpr std::string_view schema_name = "cart";
    bool operator==(const later_cart&) const = default;
};
const auto count = [](auto& counter, crdt::replica_id me) { return counter.increment(me); };

struct world {
    memory_store db, far{2};
    meddler link{db};
    carts mine{link, "c/", {.timeout = 1h}}, other{db, "c/"}, remote{far, "c/"};
    carts hasty{link, "c/", {.timeout = 0ms}}; // it makes one attempt

    void before_next_write(const std::function<void()>& act) {
        link.before = [this, act, at = link.writes + 1](auto&) {
            if (link.writes == at) act();
        };
    }
};

std::optional<cause> refusal_of(const std::function<void()>& call) {
    try {
        call();
    } catch (const storage::store_error& refused) {
        return refused.why;
    }
    return {};
}

} // namespace

struct preset_cart {
    crdt::g_counter visits = crdt::g_counter().increment({1});
};

TEST_CASE_FIXTURE(world, "records: a state with an initial value is refused") {
    CHECK_THROWS_AS(extras::records<preset_cart>(db, "c/"), std::invalid_argument);
}

TEST_CASE_FIXTURE(world, "records: the forms of an update") {
    CHECK(mine.read("a") == cart{});
    mine.update("a", [](cart&, auto) {});
    CHECK(!db.get("c/a").value);
    mine.update("a", &cart::visits, count);
    mine.update("a", &cart::visits, [](auto copy, auto me) { return copy.increment(me); });
    mine.update("a", &cart::items, [](auto& items, auto me) {
        items.add(me, "milk"); // the delta lacks this one
        return items.add(me, "tea");
    });
    CHECK(visits(other.read("a")) == 2);
    CHECK(other.read("a").items.size() == 2);
    const auto kept = crdt::g_counter().increment({7});
    mine.update("b", &cart::visits, [&](auto&, auto) -> const auto& { return kept; });
    CHECK(visits(other.read("b")) == 1);

    const auto before = db.get("c/a").version;
    mine.update("a", [](cart&, auto) {});
    const auto throws = [](cart& its, crdt::replica_id me) {
        its.visits.increment(me);
        throw std::domain_error("no");
    };
    CHECK_THROWS_AS(mine.update("a", throws), std::domain_error);
    CHECK(db.get("c/a").version == before);
    before_next_write([&] { db.inject(fault::lost_request); });
    CHECK(failure_of([&] { hasty.update("a", [](cart&, auto) {}); }) == outcome::unknown);
}

TEST_CASE_FIXTURE(world, "records: the same delta is merged again, under the same id") {
    const auto id = shop(mine, "a", "milk");
    SUBCASE("after a conflict") {
        before_next_write([&] { shop(other, "a"); });
    }
    for (const fault each : {fault::unavailable, fault::lost_request, fault::lost_reply})
        SUBCASE(("after fault " + std::to_string(static_cast<int>(each))).c_str()) {
            shop(other, "a");
            before_next_write([this, each] { db.inject(each, 3); });
        }
    CHECK(shop(mine, "a", "tea") == id);
    CHECK(link.writes == 3);
    CHECK(shop(mine, "a") == id);
    db.inject(fault::unavailable, 2);
    CHECK(visits(mine.read("a")) == 4);
    CHECK(mine.read("a").items.size() == 2);
}

TEST_CASE_FIXTURE(world, "records: a reader sees only whole updates, also during a sync") {
    joinery::testing::step_oracle<cart> oracle({.whole_updates = true});
    joinery::gossip::random chance(1);
    const auto look = [&] {
        oracle.look("near", other.read("a"));
        oracle.look("far", remote.read("a"));
    };
    const auto edit = [&](cart& its, crdt::replica_id me) {
        const std::string item = std::to_string(chance.below(4));
        oracle.record({chance.chance(1, 5) ? its.items.remove(me, item) : its.items.add(me, item),
                       its.visits.increment(me)});
    };
    link.before = [&](const storage::write&) { // between the read and the write
        if (chance.chance(1, 4)) other.update("a", edit);
        if (chance.chance(1, 10)) db.erase("c/a");
        look();
    };
    link.after = [&](const storage::apply_result&) { look(); };
    for (int round = 0; round < 60; ++round) {
        (chance.chance(1, 2) ? mine : remote).update("a", edit);
        if (chance.chance(1, 4)) storage::sync<cart>(link, far, "c/", {.attempts = 1});
        look();
    }
    CHECK_MESSAGE(oracle.holds(), oracle.failure());
    CHECK(oracle.steps() > 60);
}

TEST_CASE_FIXTURE(world, "records: when a handle draws a new id") {
    const auto id = shop(mine, "a");
    SUBCASE("after an erase") { db.erase("c/a"); }
    SUBCASE("after an erase between its read and its write") {
        before_next_write([&] { db.erase("c/a"); });
        CHECK(shop(mine, "a", "tea") == id);
    }
    SUBCASE("after a failover") { db.fail_over(); }
    SUBCASE("after a backup was restored") {
        const auto backup = db.get("c/a");
        shop(mine, "a");
        db.put("c/a", *backup.value);
    }
    CHECK(shop(mine, "a") != id);
}

TEST_CASE_FIXTURE(world, "records: a copy shares the ids, and a forked process has its own") {
    const auto id = shop(mine, "a");
    carts copy = mine;
    CHECK(shop(copy, "a") == id);
    coordination_test::process child([&] { ::_exit(shop(mine, "a") == id ? 1 : 0); });
    CHECK(child.wait() == 0);
    CHECK(shop(mine, "a") == id);
}

TEST_CASE_FIXTURE(world, "records: a write that gave up lands late, or is repeated by its delta") {
    const auto id = shop(hasty, "a");
    link.holds_next = true;
    crdt::g_counter delta;
    const auto keep = [&](auto& visits, auto me) { return delta = visits.increment(me); };
    CHECK(failure_of([&] { hasty.update("a", &cart::visits, keep); }) == outcome::unknown);
    before_next_write([&] { CHECK(db.apply(link.held).ok()); });
    CHECK(failure_of([&] { hasty.update("a", &cart::visits, keep); }) == outcome::conflict);
    CHECK(delta.slot(id) == 0);
    for (int i = 0; i < 2; ++i) mine.update("a", &cart::visits, [&](auto&, auto) { return delta; });
    CHECK(visits(mine.read("a")) == 3);
}

TEST_CASE_FIXTURE(world, "records: a call backs off, and ends with its timeout") {
    carts brief(link, "c/", {.timeout = 150ms});
    link.before = [&](auto&) { shop(other, "a"); };
    CHECK(failure_of([&] { shop(brief, "a"); }) == outcome::conflict);
    CHECK(link.writes < 30);
    link.holds_next = true; // the conflicts that follow do not make it certain
    CHECK(failure_of([&] { shop(brief, "a"); }) == outcome::unknown);

    link.holds_next = true; // nor does a refusal
    before_next_write([&] { db.put("c/b", "damage"); });
    CHECK(failure_of([&] { shop(mine, "b"); }) == outcome::unknown);

    db.inject(fault::unavailable, 1'000'000);
    CHECK(failure_of([&] { shop(brief, "a"); }) == outcome::unavailable);
    CHECK_THROWS_WITH(brief.read("a"), "records: gave up: injected");
}

TEST_CASE_FIXTURE(world, "records: many keys take one read and one write") {
    std::vector<std::string> keys;
    for (int i = 0; i < 50; ++i) keys.push_back(std::to_string(i));
    const auto add_key = [](const std::string& key, cart& its, auto me) {
        its.items.add(me, key);
        its.visits.increment(me);
    };
    const auto calls = db.calls();
    for (const auto& each : mine.update_each(keys, add_key)) CHECK(each.ok());
    CHECK(mine.read_each(keys)[7].items.contains("7"));
    CHECK(db.calls() == calls + 3);

    keys.emplace_back("7"); // twice
    before_next_write([&] { shop(other, "3"); });
    const auto results = hasty.update_each(keys, add_key);
    for (std::size_t i = 0; i < keys.size(); ++i) CHECK(results[i].ok() == (i != 3 && i != 50));
    for (const auto& each : mine.update_each(keys, add_key)) CHECK(each.ok());
    CHECK(visits(mine.read("7")) == 4);
    CHECK(visits(mine.read("8")) == 3);
    CHECK(mine.update_each({}, add_key).empty());
}

TEST_CASE_FIXTURE(world, "records: fields of another version survive updates and syncs") {
    extras::records<later_cart> here(db, "c/"), there(far, "c/");
    here.update("a", &later_cart::coupons, count);
    there.update("a", &later_cart::coupons, count);
    shop(mine, "a", "milk");
    CHECK(storage::sync<cart>(db, far, "c/").written == 2);
    CHECK(storage::sync<cart>(db, far, "c/").written == 0);
    there.update("a", &later_cart::visits, count);
    CHECK(there.read("a").coupons.value() == 2U);
    CHECK(here.read("a").coupons.value() == 2U);
    CHECK(remote.read("a").items.contains("milk"));
}

TEST_CASE_FIXTURE(world, "records: what is damaged, foreign or too large is refused and stays") {
    shop(mine, "a", "milk");
    const std::string good = *db.get("c/a").value;
    extras::records<crdt::g_counter>(db, "c/").update("counter", count);
    std::vector<std::string> bad{*db.get("c/counter").value, "plain text", good + "x"};
    for (std::size_t i = 0; i < good.size(); ++i) {
        bad.push_back(good.substr(0, i));
        bad.emplace_back(good)[i] ^= 1;
    }
    for (const std::string& each : bad) {
        db.put("c/b", each);
        CHECK(refusal_of([&] { mine.read("b"); }) == cause::corrupt);
        CHECK(refusal_of([&] { shop(mine, "b"); }) == cause::corrupt);
        CHECK(db.get("c/b").value == each);
    }
    CHECK_THROWS_WITH(mine.read("b"),
                      "record c/b: it is encrypted, compressed, damaged, or no record");
    CHECK_THROWS_WITH(mine.read("counter"),
                      "record c/counter: the frame holds a value of another type at byte 7");

    carts tight(db, "c/", {.limits = {.max_bytes = 200}});
    CHECK(refusal_of([&] { shop(tight, "a", std::string(200, 'x')); }) == cause::too_large);
    CHECK(db.get("c/a").value == good);
    shop(mine, "a", std::string(200, 'x'));
    CHECK(refusal_of([&] { tight.read("a"); }) == cause::too_large);
}

TEST_CASE("records: the stored bytes") {
    storage::crdt_record<cart> made;
    made.updates.increment({7});
    made.state.visits.increment({7}, 3);
    std::string hex;
    for (const char each : made.encode("a", {}))
        hex += crdt::to_string(crdt::replica_id{static_cast<unsigned char>(each)}).substr(14);
    CHECK(hex == "4a4e02ae5cacfc"
                 "01070000000000000001"
                 "011819d3120a01070000000000000003"
                 "a17a65d660482352");
}

TEST_CASE_FIXTURE(world, "sync: it works in pages, and writes only what differs") {
    for (int i = 0; i < 25; ++i) shop(i % 2 == 0 ? other : remote, std::to_string(i));
    shop(remote, "0");
    db.put("d/other", "stays");
    before_next_write([&] { shop(other, "0"); });
    const auto report = storage::sync<cart>(link, far, "c/", {.page = 4});
    CHECK(report.ok());
    CHECK(report.scanned == 13 + 25);
    CHECK(report.written == 26);
    CHECK(link.largest_call <= 4);
    CHECK(visits(other.read("0")) == 3);
    CHECK(storage::sync<cart>(db, far, "c/").written == 1);
    CHECK(contents(db, "c/") == contents(far, ""));
    CHECK(storage::sync<cart>(db, far, "c/").written == 0);
}

TEST_CASE_FIXTURE(world, "sync: an erased record comes back, an emptied one does not") {
    for (const char* key : {"erased", "emptied"}) shop(mine, key, "milk");
    storage::sync<cart>(db, far, "c/");
    db.erase("c/erased");
    mine.update("emptied", &cart::items, [](auto& items, auto me) { return items.clear(me); });
    storage::sync<cart>(db, far, "c/");
    CHECK(mine.read("erased").items.contains("milk"));
    CHECK(!remote.read("emptied").items.contains("milk"));
}

TEST_CASE_FIXTURE(world, "sync: it reports what it could not do") {
    for (int i = 0; i < 9; ++i) shop(remote, std::to_string(i));
    const auto run = [&] { return storage::sync<cart>(far, link, "c/", {.page = 5}); };
    SUBCASE("a damaged record is neither copied nor overwritten") {
        db.put("c/3", "damage");
        for (int i = 0; i < 150; ++i) db.put("c/x" + std::to_string(i), "damage");
        const auto report = run();
        CHECK(report.written == 8);
        CHECK(report.failed == 152);
        REQUIRE(report.failures.size() == 100);
        CHECK(report.failures[0].first == "c/3");
        CHECK(db.get("c/3").value == "damage");
        CHECK(contents(far, "").size() == 9);
    }
    SUBCASE("a record is too large for the other store") {
        memory_store narrow(3, {.max_key = 100, .max_value = 200});
        shop(remote, "3", std::string(200, 'x'));
        const auto report = storage::sync<cart>(far, narrow, "c/");
        CHECK(report.written == 8);
        CHECK(report.failed == 1);
    }
    SUBCASE("a record keeps changing") {
        link.before = [&](auto&) { shop(other, "0"); };
        const auto report = run();
        REQUIRE(report.failed == 1);
        CHECK(report.failures[0].first == "c/0");
        CHECK(contents(db, "").size() == 9);
    }
    SUBCASE("a store is unavailable") {
        db.inject(fault::unavailable, 100);
        CHECK(!run().ok());
        CHECK(db.calls() == 2);
    }
    SUBCASE("a store fails over") {
        db.pause_replication();
        link.before = [&](const storage::write& first) {
            if (first.key == "c/5") db.fail_over();
        };
        CHECK(!run().ok());
        CHECK(run().ok());
    }
    SUBCASE("a lost reply is no failure") {
        before_next_write([&] { db.inject(fault::lost_reply); });
        const auto report = run();
        CHECK(report.ok());
        CHECK(report.written == 9);
    }
}

namespace {

/// Handles write two records through faults, and every delta that a function made is kept.
class history : world {
public:
    history(std::uint64_t seed, bool loses_data, std::map<std::string, int>& counts)
        : chance_(seed), loses_data_(loses_data), counts_(counts) {
        link.hides_failovers = seed % 2 == 0;
        link.before = [this](auto&) { disturb(); };
    }
    void step() {
        disturb();
        const std::string key = chance_.chance(1, 2) ? "a" : "b";
        const std::string item = std::to_string(++events_);
        cart delta;
        const auto change = [&](cart& its, crdt::replica_id me) {
            ++counts_[ids_.insert(me).second ? "new ids" : "ids used again"];
            if (chance_.chance(1, 2)) {
                delta.items = its.items.add(me, item);
                CHECK(!made_[key].items.contains(item));
                crdt::merge(made_[key], delta);
                CHECK_MESSAGE(made_[key].items.contains(item), "a dot is used twice");
            } else {
                delta.visits = its.visits.increment(me);
                CHECK_MESSAGE(crdt::merge(made_[key], delta), "a count is used twice");
            }
        };
        const outcome was =
            failure_of([&] { (chance_.chance(1, 2) ? mine : hasty).update(key, change); });
        ++counts_[std::string(wire::name_of(was))];
        if (was == outcome::ok) crdt::merge(acknowledged_[key], delta);
    }
    void finish() {
        db.inject(fault::unavailable, 0);
        CHECK(storage::sync<cart>(db, far, "c/").ok());
        CHECK(contents(db, "") == contents(far, ""));
        for (const char* key : {"a", "b"}) {
            CHECK(crdt::leq(other.read(key), made_[key]));
            CHECK((loses_data_ || crdt::leq(acknowledged_[key], other.read(key))));
        }
    }

private:
    void disturb() {
        const auto now = [&](const char* what, std::uint64_t one_in) {
            return chance_.chance(1, one_in) && ++counts_[what] > 0;
        };
        if (!link.held.empty() && now("late writes", 3)) {
            counts_["late writes that applied"] += db.apply({link.held.back()}).ok() ? 1 : 0;
            link.held.pop_back();
        }
        if (now("syncs", 30)) storage::sync<cart>(db, far, "c/");
        if (loses_data_ && now("erasures", 20)) db.erase("c/a");
        if (loses_data_ && now("pauses", 10)) db.pause_replication();
        if (loses_data_ && now("failovers", 15)) db.fail_over();
        if (now("held writes", 15)) link.holds_next = true;
        if (now("lost requests", 15)) db.inject(fault::lost_request);
        if (now("lost replies", 15)) db.inject(fault::lost_reply);
    }

    joinery::gossip::random chance_;
    bool loses_data_;
    std::map<std::string, int>& counts_;
    int events_ = 0;
    std::set<crdt::replica_id> ids_;
    std::map<std::string, cart> made_, acknowledged_;
};

} // namespace

TEST_CASE("records: no dot is used for two events, whatever the store loses") {
    std::map<std::string, int> counts;
    for (std::uint64_t seed = 1; seed <= operations(2400) / 40; ++seed) {
        CAPTURE(seed);
        history one(seed, seed % 3 != 0, counts);
        for (int i = 0; i < 40; ++i) one.step();
        one.finish();
    }
    std::string text;
    for (const auto& [what, times] : counts) text += what + ": " + std::to_string(times) + "; ";
    MESSAGE(text);
    for (const char* what : {"ids used again", "unknown", "conflict", "late writes that applied",
                             "erasures", "failovers", "lost requests", "lost replies"})
        CHECK_MESSAGE(counts[what] > 0, std::string(what));
}

} // namespace records_test
