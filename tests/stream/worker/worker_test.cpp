// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <stream/detail/worker/write_queue.hpp>

#include "worker_world.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace worker_test {

using namespace worker_world;
using namespace std::chrono_literals;
using stream::stop_reason;
using stream::worker_event_kind;

namespace {

const stream::partition_failure* why_stopped(cluster& some, std::size_t worker, std::uint32_t p) {
    const auto* found = some.net().engine(worker).it().state().stopped.find({{}, p});
    return found == nullptr ? nullptr : &*found->value();
}

std::vector<std::string> numbers(std::size_t n, std::size_t words = 7) {
    std::vector<std::string> all;
    for (std::size_t i = 0; i < n; ++i) all.push_back("w" + std::to_string(i % words));
    return all;
}

counts sum_of(const input& all) {
    counts made;
    for (const auto& records : all)
        for (const auto& [word, n] : counted(records, 0, records.size())) made[word] += n;
    return made;
}

// A new version of the job, one worker after the other.
void roll_out(cluster& some, const std::string& name, const word_count& job) {
    some.net().run_for(1s);
    some.net().engine(0).it().create_savepoint(name);
    REQUIRE(some.net().run_until([&] { return some.deploy_from(name, job); }, 10s));
    for (std::size_t i = 0; i < some.net().size(); ++i) {
        some.kill(i);
        some.start(i);
        some.net().run_for(500ms);
    }
}

} // namespace

TEST_CASE("three workers put out each record of an input once (rule W7)") {
    cluster three(1, 3, words(1, 8, 400), {.cut_every = 20});
    REQUIRE(three.net().run_until([&] { return three.finished(); }, 60s));
    CHECK(three.judge() == "");
}

TEST_CASE("one worker alone, with one copy, finishes") {
    cluster one(2, 1, words(2, 3, 100), {.copies = 1, .cut_every = 7});
    REQUIRE(one.net().run_until([&] { return one.finished(); }, 30s));
    CHECK(one.judge() == "");
}

TEST_CASE("each worker counts as many partitions as the others, also after a death") {
    cluster five(3, 5, input(20, numbers(4000)), {.cut_every = 200});
    five.net().run_for(1s);
    for (std::size_t i = 0; i < 5; ++i) CHECK(five.net().engine(i).it().partitions().size() == 4);
    five.kill(2);
    five.net().run_for(3s);
    for (const std::size_t i : {0U, 1U, 3U, 4U})
        CHECK(five.net().engine(i).it().partitions().size() == 5);
}

TEST_CASE("what a killed worker counted goes on elsewhere, and comes out once (rule W6)") {
    cluster four(3, 4, words(3, 8, 2000), {.cut_every = 20});
    four.net().run_for(1s);
    four.kill(2);
    four.lose_disk(2);
    REQUIRE(four.net().run_until([&] { return four.finished(); }, 120s));
    CHECK(four.judge() == "");
}

TEST_CASE("two owners of one partition write the same (rule W1)") {
    cluster both(4, 2, {numbers(500)}, {.cut_every = 20});
    const std::vector<std::uint32_t> all{0};
    both.net().engine(0).it().own(all);
    both.net().engine(1).it().own(all);
    REQUIRE(both.net().run_until([&] { return both.finished(); }, 60s));
    CHECK(both.judge() == "");
    CHECK(both.all().out.repeated > 0);
    CHECK(why_stopped(both, 0, 0) == nullptr);
}

TEST_CASE("nothing is said of a cut that is not durable, and nothing comes out (rule W2)") {
    cluster two(5, 2, {numbers(200)}, {.cut_every = 20});
    two.net().run_for(100ms); // the disks have their names
    for (auto& each : two.all().disks) each.stuck = true;
    const auto said = [&] { return two.net().engine(0).it().state().claims.size(); };
    const auto before = said();
    const auto put = two.all().out.partitions.size();
    two.net().run_for(5s);
    CHECK(said() == before);
    CHECK(two.all().out.partitions.size() == put);
    for (auto& each : two.all().disks) each.stuck = false;
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.judge() == "");
}

