// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "live_steps.hpp"
#include "steps.hpp"

#include "../../support/disk.hpp"
#include <crdt/pn_counter.hpp>
#include <extras/file_sink.hpp>
#include <gossip/random.hpp>
#include <testing/sink_suite.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <limits>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace file_sink_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
namespace testing = joinery::testing;
using extras_test::key_at;
using extras_test::live_key;
using extras_test::live_step;
using extras_test::output_to;
using extras_test::read_file;
using extras_test::scratch;
using extras_test::step_to;
using extras_test::write_file;
using verdict = stream::step_verdict;

namespace {

std::string text_on(testing::disk& disk, const std::filesystem::path& path) {
    const auto faults = std::exchange(disk.faults, {});
    auto files = disk.files(9);
    const int handle = files.open(path);
    std::string all;
    if (handle >= 0) {
        all.resize(static_cast<std::size_t>(files.size(handle)));
        files.read(handle, std::as_writable_bytes(std::span(all)));
        files.close(handle);
    }
    disk.faults = faults;
    return all;
}

// A live job that continues from one step of a finite one. Its files begin at different steps.
struct live_job {
    static constexpr int steps = 6;

    static std::string row(int step) { return std::to_string(step) + '\n'; }
    static bool holds(testing::disk disk, int written, bool exactly) {
        disk.kill(1); // this copy answers, also if the disk was about to stop
        std::string lines = written < 0 ? "" : output_to(1), table, dead;
        for (int step = 1; step <= written; ++step) {
            if (step % 3 != 0) lines += row(step);
            if (step > 1) table += row(step);
            if (step % 2 == 0) dead += "late,0," + std::to_string(step) + ",a,b,c\n";
        }
        const auto has = [&](const std::string& name, const std::string& text) {
            const std::string there = text_on(disk, "/job/out/0/" + name);
            return exactly ? there == text : there.starts_with(text);
        };
        return has("lines", lines) && has("t.csv", table) && has("joinery_dead_letters.csv", dead);
    }
    // Throws store_failure when the disk fails or stops.
    void run(testing::disk& disk) {
        extras::basic_file_sink sink("/job/out", disk.files());
        if (written < 0) sink.write(step_to(0, 1));
        written = (std::max)(written, 0);
        auto key = sink.read_key({});
        const int found = key.at(0) == std::byte{1} ? 0 : std::to_integer<int>(key[1]);
        REQUIRE((found == written || found == written + 1));
        written = found;
        REQUIRE(holds(disk, written, false));
        for (; written < steps; ++written) {
            const int number = written + 1;
            auto step = live_step(number);
            step.from = key;
            if (number % 2 == 0)
                step.dead_letters.push_back(
                    {stream::dead_reason::late, 0, static_cast<unsigned>(number), "a", "b", "c"});
            key = sink.commit(step, [&](auto& files) {
                if (number % 3 != 0) files.write(row(number));
                if (number > 1) files.insert("t", number);
            });
            REQUIRE(key == step.to);
            REQUIRE(holds(disk, number, true));
        }
    }
    bool finishes(testing::disk& disk) {
        try {
            run(disk);
            return true;
        } catch (const stream::store_failure&) {
            return false;
        }
    }

    int written = -1; ///< as the sink has said
};

} // namespace

TEST_CASE("steps come out once and in order, each partition in its file (rule W7)") {
    const scratch place;
    const auto folder = place.path() / "new/out";
    {
        extras::file_sink sink(folder);
        CHECK_FALSE(sink.last(3));
        for (std::uint64_t cut = 1; cut <= 3; ++cut)
            CHECK(sink.write(step_to(3, cut)) == verdict::take);
        CHECK(sink.write(step_to(3, 2)) == verdict::had);
        CHECK(sink.write(step_to(12, 1), [](const std::string& text) { return text + "c\n"; }) ==
              verdict::take);
    }
    extras::file_sink sink(folder);
    CHECK(sink.last(3) == key_at(3, 3));
    CHECK(sink.write(step_to(3, 3)) == verdict::had);
    CHECK(sink.write(step_to(3, 4)) == verdict::take);
    CHECK(read_file(folder / "3/lines") == output_to(4));
    CHECK(read_file(folder / "12/lines") == "a 1\nb 1\nc\n");
}

