// SPDX-License-Identifier: Apache-2.0
// Which files are the same, which belong to one log, and which are missing.
#include <doctest/doctest.h>

#include "../support/whole_files.hpp"
#include "log_follower.hpp"
#include "saved_text.hpp"

#include <extras/detail/connectors/logs/text_digest.hpp>
#include <extras/zlib/logs.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

namespace logs_identity_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace fs = std::filesystem;
using namespace std::chrono_literals;
using namespace extras_test;
using texts = std::vector<std::string>;

namespace {

void restart(log_follower& job, const log_folder& in) {
    job.source = in.source();
    REQUIRE(job.replays());
}
void write_in_order(const log_folder& in, const texts& names) {
    auto time = fs::file_time_type::clock::now() - 1h;
    for (const std::string& name : names) {
        write_file(in / name, name + '\n');
        fs::last_write_time(in / name, time += 1s);
    }
}

} // namespace

TEST_CASE("logs: files that differ in one byte are different files, and their copies are not") {
    for (const std::size_t lines : {2U, 3500U}) {
        const log_folder in;
        const auto text = [start = noise(lines, 1), end = noise(20, 2)](char own) {
            return (start + own).append(end);
        };
        write_file(in / "a.2", text('x'));
        write_file(in / "a.1", text('y'));
        log_follower job = in.follow();
        CHECK(job.rest().size() == 2 * (lines + 20));
        fs::remove(in / "a.2");
        write_file(in / "a.0.gz", gzip(text('x')));
        fs::copy_file(in / "a.1", in / "a.backup");
        restart(job, in);
        CHECK(job.rest().empty());
        job.checkpoint();
        for (const char* name : {"a.0.gz", "a.1", "a.backup"}) fs::remove(in / name);
        write_file(in / "a.1", text('z'));
        restart(job, in);
        CHECK(job.rest().size() == lines + 20);
    }
}

TEST_CASE("logs: a file that takes the place of one that began alike is read from its start") {
    for (const bool is_down : {false, true})
        for (const texts& rows : {texts{"7"}, texts{"1", "8"}, texts{"7", "8", "9"}}) {
            const log_folder in;
            write_file(in / "a", "banner\n1\n2\n");
            log_follower job = in.follow();
            job.rest();
            job.checkpoint();
            write_file(in / "a", "banner\n");
            for (const std::string& each : rows) append(in / "a", each + '\n');
            if (is_down) restart(job, in);
            CHECK(job.rest().size() == 1 + rows.size());
        }
}

TEST_CASE("logs: a copy that lacks the last lines of a truncated file is not read again") {
    const log_folder in;
    write_file(in / "a", "banner\n1\n2\n3\n");
    log_follower job = in.follow();
    job.rest();
    job.checkpoint();
    write_file(in / "a.1", "banner\n1\n2\n");
    write_file(in / "a", "banner\n4\n");
    restart(job, in);
    CHECK(job.rest() == texts{"banner", "4"});
    CHECK(job.warns("a.1: it begins like a longer file that was read"));
}