TEST_CASE("one disk of two is too few for a cut to be stable (rule W3)") {
    cluster two(6, 2, {numbers(200)}, {.cut_every = 20});
    two.all().disks[1].stuck = true;
    two.net().run_for(5s);
    CHECK(two.net().engine(0).it().state().stable({{}, 0}).offset == 0);
    two.all().disks[1].stuck = false;
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.judge() == "");
}

TEST_CASE("a worker keeps what is needed and forgets the rest (rules W4, W5)") {
    cluster five(7, 5, {numbers(4000), numbers(4000)}, {.cut_every = 20});
    REQUIRE(five.net().run_until([&] { return five.finished(); }, 120s));
    five.net().run_for(5s);
    std::size_t holders = 0;
    for (std::size_t i = 0; i < 5; ++i) {
        const auto held = five.net().engine(i).it().bytes_held();
        holders += held != 0 ? 1U : 0U;
        CHECK(held < 4000); // 200 cuts of more than 100 bytes were made of each partition
    }
    CHECK(holders >= 2);
    CHECK(holders <= 4);
}

TEST_CASE("a new version begins from a named base, and a rollback from another (rule W8)") {
    cluster three(8, 3, {numbers(14000), numbers(13000), {}}, {.cut_every = 100});
    roll_out(three, "two", {"2", 100});
    roll_out(three, "back", {"1", 1});
    REQUIRE(three.net().run_until([&] { return three.finished(); }, 120s));
    CHECK(three.judge() == "");
    const auto& out = three.all().out;
    CHECK(out.partitions.at(0).last->line.number == 2);
    CHECK(out.begin_of(1, 0) > 0);
    three.net().run_for(2s);
    for (const auto& disk : three.all().disks) // the rest of what older versions counted
        for (const auto& [name, bytes] : disk.records)
            if (const auto cut = stream::detail::job_checkpoint::read(bytes)) {
                const auto& which = cut->head().track;
                if (which.line.number < 2)
                    CHECK(cut->offset() <= out.begin_of(which.line.number + 1, which.partition));
            }
}

TEST_CASE("a rollback before the new version has a cut is a version of its own") {
    cluster two(41, 2, {numbers(200)}, {.cut_every = 20});
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s)); // nothing more to count
    roll_out(two, "two", {"2", 100});
    roll_out(two, "back", {"1", 1});
    const auto line = two.net().engine(0).it().state().runs.find(two.net().engine(0).it().self());
    REQUIRE(line != nullptr);
    CHECK(line->value().back().line.number == 2);
}

TEST_CASE("two results of one input stop that partition alone, with both (rule W9)") {
    input all{numbers(2000), numbers(400)};
    cluster two(9, 2, all, {.cut_every = 20});
    all[0][1000] = "other"; // by then both are counting
    two.all().other_records[1] = all;
    const std::vector<std::uint32_t> both{0, 1};
    two.net().engine(0).it().own(both);
    two.net().engine(1).it().own(both);
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    REQUIRE(why_stopped(two, 0, 0) != nullptr);
    CHECK(why_stopped(two, 0, 0)->why == stop_reason::two_results);
    CHECK(why_stopped(two, 0, 0)->one != why_stopped(two, 0, 0)->other);
    CHECK(why_stopped(two, 0, 1) == nullptr);
    CHECK(two.all().out.partitions.at(1).last->at.offset == 400);
}

TEST_CASE("an input that is not the one that was counted stops its partition (rule W9)") {
    std::vector<std::string> now;
    SUBCASE("shorter") { now = numbers(30); }
    SUBCASE("another record") {
        now = numbers(400);
        for (auto& each : now) each += "x";
    }
    cluster one(10, 1, {numbers(400)}, {.copies = 1, .cut_every = 20});
    one.net().run_for(100ms);
    const auto counted = one.net().engine(0).it().state().stable({{}, 0}).offset;
    REQUIRE(counted > 30);
    REQUIRE(counted < 400);
    one.net().run_for(1200ms - 100ms); // the progress is on the disk
    one.kill(0);
    one.all().records[0] = now;
    one.all().out.tallies.clear();
    one.start(0);
    one.net().run_for(1s);
    REQUIRE(why_stopped(one, 0, 0) != nullptr);
    CHECK(why_stopped(one, 0, 0)->why == stop_reason::input_changed);
}

