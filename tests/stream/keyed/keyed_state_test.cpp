// SPDX-License-Identifier: Apache-2.0
#include "../support/journal_keeper.hpp"

#include <containers/hex.hpp>
#include <gossip/random.hpp>

#include <boost/hana/define_struct.hpp>
#include <doctest/doctest.h>

#include <ctime>
#include <limits>
#include <set>
#include <string>
#include <tuple>

namespace keyed_state_test {

using namespace keyed_support;
using namespace std::chrono_literals;
using doctest::Contains;
using stream::timestamp;
using group_list = std::vector<std::uint32_t>;

struct visit {
    BOOST_HANA_DEFINE_STRUCT(visit, (std::uint32_t, count));
};
struct longer_visit {
    BOOST_HANA_DEFINE_STRUCT(longer_visit, (std::uint64_t, count), (std::string, page));
};
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (std::uint32_t, count), (double, price));
};

struct restored : journal_keeper {
    explicit restored(const stream::keyed_state_options& options = {}) : state(options) {
        restore(state);
    }

    stream::keyed_state state;
};

TEST_CASE_FIXTURE(restored,
                  "a restore goes back to the commit, and fetches only what the state lacks") {
    const auto counts = state.table<std::string, int>(1);
    counts.put(0, "kept", 1);
    counts.put(1, "erased", 2);
    run_epoch(state);
    counts.erase(1, "erased");
    commit(state.seal(2)); // the state does not hear of it
    counts.put(0, "sealed", 3);
    std::ignore = state.seal(3);
    counts.put(0, "open", 4);
    CHECK(counts.find(0, "sealed") == 3);
    CHECK(restore(state).empty());

    stream::keyed_state other;
    CHECK(restore(other) == group_list{0, 1});
    for (const auto& each : {counts, other.table<std::string, int>(1)}) {
        CHECK(each.find(0, "kept") == 1);
        for (const char* key : {"sealed", "open"}) CHECK_FALSE(each.contains(0, key));
        CHECK_FALSE(each.contains(1, "erased"));
    }
    CHECK(other.live_bytes() == state.live_bytes());
}

TEST_CASE_FIXTURE(restored, "a rollback reloads the groups that have changed since") {
    const auto counts = state.table<int, int>(1);
    counts.put(0, 1, 1);
    counts.put(1, 1, 1);
    run_epoch(state);
    const auto savepoint = journals;
    counts.put(1, 2, 2);
    run_epoch(state);
    journals = savepoint;
    CHECK(restore(state) == group_list{1});
    CHECK(counts.find(1, 1) == 1);
    CHECK_FALSE(counts.contains(1, 2));
}

template <class Key>
void check_order(const std::set<Key>& keys) {
    restored job;
    const auto table = job.state.ordered_table<Key>(1);
    for (const Key& each : keys) table.put(0, each);
    job.run_epoch(job.state);
    std::vector<Key> found;
    table.scan(0, {}, {}, [&](const Key& key, auto) { found.push_back(key); });
    CHECK(std::ranges::equal(found, keys));
}

TEST_CASE("an ordered table has the order of its keys") {
    using limits = std::numeric_limits<std::int64_t>;
    check_order<std::int64_t>({limits::min(), -256, -1, 0, 1, 255, 256, limits::max()});
    check_order<std::uint8_t>({0, 127, 128, 255});
    check_order<timestamp>({stream::start_of_time, timestamp(), stream::end_of_time});
    std::set<std::tuple<std::string, std::int16_t, std::string>> tuples;
    const std::string zero(1, '\0');
    const std::set<std::string> texts{"",  zero,       zero + zero, zero + '\1',
                                      "a", 'a' + zero, "ab",        "\xff"};
    for (const std::string& first : texts)
        for (const int number : {-1, 0, 1})
            for (const std::string& last : texts) tuples.emplace(first, number, last);
    check_order(tuples);
}

