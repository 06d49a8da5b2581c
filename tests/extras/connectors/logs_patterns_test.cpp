// SPDX-License-Identifier: Apache-2.0
// Which files a pattern has: rotated ones, those of other patterns, and those that are not read.
#include <doctest/doctest.h>

#include "../../skip.hpp"
#include "../support/whole_files.hpp"
#include "log_follower.hpp"
#include "saved_text.hpp"

#include <extras/consumer_driver.hpp>
#include <extras/detail/connectors/logs/log_pattern.hpp>
#include <extras/zlib/logs.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace logs_patterns_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace fs = std::filesystem;
using namespace std::chrono_literals;
using namespace std::string_literals;
using namespace extras_test;
using doctest::Contains;
using texts = std::vector<std::string>;

namespace {

extras::logs source_of(const log_folder& in, texts patterns,
                       const extras::logs_options& options = at_once) {
    for (std::string& each : patterns) each = in / each;
    return extras::logs(patterns, options);
}

void restart(log_follower& job, extras::logs source) {
    job.checkpoint();
    job.source = std::move(source);
    job.replays();
}

// One run of a consumer that emits each line.
struct consumer {
    extras::logs source;
    extras::consumer_driver<std::string> test;

    explicit consumer(extras::logs files, extras::test_checkpoint from = {})
        : source(std::move(files)), test(std::move(from)) {
        test.loop().read("lines", source, [this](const extras::consumer_record& line) {
            test.output().emit(line.group, std::string(line.bytes));
        });
        run();
    }
    void run() {
        for (int i = 0; i < 4; ++i) {
            test.advance_clock(3s);
            test.commit();
        }
    }
    texts rows() {
        texts all = test.rows();
        std::ranges::sort(all);
        return all;
    }
    bool has_logged(const std::string& text) {
        return std::ranges::any_of(test.log(),
                                   [&](const auto& each) { return each.message.contains(text); });
    }
};

} // namespace

TEST_CASE("logs: a pattern follows its file through a rename, and leaves older files unread") {
    for (const std::string pattern : {"w/a.log", "*/a.log", "w/*.log"}) {
        CAPTURE(pattern);
        const log_folder in;
        write_file(in / "w/a.log.2.xz", "\xfd\x37zXZ\0\n"s);
        write_file(in / "w/a.log.1", "old\n");
        write_file(in / "w/a.log", "");
        log_follower job{source_of(in, {pattern})};
        CHECK(job.rest().empty());
        fs::rename(in / "w/a.log.2.xz", in / "w/a.log.3.xz");
        fs::rename(in / "w/a.log.1", in / "w/a.log.2");
        fs::rename(in / "w/a.log", in / "w/a.log.1");
        CHECK(job.rest().empty());
        append(in / "w/a.log.1", "one\n");
        write_file(in / "w/a.log", "two\n");
        CHECK(job.rest() == texts{"one", "two"});
        append(in / "w/a.log.1", "three\n");
        CHECK(job.rest() == texts{"three"});
        CHECK(job.warnings() == "");
        CHECK(job.source.files_left_out(0) == 0);
        job.source = source_of(in, {pattern});
        CHECK(job.replays());
        CHECK(job.rest().empty());
    }
}

