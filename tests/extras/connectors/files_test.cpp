// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/joined.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include <extras/files.hpp>
#include <testing/source_suite.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

namespace files_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using extras_test::joined;
using extras_test::scratch;
using extras_test::write_file;

namespace {

std::vector<std::string> lines_of(extras::files& source, std::uint32_t p) {
    std::vector<std::string> found;
    while (const auto record = source.poll(p)) found.emplace_back(record->bytes);
    CHECK(source.ended(p));
    return found;
}

// What a call throws, or nothing.
template <class F>
std::string refusal(F call) {
    try {
        call();
    } catch (const stream::source_failure& thrown) {
        return thrown.what();
    }
    return {};
}

bool names(const extras::files& source, const std::string& path, const std::string& reason) {
    return std::ranges::any_of(source.left_out(), [&](const auto& each) {
        return each.path.ends_with(path) && each.reason.find(reason) != std::string::npos;
    });
}

} // namespace

TEST_CASE("files are a source, whatever their lines look like") {
    const scratch folder;
    for (int i = 0; i < 12; ++i) {
        std::string content;
        for (int line = 0; line < 40; ++line)
            content += std::string(static_cast<std::size_t>((i * line) % 7), 'a') + '\n';
        if (i % 2 == 0) content += "without an end " + std::to_string(i);
        if (i % 3 == 0) content += std::string(300'000, 'x') + "\r\n\n\n";
        const std::string name = std::to_string(i);
        write_file(folder.path() / (i % 4 == 0 ? "a/" + name : name), content);
    }
    write_file(folder.path() / "empty", "");
    const auto open = [&] { return extras::files(folder.path(), {.partitions = 31}); };
    joinery::testing::source_suite suite(open);
    REQUIRE(joined(suite.run()) == "");
}

TEST_CASE("each line is a record, and a file never goes on in the next one") {
    const scratch folder;
    write_file(folder.path() / "b", "three\n\nfive");
    write_file(folder.path() / "a/z", "one\ntwo");
    write_file(folder.path() / "c", "six\n");
    extras::files source(folder.path(), {.partitions = 1});
    CHECK(lines_of(source, 0) ==
          std::vector<std::string>{"one", "two", "three", "", "five", "six"});
    source.seek(0, 8);
    CHECK(source.poll(0)->offset == 13);
    CHECK(source.place(0, 13).ends_with("/b, byte 6"));
}

TEST_CASE("a file belongs to the partition of its relative path, wherever the folder is") {
    const scratch one, other;
    for (int i = 0; i < 50; ++i)
        for (const scratch* each : {&one, &other})
            write_file(each->path() / "sub" / std::to_string(i), "line " + std::to_string(i));
    extras::files first(one.path()), second(other.path());
    REQUIRE(first.partitions() == 16);
    std::size_t lines = 0;
    for (std::uint32_t p = 0; p < 16; ++p) {
        CHECK(first.generation(p) == second.generation(p));
        const auto found = lines_of(first, p);
        CHECK(found == lines_of(second, p));
        lines += found.size();
    }
    CHECK(lines == 50);
}

TEST_CASE("one file may be the input, also by a link that the user names") {
    const scratch folder;
    write_file(folder.path() / "log", "one\ntwo\n");
    std::filesystem::create_symlink("log", folder.path() / "link");
    for (const char* name : {"log", "link"}) {
        extras::files source(folder.path() / name, {.partitions = 1});
        CHECK(lines_of(source, 0) == std::vector<std::string>{"one", "two"});
    }
    CHECK(refusal([&] { extras::files(folder.path() / "none"); }).find("No such file") !=
          std::string::npos);
}

TEST_CASE("links, pipes and what cannot be read are named, not followed and not dropped") {
    const scratch folder, outside;
    write_file(outside.path() / "secret", "not ours\n");
    write_file(folder.path() / "file", "ours\n");
    write_file(folder.path() / "closed", "nobody may read this\n");
    write_file(folder.path() / "shut/file", "nor this\n");
    std::filesystem::create_symlink(outside.path() / "secret", folder.path() / "link");
    std::filesystem::create_symlink(outside.path(), folder.path() / "folder");
    std::filesystem::create_symlink(folder.path(), folder.path() / "circle");
    REQUIRE(::mkfifo((folder.path() / "pipe").c_str(), 0600) == 0);
    ::chmod(folder.path().c_str(), 0755);
    ::chmod((folder.path() / "closed").c_str(), 0);
    ::chmod((folder.path() / "shut").c_str(), 0);

    // The superuser may read everything.
    const bool is_root = ::geteuid() == 0;
    if (is_root) REQUIRE(::seteuid(65534) == 0);
    extras::files source(folder.path(), {.partitions = 1, .skips_unreadable = true});
    if (is_root) REQUIRE(::seteuid(0) == 0);
    CHECK(lines_of(source, 0) == std::vector<std::string>{"ours"});
    CHECK(source.left_out().size() == 6);
    for (const char* each : {"/link", "/folder", "/circle"})
        CHECK(names(source, each, "a symbolic link"));
    CHECK(names(source, "/pipe", "neither a file nor a folder"));
    CHECK(names(source, "/closed", "Permission denied"));
    CHECK(names(source, "/shut", "Permission denied"));
    ::chmod((folder.path() / "shut").c_str(), 0700);
}

TEST_CASE("a folder is refused if a part of it that may have records is not read") {
    namespace fs = std::filesystem;
    const scratch top;
    const fs::path folder = top.path() / "in";
    write_file(top.path() / "input/outside", "outside\n");
    // As Kubernetes mounts a ConfigMap.
    write_file(folder / "..2026/a", "one\n");
    fs::create_symlink("..2026", folder / "..data");
    fs::create_symlink("..data/a", folder / "a");
    fs::create_symlink(folder, folder / "circle");
    fs::create_symlink("nowhere", folder / "lock");
    fs::create_symlink("/dev/null", folder / "null");
    fs::create_symlink("in", top.path() / "link");
    for (const fs::path& input : {folder, folder / "", top.path() / "link", top.path() / "link/"}) {
        extras::files source(input, {.partitions = 1});
        CHECK(lines_of(source, 0) == std::vector<std::string>{"one"});
    }

    SUBCASE("a link to a file") { fs::create_symlink("../input/outside", folder / "b"); }
    SUBCASE("a link to a folder") { fs::create_symlink("../input", folder / "b"); }
    SUBCASE("a link to a missing volume") { fs::create_symlink("../volume/b", folder / "b"); }
    SUBCASE("a file") {
        write_file(folder / "b", "two\n");
        fs::permissions(folder / "b", fs::perms::none);
    }
    SUBCASE("a folder") {
        fs::create_directory(folder / "b");
        fs::permissions(folder / "b", fs::perms::none);
    }
    ::chmod(top.path().c_str(), 0755);
    const bool is_root = ::geteuid() == 0;
    if (is_root) REQUIRE(::seteuid(65534) == 0);
    const std::string why = refusal([&] { const extras::files source(folder); });
    if (is_root) REQUIRE(::seteuid(0) == 0);
    CHECK(why.starts_with("cannot read " + (folder / "b").string()));
    CHECK(why.contains("skips_unreadable"));
    fs::remove(folder / "b");
}

TEST_CASE("a line above the limit is refused by its place, and can be passed over") {
    const scratch folder;
    write_file(folder.path() / "a", "12345678\n123456789\n" + std::string(500'000, 'x') + "\nend");
    extras::files source(folder.path(), {.partitions = 1, .max_line = 8});
    CHECK(source.poll(0)->bytes == "12345678");
    for (int i = 0; i < 2; ++i)
        CHECK(
            refusal([&] { source.poll(0); }).ends_with("/a, byte 9: a line of more than 8 bytes"));
    source.seek(0, 10);
    CHECK(refusal([&] { source.poll(0); }).find("byte 19") != std::string::npos);
    source.seek(0, 20);
    CHECK(source.poll(0)->bytes == "end");
}

TEST_CASE("a file that changes has another generation, and is not read on") {
    const scratch folder;
    const auto file = folder.path() / "a";
    write_file(file, "one\ntwo\n");
    extras::files before(folder.path(), {.partitions = 1});
    write_file(file, "one\ntwo\nthree\n");
    CHECK(refusal([&] { before.poll(0); }).starts_with("changed while it was read: "));
    const extras::files after(folder.path(), {.partitions = 1});
    CHECK(before.generation(0) != after.generation(0));
    std::filesystem::remove(file);
    CHECK(refusal([&] { before.poll(0); }).find("No such file") != std::string::npos);
}

} // namespace files_test