TEST_CASE("a record that throws stops its partition and says which (rule W9)") {
    input all{numbers(100), numbers(100)};
    all[0][41] = "bad";
    cluster two(11, 2, all, {.cut_every = 20});
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    REQUIRE(why_stopped(two, 1, 0) != nullptr);
    CHECK(why_stopped(two, 1, 0)->why == stop_reason::bad_record);
    CHECK(why_stopped(two, 1, 0)->at.last == 41);
    CHECK(two.all().out.partitions.at(0).last->at.offset == 40);
    CHECK(two.all().out.partitions.at(1).last->at.offset == 100);
}

TEST_CASE("records that throw are counted as skipped, if that was asked for (rule W9)") {
    input all{numbers(100)};
    all[0][0] = all[0][41] = all[0][99] = "bad";
    cluster two(12, 2, all, {.cut_every = 20, .skip_bad = true});
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.judge() == "");
    for (std::size_t i = 0; i < 2; ++i)
        for (const std::uint32_t p : two.net().engine(i).it().partitions())
            CHECK(two.net().engine(i).it().at(p).skipped() == 3);
    const auto told = [&](std::size_t i) {
        return two.net().engine(i).events[worker_event_kind::skipped];
    };
    CHECK(told(0) + told(1) > 0);
}

TEST_CASE("workers leave once everybody who is there knows that all is put out (rule W10)") {
    cluster three(13, 3, {numbers(2000), numbers(10), numbers(1500), {}}, {.cut_every = 20});
    three.net().run_for(100ms);
    three.net().cut(0, 2); // two of them hear of each other from the third alone
    three.net().cut(2, 0);
    REQUIRE(three.net().run_until([&] { return three.finished(); }, 60s));
    for (std::size_t i = 0; i < 3; ++i)
        CHECK(three.net().engine(i).events[worker_event_kind::finished] == 1);
}

TEST_CASE("while a disk takes nothing the next one gets the copies (rule W4)") {
    cluster three(14, 3, {numbers(900), numbers(900), numbers(900)}, {.cut_every = 20});
    three.net().run_for(100ms);
    SUBCASE("full") { three.all().disks[0].full = true; }
    SUBCASE("slow") { three.all().disks[0].stuck = true; }
    REQUIRE(three.net().run_until([&] { return three.finished(); }, 60s));
    CHECK(three.judge() == "");
}

TEST_CASE("a full disk is told of once, and again when there is room") {
    cluster two(14, 2, {numbers(300)}, {.cut_every = 20});
    two.net().run_for(200ms);
    two.all().disks[0].full = true;
    two.net().run_for(3s);
    CHECK(two.net().engine(0).events[worker_event_kind::store_full] == 1);
    two.all().disks[0].full = false;
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.net().engine(0).events[worker_event_kind::store_ready] == 1);
    CHECK(two.judge() == "");
}