TEST_CASE("logs: a plain name goes on from its bookmark, however the files are named") {
    const auto check = [](const texts& names, const std::string& banner) {
        CAPTURE(names.front());
        const log_folder in;
        write_file(in / "a.log", banner + "read\n");
        log_follower job{source_of(in, {"a.log"})};
        job.rest();
        const texts contents{"old\n", "read\none\n", "two\n", "three\n"};
        auto time = fs::file_time_type::clock::now() - 1h;
        for (std::size_t i = 0; i < names.size(); ++i) {
            const std::string text = banner + contents[i];
            write_file(in / names[i], names[i].ends_with(".gz") ? gzip(text) : text);
            fs::last_write_time(in / names[i], time += 1s);
        }
        for (const char* other : {"a.log.bak", "a.log_ssl", "a.log_ssl.1", "a.log2", "aa.log.1"})
            write_file(in / other, "other\n");
        restart(job, source_of(in, {"a.log"}));
        texts lines = job.rest();
        std::erase(lines, "banner");
        if (names.front().contains("2020"))
            std::ranges::rotate(lines, std::ranges::find(lines, "one"));
        CHECK(lines == texts{"one", "two", "three"});
        CHECK(!job.source.poll_loss(0));
    };
    for (const std::string banner : {"", "banner\n"}) {
        check({"a.log.3.gz", "a.log.2.gz", "a.log.1", "a.log"}, banner);
        check({"a.log-20260101.gz", "a.log-20260102.gz", "a.log-20260103.gz", "a.log"}, banner);
        check({"a-2026-01-01.log", "a-2026-01-02.log", "a-2026-01-03.log", "a.log"}, banner);
        check({"a.log-20200101", "a.log.2", "a.log.1", "a.log"}, banner);
    }
}

TEST_CASE("logs: a plain name loses no rotated file, whatever the times of the files are") {
    // Each is written after the one before.
    using files = std::vector<std::pair<std::string, std::string>>;
    const files late_write{{"a.log.1", "one\n"}, {"a.log.2", "read\n"}, {"a.log", "two\n"}};
    const files without_current{{"a.log.1", "one\ntwo\n"}, {"a.log.2", "read\n"}};
    const files copied{
        {"a.log", "two\n"}, {"a.log.1", "one\n"}, {"a.log.2", "read\n"}, {"a.log.3", "old\n"}};
    const files rising{{"a.log.1", "read\n"}, {"a.log.2", "one\n"}, {"a.log", "two\n"}};
    for (const files& folder : {late_write, without_current, copied, rising}) {
        const log_folder in;
        write_file(in / "a.log", "read\n");
        log_follower job{source_of(in, {"a.log"})};
        job.rest();
        fs::remove(in / "a.log");
        auto time = fs::file_time_type::clock::now() - 1h;
        for (const auto& [name, text] : folder) {
            write_file(in / name, text);
            fs::last_write_time(in / name, time += 1s);
        }
        job.checkpoint();
        job.source = source_of(in, {"a.log"});
        job.replays();
        CHECK(job.rest() == texts{"one", "two"});
    }
}

TEST_CASE("logs: a plain name does not list a quiet folder again, and misses no rename") {
    const log_folder in;
    for (const char* name : {"a.log", "a.log.1", "b.log", "b.log.1"}) write_file(in / name, "");
    extras::detail::log_pattern pattern(in / "a.log");
    const auto rotated = [&] {
        return fs::path(pattern.list(true).rotated.at(0).found.path).filename();
    };
    CHECK(rotated() == "a.log.1");
    // Within the granularity of the file system, a rename leaves the folder's time as it is.
    const auto time = fs::last_write_time(in.path());
    fs::rename(in / "a.log.1", in / "a.log.2");
    fs::last_write_time(in.path(), time);
    CHECK(rotated() == "a.log.2");
    std::this_thread::sleep_for(2100ms);
    pattern.list(true);
    CHECK(pattern.list(true).entries == 0);
    CHECK(rotated() == "a.log.2");
    fs::rename(in / "a.log.2", in / "a.log.3");
    CHECK(rotated() == "a.log.3");
}

TEST_CASE("logs: a log without a bookmark loses no file that was rotated between two runs") {
    for (const std::string pattern : {"a.log", "*.log"})
        for (const bool has_log : {true, false}) {
            CAPTURE(pattern);
            CAPTURE(has_log);
            const log_folder in;
            write_file(in / "b.log", "");
            if (has_log) {
                write_old_file(in / "a.log.1", "old\n");
                write_file(in / "a.log", "");
            }
            log_follower job{source_of(in, {pattern})};
            CHECK(job.rest().empty());
            job.checkpoint();
            if (has_log) fs::rename(in / "a.log.1", in / "a.log.3");
            write_file(in / "a.log.2.gz", gzip("one\n"));
            write_file(in / "a.log.1", "two\n");
            write_file(in / "a.log", "three\n");
            restart(job, source_of(in, {pattern}));
            CHECK(job.rest() == texts{"one", "two", "three"});
            CHECK(job.warns("a.log.1: it was written after the job began"));
            job.source = source_of(in, {pattern});
            CHECK(job.replays());
            restart(job, source_of(in, {pattern}));
            CHECK(job.rest().empty());
        }
}

