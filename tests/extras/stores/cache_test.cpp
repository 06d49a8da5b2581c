// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The cache over a store in memory. examples/17_cache.sh has real hosts and a real store.
#include <doctest/doctest.h>

#include "../../gossip/support/seeds.hpp"
#include "key_value_checks.hpp"

#include <crdt/hybrid_clock.hpp>
#include <extras/cache.hpp>
#include <gossip/engine.hpp>
#include <testing/memory_store.hpp>
#include <testing/network.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace cache_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
namespace testing = joinery::testing;
using namespace std::chrono_literals;
using fault = testing::memory_store::fault;
using std::chrono::milliseconds;
using storage::outcome;

/// A store for many threads, which runs a hook before and after each read and write.
class database : public storage::key_value {
public:
    testing::memory_store data;
    std::function<void()> before = [] {}, after = [] {};
    std::atomic<int> reads = 0, stale_reads = 0;

    storage::capabilities capabilities() const override { return data.capabilities(); }
    std::uint64_t failovers() const override { return data.failovers(); }

private:
    template <class Call>
    auto between_hooks(Call call) {
        before();
        std::unique_lock held(mutex_);
        auto result = call();
        held.unlock();
        after();
        return result;
    }
    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        ++(how.stale ? stale_reads : reads);
        return between_hooks([&] { return data.get_each(keys); });
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds) override {
        return between_hooks([&] { return data.apply_each(batches); });
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options&) override {
        return data.scan(prefix, cursor, limit);
    }
    std::mutex mutex_;
};

struct state {
    BOOST_HANA_DEFINE_STRUCT(state, (extras::cache_invalidations, invalidations));
    bool operator==(const state&) const = default;
};

/// What a cache uses of a shared_replica, with the test in the place of its threads.
template <class State>
struct replica {
    std::string name() const { return its_name; }
    crdt::stamp_t next_stamp() { return stamps.tick(wall_ms); }
    void on_change(std::function<void(const State&)> f) { notify = std::move(f); }
    template <class F>
    void update(F f) {
        if (refuses) throw std::runtime_error("refused");
        crdt::replica_id id = crdt::replica_id::of(its_name, 1);
        const auto same = [&] { return id; };
        gossip::changes<State> change(content, id, same);
        f(change);
        sent.push_back(change.delta());
    }

    std::string its_name;
    std::uint64_t wall_ms = 1'700'000'000'000;
    bool refuses = false;
    State content = {};
    crdt::hybrid_clock stamps = {};
    std::vector<State> sent = {};
    std::function<void(const State&)> notify = {};
};

struct member {
    member(database& db, const std::string& name, const extras::cache_options& options = {})
        : cluster{name}, cache(db, cluster, options) {}
    void send_to(member& other) {
        for (const state& delta : std::exchange(cluster.sent, {})) other.cluster.notify(delta);
    }
    replica<state> cluster;
    extras::cache cache;
};

/// A clock that the test moves.
struct timed {
    milliseconds now{1};
    extras::cache_options with_ttl(milliseconds ttl) {
        return {.ttl = ttl, .clock = [this] { return std::chrono::steady_clock::time_point(now); }};
    }
};