TEST_CASE("each worker can say how far all partitions are, and who counts them") {
    cluster two(18, 2, {numbers(200), numbers(300), {}}, {.cut_every = 20});
    for (auto& each : two.all().disks) each.full = true;
    two.net().run_for(3s);
    const auto said = [&](std::size_t i) { return two.net().engine(i).it().partition_statuses(); };
    const auto self = [&](std::size_t i) { return two.net().engine(i).it().self(); };
    for (std::size_t i = 0; i < 2; ++i) {
        REQUIRE(said(i).size() == 3);
        CHECK(said(i)[1].stable == 0);
        CHECK(said(i)[1].put_out == 0);
        CHECK(said(i)[1].counted == (said(i)[1].run == self(i) ? 300 : 0));
    }
    for (auto& each : two.all().disks) each.full = false;
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    for (std::size_t i = 0; i < 2; ++i) {
        for (std::uint32_t p = 0; p < 3; ++p) {
            const stream::partition_status each = said(i)[p];
            const std::uint64_t end = two.all().records[p].size();
            CHECK(each.partition == p);
            CHECK(each.counted == end);
            CHECK(each.stable == end);
            CHECK(each.put_out == end);
            CHECK(each.end == end);
            CHECK_FALSE(each.stopped.has_value());
            CHECK((each.run == self(0) || each.run == self(1)));
            CHECK(each.run == said(1 - i)[p].run);
        }
    }
}

TEST_CASE("who counts the partitions of others is not known if they are assigned") {
    cluster two(19, 2, {numbers(50), numbers(50)}, {.cut_every = 20});
    for (std::uint32_t i = 0; i < 2; ++i)
        two.net().engine(i).it().own(std::vector<std::uint32_t>{i});
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    const auto said = two.net().engine(0).it().partition_statuses();
    REQUIRE(said.size() == 2);
    CHECK(said[0].run == two.net().engine(0).it().self());
    CHECK_FALSE(said[1].run.has_value());
    CHECK(said[1].put_out == 50);
}

TEST_CASE("a new assignment tells again where each partition goes on") {
    cluster one(13, 1, {numbers(400)}, {.copies = 1, .cut_every = 20});
    one.net().run_for(100ms);
    auto& it = one.net().engine(0).it();
    const std::uint64_t counted = it.at(0).next();
    REQUIRE(counted > 0);
    REQUIRE(counted < 400);
    it.own(std::vector<std::uint32_t>{0});
    const auto start = it.poll_start();
    REQUIRE(start);
    CHECK(start->begin + 20 > counted);
    CHECK(start->begin <= counted);
    CHECK_FALSE(it.poll_start());
}

TEST_CASE("a partition that another thread counts is stopped where it is collected") {
    std::vector<std::string> bad = numbers(2000);
    bad[1000] = "bad"; // by then both are counting
    cluster two(14, 2, {numbers(2000)}, {.cut_every = 20});
    two.all().other_records[1] = {bad};
    const std::vector<std::uint32_t> all{0};
    auto& it = two.net().engine(0).it();
    it.collect_by_hand();
    it.own(all);
    two.net().engine(1).it().own(all);
    REQUIRE(two.net().run_until([&] { return why_stopped(two, 0, 0) != nullptr; }, 60s));
    two.net().run_for(1s);
    CHECK_FALSE(it.at(0).stopped());
    it.collect(it.at(0));
    CHECK(it.at(0).stopped());
}

TEST_CASE("a partition whose stable state is lost is counted again and goes on (rule W6)") {
    cluster five(15, 5, {numbers(4000, 300)}, {.cut_every = 7}); // one cut in many has an image
    five.net().run_for(1500ms);
    std::vector<std::size_t> lost;
    for (std::size_t i = 0; i < 5; ++i)
        if (five.net().engine(i).it().bytes_held() != 0) lost.push_back(i);
    REQUIRE(lost.size() < 5);
    for (const std::size_t i : lost) {
        five.kill(i);
        five.lose_disk(i);
    }
    five.net().run_for(100ms);
    for (const std::size_t i : lost) five.start(i);
    REQUIRE(five.net().run_until([&] { return five.finished(); }, 120s));
    CHECK(five.judge() == "");
    int again = 0;
    for (std::size_t i = 0; i < 5; ++i)
        again += five.net().engine(i).events[worker_event_kind::counting_again];
    CHECK(again > 0);
}

