// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../support/samples.hpp"

#include <stream/aggregate.hpp>
#include <stream/detail/live/typed_job.hpp>
#include <stream/detail/live/window_assembler.hpp>
#include <stream/detail/worker/write_queue.hpp>
#include <stream/windowed.hpp>

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <tuple>

// The state of an aggregate without a worker: records in, results and bytes out.
namespace aggregate_test {

using namespace stream_test;
using namespace std::chrono_literals;
using stream::dead_reason;
using stream::timestamp;
using bytes = std::vector<std::byte>;
using verdict = std::optional<dead_reason>;

constexpr std::int64_t most = (std::numeric_limits<std::int64_t>::max)();
constexpr stream::window_options minutes{.size = 1min, .delay = 5s};

struct sales {
    BOOST_HANA_DEFINE_STRUCT(sales, (stream::count, hits), (stream::sum, cents));
};
struct everything {
    BOOST_HANA_DEFINE_STRUCT(everything, (stream::max, high), (stream::sum, cents),
                             (stream::count, hits), (stream::min_of<std::int64_t>, low),
                             (stream::best<2>, dearest), (stream::distinct, users),
                             (stream::quantiles, spread), (stream::top<3>, frequent));
};
static_assert(sizeof(sales) == 16);
static_assert(stream::detail::stateful_job<stream::aggregate_job<std::string, sales, int>>);

timestamp at(std::int64_t seconds) { return timestamp(std::chrono::seconds(seconds)); }

// One partition of a job whose function is whatever the test hands in with each record.
template <class Key, class Row>
struct partition {
    using collector = stream::collector<Key, Row, std::string>;
    using job_type = stream::aggregate_job<Key, Row, std::string>;
    using results = typename job_type::output;
    static inline std::function<void(collector&)> current;

    job_type job;
    typename job_type::state state;
    stream::detail::event_clock clock;

    explicit partition(const stream::window_options& windows = {}, std::uint64_t seed = 1,
                       stream::job_rules rules = stream::job_rules::v0_4)
        : job(stream::aggregate<Key, Row, std::string>(
              windows, [](const stream::message&, auto& out) { current(out); })),
          state(job, {.partition = 7, .hash_seed = seed, .rules = rules}),
          clock{.windows = windows, .clock = at(1'000'000)} {}

    verdict process(std::function<void(collector&)> record) {
        current = std::move(record);
        return state.process(job, {}, clock);
    }
    auto end_batch() { return state.end_batch(job, {}); }
    auto totals() { return end_batch().output.value().rows; }
    bytes increment() {
        wire::writer w;
        state.write_increment(w);
        return w.take();
    }
    bytes image() {
        wire::writer w;
        state.write_image(w);
        return w.take();
    }
    std::optional<results> join(const std::vector<bytes>& panes, std::uint32_t shard = 0) const {
        const std::vector<std::span<const std::byte>> views(panes.begin(), panes.end());
        std::optional<results> joined;
        REQUIRE(job.join(at(0), at(60), shard, views, joined));
        return joined;
    }
};
using till = partition<std::string, sales>;
using shop = partition<std::string, everything>;

struct sale {
    std::string key;
    timestamp time;
    std::int64_t cents = 0;
    std::string user;
};

void add(shop::collector& out, const sale& s) {
    out.add(s.key, s.time,
            {s.cents, s.cents, 1, s.cents, {s.cents, s.user}, s.user, s.cents, s.user});
}

// Values are so few and so small that every field is exact.
void check_row(const everything& row, const std::vector<sale>& all) {
    std::vector<std::int64_t> cents;
    std::map<std::string, std::uint64_t> users;
    std::set<std::pair<double, std::string>> cheapest;
    for (const sale& s : all) {
        cents.push_back(s.cents);
        ++users[s.user];
        cheapest.emplace(static_cast<double>(-s.cents), s.user);
    }
    std::ranges::sort(cents);
    std::vector<std::pair<double, std::string>> dearest;
    for (const auto& [negated, user] : cheapest)
        if (dearest.size() < 2) dearest.emplace_back(-negated, user);
    REQUIRE(row.hits.value() == all.size());
    REQUIRE(row.cents.value() == std::accumulate(cents.begin(), cents.end(), std::int64_t{0}));
    REQUIRE(row.low.value() == cents.front());
    REQUIRE(row.high.value() == static_cast<double>(cents.back()));
    REQUIRE(row.dearest.value() == dearest);
    REQUIRE(row.users.value() == users.size());
    REQUIRE(row.spread.at(0.5) == static_cast<double>(cents[(cents.size() - 1) / 2]));
    for (const auto& [user, times] : users) REQUIRE(row.frequent.count(user) == times);
}

using model = std::map<std::string, std::vector<sale>>;

void check_rows(const std::vector<std::pair<std::string, everything>>& rows, const model& right) {
    REQUIRE(rows.size() == right.size());
    auto row = rows.begin();
    for (const auto& [key, all] : right) {
        REQUIRE(row->first == key);
        check_row((row++)->second, all);
    }
}

// Keys of all lengths around the packed ones, with common beginnings and odd bytes.
std::vector<sale> random_record(rng& chance, std::int64_t now) {
    std::vector<sale> adds(chance.below(4) == 0 ? wire::as_size(chance.below(4)) : 1);
    for (sale& s : adds) {
        s.key.assign(wire::as_size(chance.below(20)), 'k');
        if (!s.key.empty())
            s.key[wire::as_size(chance.below(2) * (s.key.size() - 1))] = "k\0\xff"[chance.below(3)];
        s.time = at(now - static_cast<std::int64_t>(chance.below(12)));
        s.cents = static_cast<std::int64_t>(chance.below(100)) - 20;
        s.user = "user " + std::to_string(chance.below(12));
    }
    return adds;
}

// A partition and its twin, which has another seed and is restored from checkpoints now and then.
struct twins {
    shop first, second;
    std::vector<std::pair<bytes, bool>> chain;

