// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/files.md take for granted, and then the examples.
#include "../extras/saved_text.hpp"
#include "../extras/scratch.hpp"
#include "../extras/whole_files.hpp"

#include <extras/zlib/text_files.hpp>

#include <cstdint>
#include <doctest/doctest.h>
#include <filesystem>
#include <iostream>
#include <set>
#include <string>
#include <string_view>

namespace extras = joinery::extras;

namespace {

// Each example runs in a folder of its own.
class surroundings {
public:
    surroundings() : before_(std::filesystem::current_path()) {
        std::filesystem::current_path(folder_.path());
        extras_test::write_file("logs/monday", "one\r\ntwo\r\n");
        extras_test::write_file("logs/tuesday.gz", extras_test::gzip("three\n"));
    }
    surroundings(const surroundings&) = delete;
    surroundings& operator=(const surroundings&) = delete;
    ~surroundings() {
        CHECK((counted_ == std::multiset<std::string>{"one", "two", "three"}));
        std::filesystem::current_path(before_);
    }

protected:
    void count(std::string_view line) { counted_.emplace(line); }

private:
    extras_test::scratch folder_;
    std::filesystem::path before_;
    std::multiset<std::string> counted_;
};

} // namespace

#undef TEST_CASE
#define TEST_CASE(heading) DOCTEST_TEST_CASE_FIXTURE(surroundings, heading)

#if __has_include("files_examples.inc")
#include "files_examples.inc"
#endif
