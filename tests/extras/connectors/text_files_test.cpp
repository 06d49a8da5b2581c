// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/joined.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "saved_text.hpp"

#include <extras/files.hpp>
#include <extras/zlib/text_files.hpp>
#include <testing/source_suite.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace text_files_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace fs = std::filesystem;
using namespace std::string_literals;
using doctest::Contains;
using extras_test::gzip;
using extras_test::scratch;
using extras_test::wide;
using extras_test::write_file;
using texts = std::vector<std::string>;

namespace {

template <class Source>
texts rest(Source& from) {
    texts lines;
    while (!from.ended(0))
        if (const auto next = from.poll(0)) lines.emplace_back(next->bytes);
    return lines;
}
template <class Source>
std::string warnings(Source& from) {
    std::string all;
    while (const auto next = from.poll_warning(0)) all += *next + '\n';
    return all;
}
texts lines_of(const std::string& bytes, std::string_view encoding = "UTF-8") {
    const scratch folder;
    write_file(folder.path() / "a", bytes);
    extras::text_files from(folder.path(), {.partitions = 1, .encoding = encoding});
    return rest(from);
}

// Random lines, and one of the ways to save them.
struct saved {
    texts lines{"the first line"};
    std::string bytes;
    extras::detail::code_units units;
    bool packed;

    saved(unsigned form, std::mt19937& random)
        : units{std::size_t{1} << (form % 3), form / 3 % 2 == 1}, packed(form / 6 % 2 == 1) {
        const std::array<std::pair<const char*, const char32_t*>, 6> letters{
            {{"a", U"a"},
             {" ", U" "},
             {"\u00e9", U"\u00e9"},
             {"\u0a0d", U"\u0a0d"},
             {"\u0100", U"\u0100"},
             {"\U0001f600", U"\U0001f600"}}};
        const std::string end = std::array{"\n", "\r\n", "\r"}.at(form / 12 % 3);
        const bool marked = form / 36 % 2 == 1;
        bytes = (marked ? "\ufeff" : "") + lines[0];
        std::u32string codes = (marked ? U"\ufeff" : U"") + U"the first line"s;
        for (auto count = random() % 100; count > 0; --count) {
            bytes += end;
            codes.append(end.begin(), end.end());
            lines.emplace_back();
            for (auto left = random() % 9 * (random() % 9); left > 0; --left) {
                const auto& [narrow, code] = letters.at(random() % letters.size());
                lines.back() += narrow;
                codes += code;
            }
            bytes += lines.back();
        }
        if (lines.back().empty() || random() % 2 == 0) {
            bytes += end;
            codes.append(end.begin(), end.end());
        }
        if (units.width > 1) bytes = wide(codes, units.width, units.big_endian);
        const std::size_t cut = random() % bytes.size();
        if (packed) bytes = gzip(bytes.substr(0, cut)) + gzip("") + gzip(bytes.substr(cut));
    }

    std::string encoding() const {
        return "UTF-" + std::to_string(8 * units.width) + (units.big_endian ? "BE" : "LE");
    }
};

} // namespace

TEST_CASE("every form reads as the clean file, in any blocks and from any offset") {
    const scratch folder;
    const std::string path = folder.path() / "a";
    for (unsigned seed = 0; seed < 288; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        const saved text(seed, random);
        write_file(path, text.bytes);
        const bool is_guessed = seed / 72 % 2 == 0;
        const auto rules = is_guessed ? stream::job_rules::v0_6 : stream::job_rules::v1_0;
        const std::string encoding = is_guessed || text.units.width == 1 ? "" : text.encoding();
        extras::text_files from(path, {.partitions = 1, .encoding = encoding});
        from.set_rules(0, rules);
        texts lines;
        std::vector<std::uint64_t> offsets;
        while (const auto next = from.poll(0)) {
            lines.emplace_back(next->bytes);
            offsets.push_back(next->offset);
        }
        REQUIRE((lines == text.lines));
        CHECK(from.ended(0));
        CHECK((is_guessed || warnings(from).empty()));

        extras::detail::text_lines small({{path,
                                           extras::detail::readable_file(path).stamp(),
                                           {.units = text.units, .encoding = encoding},
                                           text.packed,
                                           text.bytes.size()}},
                                         1000, rules, 1 + random() % 50);
        for (int round = 0; round < 8; ++round) {
            const std::uint64_t near = offsets[random() % offsets.size()] + random() % 4;
            const std::uint64_t to = near - std::min<std::uint64_t>(near, 2);
            small.seek(to);
            auto i =
                static_cast<std::size_t>(std::ranges::lower_bound(offsets, to) - offsets.begin());
            for (const std::size_t until = i + random() % 20; i < until; ++i) {
                const auto next = small.poll([](const std::string&) { FAIL("a warning"); });
                REQUIRE(next.has_value() == (i < lines.size()));
                if (next) REQUIRE((next->offset == offsets[i] && next->bytes == lines[i]));
            }
        }
    }
}

