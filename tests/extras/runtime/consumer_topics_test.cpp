// SPDX-License-Identifier: Apache-2.0
// The options of a topic, and partitions that change while no worker runs.
#include "consumer_job.hpp"

#include <extras/csv.hpp>

namespace consumer_topics_test {

using namespace consumer_test;
using doctest::Contains;
using extras::topic_start;

/// The rows of an SQL table, by ids that begin at 1. It is empty while `first` equals `end`.
struct serial_ids {
    bool tells_end_if_empty = true;
    std::uint64_t first = 1, end = 1, next = 0;

    static std::uint32_t partitions() { return 1; }
    static bool ended(std::uint32_t /*p*/) { return false; }
    bool caught_up(std::uint32_t /*p*/) const { return first == end || next >= end; }
    std::optional<std::uint64_t> end_offset(std::uint32_t /*p*/) const {
        return tells_end_if_empty || first != end ? std::optional(end) : std::nullopt;
    }
    void seek(std::uint32_t /*p*/, std::uint64_t offset) { next = offset; }
    std::optional<stream::message> poll_message(std::uint32_t p) {
        if (caught_up(p)) return std::nullopt;
        if (next < first) throw stream::records_lost("deleted", std::exchange(next, first), first);
        return stream::message{next++, "row"};
    }
};

/// A job whose table was empty at its last checkpoint.
struct job_on_empty_table : consumer_job {
    serial_ids table;

