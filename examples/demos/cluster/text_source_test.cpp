// SPDX-License-Identifier: Apache-2.0
#include "text_source.hpp"

#include <joinery/testing/source_suite.hpp>

#include <doctest/doctest.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace {

using namespace cluster;

// Forty files of ten lines, and one that cannot be read.
struct folder {
    std::string path = (std::filesystem::temp_directory_path() / "text_source_XXXXXX").string();

    folder() {
        REQUIRE(::mkdtemp(path.data()) != nullptr);
        for (int file = 0; file < 40; ++file) {
            std::ofstream out(path + "/" + std::to_string(file));
            for (int line = 0; line < 10; ++line)
                out << "file " << file << " line " << line << '\n';
        }
        std::filesystem::create_symlink("nowhere", path + "/link");
    }
    ~folder() { std::filesystem::remove_all(path); }
};

} // namespace

TEST_CASE("the decoded text keeps the promises of a source") {
    const folder input;
    joinery::testing::source_suite suite([&] { return text_source({input.path}, 97, 30); });
    CHECK(suite.run() == std::vector<std::string>{});
    std::size_t unreadable = 0;
    std::string text;
    for (const auto& partition : suite.records())
        for (const auto& record : partition) {
            unreadable += record.bytes.empty() ? 1U : 0U;
            text += record.bytes;
        }
    CHECK(unreadable == 1);
    CHECK(text.size() == 5900);
}

TEST_CASE("a source that is slowed down gives no more than its part, and the rest later") {
    const folder input;
    text_source source({input.path}, 1, 1);
    REQUIRE(source.records(0) == 401);
    source.allow(0.25);
    while (source.poll(0)) {}
    CHECK(source.next(0) == 100);
    CHECK_FALSE(source.ended(0));
    source.allow(1);
    while (source.poll(0)) {}
    CHECK(source.ended(0));
}