    explicit twins(const stream::window_options& windows) : first(windows), second(windows, 2) {}

    // Only the first one sees records that fail.
    verdict process(const std::vector<sale>& adds, rng& chance) {
        if (chance.below(8) == 0) {
            const auto lost = random_record(chance, 0);
            CHECK_THROWS(first.process([&](auto& out) {
                for (const sale& s : lost) add(out, s);
                out.emit_row("lost");
                throw std::runtime_error("bad");
            }));
        }
        const auto record = [&](auto& out) {
            for (const sale& s : adds) add(out, s);
        };
        const verdict why = first.process(record);
        REQUIRE(second.process(record) == why);
        return why;
    }
    std::optional<shop::results> end_batch(rng& chance) {
        auto made = first.end_batch();
        REQUIRE(second.end_batch().digest == made.digest);
        if (chance.below(2) == 0) checkpoint(chance);
        return made.output;
    }
    void checkpoint(rng& chance) {
        chain.emplace_back(first.increment(), false);
        REQUIRE(second.increment() == chain.back().first);
        if (chance.below(4) == 0) chain = {{first.image(), true}};
        auto fresh = shop(first.job.windows(), chance.below(1000)).state;
        for (const auto& [stored, is_image] : chain) REQUIRE(fresh.restore(stored, is_image));
        second.state = fresh;
        REQUIRE(second.image() == first.image());
    }
};

TEST_CASE("running totals equal a plain model, whatever is restored or fails in between") {
    for (const auto seed : seeds(60)) {
        CAPTURE(seed);
        rng chance(seed);
        twins both({});
        model all;
        for (int batch = 0; batch < 12; ++batch) {
            model changed;
            for (auto n = chance.below(40); n != 0; --n) {
                const auto adds = random_record(chance, 0);
                REQUIRE(!both.process(adds, chance));
                for (const sale& s : adds) all[s.key].push_back(s), changed[s.key] = all[s.key];
            }
            both.first.state.drop_panes(stream::end_of_time);
            const auto output = both.end_batch(chance);
            REQUIRE(output.has_value() == !changed.empty());
            if (!output) continue;
            check_rows(output->rows, changed);
            REQUIRE((output->partition == 7 && output->emitted.empty() && !output->is_window()));
        }
        CHECK(both.first.state.rows() == all.size());
        CHECK(!both.first.state.pane_after(stream::start_of_time));
    }
}

TEST_CASE("windows equal a plain model, over partitions, shards, drops and restores") {
    constexpr stream::window_options windows{.size = 20s, .delay = 4s, .shards = 3};
    for (const auto seed : seeds(60)) {
        CAPTURE(seed);
        rng chance(seed);
        std::map<timestamp, model> right;
        std::map<std::pair<timestamp, std::uint32_t>, std::vector<bytes>> panes;
        const auto seal = [&](twins& both, timestamp until) {
            auto end = both.second.state.pane_after(stream::start_of_time);
            for (; end && *end <= until; end = both.second.state.pane_after(*end))
                for (std::uint32_t shard = 0; shard < 3; ++shard)
                    panes[{*end, shard}].push_back(both.second.state.pane_bytes(*end, shard));
            both.first.state.drop_panes(until);
            both.second.state.drop_panes(until);
        };
        for (int p = 0; p < 2; ++p) {
            twins both(windows);
            for (std::int64_t now = -50; now < 60; now += chance.below(2) == 0 ? 1 : 0) {
                const auto adds = random_record(chance, now);
                const bool late = std::ranges::any_of(adds, [&](const sale& s) {
                    return windows.pane_end(s.time) <= both.first.clock.watermark;
                });
                REQUIRE(both.process(adds, chance) == (late ? dead_reason::late : verdict()));
                for (const sale& s : adds)
                    if (!late) right[windows.pane_end(s.time)][s.key].push_back(s);
                if (chance.below(16) != 0) continue;
                seal(both, both.first.clock.watermark);
                REQUIRE(!both.end_batch(chance));
            }
            seal(both, stream::end_of_time);
            CHECK(both.first.state.rows() == 0);
        }
        REQUIRE(panes.size() == 3 * right.size());
        for (const auto& [end, keys] : right)
            for (std::uint32_t shard = 0; shard < 3; ++shard) {
                model part = keys;
                std::erase_if(part, [&](const auto& entry) {
                    return wire::content_hash64(bytes_of(entry.first)) % 3 != shard;
                });
                const auto window = shop(windows).join(panes[{end, shard}], shard);
                REQUIRE(window.has_value() == !part.empty());
                if (window) check_rows(window->rows, part);
            }
    }
}

// A partition that may share keys with the others of its job, and a twin that cannot.
struct sharer {
    till tested, alone;
    std::vector<bytes> increments;
    std::map<timestamp, std::map<std::string, std::int64_t>> right;

    explicit sharer(const till& origin) : tested(origin), alone(origin.job.windows(), 2) {}

