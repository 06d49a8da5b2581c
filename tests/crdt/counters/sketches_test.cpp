// SPDX-License-Identifier: Apache-2.0
// quantiles and top, and the sketches that they are made of. Their laws are in laws_logs_test.cpp.
#include <crdt/detail/shared/footprint.hpp>
#include <crdt/json.hpp>
#include <crdt/print.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/top.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <limits>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

namespace sketches_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using crdt::quantile_sketch;
using rng = joinery::gossip::random;

namespace {

const crdt::replica_id a{1}, b{2}, c{3};
constexpr std::uint64_t most = ~std::uint64_t{0};

double uniform(rng& random) { return static_cast<double>(random.next() >> 11U) * 0x1p-53; }

// Narrow, long-tailed, of both signs, or small integers.
double measurement(std::uint64_t kind, rng& random) {
    const double u = uniform(random);
    if (kind == 0) return 1000 + 100 * u;
    if (kind == 1) return std::exp(40 * u - 20);
    return kind == 2 ? std::sinh(20 * u - 10) : std::floor(5 * u);
}

// Skewed, even, or a few that just stand out from strings that come once.
std::string request(std::uint64_t kind, rng& random) {
    if (kind == 0) return std::to_string(static_cast<int>(std::exp(8 * uniform(random))));
    if (kind == 1) return std::to_string(random.below(40));
    return "/a/longer/path/" + std::to_string(random.below(random.chance(1, 5) ? 3 : 1'000'000));
}

template <class T>
T copied(const T& value) {
    return wire::decode<T>(wire::encode(value));
}

// Reads a value from varints; the letters of a string are varints too.
template <class T>
wire::errc read_into(T& value, const std::vector<std::uint64_t>& numbers) {
    wire::writer w;
    for (const auto n : numbers) w.varint(n);
    wire::reader r(w.bytes());
    value.read(r);
    return r.error().code;
}

// A state of replica `a` alone; what follows its id is given.
crdt::quantiles slot_of_a(std::initializer_list<std::uint64_t> numbers, wire::errc expected = {}) {
    std::vector<std::uint64_t> all{1, 1, 0, 0, 0, 0, 0, 0, 0};
    all.insert(all.end(), numbers);
    crdt::quantiles made;
    CHECK(read_into(made, all) == expected);
    return made;
}

// Gives two copies of a state the same values, one by add and one by insert.
template <class S, class Draw>
void check_insert(const S& before, std::uint64_t seed, Draw draw) {
    INFO("seed ", seed);
    rng random(seed);
    S added = before;
    S inserted = before;
    for (int n = 0; n < 300; ++n) {
        const crdt::replica_id writer{1 + random.below(3)};
        const auto value = draw(seed % 3, random);
        const S earlier = inserted;
        added.add(writer, value);
        inserted.insert(writer, value);
        REQUIRE(wire::encode(inserted) == wire::encode(added));
        REQUIRE(inserted == added);
        REQUIRE(crdt::join(earlier, inserted) == inserted);
        REQUIRE(!crdt::leq(inserted, earlier));
    }
}

} // namespace

TEST_CASE("insert leaves the bytes that add leaves, also in a top list of another size") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        check_insert(crdt::quantiles(), seed, measurement);
        check_insert(crdt::sized_top<1, 0>(), seed, request);
        crdt::sized_top<1, 30> large;
        for (int n = 0; n < 60; ++n) large.add(a, std::to_string(n * n % 41));
        check_insert(large, seed, request);
        check_insert(wire::decode<crdt::top<1>>(wire::encode(large)), seed, request);
        check_insert(wire::decode<crdt::sized_top<1, 10>>(wire::encode(large)), seed, request);
    }
}

TEST_CASE("a footprint shows that a delta lacks an insert") {
    const auto check = [](auto state, auto value) {
        using state_type = decltype(state);
        for (const auto writer : {a, a, b}) {
            const crdt::footprint<state_type> before_insert(state, a);
            state.insert(writer, value);
            CHECK(!before_insert.explains(state, {}));
            const crdt::footprint<state_type> before_add(state, a);
            const auto delta = state.add(c, value);
            CHECK(before_add.explains(state, delta));
            CHECK(!before_insert.explains(state, delta));
        }
    };
    check(crdt::quantiles(), 1.0);
    check(crdt::top<3>(), "x");
}