TEST_CASE("logs: files from before the job stay unread when a log is truncated or they change") {
    const log_folder in;
    write_old_file(in / "a.log.1", "old\n");
    write_file(in / "a.log", "read\n");
    log_follower job{source_of(in, {"a.log"})};
    CHECK(job.rest() == texts{"read"});
    job.checkpoint();
    SUBCASE("truncated") { write_file(in / "a.log", "new\n"); }
    SUBCASE("changed") {
        append(in / "a.log.1", "older\n");
        append(in / "a.log", "new\n");
    }
    restart(job, source_of(in, {"a.log"}));
    CHECK(job.rest() == texts{"new"});
}

TEST_CASE("logs: a corrected or wider pattern leaves the files from before the job unread") {
    for (const std::string first : {"mistyped.log", "b.log"}) {
        const log_folder in;
        write_old_file(in / "a.log.1", "old\n");
        write_file(in / "a.log", "new\n");
        write_file(in / "b.log", "");
        log_follower job{source_of(in, {first})};
        CHECK(job.rest().empty());
        restart(job, source_of(in, {"*.log"}));
        CHECK(job.rest() == texts{"new"});
    }
}

TEST_CASE("logs: an archive that is dated in the future hides no rotated file of another log") {
    const log_folder in;
    write_file(in / "a.log", "");
    write_file(in / "b.log.1", "old\n");
    fs::last_write_time(in / "b.log.1", fs::file_time_type::clock::now() + 24h);
    write_file(in / "b.log", "b\n");
    log_follower job{source_of(in, {"*.log"})};
    CHECK(job.rest() == texts{"b"});
    write_file(in / "a.log.1", "a\n");
    restart(job, source_of(in, {"*.log"}));
    CHECK(job.rest() == texts{"a"});
}

TEST_CASE("logs: a start that has lost its note lets no older file in") {
    const log_folder in;
    write_old_file(in / "a.log.1", "old\n");
    write_file(in / "a.log", "");
    log_follower job{source_of(in, {"a.log"})};
    job.rest();
    job.checkpoint();
    REQUIRE(job.read.size() == 1);
    job.read.begin()->second.note = {};
    restart(job, source_of(in, {"a.log"}));
    CHECK(job.rest().empty());
}

TEST_CASE("logs: a current file that the first run has not come to is read after its rotation") {
    const log_folder in;
    write_old_file(in / "a.log", "a\n");
    write_old_file(in / "b.log", "b\n");
    log_follower job{source_of(in, {"*.log"})};
    const std::string first = job.next().value().text;
    job.checkpoint();
    for (const std::string name : {"a.log", "b.log"}) fs::rename(in / name, in / (name + ".1"));
    restart(job, source_of(in, {"*.log"}));
    CHECK(job.rest() == texts{first == "a" ? "b" : "a"});
}

TEST_CASE("logs: a folder that cannot be listed at a restart costs no rotated file") {
    const log_folder in;
    for (const std::string folder : {"v", "w"}) write_file(in / (folder + "/a.log"), "");
    log_follower job{source_of(in, {"*/a.log"})};
    job.rest();
    for (const std::string folder : {"v", "w"}) {
        write_file(in / (folder + "/a.log.1"), folder + "1\n");
        write_file(in / (folder + "/a.log"), folder + "2\n");
    }
    fs::rename(in / "w", in / ".w");
    fs::create_symlink("w", in / "w"); // a loop, which even root cannot list
    restart(job, source_of(in, {"*/a.log"}));
    CHECK(job.rest() == texts{"v1", "v2"});
    CHECK(job.source.is_unreachable(0));
    fs::remove(in / "w");
    fs::rename(in / ".w", in / "w");
    CHECK(job.rest() == texts{"w1", "w2"});
}

