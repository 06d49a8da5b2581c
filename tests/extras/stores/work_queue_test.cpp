// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../postgres/canceled_commits.hpp"
#include "../postgres/postgres_server.hpp"
#include "../redis/redis_server.hpp"
#include "../support/dropping_proxy.hpp"
#include "../support/eventually.hpp"

#include <extras/postgres/postgres_queue.hpp>
#include <extras/redis/redis_queue.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace work_queue_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using namespace std::chrono_literals;
using extras_test::postgres_server;
using extras_test::redis_server;
using extras_test::wait_until;
using storage::outcome;
using storage::work_queue;
using cause = storage::store_error::cause;
using clock = std::chrono::steady_clock;
using texts = std::vector<std::string>;
using tally = std::array<std::uint64_t, 4>; // ready, delayed, in flight, dead

namespace {

const bool is_long = std::getenv("JOINERY_LONG") != nullptr;

/// A session of libpq alone. It waits for the server to start.
struct session {
    explicit session(const std::string& where) {
        wait_until([&] {
            link.reset(PQconnectdb(where.c_str()));
            return PQstatus(link.get()) == CONNECTION_OK;
        });
    }
    /// The first value of the result.
    std::string operator()(const std::string& sql) const {
        const extras::detail::postgres_result made(PQexec(link.get(), sql.c_str()));
        REQUIRE(std::string(PQerrorMessage(link.get())) == "");
        return PQntuples(made.get()) == 0 ? "" : extras::detail::text_at(made, 0, 0);
    }
    void configure(const std::string& name, const std::string& value) const {
        (*this)("ALTER SYSTEM SET " + name + " = '" + value + "'");
        (*this)("SELECT pg_reload_conf()");
        wait_until([&] { return (*this)("SHOW " + name) == value; });
    }
    extras::detail::postgres_connection link;
};

/// Null if there is no such server on this machine.
redis_server* shared_redis() {
    static const auto made = extras_test::has_redis() ? std::make_unique<redis_server>() : nullptr;
    return made.get();
}
postgres_server* shared_postgres() {
    static const auto made =
        extras_test::has_postgres() ? std::make_unique<postgres_server>() : nullptr;
    if (made) session(made->where())("");
    return made.get();
}

/// Opens queues on one server, each with a connection of its own.
struct server {
    std::shared_ptr<work_queue> open(const std::string& name,
                                     storage::queue_options with = {}) const {
        if (with.timeout == storage::default_timeout) with.timeout = 60s;
        const std::string host = extras_test::own_address(), at = std::to_string(port);
        if (is_redis) return both<extras::redis, extras::redis_queue>(host + ":" + at, name, with);
        return both<extras::postgres, extras::postgres_queue>(where + " port=" + at, name, with);
    }
    template <class Store, class Queue>
    static std::shared_ptr<work_queue> both(const std::string& address, const std::string& name,
                                            const storage::queue_options& with) {
        const auto store = std::make_shared<Store>(address);
        const auto queue = std::make_shared<Queue>(*store, name, with);
        return {queue.get(), [store, queue](work_queue*) {}};
    }
    bool is_redis = false;
    int port = 0;
    std::string where = {};
};
void on_each_server(const std::function<void(const server&)>& test) {
    SUBCASE("Redis") {
        if (const auto* its = shared_redis()) test({true, its->port()});
    }
    SUBCASE("PostgreSQL") {
        if (const auto* its = shared_postgres())
            test({false, std::stoi(its->port()), its->where()});
    }
}

storage::queue_result done(storage::queue_result made) {
    REQUIRE_MESSAGE(made.ok(), made.reason);
    return made;
}
std::vector<storage::delivery> pull(work_queue& from, std::size_t most,
                                    std::chrono::milliseconds visibility = 1h) {
    auto made = done(from.pull(most, visibility));
    CHECK(made.count == made.messages.size());
    return made.messages;
}
texts bodies(const std::vector<storage::delivery>& all) {
    texts made;
    for (const storage::delivery& each : all) made.push_back(each.body);
    return made;
}
std::vector<storage::message> numbered(std::size_t first, std::size_t count) {
    std::vector<storage::message> all;
    for (std::size_t i = first; i < first + count; ++i) all.push_back({std::to_string(i)});
    return all;
}
tally counts(work_queue& of) {
    const storage::queue_counts made = of.counts();
    REQUIRE_MESSAGE(made.ok(), made.reason);
    return {made.ready, made.delayed, made.in_flight, made.dead};
}
bool is_refused(cause why, const auto& call) {
    try {
        call();
    } catch (const storage::store_error& refused) {
        return refused.why == why;
    }
    return false;
}

} // namespace