TEST_CASE("a worker that gathers has a total that never shrinks, and ends whole") {
    cluster five(16, 5, {numbers(900), numbers(100), numbers(900)},
                 {.cut_every = 20, .gather = true});
    five.net().set_faults({.loss = 100});
    word_count::totals seen;
    bool shrank = false;
    const auto look = [&] {
        const auto now = five.net().engine(0).it().total();
        shrank = shrank || !crdt::leq(seen, now);
        seen = now;
        return five.finished();
    };
    REQUIRE(five.net().run_until(look, 60s, 5ms));
    CHECK_FALSE(shrank);
    CHECK(plain(seen) == sum_of(five.all().records));
}

TEST_CASE("a new version's total has what was counted before it") {
    cluster two(17, 2, {numbers(140), numbers(3500)}, {.cut_every = 20, .gather = true});
    roll_out(two, "two", {"2", 1});
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.judge() == "");
    CHECK(plain(two.net().engine(0).it().total()) == sum_of(two.all().records));
}

TEST_CASE("a new version that waits for its base takes no partition from the old one") {
    cluster three(18, 3, {numbers(900), numbers(900), numbers(900), numbers(900), numbers(900)},
                  {.cut_every = 20});
    three.kill(2);
    three.deploy({"2", 100}, "a name that nobody gave");
    three.start(2);
    const auto done = [&] {
        return three.net().engine(0).it().finished() && three.net().engine(1).it().finished();
    };
    CHECK(three.net().run_until(done, 60s));
    CHECK(three.judge() == "");
}

TEST_CASE("options at their limits do no harm") {
    stream::worker_options options{.cut_every = 20};
    SUBCASE("no copies") { options.copies = 0; }
    SUBCASE("a cut at each record") { options.cut_every = 1; }
    SUBCASE("no records in a cut") { options.cut_every = 0; }
    SUBCASE("no cut may wait") { options.max_waiting = 0; }
    SUBCASE("runs are forgotten at once") { options.forget_after = 0ns; }
    SUBCASE("no patience") { options.patience = 0ns; }
    cluster three(19, 3, {numbers(300), numbers(100), numbers(200)}, options);
    three.net().run_for(200ms);
    three.kill(1);
    three.net().run_for(2s);
    three.start(1);
    REQUIRE(three.net().run_until([&] { return three.finished(); }, 60s));
    CHECK(three.judge() == "");
}

TEST_CASE("an input that goes on after its end stops its partition (rule W9)") {
    std::size_t end = 0;
    SUBCASE("between two cuts") { end = 390; }
    SUBCASE("at a cut") { end = 400; }
    cluster one(20, 1, {numbers(end)}, {.copies = 1, .cut_every = 20});
    REQUIRE(one.net().run_until([&] { return one.finished(); }, 60s));
    one.net().run_for(1200ms);
    one.kill(0);
    one.all().records[0] = numbers(500);
    one.all().out.tallies.clear();
    one.start(0);
    one.net().run_for(1s);
    REQUIRE(why_stopped(one, 0, 0) != nullptr);
    CHECK(why_stopped(one, 0, 0)->why == stop_reason::input_changed);
}

TEST_CASE("two workers for whom an input ends elsewhere stop its partition (rule W9)") {
    std::size_t end = 0;
    SUBCASE("between two cuts") { end = 390; }
    SUBCASE("at a cut") { end = 400; }
    cluster two(21, 2, {numbers(end)}, {.cut_every = 20});
    two.all().other_records[1] = {numbers(420)};
    const std::vector<std::uint32_t> all{0};
    two.net().engine(0).it().own(all);
    two.net().engine(1).it().own(all);
    two.net().run_for(10s);
    CHECK(why_stopped(two, 0, 0) != nullptr);
    CHECK(two.all().out.wrong == "");
}

TEST_CASE("a job that throws where it folds stops the partition") {
    input all{numbers(100), numbers(100)};
    all[0][41] = "unfoldable";
    cluster two(22, 2, all, {.cut_every = 20});
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    REQUIRE(why_stopped(two, 1, 0) != nullptr);
    CHECK(why_stopped(two, 1, 0)->why == stop_reason::bad_record);
    CHECK(two.all().out.partitions.at(0).last->at.offset == 40);
}