TEST_CASE("logs: once rotation has deleted all that was read, the files that are left are new") {
    const log_folder in;
    write_file(in / "a.log", "read\n");
    log_follower job{source_of(in, {"a.log"})};
    texts wanted{"one", "two", "three"};
    bool keeps_start = false;
    SUBCASE("in a new job") { keeps_start = true; }
    SUBCASE("in a program that stores only the bookmarks of records") {}
    SUBCASE("but a job of 0.9 may have read them") {
        job.rules = stream::job_rules::v0_6;
        wanted = {"three"};
    }
    job.replays();
    job.rest();
    job.checkpoint();
    const auto start = job.source.start_bookmark(0);
    REQUIRE(start.has_value() == (job.rules == stream::job_rules::v1_0));
    if (start && !keeps_start) job.read.erase(start->file);
    write_file(in / "a.log.2.gz", gzip("one\n"));
    write_file(in / "a.log.1", "two\n");
    write_file(in / "a.log", "three\n");
    job.source = source_of(in, {"a.log"});
    job.replays();
    CHECK(job.rest() == wanted);
    const std::string warnings = job.warnings();
    CHECK(warnings.contains("has vanished"));
    CHECK(warnings.contains("left out " + (in / "a.log.1").string()) == (wanted.size() == 1));
    // Without the start, a log that was truncated looks the same.
    for (const std::string name : {"a.log.1", "a.log.2.gz"})
        CHECK(warnings.contains(name + ": the file that was read last is gone") == !keeps_start);
}

TEST_CASE("logs: a plain name does not take older files for the one that it reads") {
    const log_folder in;
    write_file(in / "a.log.2", "banner\n");
    write_file(in / "a.log.1", "banner\nold\n");
    write_file(in / "a.log", "banner\n");
    log_follower job{source_of(in, {"a.log"})};
    CHECK(job.rest() == texts{"banner"});
    restart(job, source_of(in, {"a.log"}));
    CHECK(job.rest().empty());
    append(in / "a.log", "one\n");
    CHECK(job.rest() == texts{"one"});
    restart(job, source_of(in, {"a.log"}));
    CHECK(job.rest().empty());
}

TEST_CASE("logs: a plain name does not cover later dates, and a complete one no other file") {
    const log_folder in;
    write_file(in / "a-20260101.log", "one\n");
    write_file(in / "a-20260102.log", "two\n");
    CHECK(log_follower{source_of(in, {"a-20260101.log"})}.rest() == texts{"one"});
    write_file(in / "b", "one\n");
    log_follower job{source_of(in, {"b"}, {.complete = true})};
    job.next();
    write_file(in / "b.1", "one\ntwo\n");
    write_file(in / "b", "three\n");
    restart(job, source_of(in, {"b"}, {.complete = true}));
    CHECK(job.rest() == texts{"three"});
}

TEST_CASE("logs: a link to the newest file of a log covers the files that it has led to") {
    const log_folder in;
    write_file(in / "a-20260101.log", "old\n");
    write_file(in / "a-20260102.log", "one\n");
    fs::create_symlink("a-20260102.log", in / "current");
    log_follower job{source_of(in, {"current"})};
    CHECK(job.rest() == texts{"one"});
    append(in / "a-20260102.log", "two\n");
    write_file(in / "a-20260103.log", "three\n");
    write_file(in / "a-20260104.log", "four\n");
    fs::remove(in / "current");
    fs::create_symlink("a-20260104.log", in / "current");
    restart(job, source_of(in, {"current"}));
    CHECK(job.rest() == texts{"two", "three", "four"});
}