    static std::string key(std::uint64_t n) {
        return std::to_string(n) + (n % 8 == 0 ? " is not a short key" : "");
    }
    // Adds to `count` keys from `first` on, in a random rotation. A few go to the second pane too.
    void feed(std::uint64_t first, std::uint64_t count, rng& chance) {
        const auto sell = [&](const std::string& name, timestamp time) {
            const auto cents = static_cast<std::int64_t>(chance.below(1000));
            for (till* each : {&tested, &alone})
                each->process([&](auto& out) { out.add(name, time, {1, cents}); });
            right[minutes.pane_end(time)][name] += cents;
        };
        for (std::uint64_t i = chance.below(count), end = i + count; i < end; ++i) {
            sell(key(first + i % count), at(59));
            if (chance.below(100) == 0) sell(key(i), at(60));
        }
    }
    void overflow(std::uint64_t n) {
        const auto record = [&](auto& out) {
            for (const auto each : {n, n + 1, n + 1}) out.add(key(each), at(59), {1, most});
            out.add("in a new pane", at(500), {1, 1});
        };
        REQUIRE_THROWS_AS(tested.process(record), std::overflow_error);
    }
    void compare() {
        const auto made = tested.end_batch(), expected = alone.end_batch();
        REQUIRE(made.digest == expected.digest);
        if (expected.output) REQUIRE(cents_of(*made.output) == cents_of(*expected.output));
        REQUIRE(increments.emplace_back(tested.increment()) == alone.increment());
    }
    static std::map<std::string, std::int64_t> cents_of(const till::results& output) {
        std::map<std::string, std::int64_t> cents;
        for (const auto& [name, row] : output.rows)
            cents.emplace_hint(cents.end(), name, row.cents.value());
        return cents;
    }
    std::weak_ptr<stream::detail::key_dictionary> dictionary() const {
        const auto lent = tested.state.lend_pane(at(tested.job.windows().has_windows() ? 60 : 0));
        auto copy = *static_cast<const stream::detail::row_table<sales>*>(lent.table.get());
        return copy.share();
    }
};

void check_joined(std::vector<sharer>& all, timestamp end) {
    std::map<std::string, std::int64_t> right;
    std::vector<stream::detail::sealed_pane> panes;
    std::vector<stream::detail::pane_view> views;
    for (sharer& each : all) {
        for (const auto& [name, cents] : each.right[end]) right[name] += cents;
        auto& state = each.tested.state;
        panes.push_back({state.pane_bytes(end, 0)});
        REQUIRE(panes.back().bytes == each.alone.state.pane_bytes(end, 0));
        if (&each != &all.back()) panes.back() = state.lend_pane(end);
        views.push_back({panes.back().bytes, panes.back().table.get()});
        each.tested.process([&](auto& out) { out.add("too late", end - 1min, {1, 1}); });
        state.drop_panes(end);
    }
    std::optional<till::results> window;
    REQUIRE(all[0].tested.job.join_views(end - 1min, end, 0, views, window));
    REQUIRE(sharer::cents_of(window.value()) == right);
}

TEST_CASE("partitions store common keys once, which no bytes, digests or results show") {
    for (const auto seed : seeds(4))
        for (const auto& windows : {minutes, stream::window_options{}}) {
            CAPTURE(seed);
            rng chance(seed);
            const till origin(windows);
            std::vector<sharer> all{sharer(origin), sharer(origin)};
            for (sharer& each : all) each.feed(chance.below(500), 4500, chance);
            const auto shared = all[0].dictionary();
            for (int step = 0; step < 12; ++step) {
                if (step == 4) all.push_back(all[1]);
                sharer& one = all[wire::as_size(chance.below(all.size()))];
                if (step % 2 == 1) one.overflow(chance.below(7000));
                one.feed(chance.below(7000), 200, chance);
                one.compare();
                if (step % 4 != 3) continue;
                one.tested.state = origin.state;
                for (const bytes& each : one.increments)
                    REQUIRE(one.tested.state.restore(each, false));
            }
            REQUIRE(shared.use_count() == 3);
            if (windows.has_windows())
                for (const timestamp end : {at(60), at(120)}) check_joined(all, end);
            else
                all.clear();
            CHECK(shared.expired());
        }
}

TEST_CASE("a partition shares no dictionary that consists mostly of others' keys") {
    rng chance(1);
    const till origin;
    sharer large(origin), small(origin), disjoint(origin);
    for (sharer* each : {&large, &small}) each->feed(0, 4300, chance);
    disjoint.feed(10'000, 4300, chance);
    const auto shared = large.dictionary();
    CHECK(shared.use_count() == 2);
    for (std::uint64_t n = 0; n < 36'000; ++n)
        large.tested.process([&](auto& out) { out.add(sharer::key(n), {1, 1}); });
    small.feed(35'000, 200, chance);
    small.compare();
    CHECK(shared.use_count() == 1);
}

struct by_length {
    BOOST_HANA_DEFINE_STRUCT(by_length, (std::string, text));
    bool operator==(const by_length&) const = default;
    auto operator<=>(const by_length& other) const { return text.size() <=> other.text.size(); }
};

TEST_CASE("equivalent keys keep their order of arrival") {
    partition<by_length, sales> one;
    for (const char* text : {"b", "cc", "a"})
        one.process([&](auto& out) { out.add(by_length{text}, {1, 1}); });
    const auto batch = one.end_batch();
    std::string order;
    for (const auto& [key, row] : batch.output.value().rows) order += key.text;
    CHECK(order == "bacc");
}

TEST_CASE("a derived job gets encoded panes, since it may have its own join") {
    struct derived : till::job_type {};
    const auto is_lent = []<class Job>(const Job& what) {
        const stream::detail::typed_job<Job> job(what);
        const auto rows = job.make_rows({});
        till other(minutes);
        till::current = [](auto& out) { out.add("a", at(10), {1, 1}); };
        REQUIRE(!job.process(*rows, {}, other.clock));
        return rows->pane(at(60), 0, true).table != nullptr;
    };
    CHECK(is_lent(till(minutes).job));
    CHECK(!is_lent(derived{till(minutes).job}));
}

TEST_CASE("one partition does not use up the read-ahead, so a step has many windows") {
    till one(minutes);
    for (int key = 0; key < 200; ++key)
        one.process([&](auto& out) {
            out.add(std::to_string(key) + std::string(500, 'k'), at(10), {1, 1});
        });
    stream::detail::sealed_pane pane;
    SUBCASE("local") {
        pane = one.state.lend_pane(at(60));
        pane.rows = 50'000;
    }
    SUBCASE("encoded") { pane.bytes = one.state.pane_bytes(at(60), 0); }
    stream::detail::window_assembler assembler(0, minutes, {at(0), 2}, {});
    const stream::partition_report sealed{.watermark = at(3600), .last_pane = at(3600)};
    for (const std::uint32_t p : {0U, 1U})
        while (const auto after = assembler.next_request(p, sealed))
            REQUIRE(assembler.add_pane(p, *after, *after + 1min, pane));
    CHECK(assembler.bytes() < 8U << 20U);
    REQUIRE(assembler.advance(stream::detail::typed_job(one.job), 2, 0));
    CHECK(stream::detail::read_shard_key(assembler.next_step()->to).value().emitted >= at(600));
}

TEST_CASE("large checkpoints wait for the writes before them, and other records do not") {
    stream::detail::write_queue writes;
    for (const std::uint64_t n : {1U, 2U}) writes.write(stream::detail::record_of({n, n}));
    writes.write("progress");
    const auto encode = [](const std::string& name) {
        return bytes(name == "progress" ? 1 : 4U << 20U);
    };
    const std::uint64_t first = writes.poll(encode).value().id;
    CHECK(writes.poll(encode).value().name == "progress");
    CHECK(!writes.poll(encode));
    writes.stored(first);
    CHECK(writes.poll(encode).has_value());
}

TEST_CASE("the values 1 to 10,000 in three partitions are within the stated bounds") {
    std::vector<bytes> panes;
    for (const auto& [from, to] : {std::pair(1, 100), {101, 9'500}, {9'501, 10'000}}) {
        shop one(minutes);
        for (int i = from; i <= to; ++i)
            one.process([&](auto& out) { add(out, {"a", at(10), i, std::to_string(i)}); });
        panes.push_back(one.state.pane_bytes(at(60), 0));
    }
    const auto window = shop(minutes).join(panes).value();
    CHECK((window.start == at(0) && window.end == at(60) && window.is_window()));
    const everything& row = window.rows.at(0).second;
    CHECK(row.hits.value() == 10'000);
    CHECK(row.cents.value() == 50'005'000);
    CHECK(std::abs(row.spread.at(0.99) - 9'900) <= 99);
    CHECK((row.users.value() >= 9'700 && row.users.value() <= 10'300));
}

TEST_CASE("distinct is exact up to its limit, and the same however its values are combined") {
    for (const std::uint64_t n : {1U, 511U, 512U, 513U, 700U, 3'000U}) {
        CAPTURE(n);
        stream::distinct whole, left, right;
        for (std::uint64_t i = 0; i < n; ++i) {
            whole.add(stream::distinct::take(i));
            if (i < n * 3 / 4) left.add(stream::distinct::take(static_cast<int>(i)));
            if (i >= n / 2) right.add(stream::distinct::take(i));
        }
        left.combine(right);
        CHECK(left == whole);
        CHECK(wire::decode<stream::distinct>(wire::encode(whole)) == whole);
        const std::uint64_t error = n <= stream::distinct::exact_up_to ? 0 : n * 3 / 100;
        CHECK((whole.value() + error >= n && whole.value() <= n + error));
    }
}

using ranking = std::vector<std::pair<std::string, std::uint64_t>>;

// Three pages with 5, 4 and 3 requests, then others with one each.
void visit_pages(shop& site, int others, const std::string& prefix = "/") {
    for (int page = 0; page < 3 + others; ++page)
        for (int times = page < 3 ? 5 - page : 1; times != 0; --times)
            site.process([&](auto& out) {
                out.add("a", at(1), {{}, {}, {}, {}, {}, {}, {}, prefix + std::to_string(page)});
            });
}

TEST_CASE("the top list of a small window is exact, through a restore and a join") {
    shop first(minutes), restored(minutes), other(minutes);
    visit_pages(first, 497);
    REQUIRE(restored.state.restore(first.image(), true));
    visit_pages(restored, 600);
    visit_pages(other, 497, "/other/");
    const auto window =
        first.join({restored.state.pane_bytes(at(60), 0), other.state.pane_bytes(at(60), 0)});
    const crdt::top_sketch<3>& pages = window->rows.at(0).second.frequent;
    CHECK(pages.value() == ranking{{"/0", 10}, {"/1", 8}, {"/2", 6}});
    CHECK(pages.max_error() == 0);
}

// The numbers are those of release 0.3.
TEST_CASE("a job that 0.3 began keeps the bytes and the results of its top lists") {
    shop old(minutes, 1, stream::job_rules::v0_3), other = old;
    visit_pages(old, 497);
    visit_pages(other, 26, "/other/");
    CHECK(old.end_batch().digest == 0x3ebce50efff820d2U);
    CHECK(wire::content_hash64(old.image()) == 0x43e136134608fb0eU);
    const auto window =
        old.join({old.state.pane_bytes(at(60), 0), other.state.pane_bytes(at(60), 0)});
    CHECK(window->rows.at(0).second.frequent.json() ==
          R"([["/other/0",4],["/other/1",3],["/other/2",2]])");
}

TEST_CASE("a window warns of a top list that only the join of its partitions makes unreliable") {
    for (const auto rules : {stream::job_rules::v0_3, stream::job_rules::v0_4}) {
        stream::detail::window_assembler assembler(0, minutes, {.partitions = 11}, {});
        const stream::partition_report sealed{.watermark = at(60), .last_pane = at(60)};
        for (std::uint32_t p = 0; p < 11; ++p) {
            shop site(minutes, 1, rules);
            visit_pages(site, 0, std::to_string(p) + "/");
            REQUIRE(assembler.add_pane(p, assembler.next_request(p, sealed).value(), at(60),
                                       {site.state.pane_bytes(at(60), 0)}));
        }
        REQUIRE(assembler.advance(stream::detail::typed_job(shop(minutes).job), 11, 0));
        CHECK(assembler.take_warning().has_value() == (rules == stream::job_rules::v0_3));
        CHECK(!assembler.take_warning());
    }
}

TEST_CASE("running totals warn once of a top list that is not reliable") {
    shop old({}, 1, stream::job_rules::v0_3), recent;
    const auto warning_after = [](shop& site, int pages) {
        visit_pages(site, pages);
        site.end_batch();
        return site.state.take_warning().value_or("");
    };
    CHECK(warning_after(old, 40).empty());
    CHECK(warning_after(old, 497).starts_with("the top list frequent is unreliable: with 30 "));
    CHECK(warning_after(old, 497).empty());
    CHECK(warning_after(recent, 497).empty());
}

TEST_CASE("a later version of a job that 0.3 began may choose the counters of a top list") {
    using chosen = stream::sized_top<3, 500>;
    static_assert(wire::schema_hash<chosen> == wire::schema_hash<stream::top<3>>);
    stream::top<3> stored;
    stored.add("7");
    auto pages = wire::decode<chosen>(wire::encode(stored));
    stream::detail::running_digest digest;
    for (int page = 0; page < 500; ++page)
        stream::detail::field_item<chosen>{std::to_string(page), true}.add_rest(
            pages, digest, stream::job_rules::v0_3);
    CHECK((pages.count("7") == 2 && pages.max_error() == 0));
    pages.add("one too many");
    CHECK(pages.json_with_error() == R"({"max_error":1,"top":[]})");
}

TEST_CASE("stream::top is a template of one parameter") {
    const auto make = []<template <std::size_t> class Top>() { return Top<3>(); };
    CHECK(make.template operator()<stream::top>().value().empty());
}

TEST_CASE("best keeps a pair once, and breaks ties by the payload") {
    stream::best<3, int> all;
    for (const auto& each : {std::pair(1.0, 0), {5, 9}, {5, 9}, {5, 2}, {0.5, 0}}) all.add(each);
    all.combine(stream::best<3, int>(all));
    CHECK(all.value() == std::vector<std::pair<double, int>>{{5, 2}, {5, 9}, {1, 0}});
}

TEST_CASE("a sum that would overflow makes a bad record, which changes nothing") {
    till one(minutes), clean(minutes);
    for (till* each : {&one, &clean})
        each->process([](auto& out) { out.add("a", at(10), {1, most - 5}); });
    const auto too_much = [](auto& out) {
        out.emit_row("row");
        for (int i = 0; i < 20; ++i) // the index grows, and there is a new pane
            out.add("a long key, number " + std::to_string(i), at(20 + 5 * i), {1, 1});
        out.add("a", at(50), {1, 3});
        out.add("a", at(50), {1, 3});
    };
    CHECK_THROWS_WITH(one.process(too_much), "the field cents would exceed 64 bits");
    CHECK_THROWS(one.process([](auto& out) { out.add("b", at(500), {1, -most - 1}); }));
    CHECK(one.clock.watermark == clean.clock.watermark);
    CHECK(one.clock.previous == clean.clock.previous);
    for (till* each : {&one, &clean})
        each->process([](auto& out) {
            out.add("a long key, number 1", at(10), {1, 1});
            out.add("a", at(10), {1, 5});
        });
    const auto batch = one.end_batch();
    CHECK(!batch.output);
    CHECK(batch.digest == clean.end_batch().digest);
    CHECK(one.increment() == clean.increment());
    CHECK(one.image() == clean.image());

    const auto pane = one.state.pane_bytes(at(60), 0);
    const sales thrice = one.join({pane, pane, pane})->rows.at(0).second;
    CHECK(thrice.hits.value() == 6);
    CHECK(thrice.cents.overflowed());
    CHECK(thrice.cents.value() == INT64_MAX);
}

TEST_CASE("sums that grow in many records overflow at the right one, also after a restore") {
    for (const std::int64_t step : {most / 100, -most / 100}) {
        till one(minutes), restored(minutes, 2);
        const auto add_until_full = [&](till& to, std::int64_t time, int limit) {
            int count = 0;
            try {
                for (; count < limit; ++count)
                    to.process([&](auto& out) { out.add("a", at(time), {1, step}); });
            } catch (const std::overflow_error&) {}
            return count;
        };
        CHECK(add_until_full(one, 1, 70) == 70);
        REQUIRE(restored.state.restore(one.increment(), false));
        one.end_batch();
        for (till* each : {&one, &restored}) {
            CHECK(add_until_full(*each, 1, 200) == 30);
            CHECK(add_until_full(*each, 61, 40) == 40);
            each->state.drop_panes(at(60));
            CHECK(add_until_full(*each, 61, 200) == 60);
        }
        CHECK(one.end_batch().digest == restored.end_batch().digest);
        CHECK(one.increment() == restored.increment());
    }
}

TEST_CASE("a value that does not fit its field is refused with the cause") {
    shop one(minutes);
    const auto refusal = [&](auto high, auto cents, auto hits, double spread) -> std::string {
        try {
            one.process([&](auto& out) {
                out.add("a", at(1), {high, cents, hits, {}, {}, {}, spread, {}});
            });
        } catch (const std::exception& e) {
            return e.what();
        }
        return "";
    };
    const double nan = std::numeric_limits<double>::quiet_NaN();
    CHECK(refusal(nan, 1, 1, 1) == "a value is NaN or infinite");
    CHECK(refusal(1.0, 1, 1, -HUGE_VAL) == "a value is NaN or infinite");
    CHECK(refusal(1.0, 1, -1, 1) == "-1 is negative, which a count cannot be");
    CHECK(refusal(1.F, ~std::uint64_t{0}, true, 1) == "18446744073709551615 is out of range");
    CHECK(refusal(most, 1, 1, 1).starts_with("a double would round this number"));
    CHECK_THROWS_WITH(
        one.process([](auto& out) { add(out, {std::string(1U << 24U, 'k'), {}, 1, ""}); }),
        "a key has 16 MiB or more");
    CHECK_THROWS_WITH(till(minutes).process([](auto& out) { out.add("a", {1, 1}); }),
                      "this job has windows, so it needs add(key, time, values)");
    CHECK_THROWS_AS(till({.size = 1min, .slide = 7s}), std::invalid_argument);
    CHECK(one.state.rows() == 0);
}

TEST_CASE("a field without a value stays as it is, and no view is kept beyond add") {
    shop one;
    one.process([](auto& out) {
        std::string text = "a text that is too long for a packed key";
        const std::optional<int> none, five = 5;
        out.add(text, {-0.0, five, false, none, {2, text}, std::nullopt, {}, text});
        text.assign(text.size(), 'x');
    });
    const auto [key, row] = one.totals().at(0);
    CHECK(key == "a text that is too long for a packed key");
    CHECK(row.dearest.value().at(0).second == key);
    CHECK(row.frequent.count(key) == 1);
    CHECK(!std::signbit(row.high.value().value()));
    CHECK((row.cents.value() == 5 && row.hits.value() == 0 && !row.low.value()));
    CHECK((row.users.value() == 0 && row.spread.count() == 0));
}

TEST_CASE(
    "a record is judged once; its emitted rows pass, and a filtered one moves the watermark") {
    till one(minutes);
    const auto observe = [&](std::int64_t time) {
        return one.process([&](auto& out) { out.observe(at(time)); });
    };
    const auto two_adds = [&](std::int64_t first, std::int64_t second) {
        return one.process([&](auto& out) {
            CHECK(out.clock() == at(1'000'000));
            out.add("a", at(first), {1, 1});
            out.emit_row(std::to_string(second));
            out.add("b", at(second), {1, 1});
        });
    };
    CHECK((!observe(70) && !observe(71) && !observe(3) && !one.process([](auto&) {})));
    CHECK(one.clock.watermark == at(65));
    CHECK(observe(2'000'000) == dead_reason::future);
    CHECK(two_adds(70, 30) == dead_reason::late);
    CHECK(two_adds(70, 2'000'000) == dead_reason::future);
    CHECK(one.state.rows() == 0);
    CHECK(!two_adds(200, 201));
    CHECK(one.clock.watermark == at(66));
    const auto output = one.end_batch().output.value();
    CHECK(output.emitted == std::vector<std::string>{"30", "2000000", "201"});
    CHECK(output.rows.empty());
}

TEST_CASE("the numbers of a message go into keys and fields as they are") {
    const stream::header fields[] = {{"site", "a"}, {"whole", "12"}, {"real", "0.25"}};
    const stream::message r{.headers = fields};
    partition<std::uint16_t, everything> one;
    const auto add_with = [&](const char* cents) {
        return one.process([&](auto& out) {
            const stream::number whole = r.number("whole");
            out.add(whole, {r.number("real"),
                            r.number(cents),
                            r.text("site").size(),
                            whole,
                            {whole, r.text("site")},
                            whole,
                            r.number("real"),
                            r.text("site")});
        });
    };
    CHECK_THROWS_AS(add_with("real"), stream::bad_field);
    add_with("whole");
    const auto [key, row] = one.totals().at(0);
    CHECK((key == 12 && row.cents.value() == 12 && row.low.value() == 12));
    CHECK((row.high.value() == 0.25 && row.spread.at(1) == 0.25 && row.hits.value() == 1));
}

TEST_CASE("a transform passes rows on and has no state") {
    const auto job = stream::transform<std::size_t>(
        [](const stream::message& r, auto& out) { out.emit_row(r.bytes.size()); });
    typename decltype(job)::state state(job, {});
    stream::detail::event_clock clock;
    CHECK(!state.process(job, {.bytes = "abc"}, clock));
    CHECK(state.end_batch(job, {}).output.value().emitted == std::vector<std::size_t>{3});
    wire::writer w;
    state.write_increment(w);
    CHECK((state.restore(w.bytes(), false) && state.rows() == 0));
}

TEST_CASE("the digest of a batch depends on each key, pane, value and emitted row") {
    std::set<std::uint64_t> digests;
    for (int change = 0; change <= 12; ++change) {
        shop one(minutes);
        const auto n = [&](int which) { return change == which ? 61 : 1; };
        const auto text = [&](int which) { return std::to_string(n(which)); };
        one.process([](auto& out) { add(out, {"1", at(1), 0, ""}); });
        one.process([&](auto& out) {
            out.add(text(1) + "!", at(1), {0, 0, 0, {}, {}, {}, {}, {}});
            out.add("1", at(n(2)),
                    {n(3), n(4), n(5), n(6), {n(7), text(8)}, n(9), n(10), text(11)});
            out.emit_row(text(12));
        });
        CHECK(digests.insert(one.end_batch().digest).second);
    }
}

template <class Key>
void check_keys(const std::set<Key>& keys) {
    partition<Key, sales> one, restored({}, 2);
    rng chance(1);
    const auto add_all = [&](auto& to) {
        for (const Key& key : shuffled(std::vector(keys.begin(), keys.end()), chance))
            to.process([&](auto& out) { out.add(key, {1, 0}); });
    };
    add_all(one);
    REQUIRE(restored.state.restore(one.increment(), false));
    add_all(restored);
    std::vector<Key> found;
    for (const auto& [key, row] : restored.totals())
        if (row.hits.value() == 2) found.push_back(key);
    CHECK(std::ranges::equal(found, keys));

    partition<Key, sales> timed(minutes);
    for (const Key& key : shuffled(std::vector(keys.begin(), keys.end()), chance))
        timed.process([&](auto& out) { out.add(key, at(1), {1, 0}); });
    const bytes pane = timed.state.pane_bytes(at(60), 0);
    const auto window = timed.join({pane, pane}).value();
    found.clear();
    for (const auto& [key, row] : window.rows)
        if (row.hits.value() == 2) found.push_back(key);
    CHECK(std::ranges::equal(found, keys));
}

TEST_CASE("integers and pairs are keys, in their own order") {
    std::set<std::int64_t> integers{-most - 1, most};
    for (std::int64_t i = -1'000; i < 1'000; ++i) integers.insert({i, i * i * i * 1'000'003});
    check_keys(integers);
    using site_and_status = std::pair<std::string, std::uint16_t>;
    check_keys<site_and_status>({{"", 0}, {"b", 404}, {"b", 200}, {"a rather long name", 7}});

    partition<site_and_status, sales> one;
    one.process([](auto& out) { out.add({std::string_view("b"), 404}, {1, 2}); });
    CHECK_THROWS_WITH(one.process([](auto& out) { out.add({"b", -1}, {1, 2}); }),
                      "-1 is out of range");
    CHECK(one.totals().at(0).first == site_and_status("b", 404));
}

TEST_CASE("many strings are sorted, wherever they begin to differ") {
    rng chance(1);
    std::set<std::string> keys{""};
    while (keys.size() < 5'000) {
        std::string key(wire::as_size(chance.below(4) * 6), 'k');
        for (auto n = chance.below(9); n != 0; --n) key += "\0\1a\xff"[chance.below(4)];
        keys.insert(key);
    }
    check_keys(keys);
}

TEST_CASE("a tuple of integers has its canonical bytes, and no others") {
    using triple = std::tuple<std::int16_t, std::uint64_t, std::int32_t>;
    rng chance(1);
    std::set<triple> keys{{-32768, ~std::uint64_t{0}, INT32_MIN}};
    for (int i = 0; i < 300; ++i)
        keys.emplace(static_cast<std::int16_t>(i % 3 - 1), chance.below(2) << chance.below(2) * 63,
                     static_cast<std::int32_t>(chance.below(1000)) - 500);
    check_keys(keys);
    for (const triple& key : keys)
        stream::detail::key_input<triple>(key).with_text([&](std::string_view text) {
            wire::writer w;
            wire::put(w, key);
            REQUIRE(text == stream::detail::key_text(w.bytes()));
            std::string other(text);
            other[wire::as_size(chance.below(other.size()))] = "\0\1\2\4\x10\x80"[chance.below(6)];
            triple fast, usual;
            const bool is_key = wire::decode_nested(stream::detail::key_bytes(other), usual);
            REQUIRE(stream::detail::read_key(other, fast) == is_key);
            REQUIRE((!is_key || fast == usual));
        });
}

TEST_CASE("a key leaves out exactly what it shares with the one before") {
    till one(minutes);
    for (const char* key : {"abc", "abd"})
        one.process([&](auto& out) { out.add(key, at(1), {0, 0}); });
    const bytes pane = one.state.pane_bytes(at(60), 0);
    const auto reads_with_end = [&](std::string_view end) {
        bytes other(pane.begin(), pane.end() - 4);
        for (const char each : std::string(end) + '\0' + '\0')
            other.push_back(static_cast<std::byte>(each));
        const std::span<const std::byte> panes[] = {other};
        std::optional<till::results> joined;
        return one.job.join(at(0), at(60), 0, panes, joined);
    };
    CHECK(stream::detail::key_text(pane).ends_with(std::string_view("0abc\0\0\22d\0\0", 10)));
    CHECK(reads_with_end("\22d"));
    CHECK(!reads_with_end("\41bd"));
    CHECK(!reads_with_end("\24d"));
}

// The owner of a partition, whose sink confirms each step at once. A record is a key; one that
// begins with ! is also emitted.
struct owner {
    using job_type = till::job_type;

    stream::detail::typed_job<job_type> job;
    stream::worker_options options;
    stream::detail::live_context in{job, options, {}, at(100), stream::start_of_time, false};
    stream::detail::live_partition counts{0, {job, {}, {}}, {}, {}, {}, in};
    std::vector<std::uint64_t> ends = {}; ///< of its batches
    std::vector<bool> images = {};        ///< whether each checkpoint has one

    explicit owner(const stream::window_options& windows, std::uint64_t cut_every = 10'000)
        : job(job_type(windows,
                       [](const stream::message& r, auto& out) {
                           out.add(r.bytes, at(1), {1, 1});
                           if (r.bytes.starts_with('!')) out.emit_row("");
                       })),
          options{.cut_every = cut_every, .emit_every = 1s, .checkpoint_every = 1s} {
        confirm();
        ends.clear();
    }
    void send(int records, const std::string& prefix, int keys = 1) {
        for (int i = 0; i < records; ++i) {
            const std::string key = prefix + std::to_string(i % keys);
            counts.process(job, {counts.state().at().offset, key}, in,
                           [] { return std::string(); });
            confirm();
        }
    }
    void wait(std::chrono::milliseconds time) {
        in.now += time;
        counts.mark_if_due(in, false);
        confirm();
    }
    void confirm() {
        while (const auto step = counts.next_step()) {
            counts.sink_has(step->to);
            ends.push_back(counts.report().offset);
            for (const auto& each : counts.take_checkpoints()) images.push_back(each.has_image());
        }
    }
};

TEST_CASE("by default a batch is limited by what it has for the sink") {
    owner usual(minutes), small(minutes, 100), totals({});
    usual.send(10'050, "a");
    usual.send(10'001, "!");
    CHECK(usual.ends == std::vector<std::uint64_t>{20'050});
    small.send(250, "a");
    CHECK(small.ends == std::vector<std::uint64_t>{100, 200});
    totals.send(1'000, "a", 1'000);
    totals.send(9'950, "!");
    CHECK(totals.ends == std::vector<std::uint64_t>{10'900});
}

TEST_CASE("a checkpoint follows a change in time, and is an image once rows were replaced") {
    owner one(minutes);
    for (const char* prefix : {"a", "b", "c", "d"}) {
        one.send(500, prefix, 500);
        one.wait(1s);
    }
    CHECK(one.images == std::vector{true, false, false, false});
    for (int i = 0; i < 4; ++i) {
        one.send(500, "a", 500);
        one.wait(1s);
    }
    CHECK(std::ranges::count(one.images, true) == 2);
}

TEST_CASE("at the end of the input, panes are stored only if their windows keep them waiting") {
    owner quick(minutes), slow(minutes), totals({});
    for (owner* each : {&quick, &slow, &totals}) {
        each->send(10, "a");
        each->counts.end(each->in);
        each->wait(10ms);
    }
    CHECK((quick.images.empty() && totals.images.size() == 1));
    quick.in.emitted = at(60);
    quick.wait(10ms);
    CHECK((quick.images.size() == 1 && !quick.counts.state().has_droppable(at(60))));
    slow.wait(1s);
    CHECK(slow.images.size() == 1);
}

TEST_CASE("an increment has what changed, and follows only its own predecessor") {
    till one, other;
    for (int i = 0; i < 2'000; ++i)
        one.process([&](auto& out) { out.add(std::to_string(i), {1, i}); });
    const bytes first = one.increment();
    const bytes nothing = one.increment();
    one.process([](auto& out) { out.add("1234", {1, 1}); });
    const bytes second = one.increment();
    CHECK(second.size() <= nothing.size() + 12);
    one.process([](auto& out) { out.add("new", {1, 1}); });
    const bytes third = one.increment();
    CHECK(!other.state.restore(second, false));
    CHECK(!other.state.restore(third, false));
    CHECK(other.state.restore(first, false));
    CHECK(!other.state.restore(first, false));
    CHECK(other.state.restore(second, false));
    CHECK(other.state.restore(third, false));
    CHECK(other.image() == one.image());
}

TEST_CASE("a later version may add and reorder fields; other bytes are refused") {
    till old(minutes);
    old.process([](auto& out) { out.add("a", at(1), {1, 30}); });
    const bytes increment = old.increment();
    shop later(minutes);
    REQUIRE(later.state.restore(increment, false));
    later.process([](auto& out) { add(out, {"a", at(2), 12, "anna"}); });
    const auto row =
        later.join({old.state.pane_bytes(at(60), 0), later.state.pane_bytes(at(60), 0)})
            ->rows.at(0)
            .second;
    CHECK((row.hits.value() == 3 && row.cents.value() == 72 && row.low.value() == 12));

    CHECK(!old.state.restore(later.image(), true));
    CHECK(!till(minutes).state.restore(increment, true));
    CHECK(!till({.size = 30s}).state.restore(increment, false));
    CHECK(!till({.size = 1min, .shards = 2}).state.restore(increment, false));
    CHECK(!partition<std::int64_t, sales>(minutes).state.restore(increment, false));
}

TEST_CASE("the bytes of checkpoints never change") {
    partition<std::pair<std::string, int>, everything> one(minutes, 1, stream::job_rules::v0_3);
    const auto sell = [&](int i) {
        one.process([&](auto& out) {
            const std::string text = std::to_string(i % 7);
            out.add({"a", i % 300 / 299}, at(1), {i, i, 1, i, {i, text}, i, i, text});
        });
    };
    for (int i = 0; i < 600; ++i) sell(i);
    CHECK(wire::content_hash64(one.increment()) == 0x469c6f502ba9127fU);
    sell(299);
    CHECK(wire::content_hash64(one.increment()) == 0x95037af6025f8d7bU);
    CHECK(wire::content_hash64(one.image()) == 0x2b6703af071b0b20U);
    CHECK(wire::content_hash64(one.state.pane_bytes(at(60), 0)) == 0x4ebe88242f03820aU);
    CHECK(one.end_batch().digest == 0xaf8e432d5200f305U);
}

TEST_CASE("bytes that are cut short or damaged never leave a part of themselves") {
    shop one(minutes);
    const auto sell = [&](const sale& s) { one.process([&](auto& out) { add(out, s); }); };
    sell({"a", at(1), 5, "anna"});
    one.increment();
    const shop before = one;
    const bytes image = one.image();
    for (const char* key : {"a", "b", "c"}) sell({key, at(2), 6, "ben"});
    sell({"a", at(61), 7, "cleo"});
    const bytes increment = one.increment();
    std::size_t refused = 0;
    for (std::size_t i = 0; i < increment.size(); ++i)
        for (const unsigned flipped : {0U, 1U, 3U, 0x80U}) {
            bytes damaged = increment;
            damaged[i] ^= static_cast<std::byte>(flipped);
            if (flipped == 0) damaged.resize(i);
            shop other = before;
            if (other.state.restore(damaged, false)) {
                REQUIRE((flipped != 0 && other.state.restore(other.image(), true)));
            } else {
                REQUIRE(other.image() == image);
                ++refused;
            }
        }
    CHECK(refused > 2 * increment.size());
}

// Counts by minute in a `windowed`, and expires when a record says so.
struct expiring_job {
    using counts = stream::windowed<crdt::g_counter>;
    using batch = std::string;
    struct totals {
        BOOST_HANA_DEFINE_STRUCT(totals, (crdt::g_map<int, counts>, sites));
        friend bool operator==(const totals&, const totals&) = default;
    };

    static void process(batch& last, std::string_view record) { last = record; }
    static totals fold(const batch& last, crdt::replica_id p, totals now) {
        return {now.sites.update(p, 0, [&](counts& minute, auto) {
            if (last == "expire") return minute.expire(minute.floor().value_or(0) + 1);
            return minute.update(p, 0, [&](auto& n, auto) { return n.increment(p); });
        })};
    }
};

TEST_CASE("a job whose fold expires windows gets a warning, and a live one stops") {
    stream::partition<expiring_job> finite({}, {}, {.cut_every = 1}, {});
    finite.process(0, "count");
    CHECK(!finite.has_events());
    finite.process(1, "expire");
    finite.process(2, "expire");
    const auto events = finite.take_events();
    REQUIRE(events.size() == 1);
    CHECK(events[0].kind == stream::worker_event_kind::windows_expire);
    CHECK((!finite.stopped() && finite.take_cuts().size() == 3));

    const stream::detail::folded_job<expiring_job> job{};
    decltype(job)::state live(job, {});
    stream::detail::event_clock clock;
    live.process(job, {.bytes = "count"}, clock);
    CHECK(live.end_batch(job, {}).output.has_value());
    live.process(job, {.bytes = "expire"}, clock);
    CHECK_THROWS_WITH(live.end_batch(job, {}), stream::detail::expiry_problem);
}

} // namespace aggregate_test
