// SPDX-License-Identifier: Apache-2.0
// The base class, the store in memory, and the checkers that the adapters rely on.
#include "../support/child.hpp"
#include "key_value_checks.hpp"
#include "register_history.hpp"

#include <extras/detail/stores/new_version.hpp>
#include <testing/key_value_suite.hpp>
#include <testing/memory_store.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unistd.h>
#include <vector>

namespace key_value_test {

using namespace joinery;
using namespace std::chrono_literals;
using storage::action;
using storage::outcome;
using storage::write;
using testing::memory_store;
using cause = storage::store_error::cause;
using fault = memory_store::fault;
using writes = std::vector<write>;

/// A store that threads may share, with places for a bug.
struct planted : storage::key_value {
    memory_store real;
    std::function<void(write&)> on_write = [](write&) {};
    std::function<void(storage::get_result&)> on_read = [](storage::get_result&) {};
    std::function<void(storage::scan_result&)> on_page = [](storage::scan_result&) {};
    std::function<std::string(std::string)> on_prefix = [](std::string its) { return its; };
    std::function<storage::apply_result(const writes&)> commit = [this](const writes& all) {
        return real.apply(all);
    };
    std::size_t most_reads = 10'000;
    std::size_t most_batches = 10'000;
    std::mutex lock;

    storage::capabilities capabilities() const override { return real.capabilities(); }
    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options&) override {
        const std::scoped_lock held(lock);
        auto found = real.get_each(keys.first(std::min(keys.size(), most_reads)));
        for (auto& each : found) on_read(each);
        return found;
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds) override {
        const std::scoped_lock held(lock);
        std::vector<storage::apply_result> results;
        for (const storage::batch given : batches.first(std::min(batches.size(), most_batches))) {
            writes all(given.begin(), given.end());
            for (write& each : all) on_write(each);
            results.push_back(commit(all));
        }
        return results;
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options&) override {
        auto page = real.scan(on_prefix(std::string(prefix)), cursor, limit);
        on_page(page);
        return page;
    }
};

/// What the suite says of a store in which `bug` has replaced `place`.
template <class Place, class Bug>
std::string verdict(Place planted::* place, Bug bug) {
    auto store = std::make_shared<planted>();
    if constexpr (std::is_invocable_v<Bug, memory_store&, const writes&>)
        (*store).*place = [&](const writes& all) { return bug(store->real, all); };
    else
        (*store).*place = std::move(bug);
    const auto broken = testing::check_key_value(
        [&] { return store; }, {.pass_time = [&](auto time) { store->real.advance(time); }});
    return broken.empty() ? "" : broken.front();
}
std::string step_that_finds(const std::function<void(write&)>& bug) {
    const std::string said = verdict(&planted::on_write, bug);
    return said.substr(0, said.find(':'));
}
std::optional<cause> refusal(const std::function<void()>& call) {
    try {
        call();
    } catch (const storage::store_error& failed) {
        return failed.why;
    }
    return {};
}

TEST_CASE("key_value: the store in memory passes, whatever it can do") {
    for (const auto can : {memory_store::everything, storage::capabilities{64, 100}}) {
        auto store = std::make_shared<memory_store>(7, can);
        for (const auto& broken : testing::check_key_value(
                 [&] { return store; },
                 {.prefix = "{tag}", .pass_time = [&](auto time) { store->advance(time); }}))
            FAIL_CHECK(broken);
    }
}