TEST_CASE("UTF-8 is checked in chunks as it is character by character") {
    const std::array<const char*, 8> good{
        "a",      "\u0080",     "\u0800",     "\ud7ff",
        "\uffff", "\U00010000", "\U0010ffff", "abcdefghijklmnopqrstuvwxyz"};
    const std::string edges = "a\x80\x8f\x90\x9f\xa0\xbf\xc0\xc1\xc2\xe0\xed\xf0\xf4\xf5";
    for (unsigned seed = 0; seed < 10'000; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        std::string text;
        while (text.size() <= seed % 300)
            text += good.at(random() % 4 < seed % 5 ? 7 : random() % 7);
        text[random() % text.size()] = edges[random() % edges.size()];
        std::size_t right = 0;
        while (const std::size_t length =
                   joinery::wire::character_length(std::string_view(text).substr(right)))
            right += length;
        REQUIRE(extras::detail::utf8_prefix(text) == right);
    }
}

TEST_CASE("under older rules, text files of all forms in one folder are a source") {
    const scratch folder;
    std::mt19937 random(1);
    for (unsigned form = 0; form < 12; ++form)
        write_file(folder.path() / std::to_string(form), saved(form * 7, random).bytes);
    write_file(folder.path() / "empty.gz", gzip(""));
    write_file(folder.path() / "only a mark", "\ufeff");
    joinery::testing::source_suite suite([&] {
        extras::text_files from(folder.path(), {.partitions = 13});
        for (std::uint32_t p = 0; p < 13; ++p) from.set_rules(p, stream::job_rules::v0_6);
        return from;
    });
    CHECK(extras_test::joined(suite.run()).empty());
}

TEST_CASE("concatenated files with marks, mixed line ends and padded gzip are read") {
    CHECK((lines_of("\ufeffa\r\n\ufeffb\rc\n\r\n") == texts{"a", "b", "c", ""}));
    CHECK((lines_of(gzip("a\n") + std::string(512, '\0')) == texts{"a"}));
}

TEST_CASE("older rules convert what is not Unicode, with one warning for each file") {
    const scratch folder;
    write_file(folder.path() / "a", "Z\u00fcrich\nZ\xfcrich\n\x80\n");
    write_file(folder.path() / "b", wide(U"\ufeffa\xd800\x62\n\xdc00", 2, false));
    extras::text_files from(folder.path(), {.partitions = 1});
    from.set_rules(0, stream::job_rules::v0_6);
    CHECK((rest(from) == texts{"Z\u00fcrich", "Z\u00fcrich", "\u20ac", "a\ufffdb", "\ufffd"}));
    CHECK(from.poll_warning(0).value_or("").ends_with(
        "/a, byte 8: lines that are not UTF-8 are read as Windows-1252"));
    CHECK(from.poll_warning(0).value_or("").ends_with(
        "/b has invalid code units, which are read as U+FFFD"));
    CHECK(warnings(from).empty());
}

TEST_CASE("archives and binary files are refused by name, with the cause") {
    const std::string tar = "name" + std::string(253, '\0') + "ustar";
    for (const auto& each : std::vector<std::pair<std::string, const char*>>{
             {"PK\3\4abc", "zip"},
             {"\x28\xb5\x2f\xfd", "zstd"},
             {"\xfd\x37zXZ", "xz"},
             {"BZh91AY&SY", "bzip2"},
             {tar, "tar archive"},
             {gzip(tar), "unpacked, it holds a tar"},
             {gzip(gzip("a")), "unpacked, it holds gzip"},
             {"%PDF-1.7\n", "PDF"},
             {"\177ELF\2\1\1\0"s, "binary"},
             {"\xff\xd8\xff\xe0\0"s, "binary"},
             {wide(U"\u6771\u4eac\u5927\u962a\u6771\u4eac\u5927\u962a\u6771\u4eac\u5927\n", 2,
                   false),
              "needs the option .encoding"}}) {
        const scratch folder;
        write_file(folder.path() / "odd\n", each.first);
        CHECK_THROWS_WITH_AS(extras::text_files(folder.path()), Contains(each.second),
                             stream::source_failure);
        write_file(folder.path() / "text", "a\n");
        const std::string cause = each.second;
        const bool is_archive = cause != "PDF" && cause != "binary" && !cause.contains("encoding");
        if (is_archive)
            CHECK_THROWS_WITH_AS(extras::text_files(folder.path()), Contains("skips_unreadable"),
                                 stream::source_failure);
        extras::text_files from(folder.path(), {.partitions = 1, .skips_unreadable = is_archive});
        CHECK((rest(from) == texts{"a"}));
        CHECK(from.left_out().size() == 1);
        const std::string said = warnings(from);
        CHECK(said.find("/odd?: ") != std::string::npos);
        CHECK(said.find(each.second) != std::string::npos);
    }
}