    std::unique_ptr<consumer_worker> start() {
        auto worker = std::make_unique<consumer_worker>(*this);
        worker->loop.read("rows", table, worker->counter());
        worker->start();
        return worker;
    }
    void run_while_empty() {
        const auto worker = start();
        worker->run_epochs(3);
        worker->stop();
    }
};

TEST_CASE_FIXTURE(job_on_empty_table, "an empty partition needs no offset before its end") {
    run_while_empty();
    table.end = 3;
    const auto next = start();
    REQUIRE(next->reaches([&] { return !next->loop.problems().empty() || rows().size() == 2; }));
    CHECK(rows() == lines{"row1", "row2"});
    CHECK(letters().empty());
}

TEST_CASE_FIXTURE(job_on_empty_table, "records that expire from its end on are a loss") {
    run_while_empty();
    table.first = 3;
    table.end = 5;
    const auto next = start();
    REQUIRE(next->reaches([&] { return !next->loop.problems().empty() || !rows().empty(); }));
    CHECK(rows().empty());
    CHECK(logs("input_stopped", "offsets 1 to 2 were removed unread"));
}

TEST_CASE_FIXTURE(job_on_empty_table, "records that expire from offset 0 on are a loss") {
    table.first = table.end = 0;
    run_while_empty();
    table.first = 1;
    table.end = 2;
    const auto next = start();
    REQUIRE(next->reaches([&] { return !next->loop.problems().empty() || !rows().empty(); }));
    CHECK(rows().empty());
    CHECK(logs("input_stopped", "offsets 0 to 0 were removed unread"));
}

TEST_CASE_FIXTURE(job_on_empty_table, "an empty partition without an end goes on, and warns") {
    table.tells_end_if_empty = false;
    run_while_empty();
    table.end = 3;
    const auto next = start();
    REQUIRE(next->reaches([&] { return !next->loop.problems().empty() || rows().size() == 2; }));
    REQUIRE(rows() == lines{"row1", "row2"});
    CHECK(letters() == lines{"lost 0"});
    CHECK(logs("records_lost", "any that it had before offset 1"));
}

TEST_CASE_FIXTURE(consumer_job, "only on_tombstone gets tombstones through a format, and once") {
    profiles.all[0].records = {{1, "a"}, {2, "-a"}};
    profiles.is_never_compacted = true;
    const auto run = [&](bool has_handler, const lines& expected) {
        extras::csv parsed(profiles, {.columns = {"user"}});
        consumer_worker one(*this);
        extras::topic_options table{.time_of = [](const stream::message& row) {
            row.text("user"); // a tombstone has no field
            return timestamp();
        }};
        if (has_handler)
            table.on_tombstone = [&](const extras::consumer_record& tombstone) {
                one.output.emit(0, "no " + std::string(tombstone.key));
            };
        one.loop.read("profiles", parsed, one.counter(), table);
        one.start();
        CHECK(one.delivers(expected));
        one.stop();
    };
    run(true, {"a1", "no a"});
    profiles.all[0].records.insert(profiles.all[0].records.end(), {{3, "b"}, {4, "-b"}});
    run(true, {"a1", "no a", "b1", "no b"});
    profiles.all[0].records.insert(profiles.all[0].records.end(), {{5, "-c"}, {6, "d"}});
    run(false, {"a1", "no a", "b1", "no b", "d1"});
    CHECK(letters().empty());
}

TEST_CASE_FIXTURE(consumer_job, "a dead letter has its record's headers, and no parsed fields") {
    clicks.all[0].records = {{7, "a"}};
    clicks.headers = {{"trace", "1"}};
    clicks.is_complete = true;
    extras::csv parsed(clicks, {.columns = {"user"}});
    consumer_worker one(*this);
    one.loop.read("clicks", parsed, [&](const auto& click) { one.loop.reject(click, "unknown"); });
    one.start();
    one.run_to_end();
    REQUIRE(sink.whole_letters.size() == 1);
    const stream::dead_letter& letter = sink.whole_letters.front();
    CHECK(letter.key == "a");
    CHECK(letter.timestamp == timestamp(7ms));
    CHECK(letter.headers == decltype(letter.headers){{"trace", "1"}});
}

TEST_CASE_FIXTURE(consumer_job, "a key group with only a table keeps its watermark, and ends") {
    profiles.all[0].records = {{5, "p"}, {1, "q"}};
    profiles.is_complete = true;
    consumer_worker one(*this);
    one.loop.read("profiles", profiles, one.counter(), {.is_table = true});
    one.start();
    REQUIRE(one.reaches([&] { return one.handled == 2; }));
    CHECK(one.loop.watermark(0) == stream::start_of_time);
    one.run_to_end();
    CHECK(rows() == lines{"p1", "q1"});
}

TEST_CASE_FIXTURE(consumer_job, "an added topic starts at the group") {
    {
        consumer_worker first(*this);
        first.count_clicks();
        first.run_epochs(1);
        first.stop();
    }
    profiles.all[0].records = {{1, "old"}, {2, "new"}};
    offsets_of_group group;
    group.offsets[0] = 1;
    consumer_worker next(*this);
    next.loop.read("profiles", profiles, next.counter(),
                   {.group = &group, .starts_at = topic_start::group});
    next.count_clicks();
    CHECK(next.delivers({"new1"}));
}

TEST_CASE_FIXTURE(consumer_job, "starts_at skips nothing of a topic that the job already reads") {
    struct topic_with_ends : topic {
        std::uint64_t offset_at(std::uint32_t p, timestamp) const { return all[p].records.size(); }
    } source;
    source.all[0].records = {{1, "a"}};
    const auto run = [&](topic_start start, const lines& expected) {
        consumer_worker one(*this);
        one.loop.read("clicks", source, one.counter(), {.starts_at = start});
        one.start();
        CHECK(one.delivers(expected));
        one.stop();
    };
    run(topic_start::beginning, {"a1"});
    source.all.push_back({{{2, "b"}}});
    run(topic_start::end, {"a1", "b1"});
}

TEST_CASE_FIXTURE(consumer_job, "a group without any offset of the topic is refused") {
    clicks.all[0].records = {{1, "a"}};
    clicks.all.emplace_back();
    offsets_of_group group;
    extras::topic_options at_group{.group = &group, .starts_at = topic_start::group};
    consumer_worker one(*this);
    SUBCASE("without offsets") {
        one.count_clicks(at_group);
        CHECK_THROWS_WITH(one.delivers({"a1"}), Contains("group has no offsets of clicks"));
    }
    SUBCASE("with an offset of another partition") {
        group.offsets[1] = 0;
        one.count_clicks(at_group);
        CHECK(one.delivers({"a1"}));
        CHECK(logs("group_has_no_offsets", "group has no offset of clicks/0,"));
    }
}

/// It knows its end at once, but hands out only what it has fetched.
struct fetching_topic : topic {
    std::uint64_t fetched = ~std::uint64_t{0};
    std::uint64_t id = 1;
    bool has_found_end = false; ///< at the last poll