TEST_CASE("a delta and a copy keep their counts when the sketch that they share changes") {
    const auto check = [](auto state, auto value) {
        auto delta = state.add(a, value);
        const auto copy = state;
        const auto bytes = wire::encode(state);
        state.add(a, value);
        state.insert(a, value);
        CHECK((wire::encode(delta) == bytes && wire::encode(copy) == bytes));
        delta.insert(a, value);
        CHECK(wire::encode(copy) == bytes);
    };
    check(crdt::quantiles(), 1.0);
    check(crdt::top<3>(), "x");
}

TEST_CASE("a top_sketch writes its strings in the order of their bytes, whatever they share") {
    using namespace std::string_literals;
    for (const auto& prefix : {""s, "/shop/"s}) {
        crdt::top_sketch<2> seen;
        for (const auto& rest :
             {"12345678b"s, "\xff"s, "1\0\0"s, "12345678"s, "1"s, "12345678a"s, "1\0"s, ""s}) {
            seen.add(prefix + rest);
            CHECK(copied(seen) == seen); // a reader refuses any other order
        }
    }
}

TEST_CASE("every quantile of three replicas is within 1/128 of the exact one") {
    double worst = 0;
    for (std::uint64_t seed = 1; seed <= 16; ++seed) {
        INFO("seed ", seed);
        rng random(seed);
        std::vector<double> exact;
        std::array<quantile_sketch, 3> batches;
        quantile_sketch whole;
        for (int n = 0; n < 2048; ++n) {
            exact.push_back(measurement(seed % 4, random));
            batches.at(static_cast<std::size_t>(random.below(3))).add(exact.back());
            whole.add(exact.back());
        }
        crdt::quantiles all;
        for (std::size_t i = 0; i < 3; ++i) all.merge(crdt::quantiles().add({i + 1}, batches[i]));
        CHECK(all.total() == whole);
        CHECK(all.count() == exact.size());
        std::sort(exact.begin(), exact.end());
        for (std::size_t rank = 0; rank <= exact.size(); rank += 16) {
            const double truth = exact[rank == 0 ? 0 : rank - 1];
            const double error = std::fabs(whole.at(static_cast<double>(rank) / 2048) - truth);
            REQUIRE(error <= std::fabs(truth) * quantile_sketch::relative_error);
            if (error > 0) worst = (std::max)(worst, error / std::fabs(truth));
        }
    }
    CHECK(worst > 0.007); // the stated bound is no looser than it has to be
}

TEST_CASE("quantiles of nothing, of zeros, of small integers and of extreme numbers") {
    CHECK(std::isnan(crdt::quantiles().at(0.5)));
    const auto alone = [](double x) { return crdt::quantiles().add(a, x); };
    CHECK(alone(-0.0) == alone(0.0));
    for (int n = -128; n <= 128; ++n) CHECK(alone(n).at(0.5) == n);
    using limits = std::numeric_limits<double>;
    for (const double x : {(limits::max)(), limits::lowest(), (limits::min)(), 1e-310, 5e-324})
        CHECK(std::fabs(copied(alone(x)).at(1) - x) <= (std::max)(std::fabs(x) / 128, 0x1p-1029));
}

TEST_CASE("beyond 4096 buckets the lowest become one, in whatever order numbers come") {
    quantile_sketch rising, falling, even, odd, earlier;
    const auto number = [](int n) { return std::ldexp(64 + n % 64, n / 64); };
    for (int n = 0; n < 4200; ++n) {
        rising.add(number(n));
        falling.add(number(4199 - n));
        (n % 2 == 0 ? even : odd).add(number(n));
        if (n == 199) earlier = rising;
    }
    even.combine(odd);
    CHECK((rising == falling && rising == even && copied(rising) == rising));
    CHECK(rising.entries().size() == quantile_sketch::max_buckets);
    CHECK(rising.count() == 4200);
    CHECK(rising.at(0) == number(104));
    CHECK(rising.at(0.5) == number(2099));
    CHECK(rising.since(earlier).count() == 4000);
}