TEST_CASE("logs: a plain name loses no line to logrotate") {
    if (!joinery_test::has_program("/usr/sbin/logrotate")) return;
    for (const std::string mode :
         {"create", "nocreate", "create\ncompress", "create\ncompress\ndelaycompress",
          "create\ncompress\ndateext\ndateformat -%Y%m%d-DAY",
          "create\ndateext\ndateformat -%Y-%m-%d-DAY\nextension .log", "copytruncate",
          "copytruncate\ncompress"}) {
        CAPTURE(mode);
        const log_folder in;
        texts unread;
        int count = 0;
        const auto write = [&] {
            unread.push_back("line " + std::to_string(++count));
            append(in / "access.log", unread.back() + '\n');
        };
        const auto rotate = [&] {
            write();
            std::string lines = mode;
            if (lines.contains("DAY"))
                lines.replace(lines.find("DAY"), 3, std::to_string(100 + count));
            write_file(in / "conf",
                       (in / "access.log").string() + " {\nrotate 99\n" + lines + "\n}\n");
            fs::permissions(in / "conf", fs::perms::owner_read | fs::perms::owner_write);
            const std::string command =
                "/usr/sbin/logrotate -f -s /dev/null " + (in / "conf").string();
            REQUIRE(std::system(command.c_str()) ==
                    0); // NOLINT(concurrency-mt-unsafe, cert-env33-c)
        };
        rotate();
        rotate();
        unread.clear();
        {
            // The first run finds no line. Later files must not get the time of an earlier one.
            log_follower first{source_of(in, {"access.log"})};
            CHECK(first.rest().empty());
            std::this_thread::sleep_for(20ms);
            rotate();
            rotate();
            restart(first, source_of(in, {"access.log"}));
            CHECK(first.rest() == std::exchange(unread, {}));
        }
        write();
        fs::copy_file(in / "access.log", in / "access.log.bak");
        append(in / "access.log.bak", "edited\n");
        write_file(in / "access.log_ssl", "other\n");
        log_follower job{source_of(in, {"access.log"})};
        CHECK(job.rest() == std::exchange(unread, {}));
        for (const bool is_down : {false, true})
            for (const int rotations : {1, 3}) {
                for (int i = 0; i < rotations; ++i) rotate();
                if (rotations == 1) write();
                if (is_down) restart(job, source_of(in, {"access.log"}));
                CHECK(job.rest() == std::exchange(unread, {}));
                CHECK(!job.warns("vanished"));
                job.source = source_of(in, {"access.log"});
                CHECK(job.replays());
            }
    }
}

TEST_CASE("logs: a consumer with a plain name counts each line through rotations") {
    const log_folder in;
    write_file(in / "a.log", "a\n");
    consumer first(source_of(in, {"a.log"}));
    fs::rename(in / "a.log", in / "a.log.1");
    write_file(in / "a.log", "b\n");
    first.run();
    append(in / "a.log.1", "c\n");
    first.run();
    CHECK(first.rows() == texts{"a", "b", "c"});
    append(in / "a.log", "d\n");
    fs::rename(in / "a.log.1", in / "a.log.2");
    fs::rename(in / "a.log", in / "a.log.1");
    write_file(in / "a.log", "e\n");
    CHECK(consumer(source_of(in, {"a.log"}), first.test.checkpoint()).rows() == texts{"d", "e"});
}

TEST_CASE("logs: a consumer that began on an empty log counts what was rotated while it was down") {
    const log_folder in;
    write_old_file(in / "a.log.1", "old\n");
    write_file(in / "a.log", "");
    consumer first(source_of(in, {"a.log"}));
    fs::rename(in / "a.log.1", in / "a.log.2");
    write_file(in / "a.log.1", "a\n");
    write_file(in / "a.log", "b\n");
    CHECK(consumer(source_of(in, {"a.log"}), first.test.checkpoint()).rows() == texts{"a", "b"});
}

TEST_CASE("logs: a consumer counts no file again that has moved to another pattern") {
    for (const auto& [before, after] :
         std::vector<std::pair<texts, texts>>{{{"web1*", "web2*"}, {"api*", "web1*", "web2*"}},
                                              {{"web1.log", "web2.log"}, {"web2.log", "web1.log"}},
                                              {{"web*"}, {"web1*", "web2*"}}}) {
        CAPTURE(after.front());
        const log_folder in;
        for (const std::string name : {"web1", "web2"})
            write_file(in / (name + ".log"), name + '\n');
        consumer first(source_of(in, before));
        write_file(in / "api.log", "api\n");
        consumer moved(source_of(in, after), first.test.checkpoint());
        CHECK(moved.rows().empty());
        CHECK(moved.has_logged("web2.log was read by partition"));
        texts mended = before;
        mended.emplace_back("api*");
        CHECK(consumer(source_of(in, mended), moved.test.checkpoint()).rows() == texts{"api"});
    }
}