TEST_CASE("key_value: each step of the suite finds a planted bug") {
    CHECK(step_that_finds([](write&) {}) == "");
    CHECK(step_that_finds([](write& it) {
              it.key.resize(std::min(it.key.find('\0', 1), it.key.size()));
          }) == "keys are any bytes");
    CHECK(step_that_finds([](write& it) { it.value = it.value.substr(0, 65'535); }) ==
          "the stated limits are reached");
    CHECK(step_that_finds([](write& it) {
              if (it.value.empty()) it.action = action::erase;
          }) == "the stated limits are reached");
    CHECK(step_that_finds([](write& it) {
              if (it.expect == storage::absent) it.expect = {};
          }) == "an old version conflicts");
    CHECK(step_that_finds([](write& it) {
              if (it.action != action::put) it.expect = {};
          }) == "an old version conflicts");
    CHECK(step_that_finds([](write& it) {
              if (it.action == action::check) it.fence = {};
          }) == "a smaller token conflicts");
    CHECK(step_that_finds([](write& it) {
              if (it.fence) it.fence->token &= ~0ULL >> 1U;
          }) == "a smaller token conflicts");
    CHECK(step_that_finds([](write& it) { it.ttl = {}; }) == "keys expire");
    CHECK(step_that_finds([](write& it) {
              if (it.ttl > 1s) it.ttl /= 1000;
          }) == "keys expire");
    CHECK(step_that_finds([](write& it) {
              if (it.ttl > 0s) it.fence = {};
          }) == "random operations of seed 1");
    CHECK(step_that_finds([](write& it) {
              if (it.key.starts_with("race")) it.expect = {};
          }) == "one of racing writers wins");
    CHECK(verdict(&planted::commit, [](memory_store& real, const writes& all) {
              storage::apply_result last;
              if (last = real.apply(all); !last.ok()) real.apply({all.front()});
              return last;
          }).starts_with("a failing batch changes nothing"));
    CHECK(verdict(&planted::on_page, [](auto& page) {
              page.entries.push_back({"fence"});
          }).starts_with("a new store is empty"));
    CHECK(verdict(&planted::on_page, [last = std::size_t{0}](auto& page) mutable {
              if (last == 7 && page.entries.size() == 7 && page.entries[0].key < "b")
                  page.entries.clear();
              last = page.entries.size();
          }).starts_with("a scan survives erasures"));
}

TEST_CASE("key_value: the suite names the rule that is broken") {
    CHECK(verdict(&planted::most_reads, 10U).ends_with("each key has a result"));
    CHECK(verdict(&planted::most_batches, 10U).ends_with("each batch has a result"));
    CHECK(verdict(&planted::on_read, [](auto& it) {
              it.outcome = outcome::unavailable;
          }).ends_with("a read succeeds"));
    CHECK(verdict(&planted::on_read, [](auto& it) {
              it.value = it.value.value_or("");
          }).ends_with("the last value written"));
    CHECK(verdict(&planted::on_read, [](auto& it) {
              it.version.token >>= 1U;
          }).ends_with("that write's version"));
    CHECK(verdict(&planted::on_page, [](auto& it) {
              it.outcome = outcome::unavailable;
          }).ends_with("a scan succeeds"));
    CHECK(verdict(&planted::on_page, [](auto& it) { it.cursor = "a"; }).ends_with("a scan ends"));
    CHECK(verdict(&planted::on_page, [](auto& it) { it.cursor = ""; }).ends_with("every key"));
    CHECK(verdict(&planted::on_page, [](auto& it) {
              for (auto& each : it.entries) each.version = {};
          }).ends_with("values and versions"));
    CHECK(verdict(&planted::on_prefix, [](const std::string& it) {
              return it.substr(0, it.find('%'));
          }).ends_with("with its prefix"));
    CHECK(verdict(&planted::on_prefix, [](const std::string& it) {
              return it.ends_with('\xff') ? "none" : it;
          }).ends_with("every key"));
    CHECK(verdict(&planted::on_write, [](write& it) {
              it.expect = storage::absent;
          }).ends_with("conditions hold applies"));
    CHECK(verdict(&planted::on_write, [](write& it) {
              it.expect = {};
          }).ends_with("any other batch conflicts"));
    CHECK(verdict(&planted::commit, [](memory_store& real, const writes& all) {
              const auto before = real.get(all[0].key);
              return before.value ? storage::apply_result{{outcome::ok}, before.version}
                                  : real.apply(all);
          }).ends_with("a version twice"));
}

TEST_CASE("key_value: bad arguments are refused before the store sees them") {
    memory_store plain(1, {.max_key = 4, .max_value = 4});
    CHECK(refusal([&] { plain.get("12345"); }) == cause::too_large);
    CHECK(refusal([&] { plain.scan("12345"); }) == cause::too_large);
    CHECK(refusal([&] { plain.erase("12345"); }) == cause::too_large);
    CHECK(refusal([&] { plain.put("a", "12345"); }) == cause::too_large);
    CHECK(refusal([&] { plain.apply({{"a"}, {"b"}}); }) == cause::unsupported);
    CHECK(refusal([&] { plain.apply({{.key = "a", .ttl = 1s}}); }) == cause::unsupported);
    CHECK(refusal([&] { plain.apply({{.key = "a", .fence = {{"f"}}}}); }) == cause::unsupported);
    CHECK(plain.get_each({}).empty());
    CHECK(plain.apply_each({}).empty());
    CHECK(plain.calls() == 0);

    memory_store able(1, {4, 4, 3, true, true});
    CHECK(refusal([&] { able.apply({{"a"}, {"b"}, {"c"}, {"d"}}); }) == cause::too_large);
    CHECK(refusal([&] { able.apply({{.key = "a", .fence = {{"12345"}}}}); }) == cause::too_large);
    const writes good{{"a"}};
    for (const writes& bad : std::vector<writes>{{},
                                                 {write{""}},
                                                 {{"a"}, {"b"}, {"a"}},
                                                 {{.key = "a", .ttl = -1ms}},
                                                 {{.key = "a", .ttl = 24h * 36'501}},
                                                 {{.key = "a", .fence = storage::fence{}}}})
        CHECK_THROWS_AS(able.apply_each(std::array<storage::batch, 2>{good, bad}),
                        std::invalid_argument);
    CHECK_THROWS_AS(able.get(""), std::invalid_argument);
    CHECK_THROWS_AS(storage::unchanged({}), std::invalid_argument);
    CHECK(able.calls() == 0);
    able.put("a", "");
    CHECK(able.scan("", "", 0).entries.size() == 1);
}

TEST_CASE("key_value: for_each reads all pages, and ends at one that fails") {
    memory_store db;
    for (int i = 0; i < 2'500; ++i) db.put("a/" + std::to_string(i), "");
    db.put("b", "");
    std::size_t seen = 0;
    CHECK(db.for_each("a/", [&](const storage::entry&) { ++seen; }).ok());
    CHECK(seen == 2'500);
    seen = 0;
    const auto cut = db.for_each("a/", [&](const storage::entry&) {
        if (++seen == 1) db.inject(fault::unavailable);
    });
    CHECK(cut.outcome == outcome::unavailable);
    CHECK(seen < 2'500);
}

TEST_CASE("memory_store: faults and failovers") {
    memory_store store;
    store.inject(fault::unavailable, 3);
    CHECK(store.put("a", "1").outcome == outcome::unavailable);
    CHECK(!store.get("a").ok());
    CHECK(!store.scan("").ok());
    store.inject(fault::lost_request);
    CHECK(store.put("a", "2").outcome == outcome::unknown);
    CHECK(!store.get("a").value);
    store.inject(fault::lost_reply);
    const auto made = store.put("a", "3");
    CHECK(made.outcome == outcome::unknown);
    store.fail_over();
    store.pause_replication();
    CHECK(store.put("a", "4", made.version).ok());
    store.fail_over();
    CHECK(store.get("a").value == "3");
    CHECK(store.failovers() == 2);
}

TEST_CASE("key_value: a forked process draws other versions") {
    extras::detail::new_version();
    std::array<int, 2> ends{};
    REQUIRE(::pipe(ends.data()) == 0);
    const extras_test::child forked([&] {
        const storage::version drawn = extras::detail::new_version();
        return ::write(ends[1], &drawn, sizeof drawn) > 0 ? 0 : 1;
    });
    const storage::version mine = extras::detail::new_version();
    ::close(ends[1]);
    storage::version its;
    CHECK(::read(ends[0], &its, sizeof its) > 0);
    CHECK(its != mine);
    ::close(ends[0]);
}

TEST_CASE("key_value: the checker knows which histories are linearizable") {
    using extras_test::register_call;
    const auto read = [](std::uint64_t at, const char* value) {
        return register_call{at, at + 1, outcome::ok, value};
    };
    const auto set = [](std::uint64_t at, const char* from, const char* to, outcome its) {
        return register_call{at, at + 1, its, to, true, from};
    };
    const auto judge = extras_test::linearizability_violation;
    const register_call first = set(10, "", "a", outcome::ok);
    const register_call open = set(20, "a", "b", outcome::unknown);
    CHECK(judge({first, open, read(30, "a")}) == "");
    CHECK(judge({first, open, read(30, "a"), read(40, "b")}) == "");
    CHECK(judge({first, open, set(30, "a", "c", outcome::conflict), read(40, "b")}) == "");
    CHECK(judge({first, open, read(30, "b"), read(40, "a"), read(50, "b")}) == "a stale read: a");
    CHECK(judge({first, read(20, ""), read(30, "a")}) == "a stale read: ");
    CHECK(judge({first, read(15, "b"), open, read(30, "b")}) == "seen before it was written: b");
    CHECK(judge({first, set(10, "", "b", outcome::ok), read(30, "a")}) == "a value was lost: b");
    CHECK(judge({first, read(20, "x")}) == "nobody wrote x");
    CHECK(judge({first, set(20, "a", "c", outcome::conflict), read(30, "a")}) ==
          "a conflict without a cause: c");
    CHECK(judge({first, set(15, "a", "c", outcome::conflict), open, read(30, "b")}) != "");
    CHECK(judge({set(10, "", "a", outcome::unavailable), read(20, "a")}) ==
          "a refused write has applied: a");
}

TEST_CASE("key_value: lost replies are linearizable, unless the client resends") {
    for (const bool resends : {false, true}) {
        auto store = std::make_shared<planted>();
        store->commit = [&, n = 0](const writes& all) mutable {
            if (++n % 4 == 1)
                store->real.inject(n % 8 == 1 ? fault::lost_reply : fault::lost_request);
            const auto made = store->real.apply(all);
            return resends && made.outcome == outcome::unknown ? store->real.apply(all) : made;
        };
        const auto open = [&] { return store; };
        if (resends)
            CHECK(linearizability_violation(extras_test::record_register(open)) != "");
        else
            CHECK(extras_test::check_register(open)[outcome::unknown] > 0);
    }
}

} // namespace key_value_test
