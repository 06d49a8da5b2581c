// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "../support/whole_files.hpp"
#include "log_follower.hpp"
#include "log_walk.hpp"
#include "saved_text.hpp"

#include <extras/zlib/logs.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace logs_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace fs = std::filesystem;
using namespace std::chrono_literals;
using namespace std::string_literals;
using namespace extras_test;
using doctest::Contains;
using texts = std::vector<std::string>;

namespace {

constexpr extras::logs_options patient{.rescan = {}, .settle = 1h, .forget_after = 1h};
constexpr extras::logs_options complete{.complete = true};

using folder = log_folder;

bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("logs: appends, rotations, gzip, deletions and kills agree with a model") {
    for (unsigned seed = 0; seed < joinery_test::share_of(400U); ++seed) {
        CAPTURE(seed);
        log_walk walk(seed, {});
        for (int step = 0; step < 80; ++step) walk.step();
        walk.finish();
    }
}

TEST_CASE("logs: the same with banners, zeros, rising numbers or the rules of 0.3") {
    const std::vector<log_walk::habits> all{{.banner = "banner\n"},
                                            {.banner = std::string(5000, 'b') + "\nb\n"},
                                            {.leaves_zeros = true, .is_rising = true},
                                            {.rules = stream::job_rules::v0_3}};
    for (unsigned seed = 0; seed < joinery_test::share_of(240U); ++seed) {
        CAPTURE(seed);
        log_walk walk(seed, all[seed / 2 % all.size()]);
        for (int step = 0; step < 80; ++step) walk.step();
        walk.finish();
    }
}

TEST_CASE("logs: the same with a plain name") {
    const std::vector<log_walk::habits> all{
        {.is_plain = true},
        {.banner = "banner\n", .is_plain = true},
        {.leaves_zeros = true, .is_rising = true, .is_plain = true},
        {.is_plain = true, .rules = stream::job_rules::v0_3}};
    for (unsigned seed = 0; seed < joinery_test::share_of(400U); ++seed) {
        CAPTURE(seed);
        log_walk walk(seed, all[seed / 2 % all.size()]);
        for (int step = 0; step < 80; ++step) walk.step();
        walk.finish();
    }
}

TEST_CASE("logs: each pattern is a partition, and a folder stands for its files") {
    CHECK(extras::logs({"a*", "b*"}).partitions() == 2);
    CHECK(extras::logs({"a*"}).partitions() == 1);
    CHECK_THROWS_AS(extras::logs(texts{}), std::invalid_argument);
    CHECK_THROWS_WITH(extras::logs({"a*", "a*"}), "the pattern a* is given twice");
    const folder in;
    for (const char* name :
         {"w1/a.log", "w1/b.log", "w2/a.log", "v/a.log", "v/.swap", "v/old/c", "w3", "[x]"})
        write_file(in / name, name + "\n"s);
    fs::create_symlink(in / "w3", in / "v/link");
    log_follower job{extras::logs({in / "w?/a.*", in / "v", in / "v/link", in / "[x]"}, at_once)};
    const auto of = [&](std::uint32_t p) {
        job.p = p;
        texts lines = job.rest();
        std::ranges::sort(lines);
        CHECK(job.source.caught_up(p));
        CHECK(!job.source.ended(p));
        return lines;
    };
    CHECK(of(0) == texts{"w1/a.log", "w2/a.log"});
    CHECK(of(1) == texts{"v/a.log", "v/old/c"});
    CHECK(job.warnings() == "left out " + (in / "v/link").string() + ": a symbolic link\n");
    CHECK(of(2) == texts{"w3"});
    CHECK(of(3) == texts{"[x]"});
}

TEST_CASE("logs: a pattern that has never matched is not caught up") {
    const folder in;
    log_follower job = in.follow();
    CHECK(job.rest().empty());
    CHECK(!job.source.caught_up(0));
    CHECK(job.source.is_unreachable(0));
    write_file(in / "a", "");
    CHECK(job.rest().empty());
    CHECK(job.source.caught_up(0));
}

TEST_CASE("logs: a backlog comes oldest first, by name where the name tells") {
    const auto check = [](const texts& names, bool by_name) {
        const folder in;
        auto time = fs::file_time_type::clock::now() - 1h;
        for (const std::string& name : names) {
            write_file(in / name, name.ends_with(".gz") ? gzip(name + '\n') : name + '\n');
            fs::last_write_time(in / name, time += by_name ? -1s : 1s);
        }
        CHECK(in.follow(complete).rest() == names);
    };
    check({"a.log.10.gz", "a.log.9.gz", "a.log.2", "a.log.1", "a.log.0", "a.log"}, true);
    check({"a.log.1", "a.log-20251231.gz", "a.log-20260101", "a.log"}, true);
    check({"a-2026-01-31.9.log", "a-2026-01-31.10.log", "a-2026-02-01.log", "a.log"}, true);
    check({"a.gz.2", "a.gz.1", "a.gz"}, true);
    check({"a.2026.01.09", "a.2026.01.10", "a"}, true);
    check({"a.2026-01-09_23", "a.2026-01-10_00", "a"}, true);
    check({"a-c", "a-a", "a-20012026", "a-01022026", "a-b"}, false);
}

TEST_CASE("logs: a last line without a line end") {
    const folder in;
    write_file(in / "a", "one\ntw");
    SUBCASE("waits in a live file, with a warning") {
        log_follower job = in.follow();
        CHECK(job.rest() == texts{"one"});
        CHECK(job.source.caught_up(0));
        CHECK(job.source.bytes_behind(0) == 2);
        CHECK(has(job.warnings(), "waits for a line end"));
        append(in / "a", "o\r");
        CHECK(job.rest().empty());
        append(in / "a", "\n");
        CHECK(job.rest() == texts{"two"});
    }
    SUBCASE("holds up the successor until the file has settled") {
        fs::rename(in / "a", in / "a.1");
        write_file(in / "a", "three\n");
        log_follower job = in.follow(patient);
        CHECK(job.rest() == texts{"one"});
        CHECK(!job.source.caught_up(0));
        append(in / "a.1", "o\n");
        CHECK(job.rest() == texts{"two", "three"});
    }
    SUBCASE("is a record in a rotated file, also in a replay after the rest has come") {
        fs::rename(in / "a", in / "a.1");
        write_file(in / "a", "three\n");
        log_follower job = in.follow();
        CHECK(job.rest() == texts{"one", "tw", "three"});
        CHECK(has(job.warnings(), "a.1: its last record has no line end"));
        append(in / "a.1", "o\nfou");
        CHECK(job.rest() == texts{"o", "fou"});
        append(in / "a.1", "r\n");
        CHECK(job.rest() == texts{"r"});
        CHECK(job.replays());
    }
    SUBCASE("is reported if its file is deleted") {
        log_follower job = in.follow(patient);
        job.rest();
        fs::remove(in / "a");
        job.rest();
        job.rest();
        CHECK(has(job.warnings(), "a has vanished before it was read to its end"));
    }
}

TEST_CASE("logs: a file that is moved away is read to its end") {
    const folder in;
    write_file(in / "a", "one\n");
    log_follower job = in.follow();
    job.rest();
    append(in / "a", "two\n");
    fs::rename(in / "a", in / "elsewhere");
    write_file(in / "a", "three\n");
    CHECK(job.rest() == texts{"two", "three"});
}

TEST_CASE("logs: a new line is seen without a scan, and a truncation too") {
    const folder in;
    write_file(in / "a", "one\n");
    log_follower job = in.follow({.rescan = 1h});
    job.rest();
    write_file(in / "another", "unseen\n");
    append(in / "a", "two\n");
    CHECK(job.rest() == texts{"two"});
    fs::remove(in / "another");
    write_file(in / "a", "longer than before\n");
    CHECK(job.rest() == texts{"longer than before"});
}

TEST_CASE("logs: a replay that is impossible throws input_changed") {
    const folder in;
    write_file(in / "a", "one\ntwo\n");
    log_follower job = in.follow();
    job.rest();
    const char* why = "no record that ends at byte 8";
    SUBCASE("copytruncate has lost a line") {
        write_file(in / "a.1", "one\n");
        write_file(in / "a", "three\n");
    }
    SUBCASE("the same, gzipped") { write_file(in / "a", gzip("one\n")); }
    SUBCASE("a line has changed") {
        write_file(in / "a", "one\ntwenty\n");
        why = "it is gone or has changed";
    }
    SUBCASE("the same in a job of 0.3") {
        write_file(in / "a", "one\ntwenty\n");
        job.rules = stream::job_rules::v0_3;
        why = "no record ends at byte 8";
    }
    SUBCASE("the file is gone") {
        fs::rename(in / "a", in / "elsewhere");
        job.source = in.source(patient);
        CHECK(!job.replays());
        CHECK(!job.source.caught_up(0));
        job.source = in.source();
        why = "it is gone";
    }
    CHECK_THROWS_WITH_AS(job.replays(), Contains(why), stream::input_changed);
    CHECK_THROWS_AS(job.poll(), stream::input_changed);
}

TEST_CASE("logs: a bookmark is dropped only when its file will not come back") {
    const folder in;
    write_file(in / "logs/a.1", "one\n");
    write_file(in / "logs/a", "two\n");
    const auto source = [&](const auto& options) {
        return extras::logs({in / "logs/a*"}, options);
    };
    log_follower job{source(at_once)};
    const auto bookmarks = [&] {
        job.rest();
        job.checkpoint();
        return job.read.size();
    };
    REQUIRE(bookmarks() == 2);
    SUBCASE("not before a scan, and not at once") {
        fs::remove(in / "logs/a.1");
        job.source = source(patient);
        job.replays();
        job.checkpoint();
        CHECK(bookmarks() == 2);
        job.source = source(at_once);
        job.replays();
        CHECK(bookmarks() == 1);
    }
    SUBCASE("not while the folder is unreadable, or empty") {
        fs::rename(in / "logs", in / "unmounted");
        CHECK(bookmarks() == 2);
        CHECK(!job.source.caught_up(0));
        CHECK(!job.source.bytes_behind(0));
        CHECK(job.warnings() ==
              "cannot read " + (in / "logs").string() + ": No such file or directory\n");
        fs::create_directory(in / "logs");
        CHECK(bookmarks() == 2);
        CHECK(bookmarks() == 2);
        CHECK(job.source.caught_up(0));
        CHECK(job.warnings() == "no file matches " + (in / "logs/a*").string() + '\n');
        fs::rename(in / "unmounted", in / "logs");
        CHECK(job.rest().empty());
    }
}

TEST_CASE("logs: gzip") {
    const folder in;
    const std::string text = noise(9000, 1);
    const std::string packed = gzip(text);
    SUBCASE("a half-written file beside its original is left alone") {
        write_file(in / "a.1", text);
        write_file(in / "a.1.gz", packed.substr(0, packed.size() / 2));
        write_file(in / "a", "new\n");
        log_follower job = in.follow(patient);
        CHECK(job.rest().size() == 9001);
        CHECK(job.source.caught_up(0));
        CHECK(job.warnings().empty());
    }
    SUBCASE("beside its original it is unpacked once it has settled, and may be the longer one") {
        write_file(in / "a.1", "one\n");
        write_file(in / "a.1.gz", gzip("one\ntwo\n"));
        CHECK(in.follow(patient).rest() == texts{"one"});
        CHECK(in.follow().rest() == texts{"one", "two"});
    }
    SUBCASE("a file that was read is not read again at a restart") {
        write_file(in / "a.1", text);
        log_follower job = in.follow();
        job.rest();
        job.checkpoint();
        fs::remove(in / "a.1");
        write_file(in / "a.1.gz", packed);
        job.source = in.source();
        job.replays();
        CHECK(job.rest().empty());
        CHECK(job.warnings().empty());
    }
    SUBCASE("members are appended") {
        write_file(in / "a.gz", gzip("one\n"));
        log_follower job = in.follow();
        job.rest();
        job.checkpoint();
        append(in / "a.gz", gzip("two\n"));
        job.replays();
        CHECK(job.rest() == texts{"two"});
        append(in / "a.gz", gzip("six\n"));
        CHECK(job.rest() == texts{"six"});
    }
    SUBCASE("a truncated file gives its whole lines and a warning, or fails if it is complete") {
        write_file(in / "a.1.gz", packed.substr(0, 1000));
        write_file(in / "a", "new\n");
        log_follower job = in.follow();
        const texts lines = job.rest();
        CHECK(lines.at(lines.size() - 2).size() == 20);
        CHECK(lines.back() == "new");
        CHECK(has(job.warnings(), "a.1.gz: its gzip data is truncated"));
        CHECK_THROWS_WITH_AS(in.follow(complete).rest(), Contains("truncated"),
                             stream::source_failure);
    }
}

TEST_CASE("logs: a line above max_line is one bad record, and a poll does bounded work") {
    const folder in;
    write_file(in / "a", std::string(9, 'a') + "\n12345678\r\n" + std::string(5'000'000, 'b'));
    log_follower job = in.follow({.max_line = 8, .rescan = {}});
    const std::string bad = "!a record of more than 8 bytes";
    CHECK(job.next()->text == bad);
    CHECK(job.next()->text == "12345678");
    CHECK(job.source.place(0, 1) == (in / "a").string() + ", byte 10");
    CHECK(!job.source.poll_message(0));
    CHECK(!job.source.caught_up(0));
    CHECK(job.rest().empty());
    append(in / "a", "\r\nlast\n");
    CHECK(job.rest() == texts{bad, "last"});
    CHECK(job.replays());
}

TEST_CASE("logs: older rules guess the encoding of a text that is written byte by byte") {
    const std::u32string text = U"café one\r\n€ two\rthree\n";
    for (const std::string& bytes :
         {"\xef\xbb\xbf"
          "café one\r\n€ two\rthree\n"s,
          "caf\xe9 one\r\n\x80 two\rthree\n"s, wide(U"\ufeff" + text, 2, false),
          wide(text, 2, false), wide(text, 2, true), wide(U"\ufeff" + text, 4, false)}) {
        const folder in;
        log_follower job = in.follow(patient);
        job.rules = stream::job_rules::v0_6;
        REQUIRE(job.replays());
        texts lines;
        for (const char byte : bytes) {
            append(in / "a", {byte});
            for (const std::string& each : job.rest()) lines.push_back(each);
            if (lines.size() == 1) job.checkpoint();
            CHECK(job.replays());
        }
        CHECK(lines == texts{"café one", "€ two", "three"});
        CHECK(has(job.warnings(), "Windows-1252") == bytes.starts_with("caf"));
    }
}

TEST_CASE("logs: what is no text is left out, with one warning") {
    const folder in;
    write_file(in / "a.1.xz", "\xfd\x37zXZ\0\n"s);
    write_file(in / "a", "one\n\0\0two\n"s);
    log_follower job = in.follow();
    CHECK(job.rest() == texts{"one", "two"});
    fs::rename(in / "a.1.xz", in / "a.2.xz");
    job.rest();
    CHECK(job.warnings() == "left out " + (in / "a.1.xz").string() + ": it holds xz data\n");
}

TEST_CASE("logs: bookmarks are as docs/internals/stream-format.md says") {
    const folder in;
    write_file(in / "a", "\xef\xbb\xbf\none\r\ntwo");
    log_follower job = in.follow(complete);
    job.rest();
    const std::uint64_t id = joinery::wire::content_hash64(std::as_bytes(std::span("\none", 4)));
    CHECK(job.since.at(1).mark == stream::bookmark{id >> 8U << 8U, 9});
    CHECK(job.since.at(2).mark == stream::bookmark{(id >> 8U << 8U) + 3, 12});
}

TEST_CASE("logs: a complete partition ends with its files") {
    const folder in;
    write_file(in / "a.1.gz", gzip("only"));
    write_file(in / "a", "one\ntwo");
    log_follower job = in.follow(complete);
    CHECK(!job.source.ended(0));
    CHECK(job.rest() == texts{"only", "one", "two"});
    CHECK(job.source.ended(0));
    CHECK(job.replays());
    CHECK(job.rest().empty());
    CHECK(job.source.ended(0));
    CHECK_THROWS_AS(extras::logs({in / "none/a*"}, complete).poll_message(0),
                    stream::source_failure);
}

TEST_CASE("logs: a drop folder deals its finished files by name") {
    const folder in;
    for (int i = 0; i < 600; ++i)
        write_file(in / ("day/" + std::to_string(i)), "same\n" + std::to_string(i));
    write_file(in / "x.part", "x\n");
    log_follower job{extras::logs::drop_folder(in.path(), 2, at_once)};
    const texts first = job.rest();
    CHECK(first.size() == 632); // the hash of a name is stored
    job.p = 1;
    CHECK(first.size() + job.rest().size() == 1200);
    CHECK(job.warnings().empty());
    fs::rename(in / "x.part", in / "x");
    write_file(in / "day/7.gz", gzip("same\n7"));
    fs::remove(in / "day/7");
    texts later = job.rest();
    job.p = 0;
    for (const std::string& each : job.rest()) later.push_back(each);
    CHECK(later == texts{"x"});
}

} // namespace logs_test