TEST_CASE("logs: a move shows among files of one name in several folders") {
    for (const auto& [before, after] :
         std::vector<std::pair<texts, texts>>{{{"a/x*", "b/x*"}, {"b/x*", "a/x*"}},
                                              {{"a/x*", "b/x*"}, {"c/x*", "a/x*", "b/x*"}},
                                              {{"[ab]/x*"}, {"a/x*", "b/x*"}}}) {
        CAPTURE(after.front());
        const log_folder in;
        for (const std::string name : {"a", "b", "c"}) write_file(in / name / "x.log", name + '\n');
        consumer first(source_of(in, before));
        consumer moved(source_of(in, after), first.test.checkpoint());
        CHECK(moved.rows().empty());
        CHECK(moved.has_logged("x.log was read by partition"));
    }
}

TEST_CASE("logs: a new file may begin like a deleted one of another pattern") {
    for (const std::string name : {"b/x.log", "b/y.log"})
        for (const bool is_kept : {true, false})
            for (const bool goes_on : {true, false}) {
                const log_folder in;
                write_file(in / "a/x.log", "started\n");
                write_file(in / name, "b0\n");
                consumer first(source_of(in, {"a/*", "b/*"}));
                fs::remove(in / "a/x.log");
                if (is_kept) fs::rename(in / name, in / (name + ".1"));
                if (goes_on) write_file(in / "a/x.log", "a1\n");
                write_file(in / name, "started\nb1\n");
                CHECK(consumer(source_of(in, {"a/*", "b/*"}), first.test.checkpoint()).rows() ==
                      (goes_on ? texts{"a1", "b1", "started"} : texts{"b1", "started"}));
            }
}