    std::optional<stream::message> poll_message(std::uint32_t p) {
        has_found_end = all[p].next >= all[p].records.size();
        return all[p].next < fetched ? topic::poll_message(p) : std::nullopt;
    }
    bool caught_up(std::uint32_t) const { return has_found_end; }
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const { return all[p].records.size(); }
    std::uint64_t generation(std::uint32_t) const { return id; }
    /// It is not the member that the consumer knows by this name.
    std::optional<std::uint64_t> polled_offset(std::uint32_t) const { return 1000; }
};

TEST_CASE_FIXTURE(consumer_job, "records that come between a poll and a barrier are read") {
    fetching_topic source;
    source.all[0].records = {{1, "old"}};
    offsets_of_group group;
    group.offsets[0] = 1;
    consumer_worker one(*this);
    one.loop.read("clicks", source, one.counter(),
                  {.group = &group, .starts_at = topic_start::group});
    one.start();
    one.run_epochs(3);
    REQUIRE(eventually([&] { return one.loop.checkpoints().status().open_epoch != 0; }));
    source.all[0].records.emplace_back(2, "a");
    CHECK(one.delivers({"a1"}));
}

TEST_CASE_FIXTURE(consumer_job, "an input resumes after a start with the wrong cluster") {
    fetching_topic source;
    source.all[0].records = {{1, "a"}};
    const auto run = [&](std::uint64_t id, const lines& expected) {
        source.id = id;
        consumer_worker one(*this);
        one.loop.read("clicks", source, one.counter());
        one.start();
        CHECK(one.delivers(expected));
        if (id != 1) REQUIRE(one.reaches([&] { return !one.loop.problems().empty(); }));
        one.stop();
    };
    run(1, {"a1"});
    source.all[0].records.emplace_back(2, "b");
    source.all[0].first = 1;
    run(2, {"a1"});
    run(1, {"a1", "b1"});
}

TEST_CASE_FIXTURE(consumer_job, "timers wait for a table's backlog after the stream has ended") {
    fetching_topic table;
    table.all[0].records = {{20, "p"}, {50, "q"}};
    table.fetched = 1;
    clicks.all[0].records = {{10, "a"}};
    clicks.is_complete = true;
    consumer_worker one(*this);
    one.loop.read("profiles", table, one.counter(), {.is_table = true});
    one.loop.read("clicks", clicks, [&](auto&) { one.timers.set(0, timestamp(100ms), ""); });
    one.loop.on_timer(one.timers, [&](auto, auto, auto&) { one.output.emit(0, "timer"); });
    one.start();
    one.run_epochs(4);
    table.fetched = 2;
    CHECK(one.delivers({"p1", "q1", "timer"}));
}

TEST_CASE_FIXTURE(consumer_job, "each new record of a source without an end waits for a table") {
    fetching_topic table;
    consumer_worker one(*this);
    one.loop.read("profiles", table, one.counter());
    one.count_clicks();
    for (const std::int64_t time : {10, 20}) {
        table.fetched = table.all[0].records.size();
        table.all[0].records.emplace_back(time, "p");
        clicks.all[0].records.emplace_back(time + 1, "a");
        one.run_epochs(3);
        ++table.fetched;
        one.run_epochs(3);
    }
    CHECK(one.delivers({"p1", "a1", "p2", "a2"}));
}

TEST_CASE_FIXTURE(consumer_job, "an unreadable record's dead letter has no other's headers") {
    struct damaged_topic : topic {
        std::optional<stream::message> poll_message(std::uint32_t p) {
            if (all[p].next == 1) throw stream::unreadable_record("too long", all[p].next++);
            return topic::poll_message(p);
        }
    } source;
    source.all[0].records = {{1, "a"}, {2, "b"}};
    source.headers = {{"trace", "1"}};
    source.is_complete = true;
    extras::csv parsed(source, {.columns = {"user"}});
    consumer_worker one(*this);
    one.loop.read("clicks", parsed, one.counter());
    one.start();
    one.run_to_end();
    REQUIRE(sink.whole_letters.size() == 1);
    CHECK(sink.whole_letters.front().headers.empty());
}

TEST_CASE_FIXTURE(consumer_job, "options that the source cannot serve are refused") {
    consumer_worker one(*this);
    const auto read = [&](const extras::topic_options& given) {
        one.loop.read("clicks", clicks, one.counter(), given);
    };
    CHECK_THROWS_WITH(read({.starts_at = topic_start::end}), Contains("offset_at"));
    CHECK_THROWS_WITH(read({.starts_at = timestamp()}), Contains("offset_at"));
    CHECK_THROWS_WITH(read({.starts_at = topic_start::group}), Contains("needs a group"));
}

} // namespace consumer_topics_test
