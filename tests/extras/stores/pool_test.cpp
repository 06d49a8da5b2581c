// SPDX-License-Identifier: Apache-2.0
// The pool, retries and the circuit breaker, over a store in memory.
#include <doctest/doctest.h>

#include "key_value_checks.hpp"

#include <extras/circuit_breaker.hpp>
#include <extras/pool.hpp>
#include <extras/retry.hpp>
#include <testing/key_value_suite.hpp>
#include <testing/memory_store.hpp>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <semaphore>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace pool_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using namespace std::chrono_literals;
using joinery::testing::memory_store;
using fault = memory_store::fault;
using std::chrono::milliseconds;
using std::chrono::steady_clock;
using storage::outcome;

struct server {
    memory_store data;
    std::mutex mutex;
    std::atomic<int> opened = 0, closed = 0;
    std::function<void(milliseconds)> before = [](milliseconds) {}; ///< of each call
    std::function<void(std::vector<storage::get_result>&)> after_get = [](auto&) {};
};

/// A connection to a server. It cannot be moved.
class client : public storage::key_value {
public:
    explicit client(server& to) : to_(to) { ++to_.opened; }
    client(const client&) = delete;
    ~client() override { ++to_.closed; }
    storage::capabilities capabilities() const override { return memory_store::everything; }
    std::uint64_t failovers() const override { return noticed; }
    std::uint64_t noticed = 0;

private:
    std::unique_lock<std::mutex> enter(milliseconds timeout) {
        to_.before(timeout);
        return std::unique_lock(to_.mutex);
    }
    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        const auto lock = enter(how.timeout);
        auto found = to_.data.get_each(keys);
        to_.after_get(found);
        return found;
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        const auto lock = enter(timeout);
        return to_.data.apply_each(batches);
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        const auto lock = enter(how.timeout);
        return to_.data.scan(prefix, cursor, limit);
    }
    server& to_;
};

TEST_CASE("a breaker over retries over a pool passes the suite") {
    server its;
    extras::pool pool([&] { return client(its); }, {.size = 3});
    extras::retry retry(pool);
    const auto all = std::make_shared<extras::circuit_breaker>(retry);
    joinery::testing::key_value_suite suite(
        [&] { return std::shared_ptr<storage::key_value>(all); },
        {.largest_value = 10'000,
         .pass_time = [&](milliseconds by) { its.data.advance(by); },
         .run_together = extras_test::run_together});
    for (const std::string& broken : suite.run()) FAIL_CHECK(broken);
    CHECK(its.opened <= 3);
}

TEST_CASE("waiting for a store counts against the timeout") {
    server its;
    extras::pool pool([&] { return client(its); }, {.size = 1});
    milliseconds given{0};
    its.before = [&](milliseconds timeout) { given = timeout; };
    std::binary_semaphore is_held(0), may_end(0);
    std::thread holder([&] {
        const auto lease = pool.borrow();
        is_held.release();
        may_end.acquire();
        std::this_thread::sleep_for(200ms);
    });
    is_held.acquire();
    CHECK(pool.apply({{.key = "a"}}, 20ms).outcome == outcome::unavailable);
    CHECK(pool.scan("", "", 1, {0ms}).reason == "pool: all stores are in use");
    CHECK_THROWS_WITH(pool.borrow(0ms)->get("a"), "pool: all stores are in use");
    CHECK(its.data.calls() == 0);
    may_end.release();
    CHECK(pool.get("a", {60s}).ok());
    CHECK(given < 60s);
    holder.join();
}

TEST_CASE("a pool replaces a store that threw, and keeps its failovers") {
    server its;
    bool refuses = false;
    extras::pool pool(
        [&] {
            if (refuses) throw std::runtime_error("refused");
            return std::make_unique<client>(its);
        },
        {.size = 1});
    pool.borrow()->noticed = 2;
    its.data.inject(fault::lost_reply);
    CHECK(pool.put("a", "1").outcome == outcome::unknown);
    CHECK(its.closed == 0);
    its.before = [](milliseconds) { throw std::logic_error("broken"); };
    CHECK_THROWS_WITH(pool.get("a"), "broken");
    CHECK(its.closed == 1);
    its.before = [](milliseconds) {};
    refuses = true;
    CHECK(pool.get("a").reason == "refused");
    refuses = false;
    CHECK(pool.get("a").value == "1");
    {
        auto lease = pool.borrow();
        lease->noticed = 1;
        lease.discard();
    }
    CHECK(its.closed == 2);
    CHECK(pool.failovers() == 3);
}

TEST_CASE("a factory's store_error reaches the caller, and costs no place") {
    server its;
    extras::pool pool(
        [&] {
            if (its.opened > 0) throw storage::store_error(storage::store_error::cause::denied, "");
            return client(its);
        },
        {.size = 1});
    pool.borrow().discard();
    for (int i = 0; i < 2; ++i) CHECK_THROWS_AS(pool.get("a", {10ms}), storage::store_error);
}

TEST_CASE("retry sends again only what was unavailable") {
    server its;
    client inner(its);
    extras::retry retry(inner, {.attempts = 4, .backoff = 1ms, .attempt_timeout = 700ms});
    its.before = [](milliseconds timeout) { CHECK(timeout <= 700ms); };
    its.data.inject(fault::unavailable, 3);
    CHECK(retry.put("a", "1").ok());
    CHECK(retry.put("a", "2", storage::absent).outcome == outcome::conflict);
    CHECK(its.data.calls() == 5);
    its.data.inject(fault::unavailable, 5);
    CHECK(retry.get("a").reason == "injected");
    CHECK(its.data.calls() == 9);
    CHECK(retry.scan("").entries.size() == 1);
    CHECK(its.data.calls() == 11);

    std::vector<std::size_t> sizes;
    its.after_get = [&](auto& found) {
        sizes.push_back(found.size());
        for (std::size_t i = 1; i < found.size(); ++i) found[i] = {};
    };
    const auto found = retry.get_each(std::vector<std::string>{"x", "a", "y"});
    CHECK(sizes == std::vector<std::size_t>{3, 2, 1});
    CHECK((!found[0].value && found[1].value == "1" && found[2].ok() && !found[2].value));
}