TEST_CASE("after two results nobody fetches the same cut again and again (rule W9)") {
    input all{numbers(2000)};
    cluster two(23, 2, all, {.cut_every = 20});
    all[0][1000] = "other";
    two.all().other_records[1] = all;
    const std::vector<std::uint32_t> it{0};
    for (std::size_t i = 0; i < 2; ++i) two.net().engine(i).it().own(it);
    two.net().run_for(10s);
    REQUIRE(why_stopped(two, 0, 0) != nullptr);
    const auto before = two.net().bytes_sent();
    two.net().run_for(10s);
    CHECK(two.net().bytes_sent() - before < 40'000); // what two at rest say
}

TEST_CASE("a copy of a worker does the same as the worker") {
    static_assert(std::copyable<worker>);
    cluster two(24, 2, {numbers(2000)}, {.cut_every = 20});
    two.net().run_for(500ms);
    const worker it = two.net().engine(0).it();
    const auto now = two.net().now();
    const auto play = [&](worker copy) {
        std::vector<std::byte> said(1400);
        std::uint64_t digest = 0;
        for (int i = 1; i < 100; ++i) {
            copy.tick(now + i * 10ms);
            for (const std::uint32_t p : copy.partitions())
                if (const auto next = copy.at(p).next(); copy.at(p).takes(next) && next < 2000)
                    copy.at(p).process(next, numbers(2000)[next]);
            while (const auto write = copy.poll_store()) copy.stored(write->id);
            while (const auto sent = copy.poll_outgoing(said))
                digest = wire::mix(digest, wire::content_hash64(std::span(said).first(sent->size)));
        }
        return digest;
    };
    const auto first = play(it);
    two.net().run_for(1s);
    CHECK(first != 0);
    CHECK(play(it) == first);
}

TEST_CASE("what a run has said goes with it, though others hear it late") {
    cluster three(25, 3, {numbers(20'000)}, {.cut_every = 200, .forget_after = 5s});
    three.net().run_for(500ms);
    three.net().partition({{0}, {1, 2}});
    three.net().run_for(9s);
    three.kill(2);
    three.net().heal();
    three.net().run_for(30s);
    const auto& known = three.net().engine(0).it().state();
    CHECK(known.runs.size() == 2);
    for (const auto& key : known.claims.keys()) CHECK(known.runs.contains(key.run));
}

TEST_CASE("a base that is lost stops nothing, and is named anew") {
    cluster two(26, 2, {numbers(3000)}, {.cut_every = 20});
    stream::progress known;
    known.names.add({}, "lost");
    const stream::place nowhere{{0, {}, {40, 39, 1, 0}, {1, 2}}, {}};
    known.places.update({}, stream::place_key{stream::place_key::hash_of("lost"), 0},
                        [&](auto& one, auto by) { return one.assign(by, nowhere); });
    two.kill(0);
    two.all().disks[0].records["progress"] = wire::encode_nested(known);
    two.start(0);
    two.net().engine(0).it().create_savepoint("lost");
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.judge() == "");
    CHECK(two.named("lost"));
}

TEST_CASE("a base that was told of survives the end of all workers and a disk") {
    cluster three(31, 3, words(31, 3, 4000), {.cut_every = 50});
    three.net().run_for(1s);
    three.net().engine(0).it().create_savepoint("v2");
    REQUIRE(three.net().run_until([&] { return three.deploy_from("v2", {"2", 100}); }, 10s));
    for (std::size_t i = 0; i < 3; ++i) three.kill(i);
    SUBCASE("with all disks") {}
    SUBCASE("without the first") { three.lose_disk(0); }
    SUBCASE("without the last") { three.lose_disk(2); }
    for (std::size_t i = 0; i < 3; ++i) three.start(i);
    REQUIRE(three.net().run_until([&] { return three.finished(); }, 120s));
    CHECK(three.judge() == "");
}

TEST_CASE("a base has all partitions") {
    cluster one(27, 1, {numbers(100), numbers(100)}, {.copies = 1, .cut_every = 20});
    auto& it = one.net().engine(0).it();
    it.own(std::vector<std::uint32_t>{0});
    one.net().run_for(1s);
    it.create_savepoint("half");
    one.net().run_for(5s);
    CHECK_FALSE(one.named("half"));
    it.own(std::vector<std::uint32_t>{1});
    one.net().run_for(5s);
    CHECK(one.named("half"));
}

TEST_CASE("only who was asked chooses where a new version begins") {
    cluster four(33, 4, {numbers(20'000), numbers(20'000)}, {.cut_every = 50});
    four.net().run_for(1s);
    const auto own = [&](std::size_t i, const std::vector<std::uint32_t>& partitions) {
        four.net().engine(i).it().own(partitions);
    };
    for (std::size_t i = 0; i < 4; ++i) own(i, {});
    four.net().engine(0).it().create_savepoint("v2");
    four.net().run_for(500ms);
    const auto& far = four.net().engine(2).it().state();
    CHECK(far.names.contains("v2"));
    four.net().partition({{0, 1}, {2, 3}});
    for (const std::size_t i : {0U, 2U}) own(i, {0, 1});
    four.net().run_for(5s);
    CHECK(four.net().engine(1).named.contains("v2"));
    CHECK(far.base("v2") == nullptr);
    four.net().heal();
    four.net().run_for(5s);
    for (std::size_t i = 0; i < 4; ++i) CHECK(four.net().engine(i).named.contains("v2"));
}

TEST_CASE("a disk keeps what it promised for a name, whatever others propose") {
    cluster three(34, 3, {numbers(20'000)}, {.cut_every = 50});
    const auto own = [&](std::size_t i, const std::vector<std::uint32_t>& partitions) {
        three.net().engine(i).it().own(partitions);
    };
    for (std::size_t i = 0; i < 3; ++i) own(i, {0});
    three.net().run_for(1s);
    for (std::size_t i = 0; i < 3; ++i) own(i, {});
    three.net().engine(0).it().create_savepoint("v2");
    three.net().run_for(500ms);
    three.kill(0); // so nobody chooses
    own(1, {0});
    three.net().run_for(2s);
    const stream::place_key key{stream::place_key::hash_of("v2"), 0};
    const auto& known = three.net().engine(1).it().state().places;
    REQUIRE(known.contains(key));
    const stream::place first = *known.find(key)->value();
    REQUIRE(first.at.at.offset != 0);
    three.kill(2);
    stream::progress other;
    const stream::place later{{0, {}, {9000, 8999, 1, 0}, {1, 2}}, {}};
    other.places.update({}, key, [&](auto& one, auto by) { return one.assign(by, later); });
    three.all().disks[2].records["progress"] = wire::encode_nested(other);
    three.start(2);
    three.net().run_for(5s);
    REQUIRE(three.net().engine(1).it().state().stable({{}, 0}).offset > 2000);
    CHECK(known.find(key)->value() != first);
    CHECK(three.all().disks[1].records.contains(stream::detail::record_of(first.at.root)));
}

TEST_CASE("one name asked for in two places gives one result, after a restart") {
    cluster four(32, 4, {numbers(20'000), numbers(20'000)}, {.cut_every = 400});
    four.net().run_for(1s);
    four.net().partition({{0, 1}, {2, 3}});
    for (const std::size_t i : {0U, 2U}) {
        four.net().run_for(2s);
        four.net().engine(i).it().create_savepoint("v2");
    }
    four.net().run_for(2s);
    for (const std::size_t i : {0U, 2U}) REQUIRE(four.net().engine(i).named.contains("v2"));
    four.all().out.lines[1] = {};
    four.deploy({"2", 1}, "v2");
    for (std::size_t i = 0; i < 4; ++i) {
        four.kill(i);
        four.start(i);
        four.net().run_for(1s);
    }
    four.net().run_for(3s);
    four.net().heal();
    four.net().run_for(10s);
    std::size_t stopped = 0;
    for (std::size_t i = 0; i < 4; ++i) {
        if (four.net().engine(i).it().stopped().empty()) continue;
        CHECK(four.net().engine(i).it().stopped(0)->why == stop_reason::other_base);
        ++stopped;
        four.kill(i);
        four.start(i);
    }
    CHECK(stopped == 2);
    REQUIRE(four.net().run_until([&] { return four.finished(); }, 60s));
    for (std::size_t i = 0; i < 4; ++i) CHECK(four.net().engine(i).it().stopped().empty());
}

TEST_CASE("a worker that starts with an earlier clock takes part (rule W6)") {
    cluster two(28, 2, {numbers(2000), numbers(2000)}, {.cut_every = 20});
    two.net().run_for(300ms);
    two.kill(1);
    two.turn_clock(-500'000'000);
    two.start(1);
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.judge() == "");
}

TEST_CASE("two versions that count the same hear of each other") {
    cluster two(29, 2, {numbers(900)}, {.cut_every = 20});
    two.kill(1);
    two.deploy({"2", 1}, "");
    two.start(1);
    two.net().run_for(2s);
    for (std::size_t i = 0; i < 2; ++i)
        CHECK(two.net().engine(i).events[worker_event_kind::other_version] == 1);
}

TEST_CASE("a progress that cannot be read stays, and the next one is beside it") {
    cluster one(40, 1, {numbers(400)}, {.copies = 1, .cut_every = 20});
    one.net().run_for(1500ms);
    one.kill(0);
    auto& records = one.all().disks[0].records;
    REQUIRE(records.contains("progress"));
    const std::vector<std::byte> newer(9, std::byte{0xff});
    records["progress"] = newer;
    one.start(0);
    REQUIRE(one.net().run_until([&] { return one.finished(); }, 30s));
    one.net().run_for(2s);
    CHECK(records.at("progress") == newer);
    CHECK(records.contains("progress-"));
    CHECK(one.judge() == "");
}

TEST_CASE("a finished job that starts again compares its input with what it has counted") {
    cluster one(42, 1, {numbers(90), numbers(50)}, {.copies = 1, .cut_every = 20});
    REQUIRE(one.net().run_until([&] { return one.finished(); }, 30s));
    one.net().run_for(100ms);
    const auto again = [&] {
        one.kill(0);
        one.start(0);
        REQUIRE(one.net().run_until([&] { return one.finished(); }, 30s));
    };
    again();
    CHECK(one.net().engine(0).it().stopped().empty());
    one.all().records[0].push_back("more");
    again();
    REQUIRE(why_stopped(one, 0, 0) != nullptr);
    CHECK(why_stopped(one, 0, 0)->why == stop_reason::input_changed);
    one.all().records[1].clear();
    again();
    CHECK(one.net().engine(0).it().stopped() == std::vector<std::uint32_t>{0, 1});
    // Also a start at which nothing new stops says what lacks.
    again();
    CHECK(one.net().engine(0).events[worker_event_kind::stopped] == 2);
}

TEST_CASE("a worker that waits for other disks says so") {
    cluster two(43, 2, {numbers(50)}, {.cut_every = 20});
    two.kill(1);
    two.net().run_for(20s);
    CHECK(two.net().engine(0).events[worker_event_kind::copies_missing] == 1);
    two.start(1);
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.net().engine(0).events[worker_event_kind::copies_missing] == 1);
    CHECK(two.net().engine(1).events[worker_event_kind::copies_missing] == 0);
}

TEST_CASE("what is finished is on the disk before the worker leaves") {
    cluster two(15, 2, {numbers(300)}, {.cut_every = 20});
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    two.net().run_for(100ms);
    for (const disk& each : two.all().disks) {
        stream::progress stored;
        REQUIRE(wire::decode_nested(each.records.at("progress"), stored));
        CHECK(stored.stable({{}, 0}).offset == 300);
    }
}

} // namespace worker_test