TEST_CASE("a queue delivers any bytes in order, and keeps them until the ack") {
    on_each_server([](const server& on) {
        const auto jobs = on.open("bytes"), other = on.open("bytes/2");
        CHECK(pull(*jobs, 10).empty());
        CHECK(counts(*jobs) == tally{});
        texts sent{"", "NULL", "{t}\",\\'", std::string(work_queue::max_body, 'x'), ""};
        for (int i = 0; i < 256; ++i) sent.back() += static_cast<char>(i);
        for (const std::string& each : sent) CHECK(done(jobs->push(each)).count == 1);
        CHECK(done(jobs->push(numbered(0, 200))).count == 200);
        CHECK(pull(*other, 10).empty());
        const auto first = pull(*jobs, 5), rest = pull(*jobs, 1000);
        CHECK((bodies(first) == sent));
        REQUIRE(rest.size() == 200);
        for (std::size_t i = 0; i < rest.size(); ++i) CHECK(rest[i].body == std::to_string(i));
        CHECK(pull(*jobs, 1).empty());
        CHECK(other->ack(first).outcome == outcome::conflict);
        CHECK(counts(*jobs) == tally{0, 0, 205, 0});
        CHECK(done(jobs->ack(rest)).count == 200);
        CHECK(jobs->ack(first[0]).ok());
        const storage::queue_result partly = jobs->ack(first);
        CHECK(partly.outcome == outcome::conflict);
        CHECK(partly.count == 4);
        CHECK(counts(*jobs) == tally{});
    });
}