bool is_hit(extras::cache& cache, const std::string& key) {
    const auto before = cache.statistics().hits;
    cache.get(key);
    return cache.statistics().hits > before;
}
int number_in(const storage::get_result& found) { return std::stoi(found.value.value_or("0")); }
/// Another key in the slot of `key`.
std::string neighbour_of(const std::string& key) {
    using table = extras::detail::cache_table;
    std::size_t n = 0;
    while ((table::hash_of(std::to_string(n)) - table::hash_of(key)) % table::slot_count != 0) ++n;
    return std::to_string(n);
}
void await(const std::function<bool()>& holds) {
    for (int tries = 0; tries < 20'000 && !holds(); ++tries) std::this_thread::sleep_for(1ms);
}

TEST_CASE("a cache passes the suite of stores") {
    database db;
    const auto cache = std::make_shared<extras::cache>(db, extras::cache_options{.capacity = 16});
    const auto pass_time = [&](milliseconds by) { db.data.advance(by); };
    for (const auto& broken : testing::check_key_value(
             [&] { return cache; },
             {.pass_time = pass_time, .run_together = extras_test::run_together}))
        FAIL_CHECK(broken);
    CHECK(cache->statistics().hits > 0);
}

TEST_CASE("the least recently used copy goes first, by entries and by bytes") {
    database db;
    extras::cache few(db, {.capacity = 2}), small(db, {.max_bytes = 20});
    for (const char* key : {"a", "b", "c"}) db.put(key, "123456789");
    for (extras::cache* cache : {&few, &small}) {
        for (const char* key : {"a", "b", "a", "c"}) cache->get(key);
        CHECK(cache->statistics().evictions == 1);
        CHECK(cache->statistics().bytes == 20);
        CHECK((is_hit(*cache, "a") && is_hit(*cache, "c") && !is_hit(*cache, "b")));
    }
    db.put("huge", std::string(17, 'x'));
    CHECK(small.get("huge").value->size() == 17);
    CHECK((is_hit(small, "b") && is_hit(small, "c") && !is_hit(small, "huge")));
}

TEST_CASE("a copy, also of an absent key, ends a ttl after its load began") {
    database db;
    timed time;
    extras::cache cache(db, time.with_ttl(10s));
    db.after = [&] { time.now += 4s; };
    CHECK(!cache.get("a").value);
    db.data.put("a", "new");
    time.now += 5999ms;
    CHECK(!cache.get_shared("a")->value);
    time.now += 1ms;
    CHECK(cache.get_shared("a")->value == "new");
    CHECK(cache.get_shared("a") == cache.get_shared("a"));
}

TEST_CASE("cold keys load in one call, from the primary, and failures are not kept") {
    database db;
    extras::cache cache(db);
    cache.get("b");
    cache.get_each(std::vector<std::string>{"a", "b", "c", "a"}, {.stale = true});
    CHECK((db.reads == 2 && db.stale_reads == 0 && cache.statistics().loads == 3));
    db.data.inject(fault::unavailable);
    CHECK(cache.get("d").reason == "injected");
    db.before = [] { throw storage::store_error(storage::store_error::cause::denied, "denied"); };
    CHECK_THROWS_AS(cache.get("d"), storage::store_error);
    db.before = [] {};
    CHECK(cache.get("d", {.timeout = 10ms}).ok());
}

TEST_CASE("a failover drops all copies") {
    database db;
    extras::cache cache(db);
    db.data.pause_replication();
    cache.put("a", "lost");
    CHECK(cache.get("a").value == "lost");
    db.data.fail_over();
    CHECK(!cache.get_shared("a")->value);
    CHECK(is_hit(cache, "a"));
}

TEST_CASE("each outcome of a write invalidates what it may have changed") {
    database db;
    member anna(db, "anna"), bert(db, "bert");
    const auto dropped_by = [&](const std::function<void()>& write) {
        anna.cache.get("a");
        bert.cache.get("a");
        write();
        anna.send_to(bert);
        return std::string(is_hit(anna.cache, "a") ? "" : "here") +
               (is_hit(bert.cache, "a") ? "" : " and there");
    };
    const auto failing = [&](fault how) {
        return dropped_by([&] {
            db.data.inject(how);
            anna.cache.put("a", "1");
        });
    };
    CHECK(dropped_by([&] { anna.cache.erase("a"); }) == "here and there");
    CHECK(dropped_by([&] { anna.cache.invalidate("a"); }) == "here and there");
    CHECK(failing(fault::lost_reply) == "here and there");
    CHECK(failing(fault::unavailable) == "");
    CHECK(dropped_by([&] { anna.cache.put("a", "2", storage::absent); }) == "here");
    CHECK(dropped_by([&] { anna.cache.apply({{.key = "a", .action = storage::action::check}}); }) ==
          "here");
    CHECK(dropped_by([&] {
              db.after = [] { throw std::runtime_error("after the commit"); };
              CHECK_THROWS(anna.cache.put("a", "3"));
              db.after = [] {};
          }) == "here and there");
    anna.cluster.refuses = true;
    CHECK(dropped_by([&] { CHECK(anna.cache.put("a", "4").ok()); }) == "here");
    CHECK(anna.cache.statistics().unsent == 1);
}

TEST_CASE("an invalidation drops its key alone and once, and its slot only after a gap") {
    database db;
    member anna(db, "anna"), bert(db, "bert");
    const std::string other = neighbour_of("a");
    bert.cache.get(other);
    for (int i = 0; i < 3; ++i) anna.cache.put("a", "1");
    anna.send_to(bert);
    for (member* each : {&anna, &bert}) {
        each->cache.get("a");
        each->cluster.notify(anna.cluster.content);
        CHECK(is_hit(each->cache, "a"));
    }
    CHECK(is_hit(bert.cache, other));

    bert.cache.get("b");
    anna.cache.put(other, "2");
    anna.cache.put("a", "2");
    bert.cluster.notify(anna.cluster.content); // which has only the second
    CHECK(bert.cache.get(other).value == "2");
    CHECK(is_hit(bert.cache, "b"));
}

TEST_CASE("invalidations are bounded, and outlive the copies of a member that is cut off") {
    database db;
    timed time;
    member anna(db, "anna"), bert(db, "bert", time.with_ttl(1h));
    bert.cache.get("0");
    anna.cache.put("0", "new");
    for (int i = 0; i < 6000; ++i) anna.cache.invalidate(std::to_string(i));
    const auto& kept = anna.cluster.content.invalidations;
    CHECK((kept.size() > 3000 && kept.size() <= 4096));
    anna.cluster.wall_ms += 3'599'000;
    anna.cache.invalidate("a");
    CHECK(kept.size() > 3000);
    anna.cluster.wall_ms += 62'000;
    anna.cache.invalidate("a");
    CHECK(kept.size() == 1);
    time.now += 1h;
    CHECK(bert.cache.get("0").value == "new");
    CHECK_THROWS_AS(member(db, "cleo", {.ttl = 61min}), std::invalid_argument);
    CHECK_THROWS_AS(extras::cache(db, {.capacity = 0}), std::invalid_argument);
    CHECK_THROWS_AS(extras::cache(db, {.ttl = 0s}), std::invalid_argument);
}

TEST_CASE("a replica may outlive its cache") {
    database db;
    member anna(db, "anna");
    replica<state> cluster{"bert"};
    extras::cache(db, cluster).get("a");
    anna.cache.put("a", "1");
    CHECK_NOTHROW(cluster.notify(anna.cluster.content));
}

TEST_CASE("the bytes of an invalidation stay as they are") {
    database db;
    member anna(db, "anna");
    anna.cache.put("prices/milk", "119");
    anna.cache.put("prices/milk", "129");
    std::string hex;
    for (const std::byte each : joinery::wire::encode(anna.cluster.content))
        for (const int shift : {4, 0}) hex += "0123456789abcdef"[int(each) >> shift & 15];
    CHECK(hex == "4a4e0220bec292019e7c24ba37e0b394ffbc3101a0a8b499c2d7e29bbc0101848080"
                 "c0d6fcf3c501399452336379305b01a0a8a0eaf1eac5df77828080c0d6fcf3c50100");
}

/// Three members whose clocks differ. Around each access of the store, other reads, writes and
/// deliveries happen. A read must reach its floor: what its member has written, read or received.
class interleavings {
public:
    explicit interleavings(std::uint64_t seed) : chance_(seed) {
        for (const char* name : {"anna", "bert", "cleo"})
            members_.emplace_back(db_, name).cluster.wall_ms += chance_.below(50'000);
        db_.before = db_.after = [this] {
            note_commits();
            if (++depth_ < 3)
                for (auto n = chance_.below(3); n > 0; --n) step();
            --depth_;
        };
    }
    void read(std::size_t at) {
        const std::string& key = keys_[chance_.below(keys_.size())];
        const int floor = floors_[at][key];
        const auto found = members_[at].cache.get(key, {.timeout = 0ms});
        if (!found.ok()) return; // the load that it needs is further up this thread's stack
        if (number_of(found.version) < floor) ++stale_reads;
        raise(at, key, number_of(found.version));
    }
    void step() {
        const std::size_t at = chance_.below(3), what = chance_.below(8);
        if (what < 4) return read(at);
        if (what < 5) return write(at);
        deliver(at);
    }
    std::uint64_t sum_of(std::uint64_t extras::cache_statistics::* counter) const {
        std::uint64_t sum = 0;
        for (const member& each : members_) sum += each.cache.statistics().*counter;
        return sum;
    }
    int stale_reads = 0;

private:
    struct message {
        state delta;
        std::map<std::string, int> writes;
    };
    /// Numbers the versions in the order of their commits.
    void note_commits() {
        for (const std::string& key : keys_)
            numbers_.emplace(db_.data.get(key).version.token, static_cast<int>(numbers_.size()));
    }
    int number_of(storage::version version) const { return numbers_.at(version.token); }
    void raise(std::size_t at, const std::string& key, int number) {
        floors_[at][key] = (std::max)(floors_[at][key], number);
    }
    void write(std::size_t at) {
        const std::string& key = keys_[chance_.below(keys_.size())];
        const int number = number_of(members_[at].cache.put(key, "").version);
        raise(at, key, number);
        for (std::size_t to = 0; to < 3; ++to)
            if (to != at)
                flying_[to].push_back({members_[at].cluster.sent.back(), {{key, number}}});
        members_[at].cluster.sent.clear();
    }
    /// In any order, some twice, and some merged with another.
    void deliver(std::size_t at) {
        auto& waiting = flying_[at];
        message all;
        for (auto n = 1 + chance_.below(2); n > 0 && !waiting.empty(); --n) {
            std::swap(waiting[chance_.below(waiting.size())], waiting.back());
            crdt::merge(all.delta, waiting.back().delta);
            all.writes.insert(waiting.back().writes.begin(), waiting.back().writes.end());
            if (!chance_.chance(1, 5)) waiting.pop_back();
        }
        members_[at].cluster.notify(all.delta);
        for (const auto& [key, number] : all.writes) raise(at, key, number);
    }

    gossip::random chance_;
    database db_;
    std::deque<member> members_;
    std::vector<std::string> keys_{"a", neighbour_of("a"), "b"};
    std::map<std::uint64_t, int> numbers_;
    std::array<std::map<std::string, int>, 3> floors_;
    std::array<std::vector<message>, 3> flying_;
    int depth_ = 0;
};

TEST_CASE("a fill that races an invalidation is never served") {
    std::uint64_t rejected = 0, hits = 0, count = 0;
    for (const auto seed : gossip_test::seeds(std::getenv("JOINERY_LONG") != nullptr ? 200 : 40)) {
        interleavings run(seed);
        for (std::size_t i = 0; i < 500; ++i, ++count) {
            run.read(i % 3);
            run.step();
        }
        REQUIRE_MESSAGE(run.stale_reads == 0, "seed " << seed);
        rejected += run.sum_of(&extras::cache_statistics::fills_rejected);
        hits += run.sum_of(&extras::cache_statistics::hits);
    }
    MESSAGE(count << " interleavings, hits " << hits << ", fills_rejected " << rejected);
    CHECK((rejected > 0 && hits > 0));
}

/// Five members on the simulated network. A read must show each write whose invalidation its
/// member's engine has.
class simulation {
public:
    static constexpr std::size_t size = 5, key_count = 20;

    explicit simulation(std::uint64_t seed) : net(seed, {300, 50, 1ms, 30ms}), chance_(seed) {
        for (std::size_t i = 0; i < size; ++i) {
            gossip::config settings{
                .name = "m" + std::to_string(i), .incarnation = 1, .seeds = {"m0", "m4"}};
            settings.feed_bytes = 4096;
            settings.relay_bytes = 1024; // what a partition has held back needs repair
            net.add(settings.name, gossip::engine<state>(settings, seed * size + i));
            members_.emplace_back(db_, settings.name, extras::cache_options{.ttl = 1h});
        }
    }
    /// After 200 ms, each member reads each key. Returns how many reads differ from the store.
    int turn(bool writes) {
        if (writes) write(chance_.below(size), chance_.below(key_count));
        net.run_for(200ms);
        int behind = 0;
        for (std::size_t at = 0; at < size; ++at) {
            members_[at].cluster.notify(net.engine(at).changes_since(cursors_[at]).delta);
            for (std::size_t key = 0; key < key_count; ++key) {
                const int found = number_in(*members_[at].cache.get_shared(std::to_string(key)));
                for (const auto& [number, entry, stamp] : written_[key])
                    if (number > found &&
                        net.engine(at).state().invalidations.stamp(entry) >= stamp)
                        ++stale_reads;
                if (!written_[key].empty() && std::get<0>(written_[key].back()) != found) ++behind;
            }
        }
        return behind;
    }
    testing::network<gossip::engine<state>> net;
    int stale_reads = 0;

private:
    void write(std::size_t at, std::size_t key) {
        members_[at].cache.put(std::to_string(key), std::to_string(++writes_));
        const state& delta = members_[at].cluster.sent.back();
        const std::uint64_t entry = delta.invalidations.entries().front().first;
        written_[key].emplace_back(writes_, entry, delta.invalidations.stamp(entry));
        net.engine(at).merge_local(delta);
    }

    gossip::random chance_;
    database db_;
    std::deque<member> members_;
    std::array<gossip::feed_cursor, size> cursors_;
    std::array<std::vector<std::tuple<int, std::uint64_t, crdt::stamp_t>>, key_count> written_;
    int writes_ = 0;
};

TEST_CASE("with 30% loss and a partition, every invalidation arrives") {
    for (const auto seed : gossip_test::seeds(std::getenv("JOINERY_LONG") != nullptr ? 20 : 2)) {
        INFO("seed " << seed);
        simulation run(seed);
        for (int i = 0; i < 30; ++i) run.turn(true);
        run.net.partition({{0, 1}});
        for (int i = 0; i < 150; ++i) run.turn(true);
        CHECK(run.turn(false) > 0);
        run.net.heal();
        int turns = 0;
        while (run.turn(false) > 0) REQUIRE(++turns < 600);
        std::uint64_t repaired = 0;
        for (std::size_t at = 0; at < simulation::size; ++at)
            repaired += run.net.engine(at).statistics().entries_repaired;
        MESSAGE("repaired " << repaired << ", fresh after " << turns * 200 << " ms");
        CHECK(run.stale_reads == 0);
        CHECK((repaired > 0 && run.net.counts().lost > 0 && run.net.counts().cut > 0));
    }
}

TEST_CASE("100 readers of a cold key cause one load on each member") {
    database db;
    db.put("a", "1");
    member anna(db, "anna"), bert(db, "bert");
    const auto coalesced = [&] {
        return anna.cache.statistics().coalesced + bert.cache.statistics().coalesced;
    };
    db.before = [&] { await([&] { return coalesced() == 198 || db.reads > 2; }); };
    std::atomic<int> sum = 0;
    std::vector<std::function<void()>> readers;
    for (member* each : {&anna, &bert})
        readers.insert(readers.end(), 100,
                       [&sum, each] { sum += number_in(each->cache.get("a", {.timeout = 1min})); });
    extras_test::run_together(readers);
    MESSAGE("loads " << db.reads.load() << ", coalesced " << coalesced());
    CHECK((db.reads == 2 && coalesced() == 198 && sum == 200));
}

TEST_CASE("a reader keeps its timeout behind a load, and takes none that began before a write") {
    database db;
    extras::cache cache(db);
    std::atomic<bool> has_read = false, may_return = false;
    db.after = [&] {
        if (!has_read.exchange(true)) await([&] { return may_return.load(); });
    };
    auto slow = std::async(std::launch::async, [&] { return cache.get("a"); });
    await([&] { return has_read.load(); });
    CHECK(cache.get("a", {.timeout = 10ms}).outcome == outcome::unavailable);
    cache.put("a", "new");
    CHECK(cache.get("a", {.timeout = 10ms}).outcome == outcome::unavailable);
    auto later = std::async(std::launch::async, [&] { return cache.get("a", {.timeout = 1min}); });
    std::this_thread::sleep_for(20ms);
    may_return = true;
    CHECK((!slow.get().value && later.get().value == "new"));
    CHECK(cache.statistics().fills_rejected == 1);
}

TEST_CASE("threads read their own writes, and no version goes back") {
    database db;
    db.after = [] { std::this_thread::yield(); };
    extras::cache cache(db, {.capacity = 3});
    std::atomic<int> wrong = 0;
    std::vector<std::function<void()>> tasks;
    for (std::size_t own = 0; own < 4; ++own)
        tasks.emplace_back([&, own] {
            const std::vector<std::string> keys{"0", "1", "2", "3"};
            std::array<int, 4> floors{};
            for (int n = 1; n <= 200; ++n) {
                cache.put(keys[own], std::to_string(floors[own] = n));
                const auto found = cache.get_each(keys, {.timeout = 1min});
                for (std::size_t i = 0; i < 4; ++i)
                    if (number_in(found[i]) < std::exchange(floors[i], number_in(found[i])))
                        ++wrong;
            }
        });
    extras_test::run_together(tasks);
    CHECK(wrong == 0);
}

TEST_CASE("a reader who has time left loads again after another reader's timeout") {
    for (const milliseconds timeout : {1ms, 30'000ms, 600'000ms}) {
        database db;
        db.put("a", "1");
        db.put("b", "2");
        extras::cache cache(db);
        cache.get("b");
        db.before = [&] {
            await([&] { return cache.statistics().coalesced > 0; });
            if (db.reads == 2) db.data.inject(fault::unavailable);
        };
        auto first =
            std::async(std::launch::async, [&] { return cache.get("a", {.timeout = timeout}); });
        await([&] { return db.reads == 2; });
        const auto found = cache.get_each(std::vector<std::string>{"b", "a"}, {.timeout = 1min});
        CHECK(first.get().outcome == outcome::unavailable);
        CHECK(found[0].value == "2");
        // A load that had more time has failed for another reason, and its failure is shared.
        CHECK(number_in(found[1]) == (timeout < 1min ? 1 : 0));
        CHECK(db.reads == (timeout < 1min ? 3 : 2));
    }
}

} // namespace cache_test
