// SPDX-License-Identifier: Apache-2.0
// What the example of docs/cache.md takes for granted, and then the example.
#include "../extras/scratch.hpp"

#include <extras/cache.hpp>
#include <extras/pool.hpp>
#include <extras/sqlite/sqlite.hpp>

#include <cassert>
#include <chrono>
#include <doctest/doctest.h>
#include <filesystem>

namespace extras = joinery::extras;
using namespace std::chrono_literals;

namespace {

// Each example runs in a folder of its own.
class surroundings {
public:
    surroundings() { std::filesystem::current_path(folder_.path()); }
    surroundings(const surroundings&) = delete;
    surroundings& operator=(const surroundings&) = delete;
    ~surroundings() { std::filesystem::current_path(before_); }

private:
    std::filesystem::path before_ = std::filesystem::current_path();
    extras_test::scratch folder_;
};

} // namespace

#undef TEST_CASE
#define TEST_CASE(heading) DOCTEST_TEST_CASE_FIXTURE(surroundings, heading)
#undef assert
#define assert(...) CHECK((__VA_ARGS__))

#if __has_include("cache_examples.inc")
#include "cache_examples.inc"
#endif