TEST_CASE("a step that does not fit is refused, and one of an older line is left out (rule W7)") {
    const scratch place;
    extras::file_sink sink(place.path());
    const auto refused = [&](const stream::step<std::string>& next) {
        try {
            sink.write(next);
        } catch (const extras::step_refused& thrown) {
            return thrown.verdict();
        }
        return verdict::take;
    };
    CHECK(refused(step_to(0, 2)) == verdict::gap);
    sink.write(step_to(0, 1));
    CHECK(refused(step_to(0, 3)) == verdict::gap);
    auto other_root = step_to(0, 2);
    other_root.from.root.lo = 99;
    CHECK(refused(other_root) == verdict::conflict);
    auto other_input = step_to(0, 2, 2);
    other_input.from.at.generation = 99;
    CHECK(refused(other_input) == verdict::conflict);
    CHECK(sink.write(step_to(0, 2, 2)) == verdict::take);
    CHECK(sink.write(step_to(0, 3)) == verdict::older_line);
    CHECK(read_file(place.path() / "0/lines") == output_to(2));
}

TEST_CASE("the output of a longer input is not taken for that of a shorter one") {
    const scratch place;
    extras::file_sink sink(place.path());
    for (std::uint64_t cut = 1; cut <= 3; ++cut) sink.write(step_to(0, cut));
    auto shorter = step_to(0, 1);
    CHECK(sink.write(shorter) == verdict::had);
    ++shorter.key.at.generation;
    CHECK_THROWS_AS(sink.write(shorter), extras::step_refused);
}

TEST_CASE("a torn tail is cut off, and output without its keys is never") {
    const scratch place;
    const auto lines = place.path() / "0/lines";
    const auto keys = place.path() / "0/keys";
    const auto write = [&](std::uint64_t cut) {
        extras::file_sink sink(place.path());
        return sink.write(step_to(0, cut));
    };
    write(1);
    write_file(lines, read_file(lines) + "a 2\nb");
    write(2);
    CHECK(read_file(lines) == output_to(2));

    // Whatever part of a key was written, the end is the old one or the new one.
    const std::string old_keys = read_file(keys);
    write(3);
    const std::string new_keys = read_file(keys);
    REQUIRE(new_keys.size() % old_keys.size() == 0);
    const std::string last = new_keys.substr(new_keys.size() - old_keys.size());
    for (const std::size_t length : {std::size_t{0}, std::size_t{1}, std::size_t{16},
                                     last.size() / 2, last.size() - 1, last.size()}) {
        write_file(keys, old_keys + last.substr(0, length));
        write_file(lines, output_to(3));
        CHECK(write(3) == (length == last.size() ? verdict::had : verdict::take));
        CHECK(read_file(lines) == output_to(3));
    }

    write_file(keys, "nothing of ours");
    CHECK_THROWS_AS(write(4), stream::store_failure);
    std::filesystem::remove(keys);
    CHECK_THROWS_WITH_AS(write(4), doctest::Contains("has no keys any more"),
                         stream::store_failure);
    write_file(keys, last);
    write_file(lines, output_to(2));
    CHECK_THROWS_WITH_AS(write(4), doctest::Contains("shorter than it was"), stream::store_failure);
    CHECK(read_file(lines) == output_to(2));
}

TEST_CASE("a sink whose output was removed under it accepts no step") {
    const scratch place;
    const auto folder = place.path() / "out";
    extras::file_sink sink(folder);
    sink.write(step_to(0, 1));
    const auto nothing = [](const std::string&) { return ""; };
    SUBCASE("the lines are rotated away") {
        std::filesystem::resize_file(folder / "0/lines", 0);
        CHECK_THROWS_AS(sink.last(0), stream::store_failure);
        CHECK_THROWS_AS(sink.write(step_to(0, 1)), stream::store_failure);
        CHECK_THROWS_AS(sink.write(step_to(0, 2), nothing), stream::store_failure);
    }
    SUBCASE("the folder is renamed") { std::filesystem::rename(folder, place.path() / "old"); }
    SUBCASE("the partition is deleted") { std::filesystem::remove_all(folder / "0"); }
    SUBCASE("the partition is deleted during a write") {
        CHECK_THROWS(sink.write(step_to(0, 2), [&](const std::string& text) {
            std::filesystem::remove_all(folder / "0");
            return text;
        }));
    }
    CHECK_THROWS(sink.write(step_to(0, 2)));
}

TEST_CASE("two owners at once write each step once") {
    const scratch place;
    std::array<extras::file_sink, 2> sinks{extras::file_sink(place.path()),
                                           extras::file_sink(place.path())};
    const auto own = [&](extras::file_sink& sink) {
        for (std::uint64_t cut = 1; cut <= 40; ++cut) sink.write(step_to(0, cut));
    };
    std::thread other([&] { own(sinks[1]); });
    own(sinks[0]);
    other.join();
    CHECK(read_file(place.path() / "0/lines") == output_to(40));
}

