// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// What a worker makes of a disk that lacks something, alone and with one copy.
#include <stream/detail/worker/write_queue.hpp>

#include "worker_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace worker_disk_test {

using namespace worker_world;
using namespace std::chrono_literals;
using kind = stream::worker_event_kind;

namespace {

std::vector<std::string> numbers(std::size_t n) {
    std::vector<std::string> all;
    for (std::size_t i = 0; i < n; ++i) all.push_back("w" + std::to_string(i % 7));
    return all;
}

/// One process after the other, with one disk and one sink.
struct machine {
    std::map<std::string, std::vector<std::byte>> disk;
    std::map<kind, int> events; ///< of the last process
    counts out;
    stream::worker_options options{.partitions = 1, .copies = 1, .cut_every = 10};
    word_count job;
    std::function<void(worker&)> before_each_turn = [](worker&) {};
    bool has_sink = true;

    /// Returns whether it has finished in that time. With `more`, the input may go on.
    bool run(const std::vector<std::string>& records, gossip::duration length, bool more = false) {
        gossip::identity who;
        who.name = who.address = "anna";
        who.started_ms = ++started_;
        for (std::size_t i = 0; i < who.entropy.size(); ++i)
            who.entropy[i] = static_cast<std::byte>(started_ * 31 + i * 7);
        for (const auto& [name, bytes] : disk) who.stored.push_back({name, bytes, 0, true});
        worker process(who, options, job);
        events.clear();
        std::uint64_t next = 0;
        for (const auto until = now_ + length; now_ < until && !process.finished(); now_ += 5ms) {
            process.tick(now_);
            before_each_turn(process);
            while (const auto start = process.poll_start()) next = start->begin;
            if (process.ready(0)) {
                auto& counting = process.at(0);
                for (int i = 0; i < 5 && next < records.size() && !process.full(0); ++i, ++next)
                    if (counting.takes(next)) counting.process(next, records[next]);
                if (!more && next >= records.size()) counting.end();
            }
            if (has_sink)
                for (const auto& step : process.poll_stable())
                    for (const auto& [word, n] : plain(step.changes)) out[word] = n;
            while (const auto write = process.poll_store()) {
                if (write->what == gossip::store_request::kind::erase)
                    disk.erase(write->name);
                else
                    disk[write->name] = write->bytes;
                process.stored(write->id);
            }
            while (const auto event = process.poll_event()) ++events[event->kind];
        }
        return process.finished();
    }