TEST_CASE("retry backs off, and does not sleep past the timeout") {
    memory_store inner;
    inner.inject(fault::unavailable, 1000);
    CHECK(!extras::retry(inner, {.attempts = 1000, .backoff = 2ms}).get("a", {100ms}).ok());
    CHECK(inner.calls() <= 7); // the pauses are at least 1, 2, 4 ... 32 ms
    const auto began = steady_clock::now();
    CHECK(!extras::retry(inner, {.backoff = 1min, .max_backoff = 1min}).get("a", {20s}).ok());
    CHECK(steady_clock::now() - began < 20s);
}

TEST_CASE("retry proves an unknown write by its version, and never repeats it") {
    server its;
    client inner(its);
    extras::retry retry(inner, {.backoff = 1ms});
    int call = 0;
    const auto at_call = [&](int number, const std::function<void()>& f) {
        its.before = [&call, number, f](milliseconds) {
            if (++call == number) f();
        };
    };
    its.data.inject(fault::lost_reply, 3);
    SUBCASE("it has applied") {
        const auto written = retry.put("a", "1", storage::absent);
        CHECK(written.ok());
        CHECK(written.version == inner.get("a").version);
    }
    SUBCASE("it has not applied yet") {
        its.data.inject(fault::lost_request);
        CHECK(retry.put("a", "1").outcome == outcome::unknown);
        CHECK(!inner.get("a").value);
    }
    SUBCASE("it was overwritten") {
        its.data.inject(fault::lost_reply);
        at_call(2, [&] { its.data.put("a", "theirs"); });
        CHECK(retry.put("a", "1").outcome == outcome::unknown);
        CHECK(inner.get("a").value == "theirs");
    }
    SUBCASE("it is visible, but the store acknowledges nothing") {
        its.after_get = [&](auto& found) {
            if (found[0].ok()) its.data.inject(fault::lost_reply, 1000);
        };
        CHECK(retry.apply({{.key = "a"}}, 100ms).outcome == outcome::unknown);
    }
    SUBCASE("the answer to the check is lost too") {
        its.data.inject(fault::lost_reply);
        at_call(3, [&] { its.data.inject(fault::lost_reply); });
        CHECK(retry.put("a", "1").ok());
    }
    SUBCASE("the read is denied") {
        at_call(2, [] { throw storage::store_error(storage::store_error::cause::denied, ""); });
        CHECK(retry.put("a", "1").outcome == outcome::unknown);
    }
    SUBCASE("an erasure leaves no version") {
        CHECK(retry.erase("a").outcome == outcome::unknown);
        CHECK(its.data.calls() == 1);
    }
}

TEST_CASE("failures in a row open the circuit") {
    memory_store inner;
    extras::circuit_breaker breaker(inner, {.failures = 2, .open_for = 1h});
    for (int i = 0; i < 3; ++i) {
        inner.inject(fault::unavailable);
        CHECK(!breaker.get("a").ok());
        CHECK(breaker.put("a", "", storage::version{7}).outcome == outcome::conflict);
    }
    inner.inject(fault::lost_reply, 2);
    CHECK(!breaker.scan("").ok());
    CHECK(breaker.put("a", "").outcome == outcome::unknown);
    CHECK(breaker.put("a", "").outcome == outcome::unavailable);
    CHECK(breaker.get("a").reason == "the circuit is open after: injected");
    CHECK(inner.calls() == 8);
}

TEST_CASE("only a probe closes the circuit, and one runs at a time") {
    server its;
    client inner(its);
    extras::circuit_breaker breaker(inner, {.failures = 1, .open_for = 0ms});
    // A call within a call stands for another thread.
    const auto during_next = [&](const std::function<void()>& f) {
        its.before = [f, is_first = true](milliseconds) mutable {
            if (std::exchange(is_first, false)) f();
        };
    };
    during_next([&] {
        its.data.inject(fault::unavailable);
        CHECK(!breaker.get("a").ok());
    });
    CHECK(breaker.get("a").ok());
    CHECK(breaker.is_open());
    during_next([] { throw std::logic_error("broken"); });
    CHECK_THROWS(breaker.get("a"));
    its.data.inject(fault::unavailable);
    CHECK(breaker.get("a").reason == "injected");
    CHECK(breaker.is_open());
    during_next([&] { CHECK(!breaker.get("a").ok()); });
    CHECK(breaker.get("a").ok());
    CHECK(!breaker.is_open());
}

TEST_CASE("the wrappers refuse options that cannot work") {
    memory_store inner;
    CHECK_THROWS_AS(extras::pool([] { return memory_store(); }, {.size = 0}),
                    std::invalid_argument);
    CHECK_THROWS_AS(extras::pool([] { return std::unique_ptr<storage::key_value>(); }),
                    std::invalid_argument);
    CHECK_THROWS_AS(extras::retry(inner, {.attempts = 0}), std::invalid_argument);
    CHECK_THROWS_AS(extras::circuit_breaker(inner, {.failures = 0}), std::invalid_argument);
}

} // namespace pool_test