TEST_CASE("a large ordered table equals a plain map through epochs, sweeps and restores") {
    for (std::uint64_t seed = 0; seed < 3; ++seed) {
        CAPTURE(seed);
        gossip::random random(seed);
        restored job({.max_pending_bytes = 20'000});
        const auto table = job.state.ordered_table<std::uint64_t, std::string>(1);
        std::map<std::uint64_t, std::string> plain;
        for (unsigned epoch = 0; epoch < 40; ++epoch) {
            for (int left = 60; left > 0; --left) {
                const std::uint64_t key = random.below(600);
                if (random.below(40) < epoch)
                    REQUIRE(table.erase(0, key) == (plain.erase(key) != 0));
                else
                    table.put(0, key,
                              plain[key] = std::string(
                                  random.below(random.below(20) == 0 ? 3000 : 60), 'v'));
                const std::uint64_t from = random.below(2) * random.below(600);
                auto expected = plain.lower_bound(from);
                int most = 3;
                table.scan(0, from, from + 50, [&](std::uint64_t found, const std::string& value) {
                    REQUIRE((expected != plain.end() && found == expected->first &&
                             value == expected->second));
                    ++expected;
                    return --most > 0;
                });
                REQUIRE((most == 0 || expected == plain.lower_bound(from + 50)));
            }
            job.commit(job.state.seal(job.epoch + 1));
            if (random.below(3) != 0) job.state.commit(job.epoch);
            journal_keeper copy = job;
            stream::keyed_state other({.max_pending_bytes = 2000});
            copy.restore(other);
            std::map<std::uint64_t, std::string> loaded;
            other.ordered_table<std::uint64_t, std::string>(1).scan(
                0, {}, {}, [&](auto key, auto& value) { loaded[key] = value; });
            REQUIRE((loaded == plain));
        }
    }
}

TEST_CASE_FIXTURE(restored,
                  "journals cost what changes, shrink with the state, and rest when it does") {
    const auto table = state.table<std::uint32_t, std::string>(1);
    for (std::uint32_t key = 0; key < 1000; ++key) table.put(key % 2, key, std::string(57, 'v'));
    const std::size_t whole = run_epoch(state);
    std::size_t appended = 0;
    for (std::uint32_t key = 0; key < 3000; ++key) {
        table.update(key % 2, key % 1000)[0] = 'w';
        if (key % 20 == 0) appended += run_epoch(state);
        REQUIRE(size() < 2 * whole);
    }
    CHECK(appended < 4 * 3 * whole);
    for (std::uint32_t key = 100; key < 1000; ++key) table.erase(key % 2, key);
    for (int left = 3; left > 0; --left) run_epoch(state);
    CHECK(size() < whole / 6);
    CHECK(run_epoch(state) == 0);
}

TEST_CASE_FIXTURE(restored, "a sweep keeps the tables that the program does not open") {
    state.table<int, int>(1).put(0, 1, 2);
    run_epoch(state);
    stream::keyed_state ignorant, later;
    restore(ignorant);
    const std::uint64_t former_end = journals.at(0).about.end;
    ignorant.repair({0, 7});
    run_epoch(ignorant);
    CHECK(journals.at(0).about.begin == former_end);
    restore(later);
    CHECK(later.table<int, int>(1).find(0, 1) == 2);
}

TEST_CASE("a repair of more than max_pending_bytes takes several epochs") {
    restored job({.max_pending_bytes = 1000});
    const auto table = job.state.table<int, std::string>(1);
    for (int key = 0; key < 100; ++key) table.put(0, key, std::string(100, 'v'));
    CHECK(job.state.is_full());
    const std::size_t whole = job.run_epoch(job.state);
    CHECK_FALSE(job.state.is_full());
    for (int left = 12; left > 0 && job.journals.at(0).about.begin == 0; --left) {
        job.state.repair({0});
        CHECK(job.run_epoch(job.state) < 1500);
    }
    CHECK(job.journals.at(0).about.begin == whole);
}

TEST_CASE_FIXTURE(restored, "timers fire in order, once, and survive a restore") {
    const auto timers = state.timers<std::string>(1);
    for (const int at : {30, 10, 20, 10}) timers.set(0, timestamp(at * 1ms), "a");
    CHECK(timers.cancel(0, timestamp(20ms), "a"));
    CHECK_FALSE(timers.next_due(0, timestamp(9ms)));
    run_epoch(state);

    std::string fired;
    const auto note = [&](timestamp at, const std::string& key) {
        fired += key + std::to_string(at.time_since_epoch().count());
        if (key == "a") timers.set(0, timestamp(5ms), "b");
    };
    for (int round = 0; round < 2; ++round) {
        timers.fire(0, timestamp(29ms), note);
        CHECK(std::exchange(fired, {}) == "a10b5");
        timers.fire(0, timestamp::max(), note);
        CHECK(std::exchange(fired, {}) == "a30b5");
        restore(state);
    }
}

TEST_CASE_FIXTURE(restored,
                  "entries expire at their latest deadlines, in order, and leave nothing") {
    const auto sessions = state.expiring_table<std::string, int>(1);
    ++sessions.update(0, "long", timestamp(10ms));
    ++sessions.update(0, "short", timestamp(20ms));
    ++sessions.update(0, "erased", timestamp(5ms));
    run_epoch(state);
    for (const auto deadline : {30ms, 15ms}) ++sessions.update(0, "long", timestamp(deadline));
    sessions.erase(0, "erased");

    std::string expired;
    const auto note = [&](timestamp, const std::string& key, int count) {
        expired += key + std::to_string(count);
    };
    sessions.expire(0, timestamp(19ms), note);
    CHECK(sessions.find(0, "long") == 3);
    sessions.expire(0, timestamp(30ms), note);
    CHECK(expired == "short1long3");
    CHECK_FALSE(sessions.next_due(0, stream::end_of_time));
}

TEST_CASE_FIXTURE(restored, "a struct may gain fields, which the older program keeps") {
    state.table<int, visit>(1).put(0, 7, {1});
    run_epoch(state);
    stream::keyed_state newer, older, newest;
    restore(newer);
    newer.table<int, longer_visit>(1).update(0, 7).page = "home";
    run_epoch(newer);
    restore(older);
    ++older.table<int, visit>(1).update(0, 7).count;
    run_epoch(older);
    restore(newest);
    const longer_visit found = newest.table<int, longer_visit>(1).find(0, 7).value();
    CHECK((found.count == 2 && found.page == "home"));
}

TEST_CASE_FIXTURE(restored,
                  "a table of an unrelated type is refused, at the restore or when it is opened") {
    state.table<int, longer_visit>(1).put(0, 7, {1, ""});
    state.table<int, std::uint64_t>(2).put(0, 7, std::uint64_t{1} << 40U);
    run_epoch(state);
    stream::keyed_state other, early;
    restore(other);
    CHECK_THROWS_WITH_AS((other.table<int, order>(1)),
                         Contains("table 1 of key group 0 has values of another struct"),
                         stream::keyed_state_error);
    CHECK_THROWS_WITH((other.table<unsigned, longer_visit>(1)), Contains("keys of another type"));
    CHECK_THROWS_WITH((other.table<int, std::int64_t>(2)), Contains("values of another type"));
    CHECK_THROWS_WITH((other.expiring_table<int, std::uint64_t>(2)),
                      Contains("values of another type"));
    CHECK_THROWS_WITH((other.table<int, std::uint32_t>(2).find(0, 7)), Contains("cannot read"));
    early.table<int, std::string>(2);
    CHECK_THROWS_AS(restore(early), stream::keyed_state_error);
    CHECK_FALSE(early.is_restored());
}

TEST_CASE_FIXTURE(restored, "an unrelated type is refused inside an optional or a variant too") {
    state.table<int, std::optional<longer_visit>>(1).put(0, 7, longer_visit{1, "home"});
    state.table<int, std::variant<std::int64_t, std::string>>(2).put(0, 7, -1);
    run_epoch(state);
    stream::keyed_state other;
    restore(other);
    CHECK_THROWS_AS((other.table<int, std::optional<order>>(1)), stream::keyed_state_error);
    CHECK_THROWS_AS((other.table<int, std::variant<std::uint64_t, std::string>>(2)),
                    stream::keyed_state_error);
    CHECK(other.table<int, std::variant<std::int64_t, std::string, double>>(2).contains(0, 7));
}

TEST_CASE("is_full sees values that grow through a reference, but not those that are replaced") {
    restored job({.max_pending_bytes = 100'000});
    const auto table = job.state.table<int, std::string>(1);
    for (int left = 3000; left > 0; --left) table.put(0, 0, std::string(100, 'v'));
    CHECK_FALSE(job.state.is_full());
    for (int count = 0; count < 1500; ++count) table.update(0, count % 10).append(100, 'v');
    CHECK(job.state.is_full());
}

TEST_CASE_FIXTURE(restored, "late timers do not search again through those that have fired") {
    const auto timers = state.timers<int>(1);
    for (int key = 0; key < 2000; ++key) timers.set(0, timestamp(1s), key);
    run_epoch(state);
    const auto cpu_time_of = [](auto work) {
        const std::clock_t began = std::clock();
        work();
        return std::clock() - began;
    };
    const auto fire = [&] { timers.fire(0, timestamp(1s), [](timestamp, int) {}); };
    const auto usual = cpu_time_of(fire);
    const auto late = cpu_time_of([&] {
        for (int key = 0; key < 200; ++key) {
            timers.set(0, timestamp(), key);
            fire();
        }
    });
    CHECK(late < 10 * usual + CLOCKS_PER_SEC / 100);
}

TEST_CASE("a forgotten or misordered call is named") {
    journal_keeper job;
    stream::keyed_state state;
    const auto table = state.table<std::string, int>(1);
    CHECK_THROWS_WITH(table.put(0, "a"), Contains("before restore"));
    CHECK_THROWS_WITH((state.table<int, int>(1)), Contains("opened twice"));
    CHECK_THROWS_WITH((state.table<int, int>(101)), Contains("1 to 100"));
    restore_event without = job.next_generation();
    without.journals.clear();
    CHECK_THROWS_WITH(state.begin_restore(without), Contains("has_journals"));
    CHECK_THROWS_WITH(state.load({}), Contains("without begin_restore"));

    job.restore(state);
    CHECK_THROWS_WITH(table.put(2, "a"), Contains("key group 2 is not in the last restore"));
    CHECK_THROWS_WITH(table.put(0, std::string(65'537, 'k')), Contains("64 KiB"));
    CHECK_THROWS_WITH(state.commit(1), Contains("before its seal"));
    CHECK_THROWS_WITH(std::ignore = state.seal(2), Contains("1 is next"));
    for (std::uint64_t epoch = 1; epoch <= 100; ++epoch) std::ignore = state.seal(epoch);
    CHECK_THROWS_WITH(std::ignore = state.seal(101), Contains("commit was not called"));
}

TEST_CASE_FIXTURE(restored, "parallel tasks restore different groups of one member") {
    state.table<int, int>(1).put(1, 1, 1);
    run_epoch(state);
    stream::keyed_state task;
    CHECK(task.begin_restore(next_generation(), group_list{0}).empty());
    CHECK(task.seal(2).size() == 1);
}

TEST_CASE_FIXTURE(restored, "a journal keeps its bytes, and any other is refused") {
    state.table<std::pair<std::string, std::int16_t>, std::string>(3).put(0, {"k", -2}, "v");
    run_epoch(state);
    std::vector<std::byte>& bytes = journals.at(0).bytes;
    CHECK(containers::to_hex(stream::detail::keyed::text_of(bytes)) ==
          "0003"
          "0121" // the header
          "0214"
          "0003"
          "0d28737472696e672c2069313629"
          "3865c117"
          "00" // the table's type
          "0603"
          "036b00007ffe"
          "0176");

    stream::keyed_state other;
    SUBCASE("a later format") { bytes[2] = std::byte{2}; }
    SUBCASE("a cut") {
        bytes.pop_back();
        --journals.at(0).about.end;
    }
    CHECK_THROWS_WITH_AS(restore(other), Contains("a later release"), stream::keyed_state_error);
}

} // namespace keyed_state_test