TEST_CASE("truncated or damaged data is an error, at every poll") {
    const std::string whole = gzip("one\ntwo\nthree\n");
    for (std::size_t size = 2; size < whole.size(); ++size)
        CHECK_THROWS_WITH(lines_of(whole.substr(0, size)), Contains("truncated"));
    CHECK_THROWS_WITH(lines_of(whole + "garbage"), Contains("damaged"));
    CHECK_THROWS_WITH(lines_of("\xff\xfe\x61", "UTF-16"), Contains("ends within a character"));

    std::string wrong_sum = gzip(std::string(100'000, '\n'));
    wrong_sum[wrong_sum.size() - 8] ^= 1;
    const scratch folder;
    write_file(folder.path() / "a", wrong_sum);
    extras::text_files from(folder.path(), {.partitions = 1});
    for (int i = 0; i < 2; ++i) CHECK_THROWS_WITH(rest(from), Contains("damaged"));
}

TEST_CASE("a far seek into gzip is spread over several polls") {
    const scratch folder;
    write_file(folder.path() / "a", gzip(std::string(20'000'000, 'x') + "\nlast"));
    extras::text_files from(folder.path(), {.partitions = 1});
    from.seek(0, 1);
    CHECK_FALSE(from.poll(0));
    CHECK((rest(from) == texts{"last"}));
    CHECK_FALSE(from.end_offset(0));
}

TEST_CASE("files keeps the bytes of such a file, and warns once") {
    for (const auto& [bytes, cause] :
         std::vector<std::pair<std::string, std::string>>{{"Paris\r", "CRLF"},
                                                          {"\ufeffParis", "byte-order mark"},
                                                          {wide(U"Paris", 2, true), "UTF-16"},
                                                          {gzip("Paris"), "gzip"},
                                                          {"Z\xfcrich", "not UTF-8"},
                                                          {"Z\u00fcrich", ""}}) {
        const scratch folder;
        write_file(folder.path() / "a", bytes);
        if (cause == "gzip")
            CHECK_THROWS_WITH(extras::files(folder.path()), Contains("text_files"));
        extras::files from(folder.path(), {.partitions = 1, .skips_unreadable = cause == "gzip"});
        CHECK((rest(from) == texts{bytes}));
        const std::string said = warnings(from);
        CHECK(said.find(cause) != std::string::npos);
        CHECK(std::ranges::count(said, '\n') == (cause.empty() ? 0 : 1));
    }
}

TEST_CASE("generations: that of files is the one of 0.2, and text_files has its own") {
    const scratch folder;
    write_file(folder.path() / "a", "one\n");
    CHECK(extras::files(folder.path(), {.partitions = 1}).generation(0) == 2857812596505802279U);
    const auto generation = [&] {
        return extras::text_files(folder.path(), {.partitions = 1}).generation(0);
    };
    const std::uint64_t first = generation();
    CHECK(first != 2857812596505802279U);
    write_file(folder.path() / "a", "two\n");
    CHECK(generation() != first);
    write_file(folder.path() / "a", "one\n");
    CHECK(generation() == first);
}

TEST_CASE_TEMPLATE("a file that is rewritten while it is read throws", Source, extras::files,
                   extras::text_files) {
    for (const std::size_t size : {200'000U, 300'000U, 400'000U}) {
        const scratch folder;
        const auto path = folder.path() / "a";
        write_file(path, std::string(300'000, '\n'));
        fs::last_write_time(path, fs::last_write_time(path) - std::chrono::hours(1));
        Source from(path, {.partitions = 1});
        REQUIRE(from.poll(0));
        write_file(path, std::string(size, 'x'));
        CHECK_THROWS_WITH(rest(from), Contains("changed while it was read"));
    }
}

TEST_CASE_TEMPLATE("a line above the limit is one unreadable record", Source, extras::files,
                   extras::text_files) {
    const scratch folder;
    write_file(folder.path() / "a", std::string(300'000, 'x') + "\nnext\n");
    Source from(folder.path(), {.partitions = 1, .max_line = 4});
    for (int i = 0; i < 2; ++i) CHECK_THROWS_AS(from.poll(0), stream::unreadable_record);
    from.seek(0, 1);
    CHECK((rest(from) == texts{"next"}));
    CHECK(from.end_offset(0) == 300'006);
}

} // namespace text_files_test
