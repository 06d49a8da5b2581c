// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Files as their writers leave them: zeros, equal files of several servers, numbered names.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "../support/whole_files.hpp"
#include "log_follower.hpp"
#include "saved_text.hpp"

#include <extras/csv.hpp>
#include <extras/zlib/logs.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace logs_writers_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace fs = std::filesystem;
using namespace std::chrono_literals;
using namespace extras_test;
using doctest::Contains;
using texts = std::vector<std::string>;

namespace {

constexpr extras::logs_options patient{.rescan = {}, .settle = 1h, .forget_after = 1h};
constexpr const char* broken = "!the record breaks off in zero bytes, as after a crash";

std::string zeros(std::size_t count) {
    std::string all;
    all.resize(count);
    return all;
}
void overwrite(const fs::path& path, std::size_t at, const std::string& bytes) {
    std::fstream(path, std::ios::binary | std::ios::in | std::ios::out)
            .seekp(static_cast<std::streamoff>(at))
        << bytes;
}
void backdate(const fs::path& path, std::chrono::seconds age = 1h) {
    fs::last_write_time(path, fs::file_time_type::clock::now() - age);
}
doctest::String warnings_of(log_follower& job) { return job.warnings().c_str(); }

log_follower follow_all(const log_folder& in, const extras::logs_options& options = at_once) {
    return {extras::logs({in.path()}, options)};
}
void restart(log_follower& job, const log_folder& in) {
    job.source = follow_all(in).source;
    REQUIRE(job.replays());
}
void write_equal(const log_folder& in, const texts& names) {
    for (const std::string& each : names)
        write_file(in / each, each.ends_with(".gz") ? gzip("one\ntwo\n") : "one\ntwo\n");
}
/// Each has its name as its line.
void write_in_order(const log_folder& in, const texts& names) {
    std::chrono::seconds age = 1h;
    for (const std::string& each : names) {
        write_file(in / each, each + '\n');
        backdate(in / each, --age);
    }
}

} // namespace