TEST_CASE("logs: a gzip member as long as what was read is read too") {
    const log_folder in;
    write_file(in / "a.1.gz", gzip(noise(13'000, 1)));
    log_follower job = in.follow();
    std::size_t place_of_new = 13'000;
    SUBCASE("before a newer file") {}
    SUBCASE("last, if its successor was read: a start does not wait for old files") {
        write_file(in / "a", "first\n");
        place_of_new = 0;
    }
    job.rest();
    job.checkpoint();
    append(in / "a.1.gz", gzip(noise(13'000, 2)));
    append(in / "a", "new\n");
    restart(job, in);
    const texts lines = job.rest();
    REQUIRE(lines.size() == 13'001);
    CHECK(lines[place_of_new] == "new");
}

TEST_CASE("logs: zeros at the start of a truncated file are skipped") {
    for (const std::size_t zeros : {8U, 4096U, 100'001U}) {
        const log_folder in;
        write_file(in / "a", "old one\n");
        log_follower job = in.follow();
        job.rest();
        fs::copy_file(in / "a", in / "a.1");
        fs::resize_file(in / "a", 0);
        fs::resize_file(in / "a", zeros);
        CHECK(job.rest().empty());
        append(in / "a", "new\n");
        REQUIRE(job.next().has_value());
        CHECK(job.source.place(0, 1).ends_with("byte " + std::to_string(zeros)));
        CHECK(job.source.bytes_behind(0) == 0);
        fs::remove(in / "a");
        write_file(in / "a.gz", gzip(std::string(zeros, '\0') + "new\nnewer\n"));
        restart(job, in);
        CHECK(job.rest() == texts{"newer"});
        CHECK(job.warnings().empty());
    }
}

TEST_CASE("logs: a complete input that matches no file fails") {
    const log_folder in;
    CHECK_THROWS_WITH_AS(in.follow({.complete = true}).rest(), doctest::Contains("no file matches"),
                         stream::source_failure);
    const auto share = [&](std::uint32_t p) {
        return log_follower{extras::logs::drop_folder(in.path(), 2, {.complete = true}), p}.rest();
    };
    CHECK_THROWS_AS(share(0), stream::source_failure);
    write_file(in / "a", "one\n");
    CHECK(share(0).size() + share(1).size() == 1);
}

TEST_CASE("logs: numbers that rise with the times of the files are read in that order") {
    const log_folder in;
    const texts names{"a.1", "a.2", "a.9", "a.10"};
    write_in_order(in, names);
    log_follower job = in.follow();
    CHECK(job.rest() == names);
    CHECK(job.warns("logs_options::numbering"));
}

TEST_CASE("logs: an option names the order of numbers beside a current file") {
    const log_folder in;
    const texts names{"a.1", "a.2", "a"};
    write_in_order(in, names);
    log_follower job = in.follow();
    CHECK(job.rest() == texts{"a.2", "a.1", "a"});
    CHECK(job.warns("logs_options::numbering"));
    job = in.follow({.numbering = extras::log_numbering::higher_is_newer});
    CHECK(job.rest() == names);
    CHECK(job.warnings().empty());
}

TEST_CASE("logs: deleting a file of a drop folder is a loss only before its end is read") {
    for (const int records : {1, 2}) {
        const log_folder in;
        write_file(in / "a", "one\ntwo\n");
        log_follower job{extras::logs::drop_folder(in.path(), 1, at_once)};
        for (int i = 0; i < records; ++i) job.next();
        job.checkpoint();
        fs::remove(in / "a");
        write_file(in / "b", "three\n");
        job.source = extras::logs::drop_folder(in.path(), 1, at_once);
        job.replays();
        CHECK(job.rest() == texts{"three"});
        job.checkpoint();
        CHECK(job.warns("vanished") == (records == 1));
        CHECK(job.source.poll_loss(0).has_value() == (records == 1));
    }
}

TEST_CASE("logs: files are grouped into logs, and the preferred one starves no other") {
    const log_folder in;
    write_file(in / "a1.log.1.gz", gzip(noise(5000, 1)));
    write_file(in / "a1.log", "last\n");
    write_file(in / "a2-2026-01-31.log", "first" + std::string(70'000, '\n'));
    write_file(in / "a3.log", "");
    write_file(in / "a4.pdf", "%PDF-\n");
    fs::last_write_time(in / "a1.log.1.gz", fs::file_time_type::clock::now() - 1h);
    log_follower job = in.follow({.rescan = 1h});
    job.next();
    std::map<std::string, stream::log_status> logs;
    for (const auto& each : job.source.list_logs(0)) logs[fs::path(each.name).stem()] = each;
    REQUIRE(logs.size() == 3);
    CHECK(job.source.files_left_out(0) == 1);
    CHECK(job.source.log_of(0) == logs["a1"].id);
    CHECK(!logs["a2"].is_caught_up);
    CHECK(logs["a3"].is_caught_up);
    const auto records_until = [&](const char* log) {
        std::size_t count = 0;
        while (job.poll() && job.source.log_of(0) != logs[log].id) ++count;
        return count;
    };
    job.source.prefer_log(0, logs["a2"].id);
    CHECK(records_until("a2") < 64);
    fs::remove(in / "a1.log.1.gz"); // it has stayed open
    const std::size_t turn = records_until("a1");
    CHECK(turn > 10'000);
    CHECK(turn < 66'000);
    CHECK(job.poll()->text.size() == 20);
}

TEST_CASE("logs: the list of logs is whole or empty, and says when they were written") {
    const log_folder in;
    const auto begun = std::chrono::system_clock::now();
    for (int i = 0; i < 300; ++i) write_file(in / ("a" + std::to_string(i)), "");
    log_follower job = in.follow();
    job.source.poll_message(0);
    CHECK(job.source.list_logs(0).size() % 300 == 0);
    job.rest();
    CHECK((job.source.list_logs(0).at(299).written > begun - 1min));
}

TEST_CASE("logs: there is no list of logs while the folder of one cannot be read") {
    const log_folder in;
    for (const std::string name : {"x", "y"}) {
        fs::create_directory(in / name);
        write_file(in / name / "a", name + '\n');
    }
    log_follower job{extras::logs({in / "*/a*"}, at_once)};
    job.rest();
    fs::remove_all(in / "x");
    fs::create_symlink("x", in / "x"); // a loop, which root cannot read either
    job.rest();
    CHECK(job.source.list_logs(0).empty());
    fs::remove(in / "x");
    job.rest();
    CHECK(job.source.list_logs(0).size() == 1);
}

TEST_CASE("logs: a replay waits for a missing file once, not for each of its batches") {
    const log_folder in;
    write_file(in / "a", "one\n");
    log_follower job = in.follow({.rescan = {}, .settle = 50ms});
    job.rest();
    write_file(in / "a", "other\n");
    const auto keep_trying = [&] {
        for (job.replays(); !job.poll();) {}
    };
    CHECK_THROWS_AS(keep_trying(), stream::input_changed);
    CHECK_THROWS_AS(job.replays(), stream::input_changed);
}

TEST_CASE("logs: a job of 0.3 keeps its bookmarks and its files, and warns") {
    const log_folder in;
    const std::string start = noise(20, 1);
    write_file(in / "a.1", start + "short\n");
    write_file(in / "a", start + "much longer\n");
    write_file(in / "a.2", std::string(9, '\0') + "zeros\n");
    log_follower job = in.follow();
    job.rules = stream::job_rules::v0_3;
    const std::uint64_t id = 0x1260882c1bf28600U; // as release 0.3 stored it
    job.read[id] = {id, start.size()};
    job.replays();
    CHECK(job.rest() == texts{"much longer"});
    CHECK(job.since.at(0).mark.note == stream::bookmark{}.note);
    CHECK(job.source.files_left_out(0) == 1);
    CHECK(job.warns("begins with the same record as another file"));
    job.checkpoint();
    fs::remove(in / "a.1");
    write_file(in / "a", "new\n");
    restart(job, in);
    CHECK(job.rest() == texts{"new"});
    CHECK(job.warns("has vanished while the job was not reading"));
}

TEST_CASE(
    "logs: the digest of a text is as docs/internals/stream-format.md says, however it is cut") {
    std::string text;
    for (int i = 0; i < 400; ++i) text += std::to_string(i) + '\n';
    for (std::size_t piece = 1; piece < 20; ++piece) {
        extras::detail::text_digest digest;
        for (std::size_t at = 0; at < text.size(); at += piece) digest.add(text.substr(at, piece));
        CHECK(digest.value() == 0xaf5e56ff947b87fU);
        CHECK(digest.opening() == 0x6a6cf43e3cf04160U);
    }
}

} // namespace logs_identity_test
