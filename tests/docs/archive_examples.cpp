// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/archive.md take for granted, and then the examples.
#include "../extras/scratch.hpp"

#include <extras/job_archive.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <stream/worker_options.hpp>

#include <chrono>
#include <doctest/doctest.h>
#include <filesystem>

using namespace joinery;
using namespace std::chrono_literals;

namespace {

struct in_scratch_folder {
    extras_test::scratch folder;
    std::filesystem::path before = std::filesystem::current_path();

    in_scratch_folder() { std::filesystem::current_path(folder.path()); }
    ~in_scratch_folder() { std::filesystem::current_path(before); }
};

} // namespace

#undef TEST_CASE
#define TEST_CASE(name) TEST_CASE_FIXTURE(in_scratch_folder, name)
#if __has_include("archive_examples.inc")
#include "archive_examples.inc"
#endif