TEST_CASE("a queue refuses bad arguments") {
    on_each_server([](const server& on) {
        for (const std::string& name : texts{"", "a}b", "a'b", std::string(201, 'a')})
            CHECK_THROWS_AS(on.open(name), std::invalid_argument);
        CHECK_THROWS_AS(on.open("bad", {.max_attempts = 0}), std::invalid_argument);
        const auto jobs = on.open("bad");
        for (const auto& batch : {numbered(0, 201),
                                  {{std::string(work_queue::max_body + 1, 'x')}},
                                  {{.dedup_id = std::string(201, 'x')}}})
            CHECK(is_refused(cause::too_large, [&] { jobs->push(batch); }));
        CHECK_THROWS_AS(jobs->push({{.delay = -1ms}}), std::invalid_argument);
        CHECK_THROWS_AS(jobs->pull(1, std::chrono::milliseconds::max()), std::invalid_argument);
        for (const char* id : {"", "1", "01-0", "1-", "1-0,2-0", "-1-0", "1-18446744073709551616"})
            CHECK_THROWS_AS(jobs->ack(storage::receipt{id, 1}), std::invalid_argument);
        CHECK(jobs->ack(storage::receipt{"1-0", 4'000'000'000}).outcome == outcome::conflict);
        CHECK(jobs->ack(pull(*jobs, 0)).ok());
        CHECK(counts(*jobs) == tally{});
    });
}

TEST_CASE("delays, extensions and visibility timeouts end neither early nor never") {
    on_each_server([](const server& on) {
        const auto jobs = on.open("times");
        CHECK(counts(*jobs) == tally{}); // connecting must not count as a delay
        std::vector<storage::delivery> got;
        const auto comes_after_100ms = [&](const std::function<void()>& hide) {
            const auto began = clock::now();
            hide();
            wait_until([&] { return !(got = pull(*jobs, 10)).empty(); });
            CHECK(clock::now() - began >= 98ms);
            CHECK(bodies(got) == texts{"soon"});
        };
        comes_after_100ms(
            [&] { done(jobs->push({{"late", 2min}, {"late", 2min}, {"soon", 100ms}})); });
        CHECK(counts(*jobs) == tally{0, 2, 1, 0});
        comes_after_100ms([&] { done(jobs->nack(got, 100ms)); });
        comes_after_100ms([&] { done(jobs->extend(got, 100ms)); });
        comes_after_100ms([&] {
            done(jobs->nack(got));
            done(jobs->extend(pull(*jobs, 1, 0ms), 100ms));
        });
        CHECK(got.at(0).attempt == 5);
        done(jobs->ack(got));
        done(jobs->push("again"));
        done(jobs->nack(pull(*jobs, 1), 1h));
        CHECK(counts(*jobs) == tally{0, 3, 0, 0});
    });
}

TEST_CASE("a busy queue does not starve retries, delayed messages or late commits") {
    on_each_server([](const server& on) {
        const auto jobs = on.open("busy");
        done(jobs->push({{"retried"}, {"delayed", 30ms}}));
        done(jobs->push(numbered(0, 5)));
        pull(*jobs, 1, 30ms);
        std::set<std::string> awaited{"retried", "delayed"};
        if (!on.is_redis) {
            session(on.where)(
                "INSERT INTO joinery_queue VALUES ('busy', '1-1', 0, '2001-01-01', 'late')");
            awaited.insert("late");
        }
        wait_until([&] {
            done(jobs->push("fresh"));
            const auto got = pull(*jobs, 1);
            awaited.erase(got.at(0).body);
            done(jobs->ack(got));
            return awaited.empty();
        });
    });
}

TEST_CASE("a dedup id drops a message within the window, also after the ack") {
    on_each_server([](const server& on) {
        const auto jobs = on.open("dedup"), brief = on.open("brief", {.dedup_window = 50ms});
        const std::string id("\0'\xFF", 3);
        CHECK(done(jobs->push({{"a", {}, id}, {"b", {}, id}, {"c"}, {"c"}})).count == 3);
        const auto got = pull(*jobs, 10);
        CHECK(bodies(got) == texts{"a", "c", "c"});
        done(jobs->ack(got));
        CHECK(done(jobs->push({{"d", {}, id}, {"e", {}, "other"}})).count == 1);
        CHECK(bodies(pull(*jobs, 10)) == texts{"e"});
        CHECK(done(brief->push({{"f", {}, id}})).count == 1);
        wait_until([&] { return done(brief->push({{"g", {}, id}})).count == 1; });
    });
}

TEST_CASE("max_in_flight holds over racing consumers") {
    on_each_server([](const server& on) {
        const auto jobs = on.open("limit", {.max_in_flight = 3});
        done(jobs->push(numbered(0, 200)));
        CHECK(pull(*jobs, 10, 0ms).size() == 3); // expired messages do not count
        std::atomic<int> held = 0, excess = 0, left = 200;
        const auto consume = [&] {
            const auto mine = on.open("limit", {.max_in_flight = 3});
            for (const auto end = clock::now() + 60s; left > 0 && clock::now() < end;) {
                const auto got = mine->pull(2, 1h);
                const auto size = static_cast<int>(got.count);
                if ((held += size) > 3) ++excess;
                std::this_thread::sleep_for(2ms);
                held -= size;
                left -= static_cast<int>(mine->ack(got.messages).count);
            }
        };
        std::array<std::future<void>, 4> all;
        for (auto& each : all) each = std::async(std::launch::async, consume);
        for (auto& each : all) each.get();
        CHECK(left == 0);
        CHECK(excess == 0);

        const auto one = on.open("one", {.max_in_flight = 1});
        done(one->push(numbered(0, 2)));
        const auto expired = pull(*one, 1, 0ms);
        CHECK(pull(*one, 1).size() == 1);
        CHECK(one->extend(expired, 1h).outcome == outcome::conflict);
    });
}

TEST_CASE("the receipt of an earlier attempt is refused") {
    on_each_server([](const server& on) {
        const auto slow = on.open("stale"), fast = on.open("stale");
        done(slow->push("job"));
        const storage::delivery old = pull(*slow, 1, 1ms).at(0);
        wait_until([&] { return counts(*fast) == tally{1, 0, 0, 0}; });
        const storage::delivery next = pull(*fast, 1).at(0);
        CHECK(next.id == old.id);
        CHECK(next.attempt == 2);
        int stale_acks = 0;
        for (const auto& each : {slow->extend(old, 0ms), slow->nack(old), slow->ack(old),
                                 slow->remove_dead(next), slow->requeue_dead(next)})
            stale_acks += each.outcome == outcome::conflict ? 1 : 0;
        MESSAGE("stale_acks: ", stale_acks);
        CHECK(stale_acks == 5);
        CHECK(counts(*fast) == tally{0, 0, 1, 0});
        done(fast->nack(next));
        for (const std::uint32_t attempt : {2U, 3U})
            CHECK(fast->ack(storage::receipt{next.id, attempt}).outcome == outcome::conflict);
        done(fast->ack(pull(*fast, 1)));
        CHECK(counts(*fast) == tally{});
    });
}

TEST_CASE("a poison message ends in the dead letters") {
    on_each_server([](const server& on) {
        const auto jobs = on.open("poison", {.max_attempts = 2});
        done(jobs->push({{"fails"}}));
        const auto first = pull(*jobs, 1);
        done(jobs->nack(first));
        done(jobs->nack(pull(*jobs, 1), 1h));
        done(jobs->push("crashes"));
        for (int i = 0; i < 2; ++i) CHECK(bodies(pull(*jobs, 1, 0ms)) == texts{"crashes"});
        done(jobs->push("fine"));
        CHECK(bodies(pull(*jobs, 1)) == texts{"fine"});
        MESSAGE("dead letters: ", counts(*jobs)[3]);
        CHECK(counts(*jobs) == tally{0, 0, 1, 2});
        std::map<std::string, storage::delivery> dead;
        for (std::uint32_t skip = 0; skip < 3; ++skip)
            for (const auto& each : done(jobs->dead_letters(1, skip)).messages)
                CHECK(dead.emplace(each.body, each).second);
        REQUIRE(dead.size() == 2);
        CHECK(dead["fails"].id == first[0].id);
        CHECK(dead["crashes"].attempt == 2);
        CHECK(jobs->ack(dead["crashes"]).outcome == outcome::conflict);
        done(jobs->remove_dead(dead["crashes"]));
        done(jobs->requeue_dead(dead["fails"]));
        CHECK(jobs->requeue_dead(dead["fails"]).outcome == outcome::conflict);
        const auto again = pull(*jobs, 10);
        CHECK(bodies(again) == texts{"fails"});
        CHECK(again.at(0).attempt == 1);
        CHECK(jobs->ack(first).outcome == outcome::conflict);
        CHECK(counts(*jobs) == tally{0, 0, 2, 0});
    });
}

TEST_CASE("a message that crashes its consumers takes no other of its batch along") {
    on_each_server([](const server& on) {
        const auto jobs = on.open("batch");
        done(jobs->push(numbered(0, 10)));
        for (int life = 0; life < 30; ++life) {
            const auto got = pull(*jobs, 10, 0ms);
            if (std::ranges::count(bodies(got), "1") == 0) done(jobs->ack(got));
            if (life < 5) done(jobs->push("fresh"));
        }
        CHECK(counts(*jobs) == tally{0, 0, 0, 1});
        CHECK(bodies(jobs->dead_letters().messages) == texts{"1"});

        const auto nacked = on.open("nacked", {.max_attempts = 2});
        done(nacked->push(numbered(0, 3)));
        done(nacked->nack(pull(*nacked, 10)));
        CHECK(pull(*nacked, 10).size() == 3);
    });
}

TEST_CASE("a message that is released keeps its attempt") {
    on_each_server([](const server& on) {
        const auto jobs = on.open("released", {.max_attempts = 2});
        done(jobs->push(numbered(0, 2)));
        for (int stop = 0; stop < 3; ++stop) {
            const auto got = pull(*jobs, 10);
            REQUIRE(got.at(1).attempt == 1);
            done(jobs->release(got));
            CHECK(jobs->release(got).count == 0);
            CHECK(jobs->ack(got).count == 0);
            CHECK(counts(*jobs) == tally{2, 0, 0, 0});
        }
        const auto expired = pull(*jobs, 10, 0ms);
        done(jobs->release(std::array{pull(*jobs, 10).at(0), pull(*jobs, 10).at(0)}));
        CHECK(jobs->ack(expired).count == 0);
        for (int i = 0; i < 2; ++i) {
            const auto last = pull(*jobs, 10);
            CHECK(last.at(0).attempt == 2);
            CHECK(done(jobs->ack(last)).count == 1); // it still comes alone
        }
        CHECK(counts(*jobs) == tally{});
    });
}

namespace {

/// Tickets order the events of all processes: a pull draws one before it, and an ack after it.
struct event {
    std::size_t message = 0, ticket = 0;
    std::uint32_t attempt = 0; ///< 0: its writer was killed
    bool is_ack = false;
};
/// Empty if the history is right.
std::string flaw(const std::vector<event>& all, std::size_t messages) {
    std::map<std::size_t, event> acks;
    std::set<std::pair<std::size_t, std::uint32_t>> attempts;
    std::set<std::size_t> delivered;
    for (const event& each : all)
        if (each.is_ack && !acks.emplace(each.message, each).second) return "two acks";
    for (const event& each : all) {
        if (each.is_ack || each.attempt == 0) continue;
        delivered.insert(each.message);
        if (!attempts.emplace(each.message, each.attempt).second) return "an attempt twice";
        const auto ack = acks.find(each.message);
        if (ack != acks.end() &&
            (each.ticket > ack->second.ticket || each.attempt > ack->second.attempt))
            return "delivered after its ack";
    }
    return delivered.size() == messages ? "" : "lost";
}
struct workshop {
    coordination_test::history<event, 40'000> events;
    std::atomic<std::size_t> tickets = 0;
    std::array<std::atomic<bool>, 4> is_busy{};

    void work(work_queue& jobs, std::size_t worker) {
        for (;;) {
            const std::size_t ticket = ++tickets;
            const auto got = jobs.pull(10, 500ms).messages;
            for (const auto& each : got) events.add({std::stoul(each.body), ticket, each.attempt});
            is_busy[worker] = !got.empty();
            std::this_thread::sleep_for(20ms);
            is_busy[worker] = false;
            if (!jobs.ack(got).ok()) continue;
            for (const auto& each : got)
                events.add({std::stoul(each.body), ++tickets, each.attempt, true});
        }
    }
};

} // namespace

TEST_CASE("the checker of queues finds planted bugs") {
    CHECK(flaw({{0, 1, 1}, {0, 2, 2}, {0, 3, 2, true}}, 1) == "");
    CHECK(flaw({{0, 1, 1}}, 2) == "lost");
    CHECK(flaw({{0, 1, 1}, {0, 2, 1}}, 1) == "an attempt twice");
    CHECK(flaw({{0, 1, 1}, {0, 2, 2}, {0, 3, 1, true}}, 1) == "delivered after its ack");
    CHECK(flaw({{0, 1, 1}, {0, 2, 1, true}, {0, 3, 1, true}}, 1) == "two acks");
}

TEST_CASE("workers are killed, and every message is delivered") {
    on_each_server([](const server& on) {
        const std::size_t messages = is_long ? 10'000 : 1000;
        const auto jobs = on.open("killed");
        for (std::size_t i = 0; i < messages; i += 200) done(jobs->push(numbered(i, 200)));
        const coordination_test::shared_memory<workshop> shop;
        const auto start = [&](std::size_t worker) {
            // A child has another own_address().
            const auto mine = on.open("killed", {.max_attempts = 1000});
            return coordination_test::process([&] { shop->work(*mine, worker); });
        };
        std::array workers{start(0), start(1), start(2), start(3)};
        std::size_t kills = 0;
        auto next_kill = clock::now();
        wait_until([&] {
            const std::size_t worker = kills % workers.size();
            if (clock::now() < next_kill) return false;
            if (!shop->is_busy[worker]) return counts(*jobs) == tally{};
            workers[worker].kill();
            shop->is_busy[worker] = false;
            workers[worker] = start(worker);
            ++kills;
            next_kill = clock::now() + (is_long ? 1000ms : 100ms);
            return false;
        });
        for (auto& each : workers) each.kill();
        const auto all = shop->events.list();
        const auto redelivered =
            std::ranges::count_if(all, [](auto& it) { return !it.is_ack && it.attempt > 1; });
        MESSAGE("kills: ", kills, ", redelivered: ", redelivered);
        CHECK(redelivered > 0);
        CHECK(flaw(all, messages) == "");
    });
}

TEST_CASE("a push whose reply is lost is unknown, and its dedup id makes a retry safe") {
    on_each_server([](server on) {
        extras_test::dropping_proxy proxy(extras_test::own_address(),
                                          static_cast<std::uint16_t>(on.port));
        on.port = proxy.port();
        const auto jobs = on.open("lost");
        done(jobs->push("first"));
        proxy.drop_next();
        CHECK(jobs->push({{"once", {}, "id"}}).outcome == outcome::unknown);
        done(jobs->push({{"once", {}, "id"}}));
        CHECK(bodies(pull(*jobs, 10)) == texts{"first", "once"});
    });
}

TEST_CASE("a queue keeps its timeout against a stopped server") {
    on_each_server([](server on) {
        on.where += " application_name=stopped";
        const auto jobs = on.open("stopped", {.timeout = 300ms});
        wait_until([&] { return jobs->push("job").ok(); });
        std::vector<::pid_t> stopped;
        if (!on.is_redis) {
            const session sql(shared_postgres()->where());
            stopped = {shared_postgres()->process(),
                       std::stoi(sql("SELECT pid FROM pg_stat_activity WHERE application_name = "
                                     "'stopped' ORDER BY backend_start DESC"))};
        }
        const auto signal = [&](int number) {
            if (on.is_redis) shared_redis()->signal(number);
            for (const ::pid_t each : stopped) ::kill(each, number);
        };
        signal(SIGSTOP);
        const auto began = clock::now();
        CHECK(jobs->pull(1, 0ms).outcome == outcome::unknown);
        CHECK(jobs->counts().outcome == outcome::unavailable);
        CHECK(jobs->dead_letters().outcome == outcome::unavailable);
        CHECK(clock::now() - began < 10s);
        signal(SIGCONT);
        wait_until([&] { return jobs->pull(1, 1h).count == 1; });
    });
}

TEST_CASE("redis: a queue's keys are as documented, and foreign keys are left alone") {
    const redis_server* const redis = shared_redis();
    if (redis == nullptr) return;
    const auto jobs = server{true, redis->port()}.open("golden", {.max_attempts = 2});
    const std::string key = "joinery:q:{golden}:";
    redis->ask({"XADD", key + "stream", "5-0", "body", "retried"});
    CHECK(is_refused(cause::corrupt, [&] { jobs->pull(1, 1h); })); // it has no group
    redis->ask({"XGROUP", "CREATE", key + "stream", "g", "0"});
    CHECK(jobs->ack(storage::receipt{"5-0", 1}).outcome == outcome::conflict); // it is unread
    done(jobs->nack(pull(*jobs, 1)));
    CHECK(redis->ask({"ZRANGE", key + "retries", "0", "-1"}) == "5-0 ");
    const auto held = pull(*jobs, 1, 7s);
    CHECK(redis->ask({"XPENDING", key + "stream", "g"}) == "1 5-0 5-0 7000 1   ");
    done(jobs->nack(held));
    CHECK(redis->ask({"HGETALL", key + "ended"}) == "5-0 2 ");
    CHECK(redis->ask({"ZRANGE", key + "dead", "0", "-1"}) == "5-0 ");
    done(jobs->remove_dead(held));
    CHECK(redis->ask({"KEYS", key + "*"}) == key + "stream ");
    done(jobs->push({{"now"}, {"later", 1h, "id"}}));
    CHECK(redis->ask({"XRANGE", key + "stream", "-", "+"}).ends_with(" body now   "));
    CHECK(redis->ask({"ZRANGE", key + "delayed", "0", "-1"}).substr(24) == "later ");
    CHECK(redis->ask({"ZRANGE", key + "seen", "0", "-1"}) == "id ");

    const auto got = pull(*jobs, 1);
    redis->ask({"SET", key + "retries", "foreign"});
    CHECK(is_refused(cause::corrupt, [&] { jobs->nack(got); }));
    CHECK(redis->ask({"GETDEL", key + "retries"}) == "foreign");
    done(jobs->ack(got));

    done(jobs->push("vanishes"));
    pull(*jobs, 1);
    redis->ask({"DEL", key + "stream"});
    CHECK(pull(*jobs, 1).empty());

    redis->ask({"SET", key + "stream", "foreign"});
    CHECK(is_refused(cause::corrupt, [&] { jobs->push({{"job", {}, "once"}}); }));
    CHECK(redis->ask({"GETDEL", key + "stream"}) == "foreign");
    CHECK(done(jobs->push({{"job", {}, "once"}})).count == 1); // its dedup id was not used up
}

TEST_CASE("redis: an ACL user with the documented rights can use a queue") {
    const redis_server* const redis = shared_redis();
    if (redis == nullptr) return;
    redis->ask({"ACL", "SETUSER", "anna", "on", "nopass", "~joinery:*", "+eval", "+evalsha"});
    extras::redis store({.servers = {redis->address()}, .login = {"anna"}});
    extras::redis_queue jobs(store, "rights", {.max_attempts = 1, .timeout = 60s});
    CHECK(is_refused(cause::denied, [&] { jobs.push("job"); }));
    redis->ask({"ACL", "SETUSER", "anna", "+@stream", "+@sortedset", "+@hash", "+exists", "+time"});
    done(jobs.push({{"job", {}, "id"}}));
    done(jobs.nack(pull(jobs, 1)));
    done(jobs.requeue_dead(jobs.dead_letters().messages));
    CHECK(done(jobs.ack(pull(jobs, 1))).count == 1);
    CHECK(counts(jobs) == tally{});
}

TEST_CASE("redis: a repeated push is not ok while no replica has the message") {
    if (shared_redis() == nullptr) return;
    const extras_test::redis_pair both;
    const auto push = [&](const char* id, std::chrono::milliseconds timeout) {
        extras::redis store({.servers = {both.master.address()}, .wait_for_replicas = 1});
        return extras::redis_queue(store, "again", {.timeout = timeout}).push({{"job", {}, id}});
    };
    done(push("first", 60s));
    both.replica.signal(SIGSTOP);
    for (int i = 0; i < 2; ++i) CHECK(!push("second", 300ms).ok());
    both.replica.signal(SIGCONT);
    done(push("second", 60s));
    CHECK(both.replica.ask({"XLEN", "joinery:q:{again}:stream"}) == "2");
    CHECK(both.replica.ask({"EXISTS", "joinery:q:{again}:ended"}) == "0");
}

TEST_CASE("redis: a full server refuses pushes, and its queues can be drained") {
    const redis_server* const redis = shared_redis();
    if (redis == nullptr) return;
    const auto jobs = server{true, redis->port()}.open("full");
    done(jobs->push(numbered(0, 3)));
    redis->ask({"CONFIG", "SET", "maxmemory", "1"});
    CHECK(jobs->push("more").outcome == outcome::unavailable);
    CHECK(jobs->ack(jobs->pull(10, 1h).messages).count == 3);
    redis->ask({"CONFIG", "SET", "maxmemory", "0"});
}

TEST_CASE("redis: a Cluster spreads queues, and a replica takes one over") {
    if (shared_redis() == nullptr) return;
    extras_test::redis_cluster all;
    extras::redis store({.servers = all.addresses, .cluster = true});
    for (const char* name : {"a", "b", "c"}) // their slots are those of nodes 2, 0 and 1
        done(extras::redis_queue(store, name, {.timeout = 60s}).push(name));
    for (std::size_t i = 0; i < 3; ++i) CHECK(all.nodes[i].ask({"DBSIZE"}) == "1");

    extras::redis careful({.servers = all.addresses, .cluster = true, .wait_for_replicas = 1});
    extras::redis_queue jobs(careful, "b", {.timeout = 60s});
    done(jobs.push(numbered(0, 3)));
    done(jobs.ack(pull(jobs, 1)));
    const auto held = pull(jobs, 1);
    done(jobs.nack(pull(jobs, 1)));
    all.nodes[0].kill();
    extras::redis_queue after(store, "b", {.timeout = 60s}); // no replica is left to wait for
    wait_until([&] { return after.counts().ok(); });
    MESSAGE("failovers: ", store.failovers());
    CHECK(store.failovers() > 0);
    CHECK(bodies(pull(after, 10)) == texts{"1", "2"});
    done(after.ack(held));
}

TEST_CASE("postgres: a queue's tables are as documented, in the store's schema") {
    postgres_server* const postgres = shared_postgres();
    if (postgres == nullptr) return;
    const session sql(postgres->where());
    const std::string table = R"("a ""{t}"" b".joinery_queue)";
    sql(R"(CREATE SCHEMA "a ""{t}"" b"; CREATE ROLE guest LOGIN)");
    const auto push = [&] {
        extras::postgres mine(postgres->where(), {.schema = "a \"{t}\" b"});
        return extras::postgres_queue(mine, "race", {.timeout = 60s}).push("makes the tables");
    };
    auto other = std::async(std::launch::async, push);
    done(push());
    done(other.get());

    const bool pools = extras_test::has_pooler();
    extras::postgres store(pools ? postgres->start_pooler() : postgres->where(),
                           {.schema = "a \"{t}\" b"});
    extras::postgres_queue jobs(store, "golden", {.dedup_window = 0ms, .timeout = 60s});
    sql("INSERT INTO " + table + " VALUES ('golden', '5-0', 4, '2001-01-01', 'old', NULL)");
    done(jobs.nack(pull(jobs, 1)));
    CHECK(sql("SELECT its::text FROM " + table + " its WHERE queue = 'golden'") ==
          R"((golden,5-0,5,infinity,"\\x6f6c64",))");
    done(jobs.push({{"", {}, "a"}})); // it expires at once
    done(extras::postgres_queue(store, "golden", {.timeout = 60s}).push({{"", {}, "b"}}));
    CHECK(sql("SELECT string_agg(queue || dedup_id::text, '') FROM " + table + "_seen") ==
          "golden\\x62");

    extras::postgres guest(postgres->where() + " user=guest", {.schema = "a \"{t}\" b"});
    CHECK(is_refused(cause::denied, [&] { extras::postgres_queue(guest, "golden").push(""); }));
}

TEST_CASE("postgres: a pull passes over a message that another is taking") {
    const postgres_server* const postgres = shared_postgres();
    if (postgres == nullptr) return;
    extras::postgres store(postgres->where());
    extras::postgres_queue jobs(store, "skipped", {.timeout = 20s});
    done(jobs.push(numbered(0, 2)));
    const session other(postgres->where());
    other("BEGIN; SELECT id FROM joinery_queue WHERE queue = 'skipped' AND body = '0' FOR UPDATE");
    CHECK(bodies(pull(jobs, 10)) == texts{"1"});
    other("ROLLBACK");
    CHECK(bodies(pull(jobs, 10)) == texts{"0"});
}

TEST_CASE("postgres: a consumer that freezes inside a pull does not keep its messages") {
    const postgres_server* const postgres = shared_postgres();
    if (postgres == nullptr) return;
    const int port = std::stoi(postgres->port());
    extras_test::dropping_proxy proxy(extras_test::own_address(), static_cast<std::uint16_t>(port));
    const storage::queue_options with{.max_attempts = 1000, .timeout = 300ms};
    const auto frozen = server{false, proxy.port(), postgres->where()}.open("frozen", with),
               other = server{false, port, postgres->where()}.open("frozen", with);
    for (const auto& each : {other, frozen})
        wait_until([&] { return each->push({{"job", {}, "once"}}).ok(); });
    proxy.freeze_next();
    CHECK(!frozen->pull(1, 1h).ok());
    wait_until([&] { return other->pull(1, 0ms).count == 1; });
}

TEST_CASE("postgres: a push whose wait for the standby is canceled is unknown, also if repeated") {
    const postgres_server* const postgres = shared_postgres();
    if (postgres == nullptr) return;
    extras::postgres store(postgres->where() + " options=-cclient_min_messages=error");
    extras::postgres_queue jobs(store, "canceled", {.timeout = 60s});
    done(jobs.push("first"));
    const extras_test::canceled_commits canceled(postgres->where());
    for (int i = 0; i < 2; ++i) CHECK(jobs.push({{"job", {}, "id"}}).outcome == outcome::unknown);
}

namespace {

/// A queue in a database of its own, and what its pushes, pulls and acks have cost.
struct churn {
    explicit churn(const std::string& database)
        : store(shared_postgres()->where() + " dbname=" + database) {
        done(jobs.push(numbered(0, 200)));
        store.transaction(
            extras::isolation::read_committed,
            [&](auto& in) { backend = in.query("SELECT pg_backend_pid()")[0][0].value_or(""); },
            60s);
    }
    void turn() {
        const auto batch = numbered(0, 100);
        const double began = server_seconds();
        const auto start = clock::now();
        done(jobs.push(batch));
        REQUIRE(jobs.ack(jobs.pull(100, 1s).messages).count == 100);
        seconds += std::chrono::duration<double>(clock::now() - start).count();
        cpu.push_back(server_seconds() - began);
    }
    double median_cpu() {
        std::ranges::sort(cpu);
        return cpu.at(cpu.size() / 2);
    }
    double server_seconds() const {
        ::clockid_t its{};
        ::timespec now{};
        REQUIRE(::clock_getcpuclockid(std::stoi(backend), &its) == 0);
        ::clock_gettime(its, &now);
        return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
    }
    extras::postgres store;
    extras::postgres_queue jobs{store, "churn", {.timeout = 60s}};
    std::string backend;
    double seconds = 0;
    std::vector<double> cpu; ///< the server's, in each turn; a loaded machine hardly changes it
};

} // namespace

// A snapshot holds back its own database only. The two take turns, so both meet the same load.
TEST_CASE("postgres: an open snapshot leaves 70 % of the claim rate") {
    if (shared_postgres() == nullptr) return;
    session(shared_postgres()->where())("CREATE DATABASE free");
    churn held("postgres"), free("free");
    const session snapshot(shared_postgres()->where()), sql(shared_postgres()->where());
    snapshot("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM joinery_queue");
    if (is_long)
        for (const auto end = clock::now() + 60s; clock::now() < end;) held.turn();
    else
        sql("INSERT INTO joinery_queue SELECT 'churn', 'x' || n, 0, '2001-01-01' FROM "
            "generate_series(1, 60000) n; DELETE FROM joinery_queue WHERE id LIKE 'x%'");
    held.seconds = 0;
    held.cpu.clear();
    for (int i = 0; i < (is_long ? 3000 : 100); ++i) {
        held.turn();
        free.turn();
    }
    std::uint64_t dead_tuples = 0;
    wait_until([&] { // the statistics come late
        dead_tuples = std::stoull(sql("SELECT pg_stat_get_dead_tuples('joinery_queue'::regclass)"));
        return dead_tuples >= 60'000;
    });
    MESSAGE("dead_tuples: ", dead_tuples, ", rate: ", free.seconds / held.seconds,
            ", by the server's median CPU time: ", free.median_cpu() / held.median_cpu());
    CHECK(free.median_cpu() / held.median_cpu() >= 0.7);
    if (is_long) CHECK(free.seconds / held.seconds >= 0.7);
}

TEST_CASE("postgres: a failover loses what the standby lacks, and no more") {
    if (shared_postgres() == nullptr) return;
    bool is_synchronous = false;
    SUBCASE("asynchronous") {}
    SUBCASE("synchronous") { is_synchronous = true; }
    postgres_server old;
    const session primary(old.where());
    postgres_server next(&old);
    const session standby(next.where());
    if (is_synchronous) {
        primary.configure("synchronous_standby_names", "*");
        primary("CHECKPOINT"); // the checkpointer makes the setting count
    }
    const std::string host = extras_test::own_address();
    extras::postgres store(old.where() + " host=" + host + "," + host + " port=" + old.port() +
                           "," + next.port());
    extras::postgres_queue jobs(store, "failover", {.timeout = 60s});
    done(jobs.push(numbered(0, 100)));
    done(jobs.ack(pull(jobs, 10)));
    const auto held = pull(jobs, 10);
    std::size_t pushed = 100;
    std::uint64_t lag = 0;
    const auto push = [&] { return jobs.push(numbered(pushed, 10)).ok() && (pushed += 10) > 0; };
    const auto fail_over = [&] {
        old.kill();
        next.promote();
    };
    if (is_synchronous) {
        const ::pid_t receiver = std::stoi(standby("SELECT pid FROM pg_stat_wal_receiver"));
        extras::postgres other(old.where());
        REQUIRE(extras::postgres_queue(other, "unconfirmed", {.timeout = 60s}).push("").ok());
        ::kill(receiver, SIGSTOP);
        CHECK(!extras::postgres_queue(other, "unconfirmed", {.timeout = 200ms}).push("").ok());
        ::kill(receiver, SIGCONT);
        auto producer = std::async(std::launch::async, [&] {
            while (store.failovers() == 0 && push()) std::this_thread::sleep_for(1ms);
        });
        wait_until([&] { return standby("SELECT count(*) > 200 FROM joinery_queue") == "t"; });
        fail_over();
        producer.get();
    } else {
        wait_until([&] { return store.standbys(60s).at(0).lag == 0; });
        standby.configure("primary_conninfo", "");
        wait_until([&] { return primary("SELECT count(*) FROM pg_stat_replication") == "0"; });
        REQUIRE(push());
        lag = store.standbys(60s).at(0).lag;
        fail_over();
    }
    done(jobs.ack(held));
    std::set<std::size_t> found;
    for (auto got = pull(jobs, 200); !got.empty(); got = pull(jobs, 200))
        for (const auto& each : got) CHECK(found.insert(std::stoul(each.body)).second);
    const auto between = [&](std::size_t first, std::size_t last) {
        return static_cast<std::size_t>(
            std::distance(found.lower_bound(first), found.lower_bound(last)));
    };
    const std::size_t lost_by_lag = pushed - 20 - between(20, pushed);
    MESSAGE("pushed: ", pushed, ", lost_by_lag: ", lost_by_lag, ", bytes of lag: ", lag);
    CHECK(store.failovers() == 1);
    CHECK(between(0, 20) == 0);
    CHECK(between(20, 100) == 80);
    CHECK(lost_by_lag == (is_synchronous ? 0 : 10));
    CHECK(lost_by_lag <= lag);
}

} // namespace work_queue_test