    /// The names of the records that have cuts, by offset.
    std::map<std::uint64_t, std::string> cuts() const {
        std::map<std::uint64_t, std::string> found;
        for (const auto& [name, bytes] : disk)
            if (const auto cut = stream::detail::job_checkpoint::read(bytes))
                found[cut->offset()] = name;
        return found;
    }

private:
    time_point now_{1h};
    std::uint64_t started_ = 1'000'000;
};

TEST_CASE("output goes on though a cut that it needs is damaged") {
    const auto records = numbers(400);
    machine one;
    one.has_sink = false;
    one.run({records.begin(), records.begin() + 200}, 3s, true);
    one.has_sink = true;
    const auto cuts = one.cuts();
    REQUIRE(cuts.size() > 3);
    one.disk.at(std::next(cuts.begin())->second).resize(20);
    CHECK(one.run(records, 60s));
    CHECK(one.out == counted(records, 0, records.size()));
}

TEST_CASE("a worker counts on though its progress is lost") {
    const auto records = numbers(6000);
    for (const bool damaged : {false, true}) {
        CAPTURE(damaged);
        machine one;
        one.run({records.begin(), records.begin() + 3000}, 3s, true);
        REQUIRE(one.cuts().size() > one.options.max_waiting);
        REQUIRE(one.cuts().begin()->first > 10);
        if (damaged)
            one.disk.at("progress").resize(5);
        else
            one.disk.erase("progress");
        CHECK(one.run(records, 60s));
        CHECK(one.out == counted(records, 0, records.size()));
    }
}

TEST_CASE("a base stays while the record that names it cannot be read") {
    const auto records = numbers(20'000);
    machine one;
    one.options.cut_every = 100;
    one.before_each_turn = [](worker& process) {
        if (process.state().stable({{}, 0}).offset > 500) process.create_savepoint("v2");
    };
    one.run(records, 3s, true);
    REQUIRE(one.events[kind::base_named] == 1);
    stream::progress known;
    REQUIRE(wire::decode_nested(one.disk.at("progress"), known));
    const auto base = known.base("v2")->begins.at(0);
    one.before_each_turn = [](worker&) {};
    const auto readable = std::exchange(one.disk.at("progress"), {});
    one.run(records, 10s, true);
    CHECK(one.disk.contains(stream::detail::record_of(base.root)));
    one.disk.at("progress") = readable;
    one.options.from = "v2";
    one.job = {"2", 1};
    CHECK(one.run(records, 60s));
}

TEST_CASE("the image that a cut needs stays while one between them cannot be read") {
    auto records = numbers(400);
    for (std::size_t i = 0; i < 10; ++i) records[i] = std::string(300, static_cast<char>('a' + i));
    machine one;
    one.run({records.begin(), records.begin() + 200}, 3s, true);
    const auto cuts = one.cuts();
    REQUIRE(cuts.size() > 2);
    const auto readable = std::exchange(one.disk.at(std::next(cuts.begin())->second), {});
    one.before_each_turn = [](worker& process) { process.own({}); };
    one.run(records, 1s, true);
    CHECK(one.disk.contains(cuts.begin()->second));
    one.disk.at(std::next(cuts.begin())->second) = readable;
    one.before_each_turn = [](worker&) {};
    CHECK(one.run(records, 60s));
    CHECK(one.events[kind::counting_again] == 0);
}

TEST_CASE("a finished job that starts again looks at its input before it ends") {
    auto records = numbers(95);
    machine one;
    REQUIRE(one.run(records, 60s));
    CHECK(one.run(records, 60s));
    CHECK(one.events[kind::stopped] == 0);
    records.emplace_back("more");
    CHECK(one.run(records, 60s));
    CHECK(one.events[kind::stopped] == 1);
}

TEST_CASE("cut_every stays what a job began with") {
    const auto records = numbers(400);
    for (const bool lost : {false, true}) {
        CAPTURE(lost);
        machine one;
        one.run({records.begin(), records.begin() + 150}, 1s, true);
        if (lost) one.disk.erase("progress");
        one.options.cut_every = 70;
        CHECK(one.run(records, 60s));
        CHECK(one.events[kind::cut_every_kept] == 1);
        CHECK(one.events[kind::stopped] == 0);
        CHECK(one.out == counted(records, 0, records.size()));
    }
}

TEST_CASE("a worker whose input is not that of the others counts nothing") {
    cluster three(44, 3, {numbers(900), numbers(900)}, {.cut_every = 20});
    three.all().generations = {7, 7};
    for (std::size_t i = 0; i < 3; ++i) three.kill(i);
    for (std::size_t i = 0; i < 2; ++i) three.start(i);
    three.net().run_for(400ms);
    three.all().generations = {7, 8};
    three.all().other_records[2] = {numbers(900), {}};
    three.start(2);
    REQUIRE(three.net().run_until([&] { return three.finished(); }, 60s));
    CHECK(three.net().engine(2).it().input_differs());
    CHECK(three.net().engine(2).events[kind::input_differs] == 1);
    CHECK(three.net().engine(2).events[kind::finished] == 0);
    CHECK(three.judge() == "");
}

TEST_CASE("of two inputs that are told at once none is chosen") {
    cluster two(45, 2, {numbers(900), numbers(900)}, {.cut_every = 20});
    for (std::size_t i = 0; i < 2; ++i) two.kill(i);
    for (std::size_t i = 0; i < 2; ++i) {
        two.all().generations = {7, 8 + i};
        two.start(i);
    }
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    const auto& anna = two.net().engine(0).it();
    const auto& bert = two.net().engine(1).it();
    if (!anna.input_differs() && !bert.input_differs()) // else one of them was later
        for (const auto* each : {&anna, &bert})
            CHECK(each->stopped() == std::vector<std::uint32_t>{1});
}

TEST_CASE("a copy of a worker's folder counts as a disk of its own") {
    cluster two(46, 2, {numbers(900)}, {.cut_every = 20});
    two.kill(1);
    two.net().run_for(500ms);
    two.all().disks[1].records = two.all().disks[0].records;
    two.start(1);
    REQUIRE(two.net().run_until([&] { return two.finished(); }, 60s));
    CHECK(two.judge() == "");
}

} // namespace
} // namespace worker_disk_test