TEST_CASE("logs: zeros before a line are passed over, and those within one make it bad") {
    for (const std::size_t count : {4U, 300U, 200'000U}) {
        const log_folder in;
        const std::string text = "one\n" + zeros(count) + "two\nthr" + zeros(count) + "four\r" +
                                 zeros(count) + "five\n" + zeros(1) + "s" + zeros(3) + "x\n" +
                                 std::string(200, 'l') + zeros(count) + "seven\n" + zeros(count);
        const texts wanted{"one",  "two",  broken, "four", "five", "s" + zeros(3) + "x",
                           broken, "seven"};
        for (const std::string& bytes : {text, gzip(text)}) {
            write_file(in / "a", bytes);
            log_follower job = in.follow({.complete = true, .max_line = 100});
            CHECK(job.rest() == wanted);
            CHECK(warnings_of(job) == Contains("zero bytes at byte 4 are passed over"));
            CHECK(job.source.bytes_behind(0) == 0);
            CHECK(job.replays());
        }
    }
}

TEST_CASE("logs: text that replaces zeros in time is read in its place") {
    const std::string text = "one\ntwo and a half\nthree\n";
    for (const std::size_t at : {0U, 4U, 6U}) {
        const log_folder in;
        write_file(in / "a", std::string(text).replace(at, 8, zeros(8)));
        log_follower job = in.follow(patient);
        CHECK(job.rest().size() == (at == 0 ? 0 : 1));
        CHECK(!job.source.caught_up(0));
        CHECK(!job.source.list_logs(0).at(0).is_caught_up);
        overwrite(in / "a", 0, text);
        append(in / "a", "four\n");
        job.rest();
        CHECK(job.since.size() == 4);
        CHECK(job.warnings().empty());
        CHECK(!job.source.poll_loss(0));
    }
}

TEST_CASE("logs: zeros in a file that was last written long ago are not waited for") {
    const log_folder in;
    write_file(in / "a", zeros(9) + "one\n" + zeros(9) + "two\n");
    backdate(in / "a");
    CHECK(in.follow(patient).rest() == texts{"one", "two"});
}

TEST_CASE("logs: a writer may reserve zeros at the end of its file") {
    const log_folder in;
    write_file(in / "a", "one\n" + zeros(300'000));
    log_follower job = in.follow();
    CHECK(job.rest() == texts{"one"});
    CHECK(job.source.caught_up(0));
    CHECK(job.source.bytes_behind(0) == 0);
    overwrite(in / "a", 4, "two\nthr");
    append(in / "a", zeros(1));
    CHECK(job.rest() == texts{"two"});
    overwrite(in / "a", 11, "ee\n");
    append(in / "a", zeros(1));
    CHECK(job.rest() == texts{"three"});
}

TEST_CASE("logs: text that replaces zeros late doubles nothing, and changes no replay") {
    for (unsigned seed = 0; seed < 24; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        const log_folder in;
        std::string text = noise(seed % 8 == 0 ? 13'000 : 1 + random() % 300, seed);
        write_file(in / "a", text);
        log_follower job = follow_all(in);
        job.rest();
        job.checkpoint();
        for (unsigned round = 1; round < 5; ++round) {
            // The gap begins and ends with a line, or within one.
            const std::string lines = noise(4, 100 * round + seed);
            const std::size_t begin = random() % 2 * 7;
            const std::size_t end = 42 + random() % 2 * 7;
            append(in / "a", std::string(lines).replace(begin, end - begin, zeros(end - begin)));
            CHECK(job.rest().size() == (begin == 0 ? 2 : 3));
            if (random() % 2 == 0) job.checkpoint();
            overwrite(in / "a", text.size(), lines);
            append(in / "a", "next\n");
            text += lines + "next\n";
            if (random() % 2 == 0) restart(job, in);
            REQUIRE(job.rest() == texts{"next"});
        }
        write_file(in / "a.1.gz", gzip(text));
        CHECK(job.rest().empty());
        fs::remove(in / "a");
        restart(job, in);
        CHECK(job.rest().empty());
    }
}

TEST_CASE("logs: text that replaces two runs of zeros in one line doubles nothing") {
    for (unsigned variant = 0; variant < 8; ++variant) {
        CAPTURE(variant);
        const log_folder in;
        const std::string before = noise(300, 1);
        write_file(in / "a", before + zeros(8) + "middle" + zeros(5) + "end\n");
        log_follower job = follow_all(in);
        for (int line = 0; line < 300; ++line) job.next();
        CHECK(job.next()->text == broken);
        CHECK(warnings_of(job) == Contains("8 zero bytes at byte 6300 and 5 zero bytes"));
        if ((variant & 1U) != 0) CHECK(job.rest() == texts{"end"});
        if ((variant & 2U) != 0) job.checkpoint();
        overwrite(in / "a", before.size(), "startingmiddle and end\nnext\n");
        if ((variant & 4U) != 0 || (variant & 1U) == 0) restart(job, in);
        CHECK(job.rest() == ((variant & 1U) != 0 ? texts{"next"} : texts{"end", "next"}));
    }
}

TEST_CASE("logs: an option makes zeros part of their line") {
    const log_folder in;
    const texts lines{"annabella 1", "bert" + zeros(5) + " 2", zeros(9) + " 3"};
    for (const std::string& each : lines) append(in / "a", each + '\n');
    log_follower job = follow_all(in, {.zeros_are_text = true});
    CHECK(job.rest() == lines);
    CHECK(job.replays());
    CHECK(job.warnings().empty());

    write_file(in / "b", zeros(8) + noise(2000, 1));
    backdate(in / "b");
    job = follow_all(in, {.rescan = {}, .settle = {}, .zeros_are_text = true});
    job.rest();
    overwrite(in / "b", 0, "written\n");
    job.rest();
    CHECK(warnings_of(job) == Contains("replaced its leading zeros"));
}

TEST_CASE("logs: a program that has kept bookmarks of 0.5 keeps its rules") {
    const log_folder in;
    write_file(in / "a", "At,n\n#Version: 1.0\n#Fields: At,n\n1,2\n");
    log_follower job{extras::csv(in.source())};
    job.rules = stream::job_rules::v0_5;
    job.replays();
    CHECK(job.rest().size() == 3);
    job.checkpoint();
    job.rules = stream::resume_point{}.rules;
    job.source = extras::csv(in.source());
    CHECK(job.replays());
    append(in / "a", "3,4\n");
    CHECK(job.rest() == texts{"3,4"});
}

TEST_CASE("logs: zeros behind the header of a CSV file are in no field, and may be replaced") {
    const log_folder in;
    write_file(in / "a", "item,n\n" + zeros(7) + "tea,2\ntea,3\n");
    log_follower job{extras::csv(in.source())};
    CHECK(job.rest() == texts{"tea,2", "tea,3"});
    overwrite(in / "a", 7, "milk,1\n");
    append(in / "a", "tea,4\n");
    CHECK(job.rest() == texts{"tea,4"});
    job.source = extras::csv(in.source());
    CHECK(job.replays());
    CHECK(job.rest().empty());
}

TEST_CASE("logs: a file with zeros behind each line has a bounded number of bookmarks") {
    const log_folder in;
    for (int i = 0; i < 300; ++i) append(in / "a", "line\n" + zeros(11));
    log_follower job = in.follow();
    CHECK(job.rest() == texts(300, "line"));
    CHECK(job.replays());
    job.checkpoint();
    CHECK(job.read.size() == 129);
}

TEST_CASE("logs: equal files of different logs all count, also through restarts") {
    for (const texts& names : {texts{"web1/a.log", "web2/a.log", "web3/a.log"},
                               texts{"east/a.log", "west/a.log", "north/a.log"},
                               texts{"east/a.log.1", "west/a.log.1", "web/a-20260403.log"},
                               texts{"shop1.csv", "shop2.csv", "berlin.csv"},
                               texts{"web-1.log", "web-2.log", "web-3.log"}}) {
        CAPTURE(names[0]);
        const log_folder in;
        write_equal(in, names);
        append(in / names[1], "three\n");
        log_follower job = follow_all(in);
        CHECK(job.rest().size() == 7);
        CHECK(warnings_of(job) == Contains("so both count"));
        CHECK(job.source.files_left_out(0) == 0);
        restart(job, in);
        job.checkpoint();
        append(in / names[0], "three\n");
        append(in / names[2], "three\nfour\n");
        restart(job, in);
        texts lines = job.rest();
        std::ranges::sort(lines);
        CHECK(lines == texts{"four", "three", "three"});
    }
}

TEST_CASE("logs: a file keeps its own bookmark when a longer equal one of another log is gone") {
    const log_folder in;
    write_file(in / "web1/a.log", "one\n");
    write_file(in / "web2/a.log", "one\ntwo\n");
    log_follower job = follow_all(in);
    CHECK(job.rest().size() == 3);
    job.checkpoint();
    append(in / "web1/a.log", "two\nthree\n");
    SUBCASE("with its server") { fs::remove_all(in / "web2"); }
    SUBCASE("by rotation") { write_file(in / "web2/a.log", ""); }
    restart(job, in);
    CHECK(job.rest() == texts{"two", "three"});
}

TEST_CASE("logs: servers with equal logs rotate by copying, and each line counts once") {
    for (unsigned seed = 0; seed < 20 + joinery_test::share_of(200U); ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        const log_folder in;
        const texts servers{"east", "north", "west"};
        const texts forms{"@/a.log.1", "@/old/a.log.1", "old/@/a.log-20260403", "@/old/a.1.log",
                          "@/a-1.log"};
        log_follower job = follow_all(in);
        std::size_t written = 0;
        std::size_t counted = 0;
        const auto run = [&] {
            if (random() % 3 == 0) restart(job, in);
            if (random() % 2 == 0) counted += job.rest().size();
            if (random() % 3 == 0) job.checkpoint();
        };
        const auto write = [&](const std::string& server, unsigned text) {
            const std::size_t lines = 1 + random() % 3;
            write_file(in / server / "a.log", noise(lines, text));
            written += lines;
            run();
        };
        for (const std::string& each : servers) write(each, 1);
        for (const std::string& each : servers) {
            std::string copy = forms[seed % forms.size()];
            copy.replace(copy.find('@'), 1, each);
            const std::string text = read_file(in / each / "a.log");
            write_file(in / copy, text);
            run();
            write(each, 2);
            write_file(in / (copy + ".gz"), gzip(text));
            run();
            fs::remove(in / copy);
            run();
        }
        CHECK(counted + job.rest().size() == written);
    }
}

TEST_CASE("logs: servers that pack their equal dated logs at different times keep their own") {
    const log_folder in;
    write_equal(in, {"east/a-20260403.log", "west/a-20260403.log"});
    append(in / "west/a-20260403.log", "three\n");
    log_follower job = follow_all(in);
    CHECK(job.rest().size() == 5);
    for (const std::string name : {"east/a-20260403.log", "west/a-20260403.log"}) {
        write_file(in / (name + ".gz"), gzip(read_file(in / name)));
        fs::remove(in / name);
        CHECK(job.rest().empty());
        job.checkpoint();
    }
}

TEST_CASE("logs: a file that counts as a copy is named, and counted as left out") {
    for (const texts& names :
         {texts{"a.log", "a.log.1"}, texts{"a.log", "a.log.bak"}, texts{"a.log", "old/a.log.1.gz"},
          texts{"a.log", "old/a.log.gz"}, texts{"a.log", "old/a.log1775225101"},
          texts{"a.log.tmp", "old/a.log.1"}, texts{"now.log", "old/2026-04-03.log"},
          texts{"a-20260403.log", "old/a-20260403.log.gz"}}) {
        CAPTURE(names[1]);
        const log_folder in;
        write_equal(in, names);
        log_follower job = follow_all(in, {.complete = true});
        CHECK(job.rest().size() == 2);
        const doctest::String said = warnings_of(job);
        for (const std::string& each : names) CHECK(said == Contains(each.c_str()));
        CHECK(job.source.files_left_out(0) == 1);
    }
}

TEST_CASE("logs: whatever else is passed over is named") {
    const log_folder in;
    write_in_order(in, {"a", ".hidden", "upload.part"});
    write_file(in / "crashed", zeros(100));
    fs::create_hard_link(in / "a", in / "link");
    for (int i = 0; i < 1100; ++i) fs::create_symlink("a", in / ("s" + std::to_string(i)));
    log_follower job{extras::logs::drop_folder(in.path(), 1, at_once)};
    CHECK(job.rest() == texts{"a"});
    const std::string said = job.warnings();
    for (const char* name : {"/.hidden", "/upload.part", "/crashed", "/link"})
        CHECK_MESSAGE(said.find(name) != said.npos, name);
    for (int i = 0; i < 1100; ++i) REQUIRE(said.find("/s" + std::to_string(i) + ':') != said.npos);
    CHECK(std::ranges::count(said, '\n') < 100);
}

TEST_CASE("logs: a file that is taken for a vanished one of another name is named") {
    const log_folder in;
    write_equal(in, {"shop1.csv"});
    log_follower job = follow_all(in);
    job.rest();
    job.checkpoint();
    fs::rename(in / "shop1.csv", in / "done.csv");
    restart(job, in);
    CHECK(job.rest().empty());
    CHECK(warnings_of(job) == Contains("done.csv: it is taken for a file that was read"));
}

TEST_CASE("logs: the rules of 0.4 hold for its jobs, and for bookmarks that a program has kept") {
    const log_folder in;
    const std::string text = "one\n" + zeros(5) + "two\n";
    for (const char* name : {"live/a", "backup/a"}) write_file(in / name, text);
    log_follower job = follow_all(in);
    job.rules = stream::job_rules::v0_4;
    job.replays();
    CHECK(job.rest() == texts{"one", zeros(5) + "two"});
    job.checkpoint();
    SUBCASE("in a job") {}
    SUBCASE("bookmarks of 0.4") { job.rules = stream::resume_point{}.rules; }
    SUBCASE("bookmarks of 0.3") {
        job.rules = stream::resume_point{}.rules;
        for (auto& [file, mark] : job.read) mark.note = {};
    }
    for (int start = 0; start < 2; ++start) {
        append(in / "live/a", "more\n");
        restart(job, in);
        CHECK(job.rest() == texts{"more"});
        job.checkpoint();
    }
}

TEST_CASE("logs: the files of rotatelogs and of IIS are one log") {
    for (const texts& names : {texts{"access_log.1775225100", "access_log.1775228700"},
                               texts{"u_ex26040314.log", "u_ex26040315.log"}}) {
        const log_folder in;
        write_in_order(in, {names[1], names[0]});
        log_follower job = follow_all(in);
        CHECK(job.rest() == names);
        CHECK(job.source.list_logs(0).size() == 1);
        job.rules = stream::job_rules::v0_4;
        job.since.clear();
        restart(job, in);
        job.rest();
        CHECK(job.source.list_logs(0).size() == 2);
    }
}

TEST_CASE("logs: names that differ in other numbers are several logs, and a warning says so") {
    for (const texts& names : {texts{"web-1.log", "web-2.log"}, texts{"a-1.log", "a.log"},
                               texts{"a-04-03-2026-1.log", "a-04-04-2026-1.log"},
                               texts{"worker.1775225101", "worker.1775225103"}}) {
        const log_folder in;
        write_in_order(in, names);
        log_follower job = follow_all(in);
        job.rest();
        CHECK(job.source.list_logs(0).size() == 2);
        CHECK(warnings_of(job) == Contains("so windows wait"));
        job.rest();
        CHECK(job.warnings().empty());
    }
}

TEST_CASE("logs: an option says whether such names are one log") {
    for (const texts& names : {texts{"a-9.log", "a-10.log", "a.log"}, texts{"a-2.log", "a-1.log"},
                               texts{"a-12-31-2025-2.log", "a-01-01-2026-1.log", "a.log"}})
        for (const bool do_rotate : {false, true}) {
            const log_folder in;
            write_in_order(in, names);
            log_follower job = follow_all(in, {.numbers_rotate = do_rotate});
            CHECK(job.rest() == names);
            CHECK(job.source.list_logs(0).size() == (do_rotate ? 1 : names.size()));
            CHECK(job.warnings().empty());
        }
    const log_folder in;
    write_in_order(in, {"a.log", "a-10.log", "a-9.log"});
    using enum extras::log_numbering;
    CHECK(follow_all(in, {.numbering = higher_is_newer, .numbers_rotate = true}).rest() ==
          texts{"a-9.log", "a-10.log", "a.log"});
    CHECK(follow_all(in, {.numbering = higher_is_older, .numbers_rotate = true}).rest() ==
          texts{"a-10.log", "a-9.log", "a.log"});
}

TEST_CASE("logs: an option says which files can be copies") {
    const log_folder in;
    write_equal(in, {"a.log", "a.log.1", "a-ssl.log", "backup/a.log"});
    using enum extras::log_copies;
    for (const auto& [rule, lines] : {std::pair(anywhere, 2U), {detect, 4U}, {within_log, 6U}})
        CHECK(follow_all(in, {.copies = rule}).rest().size() == lines);
}

} // namespace logs_writers_test