TEST_CASE("no count of three replicas is too high, or more than N / (10 K + 1) too low") {
    std::uint64_t worst = 0;
    constexpr std::uint64_t total = 3100;
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
        INFO("seed ", seed);
        rng random(seed);
        std::map<std::string, std::uint64_t> exact;
        crdt::sized_top<3, 0> all;
        crdt::top_sketch<3> batch;
        for (std::uint64_t n = 1; n <= total; ++n) {
            const auto text = request(seed % 3, random);
            ++exact[text];
            batch.add(text);
            if (n != total && !random.chance(1, 200)) continue;
            all.add({1 + random.below(3)}, batch);
            batch = {};
        }
        const auto found = copied(all.total());
        CHECK(found.max_error() <= total / 31);
        for (const auto& [text, times] : exact) {
            REQUIRE(found.count(text) <= times);
            REQUIRE(times - found.count(text) <= found.max_error());
            worst = (std::max)(worst, times - found.count(text));
        }
    }
    CHECK(worst > total / 31 * 8 / 10);
}

TEST_CASE("a decoded top_sketch continues like the original, and like a map of counters") {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        INFO("seed ", seed);
        rng random(seed);
        crdt::top_sketch<2> original, copy;
        std::map<std::string, std::uint64_t> model;
        for (int n = 0; n < 500; ++n) {
            const auto text = request(seed % 3, random);
            if (n % 7 == 0) copy = copied(copy);
            original.add(text);
            copy.add(text);
            ++model[text];
            if (model.size() <= 20) continue;
            for (auto& each : model) --each.second;
            std::erase_if(model, [](const auto& each) { return each.second == 0; });
        }
        CHECK(wire::encode(copy) == wire::encode(original));
        for (const auto& [text, times] : model) CHECK(original.count(text) == times);
        copy.combine(copy);
        CHECK(copy != original);
        CHECK(copy.since(original) == original);
    }
}

TEST_CASE("top is exact for few strings, orders ties by bytes, and is JSON for any bytes") {
    using namespace std::string_literals;
    crdt::top<4> seen;
    CHECK(seen.json() == "[]");
    for (const auto& text : {"\xff\xc3\xa9"s, "z"s, "\xff\xff"s, "\"\\\n\x1f\0"s, ""s, "z"s})
        seen.add(text.empty() ? a : b, text);
    CHECK(seen.total().max_error() == 0);
    CHECK(seen.value().size() == 4);
    CHECK(seen.json() == "[[\"z\",2],[\"\",1],[\"\\\"\\\\\\u000a\\u001f\xef\xbf\xbd\",1],"
                         "[\"\xef\xbf\xbd\xc3\xa9\",1]]");
}