TEST_CASE(
    "processes are killed and the power fails at any moment, on a disk with errors: no step is "
    "lost or written twice (rule W7)") {
    constexpr std::uint64_t steps = 30;
    const int runs = joinery_test::share_of(300) + 16; // the first few tear no write
    testing::disk_counts seen;
    std::uint64_t ends = 0;
    for (int seed = 1; seed <= runs; ++seed) {
        gossip::random chance(static_cast<std::uint64_t>(seed));
        testing::disk disk(static_cast<std::uint64_t>(seed), testing::disk_faults::usual());
        std::uint64_t written = 0; // as write() has said
        for (int life = 0; written < steps; ++life) {
            REQUIRE(life < 2000);
            if (life % 10 != 9) disk.stop_after(chance.below(400));
            try {
                extras::basic_file_sink sink("/job/out", disk.files());
                const auto last = sink.last(0);
                const std::uint64_t from = last ? last->at.offset / 10 : 0;
                REQUIRE(from >= written);
                REQUIRE(from <= written + 1);
                written = from;
                while (written < steps) {
                    sink.write(step_to(0, written + 1));
                    ++written;
                }
            } catch (const stream::store_failure&) {
                // The process ends; what comes next finds the disk as it is.
            }
            ++ends;
            if (chance.chance(1, 2))
                disk.kill(1);
            else
                disk.cut_power();
            // A torn tail may follow, but what was taken is there.
            REQUIRE(text_on(disk, "/job/out/0/lines").starts_with(output_to(written)));
        }
        REQUIRE(text_on(disk, "/job/out/0/lines") == output_to(steps));
        seen.torn += disk.counts().torn;
        seen.sync_errors += disk.counts().sync_errors;
        seen.outages += disk.counts().outages;
    }
    CHECK(ends > 3U * static_cast<unsigned>(runs));
    CHECK(seen.torn > 0);
    CHECK(seen.sync_errors > 0);
    CHECK(seen.outages > 0);
}