TEST_CASE("logs: a partition finds on its own that its rotated file has moved, at each poll") {
    const log_folder in;
    write_file(in / "a.log", noise(20'000, 1));
    write_file(in / "b.log", "b\n");
    log_follower job{source_of(in, {"a.log", "b.log"})};
    job.rest();
    write_file(in / "a.log.1.gz", gzip(noise(20'001, 1)));
    write_file(in / "a.log", "a\n");
    restart(job, source_of(in, {"b.log", "a.log"}, {.forget_after = {}}));
    for (int i = 0; i < 3; ++i)
        CHECK_THROWS_WITH_AS(job.poll(), Contains("a.log.1.gz was read by partition 0"),
                             stream::input_changed);
    job.checkpoint();
    CHECK(job.read.size() == 2); // the file's bookmark, and the start
}

TEST_CASE("logs: patterns may gain equal files, change their text, and lose an overlap") {
    const log_folder in;
    write_file(in / "shop.log", "same\n");
    write_file(in / "shop-api.log", "api\n");
    log_follower job{source_of(in, {"shop*"})};
    CHECK(job.rest().size() == 2);
    restart(job, source_of(in, {"shop.log*", "shop-api*"}));
    CHECK(job.rest().empty());

    consumer first(source_of(in, {"shop.log*"}));
    write_file(in / "new.log", "same\n");
    CHECK(consumer(source_of(in, {"shop.log", "new.log"}), first.test.checkpoint()).rows() ==
          texts{"same"});
}

TEST_CASE("logs: two patterns that match a file both refuse it") {
    const log_folder in;
    write_file(in / "w/shop.log", "shop\n");
    write_file(in / "w/x-api.log", "x\n");
    fs::create_directory_symlink("w", in / "link");
    for (const std::string first : {"w/shop*", "w", "link/shop*"}) {
        CAPTURE(first);
        log_follower job{source_of(in, {first, "w/*-api*"}), 1};
        if (first != "w") CHECK(job.rest() == texts{"x"});
        write_file(in / "w/shop-api.log", "api\n");
        const std::string both = "api.log belongs to both patterns " + (in / first).string() +
                                 " and " + (in / "w/*-api*").string();
        for (int i = 0; i < 2; ++i)
            CHECK_THROWS_WITH_AS(job.poll(), Contains(both.c_str()), stream::source_failure);
        consumer all(source_of(in, {first, "w/*-api*"}));
        CHECK(std::ranges::count(all.rows(), "api") == 0);
        fs::remove(in / "w/shop-api.log");
        if (first != "w") CHECK(job.rest().empty());
    }
}

TEST_CASE("logs: once an overlap is narrowed, each file counts once") {
    const log_folder in;
    write_file(in / "shop.log", "shop\n");
    write_file(in / "shop-api.log", "api\n");
    const texts narrow{"shop.log*", "shop-api*"};
    const texts wide{"shop*", "shop-api*"};
    consumer first(source_of(in, wide));
    CHECK(first.rows().empty());
    consumer narrowed(source_of(in, narrow), first.test.checkpoint());
    CHECK(narrowed.rows() == texts{"api", "shop"});
    append(in / "shop-api.log", "more\n");
    consumer widened(source_of(in, wide), narrowed.test.checkpoint());
    CHECK(widened.rows().empty());
    CHECK(consumer(source_of(in, narrow), widened.test.checkpoint()).rows() == texts{"more"});
}

TEST_CASE("logs: a pattern does not read the rotated files of another") {
    const log_folder in;
    write_file(in / "a.log.1.gz", gzip("one\n"));
    log_follower job{source_of(in, {"*.log", "*.gz"}), 1};
    CHECK_THROWS_WITH(job.poll(), Contains("as a rotated file of"));
    CHECK(log_follower{source_of(in, {"*.log", "*.gz"}, {.complete = true}), 1}.rest() ==
          texts{"one"});
}

TEST_CASE("logs: a file that is rotated into another pattern is refused") {
    const log_folder in;
    write_file(in / "host.1", "other\n");
    write_file(in / "host", "one\n");
    log_follower job{source_of(in, {"host", "host.*"})};
    CHECK(job.rest() == texts{"one"});
    fs::rename(in / "host", in / "host.1");
    CHECK_THROWS_WITH(job.poll(), Contains("host.1 belongs to both patterns"));
}

TEST_CASE("logs: complete logs do not end without a file that may have records") {
    const log_folder in;
    write_file(in / "outside", "outside\n");
    write_file(in / "in/a", "one\n");
    write_file(in / "in/picture", "\xff\xd8\xff\xe0\0\1"s);
    fs::create_symlink("a", in / "in/latest");
    fs::create_symlink("nowhere", in / "in/lock");
    fs::create_symlink("/dev/null", in / "in/null");
    const auto sources = [&](const extras::logs_options& options) {
        std::vector<extras::logs> all;
        all.push_back(source_of(in, {"in"}, options));
        all.push_back(source_of(in, {"in/*"}, options));
        all.push_back(extras::logs::drop_folder(in / "in", 1, options));
        return all;
    };
    for (extras::logs& each : sources({.complete = true}))
        CHECK(log_follower{std::move(each)}.rest() == texts{"one"});

    SUBCASE("an archive") { write_file(in / "in/b", "\x28\xb5\x2f\xfd"); }
    SUBCASE("gzip that breaks off in its first line") {
        write_file(in / "in/b", gzip("two\n").substr(0, 11));
    }
    SUBCASE("a link out of the folder") { fs::create_symlink("../outside", in / "in/b"); }
    SUBCASE("one to a missing volume") { fs::create_symlink("../volume/b", in / "in/b"); }
    for (extras::logs& each : sources({.complete = true})) {
        for (int i = 0; i < 2; ++i)
            CHECK_THROWS_WITH_AS(each.poll_message(0), Contains("in/b: "), stream::source_failure);
        CHECK(!each.ended(0));
    }
    for (extras::logs& each : sources({.complete = true, .skips_unreadable = true})) {
        log_follower job{std::move(each)};
        CHECK(job.rest() == texts{"one"});
        CHECK(job.source.ended(0));
        CHECK(job.warns("in/b: "));
    }
}

} // namespace logs_patterns_test
