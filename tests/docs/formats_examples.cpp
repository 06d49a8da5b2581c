// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/formats.md take for granted, and then the examples.
#include "../extras/scratch.hpp"
#include "../extras/whole_files.hpp"

#include <extras/access_log.hpp>
#include <extras/csv.hpp>
#include <extras/zlib/logs.hpp>

#include <cstdint>
#include <doctest/doctest.h>
#include <filesystem>
#include <iostream>
#include <string_view>

namespace extras = joinery::extras;
namespace stream = joinery::stream;

namespace {

// Each example runs in a folder of its own.
class surroundings {
public:
    surroundings() : before_(std::filesystem::current_path()) {
        std::filesystem::current_path(folder_.path());
        extras_test::write_file("web1/access.csv", "at,site,bytes,ms\n1970-01-02,a,12,0.5\n");
    }
    surroundings(const surroundings&) = delete;
    surroundings& operator=(const surroundings&) = delete;
    ~surroundings() { std::filesystem::current_path(before_); }

protected:
    static void add(std::string_view site, stream::timestamp at, std::int64_t bytes, double ms) {
        CHECK((site == "a" && at == stream::parse_time("1970-01-02") && bytes == 12 && ms == 0.5));
    }

private:
    extras_test::scratch folder_;
    std::filesystem::path before_;
};

} // namespace

#undef TEST_CASE
#define TEST_CASE(heading) DOCTEST_TEST_CASE_FIXTURE(surroundings, heading)

#if __has_include("formats_examples.inc")
#include "formats_examples.inc"
#endif