TEST_CASE("a folder is a live sink, also for two rivals") {
    const scratch place;
    const auto put = [](auto& files, stream::sink_slot, const std::string& row) {
        files.insert("numbers", row);
    };
    const auto read = [&](stream::sink_slot slot) {
        const auto its =
            place.path() / ((slot.is_shard() ? "shard-" : "") + std::to_string(slot.index()));
        testing::sink_contents all;
        std::istringstream rows(read_file(its / "numbers.csv"));
        for (std::string each; rows >> each;) all.rows.push_back(each);
        std::istringstream dead(read_file(its / "joinery_dead_letters.csv"));
        for (std::string each; dead >> each;) // after "bad,0,"
            all.dead_letters.push_back(std::stoull(each.substr(6)));
        return all;
    };
    testing::sink_suite suite([&] { return extras::file_sink(place.path()); }, put, read);
    extras_test::expect_none(suite.run());
    extras_test::expect_none(suite.run_rivals(joinery_test::share_of(100'000U), 250));
}

TEST_CASE("a dead letter's key, time and headers are stored in a file of their own") {
    const scratch place;
    extras::file_sink sink(place.path());
    auto step = live_step(1);
    step.dead_letters = {{.offset = 1},
                         {.offset = 2, .key = ""},
                         {.offset = 3,
                          .headers = {{"trace", "42"}},
                          .timestamp = stream::timestamp(std::chrono::hours(25))}};
    for (auto& each : step.dead_letters) each.place = "rides/0";
    sink.commit(step, [](auto&) {});
    CHECK(std::ranges::count(read_file(place.path() / "0/joinery_dead_letters.csv"), '\n') == 3);
    CHECK(read_file(place.path() / "0/joinery_dead_letter_details.csv") ==
          "0,2,rides/0,\\x,,[]\n"
          R"(0,3,rides/0,,1970-01-02T01:00:00.000Z,"[[""trace"", ""3432""]]")"
          "\n");
}

TEST_CASE("values become a line of CSV, and a table a file in the slot's folder") {
    const scratch place;
    extras::file_sink sink(place.path());
    for (const char* table : {"../t", "", ".t", "a\nb"})
        CHECK_THROWS_AS(sink.commit(live_step(1), [&](auto& files) { files.insert(table, 1); }),
                        extras::sink_error);
    sink.commit(live_step(1), [](auto& files) {
        const auto at = [](std::int64_t ms) {
            return stream::timestamp(std::chrono::milliseconds(ms));
        };
        const char* const none = nullptr;
        files.insert("t", "a b", "a,b", "\"", "a\nb", "", std::optional<int>(), none, 'c', "\xff");
        files.insert("t", false, 0.1, 2.5F, std::numeric_limits<double>::quiet_NaN(),
                     std::array{std::byte{10}}, std::int8_t{-8}, crdt::int128{-7});
        files.insert("t", ~crdt::uint128{0}, static_cast<crdt::int128>(crdt::uint128{1} << 127U),
                     std::uint64_t{1} << 63U, (std::numeric_limits<std::int64_t>::min)());
        files.insert("t", at(-1), at(951'827'696'789), at(253'402'300'799'999),
                     at(253'402'300'800'000), stream::start_of_time);
    });
    CHECK(read_file(place.path() / "0/t.csv") ==
          "a b,\"a,b\",\"\"\"\",\"a\nb\",\"\",,,c,\ufffdFF\n"
          "false,0.1,2.5,NaN,\\x0A,-8,-7\n"
          "340282366920938463463374607431768211455,-170141183460469231731687303715884105728,"
          "9223372036854775808,-9223372036854775808\n"
          "1969-12-31T23:59:59.999Z,2000-02-29T12:34:56.789Z,9999-12-31T23:59:59.999Z,infinity,"
          "-infinity\n");
}

TEST_CASE("a live job's files are never cut for keys that are damaged, or that do not list them") {
    const scratch place;
    const auto keys = place.path() / "0/keys", table = place.path() / "0/t.csv";
    extras::file_sink sink(place.path());
    sink.commit(live_step(1), [](auto& files) { files.insert("t", 1); });
    write_file(place.path() / "0/mine.csv", "mine");
    CHECK_THROWS_WITH(sink.commit(live_step(2), [](auto& files) { files.insert("mine", 1); }),
                      doctest::Contains("in its way"));
    // What a crash has torn is cut off by the next step, also in files that it does not write.
    write_file(table, "1\n2");
    write_file(place.path() / "0/.new.csv", "");
    write_file(place.path() / "0/new.csv", "2");
    sink.commit(live_step(2), [](auto&) {});
    CHECK(read_file(place.path() / "0/new.csv").empty());
    CHECK(read_file(place.path() / "0/mine.csv") == "mine");
    const std::string whole = read_file(keys);
    for (std::size_t at = 0; at < whole.size(); ++at) {
        std::string flipped = whole;
        flipped[at] ^= 1;
        for (const std::string& damaged : {flipped, whole.substr(0, at)}) {
            write_file(keys, damaged);
            CHECK_THROWS_AS(sink.read_key({}), stream::store_failure);
        }
    }
    std::filesystem::remove(keys);
    CHECK_THROWS_WITH(sink.read_key({}), doctest::Contains("has no keys any more"));
    CHECK(read_file(table) == "1\n");
    write_file(keys, whole);
    CHECK(sink.read_key({}) == live_key(2));
    std::filesystem::remove(table);
    CHECK_THROWS_WITH(sink.read_key({}), doctest::Contains("shorter than it was"));
}

TEST_CASE("the power fails after each call of a live job: its files and key stay in step") {
    for (std::uint64_t calls = 0;; ++calls) {
        INFO("seed and calls ", calls);
        testing::disk disk(calls);
        live_job job;
        disk.stop_after(calls);
        const bool is_done = job.finishes(disk);
        disk.cut_power();
        REQUIRE(live_job::holds(disk, job.written, false));
        job.run(disk);
        REQUIRE(live_job::holds(disk, live_job::steps, true));
        if (is_done) break;
    }
}

TEST_CASE("a live job outlasts kills and power failures on a disk with errors") {
    for (std::uint64_t seed = 1; seed <= joinery_test::share_of(400U) + 20; ++seed) {
        INFO("seed ", seed);
        gossip::random chance(seed);
        testing::disk disk(seed, testing::disk_faults::usual());
        live_job job;
        for (int life = 0; !job.finishes(disk); ++life) {
            REQUIRE(life < 2000);
            if (chance.chance(1, 2))
                disk.kill(1);
            else
                disk.cut_power();
            REQUIRE(live_job::holds(disk, job.written, false));
            disk.stop_after(chance.below(200));
        }
        disk.cut_power();
        REQUIRE(live_job::holds(disk, live_job::steps, true));
    }
}

} // namespace file_sink_test
