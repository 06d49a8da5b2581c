// SPDX-License-Identifier: Apache-2.0
#include <extras/text_files.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <fstream>
#include <random>

namespace text_files_test {
using namespace joinery;
namespace fs = std::filesystem;
using doctest::Contains;

struct scratch {
    fs::path path = fs::temp_directory_path() / ("joinery_text_" + std::to_string(::getpid()));
    ~scratch() { fs::remove(path); }
    void save(const std::string& bytes) const { std::ofstream(path, std::ios::binary) << bytes; }
    void pack(const std::string& bytes, std::size_t cut) const {
        save("");
        for (const std::string& member : {bytes.substr(0, cut), bytes.substr(cut)}) {
            gzFile to = ::gzopen(path.c_str(), "ab1");
            ::gzwrite(to, member.data(), static_cast<unsigned>(member.size()));
            ::gzclose(to);
        }
    }
};
template <class Source>
std::vector<std::string> rest(Source& from, std::vector<std::uint64_t>* offsets = nullptr) {
    std::vector<std::string> lines;
    while (const auto next = from.poll(0)) {
        lines.emplace_back(next->bytes);
        if (offsets != nullptr) offsets->push_back(next->offset);
    }
    return lines;
}
std::string utf16(const std::u16string& text, bool big) {
    std::string bytes;
    for (const char16_t unit : u"\ufeff" + text)
        for (const int shift : {big ? 8 : 0, big ? 0 : 8})
            bytes += static_cast<char>(unit >> shift);
    return bytes;
}

TEST_CASE_FIXTURE(scratch, "every form reads as the clean file, from any offset (fault E9)") {
    const std::array<std::string, 7> narrow{"a",  "\u00e9", "\u0a0d", "\U0001f600",
                                            "\n", "\r\n",   "\r"};
    const std::array<std::u16string, 7> wide{u"a",  u"\u00e9", u"\u0a0d", u"\U0001f600",
                                             u"\n", u"\r\n",   u"\r"};
    for (unsigned seed = 0; seed < 48; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        std::vector<std::string> lines(1 + random() % (seed < 24 ? 20 : 20000));
        std::string bytes = seed % 4 == 1 ? "\xef\xbb\xbf" : "";
        std::u16string units;
        for (std::string& line : lines) {
            for (auto left = random() % 6; left > 0; --left) {
                const auto pick = random() % 4;
                line += narrow.at(pick);
                units += wide.at(pick);
            }
            bytes += line + narrow.at(4 + seed % 3);
            units += wide.at(4 + seed % 3);
        }
        if (seed % 4 >= 2) bytes = utf16(units, seed % 4 == 3);
        if (seed % 8 >= 4)
            pack(bytes, random() % bytes.size());
        else
            save(bytes);
        extras::text_files from(path, {.partitions = 1});
        std::vector<std::uint64_t> offsets;
        REQUIRE((rest(from, &offsets) == lines));
        CHECK(from.ended(0));
        for (int round = 0; round < 10; ++round) {
            const std::uint64_t to = random() % (offsets.back() + 1);
            const auto first = std::ranges::lower_bound(offsets, to);
            from.seek(0, to);
            const auto found = from.poll(0).value();
            CHECK(found.offset == *first);
            CHECK((found.bytes == lines.at(static_cast<std::size_t>(first - offsets.begin()))));
        }
    }
}

TEST_CASE_FIXTURE(scratch, "archives and truncated gzip are refused with the cause (fault E9)") {
    const auto read = [&] {
        extras::text_files from(path, {.partitions = 1});
        rest(from);
    };
    save("PK\3\4abc");
    CHECK_THROWS_WITH(read(), Contains("a zip archive"));
    save(utf16(u"Paris\n", false).substr(2));
    CHECK_THROWS_WITH(read(), Contains("UTF-16 without"));
    pack(std::string(100000, '\n'), 50000);
    fs::resize_file(path, fs::file_size(path) - 1);
    CHECK_THROWS_WITH(read(), Contains("truncated"));
}

TEST_CASE_FIXTURE(scratch, "files keeps a CR in its records and warns once (fault E9)") {
    save("Paris\r\n");
    extras::files from(path, {.partitions = 1});
    CHECK(from.poll(0).value().bytes.size() == 6);
    CHECK(from.poll_warning(0).value().find("CRLF") != std::string::npos);
    CHECK(!from.poll_warning(0));
}

TEST_CASE_TEMPLATE("a file that is rewritten while it is read throws (fault B10)", Source,
                   extras::files, extras::text_files) {
    const scratch file;
    file.save(std::string(300000, '\n'));
    fs::last_write_time(file.path, fs::last_write_time(file.path) - std::chrono::hours(1));
    Source from(file.path, {.partitions = 1});
    REQUIRE(from.poll(0));
    file.save(std::string(299999, 'x') + "\n");
    CHECK_THROWS_WITH(rest(from), Contains("changed while it was read"));
}

TEST_CASE_TEMPLATE("a line above the limit is one unreadable record (fault B9)", Source,
                   extras::files, extras::text_files) {
    const scratch file;
    file.save(std::string(300000, 'x') + "\nnext\n");
    Source from(file.path, {.partitions = 1, .max_line = 10});
    CHECK_THROWS_AS(from.poll(0), stream::unreadable_record);
    from.seek(0, 1);
    CHECK((rest(from) == std::vector<std::string>{"next"}));
}

} // namespace text_files_test