TEST_CASE("4,096 counters find the top ten of 100,000 pages with a long tail") {
    rng random(1);
    crdt::top_sketch<10> usual, large;
    large.set_counters(4096);
    std::vector<std::uint64_t> exact(100'001);
    for (int n = 0; n < 60'000; ++n) { // popularity falls as rank^-0.8
        const auto page = static_cast<std::size_t>(std::pow(1 + 9 * uniform(random), 5));
        ++exact[page];
        usual.add(std::to_string(page));
        large.add(std::to_string(page));
    }
    CHECK(!usual.is_reliable());
    CHECK(large.is_reliable());
    CHECK(large.max_error() <= 60'000 / 4097);
    auto greatest = exact;
    std::partial_sort(greatest.begin(), greatest.begin() + 10, greatest.end(), std::greater());
    REQUIRE(large.value().size() == 10);
    for (const auto& [page, times] : copied(large).value()) {
        CHECK(exact[std::stoul(page)] >= greatest[9]);
        CHECK(exact[std::stoul(page)] - times <= large.max_error());
    }
}

TEST_CASE("top finds the first ten of 100,000 pages with a long tail") {
    rng random(1);
    crdt::top<10> pages;
    for (int n = 0; n < 60'000; ++n) // popularity falls as rank^-0.8
        pages.insert(a, std::to_string(static_cast<int>(std::pow(1 + 9 * uniform(random), 5))));
    REQUIRE(pages.value().size() == 10);
    for (const auto& [page, times] : pages.value()) CHECK(std::stoi(page) <= 12);
}

TEST_CASE("a top's batch has its counters") {
    CHECK(crdt::top<10>::batch().counters() == 4096);
    CHECK(crdt::top<1000>::batch().counters() == 10'000);
    CHECK(crdt::sized_top<10, 50>::batch().counters() == 50);
}

TEST_CASE("with chosen counters, a string within the error is not listed as frequent") {
    crdt::top_sketch<2> usual;
    for (int n = 0; n < 26; ++n) usual.add(n < 5 ? "/" : std::to_string(n));
    CHECK(usual.json() == R"([["/",4],["25",1]])");
    CHECK(usual.json_with_error() == R"({"max_error":1,"top":[["/",4]]})");
    auto chosen = usual;
    chosen.set_counters(20);
    CHECK(chosen.json() == R"([["/",4]])");
    CHECK((chosen.value().size() == 1 && !chosen.is_reliable()));
    chosen.add("25");
    CHECK((chosen.value().size() == 2 && chosen.is_reliable()));
    CHECK_THROWS_AS(chosen.set_counters(1), std::invalid_argument);
    CHECK_THROWS_AS(chosen.set_counters(16'385), std::invalid_argument);
}

TEST_CASE("top lists of all sizes merge, and with 0 counters a replica writes what 0.3 reads") {
    crdt::top_sketch<3> batch;
    batch.set_counters(200);
    using small_top = crdt::sized_top<3, 0>;
    small_top usual;
    CHECK(usual.add(a, batch) == small_top());
    for (int n = 0; n < 110; ++n) batch.add(n < 10 ? "/" : std::to_string(n));
    usual.add(a, batch);
    crdt::top_sketch<3> as_before;
    REQUIRE(read_into(as_before, {1, 1, 1, '/', 9}) == wire::errc::none);
    CHECK(usual.total() == as_before);

    auto large = wire::decode<crdt::sized_top<3, 150>>(wire::encode(usual));
    large.add(a, batch);
    large.add(b, "/");
    usual.merge(wire::decode<small_top>(wire::encode(large)));
    CHECK(usual.total().counters() == 150);
    CHECK(usual.total().json_with_error() == R"({"max_error":1,"top":[["/",20]]})");
    CHECK(copied(batch.since({})) == batch);
}

TEST_CASE("crdt::top is a template of one parameter") {
    const auto make = []<template <std::size_t> class Top>() { return Top<3>(); };
    CHECK(make.template operator()<crdt::top>().value().empty());
}

TEST_CASE("sketches are printed as their counts") {
    crdt::quantiles ms;
    for (const double x : {12.0, 0.5, 12.0}) ms.add(a, x);
    CHECK(crdt::printed(ms) == "{0.5: 1, 12: 2}");
    CHECK(crdt::to_json(ms) == "[[0.5,1],[12.0,2]]");
    const auto paths = crdt::top<3>().add(a, "/");
    CHECK(crdt::printed(paths) == R"([["/", 1]])");
    CHECK(crdt::to_json(paths) == paths.json());
    CHECK_THROWS_AS((crdt::detail::read_json<crdt::top<3>, false>("[]", 1)), std::logic_error);
    CHECK_THROWS_AS((crdt::detail::read_json<crdt::quantiles, false>("[]", 1)), std::logic_error);
}

TEST_CASE("two sketches under one version join to the same one, and a repeated delta counts once") {
    const auto x = crdt::quantiles().add(a, 1), y = crdt::quantiles().add(a, 2);
    REQUIRE(wire::encode(x) > wire::encode(y));
    CHECK(crdt::join(x, y) == x);
    CHECK(crdt::join(y, x) == x);
    CHECK(crdt::join(y, y).count() == 1);
    CHECK(crdt::quantiles().add(a, quantile_sketch()) == crdt::quantiles());
}

TEST_CASE("what a replica counted since a state, renamed, is what another one would have counted") {
    const auto check = [](auto before, auto first, auto second) {
        before.add(a, first);
        before.add(b, second);
        auto mine = before, expected = before;
        decltype(before) delta;
        for (const auto value : {first, second, second}) {
            delta.merge(mine.add(a, value));
            expected.add(c, value);
        }
        CHECK(crdt::renamed(delta, before, b, c) == delta);
        CHECK(crdt::join(before, crdt::renamed(delta, before, a, c)) == expected);
    };
    check(crdt::quantiles(), 1.0, 2.0);
    check(crdt::top<3>(), "x", "y");
}

TEST_CASE("bytes that no sketch writes are refused, and the greatest counts do not wrap") {
    using wire::errc;
    quantile_sketch numbers;
    CHECK(read_into(numbers, {1, 5, 0}) == errc::bad_value);
    CHECK(read_into(numbers, {1, 262'015, 1}) == errc::bad_value);
    CHECK(read_into(numbers, {2, 262'014, 1, 0, 1}) == errc::bad_value);
    std::vector<std::uint64_t> too_many(1 + 2 * 4097, 1);
    too_many[0] = 4097;
    CHECK(read_into(numbers, too_many) == errc::bad_value);
    REQUIRE(read_into(numbers, {2, 131'007, most, 0, most}) == errc::none);
    numbers.add(0);
    numbers.combine(numbers);
    CHECK(copied(numbers).count() == most);

    crdt::top_sketch<1> texts;
    CHECK(read_into(texts, {0, 1, 1, 'a', 0}) == errc::bad_value);
    CHECK(read_into(texts, {0, 2, 1, 'a', 1, 1, 'a', 1}) == errc::non_canonical);
    CHECK(read_into(texts, {0, 10 + 16'385, 0}) == errc::bad_value);
    CHECK(read_into(texts, {0, 10 + 16'384, 0}) == errc::none);
    CHECK(read_into(texts, {0, 10 + 16'384, 9000}) == errc::truncated);
    too_many = {0, 10 + 10, 11};
    for (std::uint64_t letter = 'a'; letter <= 'k'; ++letter)
        too_many.insert(too_many.end(), {1, letter, 1});
    CHECK(read_into(texts, too_many) == errc::bad_value);
    REQUIRE(read_into(texts, {most, 1, 1, 'a', most}) == errc::none);
    texts.add("a");
    texts.combine(texts);
    CHECK((texts.count("a") == most && texts.max_error() == most));

    slot_of_a({0, 1, 5, 1}, errc::bad_value);
    slot_of_a({most / 2 + 1, 0}, errc::bad_value);
    auto exhausted = slot_of_a({most / 2, 0});
    CHECK_THROWS_AS(exhausted.add(a, 1), crdt::counter_exhausted);
    CHECK_THROWS_AS(exhausted.insert(a, 1), crdt::counter_exhausted);
    CHECK(exhausted == slot_of_a({most / 2, 0}));
    CHECK(exhausted.count() == 0);
}

TEST_CASE("quantiles refuse NaN, infinities and a rank outside 0 to 1, and stay as they were") {
    using limits = std::numeric_limits<double>;
    crdt::quantiles ratios;
    ratios.add(a, 5);
    const auto before = wire::encode(ratios);
    for (const double wrong : {limits::quiet_NaN(), limits::infinity(), -limits::infinity()}) {
        for (const auto writer : {a, b}) {
            CHECK_THROWS_AS(ratios.add(writer, wrong), crdt::not_finite);
            CHECK_THROWS_AS(ratios.insert(writer, wrong), crdt::not_finite);
        }
        CHECK_THROWS_AS(quantile_sketch().add(wrong), crdt::not_finite);
    }
    CHECK(wire::encode(ratios) == before);
    for (const double wrong : {99.0, 1.0001, -0.0001, limits::quiet_NaN()}) {
        CHECK_THROWS_AS(ratios.at(wrong), crdt::invalid_quantile);
        CHECK_THROWS_AS(quantile_sketch().at(wrong), crdt::invalid_quantile);
    }
    CHECK((ratios.at(0) == 5 && ratios.at(1) == 5));
}

} // namespace sketches_test
